# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What became of a mirror that was promoted, and how modules return it."""

from __future__ import annotations

import dataclasses
import typing as t

from ..._base.notes import Note
from ..._base.text import listing
from ..._nats.model import BUCKETS, Json
from ..notes import about
from .consumers import Positioned
from .plan import MOST_RANGES, Lost

_OF_CONSUMERS = ("name", "start", "again", "exact", "note", "failed")


@dataclasses.dataclass(frozen=True)
class Promoted:
    """One stream. `action`: `promoted`, `unchanged`, `kept`, `refused`, `failed`.

    `fence`: why the origin takes no messages: `subjects`, `gone`, `confirmed`, or empty. `fenced`: by this run.
    `demoted`: its old origin is a mirror now. `saved`: the backup of the old origin.
    `last_seq`: the last sequence when it was promoted. `duplicate_window`: seconds.
    `deleted`: messages that were deleted because the origin had deleted them. `not_deleted`: ranges of
    those that stay.
    """

    stream: str
    origin: str
    action: str
    reason: str = ""
    subjects: tuple[str, ...] = ()
    last_seq: int = 0
    fence: str = ""
    fenced: bool = False
    lost: Lost | None = None
    consumers: tuple[Positioned, ...] = ()
    duplicate_window: float = 0.0
    deleted: int = 0
    not_deleted: tuple[tuple[int, int], ...] = ()
    demoted: bool = False
    saved: str = ""
    warnings: tuple[Note, ...] = ()
    failure: Exception | None = None

    @property
    def changed(self) -> bool:
        """Whether this run changed something, or would."""
        return self.action == "promoted" or self.fenced or self.demoted

    @property
    def again(self) -> int:
        """How many messages its consumers may get a second time."""
        return sum(one.again for one in self.consumers)

    def to_json(self) -> Json:
        """The result for playbooks."""
        values: Json = {
            "stream": self.stream,
            "origin": self.origin,
            "action": self.action,
            "subjects": list(self.subjects),
            "last_seq": self.last_seq,
            "fence": self.fence,
            "consumers": [{name: getattr(one, name) for name in _OF_CONSUMERS} for one in self.consumers],
            "again": self.again,
            "duplicate_window": self.duplicate_window,
            "deleted": self.deleted,
            "not_deleted": [list(pair) for pair in self.not_deleted[:MOST_RANGES]],
        }
        if self.lost is not None:
            values["lost"] = {**dataclasses.asdict(self.lost), "ranges": [list(pair) for pair in self.lost.ranges]}
        if self.demoted:
            values["demoted"] = True
        if self.saved:
            values["saved"] = self.saved
        if self.reason:
            values["reason"] = self.reason
        if self.failure is not None:
            values["error"] = getattr(self.failure, "error", "unexpected")
        return values


def all_warnings(results: t.Sequence[Promoted], domain: str) -> tuple[Note, ...]:
    """The warnings of all streams, and those for their applications. `domain`: of this site, if it has one."""
    moved = [one for one in results if one.action == "promoted"]
    consumers = (f"{one.stream} > {each.name}" for one in moved for each in one.consumers)
    own = [text for one in results for text in (*one.warnings, *_uncompared_notes(one), *_kept_notes(one))]
    return (*own, *moved_notes((one.stream for one in moved), consumers, domain))


def _kept_notes(result: Promoted) -> list[Note]:
    text = (
        f"it remains a mirror of the other site, because {result.reason}. Its consumers are not moved, and "
        "applications cannot declare it on this site. If you need it here, delete the mirror and declare the "
        "stream again."
    )
    return [about(result.stream, "stream_skipped", "declaration_fails", text)] if result.action == "kept" else []


def _uncompared_notes(result: Promoted) -> list[Note]:
    text = (
        "cannot compare its messages with the origin's. If the origin was recreated or restored, its messages are "
        f"missing on this site. Grant publish permission for $JS.API.STREAM.MSG.GET.{result.origin} on the other "
        f"site and for $JS.API.STREAM.MSG.GET.{result.stream} on this one. Then run this again."
    )
    note = about(result.stream, "not_compared", "messages", text)
    return [note] if result.lost is not None and result.lost.uncompared else []


# ------------------------------------------------------------
# What applications have to know when their streams move to the other site. Pure functions.


def moved_notes(streams: t.Iterable[str], consumers: t.Iterable[str], domain: str) -> list[Note]:
    """Warnings about clients that stay on the old site. `domain`: that of the new one, empty in a super-cluster.

    A leafnode carries ordinary subjects, but neither the API nor the keys of buckets.
    """
    if not domain:
        return []
    remedy = f"Connect the clients to this site, or configure them with JetStream domain {domain}."
    buckets, workers = [name for name in streams if name.startswith(BUCKETS)], list(consumers)
    notes = []
    if buckets:
        text = f"Bucket clients on the other site can no longer write to {listing(buckets)}. {remedy}"
        notes.append(Note("clients_must_move", text, cause="buckets"))
    if workers:
        text = (
            f"Clients on the other site cannot consume from {listing(workers)}. A client that creates its consumer "
            f"there reads the mirror, so messages are processed twice. {remedy}"
        )
        notes.append(Note("clients_must_move", text, cause="workers"))
    return notes
