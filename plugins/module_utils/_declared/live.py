# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Reads all streams and consumers of a live account. None may be missing."""

from __future__ import annotations

import dataclasses
import typing as t

from .._base.text import listing
from .._nats.api import JetStream
from .._nats.listing import with_consumers
from .._nats.metadata import SETTLING, has_note
from .._nats.model import ConsumerInfo, Json, Listing, StreamInfo
from .._nats.unfinished import with_own_subjects
from .._restore.live.consumer_record import is_bridge, record_of
from .apply.model import ApplyError
from .apply.stream_checks import require_whole
from .export import FoundStream, is_declared


@dataclasses.dataclass(frozen=True)
class LiveStream:
    """A stream and all its consumers."""

    info: StreamInfo
    every: tuple[ConsumerInfo, ...] = ()

    @property
    def consumers(self) -> dict[str, ConsumerInfo]:
        """The consumers that people declare, by name."""
        return {one.name: one for one in self.every if is_declared(one.config)}

    @property
    def found(self) -> FoundStream:
        """The configurations only, and what a run has left unfinished."""
        configs = {name: one.config for name, one in self.consumers.items()}
        unfinished = {name for name, one in configs.items() if record_of(self.info, name) or has_note(one, SETTLING)}
        if self.bridges or has_note(self.info.config, SETTLING):
            unfinished.add("")
        return FoundStream(self.info.config, configs, frozenset(unfinished))

    @property
    def bridges(self) -> tuple[ConsumerInfo, ...]:
        """The consumers that a killed or failed run left to keep messages for another consumer."""
        return tuple(one for one in self.every if is_bridge(one))

    @property
    def lasting(self) -> FoundStream:
        """The same without what a run of this collection changed for a while. Raises ApplyError for a held stream."""
        require_whole(self.info)
        own = with_own_subjects(self.info.config)
        return self.found if own is None else FoundStream(own, self.found.consumers)


@dataclasses.dataclass(frozen=True)
class LiveAccount:
    """`streams`: those that count, by name. `others`: streams that the user left out."""

    streams: t.Mapping[str, LiveStream]
    others: tuple[StreamInfo, ...] = ()

    @property
    def found(self) -> dict[str, FoundStream]:
        """The configurations only."""
        return {name: one.found for name, one in self.streams.items()}


async def live_account(js: JetStream, found: Listing[StreamInfo], wanted: t.Callable[[str], bool]) -> LiveAccount:
    """The streams of a listing whose names are `wanted`, sorted by name.

    Raises ApplyError `stream_unreachable` if one of them, or a consumer, does not answer: it would seem absent.
    """
    _need_all(found, "stream", wanted)
    chosen = sorted((info for info in found.items if wanted(info.name)), key=lambda info: info.name)
    streams = {}
    for info, consumers in await with_consumers(js, chosen):
        _need_all(consumers, f"consumer {info.name} >", lambda _name: True)
        streams[info.name] = LiveStream(info, consumers.items)
    return LiveAccount(streams, tuple(info for info in found.items if not wanted(info.name)))


def _need_all(found: Listing[t.Any], what: str, wanted: t.Callable[[str], bool]) -> None:
    reasons: Json = {name: "" for name in found.missing if wanted(name)}
    reasons.update({name: reason for name, reason in found.offline.items() if wanted(name)})
    if reasons:
        names = [f"{what} {name}{f' ({reason})' if reason else ''}" for name, reason in sorted(reasons.items())]
        raise ApplyError(
            f"Cannot read the entire account: no response from {listing(names, 5)}. Restart the affected servers, or "
            "add the affected streams to exclude.",
            error="stream_unreachable",
        )
