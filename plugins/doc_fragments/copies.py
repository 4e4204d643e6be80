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
      - Public keys used to encrypt the backups at the destination. Any one of the matching private keys decrypts
        them. If the list is empty, the backups are stored unencrypted.
      - Accepts age keys (C(age1...)) and SSH keys (C(ssh-ed25519 ...), C(ssh-rsa ...)). Post-quantum keys
        (C(age1pq1...)) require the C(age) binary, version 1.3 or later, on the managed node.
      - List at least two keys, and keep the private keys off the managed node. The backups cannot be restored
        without a private key.
    type: list
    elements: str
    default: []
  metadata_recipients:
    description:
      - Additional public keys whose private keys decrypt manifests, indexes and records, but not message data.
        Requires O(recipients).
      - A job that has only a metadata key can take incremental backups and protect the backups of lost streams. It
        cannot restore them.
      - Collection releases that predate this option reject backup sets written with it.
    type: list
    elements: str
    default: []
    version_added: 1.1.0
  show_names:
    description:
      - Whether to store the stream names unencrypted with each new backup set.
        M(natsops.jetstream.jetstream_backup_info) and M(natsops.jetstream.jetstream_backup_report) can then list
        them without a key.
      - Anyone with read access to the destination can see these names. Existing sets are not modified.
    type: bool
    default: false
  lock_days:
    description:
      - Number of days to keep the backups immutable with S3 Object Lock. This protects them from permanent deletion
        with stolen credentials, subject to O(lock_mode).
      - Each run extends the lock on all data that the newest backup set references, including unchanged streams.
      - Requires C(boto3) and an S3 bucket with Object Lock enabled. The module rejects other destinations before it
        uploads anything.
    type: float
  lock_mode:
    description:
      - S3 Object Lock retention mode.
      - With V(governance), users with the C(s3:BypassGovernanceRetention) permission can still delete locked
        backups.
      - With V(compliance), not even the bucket owner can delete them. An excessive O(lock_days) value cannot be
        corrected afterward.
      - The mode of an active lock is not changed. After you change this option, the newest backup set's data is
        uploaded again.
    type: str
    choices: [governance, compliance]
    default: governance
  take_over:
    description:
      - Adopt the backup sets of a host that this one replaces. Sets at the destination up to this timestamp, such
        as V(20261122T101500Z), are treated as this host's own. When this option is required, the error message
        suggests a value.
      - The option is safe to leave set, because later sets from another repository are still rejected.
      - The previous host's last set is retained while it contains messages that are missing from the new backups.
        If that set is encrypted, the comparison requires O(ignore:identity_file).
    type: str
    default: ""
"""
