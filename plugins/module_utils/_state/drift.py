# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What differs between a declared account and what a server or a backup has. Pure functions."""

from __future__ import annotations

import dataclasses
import typing as t

from .._nats.model import Json
from .._nats.release_lines import Line
from .account import DeclaredAccount, DeclaredConsumer, DeclaredStream
from .bucket_words import bucket_changes
from .compare import Change, changes, difference
from .consumer_fields import CONSUMER_FIELDS
from .declared import wanted_consumer, wanted_stream
from .export import FoundStream, consumer_words, exported_stream
from .normal import normal_consumer, normal_stream
from .stream_fields import STREAM_FIELDS

Kind = t.Literal["missing", "extra", "drifted"]


@dataclasses.dataclass(frozen=True)
class Difference:
    """An object that is not as declared.

    C(kind): C(missing) there, C(extra) because nobody declared it, or C(drifted). C(consumer) is empty for a stream.
    C(before): the live object, C(after): the declared one, both in the declared words. Of a drifted object, they have
    only the fields that differ.
    """

    kind: Kind
    label: str
    stream: str
    consumer: str
    before: Json
    after: Json


def differences(declared: DeclaredAccount, found: t.Mapping[str, FoundStream], line: Line) -> list[Difference]:
    """All differences, sorted by stream. C(line): of the server that has, or had, the streams. Raises OptionsError."""
    result: list[Difference] = []
    for name in sorted({*declared.streams, *found}):
        entry, there = declared.streams.get(name), found.get(name)
        if entry is None and there is not None:
            words = exported_stream(there, line)[1]
            result.append(Difference("extra", f"stream {name}", name, "", words, {}))
        elif entry is not None and there is None:
            result.append(Difference("missing", entry.label, name, "", {}, dict(entry.given)))
            result += _missing_consumers(entry, {})
        elif entry is not None and there is not None:
            result += _of_stream(entry, there, line)
    return result


def _of_stream(entry: DeclaredStream, there: FoundStream, line: Line) -> t.Iterator[Difference]:
    now = normal_stream(there.config, line)
    wanted = wanted_stream(entry.name, entry.declared(now), now, line, complete=entry.complete)
    differing = changes(now, wanted, STREAM_FIELDS)
    if differing:
        shown = shown_changes(entry, differing)
        yield Difference("drifted", entry.label, entry.name, "", shown["before"], shown["after"])
    yield from _missing_consumers(entry, there.consumers)
    if entry.consumers is None:
        return
    limits = there.config.get("consumer_limits")
    for name, config in sorted(there.consumers.items()):
        label = consumer_label(entry, name)
        if name not in entry.consumers:
            yield Difference("extra", label, entry.name, name, consumer_words(name, config, limits), {})
            continue
        changed = _of_consumer(entry.consumers[name], config, limits)
        if changed:
            shown = difference(changed)
            yield Difference("drifted", label, entry.name, name, shown["before"], shown["after"])


def _of_consumer(entry: DeclaredConsumer, config: Json, limits: Json | None) -> list[Change]:
    now = normal_consumer(config, limits)
    wanted = wanted_consumer(entry.name, entry.declared, now, complete=entry.complete, limits=limits)
    return changes(now, wanted, CONSUMER_FIELDS)


def _missing_consumers(entry: DeclaredStream, there: t.Mapping[str, Json]) -> t.Iterator[Difference]:
    for name, one in sorted((entry.consumers or {}).items()):
        if name not in there:
            words = consumer_words(name, one.declared, None)
            yield Difference("missing", consumer_label(entry, name), entry.name, name, {}, words)


def consumer_label(entry: DeclaredStream, name: str) -> str:
    """What people call a consumer."""
    return f"consumer {entry.name} > {name}"


def shown_changes(entry: DeclaredStream, differing: t.Sequence[Change]) -> Json:
    """C(before) and C(after) in the words of the declaration: for a bucket, those are the options of buckets."""
    if entry.kind is None:
        return difference(differing)
    return difference(bucket_changes(entry.kind, str(entry.given["bucket"]), differing))
