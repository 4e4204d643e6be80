# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What an old store or a copy costs the server on whose disk it stays, and how to regain the capacity; pure.

Without max_file_store, a server derives its limit from the space that is free at its start.
"""

from __future__ import annotations

import math
import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import size
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.server_store import USABLE

from ..report import Draft
from . import cluster
from .hosts import DELETE_INSTEAD
from .modules import ServerStore
from .results import Picture, Server

# Logs and other files move a derived limit a little at every start.
_NOISE = 0.01


def limit_of(server: Server) -> int:
    """The server's file storage limit in bytes; 0 if it does not respond."""
    return server.get("limits", {}).get("storage", 0)


def _is_derived(limit: int, disk: ServerStore) -> bool:
    """No server reports whether its limit is configured. But people choose round sizes, and it takes three quarters."""
    is_round = limit % 2**20 == 0 or limit % 10**6 == 0
    spaces = (disk["free"] + disk["size"], disk["total"])
    fits_disk = any(math.isclose(limit, USABLE * one, rel_tol=_NOISE) for one in spaces)
    return limit % 3 == 0 and (fits_disk or not is_round)


def forecast(picture: Picture, name: str, disk: ServerStore, *, keeps: bool) -> str:
    """A warning if a server will start with a lower limit. Raises InputError if its replicas would not fit."""
    server = cluster.server_of(picture, name)
    limit, expected = limit_of(server), int(USABLE * (disk["free"] + (0 if keeps else disk["size"])))
    if expected >= limit * (1 - _NOISE) or not _is_derived(limit, disk):
        return ""
    falls = f"the storage limit of {name} would fall from {size(limit)} to about {size(expected)}"
    remedy = DELETE_INSTEAD if keeps else "Free disk space there."
    replicated = [one for one in picture["streams"] if one["storage"] != "memory" and one["num_replicas"] > 1]
    needed = sum(one["bytes"] for one in replicated if any(replica["name"] == name for replica in one["replicas"]))
    if needed > expected:
        raise InputError(
            f"Nothing was changed: without max_file_store, {falls}, but its replicas need {size(needed)}. {remedy}"
        )
    return f"Without max_file_store, {falls}. {remedy}"


def remaining_steps(old_stores: t.Sequence[str], limits: t.Mapping[str, int], picture: Picture) -> str:
    """The end of a closing message; empty if the servers have their capacity. `limits`: those before the run."""
    now = {name: limit_of(cluster.server_of(picture, name)) for name in sorted(limits)}
    lower = [name for name, limit in now.items() if 0 < limit < limits[name] * (1 - _NOISE)]
    delete = f"delete the old data in {', '.join(old_stores)}" if old_stores else "free the space on each disk"
    if not lower:
        return f" To regain the disk space, {delete}." if old_stores else ""
    fell = ", ".join(f"{name} from {size(limits[name])} to {size(now[name])}" for name in lower)
    # Only from 2.15 on does every release add its own data to the free space.
    configure = ""
    if cluster.oldest_version(picture) < (2, 15):
        configure = f" Set max_file_store to {', '.join(f'{limits[name]} on {name}' for name in lower)}."
    return (
        f" The storage limit fell, so publishers can fail: {fell}. To restore it, {delete}.{configure} Then restart "
        f"{', '.join(lower)}{', one at a time' * (len(lower) > 1)}. Evacuate a server first if it has unreplicated "
        "memory streams."
    )


def report_copies(report: Draft) -> None:
    """Add the store copies of a finished repair to its closing message."""
    copies = [one["detail"] for one in report["results"] if one["step"] == "copy" and one["detail"]]
    if copies and report.get("outcome") == "done":
        report["sentence"] += (
            f" As a precaution, {'; '.join(copies)}. Delete each copy before its server restarts: without "
            "max_file_store, it lowers the storage limit."
        )
