#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Put keys of a bucket back to their values at a moment."""

DOCUMENTATION = r"""
module: jetstream_kv_restore
short_description: Restore keys in a JetStream key-value bucket from a backup or to a point in time
version_added: 1.1.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Restores selected keys to earlier values while the bucket stays online. Each key is written like a normal client
    update, with an expected revision. Watchers see every change, other keys are unaffected, and applications can
    keep running.
  - A key that another client modifies during the run is not overwritten. It is reported in a V(key_changed)
    warning.
  - A restored key gets a new revision. It keeps its application headers and its TTL, which restarts. Other C(Nats-)
    headers are dropped. A revision newer than the backup is restored with a C(Natsops-Written-At) header, so that
    later runs recognize it.
  - If a key cannot be written, the module continues with the remaining keys and fails at the end. It is idempotent,
    so you can repeat a failed or interrupted run.
  - The module reads full and incremental backups, as well as backups taken with the C(nats) CLI.
  - Over a JetStream API imported from another account, it requires O(safety_backup=false) and reads the bucket
    slowly.
  - It fails if the bucket is missing, sealed or a mirror, or if its subject transform would redirect writes to
    other keys.
options:
  path:
    description:
      - Directory that contains a bucket backup, an account backup, or an account's backup sets. For backup sets,
        specify O(set) or O(before).
      - Can also be an object store URL, such as V(s3://bucket/prefix/APP), where the newest set is the default.
        Only this bucket is downloaded, to O(temp_path). The URL of a safety backup is also accepted.
    type: path
    required: true
  bucket:
    description: Bucket name, without the C(KV_) prefix. It must be the same in the backup and on the server.
    type: str
    required: true
  keys:
    description:
      - Keys to restore. The wildcard C(*) matches one dot-separated token, and C(>) matches all remaining tokens.
        Defaults to all keys.
      - An entry that matches no key, at the recovery point or now, causes a V(key_unmatched) warning. If no entry
        matches, the module fails.
    type: list
    elements: str
    default: [">"]
  set:
    description:
      - Name of the backup set to restore from, or V(latest) for the newest finished set.
      - O(path) must be an account directory that contains backup sets, C(<repository>/<account>), or an object
        store URL.
    type: str
  before:
    description:
      - Target time for a point-in-time restore, including the time zone, such as V(2026-11-22T10:15:00Z). Use it
        instead of O(set). It must not be earlier than the first backup, or in the future.
      - The module reads the last backup before that time, or the incremental backups that cover it. Writes between
        that backup and the target time are included if the bucket or the next backup set still contains them.
      - RV(moment) reports whether all such writes were found. If not, the module warns with V(moment_between).
      - Keys that a stream purge removed between that backup and the target time reappear.
    type: str
  prune:
    description:
      - Whether to delete selected keys that were absent or deleted at the recovery point. Their history is
        preserved.
      - If the backup is missing messages, no key is deleted, and the module warns with C(backup_suspect).
    type: bool
    default: false
  show_values:
    description:
      - Whether to include values and headers in the result and the diff. Any secrets that they contain then appear
        in Ansible's logs.
      - Values larger than 64 KiB are never shown, and the total is limited to 8 MiB.
    type: bool
    default: false
  safety_backup:
    description:
      - Whether to back up the bucket before overwriting or deleting a value. With a history of 1, this backup may
        be the only remaining copy of that value.
      - To undo the restore, set O(path) to RV(safety_backup.path). The module never deletes the safety backup.
      - If the safety backup cannot be taken, for example for lack of space or permissions, the module fails without
        making changes.
    type: bool
    default: true
  safety_path:
    description:
      - Directory for safety backups. See M(natsops.jetstream.jetstream_stream_restore).
      - If O(path) is in a writable object store, safety backups are stored there by default, with the same
        encryption as the backup sets.
      - Otherwise the default is C(/var/lib/natsops/safety) for root, and C(~/.local/state/natsops/safety) for other users.
      - If not set, the value of the environment variable E(NATSOPS_SAFETY_PATH) is used.
    type: path
  temp_path:
    description:
      - Directory for a temporary file that holds the selected values. Defaults to the system temporary directory.
      - Backups downloaded from an object store, and safety backups uploaded to it, are staged unencrypted in this
        directory.
      - The temporary file is anonymous, so a killed run does not leave it behind.
    type: path
extends_documentation_fragment:
  - natsops.jetstream.accelerators
  - natsops.jetstream.progress
  - natsops.jetstream.warnings
  - natsops.jetstream.store
  - natsops.jetstream.identity
  - natsops.jetstream.connection
  - natsops.jetstream.attributes.full
  - natsops.jetstream.attributes.actiongroup
attributes:
  check_mode:
    details:
      - The module reads the backup and the bucket, but writes no keys.
      - Check mode cannot determine whether a nearly full bucket will accept a value, or whether the user has write
        permission.
  diff_mode:
    details:
      - Shows the revision, timestamp and size of each written key in RV(changes). Values appear only with
        O(show_values=true).
  idempotent:
    details:
      - A key that already has the target value and headers is not written.
seealso:
  - module: natsops.jetstream.jetstream_account_backup
  - module: natsops.jetstream.jetstream_stream_restore
  - module: natsops.jetstream.jetstream_kv_bucket
"""

EXAMPLES = r"""
- name: Roll back the feature flags to before a bad deployment
  natsops.jetstream.jetstream_kv_restore:
    servers: nats://127.0.0.1:4222
    path: /var/backups/nats/APP
    bucket: config
    keys: [flags.>]
    before: "2026-11-22T10:15:00Z"

- name: Preview a restore of the entire bucket from the newest off-site backup set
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
  description: Directory or URL of the backup that was read.
  type: str
  returned: success
set:
  description: Name of the backup set that contains the backup.
  type: str
  returned: when a backup set was selected
recovery_point:
  description: The time up to which the restore found every write (RFC 3339, server time).
  type: str
  returned: when O(before) is specified
  version_added: 1.3.0
moment:
  description:
    - Precision of the restore. C(from) is the backup's recovery point, and C(to) is the target time.
    - C(exact) is V(true) if every write between the two was found.
  type: dict
  returned: success
summary:
  description:
    - Counts of the selected keys by status, in C(restored), C(deleted), C(unchanged), C(kept), C(conflict) and
      C(failed).
    - In check mode, the counts are predictions.
  type: dict
  returned: success, or when individual keys failed
changes:
  description: Selected keys that differed from the recovery point, sorted by name. Limited to 10,000 keys per
    status.
  type: list
  elements: dict
  returned: success, or when individual keys failed
  contains:
    key:
      description: Name of the key.
      type: str
    status:
      description:
        - V(restored) or V(deleted) if the key was written. In check mode, V(would_restore) or V(would_delete).
        - V(kept) means that the backup has no value for the key, and it was not pruned.
        - V(conflict) means that another client modified the key during the run. V(failed) means that it could not
          be written.
      type: str
    live:
      description:
        - State of the key before the restore, with C(revision), C(time) and C(bytes). V(null) if the key was
          missing or deleted.
        - With O(show_values=true), it also contains C(headers), and either C(value) for text or C(value_base64) for
          binary data.
      type: dict
    wanted:
      description: State of the key at the recovery point, in the same format as RV(changes[].live).
      type: dict
    revision:
      description: Revision of the key after the restore, or of the conflicting write.
      type: int
      returned: when known
    reason:
      description: Why the key was not written.
      type: str
      returned: when the status is V(conflict) or V(failed)
unlisted:
  description: Number of differing keys omitted from RV(changes).
  type: int
  returned: success, or when individual keys failed
safety_backup:
  description: Safety backup of the bucket, taken before the first write.
  type: dict
  returned: when a value is overwritten or deleted
  contains:
    path:
      description: Location of the safety backup. In check mode, its parent directory.
      type: str
warning_kinds:
  description: Stable codes of the warnings that this run raised. See C(docs/errors.md).
  type: list
  elements: str
  returned: success, or when individual keys failed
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.kv_restore import KV_RESTORE, kv_restore
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module


def main():
    """Entry point."""
    run_module(KV_RESTORE, kv_restore)


if __name__ == "__main__":
    main()
