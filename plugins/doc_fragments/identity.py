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
      - File with secret keys of age or SSH, for an encrypted set. One that fits is enough.
      - Without a key, the names and the data of the streams stay hidden.
    type: path
  identity_command:
    description:
      - A command that prints the key, such as C(vault kv get -field=key secret/backup). It replaces O(identity_file).
      - It runs on the host of the module, without a shell and without input, for a minute at most. No output shows what
        it prints.
    type: str
"""
