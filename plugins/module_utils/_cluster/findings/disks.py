# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Servers whose disk is full, whose limits are reached, or that have no room for streams that move to them; pure.

No server reports how full its disk is. From 2.14 on it reports a failed write. Older versions switch JetStream off.
"""

from __future__ import annotations

import dataclasses
import shlex
import typing as t

from ..._nats.release_lines import Line, ServerText
from ..changes.plan import Refusal, some_of
from ..picture.model import Picture, Server, Stream
from ..placement import destinations
from .finding import CRITICAL, WARNING, Finding

_NO_ROOM = (ServerText.NO_SPACE, ServerText.NO_SPACE_WINDOWS, ServerText.OVER_QUOTA, ServerText.AT_LIMIT)
_OPTIONS = {"storage": "max_file_store", "memory": "max_memory_store"}


def _used(server: Server, kind: str) -> int:
    return int(server.usage.get(kind) or 0)


def _reserved(server: Server, kind: str) -> int:
    return int(server.usage.get(f"reserved_{kind}") or 0)


def free(server: Server, kind: str) -> int:
    """Bytes of `storage` or `memory` that are neither used nor reserved."""
    return int(server.limits.get(kind) or 0) - max(_used(server, kind), _reserved(server, kind))


def _over(server: Server) -> str:
    """The kind of storage whose limit the server has reached, or nothing."""
    kinds = (kind for kind in _OPTIONS if 0 < int(server.limits.get(kind) or 0) <= _used(server, kind))
    return next(kinds, "")


def refuses_writes(server: Server) -> bool:
    """Whether a write failed on the server because it has no room. It refuses writes until it is restarted."""
    return any(sign in server.health for sign in _NO_ROOM)


def make_room(server: Server) -> str:
    """What makes a server write again: for one that refuses writes, or whose JetStream went off."""
    if ServerText.AT_LIMIT in server.health:
        return f"Raise {_OPTIONS[_over(server) or 'storage']} in the configuration of {server.label}. Then restart it."
    return (
        f"Free disk space on {server.label} ({_df(server)}), then restart nats-server there. It cannot start while "
        "the disk is full."
    )


def check_disk(server: Server) -> str:
    """What to do if nothing moves and no server reports why: a full disk shows only after a failed write."""
    return f"If there is no progress, check the log and the free disk space on {server.label} ({_df(server)})."


def _df(server: Server) -> str:
    return f"df -h {shlex.quote(server.store_dir)}" if server.store_dir else "df -h"


def writes_stopped(picture: Picture) -> bool:
    """Whether a live server refuses writes. It does not try again, so moves from or to it do not end."""
    return any(one.alive and refuses_writes(one) for one in picture.servers)


def went_off_meanwhile(server: Server, unproven: str) -> str:
    """The message if JetStream went off on the server that is emptied. `unproven` names what it may still have."""
    return (
        f"JetStream shut down on {server.label} during the evacuation, which happens when a disk write fails. Some "
        f"streams may still exist only there: {unproven or 'names unknown'}. Keep its disk. {make_room(server)} "
        "Then run this again."
    )


def _take_over(server: Server) -> str:
    """How a server accepts a higher limit; 2.10 cannot reload it."""
    return "restart" if Line.of(server.version).version[:2] < (2, 12) else "reload"


def hindrance(picture: Picture, peers: t.Iterable[str]) -> str:
    """What to do if one of `peers` cannot write, because waiting does not help then; else nothing."""
    for server in map(picture.server, sorted(peers)):
        if refuses_writes(server) or (server.member and server.went_off):
            return f"{server.label} cannot write to its store, so waiting will not help. {make_room(server)}"
        kind = _over(server)
        if kind:
            reached = f"{server.label} has reached its {_OPTIONS[kind]} limit, so waiting will not help."
            return f"{reached} Raise it in the configuration of {server.label}, then {_take_over(server)} that server."
    return ""


def of_server(server: Server) -> t.Iterator[Finding]:
    """Findings about the room that one live server has."""
    if refuses_writes(server):
        yield Finding(
            "writes_refused",
            CRITICAL,
            (server.label,),
            f"A write failed on this server: {server.health}.",
            make_room(server),
        )
    for kind, option in _OPTIONS.items():
        limit, used, reserved = int(server.limits.get(kind) or 0), _used(server, kind), _reserved(server, kind)
        more = f"raise {option} in its configuration and {_take_over(server)} it"
        if limit and used >= limit * 0.9:
            detail = (
                f"The server uses {used} of {limit} bytes of {kind} ({100 * used // limit}%). At 100%, its "
                "streams stop accepting messages."
            )
            remedy = f"Delete unneeded data from the server, or {more}."
            yield Finding("store_nearly_full", WARNING, (server.label,), detail, remedy)
        if limit and reserved >= limit * 0.9:
            detail = (
                f"Stream max_bytes limits reserve {reserved} of {limit} bytes of {kind} ({100 * reserved // limit}%)."
            )
            remedy = (
                f"Lower max_bytes on the server's streams, or {more}. Until then, it rejects streams that "
                "reserve more than the remaining space."
            )
            yield Finding("store_reserved", WARNING, (server.label,), detail, remedy)


def _need(stream: Stream) -> int:
    return max(stream.max_bytes, stream.bytes)


def without_room(picture: Picture, streams: t.Iterable[Stream], gone: frozenset[str]) -> dict[str, str]:
    """Streams that have to leave `gone`, and for which no server that fits has room: their labels and the arithmetic.

    Servers check only max_bytes. They also move a copy that has no room, and its stream then has no leader.
    """
    left: dict[tuple[str, str], int] = {}
    found: dict[str, str] = {}
    for stream in sorted(streams, key=_need, reverse=True):
        kind = "memory" if stream.storage == "memory" else "storage"
        onto, leaving = destinations(picture, dataclasses.replace(stream, max_bytes=0), gone)
        if not leaving or len(onto) < leaving:
            continue
        rooms = {one.peer: left.setdefault((one.peer, kind), free(one, kind)) for one in onto}
        chosen = sorted(rooms, key=lambda peer: rooms[peer], reverse=True)[:leaving]
        if rooms[chosen[-1]] < _need(stream):
            most = max(rooms[chosen[-1]], 0)
            found[stream.label] = (
                f"needs {_need(stream)} bytes of {kind}, {picture.server(chosen[-1]).label} has {most} bytes free"
            )
            continue
        for peer in chosen:
            left[peer, kind] -= _need(stream)
    return found


def room_refusals(picture: Picture, target: Server, cramped: t.Mapping[str, str]) -> list[Refusal]:
    """Refusals of an evacuation of `target` because a server has no room. `cramped`: what `without_room` found."""
    found = []
    for server in picture.servers:
        if server.peer in picture.usable and refuses_writes(server):
            what = "would trigger a write and shut down JetStream" if server == target else "could move replicas"
            why = (
                f"{server.label} rejects writes ({server.health}). An evacuation {what} there. {make_room(server)} "
                "Then run this again."
            )
            found.append(Refusal("insufficient_resources", why))
    if cramped:
        names = some_of(f"{label} ({why})" for label, why in cramped.items())
        why = (
            f"No other server has enough free space for {names}, which would become unavailable. Raise "
            "max_file_store (max_memory_store for memory streams) on the remaining servers and "
            f"{_take_over(target)} them. Alternatively, lower stream max_bytes limits or add a server. Then run "
            "this again."
        )
        found.append(Refusal("insufficient_resources", why))
    return found
