#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Put keys of a bucket back to their values at a moment."""

DOCUMENTATION = r"""
module: jetstream_kv_restore
short_description: Put keys of a key-value bucket back to their values in a backup, or at a moment
version_added: 1.1.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Writes the chosen keys as an application does, each with the revision that it expects. The bucket stays, watchers see
    each change, and other keys are not touched. Applications can go on.
  - A key that somebody changes during the run is not overwritten. The warning C(key_changed) names it.
  - A restored key gets a new revision. It keeps the headers of its application and its time to live, which begins again.
    Other headers that begin with C(Nats-) are left out. A revision that is younger than the backup returns with the
    header C(Natsops-Written-At), so that a second run still knows it.
  - If a key cannot be written, the others go on, and the module fails at the end. If a run fails or is killed, run it again.
  - It reads full backups and increments, also those of the C(nats) command line.
  - Through an API that is imported from another account, it needs O(safety_backup=false), and reads the bucket slowly.
  - It refuses a bucket that is missing, sealed or a mirror, or whose subject transform would change other keys.
options:
  path:
    description:
      - Directory of the bucket's backup, of an account's backup, or of an account's sets. For sets, give O(set) or O(before).
      - Or the address of an account's sets at a place, such as V(s3://bucket/prefix/APP). By default the newest one is read.
        The module fetches only this bucket, into O(temp_path). The address of a safety backup works too.
    type: path
    required: true
  bucket:
    description: Name of the bucket, without C(KV_). It is the same in the backup and on the server.
    type: str
    required: true
  keys:
    description:
      - The keys to put back. The wildcards are C(*) for one token between dots, and C(>) for the rest. By default all keys.
      - An entry that matches no key, then or now, gives the warning C(key_unmatched). If none matches, the module fails.
    type: list
    elements: str
    default: [">"]
  set:
    description:
      - Name of the set whose values the keys get, or V(latest) for the newest finished one.
      - This needs a directory of an account with sets as O(path), C(<repository>/<account>), or a place.
    type: str
  before:
    description:
      - A moment with its zone, as in C(2026-11-22T10:15:00Z). Use it instead of O(set). It must not be before the first
        backup, or in the future.
      - The module reads the last backup before that moment, or the increments that reach it. Writes between that backup and
        the moment count too, if the bucket or the next set still has them.
      - RV(moment) says whether all of them were found. If not, the warning C(moment_between) says so.
    type: str
  prune:
    description:
      - Whether to delete chosen keys that did not exist at that moment, or were deleted then. Their history stays.
    type: bool
    default: false
  show_values:
    description:
      - Whether the result and the diff have the values and their headers. They may be secrets, and then reach Ansible's logs.
      - Values of more than 64 KiB are never shown, and no more than 8 MiB in all.
    type: bool
    default: false
  safety_backup:
    description:
      - Whether to back up the bucket before a value is overwritten or deleted. With a history of 1, no other copy may exist.
      - To undo the run, give RV(safety_backup.path) as O(path). The module never removes that backup.
      - If the backup is impossible (no room, no permission), the module fails and changes nothing.
    type: bool
    default: true
  safety_path:
    description:
      - Directory for the safety backups, as in M(natsops.jetstream.jetstream_stream_restore).
      - If O(path) is in a writable object store, safety backups go there by default, encrypted like the sets.
      - Otherwise the default is C(/var/lib/natsops/safety) for root, and C(~/.local/state/natsops/safety) for other users.
      - If not set, the value of the environment variable E(NATSOPS_SAFETY_PATH) is used.
    type: path
  temp_path:
    description:
      - Directory for a temporary file with the chosen values. By default the system's directory for temporary files.
      - Backups from an object store, and safety backups for it, pass through it without encryption.
      - The file has no name, so nothing stays behind if the run is killed.
    type: path
extends_documentation_fragment:
  - natsops.jetstream.progress
  - natsops.jetstream.warnings
  - natsops.jetstream.store
  - natsops.jetstream.identity
  - natsops.jetstream.connection
  - natsops.jetstream.attributes
  - natsops.jetstream.attributes.actiongroup
attributes:
  check_mode:
    support: full
    details:
      - The module reads the backup and the bucket, and writes no key.
      - Only the server knows whether a nearly full bucket takes a value, and whether the user may write it.
  diff_mode:
    support: full
    details:
      - Each key of RV(changes) that is written, with its revision, time and size. Its value only with O(show_values).
  idempotent:
    support: full
    details:
      - The module does not write a key that has the wanted value and headers.
seealso:
  - module: natsops.jetstream.jetstream_account_backup
  - module: natsops.jetstream.jetstream_stream_restore
  - module: natsops.jetstream.jetstream_kv_bucket
"""

EXAMPLES = r"""
- name: Put the feature flags back to what they were before the bad deployment
  natsops.jetstream.jetstream_kv_restore:
    servers: nats://127.0.0.1:4222
    path: /var/backups/nats/APP
    bucket: config
    keys: [flags.>]
    before: "2026-11-22T10:15:00Z"

- name: Show what it takes to make the whole bucket as in the newest set at a place
  natsops.jetstream.jetstream_kv_restore:
    path: s3://backups/nats/APP
    bucket: config
    prune: true
    show_values: true
  check_mode: true
  diff: true
"""

RETURN = r"""
bucket:
  description: Name of the bucket.
  type: str
  returned: success
path:
  description: Directory or address of the backup that was read.
  type: str
  returned: success
set:
  description: Name of the set that has this backup.
  type: str
  returned: when a set was chosen
moment:
  description:
    - C(from) is the time up to which the backup shows the bucket, and C(to) is the wanted moment.
    - C(exact) is true if every write between them was found.
  type: dict
  returned: success
summary:
  description:
    - How many of the chosen keys are C(restored), C(deleted), C(unchanged), C(kept), C(conflict) and C(failed).
    - In check mode, how many would be.
  type: dict
  returned: success and failure of single keys
changes:
  description: The chosen keys that differed from the moment, by name. At most 10,000 of each status.
  type: list
  elements: dict
  returned: success and failure of single keys
  contains:
    key:
      description: Name of the key.
      type: str
    status:
      description:
        - C(restored) or C(deleted). In check mode C(would_restore) or C(would_delete).
        - C(kept) means that it did not exist at that moment, and O(prune) is not set.
        - C(conflict) means that somebody changed it during the run. C(failed) means that it cannot be written.
      type: str
    live:
      description:
        - The key as the module found it, with C(revision), C(time) and C(bytes). Null if it was missing or deleted.
        - With O(show_values) also C(headers), and C(value) for a text or C(value_base64) for other bytes.
      type: dict
    wanted:
      description: The key at that moment, in the same form.
      type: dict
    revision:
      description: Revision of the key after the write, or of the write that came first.
      type: int
      returned: when it is known
    reason:
      description: Why the key was not written.
      type: str
      returned: for C(conflict) and C(failed)
unlisted:
  description: How many more keys differed than RV(changes) lists.
  type: int
  returned: success and failure of single keys
safety_backup:
  description: The backup of the bucket from before the first write.
  type: dict
  returned: when a value is overwritten or deleted
  contains:
    path:
      description: Its directory. In check mode, the directory below which it would be written.
      type: str
warning_kinds:
  description: Kinds of the warnings of this run, as words that never change. The page docs/errors.md explains them.
  type: list
  elements: str
  returned: success and failure of single keys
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.kv_restore import KV_RESTORE, kv_restore
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module


def main():
    """Entry point."""
    run_module(KV_RESTORE, kv_restore)


if __name__ == "__main__":
    main()
