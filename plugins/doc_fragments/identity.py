# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Documentation of the options that open encrypted copies."""

from __future__ import annotations


class ModuleDocFragment:
    """The secret key; its specification is in module_utils/_ansible/argspec.py."""

    DOCUMENTATION = r"""
options:
  identity_file:
    description:
      - Path to a file of age or SSH private keys for decrypting backup sets. One matching key is sufficient.
      - Without a key, encrypted stream names and data cannot be read.
    type: path
  identity_command:
    description:
      - Command that prints the private key, such as C(vault kv get -field=key secret/backup). Use it instead of
        O(identity_file).
      - The command runs on the managed node without a shell or standard input, and times out after one minute. Its
        output is never displayed.
    type: str
"""
