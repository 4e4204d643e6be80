#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Restore streams that a cluster has recreated empty."""

DOCUMENTATION = r"""
module: jetstream_account_recover
short_description: Restore JetStream streams that were recreated empty after a server loss
version_added: 0.1.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Recovers the streams and consumers that existed only on a lost server. The cluster recreates them under the same
    names, but empty. The module detects them, replaces the streams with their backups, and moves the consumers to
    their backed-up positions.
  - Only messages and positions come from the backup. The stream keeps its newest configuration and consumers. A
    consumer created since the backup starts at its position in O(last_picture), or according to its deliver policy.
    A warning counts the backed-up messages that a lowered limit drops.
  - A stream is replaced only if two conditions confirm that the cluster recreated it. Its creation time must match
    the backup manifest, and its last sequence must be 0 although the backup contains messages.
  - All other streams are left unchanged. The result lists any recreated stream that has already accepted new
    messages.
  - The module also releases the hold placed by M(natsops.jetstream.jetstream_account_hold), which restores the
    streams' subjects. Streams on hold are recorded in C(.natsops-held), in the account's backup directory.
  - Each recorded stream is restored with all its consumers, even if it no longer exists. The module uses the backup
    that was current when the hold was placed. It fails until all these streams are fully restored, and then deletes
    the record.
  - If the directory is writable, the module also records streams that were not on hold before it replaces them.
    Without that record, a rerun after an interruption reports the stream as V(absent) or V(other).
  - The module is idempotent and safe to rerun at any time. It always starts from the current state of the streams.
options:
  path:
    description:
      - Account backup directory. If it contains backup sets, the module uses the newest one (C(latest)). For a
        stream that lost messages before that set, it uses the last set that contains them.
      - Can also be an object store URL, such as V(s3://bucket/prefix/APP). The hold records are then stored there.
        If the key is wrong or an object is missing, the module fails before it modifies any stream.
    type: path
    required: true
  streams:
    description: Names or glob patterns of the streams to include.
    type: list
    elements: str
    default: ["*"]
  wait_timeout:
    description: Maximum time to wait for the recreated streams to elect a leader, in seconds. Check mode does not
      wait.
    type: float
    default: 60.0
  placement:
    description:
      - New placement for streams on hold whose current placement matches no reachable server. Other streams keep
        their placement.
      - If all servers that hosted such a stream are lost, the module deletes the stream first. Without this option,
        it leaves the stream unchanged and fails.
  last_picture:
    description:
      - Path to the saved cluster state, an earlier result of M(natsops.jetstream.jetstream_cluster_info). Can also be
        the URL of a remote repository in which the C(assess) runbook has saved it.
      - If it is newer than the backup, it supplies the positions of consumers created since the backup.
    type: path
    version_added: 1.3.0
  stale_survivors:
    description:
      - Whether the cluster was rescued from servers that are behind the backup or O(last_picture). Configurations and
        consumers then come from the newer of these two, not from the cluster.
      - The module assumes this anyway if one of the selected replicated streams is behind its backup.
    type: bool
    default: false
    version_added: 1.3.0
  temp_path:
    description:
      - Directory for downloads from an object store. It holds a few streams at a time.
      - Defaults to the system temporary directory.
    type: path
    version_added: 1.2.0
  store:
    version_added: 1.2.0
  identity_file:
    version_added: 1.2.0
  identity_command:
    version_added: 1.2.0
extends_documentation_fragment:
  - natsops.jetstream.progress
  - natsops.jetstream.result
  - natsops.jetstream.store
  - natsops.jetstream.identity
  - natsops.jetstream.connection
  - natsops.jetstream.attributes.full
  - natsops.jetstream.attributes.actiongroup
  - natsops.jetstream.placement
attributes:
  diff_mode:
    support: none
  idempotent:
    details:
      - If the cluster recreated nothing, the module changes nothing.
seealso:
  - module: natsops.jetstream.jetstream_peer_remove
  - module: natsops.jetstream.jetstream_account_hold
"""

EXAMPLES = r"""
- name: Restore the streams that existed only on the removed server
  natsops.jetstream.jetstream_account_recover:
    context: production-app
    path: /var/backups/nats/APP
"""

RETURN = r"""
path:
  description: Location of the backup that was used.
  type: str
  returned: success
account:
  description: Name of the account.
  type: str
  returned: success
streams:
  description: Backed-up streams that needed recovery or need attention. Empty if all streams are intact.
  type: list
  elements: dict
  returned: success, or when individual streams failed
  contains:
    stream:
      description: Name of the stream.
      type: str
    status:
      description:
        - V(restored), V(absent), V(unreachable), V(failed), V(released), V(behind) or V(other). In check mode,
          V(would_restore) replaces V(restored).
        - V(released) means that the stream was on hold and its subjects were restored.
        - V(behind) means that the stream has new messages, but its last sequence is lower than the backup's. It was
          left unchanged.
        - V(other) means that a different stream now has this name.
      type: str
    since:
      description: Backup start time. Messages published after this recovery point are lost.
      type: str
    messages:
      description: Number of messages in the backup.
      type: int
    last_seq:
      description: Last sequence number in the backup.
      type: int
    live_seq:
      description: Last sequence number in the live stream before the restore.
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
    changes:
      description: Changes to the configuration and the consumers since the backup. The recovery keeps them.
      type: list
      elements: str
      version_added: 1.3.0
    reason:
      description: Why the stream was left unchanged, or why its recovery failed.
      type: str
    backup:
      description: For V(behind) and V(other), the location of the backup that contains the missing messages.
        Otherwise empty.
      type: str
      version_added: 1.1.0
    on_conflict:
      description:
        - The O(natsops.jetstream.jetstream_stream_restore#module:on_conflict) value that
          M(natsops.jetstream.jetstream_stream_restore) requires for RV(streams[].backup). V(merge) if the stream
          has newer messages and can be merged, otherwise V(replace).
      type: str
      version_added: 1.1.0
consumers:
  description: Consumers that the cluster recreated on surviving streams.
  type: list
  elements: dict
  returned: success, or when individual streams failed
  contains:
    stream:
      description: Name of the stream.
      type: str
    consumer:
      description: Name of the consumer.
      type: str
    status:
      description: V(moved), or V(left) if the position was not changed. In check mode, V(would_move) replaces
        V(moved).
      type: str
    seq:
      description: Next sequence number that the consumer delivers.
      type: int
    reason:
      description: Why the consumer was left unchanged.
      type: str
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.account_recover import RECOVER, account_recover
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.result_file import RESULT


def main():
    """Entry point."""
    run_module(RECOVER.merge(RESULT), account_recover)


if __name__ == "__main__":
    main()
