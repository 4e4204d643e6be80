# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""How far a stream had copied each of its sources, as a backup records it.

Servers read that from the last copied message. A stream can lose this message, so the archive alone does not say it.
"""

from __future__ import annotations

import dataclasses
import hashlib
import typing as t

from .._nats.model import Json, StreamInfo

_DIGITS = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
# Nanoseconds. An idle origin sends a heartbeat each second.
_SILENT = 3_000_000_000


def name_hash(text: str) -> str:
    """The server's short hash of a text: 8 digits of base 62."""
    return "".join(_DIGITS[byte % 62] for byte in hashlib.sha256(text.encode()).digest()[:8])


def source_key(source: Json) -> str:
    """How a server names a source in the header of its messages: stream, filters and destinations."""
    name = str(source.get("name", ""))
    external = source.get("external") or {}
    if external:
        name += ":" + name_hash(str(external.get("api", "")))
    consumer = source.get("consumer") or {}
    if consumer:
        name += ":C=" + name_hash(str(consumer.get("name", "")))
    transforms = source.get("subject_transforms") or []
    if transforms:
        filters = "\f".join(entry.get("src") or ">" for entry in transforms)
        destinations = "\f".join(entry.get("dest") or ">" for entry in transforms)
    else:
        filters, destinations = source.get("filter_subject") or ">", ">"
    return f"{name} {filters} {destinations}"


@dataclasses.dataclass(frozen=True)
class SourceRecord:
    """When the stream ended at the sequence C(at), it had copied the source C(key) up to C(seq).

    C(seq) is 0 if the server did not say; only 2.15 does. C(behind): the stream had not copied all that its origin had,
    or did not reach it.
    """

    key: str
    seq: int
    at: int
    behind: bool = False


def reported_sources(info: StreamInfo) -> dict[str, Json]:
    """What the server says of each source, by its key.

    It does not name the consumer of a source. So sources that differ only by their consumers are left out.
    """
    keys: dict[str, list[str]] = {}
    for one in info.config.get("sources") or []:
        keys.setdefault(source_key({**one, "consumer": None}), []).append(source_key(one))
    found = ((keys.get(source_key(one), []), one) for one in info.sources)
    return {own[0]: one for own, one in found if len(own) == 1}


def source_records(info: StreamInfo, *, told: bool) -> tuple[SourceRecord, ...]:
    """The records of a live stream. C(told): its server reports positions."""
    starts = {source_key(one): int(one.get("opt_start_seq") or 1) for one in info.config.get("sources") or []}
    records = []
    for key, source in reported_sources(info).items():
        # Until the first message arrives, the server reports no position, and goes by the configuration.
        seq = int(source.get("seq") or 0) or (starts[key] - 1 if told else 0)
        heard = 0 <= int(source.get("active") or 0) < _SILENT and not source.get("error")
        records.append(SourceRecord(key, seq, info.last_seq, bool(source.get("lag")) or not heard))
    return tuple(sorted(records, key=lambda record: record.key))


def up_to(
    records: t.Iterable[SourceRecord], seen: t.Mapping[str, tuple[int, int]], last: int
) -> tuple[SourceRecord, ...]:
    """The records of a stream that ends at C(last).

    C(seen): for each source, the position in its last message and the sequence of that message.
    """
    found = {record.key: record for record in records if record.at <= last}
    for key, (seq, at) in seen.items():
        known = found.get(key)
        if known is None or not known.seq or known.at < at:
            found[key] = SourceRecord(key, seq, at, known is not None and known.behind)
    return tuple(found[key] for key in sorted(found))
