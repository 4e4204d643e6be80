# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Shows a server the position of a source whose last copied message is gone, while earlier ones are still there.

The server would go on behind the last message that it finds, and no configuration overrules that. So the restored
stream has, for a moment, an empty message with the right position in the place of a deleted one. Consumers that could
get it are paused. It is deleted before the stream gets its subjects.
"""

from __future__ import annotations

import contextlib
import dataclasses
import heapq
import typing as t

from ..._archive.copies import Copied, parse_source, source_header
from ..._archive.ranges import Ranges
from ..._archive.reader import Archive
from ..._archive.states import time_ns
from ..._archive.v2.walk import Message
from ..._nats.api import JetStream
from ..._nats.errors import ApiError, PermissionDeniedError, TooLargeError
from ..._nats.model import Json, StreamInfo
from .positions import Position
from .their_consumers import UNSEEN
from .wait_for_origins import wait_for_data

if t.TYPE_CHECKING:
    from ..._archive.frames import Stop

#: Metadata of a stream during its restore: the sequences of its placeholders, and until when consumers are paused.
PLACEHOLDERS, PAUSED = "natsops.placeholders", "natsops.paused"
_WORD = "natsops-position"
# What a server stores beside the subject and the header of a message.
_RECORD = 34
_DELETE_FAILED, _NOT_FOUND = 10057, 10043


def placeholders_for(positions: t.Sequence[Position], gaps: Ranges) -> dict[str, Message]:
    """A placeholder for each source, in a gap behind its last message. They have no time yet."""
    free = (number for first, last in reversed(gaps.pairs) for number in range(last, first - 1, -1))
    found, sequence = {}, next(free, 0)
    for one in sorted(positions, key=lambda one: -one.kept.at if one.kept else 0):
        if one.kept is not None and sequence > one.kept.at:
            # Before 2.15, servers look only at messages that match the filter of the source.
            tokens = str(one.source.get("filter_subject") or ">").split(".")
            subject = ".".join(_WORD if token in ("*", ">") else token for token in tokens)
            header = source_header(one.key, Copied(one.seq, one.kept.copied.identity), subject)
            found[one.key], sequence = Message(sequence, 0, subject, header, 0, b""), next(free, 0)
    return found


def with_room(config: Json, state: Json, placeholders: t.Collection[Message]) -> Json | None:
    """A configuration in which the placeholders push no message out, and can be deleted; C(None) if there is none."""
    more = {
        "max_msgs": len(placeholders),
        "max_bytes": sum(_RECORD + len(one.subject.encode()) + len(one.header) for one in placeholders),
        "max_msgs_per_subject": sum(_WORD not in one.subject for one in placeholders),
    }
    used = {"max_msgs": int(state.get("messages") or 0), "max_bytes": int(state.get("bytes") or 0)}
    config = dict(config)
    for name, size in more.items():
        limit = int(config.get(name) or -1)
        if limit <= 0 or not size:
            continue
        full = used.get(name, limit) + size > limit
        refuses = config.get("discard") == "new" and (name in used or config.get("discard_new_per_subject"))
        if full and refuses:
            # A copy could take the added room. The old limit would then push a message out, which this stream never
            # does.
            return None
        if full or (name == "max_msgs" and not refuses):
            config[name] = limit + size
    sequences = " ".join(str(one.sequence) for one in placeholders)
    return {**config, "deny_delete": False, "metadata": {**(config.get("metadata") or {}), PLACEHOLDERS: sequences}}


@dataclasses.dataclass(frozen=True)
class WithPlaceholders(Archive):
    """The messages of C(inner), and placeholders between them. Each has the time of the next message, or C(last_ns)."""

    inner: Archive | None = None
    placeholders: tuple[Message, ...] = ()
    last_ns: int = 0

    def messages(self, payloads: bool = True, stop: Stop = None) -> t.Iterator[Message]:
        own = self.inner.messages(payloads, stop) if self.inner else iter(())
        waiting: list[Message] = []
        newest = self.last_ns
        for message in heapq.merge(own, sorted(self.placeholders), key=lambda one: one.sequence):
            if not message.time_ns:
                waiting.append(message)
                continue
            yield from (one._replace(time_ns=message.time_ns) for one in waiting)
            waiting.clear()
            newest = max(newest, message.time_ns)
            yield message
        yield from (one._replace(time_ns=newest) for one in waiting)


async def may_delete(js: JetStream, stream: str) -> bool:
    """Whether this user may delete messages of a stream. No message has the sequence that it asks for."""
    try:
        await js.delete_message(stream, 0)
    except UNSEEN as exc:
        return isinstance(exc, ApiError)
    return True


async def remove_placeholders(js: JetStream, info: StreamInfo, timeout: float) -> None:
    """Delete the placeholders of a restored stream, once all its replicas have read them."""
    words = str((info.config.get("metadata") or {}).get(PLACEHOLDERS) or "").split()
    if words:
        await wait_for_data(js, info, timeout)
    for sequence in map(int, filter(str.isdecimal, words)):
        # After a restore that broke off, a real message can have this sequence.
        with contextlib.suppress(PermissionDeniedError, TooLargeError):
            found = await js.message(info.name, sequence)
            if found is None or found.data or parse_source(found.headers) is None:
                continue
        try:
            await js.delete_message(info.name, sequence)
        except ApiError as exc:
            # The stream's limits may have deleted it.
            if exc.err_code not in (_DELETE_FAILED, _NOT_FOUND):
                raise


async def end_pauses(js: JetStream, info: StreamInfo) -> None:
    """Let the consumers deliver that the restore of C(info) has paused. Otherwise the pauses end by themselves."""
    until = time_ns((info.config.get("metadata") or {}).get(PAUSED))
    with contextlib.suppress(*UNSEEN):
        for one in (await js.consumers(info.name)).items if until else ():
            if time_ns(one.config.get("pause_until")) == until:
                what = f"end of pause of {info.name} > {one.name}"
                await js.call(f"CONSUMER.PAUSE.{info.name}.{one.name}", {}, what=what)
