# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The commands that bring back a stray copy: a live one that has messages which its stream lacks."""

from __future__ import annotations

import glob
import time
import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.paths import (
    SALVAGED,
    account_directory_name,
    is_address,
    main_repository,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster import commands

from .results import StrayCopy
from .variables import BaseVariables

_ORPHANED = "stream_left_over"
#: The findings about such copies.
STRAYS = ("stream_copy_ahead", _ORPHANED)
#: With one of these findings, some messages exist only on a replica that clients may not see.
DIVERGED = (*STRAYS, "stream_copies_differ")


def place(own: BaseVariables) -> str:
    """Where copies are saved: in an object store, or beside a directory, which holds only sets."""
    if is_address(own["repository"]):
        return f"{main_repository(own['repository'])}/{SALVAGED}"
    return f"{own['repository'].rstrip('/')}-salvage"


def repairs(unloadable: t.Iterable[StrayCopy]) -> list[str]:
    """What to do for `unloadable_streams` of a result."""
    return [f"# {one['name']}: {one['remedy']}" for one in unloadable]


def steps(strays: t.Iterable[StrayCopy], saved_in: str) -> list[str]:
    """What to run for `stray_copies` of a result. `saved_in`: see `place`."""
    by_server: dict[str, list[StrayCopy]] = {}
    for one in strays:
        if one["storage"] != "memory":
            by_server.setdefault(str(one["server"]), []).append(one)
    orphans = [one for own in by_server.values() for one in own if one["finding"] == _ORPHANED]
    parts = []
    for server, own in sorted(by_server.items()):
        # A restore verifies only the backups in its own directory.
        elsewhere = sorted({one["name"] for one in orphans if is_address(saved_in) or one not in own})
        parts.append(_of_server(server, own, saved_in, elsewhere))
    # The first restore can make any server delete its orphaned replicas.
    return [step for salvage, _rest in parts for step in salvage] + [step for _salvage, rest in parts for step in rest]


def _of_server(
    server: str, strays: t.Sequence[StrayCopy], saved_in: str, elsewhere: t.Sequence[str]
) -> tuple[list[str], list[str]]:
    """The steps that salvage, and those that restore. `elsewhere`: orphaned replicas that other steps salvage."""
    # A later loss gets a directory of its own.
    moment = time.strftime("%Y%m%d-%H%M%S", time.gmtime(max(one["last_ns"] for one in strays) // 10**9))
    path = f"{saved_in}/{account_directory_name(server)}-{moment}"
    names = {one["account_id"]: one["account"] for one in strays if one["account_id"] != one["account"]}
    options = {
        "store_dir": strays[0]["store_dir"],
        "path": path,
        "streams": sorted({glob.escape(one["stream"]) for one in strays}),
        "replicated": True,
        **({"account_names": names} if names else {}),
    }
    salvage = [
        f"# Leave {server} running. If its store is on another host, copy it here and set store_dir to the copy.",
        commands.module("jetstream_salvage", options),
    ]
    # Its server ignores changes of the live stream, and responds in its place.
    shadowing = [one for one in strays if one["finding"] == _ORPHANED and one["live_messages"]]
    empty_store = (
        f"# Back up the streams that only {server} has. Stop {server}, move its store aside, and start it. Those "
        "streams are empty until you restore them."
    )
    # A stream that has gone on for long is worth more than the copy. Only a person can choose.
    wanted = [one for one in strays if one["messages"] > one["live_messages"] or not one["live_messages"]]
    alike: dict[tuple[str, int], list[StrayCopy]] = {}
    for one in wanted:
        alike.setdefault((one["account"], one["num_replicas"]), []).append(one)
    found = [empty_store] if shadowing else []
    found += [_restore(path, alike[key], elsewhere) for key in sorted(alike)]
    for one in strays:
        if one not in wanted:
            rebuild = commands.rebuild_replicas(one["stream"], one["num_replicas"])
            keep = "do nothing more." if one in shadowing else rebuild
            found += [
                (
                    f"# {one['name']} has at least as many messages as the salvaged replica. To keep the live stream: "
                    f"{keep}"
                ),
                f"# To replace it with the salvaged replica: {_restore(path, [one], elsewhere)}",
            ]
    return salvage, found


def _restore(path: str, own: t.Sequence[StrayCopy], elsewhere: t.Sequence[str]) -> str:
    accepted = {"restore_accept_loss_of": elsewhere} if elsewhere else {}
    variables = {
        "restore_repository": path,
        "restore_account": own[0]["account_id"],
        "restore_streams": sorted(glob.escape(one["stream"]) for one in own),
        "restore_on_conflict": "replace",
        # What jetstream_salvage saves has one replica.
        "restore_replicas": own[0]["num_replicas"],
        **accepted,
    }
    return commands.run("restore", variables)
