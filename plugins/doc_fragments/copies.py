# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Documentation of the options that say how sets are written into a place."""

from __future__ import annotations


class ModuleDocFragment:
    """Their specification is in module_utils/_ansible/argspec.py."""

    DOCUMENTATION = r"""
options:
  recipients:
    description:
      - Public keys. The copies are encrypted, and each of these keys can open them. Without keys they are plain.
      - Takes keys of age (C(age1...)) and SSH keys (C(ssh-ed25519 ...), C(ssh-rsa ...)). Post-quantum keys
        (C(age1pq1...)) need the program C(age) 1.3 or newer on this host.
      - Give at least two, and keep the secret keys away from this host. Without a secret key nobody can restore.
    type: list
    elements: str
    default: []
  metadata_recipients:
    description:
      - Further public keys that open manifests, indexes and records, but no message data. Needs O(recipients).
      - A job with only such a secret key takes incremental backups and protects lost streams. It cannot restore.
      - Releases without this option refuse the sets that are written with it.
    type: list
    elements: str
    default: []
    version_added: 1.1.0
  show_names:
    description:
      - Write the names of the streams beside each new set without encryption. Then M(natsops.jetstream.jetstream_backup_info)
        and M(natsops.jetstream.jetstream_backup_report) show them without a key.
      - Anybody who can read the place sees these names. Sets that are already there stay as they are.
    type: bool
    default: false
  lock_days:
    description:
      - Lock the copies for this many days. Until then nobody can delete them for good, whatever credentials he has stolen.
      - Each run prolongs the lock of all data that the newest set needs, also of unchanged streams.
      - Needs an S3 bucket with object lock, and the library boto3. The module refuses other places before it sends anything.
    type: float
  lock_mode:
    description:
      - With V(governance), a user with the permission C(s3:BypassGovernanceRetention) can still delete locked copies.
      - With V(compliance), nobody can, not even the owner of the bucket. A wrong O(lock_days) cannot be corrected then.
      - S3 does not change the mode of a lock that runs. So after a change, the data of the newest set is sent again.
    type: str
    choices: [governance, compliance]
    default: governance
  take_over:
    description:
      - For a host that replaces another one. A moment, such as V(20261122T101500Z). Sets at the place up to then count as
        sets of this host. The error names a value that fits.
      - The option can stay, because later sets of another repository are still refused.
      - The last set of the other host is kept while it has messages that the new backups lack. If it is encrypted, only
        a run with O(ignore:identity_file) can find out.
    type: str
    default: ""
"""
