# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What a removal and an evacuation share: who is a member, and the words for streams that are not whole yet."""

from __future__ import annotations

import typing as t

from ..._base.notes import Note, located
from ..._base.progress import meter
from ..._base.text import is_or_are, streams_or_consumers
from ..._cluster.changes.plan import Refusal, reasons_of, resolve
from ..._cluster.changes.wait import Progress
from ..._cluster.errors import RefusedError
from ..._cluster.picture.model import Picture, Server
from ..._cluster.watch import Watch
from .cluster import need_cluster


def hopeless(picture: Picture) -> bool:
    """Whether the first look is enough to refuse. If a server still knows a leader, the others may only be slow."""
    return picture.meta is None or not (picture.meta.has_quorum or picture.meta.claims)


async def settled(watch: Watch) -> Picture:
    """A picture of a cluster that can be trusted, or one that is enough to refuse."""
    picture = await watch.settle(stop=hopeless, counting=True)
    need_cluster(picture)
    return picture


def server_named(picture: Picture, name: str) -> Server | None:
    """The server with this name or peer id, if there is one. Raises RefusedError if there are several."""
    target = resolve(picture, name)
    if isinstance(target, Refusal):
        raise RefusedError(target.why, error=target.word)
    return target


def member_names(picture: Picture, without: str = "") -> list[str]:
    members = picture.meta.members if picture.meta else ()
    return sorted(picture.server(peer).label for peer in members if peer != without)


def not_a_member(name: str, picture: Picture) -> Note:
    return Note(
        "membership",
        f"{name!r} is not a cluster member. Either it was already removed, or the name is wrong. Members: "
        f"{', '.join(member_names(picture))}.",
        cause="not_a_member",
    )


def check_leader(picture: Picture) -> None:
    """Raise RefusedError without a leader and a majority: only they know who is a member."""
    meta = picture.meta
    if meta is not None and (not meta.has_quorum or not meta.leader):
        raise RefusedError(
            "Refused: cannot determine the cluster membership, because the meta group has "
            f"{'no leader' if not meta.leader else 'no quorum'} (live voters: {len(meta.voters)} of {meta.size}, "
            f"quorum: {meta.needed}). Run jetstream_cluster_info to find the cause.",
            error="no_quorum",
        )


def left_degraded(values: dict[str, t.Any]) -> tuple[Note, ...]:
    """A warning for each item that is not whole, if waiting does not help."""
    return tuple(
        Note(
            "replicas_missing",
            f"{label} is not fully replicated and will not recover on its own: {why}.",
            cause="degraded",
            **located(label),
        )
        for label, why in sorted((values.get("reasons") or {}).items())
    )


def not_whole(items: t.Sized) -> str:
    return f"{streams_or_consumers(len(items))} {is_or_are(len(items))} not fully replicated"


def show_progress(pending: dict[str, str]) -> None:
    """Show what the module is waiting for."""
    meter.wait(f"Waiting for replication: {reasons_of(pending)}" if pending else "")


def progress_values(state: Progress) -> dict[str, t.Any]:
    return {"whole": state.whole, "pending": state.pending, "degraded": sorted(state.excused), "reasons": state.excused}
