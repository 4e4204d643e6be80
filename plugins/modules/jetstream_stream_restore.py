#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Restore one JetStream stream."""

DOCUMENTATION = r"""
module: jetstream_stream_restore
short_description: Restore a JetStream stream from a directory
version_added: 0.1.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Restores a stream and its consumers from a backup. It accepts backups of
    M(natsops.jetstream.jetstream_stream_backup) and of the C(nats) command line.
  - Before the module changes anything, it verifies the backup, and looks for everything that would make the restore
    fail.
  - At the end it compares the restored stream with the backup. Warnings say what could not be kept.
  - If a restore fails or is killed, run it again. Then no partial stream is left.
options:
  path:
    description:
      - Directory of the stream's backup.
      - Or its address in an object store, such as V(s3://bucket/prefix/APP/latest/ORDERS), with C(latest) or the name of a
        set. The address of a safety backup works too. The module downloads it into O(temp_path).
    type: path
    required: true
  stream:
    description:
      - New name for the restored stream. Without it, the stream gets its own name.
      - The stream keeps its subjects. If the original stream still exists, set other subjects in O(config).
      - A key-value bucket that is restored as C(KV_<bucket>), or an object store as C(OBJ_<bucket>), gets the subjects
        of that bucket instead, also in its messages and consumers. Clients can then use it beside the original.
        O(subjects) and O(exclude_subjects) can use either name of the bucket.
    type: str
    aliases: [name]
  as_of:
    description:
      - Read the object store as it was at this time, as in M(natsops.jetstream.jetstream_backup_fetch).
    type: str
    version_added: 1.2.0
  store:
    version_added: 1.2.0
  identity_file:
    version_added: 1.2.0
  identity_command:
    version_added: 1.2.0
extends_documentation_fragment:
  - natsops.jetstream.progress
  - natsops.jetstream.warnings
  - natsops.jetstream.restore
  - natsops.jetstream.store
  - natsops.jetstream.identity
  - natsops.jetstream.connection
  - natsops.jetstream.attributes
  - natsops.jetstream.attributes.actiongroup
attributes:
  check_mode:
    support: full
    details:
      - The module verifies the backup and examines the target. It creates, deletes and changes nothing.
      - Only the servers know whether any of them fit the placement. The module asks them when the restore really
        runs.
  diff_mode:
    support: full
    details:
      - The configuration of the stream before and after.
  idempotent:
    support: full
    details:
      - The module leaves a stream alone if it is as in the backup.
      - A missing message needs a reason of its own, such as its age, a full stream or a later message of its subject.
      - In a work queue or an interest stream, missing messages count only with O(on_conflict=replace). Otherwise a
        warning says how many are gone.
      - It does not count that a mirror or a sourcing stream copied new messages, or that consumers went on.
      - Messages that were published to a restored stream do not count either, except with O(on_conflict=replace).
      - A second merge changes nothing, also if the workers of a queue have finished the returned jobs.
      - If an origin goes back in time, messages that its mirrors and sourcing streams copied after that point count
        as differences.
seealso:
  - module: natsops.jetstream.jetstream_stream_backup
  - module: natsops.jetstream.jetstream_account_restore
"""

EXAMPLES = r"""
- name: Restore the orders
  natsops.jetstream.jetstream_stream_restore:
    servers: nats://127.0.0.1:4222
    path: /var/backups/nats/APP/ORDERS

- name: Restore the orders as they were before the accident, without telemetry
  natsops.jetstream.jetstream_stream_restore:
    path: /var/backups/nats/APP/ORDERS
    on_conflict: replace
    until: "2026-11-22T10:15:00Z"
    exclude_subjects: [orders.telemetry.>]

- name: Get back what a purge removed, and keep what came since
  natsops.jetstream.jetstream_stream_restore:
    path: /var/backups/nats/APP/ORDERS
    on_conflict: merge

- name: Restore the orders beside the live ones, to look at them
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
    - C(created), C(replaced), C(merged), C(finished), C(unchanged) or C(skipped).
    - In check mode C(would_create), C(would_replace), C(would_merge) or C(would_finish).
    - C(finished) means that the stream existed, and the module completed its consumers or its configuration.
  type: str
  returned: success
reason:
  description: Why the stream was replaced or skipped, or what was merged.
  type: str
  returned: when it was
path:
  description: Directory of the backup.
  type: str
  returned: success
messages:
  description: Messages in the stream.
  type: int
  returned: success
first_seq:
  description: First sequence of the stream.
  type: int
  returned: success
last_seq:
  description: Last sequence of the stream.
  type: int
  returned: success
consumers:
  description: Number of consumers of the stream.
  type: int
  returned: success
consumers_created:
  description: Consumers that were missing in the archive. The module created them from the manifest.
  type: list
  elements: str
  returned: success
selected:
  description:
    - What was selected. C(messages), C(first_seq) and C(last_seq) describe it, and C(of_messages) is the number of
      messages in the backup.
    - C(converted) says whether the archive was converted from V1 to V2, or from V2 to V1.
    - C(consumers_moved) and C(consumers_left_out) name the consumers that were ahead of O(until).
    - For a backup with increments, C(moment) has C(from) and C(to), the moments that the restored state lies between. If
      C(exact) is true, it is the state of one moment, and both are equal.
  type: dict
  returned: when the archive was rewritten
merge:
  description:
    - What the merge did, or in check mode would do.
    - C(history) is C(same), C(created_again), C(set_back), or C(unknown) if no message shows whether the stream was
      restored or created again.
    - C(returned) counts the messages of the backup that return, and C(sequences) has the first 100 ranges of them.
      C(kept) counts the live messages.
    - C(renumbered) maps the live sequences C(first_seq) to C(last_seq) onto C(new_first_seq) to C(new_last_seq). Each
      becomes higher by C(offset). It is missing if all sequences stay.
    - C(removed) says for each limit how many messages it keeps out. C(replaced) counts those that stay out because a
      later message has taken their place, such as the older value of a key.
    - In a work queue or an interest stream, up to C(jobs_again) finished jobs come again.
    - C(consumers) has the first 100 that do not simply go on, each with its C(name), how many C(returned) messages it
      gets, and up to how many finished ones are C(repeated).
    - C(lost) counts the messages that arrived after the backup and are gone, and C(lost_sequences) has the first 100
      ranges of them. C(redelivered) counts the messages of an earlier merge that O(redeliver) sends now.
    - C(held_seconds) says for how long publishers were held. It is missing in check mode.
  type: dict
  returned: with O(on_conflict=merge), if the stream exists
  version_added: 1.1.0
safety_backup:
  description:
    - The backup of the replaced stream, with its C(path), C(messages), C(last_seq) and C(bytes).
    - In check mode, what that backup would take, and the directory below which it would be written.
  type: dict
  returned: when a stream is replaced or merged
now:
  description:
    - What exists after a failed replacement.
    - "C(old stream): the module did not change it. C(old stream put back): the module restored it from its safety
      backup."
    - "C(missing), C(empty) or C(partial): the old stream could not be put back either, and this much is left."
    - "C(new stream): it has its messages, but a later step failed. C(another stream): somebody else created it
      meanwhile."
    - "C(unknown): the connection ended for good, so the module could not ask."
  type: str
  returned: failure, when a stream was to be replaced
put_back_warnings:
  description: What could not be kept when the old stream was put back.
  type: list
  elements: str
  returned: failure, when the old stream was put back
relaxed:
  description:
    - Fields of the configuration that differ from the backup, because the server does not accept the old value. Each
      has C(field), C(backup), C(stream) and C(reason).
  type: list
  elements: dict
  returned: when there are any
lost:
  description: What the replaced stream contained, with its C(messages), C(last_seq) and C(consumers).
  type: dict
  returned: when a stream was, or in check mode would be, replaced
stray_copies:
  description: The copies that made the module refuse, as M(natsops.jetstream.jetstream_cluster_info) has them.
  returned: if O(system) shows a copy with messages that the backup lacks
  type: list
  elements: dict
  version_added: 1.1.0
warning_kinds:
  description: Kinds of the warnings of this run, as words that never change. The page docs/errors.md explains them.
  type: list
  elements: str
  returned: success and failure of single streams
duration:
  description: Seconds the module took.
  type: float
  returned: always
error:
  description: Stable word for what went wrong, see docs/errors.md.
  type: str
  returned: failure
err_code:
  description: JetStream's error code.
  type: int
  returned: failure, if JetStream gave one
differences:
  description: How the existing stream differs from the backup.
  type: list
  elements: str
  returned: failure with RV(error=stream_exists)
problems:
  description: What is wrong with the backup, as in M(natsops.jetstream.jetstream_backup_info).
  type: list
  elements: dict
  returned: failure with RV(error=backup_invalid)
warning_details:
  description:
    - Each warning with C(code), C(cause), C(account), C(stream), C(consumer), C(origin), C(first_seq), C(last_seq),
      C(messages) and C(msg). The page docs/errors.md explains them.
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
