# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds mirrors and sourcing streams that are ahead of their origin, because the origin was set back by a restore.

Messages that a mirror copied since its backup do not count as a difference while its origin has them too. If this run
or an earlier one restored the origin, the origin has fewer messages than the copy, or others.
"""

from __future__ import annotations

import typing as t

from ..._base.notes import Note
from ..._base.text import sequences
from ..._base.times import parse_ns
from ..._nats.api import JetStream
from ..._nats.model import Json, StoredMessage, StreamInfo, is_local
from ..._repository.errors import RestoreError
from ..._repository.manifest import source_key
from ..._snapshot.sources import parse_source
from .followers import Target, last_copied_live, reads_here
from .sources import entries

# How many sequences after the backup's last one to compare.
_LOOK = 16
# Nanoseconds. Clocks of servers differ, so a copy can look older than its origin.
_SKEW = 1_000_000_000


async def origin_differences(
    js: JetStream, info: StreamInfo, last: int, gone_back: t.Mapping[str, int]
) -> tuple[list[str], list[Note]]:
    """Compare a stream that copied messages after `last` with its origins. Returns differences and warnings.

    `gone_back`: the last sequence of each origin that this run restores.
    """
    differences: list[str] = []
    notes: list[Note] = []
    mirror = info.config.get("mirror")
    for entry in entries(info.config):
        name = str(entry.get("name", ""))
        if name == info.name:
            continue
        if not is_local(entry, js.own_domain):
            notes.append(
                Note(
                    "not_compared",
                    f"stream {info.name}: cannot determine whether origin stream {name} was also restored, because it "
                    f"is in another account or domain. If it was, delete {info.name} and run again.",
                    cause="origin_elsewhere",
                    stream=info.name,
                    origin=name,
                )
            )
            continue
        look = _mirror if mirror else _source
        text = await look(js, info, last, entry, gone_back.get(name))
        differences += [text] if text else []
    return differences, notes


def notes_on_lead(js: JetStream, info: StreamInfo, last: int, gone_back: t.Mapping[str, int]) -> list[Note]:
    """A warning if a mirror was restored up to `last`, and its restored origin ends before that.

    Their backups are of different moments, or the origin's lacks messages that came and went between two increments.
    """
    mirror = info.config.get("mirror") or {}
    end = gone_back.get(str(mirror.get("name")), last)
    if end >= last or not is_local(mirror, js.own_domain):
        return []
    text = (
        f"stream {info.name}: the backup mirrors {mirror['name']} up to sequence {last}, but the restored "
        f"{mirror['name']} ends at sequence {end}. The mirror will miss new messages up to sequence {last}. "
        f"Restore it with until: {end} and on_conflict: replace, or delete and recreate it."
    )
    return [
        Note(
            "origin_went_back",
            text,
            cause="backup_ahead",
            stream=info.name,
            origin=mirror["name"],
            sequences=(end + 1, last),
        )
    ]


def require_no_rewind(js: JetStream, target: Target, name: str, last: int) -> None:
    """Raise RestoreError if the return of a lost origin, up to sequence `last`, destroys messages of its mirror."""
    for api, streams in {"": target.streams.items, **target.hubs}.items():
        for info in streams:
            mirror = info.config.get("mirror") or {}
            ahead = mirror.get("name") == name and reads_here(js, mirror, api) and info.last_seq > last
            if ahead and js.line_of(info).rewinds(info.config):
                raise RestoreError(
                    f"Cannot restore stream {name}: its mirror {info.name}{f' at {api}' if api else ''} has the only "
                    f"copy of {sequences([(last + 1, info.last_seq)])}, and nats-server {js.line_of(info)} would roll "
                    f"the mirror back. Nothing was changed. Back up {info.name}, and restore that backup as {name}. "
                    "Or delete the mirror to give these messages up.",
                    error="would_lose_messages",
                )


def _ahead(name: str, end: int, copied: int) -> str:
    return f"origin {name}: ends at sequence {end}, but the stream has copied it up to sequence {copied}"


async def _compare_ends(js: JetStream, name: str, copied: int, end: int | None) -> str | None:
    """The difference if an origin ends before `copied`; empty if there is none; `None` to compare messages."""
    if end is None:
        origin = await js.find_stream(name)
        if origin is None:
            return ""
        end = origin.last_seq
        if copied <= end:
            return None
    return _ahead(name, end, copied) if copied > end else ""


async def _mirror(js: JetStream, info: StreamInfo, last: int, entry: Json, end: int | None) -> str:
    name, upper = str(entry.get("name", "")), info.state.last_seq
    known = await _compare_ends(js, name, upper, end)
    if known is not None:
        return known
    for sequence in dict.fromkeys((*range(last + 1, min(upper, last + _LOOK) + 1), upper)):
        copy = await js.message(info.name, sequence, payload=False)
        if copy is None:
            continue
        original = await js.message(name, sequence, payload=False)
        if original is not None and parse_ns(original.time) != parse_ns(copy.time):
            return (
                f"origin {name}: message {sequence} differs, so the origin was restored after that message was mirrored"
            )
    return ""


async def _source(js: JetStream, info: StreamInfo, last: int, entry: Json, end: int | None) -> str:
    name, key = str(entry.get("name", "")), source_key(entry)
    copied, _complete = await last_copied_live(js, info, {key})
    if key not in copied:
        return ""
    known = await _compare_ends(js, name, copied[key].sequence, end)
    if known is not None:
        return known
    for sequence in range(last + 1, min(info.state.last_seq, last + _LOOK) + 1):
        copy = await js.message(info.name, sequence)
        parsed = parse_source(copy.headers) if copy else None
        if copy is None or parsed is None or parsed[0] != key:
            continue
        original = await js.message(name, parsed[1].sequence)
        if original is not None and _another(copy, original):
            return (
                f"origin {name}: message {parsed[1].sequence} differs, so the origin was restored after that "
                "message was sourced"
            )
    return ""


def _another(copy: StoredMessage, original: StoredMessage) -> bool:
    """Whether a sourced message cannot be a copy of `original`: it has other data, or is older."""
    return copy.data != original.data or parse_ns(original.time) > parse_ns(copy.time) + _SKEW
