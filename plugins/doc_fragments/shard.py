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
      - Names of all hosts across which the account's streams are sharded. Use the same list on every host.
      - Each stream is assigned to one host.
      - Adding or removing a host reassigns only that host's streams.
      - With O(ignore:lock=kv), each host has its own lock, with the key C(<lock_key>.<shard_host>).
    type: list
    elements: str
    default: []
  shard_host:
    description: Name of this host in O(shard_hosts).
    type: str
"""
