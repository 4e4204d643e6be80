#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Restore the streams of an account."""

DOCUMENTATION = r"""
module: jetstream_account_restore
short_description: Restore the JetStream streams of an account from a backup
version_added: 0.1.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Restores all or selected streams from a backup taken with M(natsops.jetstream.jetstream_account_backup) or the
    C(nats) CLI. For a point-in-time restore, set O(before).
  - Origin streams are restored before their mirrors and sourcing streams.
  - By default, a failed stream does not stop the others. The module fails at the end and returns a result for every
    stream. It is idempotent, so a second run restores only the remaining streams.
  - Streams that were deleted before the last account backup, or that failed in it, are skipped with a warning. See
    O(stale).
options:
  path:
    description:
      - Account backup directory.
      - Can also be an object store URL, such as V(s3://bucket/prefix/APP), where the newest backup set is the
        default. Each stream is downloaded to O(temp_path) and verified while the previous one is being restored.
    type: path
    required: true
  streams:
    description: Names or glob patterns of the streams to restore. A stream listed by its exact name must be in the
      backup.
  parallel:
    description:
      - Number of streams to restore concurrently. V(auto) uses the highest number that the servers can handle.
      - Higher values are capped at that number. A standalone server restores one stream at a time, because
        concurrent restores can crash it.
    type: str
    default: auto
  on_error:
    description: Whether to continue with the remaining streams after a stream fails.
    type: str
    choices: [continue, stop]
    default: continue
  on_conflict_streams:
    description:
      - Restrict O(on_conflict) to these streams, listed by exact name. By default, it applies to all streams.
      - Other streams are restored if they are missing, and fail if they exist and differ from the backup.
    type: list
    elements: str
    version_added: 1.2.0
  stale:
    description:
      - Whether to also restore stale backups. These are older backups of streams that were deleted before the last
        account backup, or that failed in it.
    type: bool
    default: false
  set:
    description:
      - Name of the backup set to restore, or V(latest) for the newest finished set.
      - O(path) must be an account directory that contains backup sets, C(<repository>/<account>), or an object
        store URL.
    type: str
  before:
    description:
      - Target time for a point-in-time restore, including the time zone, such as V(2026-11-22T10:15:00Z). Use it
        instead of O(set).
      - Each stream is restored from its last backup before that time, even if only a later set contains that
        backup.
      - If incremental backups cover the target time, the stream is restored to its state at that time. C(moment) in
        RV(streams[].selected) reports the precision.
    type: str
  as_of:
    description:
      - Read a versioned S3 bucket as it was at this point in time. See M(natsops.jetstream.jetstream_backup_fetch).
    type: str
    version_added: 1.1.0
  store:
    version_added: 1.1.0
  identity_file:
    version_added: 1.1.0
  identity_command:
    version_added: 1.1.0
extends_documentation_fragment:
  - natsops.jetstream.accelerators
  - natsops.jetstream.streams
  - natsops.jetstream.progress
  - natsops.jetstream.result
  - natsops.jetstream.warnings
  - natsops.jetstream.restore
  - natsops.jetstream.filters
  - natsops.jetstream.store
  - natsops.jetstream.identity
  - natsops.jetstream.connection
  - natsops.jetstream.attributes.full
  - natsops.jetstream.attributes.actiongroup
  - natsops.jetstream.placement
attributes:
  check_mode:
    details:
      - The module verifies the backup and inspects the target without making changes.
      - It downloads data from an object store only to compare it with a live stream, to convert it, or for
        O(verify=full).
      - Check mode cannot determine whether any server satisfies the placement. That is tested only during the
        actual restore.
  diff_mode:
    details:
      - Shows the stream configuration before and after the restore.
  idempotent:
    details:
      - A stream that matches its backup is left unchanged.
      - A missing message is a difference unless something explains it, such as expiry, a stream limit or a later
        message on its subject.
      - In a work queue or interest stream, missing messages are a difference only with O(on_conflict=replace).
        Otherwise a warning reports how many are missing.
      - Consumer progress, and new messages replicated by a mirror or sourcing stream, are not differences.
      - Messages published to a restored stream are a difference only with O(on_conflict=replace).
      - If an origin stream is rolled back, messages that its mirrors and sourcing streams replicated after the
        recovery point are differences.
seealso:
  - module: natsops.jetstream.jetstream_account_backup
  - module: natsops.jetstream.jetstream_stream_restore
"""

EXAMPLES = r"""
- name: Restore the account into an empty cluster
  natsops.jetstream.jetstream_account_restore:
    context: production-app
    path: /var/backups/nats/APP
    result_file: none
  register: restored

- name: Show why streams were skipped
  ansible.builtin.debug:
    msg: "{{ restored.streams | selectattr('status', 'eq', 'skipped') | map(attribute='reason') }}"
"""

RETURN = r"""
account:
  description: Name of the account.
  type: str
  returned: success, or when individual streams failed
path:
  description: Location of the backup.
  type: str
  returned: success, or when individual streams failed
streams:
  description: Per-stream results, sorted by name.
  type: list
  elements: dict
  returned: success, or when individual streams failed
  contains:
    stream:
      description: Name of the stream.
      type: str
    status:
      description:
        - V(created), V(replaced), V(merged), V(finished), V(reset), V(unchanged), V(skipped) or V(failed).
        - Check mode reports changes as V(would_create), V(would_replace), V(would_merge), V(would_finish) or
          V(would_reset).
        - V(finished) means that the stream already existed, and the module finished restoring its consumers or
          configuration.
      type: str
    reason:
      description: Why the stream was replaced or skipped, what was merged, or why the restore failed.
      type: str
    cause:
      description: V(not_backed_up) if the stream was skipped because the account backup did not include it.
      returned: when the stream was skipped for this reason
      type: str
      version_added: 1.1.0
    path:
      description: Location of the stream backup.
      type: str
    messages:
      description: Number of messages in the stream.
      type: int
    first_seq:
      description: First sequence number in the stream.
      type: int
    last_seq:
      description: Last sequence number in the stream.
      type: int
    consumers:
      description: Number of consumers on the stream.
      type: int
    expired:
      description: Number of backed-up messages that have expired by C(max_age) or their TTL.
      type: int
      returned: if there are any
      version_added: 1.3.0
    expired_estimated:
      description: Whether that number is an estimate, as in check mode for a stream above 32 MiB.
      type: bool
      returned: if true
      version_added: 1.3.0
    expires_at:
      description: When the last backed-up message expires.
      type: str
      returned: if that is within an hour, or with the warning C(expires_soon)
      version_added: 1.3.0
    consumers_created:
      description: Consumers that were missing from the snapshot and were recreated from the manifest.
      type: list
      elements: str
    consumers_reset:
      description: The selected consumers, with their positions and counts. See
        M(natsops.jetstream.jetstream_stream_restore).
      type: list
      elements: dict
      returned: with O(reset_consumers), which leaves out the streams without a selected consumer
      version_added: 1.4.0
    available_at:
      description: When applications could use the stream again. See M(natsops.jetstream.jetstream_stream_restore).
      type: str
      version_added: 1.4.0
    replicated_at:
      description:
        - When the module saw that the stream was fully replicated. See M(natsops.jetstream.jetstream_stream_restore).
        - The module checks the replicas after it has restored the last stream, so they can have caught up earlier.
      type: str
      version_added: 1.4.0
    recovery_point:
      description:
        - The time that a point-in-time restore reached (RFC 3339, server time).
        - If it is before the requested time, the module warns with V(older_backup) or V(moment_between).
      type: str
      version_added: 1.3.0
    selected:
      description:
        - Details of the restored selection, if the snapshot was rewritten. See
          M(natsops.jetstream.jetstream_stream_restore).
      type: dict
    merge:
      description: Merge result, or the predicted result in check mode. See
        M(natsops.jetstream.jetstream_stream_restore).
      type: dict
      returned: when O(on_conflict=merge) and the stream exists
      version_added: 1.1.0
    safety_backup:
      description:
        - Safety backup of the replaced stream, with C(path), C(messages), C(last_seq) and C(bytes).
        - In check mode, the expected contents of the backup and its parent directory.
      type: dict
    now:
      description:
        - State of the stream after a failed replacement.
        - V(old stream) means that the original stream is unchanged. V(old stream put back) means that it was rolled
          back from its safety backup.
        - V(missing), V(empty) and V(partial) describe what remains when the rollback also failed.
        - V(new stream) means that the messages were restored, but a later step failed. V(another stream) means that
          another client created the stream in the meantime.
        - V(unknown) means that the module lost its connection and could not reconnect to check.
      type: str
    put_back_warnings:
      description: Warnings about anything that the rollback to the original stream could not preserve.
      type: list
      elements: str
    relaxed:
      description:
        - Configuration fields that differ from the backup because the server rejects the original value. Each entry
          has C(field), C(backup), C(stream) and C(reason).
      type: list
      elements: dict
    lost:
      description: Contents of the replaced stream, with C(messages), C(last_seq) and C(consumers).
      type: dict
    error:
      description: Stable error code.
      type: str
    err_code:
      description: JetStream API error code.
      type: int
    differences:
      description: Differences between the existing stream and the backup.
      type: list
      elements: str
    warnings:
      description: Warnings about this stream.
      type: list
      elements: str
    warning_kinds:
      description: Codes of the warnings about this stream.
      type: list
      elements: str
    warning_details:
      description: Structured form of RV(streams[].warnings), in the same order. Like RV(warning_details), but
        without C(msg).
      type: list
      elements: dict
      version_added: 1.2.0
summary:
  description:
    - Stream counts by status, with the keys C(created), C(replaced), C(finished), C(unchanged), C(skipped) and
      C(failed).
    - With O(on_conflict=merge), it also contains C(merged). With O(reset_consumers), it also contains C(reset).
  type: dict
  returned: success, or when individual streams failed
set:
  description: Name of the restored backup set.
  type: str
  returned: when O(set) or O(before) is specified
available_at:
  description: The latest RV(streams[].available_at).
  type: str
  returned: when a stream has RV(streams[].available_at), and none failed
  version_added: 1.4.0
replicated_at:
  description: The latest RV(streams[].replicated_at).
  type: str
  returned: with RV(available_at), when all those streams are fully replicated
  version_added: 1.4.0
recovery_point:
  description: The earliest RV(streams[].recovery_point).
  type: str
  returned: when O(before) is specified, or O(until) is a time
  version_added: 1.3.0
set_finished_at:
  description: Completion time of the restored backup set (RFC 3339).
  type: str
  returned: when O(set) or O(before) is specified
set_finished:
  description: Alias of RV(set_finished_at).
  type: str
  returned: when O(set) or O(before) is specified
stray_copies:
  description: Diverged or orphaned replicas that blocked the restore, because it could destroy them. The format is
    that of M(natsops.jetstream.jetstream_cluster_info).
  returned: when O(system) is set and a replica has messages that are missing from the backup
  type: list
  elements: dict
  version_added: 1.1.0
unloadable_streams:
  description: Streams that were not restored, because a server has their files but cannot load them. The format is
    that of M(natsops.jetstream.jetstream_cluster_info).
  returned: when O(system) is set and reveals such a stream
  type: list
  elements: dict
  version_added: 1.4.0
warning_kinds:
  description: Stable codes of the warnings that this run raised. See C(docs/errors.md).
  type: list
  elements: str
  returned: success, or when individual streams failed
duration:
  description: Module run time, in seconds.
  type: float
  returned: always
error:
  description: Stable error code. See C(docs/errors.md).
  type: str
  returned: on failure
err_code:
  description: JetStream API error code.
  type: int
  returned: on failure, if JetStream returned an error code
warning_details:
  description:
    - The warnings as structured data. Each entry has C(code), C(cause), C(account), C(stream), C(consumer),
      C(origin), C(first_seq), C(last_seq), C(messages) and C(msg). See C(docs/errors.md).
  type: list
  elements: dict
  returned: unless Ansible rejects the options
  version_added: 1.2.0
"""

from ansible_collections.natsops.jetstream.plugins.module_utils._ansible import python  # noqa: F401 - first  # pylint: disable=unused-import
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.account_restore import (
    ACCOUNT_RESTORE,
    account_restore,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.result_file import RESULT


def main():
    """Entry point."""
    run_module(ACCOUNT_RESTORE.merge(RESULT), account_restore)


if __name__ == "__main__":
    main()
