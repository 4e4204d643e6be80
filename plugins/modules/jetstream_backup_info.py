#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""List and check backups of JetStream streams."""

DOCUMENTATION = r"""
module: jetstream_backup_info
short_description: List and check backups of JetStream streams
version_added: 0.1.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Examines the backup of a stream, the backup of an account, or a directory with several backups. This collection or
    the C(nats) command line can have written them. The module needs no server.
  - If a backup is damaged, the module does not fail. It returns RV(backups[].valid=false) and the problems of that
    backup.
options:
  path:
    description:
      - Directory of a stream's or an account's backup, or a directory that contains several.
      - It can also be a place of M(natsops.jetstream.jetstream_backup_copy), such as V(s3://bucket/prefix). Without O(verify),
        the module reads only small objects there, and lists the backups of a set only with O(set) or O(before).
    type: path
    required: true
  verify:
    description:
      - V(none) checks names, sizes and the manifest.
      - V(quick) reads every byte once. It checks SHA-256 and size against the manifest, the frames of the archive,
        the checksums of uncompressed blocks, and the archive's head and end. Without a manifest, it compares
        C(backup.json) with the archive.
      - V(full) also decodes every block and compares its checksum, parses every record, and counts the messages. It
        compares the counts with the archive's own figures and with C(backup.json). It uses all processors for large
        archives.
      - After a full check, C(checked.json) beside the backup notes its time and result. In check mode it is not
        written.
      - In an object store, the module checks the data while it arrives, and needs no disk space. V(full) reads it twice.
        The store records each full check, and damage that V(quick) finds. Encrypted
        sets need a key. The module checks all sets, unless you give O(set), O(before) or O(newest_only).
    type: str
    choices: [none, quick, full]
    default: none
  max_duration:
    description:
      - Seconds after which no further full check begins. Checks that have begun are finished. Only with
        O(verify=full).
      - Backups that were never checked in full come first, then those that were checked longest ago. The rest is
        checked as with V(none). So you can check a large repository over several runs.
    type: float
  fraction:
    description:
      - Share of the backups to check in full, more than 0 and up to 1. Only with O(verify=full).
      - The order is the same as for O(max_duration).
    type: float
  set:
    description:
      - Examine only the set of this name in each account. V(latest) is the newest finished set of each.
      - This needs a repository with sets, see O(natsops.jetstream.jetstream_account_backup#module:sets).
    type: str
  before:
    description:
      - Examine only the backups that a restore to this moment takes, as in C(2026-11-22T10:15:00Z).
      - This needs a repository with sets.
    type: str
  as_of:
    description:
      - Read a place as it was at this moment, such as V(2026-12-20T12:00:00Z). So you see what somebody deleted or
        changed later.
      - Needs an S3 bucket that keeps versions, and the library boto3.
    type: str
  newest_only:
    description:
      - List only the newest finished set of each account in RV(sets). Use this for a repository with many sets.
      - Without O(set) and O(before), examine only the newest backup of each stream. If a stream was deleted, that backup is
        in an older set.
    type: bool
    default: false
notes:
  - The module makes full checks in Python. If C(numba) is installed for the module's Python, it uses that for
    files of 64 MiB or more. The results are the same. RV(backups[].engine) says which one was used.
  - The compiled code is kept in C(~/.cache/natsops), if no other user can write there.
  - If C(google-crc32c) is installed, checksums are faster.
extends_documentation_fragment:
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
- name: Check all backups of an account
  natsops.jetstream.jetstream_backup_info:
    path: /var/backups/nats/APP
    verify: quick
  register: backups

- name: Check a fourth of a large repository in full every night
  natsops.jetstream.jetstream_backup_info:
    path: /var/backups/nats
    verify: full
    fraction: 0.25
    max_duration: 7200

- name: Stop if one is damaged
  ansible.builtin.assert:
    that: backups.valid
    fail_msg: "{{ backups.backups | rejectattr('valid') | map(attribute='path') | join(', ') }}"
"""

RETURN = r"""
path:
  description: The directory that the module examined.
  type: str
  returned: success
valid:
  description: Whether all backups are valid; also true if there are none.
  type: bool
  returned: success
checked:
  description: How many backups were checked in full.
  type: int
  returned: with O(verify=full)
sets:
  description: All sets of the repository or of the account; by account, the oldest first.
  type: list
  elements: dict
  returned: success
  contains:
    account:
      description: Name of the account, taken from its directory.
      type: str
    account_id:
      description: The server's name for the account. In operator mode this is its id. Only for a finished set.
      type: str
    account_name:
      description: Name of the account if it is known, else its id. Only for a finished set.
      type: str
    set:
      description: Name of the set.
      type: str
    path:
      description: Its directory.
      type: str
    whole:
      description: Whether the set is finished, which means that its run came to its end.
      type: bool
    complete:
      description: Whether the set is finished and has a current backup of every stream that the run was to back up.
      type: bool
    consistent:
      description:
        - Whether a run has proven that its streams fit together, see
          O(natsops.jetstream.jetstream_account_backup#module:consistent). In a store, only for an opened set.
      type: bool
      version_added: 1.1.0
    pinned:
      description: Whether a pin keeps the set.
      type: bool
      version_added: 1.2.0
    pin:
      description: C(reason) and C(until) of its pin, if it has one. An encrypted or copied reason can be empty.
      type: dict
      version_added: 1.2.0
    newest:
      description: Whether it is the newest finished set of its account.
      type: bool
    finished_at:
      description: When it was finished, RFC 3339.
      type: str
    finished:
      description: The same as C(finished_at).
      type: str
    checked:
      description: When a run last compared the streams with this set and found no change, RFC 3339.
      type: str
    age:
      description: Seconds since RV(sets[].checked).
      type: float
    streams:
      description:
        - For each stream its C(status), C(current_at), C(age) and C(reason).
        - In a large repository, older sets have this only if the run examines their backups.
        - C(status) is C(current), C(carried), C(skipped) or C(failed). C(carried) means that the last backup of the
          stream failed, and the set contains an earlier one.
        - C(current_at) is the time when a run last found the stream unchanged since this backup. C(age) is the
          seconds since then.
      type: dict
    trouble:
      description: Why the set is not finished.
      type: str
    damaged:
      description: With C(trouble), whether the set was damaged afterwards. Otherwise a run was at work on it, or it cannot be read.
      type: bool
      version_added: 1.2.0
    bytes:
      description: Size of its data before encryption; in an object store.
      type: int
    recipients:
      description: Public keys that the set is encrypted for; in an object store.
      type: list
      elements: str
    stream_names:
      description: The streams of a set in an object store, if it was copied with C(show_names). This needs no key.
      type: list
      elements: str
restorable:
  description:
    - The moments that each stream can be restored to, with the backups that this run looked at.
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
        - Ranges of time with C(from) and C(to), RFC 3339, the oldest first. Any moment in them can be restored.
        - Only the moments of the increments come back exactly. Between two of them, deleted messages may still be there.
          Messages that came and went are missing, such as a value of a key that was overwritten at once.
        - C(exact) is false if the stream also deletes acknowledged messages. Then such differences are the rule.
      type: list
      elements: dict
    gaps:
      description: Ranges of time in between, with C(from) and C(to). These moments are lost.
      type: list
      elements: dict
backups:
  description: The backups found, by path.
  type: list
  elements: dict
  returned: success
  contains:
    path:
      description: Directory of the backup.
      type: str
    stream:
      description: Name of the stream; empty if unknown.
      type: str
    format:
      description:
        - C(V1) or C(V2); null if unknown. With O(verify=none) it is also unknown for backups without a manifest.
      type: str
    valid:
      description: Whether no problem is an error.
      type: bool
    level:
      description: Level of this check.
      type: str
    problems:
      description:
        - What is wrong, each with a stable C(id), the C(place), a C(message), the C(severity) (C(error) or
          C(warning)) and its C(meaning) for a restore.
      type: list
      elements: dict
    messages:
      description: Messages in the stream when its backup began.
      type: int
    bytes:
      description: Their size in bytes.
      type: int
    first_seq:
      description: First sequence of the stream.
      type: int
    last_seq:
      description: Last sequence of the stream.
      type: int
    first_ts:
      description: Time of the first message, RFC 3339.
      type: str
    last_ts:
      description: Time of the last message, RFC 3339.
      type: str
    consumers:
      description: Names of the consumers; without a manifest, only with O(verify=quick).
      type: list
      elements: str
    archive_size:
      description: Size of the data file in bytes.
      type: int
    increments:
      description: How many increments follow the full backup. Only if there are any.
      type: int
    since:
      description: When the full backup began that the increments follow, RFC 3339.
      type: str
    config:
      description: Configuration of the stream.
      type: dict
    manifest:
      description: Whether there is a manifest.
      type: bool
    started_at:
      description: When the backup began, RFC 3339; with a manifest.
      type: str
    started:
      description: The same as C(started_at).
      type: str
    finished_at:
      description: When the backup was finished, RFC 3339; with a manifest.
      type: str
    finished:
      description: The same as C(finished_at).
      type: str
    verified:
      description: Level of the check that the backup passed when it was made; with a manifest.
      type: str
    account:
      description: Account of the stream; with a manifest.
      type: str
    server:
      description: Version, name, cluster and domain of the server; with a manifest.
      type: dict
    engine:
      description: What made the full check, C(python) with the number of processes, or C(numba); with O(verify=full).
      type: str
    content:
      description:
        - What a full check counted, with O(verify=full).
        - C(messages), C(bytes) (as a file store counts them), and C(subjects) (null for more than 100,000).
        - C(first_seq), C(first_ts), C(last_seq) and C(last_ts).
        - C(largest) and C(largest_seq), the size of the largest message in bytes, and its sequence.
      type: dict
    last_full_check:
      description:
        - The last full check of exactly these files, with its C(time), C(valid), C(problems) and C(engine). Null if
          there was none.
      type: dict
    last_drill:
      description:
        - The last drill of exactly these files, with its C(time), C(status), C(passed), C(seconds), C(messages) and
          C(server). Null if there was none.
        - C(damage) says what the drill found wrong with the backup. It is empty if nothing was wrong.
      type: dict
    set:
      description: Set of the backup; in a repository.
      type: str
    account_directory:
      description: Name of the account's directory, in a repository.
      type: str
    account_name:
      description: Name of the account, taken from its directory; in a repository.
      type: str
    status:
      description:
        - As in RV(sets[].streams). C(unfinished) or C(foreign) if the backup belongs to no finished set. Only in a
          repository.
      type: str
    current_at:
      description: When a run last found the stream unchanged since this backup, RFC 3339; in a repository.
      type: str
    age:
      description: Seconds since RV(backups[].current_at).
      type: float
    reason:
      description: Why the backup is not current.
      type: str
    stream_created:
      description: When the stream was created, RFC 3339; with a manifest.
      type: str
duration:
  description: Seconds the module took.
  type: float
  returned: always
error:
  description: Stable word for what went wrong, see docs/errors.md.
  type: str
  returned: failure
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.backup_info import BACKUP_INFO, backup_info
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.result_file import RESULT


def main():
    """Entry point."""
    run_module(BACKUP_INFO.merge(RESULT), backup_info, connects=False)


if __name__ == "__main__":
    main()
