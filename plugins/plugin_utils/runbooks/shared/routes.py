# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Servers with empty disks and too few routes; pure.

An empty server takes the number of its routes for the size of the meta group. As many empty servers as that then elect
a leader among themselves, and the cluster that they form has no streams.
"""

from __future__ import annotations

from ansible_collections.natsops.jetstream.plugins.module_utils._base import text

from . import cluster
from .results import Picture, Server

_SELF = "List every member in cluster.routes, including the server itself."


def warning(picture: Picture) -> str:
    """The danger, while the servers still have their disks; nothing if all have enough routes."""
    size = (picture.get("meta") or {}).get("size") or 0
    few = {
        cluster.label(one): one["meta_size_if_empty"]
        for one in _members(picture)
        if 0 < one["meta_size_if_empty"] < size
    }
    if not few:
        return ""
    return (
        f"The meta group has {size} members, but {text.listing(few)} {'has' if len(few) == 1 else 'have'} fewer "
        f"routes than that. After a restart with empty disks, {text.count(min(few.values()), 'server')} could form "
        f"a separate cluster with no streams. {_SELF}"
    )


def too_small(picture: Picture) -> list[str]:
    """The live members that count fewer members than there are."""
    return [cluster.label(one) for one in _members(picture) if 0 < one["meta_size"] < picture["meta"]["size"]]


def to_add(picture: Picture) -> str:
    """What is wrong with `too_small`, and what to do about it."""
    names = too_small(picture)
    counted = min(cluster.server_of(picture, one)["meta_size"] for one in names)
    return (
        f"{', '.join(names)} started with an empty disk and reported a meta group size (cluster_size) of {counted} "
        f"instead of {picture['meta']['size']}. Starting another empty server could form a separate cluster with "
        f"no streams. Configure each dead server with routes to {', '.join(cluster.members(picture))}. {_SELF} "
        f"Then stop and wipe {', '.join(names)} again, because the wrong size is stored on disk. Finally, rerun "
        "the runbook."
    )


def _members(picture: Picture) -> list[Server]:
    return [one for one in picture.get("servers") or () if one["alive"] and one.get("member") and "meta_size" in one]
