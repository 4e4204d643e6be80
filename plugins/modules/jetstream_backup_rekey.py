#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Encrypt copies of backups for other recipients."""

DOCUMENTATION = r"""
module: jetstream_backup_rekey
short_description: Encrypt copies of backups again, for other recipients
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Reads all sets of an account in an object store, and encrypts them for new recipients. Use it if somebody leaves, or if
    a secret key is lost or stolen.
  - Copies that somebody has already taken stay readable with the old keys. If a key was stolen, also change the passwords
    and other secrets in your messages.
  - Copies without encryption are encrypted.
  - Every set can be opened at any time, with the old keys or with the new ones. If a run is interrupted, the next one
    continues.
  - The old data is removed at the end. Versions that the store keeps, and locked data, stay there until the store removes
    them.
  - All data goes through the host that runs this module, and the secret key is on it meanwhile. So use another host than
    the one that makes backups.
options:
  path:
    description: Address of an account's copies, such as V(s3://bucket/prefix/APP).
    type: str
    required: true
  recipients:
    description:
      - The new public keys, all of them. A key that is not in this list cannot open the copies any more.
      - Set the same list where M(natsops.jetstream.jetstream_backup_copy) runs. Otherwise new copies are still encrypted for
        the old one.
    type: list
    elements: str
    required: true
  metadata_recipients:
    description:
      - The public keys that open only manifests, indexes and records, all of them.
      - If only this list changes, no message data is transferred, and the secret key of an old entry is enough.
    type: list
    elements: str
    default: []
    version_added: 1.1.0
  parallel:
    description: How many files to encrypt at once.
    type: int
    default: 4
extends_documentation_fragment:
  - natsops.jetstream.attributes
  - natsops.jetstream.identity
  - natsops.jetstream.progress
  - natsops.jetstream.store
attributes:
  check_mode:
    support: full
    details:
      - The module reads the sets, and tries the key. It changes nothing.
  diff_mode:
    support: none
  idempotent:
    support: full
seealso:
  - module: natsops.jetstream.jetstream_backup_copy
"""

EXAMPLES = r"""
- name: Somebody has left, so one key is replaced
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
  description: Address of the account's copies.
  type: str
  returned: success
sets:
  description: The sets that were encrypted again, the oldest first. In check mode, what a real run would encrypt.
  type: list
  elements: str
  returned: success
objects:
  description: Number of files that were encrypted. Sets share data, and a killed run may have done a part.
  type: int
  returned: success
bytes:
  description: Size of these files before encryption.
  type: int
  returned: success
old_data_left:
  description: Whether data for the old recipients is still there, because a copy or a fetch is at work. Run again later.
  type: bool
  returned: success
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.backup_rekey import BACKUP_REKEY, backup_rekey
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module


def main():
    """Entry point."""
    run_module(BACKUP_REKEY, backup_rekey, connects=False)


if __name__ == "__main__":
    main()
