# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Estimates how long a cluster replicates restored streams.

extensions/sizing/sizing.py runs this file without Ansible, so it imports nothing from the collection.
"""

from __future__ import annotations

#: Seconds that each replica needs for a stream, whatever its size.
EACH_STREAM = 0.015
# Seconds that a follower needs for each message, and for each byte. `make bench` checks them in its `sizing` table.
_EACH_MESSAGE, _EACH_BYTE = 2.2e-6, 1 / 190e6


def replication_seconds(replicas: float, streams: float, messages: float, size: float) -> float:
    """The seconds from the end of a restore until all replicas are current. `size` is in bytes, of one replica."""
    return max(replicas - 1, 0) * (streams * EACH_STREAM + messages * _EACH_MESSAGE + size * _EACH_BYTE)
