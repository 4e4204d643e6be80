#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Back up the streams of an account."""

DOCUMENTATION = r"""
module: jetstream_account_backup
short_description: Back up the JetStream streams of an account
version_added: 0.1.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Backs up all streams of an account, or those that match. It transfers several streams at once. Each gets its own
    directory below O(path).
  - A new backup of a stream appears only when it is finished. Until then the earlier backup stays as it was.
  - Streams that did not change since their last backup are not transferred again.
  - If one stream fails, the others go on. The module fails at the end, with a result for every stream.
  - The file C(<path>.json) beside the directory lists the streams of the account. If a stream was deleted since, a
    warning names it, and M(natsops.jetstream.jetstream_account_restore) does not restore it.
  - Each stream is backed up at its own moment. If workers carry messages from one stream to another, set O(consistent).
options:
  mode:
    description:
      - What to transfer of a stream that has changed since its last backup.
      - V(full), V(incremental) and V(auto) are as in M(natsops.jetstream.jetstream_stream_backup). The C(nats) command line
        restores only full backups.
      - V(as_before) is V(auto) if the newest set has increments, and V(full) if not. It needs O(sets).
    choices: [full, incremental, auto, as_before]
  path:
    description:
      - Directory of the account's backup, with mode 0700. It must be empty, or contain only backups of streams.
      - With O(sets), also the address of the account in an object store, such as V(s3://bucket/prefix/APP). The module
        compares with the manifests of the newest set there, and downloads no message data. Each new backup waits in the
        directory for temporary files until it is uploaded.
      - O(store), O(recipients), O(identity_file), O(lock_days) and O(take_over) are for such a place.
    type: path
    required: true
  streams:
    description: Names of the streams, or globs. A name without a glob must exist.
    type: list
    elements: str
    default: ["*"]
  exclude:
    description: Names or globs of streams to leave out.
    type: list
    elements: str
    default: []
  parallel:
    description:
      - How many streams to transfer at once.
      - Up to 32 streams with less than 16 KiB to transfer come on top, unless this is below V(4) or O(on_error=stop).
    type: int
    default: 4
  on_error:
    description: Whether to go on with other streams after one has failed.
    type: str
    choices: [continue, stop]
    default: continue
  prune:
    description: Whether to remove backups below O(path) whose streams do not exist any more.
    type: bool
    default: false
  sets:
    description:
      - Whether O(path) is the account's directory in a repository of sets, C(<repository>/<account>).
      - If something changed, the run creates a new set there, named by its time. It links everything that did not
        change from the newest set. Then it changes the link C(latest).
      - If nothing changed, the run creates no set. It writes the time of this check into the newest one.
      - A set contains all streams of the account. A stream that fails, or that O(streams) or O(exclude) leaves out,
        is carried over from the set before. A deleted stream is not.
    type: bool
    default: false
  consistent:
    description:
      - Whether the backups of the streams have to fit together. If the restored account then counts a message as
        acknowledged, it also has whatever was stored before that acknowledgement. Work may come again, and none is lost.
      - Publishers are not paused. Consumers are saved as they were when the run began.
      - It holds within one account, for the streams of the backup. It cannot be proven if two work queues or interest
        streams both get and lose messages all the time. Then the run warns with C(not_consistent), and RV(consistent) is
        false. The page docs/backup.md has all cases.
      - It does not work with several O(shard_hosts).
    type: bool
    default: false
    version_added: 1.1.0
  allow_empty:
    description:
      - With O(sets), whether to create a set without streams although the newest set has some.
      - With O(prune), whether to remove all backups if the account has no streams.
      - By default this is refused, because an account looks empty in the same way after its cluster has lost
        everything.
    type: bool
    default: false
  given_up:
    description:
      - With O(sets), streams whose messages may be gone. Each is a name or a glob.
      - If the account no longer has a stream of the newest set, or its messages, they were deleted or lost. Only a
        person can say which. So every run warns about it, and M(natsops.jetstream.jetstream_cluster_info) with O(ignore:backups)
        calls it lost, until a run names it here.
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
extends_documentation_fragment:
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
  - natsops.jetstream.attributes
  - natsops.jetstream.attributes.actiongroup
attributes:
  check_mode:
    support: full
    details:
      - The module writes nothing and takes no snapshot.
  diff_mode:
    support: none
    details:
      - A backup has no text that could be compared.
  idempotent:
    support: full
    details:
      - The module compares the states of the streams. It backs up a stream again if messages came in since.
seealso:
  - module: natsops.jetstream.jetstream_account_restore
  - module: natsops.jetstream.jetstream_backup_info
"""

EXAMPLES = r"""
- name: Back up everything but scratch streams
  natsops.jetstream.jetstream_account_backup:
    context: production-app
    path: /var/backups/nats/APP
    exclude:
      - SCRATCH_*
  register: backup

- name: Show what was transferred
  ansible.builtin.debug:
    var: backup.summary
"""

RETURN = r"""
account:
  description: The server's name for the account. In operator mode this is the account's id.
  type: str
  returned: success and failure of single streams
account_name:
  description:
    - Name of the account. If the server does not report it (before 2.12, in operator mode), the account's id.
  type: str
  returned: success and failure of single streams
path:
  description: Directory of the backup.
  type: str
  returned: success and failure of single streams
streams:
  description: Result of each stream, by name.
  type: list
  elements: dict
  returned: success and failure of single streams
  contains:
    stream:
      description: Name of the stream.
      type: str
    status:
      description: C(transferred), C(unchanged), C(skipped), C(failed), or in check mode C(would_transfer).
      type: str
    reason:
      description: Why the stream was transferred, skipped or could not be backed up.
      type: str
    full_reason:
      description: Why the earlier backup got no increment, although O(mode) allows one. It is missing otherwise.
      type: str
    new_messages:
      description: Number of messages in the increment. It is missing if the whole stream was transferred.
      type: int
    path:
      description: Directory of its backup.
      type: str
    bytes:
      description: Bytes transferred.
      type: int
    format:
      description: C(V1) or C(V2).
      type: str
    messages:
      description: Messages in the stream when its backup began, by the server's count. O(verify=full) also counts those in the backup.
      type: int
    first_seq:
      description: First sequence of the stream.
      type: int
    last_seq:
      description: Last sequence of the stream.
      type: int
    consumers:
      description: Number of consumers in the backup.
      type: int
    started_at:
      description: When its backup began, RFC 3339.
      type: str
    started:
      description: The same as C(started_at).
      type: str
    finished_at:
      description: When its backup was finished, RFC 3339.
      type: str
    finished:
      description: The same as C(finished_at).
      type: str
    verified:
      description: Level of the check that it passed.
      type: str
    suspect:
      description:
        - Why the backup may hold less than the stream should have, with C(kind), C(count), C(of), C(sequences) and
          C(text).
      type: dict
    error:
      description: Stable word for what went wrong.
      type: str
    err_code:
      description: JetStream's error code.
      type: int
    warnings:
      description: Warnings about this stream.
      type: list
      elements: str
    warning_kinds:
      description: Kinds of these warnings.
      type: list
      elements: str
    warning_details:
      description: The data of C(warnings), in the same order. As in RV(warning_details), but without C(msg).
      type: list
      elements: dict
      version_added: 1.2.0
summary:
  description: How many streams were C(transferred), C(unchanged), C(skipped) and C(failed).
  type: dict
  returned: success and failure of single streams
bytes:
  description: Bytes transferred.
  type: int
  returned: success and failure of single streams
set:
  description: Name of the set that holds the result. Empty in check mode if the run would create a new set.
  type: str
  returned: with O(sets)
consistent:
  description:
    - Whether the backups are proven to fit together, see O(consistent). If nothing has changed, an earlier run may have
      proven it.
  type: bool
  returned: success and failure of single streams, but not in check mode
  version_added: 1.1.0
newest_set:
  description: What the file of the set in RV(set) says after this run.
  type: dict
  returned: with O(sets), if there is a set, and not in check mode
  contains:
    set: {description: Name of the set., type: str}
    complete: {description: Whether every stream in it was backed up., type: bool}
    consistent: {description: The same as RV(consistent)., type: bool, version_added: 1.1.0}
    finished_at: {description: When the set was finished. RFC 3339., type: str}
    checked: {description: When a run last found it current. RFC 3339., type: str}
with_increments:
  description:
    - The streams whose backups in the set have increments. If there are any, the C(nats) command line can restore the set
      only after M(natsops.jetstream.jetstream_backup_merge).
  type: list
  elements: str
  returned: with O(sets); empty in check mode
  version_added: 1.1.0
vanished:
  description: Streams that are gone, or no longer have messages of an earlier set, without those in O(given_up).
  type: list
  elements: dict
  returned: with O(sets)
  contains:
    stream: {description: Name of the stream., type: str}
    set: {description: The last set with its messages., type: str}
    since: {description: When a run first missed them. RFC 3339., type: str}
    exists: {description: Whether the account has a stream of this name., type: bool}
    others: {description: Sets with messages that it lost later., type: list, elements: str}
    on_conflict:
      description: If the stream exists, the value that its restore needs, V(merge) or V(replace).
      type: str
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
