#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Restore one JetStream stream."""

DOCUMENTATION = r"""
module: jetstream_stream_restore
short_description: Restore a JetStream stream and its consumers from a backup
version_added: 0.1.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Restores a stream and its consumers from a backup taken with M(natsops.jetstream.jetstream_stream_backup) or the
    C(nats) CLI. For a point-in-time restore, set O(until).
  - Before making any change, the module verifies the backup and runs preflight checks for conditions that would
    make the restore fail.
  - Afterward, it compares the restored stream with the backup, and warns about anything that could not be
    preserved.
  - The module is idempotent. If a restore fails or is interrupted, run it again. The new run cleans up any partial
    stream.
options:
  path:
    description:
      - Stream backup directory.
      - Can also be an object store URL that includes C(latest) or a backup set name, such as
        V(s3://bucket/prefix/APP/latest/ORDERS). The URL of a safety backup is also accepted. The backup is
        downloaded to O(temp_path).
    type: path
    required: true
  stream:
    description:
      - Name for the restored stream. Defaults to the name in the backup.
      - A renamed stream keeps its subjects. If the original stream still exists, set different subjects in
        O(config).
      - A key-value bucket restored as C(KV_<bucket>), or an object store restored as C(OBJ_<bucket>), gets the new
        bucket's subjects instead. Its messages and consumers are rewritten to match, so clients can use it
        alongside the original. O(subjects) and O(exclude_subjects) accept either bucket name.
    type: str
    aliases: [name]
  as_of:
    description:
      - Read a versioned S3 bucket as it was at this point in time. See M(natsops.jetstream.jetstream_backup_fetch).
    type: str
    version_added: 1.2.0
  store:
    version_added: 1.2.0
  identity_file:
    version_added: 1.2.0
  identity_command:
    version_added: 1.2.0
extends_documentation_fragment:
  - natsops.jetstream.accelerators
  - natsops.jetstream.progress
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
      - Repeating a merge changes nothing, even if a queue's consumers have since acknowledged the restored
        messages.
      - If an origin stream is rolled back, messages that its mirrors and sourcing streams replicated after the
        recovery point are differences.
seealso:
  - module: natsops.jetstream.jetstream_stream_backup
  - module: natsops.jetstream.jetstream_account_restore
"""

EXAMPLES = r"""
- name: Restore the ORDERS stream
  natsops.jetstream.jetstream_stream_restore:
    servers: nats://127.0.0.1:4222
    path: /var/backups/nats/APP/ORDERS

- name: Restore ORDERS to a point in time, excluding telemetry
  natsops.jetstream.jetstream_stream_restore:
    path: /var/backups/nats/APP/ORDERS
    on_conflict: replace
    until: "2026-11-22T10:15:00Z"
    exclude_subjects: [orders.telemetry.>]

- name: Undo a purge and keep the messages published since
  natsops.jetstream.jetstream_stream_restore:
    path: /var/backups/nats/APP/ORDERS
    on_conflict: merge

- name: Return a consumer to its backed-up position, and leave the messages alone
  natsops.jetstream.jetstream_stream_restore:
    path: /var/backups/nats/APP/ORDERS
    reset_consumers: [billing]

- name: Restore ORDERS under a new name for inspection
  natsops.jetstream.jetstream_stream_restore:
    path: /var/backups/nats/APP/ORDERS
    stream: ORDERS_OLD
    replicas: 1
    config:
      subjects: [old.orders.>]
"""

RETURN = r"""
stream:
  description: Name of the stream.
  type: str
  returned: success
status:
  description:
    - V(created), V(replaced), V(merged), V(finished), V(reset), V(unchanged) or V(skipped).
    - Check mode reports changes as V(would_create), V(would_replace), V(would_merge), V(would_finish) or
      V(would_reset).
    - V(finished) means that the stream already existed, and the module finished restoring its consumers or
      configuration. A merge also reports it when it records that a suspected loss has left nothing to restore.
  type: str
  returned: success
reason:
  description: Why the stream was replaced or skipped, or what was merged.
  type: str
  returned: when the stream was replaced, skipped or merged
path:
  description: Location of the backup.
  type: str
  returned: success
messages:
  description: Number of messages in the stream.
  type: int
  returned: success
first_seq:
  description: First sequence number in the stream.
  type: int
  returned: success
last_seq:
  description: Last sequence number in the stream.
  type: int
  returned: success
consumers:
  description: Number of consumers on the stream.
  type: int
  returned: success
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
  returned: success
consumers_reset:
  description: The consumers that O(reset_consumers) selects, or the prediction in check mode.
  type: list
  elements: dict
  returned: with O(reset_consumers), also with the error V(would_lose_messages)
  version_added: 1.4.0
  contains:
    consumer:
      description: Name of the consumer.
      type: str
    action:
      description:
        - V(move), V(create), V(recreate) or V(none).
        - V(none) means that a reset would not change which messages the consumer receives.
      type: str
    old_position:
      description: Stream sequence up to which the consumer needed no message. Null if it was missing.
      type: int
    new_position:
      description: The same after the reset.
      type: int
    ack_floor:
      description: Ack floor that the server reports after the run. Null for a predicted change.
      type: int
    skipped:
      description: Number of messages that the consumer no longer receives. For a missing one, all up to its position.
      type: int
    redelivered:
      description: Number of messages that the consumer had been sent, and receives again.
      type: int
    dropped:
      description: Number of messages that a work queue or interest stream deletes as a result.
      type: int
    exact:
      description:
        - If V(false), the numbers are upper bounds.
        - That can happen if the new position lies among out-of-order acknowledgements, or if counting would take more
          than 50,000 requests (2,000 for C(dropped)).
      type: bool
available_at:
  description:
    - When the stream had its messages, consumers and subjects again, so that applications could use it (RFC 3339,
      managed node's time).
  type: str
  returned: when the stream was created, replaced or merged, or an interrupted restore was finished. Not in check mode.
  version_added: 1.4.0
replicated_at:
  description:
    - When the module saw that all replicas of the stream were current (RFC 3339, managed node's time). Before that,
      the failure of one server can lose the stream.
    - Not returned if a replica is offline, missing or still behind, or if O(settle_timeout) is too short to tell.
  type: str
  returned: with RV(available_at), when the stream is fully replicated
  version_added: 1.4.0
recovery_point:
  description:
    - The time that the restore reached (RFC 3339, server time).
    - If it is before the requested time, the module warns with V(older_backup) or V(moment_between).
  type: str
  returned: when O(until) is a time
  version_added: 1.3.0
selected:
  description:
    - Details of the restored selection. C(messages), C(first_seq) and C(last_seq) describe the selected messages,
      and C(of_messages) is the total in the backup.
    - C(converted) indicates whether the snapshot was converted between the V1 and V2 formats.
    - C(consumers_moved) and C(consumers_left_out) list the consumers whose position was beyond O(until).
    - For a backup chain, C(moment) contains the recovery points C(from) and C(to) that enclose the restored state.
      If C(exact) is V(true), they are equal and the state is exact.
  type: dict
  returned: when the snapshot was rewritten
merge:
  description:
    - Merge result, or the predicted result in check mode.
    - C(history) relates the live stream to the backup, as V(same), V(created_again) (recreated) or V(set_back)
      (rolled back). It is V(unknown) if the messages do not show whether the stream was restored or recreated.
    - C(returned) counts the messages restored from the backup, and C(sequences) lists their first 100 sequence
      ranges. C(kept) counts the live messages.
    - C(renumbered) maps the live sequence range (C(first_seq), C(last_seq)) to its new range (C(new_first_seq),
      C(new_last_seq)). Each sequence number increases by C(offset). It is absent if no message is renumbered.
    - C(removed) counts the messages excluded by each stream limit. C(replaced) counts those superseded by a later
      message, such as a key's older values.
    - For a work queue or interest stream, C(jobs_again) is the maximum number of acknowledged messages that are
      redelivered.
    - C(consumers) lists the first 100 consumers whose deliveries are affected, each with its C(name). C(returned)
      counts the restored messages that it receives, and C(repeated) is the maximum number of acknowledged messages
      redelivered to it.
    - C(lost) counts the messages published after the backup that no longer exist, and C(lost_sequences) lists their
      first 100 sequence ranges. C(redelivered) counts the messages from an earlier merge that O(redeliver) now
      delivers.
    - C(held_seconds) is how long publishers were blocked. It is absent in check mode.
  type: dict
  returned: when O(on_conflict=merge) and the stream exists
  version_added: 1.1.0
safety_backup:
  description:
    - Safety backup of the replaced stream, with C(path), C(messages), C(last_seq) and C(bytes).
    - In check mode, the expected contents of the backup and its parent directory.
  type: dict
  returned: when a stream is replaced or merged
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
  returned: when a replacement failed
put_back_warnings:
  description: Warnings about anything that the rollback to the original stream could not preserve.
  type: list
  elements: str
  returned: when a replacement failed and was rolled back
relaxed:
  description:
    - Configuration fields that differ from the backup because the server rejects the original value. Each entry has
      C(field), C(backup), C(stream) and C(reason).
  type: list
  elements: dict
  returned: when a field had to be relaxed
lost:
  description: Contents of the replaced stream, with C(messages), C(last_seq) and C(consumers).
  type: dict
  returned: when a stream was replaced, or would be in check mode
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
  returned: success, or on failure with RV(error=critical_warning)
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
differences:
  description: Differences between the existing stream and the backup.
  type: list
  elements: str
  returned: on failure with RV(error=stream_exists)
problems:
  description: Problems found in the backup. See M(natsops.jetstream.jetstream_backup_info).
  type: list
  elements: dict
  returned: on failure with RV(error=backup_invalid)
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.stream_restore import (
    STREAM_RESTORE,
    stream_restore,
)


def main():
    """Entry point."""
    run_module(STREAM_RESTORE, stream_restore)


if __name__ == "__main__":
    main()
