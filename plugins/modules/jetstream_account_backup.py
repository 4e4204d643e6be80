#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Back up the streams of an account."""

DOCUMENTATION = r"""
module: jetstream_account_backup
short_description: Back up the JetStream streams of an account to a directory or object store
version_added: 0.1.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Takes full or incremental backups of all or selected streams in an account. Streams are transferred
    concurrently, each to its own directory under O(path).
  - Each stream backup is written atomically. The previous backup remains intact until the new one is finished.
  - The module is idempotent. Streams that have not changed since their last backup are not transferred again.
  - By default, a failed stream does not stop the others. The module fails at the end and returns a result for every
    stream.
  - The file C(<path>.json), next to the directory, lists the account's streams. A stream that was deleted since its
    backup causes a warning, and M(natsops.jetstream.jetstream_account_restore) skips it by default.
  - Each stream is backed up at a different point in time. If workers move messages between streams, set
    O(consistent=true).
options:
  mode:
    description:
      - Backup type for a stream that has changed since its last backup.
      - V(full), V(incremental) and V(auto) work as in M(natsops.jetstream.jetstream_stream_backup). The C(nats) CLI
        can restore only full backups.
      - V(as_before) behaves like V(auto) if the newest backup set contains incremental backups, and like V(full)
        otherwise. It requires O(sets=true).
    choices: [full, incremental, auto, as_before]
  path:
    description:
      - Directory for the account backup, with mode C(0700). It must be empty or contain only stream backups.
      - With O(sets=true), this can also be an object store URL, such as V(s3://bucket/prefix/APP). The module
        detects changes from the newest backup set's manifests, and downloads no message data. Each new backup is
        staged in the system temporary directory until it is uploaded.
      - O(store), O(recipients), O(identity_file), O(lock_days) and O(take_over) apply to object stores.
    type: path
    required: true
  parallel:
    description:
      - Number of streams to transfer concurrently.
      - Up to 32 additional streams with less than 16 KiB to transfer run concurrently, unless this is below V(4) or
        O(on_error=stop) is set.
    type: int
    default: 4
  on_error:
    description: Whether to continue with the remaining streams after a stream fails.
    type: str
    choices: [continue, stop]
    default: continue
  prune:
    description: Whether to delete backups under O(path) whose streams no longer exist.
    type: bool
    default: false
  sets:
    description:
      - Whether to keep a history of backup sets. O(path) is then the account directory in a repository,
        C(<repository>/<account>).
      - If anything has changed, the module creates a timestamped set, links unchanged files from the previous set,
        and updates the C(latest) link.
      - If nothing has changed, the module creates no set. It records the time of the comparison in the newest set.
      - A set covers all streams in the account. A stream that fails, or that O(streams) or O(exclude) filters out,
        is carried over from the previous set. Deleted streams are not carried over.
    type: bool
    default: false
  consistent:
    description:
      - Whether to make the backup consistent across streams. If a message is acknowledged in the restored account,
        everything stored before that acknowledgement is also restored. Work may be repeated, but none is lost.
      - Publishers are not paused. Consumer positions are saved as of the start of the run.
      - The guarantee covers the backed-up streams of one account. It cannot be confirmed if two work queue or
        interest streams both receive and remove messages continuously. The module then warns with V(not_consistent)
        and returns RV(consistent=false). See C(docs/backup.md) for all cases.
      - Not supported with more than one host in O(shard_hosts).
    type: bool
    default: false
    version_added: 1.1.0
  allow_empty:
    description:
      - With O(sets=true), whether to create an empty backup set when the newest set contains streams.
      - With O(prune=true), whether to delete all backups when the account has no streams.
      - By default, the module refuses both, because an empty account can also mean that the cluster has lost all
        its data.
    type: bool
    default: false
  given_up:
    description:
      - With O(sets=true), names or glob patterns of the streams whose loss you accept.
      - When a stream in the newest backup set or its messages disappear, the module cannot distinguish deliberate
        deletion from data loss. Every run warns until you list the stream here. Until then,
        M(natsops.jetstream.jetstream_cluster_info) with O(natsops.jetstream.jetstream_cluster_info#module:backups)
        also reports it as lost.
    type: list
    elements: str
    default: []
  store:
    version_added: 1.1.0
  identity_file:
    version_added: 1.1.0
  identity_command:
    version_added: 1.1.0
  recipients:
    version_added: 1.1.0
  show_names:
    version_added: 1.1.0
  lock_days:
    version_added: 1.1.0
  lock_mode:
    version_added: 1.1.0
  take_over:
    version_added: 1.1.0
notes:
  - A backup to an encrypted object store needs a private key to read the previous manifests. A key from
    O(metadata_recipients) is enough. Without a key, you can accept the loss of all streams with V(*) in O(given_up).
    Every run then transfers all data, and retention does not protect the last backup of a lost stream.
  - If another run is adding a backup set to the same object store, the module waits up to 15 minutes for it. After a
    killed run, the next one waits up to two minutes.
extends_documentation_fragment:
  - natsops.jetstream.accelerators
  - natsops.jetstream.streams
  - natsops.jetstream.progress
  - natsops.jetstream.result
  - natsops.jetstream.warnings
  - natsops.jetstream.backup
  - natsops.jetstream.shard
  - natsops.jetstream.store
  - natsops.jetstream.identity
  - natsops.jetstream.copies
  - natsops.jetstream.lock
  - natsops.jetstream.connection
  - natsops.jetstream.attributes.full
  - natsops.jetstream.attributes.actiongroup
attributes:
  check_mode:
    details:
      - The module writes nothing and takes no snapshot.
  diff_mode:
    support: none
    details:
      - Backups have no textual representation to compare.
  idempotent:
    details:
      - The module compares each stream's state with its backup. A stream that has received messages since then is
        backed up again.
seealso:
  - module: natsops.jetstream.jetstream_account_restore
  - module: natsops.jetstream.jetstream_backup_info
"""

EXAMPLES = r"""
- name: Back up all streams except scratch streams
  natsops.jetstream.jetstream_account_backup:
    context: production-app
    path: /var/backups/nats/APP
    exclude:
      - SCRATCH_*
  register: backup

- name: Show the backup summary
  ansible.builtin.debug:
    var: backup.summary
"""

RETURN = r"""
account:
  description: Account identifier that the server uses. In operator mode, this is the account ID.
  type: str
  returned: success, or when individual streams failed
account_name:
  description:
    - Account name, or the account ID if the server does not report a name (in operator mode before 2.12).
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
      description: V(transferred), V(unchanged), V(skipped) or V(failed). In check mode, V(would_transfer) replaces
        V(transferred).
      type: str
    reason:
      description: Why the stream was transferred or skipped, or why its backup failed.
      type: str
    full_reason:
      description: Why the module took a full backup although O(mode) allows an incremental one. Present only in
        that case.
      type: str
    unproven:
      description:
        - The ordinary removal that can hide a purge since the previous backup, as in C(ambiguous_removals) of
          M(natsops.jetstream.jetstream_backup_info). Present only in that case.
        - V(no_cache) means that an incremental backup to an object store did not have the cache of the previous run.
          It can lack a deleted message that has returned. A full verification finds that, and the next backup adds it.
      type: str
      version_added: 1.4.0
    new_messages:
      description: Number of messages in the incremental backup. Absent for a full backup.
      type: int
    path:
      description: Location of the stream backup.
      type: str
    bytes:
      description: Number of bytes transferred.
      type: int
    format:
      description: Snapshot format, V(V1) or V(V2).
      type: str
    messages:
      description: Number of messages in the stream when the backup started, as reported by the server.
        O(verify=full) also counts the messages in the backup.
      type: int
    first_seq:
      description: First sequence number in the stream.
      type: int
    last_seq:
      description: Last sequence number in the stream.
      type: int
    consumers:
      description: Number of consumers in the backup.
      type: int
    started_at:
      description: Backup start time (RFC 3339).
      type: str
    started:
      description: Alias of RV(streams[].started_at).
      type: str
    finished_at:
      description: Backup completion time (RFC 3339).
      type: str
    finished:
      description: Alias of RV(streams[].finished_at).
      type: str
    verified:
      description: Verification level that the backup passed.
      type: str
    suspect:
      description:
        - Evidence that the backup may be missing messages, with C(kind), C(count), C(of), C(sequences) and C(text).
      type: dict
    error:
      description: Stable error code.
      type: str
    err_code:
      description: JetStream API error code.
      type: int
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
  description: Stream counts by status, with the keys C(transferred), C(unchanged), C(skipped) and C(failed).
  type: dict
  returned: success, or when individual streams failed
bytes:
  description: Number of bytes transferred.
  type: int
  returned: success, or when individual streams failed
set:
  description: Name of the backup set that contains the backups. Empty in check mode if a new set would be created.
  type: str
  returned: when O(sets=true)
consistent:
  description:
    - Whether the backup is confirmed to be consistent across streams. See O(consistent). If nothing has changed,
      the confirmation may come from an earlier run.
  type: bool
  returned: success, or when individual streams failed, except in check mode
  version_added: 1.1.0
newest_set:
  description: Metadata of the backup set in RV(set) after this run.
  type: dict
  returned: when O(sets=true) and a backup set exists, except in check mode
  contains:
    set: {description: Name of the backup set., type: str}
    complete: {description: Whether every stream in the set was backed up., type: bool}
    consistent: {description: Same as RV(consistent)., type: bool, version_added: 1.1.0}
    finished_at: {description: Completion time of the set (RFC 3339)., type: str}
    checked: {description: When the set was last confirmed to be current (RFC 3339)., type: str}
with_increments:
  description:
    - Streams that have incremental backups in the set. If there are any, consolidate the set with
      M(natsops.jetstream.jetstream_backup_merge) before restoring it with the C(nats) CLI.
  type: list
  elements: str
  returned: when O(sets=true); empty in check mode
  version_added: 1.1.0
vanished:
  description: Streams that no longer exist, or that have lost messages contained in an earlier backup set. Excludes
    the streams in O(given_up).
  type: list
  elements: dict
  returned: when O(sets=true)
  contains:
    stream: {description: Name of the stream., type: str}
    set: {description: Last backup set that contains the lost messages., type: str}
    since: {description: When the loss was first detected (RFC 3339)., type: str}
    exists: {description: Whether the account has a stream of this name., type: bool}
    others:
      description: Backup sets that contain messages from later losses, or messages that were restored and lost again.
      type: list
      elements: str
    cause:
      description:
        - V(unknown) means that the stream was recreated or restored, and no message is left that shows which.
        - V(unreadable) means that the server has dropped messages that were corrupt on its disk.
        - V(purged) means that a purge looks the same. Such a set is protected for 30 days.
        - V(restored) means that the stream has its messages again, but this run did not back it up. The set is
          protected until a run does.
      type: str
      version_added: 1.4.0
    on_conflict:
      description: If the stream exists, the O(ignore:on_conflict) value required to restore it, V(merge) or
        V(replace).
      type: str
      version_added: 1.1.0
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.account_backup import (
    ACCOUNT_BACKUP,
    account_backup,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.result_file import RESULT


def main():
    """Entry point."""
    run_module(ACCOUNT_BACKUP.merge(RESULT), account_backup)


if __name__ == "__main__":
    main()
