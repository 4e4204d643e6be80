# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Holds one declared stream or consumer against the live one. Diff, check mode and apply all ask here. Pure functions.

A limit of the server or the account lowers some defaults. No answer of the API shows a server's limits, so a comparison
names its doubts. The caller asks the server about them, and compares again.
"""

from __future__ import annotations

import dataclasses
import typing as t

from .._base.notes import Note
from .._nats.fields import CONSUMER_FIELDS, STREAM_FIELDS, Field
from .._nats.metadata import NOTES
from .._nats.model import Json
from .._nats.normal import ACK_PENDING, Change, as_declared, changes, normal_consumer, normal_stream
from .._nats.release_lines import Line
from .declaration import wanted_consumer, wanted_stream

#: An empty value of these fields asks for the server's default.
_FILLED = ("subjects", "duplicate_window", "ack_wait", "max_ack_pending", "max_waiting", "priority_timeout")
#: These only get another form.
_REWRITTEN = ("pause_until", "republish", "sources")


class Doubt(t.NamedTuple):
    """A value that nobody declared, and that a limit may explain. `stream` is empty for `duplicate_window`."""

    stream: str
    field: str
    value: int


class Limits(t.NamedTuple):
    """`window`: the longest `duplicate_window`, 0 if unknown. `reached`: the doubts whose values are limits."""

    window: int = 0
    reached: frozenset[Doubt] = frozenset()


NO_LIMITS = Limits()


@dataclasses.dataclass(frozen=True)
class Comparison:
    """`wanted`: the normal form with its name. `changes` is empty for a new object.

    `left`: fields that the server fills in. `replaced`: a warning for each declared value that it does not keep.
    """

    wanted: Json
    changes: tuple[Change, ...]
    doubts: frozenset[Doubt] = frozenset()
    left: frozenset[str] = frozenset()
    replaced: tuple[Note, ...] = ()


def compare_stream(
    name: str, declared: Json, live: Json | None, line: Line, limits: Limits, *, complete: bool, bucket: bool = False
) -> Comparison:
    """`live`: its configuration now. `bucket`: `declared` follows from a bucket's options. Raises OptionsError."""
    now = normal_stream(live, line) if live is not None else None
    wanted = wanted_stream(name, declared, now, line, complete=complete)
    window, doubts = wanted["duplicate_window"], set()
    if (bucket or not declared.get("duplicate_window")) and window and window != (now or {}).get("duplicate_window"):
        doubts.add(Doubt("", "duplicate_window", 0))
        wanted["duplicate_window"] = min(window, limits.window or window)
    made = wanted
    if now and now["mirror"] and not now["mirror"].get("external") and wanted["mirror"]:
        made = {**wanted, "mirror_direct": now["mirror_direct"]}  # the server takes it from the origin
    replaced = () if bucket else _replaced(name, "", declared, made, STREAM_FIELDS)
    differing = changes(now, wanted, STREAM_FIELDS) if now is not None else ()
    return Comparison(wanted, tuple(differing), frozenset(doubts), replaced=replaced)


def compare_consumer(
    stream: Json, name: str, declared: Json, live: Json | None, limits: Limits, *, complete: bool
) -> Comparison:
    """The same for a consumer. `stream`: the configuration of its stream."""
    own = stream.get("consumer_limits") or {}
    now = normal_consumer(live, own) if live is not None else None
    wanted = wanted_consumer(name, declared, now, complete=complete, limits=own)
    left, doubts = set(), set()
    if wanted["max_ack_pending"] == ACK_PENDING and not (declared.get("max_ack_pending") or own.get("max_ack_pending")):
        left.add("max_ack_pending")
    if not wanted["max_batch"] and not wanted["deliver_subject"]:
        left.add("max_batch")
    for field in left if now is not None else ():
        doubt = Doubt(str(stream["name"]), field, (now or {})[field])
        if doubt.value > 0 and (not wanted[field] or doubt.value < wanted[field]):
            doubts.add(doubt)
            wanted[field] = doubt.value if doubt in limits.reached else wanted[field]
    replaced = _replaced(stream["name"], name, declared, wanted, CONSUMER_FIELDS)
    differing = changes(now, wanted, CONSUMER_FIELDS) if now is not None else ()
    return Comparison(wanted, tuple(differing), frozenset(doubts), frozenset(left), replaced)


def _replaced(stream: str, consumer: str, declared: Json, made: Json, fields: t.Sequence[Field]) -> tuple[Note, ...]:
    """The warnings about declared values that the server replaces without a word."""
    what = f"consumer {stream} > {consumer}" if consumer else f"stream {stream}"
    known, found = {field.name: field for field in fields}, []
    for name, value in as_declared(declared, fields).items():
        if value != made[name] and name not in _REWRITTEN and (value or name not in _FILLED):
            given, kept = known[name].shown(value), known[name].shown(made[name])
            text = (
                f"{what}: the server stores {name} as {kept!r} instead of {given!r}, because of other fields or limits."
            )
            text += f" Omit {name}, or declare the server's value."
            found.append(Note("declaration_ignored", text, cause="value_replaced", stream=stream, consumer=consumer))
    for label in sorted(one for one in declared.get("metadata") or () if one.startswith(NOTES)):
        text = f"{what}: metadata key {label} is reserved and was ignored. Choose another key."
        found.append(Note("declaration_ignored", text, cause="metadata_reserved", stream=stream, consumer=consumer))
    return tuple(found)
