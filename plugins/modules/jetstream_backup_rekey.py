#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Encrypt copies of backups for other recipients."""

DOCUMENTATION = r"""
module: jetstream_backup_rekey
short_description: Rotate the encryption keys of off-site JetStream backups
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Re-encrypts all of an account's backup sets in an object store for new recipients. Use it when a key holder
    leaves, or when a private key is lost or compromised.
  - Data that was already downloaded remains readable with the old keys. If a key was compromised, also rotate any
    passwords and other secrets contained in your messages.
  - Unencrypted backup sets are encrypted as well, and so are the repository's account JWTs.
  - Every set remains readable throughout, with either the old or the new keys. After an interruption, the next run
    resumes.
  - The old data is deleted at the end. Earlier object versions and locked objects remain until the object store
    removes them.
  - All data passes through the managed node, which holds the private key during the run. Run this module on a host
    other than the backup host.
options:
  path:
    description: URL of the account's backup sets, such as V(s3://bucket/prefix/APP).
    type: str
    required: true
  recipients:
    description:
      - Complete list of the new public keys. Keys that are not listed lose access to the backups.
      - Set the same list for M(natsops.jetstream.jetstream_backup_copy). Otherwise new copies are still encrypted
        for the old recipients.
    type: list
    elements: str
    required: true
  metadata_recipients:
    description:
      - Complete list of the public keys that grant access only to manifests, indexes and records.
      - If only this list changes, no message data is transferred, and the private key of a previous entry is
        sufficient.
    type: list
    elements: str
    default: []
    version_added: 1.1.0
  parallel:
    description: Number of files to encrypt concurrently.
    type: int
    default: 4
notes:
  - The repository's records, its safety backups and its saved cluster state are re-encrypted too.
  - A damaged backup set keeps its old keys, and the task fails.
  - The re-encrypted objects have no S3 Object Lock. The next copy with C(lock_days) locks only those of the newest
    set.
extends_documentation_fragment:
  - natsops.jetstream.attributes.full
  - natsops.jetstream.identity
  - natsops.jetstream.progress
  - natsops.jetstream.store
attributes:
  check_mode:
    details:
      - The module reads the backup sets and tests the private key without making changes.
  diff_mode:
    support: none
seealso:
  - module: natsops.jetstream.jetstream_backup_copy
"""

EXAMPLES = r"""
- name: Replace the key of a departed team member
  natsops.jetstream.jetstream_backup_rekey:
    path: s3://backups/nats/APP
    identity_file: /mnt/usb/recovery-key.txt
    recipients:
      - age1ql3z7hjy54pw3hyww5ayyfg7zqgvc7w3j2elw8zmrj2kg5sfn9aqmcac8p
      - age1lggyhqrw2nlhcxprm67z43rta597azn8gknawjehu9d9dl0jq3yqqvfafg
    store:
      endpoint: https://s3.example.net:9000
      profile: recovery
"""

RETURN = r"""
path:
  description: URL of the account's backup sets.
  type: str
  returned: success
sets:
  description: Backup sets that were re-encrypted, or would be in check mode, oldest first.
  type: list
  elements: str
  returned: success
objects:
  description: Number of files encrypted. Files shared between sets count once, and those that an interrupted run
    already encrypted are not counted.
  type: int
  returned: success
bytes:
  description: Total size of these files before encryption, in bytes.
  type: int
  returned: success
old_data_left:
  description: Whether data encrypted for the old recipients remains because an upload or download is in progress.
    If V(true), run the module again later.
  type: bool
  returned: success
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.backup_rekey import BACKUP_REKEY, backup_rekey
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module


def main():
    """Entry point."""
    run_module(BACKUP_REKEY, backup_rekey, connects=False)


if __name__ == "__main__":
    main()
