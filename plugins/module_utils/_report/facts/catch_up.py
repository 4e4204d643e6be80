# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Whether a server is back and has everything again, by the copies that the servers list; pure."""

from __future__ import annotations

import typing as t

from ..report import Json
from . import cluster as look


def groups(picture: t.Mapping[str, t.Any]) -> t.Iterator[tuple[str, Json]]:
    """Each stream and durable consumer, with its label. Clients create the other consumers again."""
    for stream in picture.get("streams") or ():
        label = f"{stream['account']} > {stream['stream']}"
        yield label, stream
        yield from ((f"{label} > {one['consumer']}", one) for one in stream["consumers"] if one["durable"])


def silent(picture: t.Mapping[str, t.Any], server: str) -> str:
    """The words for a server that does not answer; nothing if it does."""
    return "" if look.server_of(picture, server).get("alive") else f"{server} does not answer"


def leaderless(picture: t.Mapping[str, t.Any]) -> str:
    """What has no leader; nothing if all have one."""
    if not picture["meta"]["leader"]:
        return "the meta group has no leader"
    names = [label for label, group in groups(picture) if not group["leader"]]
    return f"there is no leader of {look.listing(names)}" if names else ""


class CatchUp:
    """Says what servers lack. Under publishers no two copies are ever equal, so each copy must reach the sequence
    that the furthest one had when it was first seen."""

    def __init__(self, *servers: str) -> None:
        self._servers = servers
        self._marks: dict[str, int] = {}

    def __call__(self, picture: Json) -> str:
        return next(filter(None, (self._of_server(picture, one) for one in self._servers)), "")

    def _of_server(self, picture: Json, name: str) -> str:
        server = look.server_of(picture, name)
        if not server.get("alive"):
            return silent(picture, name)
        unlisted = [
            look.label(one) for one in picture["servers"] if one["alive"] and one["member"] and not one["listed"]
        ]
        if unlisted:
            return f"the streams of {look.listing(unlisted)} are not listed"
        if not picture["meta"]["leader"] or name not in look.voters(picture):
            return f"{name} does not have the log of the meta group"
        late = [f"{label} ({why})" for label, group in groups(picture) if (why := self._of_copy(label, group, name))]
        if late:
            return f"{name} has not caught up with {look.listing(late)}"
        return "" if server["health"] == "ok" else f"{name} reports {server['health'] or 'no health'}"

    def _of_copy(self, label: str, group: Json, name: str) -> str:
        own = next((one for one in group["replicas"] if one["name"] == name), None)
        if own is None:
            return ""
        mark = self._marks.setdefault(label, max(one["last_seq"] or 0 for one in group["replicas"]))
        if not own["present"] or own["pending"]:
            return "no copy yet"
        if not group["leader"]:
            return "no leader"
        return f"at {own['last_seq']} of {mark}" if own["last_seq"] < mark else ""
