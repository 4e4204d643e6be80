# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Findings about streams and consumers whose only copy is on a server that does not list it; pure."""

from __future__ import annotations

import shlex
import typing as t

from ..._archive.states import Key
from .. import commands
from ..changes.refusals import connected_to
from ..picture.holdings import Held as One
from ..picture.holdings import moment
from ..picture.inventory import Inventory
from ..picture.model import Picture
from .finding import CRITICAL, WARNING, Finding

#: What servers without running JetStream hold alone, by the servers' labels.
Held = t.Mapping[str, Inventory]


def by_item(held: Held) -> list[tuple[One, list[str]]]:
    """Each stream or consumer once, with the labels of the servers that may have it."""
    servers: dict[tuple[str, str, str], list[str]] = {}
    items: dict[tuple[str, str, str], One] = {}
    for label, inventory in held.items():
        for one in inventory.unseen:
            servers.setdefault(one.key, []).append(label)
            items[one.key] = one
    return [(items[key], servers[key]) for key in sorted(items)]


def _state(picture: Picture, label: str) -> str:
    """Why a server does not list what it has."""
    server = next(one for one in picture.servers if one.label == label)
    if server.alive:
        return "it runs, and its JetStream is off"
    routed = connected_to(picture, {server.peer})
    if routed:
        return f"it does not answer, but its connection to {', '.join(routed)} is open"
    return "dead"


def on_silent_servers(picture: Picture, held: Held) -> t.Iterator[Finding]:
    """What only these servers have, and the accounts for which this is not known."""
    for one, servers in by_item(held):
        names = " or ".join(servers)
        where = " or ".join(f"{label} ({_state(picture, label)})" for label in servers)
        detail = f"No live server has it. Its only copy is on {where}."
        if one.source == "backup":
            detail = (
                f"No live server has it. It was backed up at {moment(one.as_of or 0.0)}. Unless somebody deleted it"
                f" after that, its only copy is on {where}."
            )
        backup = f"{one.backup}, of {moment(one.backup_taken)}" if one.backup_taken is not None else "a backup"
        remedy = (
            f"Start {names} again with the old disk. If that is impossible: run jetstream_peer_remove for {names}, then"
            f" restore it from {backup}."
        )
        kind = "consumer" if one.consumer else "stream"
        yield Finding(f"{kind}_only_on_dead_server", CRITICAL, (one.label,), detail, remedy)
    unknown = sorted({account for inventory in held.values() for account in inventory.unknown})
    if unknown:
        detail = f"It is not known which streams of these accounts only {', '.join(sorted(held))} had."
        remedy = "Give the credentials of these accounts in accounts, or an earlier result in last_picture."
        yield Finding("dead_server_holdings_unknown", WARNING, tuple(unknown), detail, remedy)


def without_server(streams: t.Collection[Key], losses: t.Iterable[Finding]) -> t.Iterator[Finding]:
    """C(losses), and streams that their account lists but no server has: one finding for each stream.

    Such a stream cannot be restored before it has a server again, although a loss may say so.
    """
    labels = {f"{account} > {stream}": stream for account, stream in streams}
    lost: dict[str, Finding] = {}
    for loss in losses:
        if loss.objects[0] in labels:
            lost[loss.objects[0]] = loss
        else:
            yield loss
    for label, stream in labels.items():
        detail = "Its account lists it, but no server has a copy. All members of the cluster answer."
        remedy = "Start a server that fits its placement: the stream comes back there, empty."
        if label in lost:
            detail += f" {lost[label].detail}"
            remedy += (
                f" Then restore it: {commands.replace_from([lost[label].backup])[0]}." if lost[label].backup else ""
            )
        remedy += f" If it is not needed, delete it: nats stream rm --force {shlex.quote(stream)}"
        remedy += " (The command works, although it ends with a timeout.)"
        yield Finding("stream_missing", CRITICAL, (label,), detail, remedy)
