# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The configurations of an origin that stores and delivers nothing, and the way back. Pure functions.

A fence gives the stream a subject of its own, to which nobody publishes. What it had is noted in its metadata. So any
later run can lift the fence, and knows the subjects for the promotion.
"""

from __future__ import annotations

import typing as t

from .model import NO_ROOM, Json
from .subjects import Fence

#: Metadata of a fenced stream: the fields that the fence took away, as JSON.
FENCED = "natsops.fenced"
_FENCE = Fence(FENCED, "$NATSOPS.FENCED")
_TAKEN = {"subjects": list, "sources": list, "max_msg_size": int, "duplicate_window": int}
# With these, timers of the server store messages. No update turns schedules off, but their messages can be too large.
_TIMERS = ("allow_msg_schedules", "subject_delete_marker_ttl")
# A fence moves the end of a consumer's pause by so many years. So the consumer itself says how it was before.
_YEARS = 6000
_NO_PAUSE = "1970-01-01T00:00:00Z"


def takes_messages(config: Json) -> bool:
    """Whether new messages can come into a stream: from publishers, its sources, or its schedules.

    A mirror gets only what its origin has, and a sealed stream nothing.
    """
    if config.get("mirror") or config.get("sealed"):
        return False
    return not is_fenced(config) or _timers_store(config)


def is_fenced(config: Json) -> bool:
    """Whether a fence keeps the messages out, because another site has taken over or is about to."""
    return config.get("subjects") == _FENCE.subjects(config["name"]) and not config.get("sources")


def fills_itself(config: Json) -> bool:
    """Whether messages come into a stream without a publisher."""
    return takes_messages(config) and (bool(config.get("sources")) or _timers_store(config))


def _timers_store(config: Json) -> bool:
    return any(map(config.get, _TIMERS)) and config.get("max_msg_size") != NO_ROOM


def held_config(config: Json) -> Json:
    """The configuration of the same stream that only keeps publishers out."""
    subjects = _FENCE.subjects(config["name"])
    if not takes_messages(config) or config.get("subjects") == subjects:
        return config
    return _noted({**config, "subjects": subjects}, {"subjects": config.get("subjects") or []})


def fenced_config(config: Json, positions: t.Mapping[str, int] | None = None) -> Json:
    """The configuration of the same stream behind a fence. `positions`: how far it has copied its sources."""
    if not takes_messages(config):
        return config
    config = held_config(config)
    if config.get("sources"):
        rest = {name: value for name, value in config.items() if name != "sources"}
        # Without sources, the server gives the stream its usual window.
        taken = {"sources": config["sources"], "duplicate_window": int(config.get("duplicate_window") or 0)}
        config = _noted(rest, {**taken, "positions": dict(positions or {})})
    if _timers_store(config):
        config = _noted({**config, "max_msg_size": NO_ROOM}, {"max_msg_size": int(config.get("max_msg_size") or -1)})
    return config


def unfenced_config(config: Json) -> Json:
    """The configuration that the stream had before its fence. Without a fence it stays as it is."""
    note = _note(config)
    if note is None:
        return config
    kept = {name: value for name, value in config.items() if name == "metadata" or name not in ("subjects", *note)}
    return _FENCE.lift(kept, **{name: note[name] for name in _TAKEN if note.get(name)})


def noted_positions(config: Json) -> dict[str, int]:
    """How far a fenced stream had copied its sources, by their keys."""
    positions = (_note(config) or {}).get("positions")
    return {key: seq for key, seq in positions.items() if isinstance(seq, int)} if isinstance(positions, dict) else {}


def _note(config: Json) -> Json | None:
    note = _FENCE.note(config)
    if isinstance(note, dict) and all(isinstance(note[name], kind) for name, kind in _TAKEN.items() if name in note):
        return note
    return None


def _noted(config: Json, taken: Json) -> Json:
    """The configuration with a note of what was taken away. What an earlier fence has noted stays."""
    return _FENCE.noted(config, {**taken, **(_note(config) or {})})


def fence_pause(consumer: Json) -> str:
    """Until when a fence has to pause a consumer with this configuration; empty if it is paused for good already."""
    until = max(str(consumer.get("pause_until") or ""), _NO_PAUSE)
    return f"{int(until[:4]) + _YEARS}{until[4:]}" if until < "3000" else ""


def unfenced_consumer(consumer: Json) -> Json:
    """The configuration that a consumer had before the fence. Without a fence it stays as it is."""
    until = str(consumer.get("pause_until") or "")
    if not "7970" <= until < "9000":
        return consumer
    until = f"{int(until[:4]) - _YEARS}{until[4:]}"
    rest = {name: value for name, value in consumer.items() if name != "pause_until"}
    return rest if until == _NO_PAUSE else {**rest, "pause_until": until}
