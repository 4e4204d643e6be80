# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Plans of a change, refusals, and the server that a name means; pure."""

from __future__ import annotations

import dataclasses
import typing as t

from ..._nats.answers import peer_id
from ..._text import amounts
from ..errors import RefusedError
from ..picture.holdings import Held
from ..picture.model import Picture, Server


@dataclasses.dataclass(frozen=True)
class Refusal:
    """A reason to refuse a change. C(word): the word in C(error)."""

    word: str
    why: str


@dataclasses.dataclass(frozen=True)
class Plan:
    """What a run would do to C(target). C(needed) is false if there is nothing to do.

    C(lost): what would be lost for good. C(unhealed): labels of streams that would keep too few replicas.
    """

    target: Server
    needed: bool
    refusals: tuple[Refusal, ...] = ()
    warnings: tuple[str, ...] = ()
    arithmetic: str = ""
    lost: tuple[Held, ...] = ()
    unhealed: tuple[str, ...] = ()

    def check(self, values: dict[str, t.Any] | None = None) -> None:
        """Raise RefusedError with all reasons, if there are any. C(values): results, if not those of the plan."""
        if self.refusals:
            why = " ".join(refusal.why for refusal in self.refusals)
            text = f"Refused, and nothing was touched: {why} {self.arithmetic}".strip()
            raise RefusedError(text, error=self.refusals[0].word, values=values or self.values())

    def values(self) -> dict[str, t.Any]:
        """The plan as module results."""
        return {
            "peer": self.target.peer,
            "server": self.target.name,
            "needed": self.needed,
            "refusals": [dataclasses.asdict(refusal) for refusal in self.refusals],
            "arithmetic": self.arithmetic,
            "lost": [{**dataclasses.asdict(one), "name": one.label} for one in self.lost],
            "degraded": list(self.unhealed),
        }


def resolve(picture: Picture, wanted: str) -> Server | Refusal | None:
    """The server with this name or peer id, if it is a member or answers; else C(None).

    The peer id is computed from the name. So a member is found even if no live server knows its name any more.
    """
    known = {server.peer for server in picture.servers}
    hits = {server.peer for server in picture.servers if wanted in (server.name, server.peer)}
    hits |= {peer_id(wanted)} & known
    if len(hits) > 1:
        why = f"{wanted!r} fits more than one server ({picture.names(hits)}). Give the peer id."
        return Refusal("ambiguous_server", why)
    for peer in hits:
        server = picture.server(peer)
        return server if server.name or peer_id(wanted) != peer else dataclasses.replace(server, name=wanted)
    return None


def meta_facts(picture: Picture) -> str:
    """The meta group's arithmetic as a sentence."""
    meta = picture.meta
    if meta is None:
        return ""
    how = "lowered by a rescue" if meta.rescue else f"half of {meta.size}, rounded down, plus 1"
    return (
        f"Meta group: {meta.size} members ({picture.names(meta.members)}), {len(meta.voters)} of them answer"
        f" ({picture.names(meta.voters)}), {meta.needed} are needed ({how})."
    )


def listing(labels: t.Iterable[str], most: int = 20) -> str:
    """Labels for a sentence; only the first ones if there are many."""
    return amounts.listing(labels, most)
