# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Tells from an error that space is short, and whether waiting can help."""

from __future__ import annotations

from .errors import HA_LIMITS, PEER_OFFLINE, ApiError
from .release_lines import ServerText

#: The account or the server has too little memory or storage.
FULL = (10028, 10047)
NO_PEERS = 10005
#: From an update of a stream or a new consumer, this means `max_ha_assets`. From a restore, it means a full disk.
NO_RESOURCES = 10023
#: Seconds until the meta leader knows the free space of all servers. They report it every ten seconds.
STALE_STATS = 12.0


def lacks_space(exc: ApiError) -> bool:
    """Whether an account, a server, or all servers that fit a placement have too little space."""
    said = any(text in exc.description for text in (ServerText.NO_STORAGE, ServerText.NO_MEMORY))
    return said or exc.error == "insufficient_resources"


def lacks_ha_assets(exc: ApiError) -> bool:
    """Whether the servers have as many Raft groups as `max_ha_assets` allows, and no offline one is the obstacle."""
    return any(text in exc.description for text in HA_LIMITS) and PEER_OFFLINE not in exc.description


def is_stale(exc: Exception) -> bool:
    """Whether a cluster found no servers with capacity. It may not have noticed yet that a stream is gone."""
    return isinstance(exc, ApiError) and ((exc.err_code == NO_PEERS and lacks_space(exc)) or lacks_ha_assets(exc))
