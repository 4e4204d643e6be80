# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What differs between a declared account and what a server or a backup has. Pure functions."""

from __future__ import annotations

import dataclasses
import typing as t

from .._nats.model import Json
from .._nats.normal import Change, difference, normal_stream
from .._nats.release_lines import Line
from .account import DeclaredAccount, DeclaredStream
from .buckets import bucket_changes
from .desired import NO_LIMITS, Doubt, Limits, compare_consumer, compare_stream
from .export import FoundStream, consumer_words, exported_stream

Kind = t.Literal["missing", "extra", "drifted"]
_UNFINISHED: Json = {"before": {"last change": "not finished"}, "after": {"last change": "finished"}}


@dataclasses.dataclass(frozen=True)
class Difference:
    """An object that is not as declared.

    `kind`: `missing` there, `extra` because nobody declared it, or `drifted`. `consumer` is empty for a stream.
    `before`: the live object, `after`: the declared one, both in the declared words. Of a drifted object, they have
    only the fields that differ. `doubts`: the values that a limit of the server may explain.
    """

    kind: Kind
    label: str
    stream: str
    consumer: str
    before: Json
    after: Json
    doubts: frozenset[Doubt] = frozenset()


def differences(
    declared: DeclaredAccount, found: t.Mapping[str, FoundStream], line: Line, limits: Limits = NO_LIMITS
) -> list[Difference]:
    """All differences, sorted by stream. `line`: of the server that has, or had, the streams. Raises OptionsError."""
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
            result += _of_stream(entry, there, line, limits)
    return result


def _of_stream(entry: DeclaredStream, there: FoundStream, line: Line, limits: Limits) -> t.Iterator[Difference]:
    declared, bucket = entry.declared(normal_stream(there.config, line)), entry.kind is not None
    stream = compare_stream(entry.name, declared, there.config, line, limits, complete=entry.complete, bucket=bucket)
    if stream.changes or "" in there.unfinished:
        shown = shown_changes(entry, stream.changes) if stream.changes else _UNFINISHED
        yield Difference("drifted", entry.label, entry.name, "", shown["before"], shown["after"], stream.doubts)
    yield from _missing_consumers(entry, there.consumers)
    if entry.consumers is None:
        return
    for name, config in sorted(there.consumers.items()):
        label, one = consumer_label(entry, name), entry.consumers.get(name)
        if one is None:
            words = consumer_words(name, config, there.config.get("consumer_limits"))
            yield Difference("extra", label, entry.name, name, words, {})
            continue
        found = compare_consumer(stream.wanted, name, one.declared, config, limits, complete=one.complete)
        if found.changes or name in there.unfinished:
            shown = difference(found.changes) if found.changes else _UNFINISHED
            yield Difference("drifted", label, entry.name, name, shown["before"], shown["after"], found.doubts)


def _missing_consumers(entry: DeclaredStream, there: t.Mapping[str, Json]) -> t.Iterator[Difference]:
    for name, one in sorted((entry.consumers or {}).items()):
        if name not in there:
            words = consumer_words(name, one.declared, None)
            yield Difference("missing", consumer_label(entry, name), entry.name, name, {}, words)


def consumer_label(entry: DeclaredStream, name: str) -> str:
    """What people call a consumer."""
    return f"consumer {entry.name} > {name}"


def shown_changes(entry: DeclaredStream, differing: t.Sequence[Change]) -> Json:
    """`before` and `after` in the words of the declaration: for a bucket, those are the options of buckets."""
    if entry.kind is None:
        return difference(differing)
    return difference(bucket_changes(entry.kind, str(entry.given["bucket"]), differing))
