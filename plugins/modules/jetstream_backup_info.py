#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""List and check backups of JetStream streams."""

DOCUMENTATION = r"""
module: jetstream_backup_info
short_description: List and verify JetStream backups
version_added: 0.1.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Lists stream backups, backup sets and recovery points, and optionally verifies backup integrity. It reads
    backups taken with this collection or the C(nats) CLI, and requires no NATS server.
  - A damaged backup does not fail the task. The module returns RV(backups[].valid=false) and lists the problems in
    RV(backups[].problems).
options:
  path:
    description:
      - Directory that contains a stream backup, an account backup, or several backups.
      - Can also be a remote repository, such as a V(s3://bucket/prefix) destination of
        M(natsops.jetstream.jetstream_backup_copy). With O(verify=none), the module reads only small metadata
        objects there, and lists individual backups only with O(set) or O(before).
    type: path
    required: true
  verify:
    description:
      - Verification level.
      - V(none) checks file names, file sizes and the manifest.
      - V(quick) reads every byte once, and verifies the SHA-256 checksum and the size against the manifest. It also
        checks the snapshot file's framing, header and trailer, and the checksums of uncompressed blocks. Without a
        manifest, it compares C(backup.json) with the snapshot.
      - V(full) also decompresses every block and verifies its checksum, parses every record, and counts the
        messages. It compares the counts with the snapshot's own metadata and with C(backup.json). Large snapshots
        are verified on all CPUs.
      - The time and result of a full verification are recorded in C(checked.json) next to the backup, except in
        check mode.
      - Data in an object store is verified as it downloads, which requires no disk space. V(full) reads it twice.
        Every full verification, and any damage that V(quick) finds, is recorded in the store. Encrypted backup sets
        require a private key. All sets are verified unless you specify O(set), O(before) or O(newest_only). That
        includes every journal entry and earlier backup chain of a continuous backup.
      - A file that several backups share is verified once.
    type: str
    choices: [none, quick, full]
    default: none
  max_duration:
    description:
      - Time after which the module starts no more full verifications, in seconds. Those in progress run to
        completion. Requires O(verify=full).
      - Backups that were never fully verified come first, followed by the least recently verified. The rest are
        checked as with O(verify=none). Repeated runs therefore cover a large repository.
    type: float
  fraction:
    description:
      - Fraction of the backups to verify fully, greater than V(0) and at most V(1). Requires O(verify=full).
      - Backups are selected in the same order as for O(max_duration).
    type: float
  set:
    description:
      - Inspect only the backup set with this name in each account. V(latest) selects each account's newest finished
        set.
      - Requires a repository of backup sets. See O(natsops.jetstream.jetstream_account_backup#module:sets).
    type: str
  before:
    description:
      - Inspect only the backups that a point-in-time restore to this time would use, such as
        V(2026-11-22T10:15:00Z).
      - Requires a repository of backup sets.
    type: str
  as_of:
    description:
      - Read the object store as it was at this point in time, such as V(2026-12-20T12:00:00Z). Use it to find
        backups that were later deleted or overwritten.
      - Requires C(boto3) and an S3 bucket with versioning enabled.
    type: str
  newest_only:
    description:
      - Whether to list only each account's newest finished backup set in RV(sets). Use it for repositories with
        many sets.
      - Unless O(set) or O(before) is specified, only the newest backup of each stream is inspected. For a deleted
        stream, that backup is in an older set.
    type: bool
    default: false
  recovery_window:
    description:
      - Whether to also inspect the earlier backups that point-in-time restores within the continuous history need.
        Requires O(set=latest). It has no effect on an account without continuous history.
    type: bool
    default: false
    version_added: 1.3.0
  timeline:
    description:
      - Whether to list what happened to the streams in RV(timeline). It covers all retained backups, regardless of
        O(set), O(before) and O(newest_only).
      - The module compares the configurations, counts and consumers of consecutive recovery points. For an
        encrypted store, a metadata key is enough. A change that was undone before the next recovery point leaves no
        event.
      - Where counts cannot tell a purge from compaction, or a complete restore from a partial one, it reads the
        messages if its key can decrypt them.
      - Where a store has no backup set for the recovery points around an event, the module downloads that stream's
        incremental backups to find them, if its key can decrypt them.
    type: bool
    default: false
    version_added: 1.3.0
  streams:
    description: Names or glob patterns of the streams in the timeline. Requires O(timeline=true).
    type: list
    elements: str
    default: ["*"]
    version_added: 1.3.0
  exclude:
    description: Names or glob patterns of the streams to omit from the timeline. Requires O(timeline=true).
    type: list
    elements: str
    default: []
    version_added: 1.3.0
notes:
  - Full verification runs in Python. If C(numba) is installed for the module's interpreter, it accelerates large
    backups, with identical results. RV(backups[].engine) reports which engine was used.
  - Compiled code is cached in C(~/.cache/natsops), provided that no other user can write to that directory.
  - Install C(google-crc32c) for faster checksums.
extends_documentation_fragment:
  - natsops.jetstream.accelerators
  - natsops.jetstream.identity
  - natsops.jetstream.store
  - natsops.jetstream.progress
  - natsops.jetstream.result
  - natsops.jetstream.attributes
  - natsops.jetstream.attributes.info_module
seealso:
  - module: natsops.jetstream.jetstream_account_backup
"""

EXAMPLES = r"""
- name: Verify all backups of an account
  natsops.jetstream.jetstream_backup_info:
    path: /var/backups/nats/APP
    verify: quick
  register: backups

- name: Verify a quarter of a large repository in full on each run
  natsops.jetstream.jetstream_backup_info:
    path: /var/backups/nats
    verify: full
    fraction: 0.25
    max_duration: 7200

- name: Find out when a stream was purged
  natsops.jetstream.jetstream_backup_info:
    path: /var/backups/nats/APP
    newest_only: true
    timeline: true
    streams: [ORDERS]
  register: orders

- name: Show the recovery point before the last purge
  ansible.builtin.debug:
    msg: "{{ (orders.timeline | selectattr('event', 'eq', 'purged') | last).recovery_point }}"

- name: Fail if any backup is damaged
  ansible.builtin.assert:
    that: backups.valid
    fail_msg: "{{ backups.backups | rejectattr('valid') | map(attribute='path') | join(', ') }}"
"""

RETURN = r"""
path:
  description: Directory or URL that was inspected.
  type: str
  returned: success
valid:
  description: Whether all backups are valid. Also V(true) if there are no backups.
  type: bool
  returned: success
checked:
  description: Number of backups that were fully verified.
  type: int
  returned: when O(verify=full)
sets:
  description: Backup sets in the repository or account directory, grouped by account, oldest first.
  type: list
  elements: dict
  returned: success
  contains:
    account:
      description: Account name, derived from the directory name.
      type: str
    account_id:
      description: Account identifier that the server uses, which is the account ID in operator mode. Only for
        finished sets.
      type: str
    account_name:
      description: Account name if known, otherwise the account ID. Only for finished sets.
      type: str
    set:
      description: Name of the backup set.
      type: str
    path:
      description: Location of the backup set.
      type: str
    whole:
      description: Whether the set is finished, meaning that the backup run reached its end. See also
        RV(sets[].complete).
      type: bool
    complete:
      description: Whether the set is finished and contains a current backup of every selected stream.
      type: bool
    consistent:
      description:
        - Whether the set is confirmed to be consistent across streams. See
          O(natsops.jetstream.jetstream_account_backup#module:consistent). In an object store, only for sets whose
          index was read.
      type: bool
      version_added: 1.1.0
    pinned:
      description: Whether the set is pinned.
      type: bool
      version_added: 1.2.0
    pin:
      description: The pin's C(reason) and C(until), if the set has a pin. The reason can be empty if the pin is
        encrypted or was copied.
      type: dict
      version_added: 1.2.0
    newest:
      description: Whether this is the account's newest finished set.
      type: bool
    finished_at:
      description: Completion time of the set (RFC 3339).
      type: str
    finished:
      description: Alias of RV(sets[].finished_at).
      type: str
    clock_offset:
      description:
        - Seconds that the servers' clock was ahead of the backup host's at RV(sets[].finished_at).
        - That time and the set's name are on the backup host's clock. Recovery points are in server time.
      type: float
      version_added: 1.3.0
    checked:
      description: When a backup run last confirmed that the streams still match this set (RFC 3339).
      type: str
    age:
      description: Seconds since RV(sets[].checked).
      type: float
    streams:
      description:
        - The C(status), C(current_at), C(age) and C(reason) of each stream.
        - In a large repository, older sets include this only if their backups are inspected.
        - C(status) is V(current), V(carried), V(skipped) or V(failed). V(carried) means that the stream failed or
          was skipped, and an earlier backup was carried over.
        - C(current_at) is when the backup was last confirmed to be current. C(age) is the number of seconds since
          then.
      type: dict
    trouble:
      description: Why the set is unfinished or damaged.
      type: str
    damaged:
      description: With RV(sets[].trouble), whether the set was damaged after it was written. If V(false), a run was
        still writing the set, or it is unreadable.
      type: bool
      version_added: 1.2.0
    bytes:
      description: Data size before encryption, in bytes. Only in an object store.
      type: int
    recipients:
      description: Public keys that the set is encrypted for. Only in an object store.
      type: list
      elements: str
    stream_names:
      description: Stream names of a set in an object store, if it was uploaded with
        O(natsops.jetstream.jetstream_backup_copy#module:show_names=true). Available without a key.
      type: list
      elements: str
restorable:
  description:
    - Point-in-time restore windows for each stream, including earlier backup chains and deleted streams. Known damage
      is excluded. With O(set), O(before) or O(newest_only), only the inspected backups count.
    - Encrypted backup sets count only if you provide a private key. A metadata key is sufficient.
  type: list
  elements: dict
  returned: success
  contains:
    account:
      description: Name of the account.
      type: str
    stream:
      description: Name of the stream.
      type: str
    ranges:
      description:
        - Time ranges, oldest first, each with C(from) and C(to) (RFC 3339). The stream can be restored to any point
          in these ranges.
        - A restore is exact only at the time of an incremental backup. Between two backups, it may include deleted
          messages. Messages both published and removed in between are missing, such as a key's value that was
          immediately overwritten.
        - C(exact) is V(false) if the stream also deletes acknowledged messages, which makes such differences
          common.
      type: list
      elements: dict
    gaps:
      description: Time ranges that cannot be restored, between those in RV(restorable[].ranges). Each has C(from)
        and C(to).
      type: list
      elements: dict
skipped_sets:
  description: Damaged backup sets that are newer than the selected ones, with their C(account), C(set) and C(trouble).
  type: list
  elements: dict
  returned: success
  version_added: 1.3.0
backups:
  description: Backups found, one entry per backup path.
  type: list
  elements: dict
  returned: success
  contains:
    path:
      description: Location of the backup.
      type: str
    stream:
      description: Name of the stream. Empty if unknown.
      type: str
    format:
      description:
        - Snapshot format, V(V1) or V(V2). V(null) if unknown, which includes backups without a manifest when
          O(verify=none).
      type: str
    valid:
      description: Whether the backup has no problems of severity V(error).
      type: bool
    level:
      description: Verification level applied in this run.
      type: str
    problems:
      description:
        - Problems found. Each has a stable C(id), its location in C(place), a C(message) and a C(severity)
          (V(error) or V(warning)). C(meaning) describes the impact on a restore. The IDs and their meanings follow.
        - V(archive_empty) - The snapshot file is empty, so nothing can be restored.
        - V(archive_too_large) - Reading the file would exceed the memory or time limits for a genuine snapshot of
          this stream.
        - V(backup_json_invalid) - The restore request is built from this file, so nothing can be restored without it.
        - V(backup_json_missing) - The backup is missing or incomplete, so nothing can be restored.
        - V(bytes_differ) - The total message size differs from the recorded size. Some messages may differ from the
          originals.
        - V(chain_incomplete) - An incremental backup is incomplete. Use an earlier recovery point.
        - V(chain_lost) - None of these incremental backups can be restored. Use a backup set with an older full
          backup.
        - V(config_differs) - The snapshot was taken with a different configuration from the one that would be
          restored.
        - V(consumer_ahead) - The consumer position is past the last sequence, so it delivers nothing until the stream
          catches up.
        - V(consumer_filter_differs) - The consumer filter matches no stream subject, so the consumer will deliver
          nothing.
        - V(consumer_invalid) - The consumer configuration or state is unreadable, so the consumer is restored
          incorrectly or not at all.
        - V(consumer_name_unsafe) - The server cannot restore a consumer with a path separator in its name, so the
          restore fails.
        - V(consumers_extra) - The snapshot contains more consumers than backup.json declares. All of them are
          restored.
        - V(consumers_missing) - The missing consumers are not restored. Work queue and interest streams also lose
          their messages.
        - V(damage_known) - An earlier full verification found damage, and the files have not changed since. Do not
          rely on this backup.
        - V(data_ambiguous) - Only one of the two snapshot files belongs to this backup. Remove the other one.
        - V(data_missing) - The stream data is missing, so nothing can be restored.
        - V(digest_differs) - The file was damaged or replaced after the backup.
        - V(empty_directory) - The directory is empty. The nats CLI leaves empty directories for memory streams.
        - V(errors_txt) - The server recorded a read error in the snapshot, so messages are missing.
        - V(manifest_invalid) - The manifest is damaged, so the other files cannot be verified.
        - V(manifest_unknown) - A newer version of this collection wrote the manifest. Upgrade the collection.
        - V(meta_invalid) - The stream configuration in the snapshot is unreadable, so the restore fails.
        - V(not_an_archive) - The file is not a stream snapshot, and no server can read it.
        - V(s2_block_invalid) - The server cannot decode the damaged block, so the restore fails partway.
        - V(s2_checksum) - The server rejects the damaged block, so the restore fails partway.
        - V(s2_frame_invalid) - The restore fails at the invalid frame. On nats-server 2.15, it leaves a partial
          stream.
        - V(s2_truncated) - The file is truncated, so the restore fails or is incomplete.
        - V(state_differs) - The snapshot file does not match backup.json, so the wrong data would be restored.
        - V(state_unreadable) - The stream state in the snapshot is unreadable. The server rebuilds it from the
          messages.
        - V(stream_differs) - The snapshot file belongs to another stream.
        - V(subject_differs) - The data belongs to another stream, or the stream subjects were changed later.
        - V(suspect) - The backup is missing messages that the stream should contain. Keep the earlier backups.
        - V(tail_invalid) - The damaged incremental backup and all later ones in the chain cannot be restored.
        - V(tar_end_missing) - The file is truncated between two tar members. The server would restore it as if it
          were complete.
        - V(tar_header_invalid) - The server stops at this tar member, so the restore fails.
        - V(tar_member_duplicate) - Two tar members overwrite each other, so the restored stream would differ from the
          original.
        - V(tar_member_missing) - A required tar member is missing, so the restore fails or is incomplete.
        - V(tar_member_order) - The tar members were reordered or come from another snapshot.
        - V(tar_member_unknown) - No known server version writes this tar member. It is extracted to the stream
          directory and ignored.
        - V(tar_member_unsafe) - Extracting this tar member could write outside the stream directory. Do not restore
          this backup.
        - V(trailing_data) - The file has trailing data. It contains two snapshots or was partly overwritten.
        - V(unreadable) - The file cannot be read.
        - V(v1_checksum) - No server can read the damaged messages. An index rebuild also loses the messages after
          them.
        - V(v1_count_high) - The server did not record some deletions, so those messages reappear after a restore.
        - V(v1_count_low) - The stream grew during the backup, so the newest messages appear only in the index.
        - V(v1_messages_missing) - Messages listed in the snapshot index are missing from its blocks, and cannot be
          restored.
        - V(v1_record_invalid) - The server truncates the damaged message block, and loses the messages after the
          damage.
        - V(v1_sequence) - Blocks were reordered or come from another snapshot. The server drops out-of-order
          messages.
        - V(v2_consumer_invalid) - A 2.15 server rejects the consumer, so the restore fails and leaves a partial
          stream.
        - V(v2_count_high) - The snapshot contains more messages than it declares. All of them are restored.
        - V(v2_count_low) - The snapshot contains fewer messages than it declares. Some expired, were deleted, or were
          unreadable.
        - V(v2_end_missing) - The snapshot is truncated before its end marker, so the restore fails and leaves a
          partial stream.
        - V(v2_end_unproven) - The end marker is present, but the last message is too large for a quick verification.
        - V(v2_entry_invalid) - A 2.15 server stops at this entry, so the restore fails and leaves a partial stream.
        - V(v2_order) - A 2.15 server rejects out-of-order entries, so the restore fails.
        - V(v2_sequence) - A 2.15 server rejects out-of-order sequences, so the restore fails partway.
        - V(v2_state_invalid) - A 2.15 server rejects the snapshot's state.json before it creates the stream.
      type: list
      elements: dict
    messages:
      description: Number of messages in the stream when the backup started.
      type: int
    bytes:
      description: Total size of these messages, in bytes.
      type: int
    first_seq:
      description: First sequence number in the stream.
      type: int
    last_seq:
      description: Last sequence number in the stream.
      type: int
    first_ts:
      description: Timestamp of the first message (RFC 3339).
      type: str
    last_ts:
      description: Timestamp of the last message (RFC 3339).
      type: str
    consumers:
      description: Consumer names. For a backup without a manifest, this requires at least O(verify=quick).
      type: list
      elements: str
    durable_consumers:
      description: Configurations of the durable consumers, by name.
      returned: with O(set), O(before) or O(newest_only)
      type: dict
      version_added: 1.3.0
    archive_size:
      description: Size of the snapshot file, in bytes.
      type: int
    increments:
      description: Number of incremental backups in the backup chain. Absent if there are none.
      type: int
    since:
      description: Start time of the full backup that begins the chain (RFC 3339).
      type: str
    config:
      description: Stream configuration.
      type: dict
    manifest:
      description: Whether the backup has a manifest.
      type: bool
    started_at:
      description: Backup start time (RFC 3339). Requires a manifest.
      type: str
    started:
      description: Alias of RV(backups[].started_at).
      type: str
    finished_at:
      description: Backup completion time (RFC 3339). Requires a manifest.
      type: str
    finished:
      description: Alias of RV(backups[].finished_at).
      type: str
    verified:
      description: Verification level that the backup passed when it was taken. Requires a manifest.
      type: str
    account:
      description: Account that the stream belongs to. Requires a manifest.
      type: str
    server:
      description: Server version, name, cluster and domain. Requires a manifest.
      type: dict
    engine:
      description: Verification engine, either V(python) with the number of processes, or V(numba). Only with
        O(verify=full).
      type: str
    content:
      description:
        - Statistics from the full verification. Only with O(verify=full).
        - C(messages), C(bytes) (as counted by file storage) and C(subjects) are totals. C(subjects) is V(null)
          above 100,000.
        - C(first_seq), C(first_ts), C(last_seq) and C(last_ts) identify the first and last messages.
        - C(largest) is the size of the largest message in bytes, and C(largest_seq) is its sequence number.
      type: dict
    last_full_check:
      description:
        - Most recent full verification of these exact files, with C(time), C(valid), C(problems) and C(engine).
          V(null) if there was none.
      type: dict
    expiry:
      description:
        - What would expire in a restore now, as C(expired), C(expired_estimated), C(expires_at) and C(warning_details) of
          M(natsops.jetstream.jetstream_stream_restore). It ignores per-message TTLs, and assumes that
          RV(sets[].clock_offset) still applies.
      type: dict
      returned: with O(newest_only), if anything expires
      version_added: 1.3.0
    last_drill:
      description:
        - Most recent restore drill of these exact files, with C(time), C(status), C(passed), C(seconds),
          C(messages) and C(server). V(null) if there was none.
        - C(damage) describes any damage that the drill found, and is otherwise empty.
      type: dict
    set:
      description: Backup set that contains the backup. Only in a repository.
      type: str
    account_directory:
      description: Name of the account directory. Only in a repository.
      type: str
    account_name:
      description: Account name, derived from the directory name. Only in a repository.
      type: str
    status:
      description:
        - Status as in RV(sets[].streams), or V(unfinished) or V(foreign) if the backup is not part of a finished
          set. Only in a repository.
      type: str
    current_at:
      description: When the backup was last confirmed to be current (RFC 3339). Only in a repository.
      type: str
    age:
      description: Seconds since RV(backups[].current_at).
      type: float
    reason:
      description: Why the backup is not current.
      type: str
    stream_created:
      description: Stream creation time (RFC 3339). Requires a manifest.
      type: str
timeline:
  description: Events of the selected streams, oldest first. Expiry, limits and acknowledgements are not events.
  type: list
  elements: dict
  returned: with O(timeline=true)
  version_added: 1.3.0
  contains:
    account:
      description: Account name.
      type: str
    stream:
      description: Stream name.
      type: str
    event:
      description:
        - V(created), V(deleted), V(recreated), V(purged), V(rolled_back), V(restored), V(reconfigured),
          V(consumer_created) or V(consumer_deleted).
        - V(purged) includes the deletion of single messages, and V(restored) includes merges.
      type: str
    from:
      description: Earliest time at which it can have happened (RFC 3339).
      type: str
    to:
      description: Latest time at which it can have happened. It equals RV(timeline[].from) if the exact time is known.
      type: str
    recovery_point:
      description:
        - Last recovery point before the event. Pass it unchanged to the C(before) option of a restore or of
          M(natsops.jetstream.jetstream_backup_messages), and select this stream. Other streams have their own.
        - V(null) if the event precedes all retained backups.
      type: str
    consumer:
      description: Name of the durable consumer, or V(null).
      type: str
    changes:
      description: For V(reconfigured), each changed C(field) with its values C(before) and C(after).
      type: list
      elements: dict
    messages:
      description: Number of messages that the event removed. It is a lower bound.
      type: int
    loss:
      description:
        - V(null) if nothing was lost. V(open) if a restore from the recovery point would return something.
        - Otherwise V(undone) by a later restore, V(accepted) with C(given_up), or V(gone) if the messages are in no
          backup or would have been removed by now anyway.
      type: str
    on_conflict:
      description: For an open loss, the value of that restore option that undoes it, after you have reverted any
        RV(timeline[].changes). Otherwise V(null).
      type: str
    msg:
      description: Description of the event.
      type: str
ambiguous_removals:
  description:
    - Streams whose ordinary removals cannot be told from a purge, with C(account), C(stream), the period C(from) and
      C(to), the number of removed C(messages), and C(msg).
    - C(cause) is V(acknowledgements), V(ttl), V(overwrites), V(limits), V(max_age) or V(merge).
    - C(largest_drop) is where the message count fell most, with C(from), C(to), C(messages) and C(recovery_point), or
      V(null) if it never fell.
  type: list
  elements: dict
  returned: with O(timeline=true)
  version_added: 1.3.0
recovery_windows:
  description:
    - For each C(account) with backup sets, the number of C(sets) and the C(oldest) and C(newest) recovery point.
    - C(continuous) is the latest range of continuous backup with C(from), C(to) and the C(gaps) of the selected streams,
      or V(null).
  type: list
  elements: dict
  returned: with O(timeline=true)
  version_added: 1.3.0
duration:
  description: Module run time, in seconds.
  type: float
  returned: always
error:
  description: Stable error code. See C(docs/errors.md).
  type: str
  returned: on failure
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.backup_info import BACKUP_INFO, backup_info
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.result_file import RESULT


def main():
    """Entry point."""
    run_module(BACKUP_INFO.merge(RESULT), backup_info, connects=False)


if __name__ == "__main__":
    main()
