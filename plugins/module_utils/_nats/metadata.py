# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What servers and this collection note in the metadata of streams and consumers. No declaration has these notes.

A consumer has a note if it was created again at its position with a deliver policy of its own, because the server could
not move it. The note has the declared deliver policy. So the next run finds the consumer as declared.
"""

from __future__ import annotations

import json
import typing as t

from .._base.times import parse_ns
from .model import Json

#: How the names of these labels begin.
NOTES = ("_nats.", "natsops.")
_OWN = "natsops."
#: In a consumer: its declared deliver policy, as JSON.
START = "natsops.start"
#: In a consumer: the name of another one. This consumer keeps its messages while it is created again.
STAND_IN = "natsops.stand_in"
#: In a stream or a consumer: its replicas were changed, and no run has seen them complete yet.
SETTLING = "natsops.settling"
#: In a stream: its last merge, as the words of `MergeNote`. Only earlier releases write it.
MERGED = "natsops.merged"
#: In a stream: a run is restoring it.
MARKER = "natsops.restore"
#: In a stream: it differed from its backup after a restore.
DIFFERED = "natsops.differed"
#: In a stream, while its origin is restored: the starts that its sources had before, as JSON.
STARTS = "natsops.starts"
#: With or without these notes, a stream or consumer is the same.
_INCIDENTAL = (MARKER, DIFFERED, MERGED, START, STARTS, SETTLING)
_FIELDS: dict[str, type] = {"deliver_policy": str, "opt_start_seq": int, "opt_start_time": str}


def with_notes(config: Json, live: Json) -> Json:
    """`config` with the notes of this collection that the `live` configuration has."""
    notes = {name: text for name, text in (live.get("metadata") or {}).items() if name.startswith(_OWN)}
    return {**config, "metadata": {**(config.get("metadata") or {}), **notes}} if notes else config


def notes_of_work(config: Json) -> dict[str, str]:
    """The notes of work that has changed a stream or consumer for a while, such as a fence or a hold."""
    labels = config.get("metadata") or {}
    return {name: text for name, text in labels.items() if name.startswith(_OWN) and name not in _INCIDENTAL}


def own_labels(config: Json) -> dict[str, str]:
    """The metadata that the application has set."""
    return {name: text for name, text in (config.get("metadata") or {}).items() if not name.startswith(NOTES)}


def without_note(config: Json, name: str) -> Json:
    """`config` without one note."""
    left = {key: text for key, text in (config.get("metadata") or {}).items() if key != name}
    return {**config, "metadata": left}


def with_note(config: Json, name: str, text: str = "yes") -> Json:
    """`config` with a note."""
    return {**config, "metadata": {**(config.get("metadata") or {}), name: text}}


def has_note(config: Json, name: str) -> bool:
    """Whether `config` has this note."""
    return name in (config.get("metadata") or {})


class MergeNote(t.NamedTuple):
    """When a stream was merged, in nanoseconds since 1970. `mark` names the backup and its part.

    `whole_ns`: all messages of that backup up to this time have returned; 0 if options or limits left some out.
    """

    time_ns: int = 0
    mark: str = ""
    whole_ns: int = 0


def last_merge(config: Json) -> MergeNote:
    """The note of a stream's last merge; an empty one if it has none, or if somebody changed it."""
    try:
        time, mark, whole = str((config.get("metadata") or {}).get(MERGED, "")).split()
        return MergeNote(parse_ns(time), mark, parse_ns(whole))
    except ValueError:
        return MergeNote()


def merged_at(config: Json) -> int:
    """The time of a stream's last merge; 0 without one."""
    return last_merge(config).time_ns


def closed_subjects(stream: str) -> list[str]:
    """The subjects of a new interest stream until it has its consumers. Nobody publishes to them."""
    return [f"$NATSOPS.NEW.{stream}"]


def is_stand_in(consumer: Json) -> bool:
    """Whether a consumer with this configuration only stands in for another one."""
    return STAND_IN in (consumer.get("metadata") or {})


def starting_at(config: Json, sequence: int) -> Json:
    """A consumer's configuration that starts at a sequence, with a note of its declared deliver policy."""
    return starting(config, deliver_policy="by_start_sequence", opt_start_seq=sequence)


def starting(config: Json, **start: t.Any) -> Json:
    """The same for any other deliver policy."""
    declared = {name: value for name, value in declared_start(config).items() if name in _FIELDS and value}
    others = {name: value for name, value in config.items() if name not in _FIELDS}
    metadata = {**(config.get("metadata") or {}), START: json.dumps(declared, sort_keys=True)}
    return {**others, **start, "metadata": metadata}


def declared_start(config: Json) -> Json:
    """`config` with the deliver policy that was declared. The reverse of `starting_at`."""
    note = _start((config.get("metadata") or {}).get(START))
    if note is None:
        return config
    return {**{name: value for name, value in config.items() if name not in _FIELDS}, **note}


def live_start(wanted: Json, live: Json) -> Json:
    """`wanted` with the deliver policy that the live consumer has. An update cannot change it."""
    if declared_start(live) is live:
        return wanted
    kept = {name: live[name] for name in _FIELDS if name in live}
    return {**{name: value for name, value in wanted.items() if name not in _FIELDS}, **kept}


def _start(note: t.Any) -> Json | None:
    """The content of a note, `None` if somebody else changed it."""
    try:
        found = json.loads(note) if isinstance(note, str) and len(note) < 1000 else None
    except ValueError:
        return None
    if not isinstance(found, dict):
        return None
    kept = {name: found[name] for name in _FIELDS if name in found}
    return kept if all(isinstance(value, _FIELDS[name]) for name, value in kept.items()) else None
