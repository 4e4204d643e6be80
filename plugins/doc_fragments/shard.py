# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Options for several hosts that share the streams of an account."""

from __future__ import annotations


class ModuleDocFragment:
    """Ansible looks for this name."""

    DOCUMENTATION = r"""
options:
  shard_hosts:
    description:
      - Names of all hosts that share the streams of the account, the same list on each of them.
      - Each stream belongs to one host.
      - If a host is added or removed, only its own streams move.
      - With C(lock=kv), each host has a lock of its own. Its key is C(lock_key), a dot, and the name of the host.
    type: list
    elements: str
    default: []
  shard_host:
    description: Name of this host in O(shard_hosts).
    type: str
"""
