# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Recognizes and strips the temporary changes that this collection makes to configurations. Pure functions."""

from __future__ import annotations

import typing as t

from .._base.notes import Note
from .._base.paths import is_probe
from .fence import FENCED, unfenced_config, unfenced_consumer
from .metadata import MARKER, SETTLING, has_note, without_note
from .model import Json
from .own_subjects import spellings
from .subjects import Fence

#: Keeps publishers out of a stream whose only replica was lost, until it is restored.
HOLD = Fence("natsops.held", "$NATSOPS.HELD")
#: Beside that fence: the sources that it has suspended.
HELD_SOURCES = Fence("natsops.held_sources", HOLD.prefix)
#: Keeps publishers out between the safety backup of a stream and its deletion.
REPLACING = Fence("natsops.replacing", HOLD.prefix)
#: Beside that fence: the name of the backup set that is being merged, and since when.
MERGING_SET = "natsops.merging_set"
#: In the copy of a store that is being salvaged: keeps the private server's own messages out of a stream.
SALVAGING = Fence("natsops.salvaging", HOLD.prefix)
#: Metadata of a reservation: the name of the stream that it is for. With `FENCED`, it belongs to a site fence.
RESERVED = "natsops.reserved"
#: While an evacuation adds a replica: the number that the stream or consumer had before.
REPLICAS = "natsops.replicas"
_MARKERS = (MARKER, SETTLING, REPLICAS)
#: What each fence means for a backup.
FENCES = {
    "site": "Another site had taken over, and may have newer messages. Keep only one site active.",
    "consumers": "A site fence still paused its consumers. Another site may have newer messages.",
    "hold": "It was on hold for jetstream_account_recover.",
    "replacement": "A merge or replacement was running or had been interrupted. Rerun an interrupted one.",
    "restore": "Its restore was unfinished, so messages can be missing. Check its subjects and limits.",
}


def with_own_subjects(config: Json) -> Json | None:
    """The configuration with its own subjects, or `None` if no replacement took them away."""
    subjects = REPLACING.note(config)
    return REPLACING.lift(without_note(config, MERGING_SET), subjects=subjects) if isinstance(subjects, list) else None


def merging_set(config: Json) -> tuple[str, str]:
    """The two parts of `MERGING_SET`; empty without it."""
    name, _space, since = str((config.get("metadata") or {}).get(MERGING_SET) or "").partition(" ")
    return name, since


def unfenced(config: Json) -> Json:
    """The configuration without the fence of a replacement, if it has one."""
    return with_own_subjects(config) or config


def without_hold(config: Json, subjects: list[str]) -> Json:
    """The configuration of a held stream with its own subjects and sources."""
    if isinstance(taken := HELD_SOURCES.note(config), dict):
        config = HELD_SOURCES.lift({**config, **taken})
    return HOLD.lift(config, subjects=subjects)


def accepts_publishers(config: Json) -> bool:
    """Whether applications can publish to a stream: it has subjects other than that of a fence, and is not sealed."""
    return not config.get("sealed") and any(not spellings(one) for one in config.get("subjects") or ())


def application_config(config: Json) -> Json:
    """A stream's configuration without our temporary changes. Backups store it, and restores apply it.

    The relaxed limits of an unfinished restore are not recorded in the stream, so such a stream is not backed up.
    """
    if not isinstance(config.get("metadata"), dict):
        return config
    # In the reverse of the order in which they can pile up.
    if isinstance(subjects := SALVAGING.note(config), list):
        config = SALVAGING.lift(config, subjects=subjects)
    config = unfenced(config)
    if isinstance(subjects := HOLD.note(config), list):
        config = without_hold(config, subjects)
    return _without_markers(unfenced_config(config))


def application_consumer(config: Json) -> Json:
    """The same for a consumer. A pause that the application has set stays."""
    return _without_markers(unfenced_consumer(config))


def _without_markers(config: Json) -> Json:
    notes = config.get("metadata")
    if not isinstance(notes, dict) or notes.keys().isdisjoint(_MARKERS):
        return config
    replicas = {"num_replicas": int(notes[REPLICAS])} if notes.get(REPLICAS) in tuple("12345") else {}
    return {**config, **replicas, "metadata": {key: text for key, text in notes.items() if key not in _MARKERS}}


def temporary_changes(config: Json) -> Json:
    """The fields that `application_config` changes. As the option `config`, they make a restore keep a fence."""
    own = application_config(config)
    return {key: config.get(key) for key in {*config, *own} if config.get(key) != own.get(key)}


def fence_of(config: Json, consumers: t.Iterable[Json] = ()) -> str:
    """Which of our fences a stream has, as a key of `FENCES`; empty without one."""
    for key, fence in ((MARKER, "restore"), (FENCED, "site"), (HOLD.key, "hold"), (REPLACING.key, "replacement")):
        if has_note(config, key):
            return fence
    return "consumers" if any(unfenced_consumer(one) is not one for one in consumers) else ""


def fence_notes(stream: str, fence: str) -> tuple[Note, ...]:
    """The warning of a backup of a fenced stream, and of its restore."""
    if fence not in FENCES:
        return ()
    text = f"stream {stream} was fenced at backup time, and is restored without the fence. {FENCES[fence]}"
    return (Note("stream_fenced", text, cause=fence, stream=stream),)


def being_restored(config: Json) -> str:
    """The name of the stream whose restore is unfinished, according to this configuration; empty if there is none."""
    name = str(config.get("name") or "")
    if is_probe(name):
        return "" if has_note(config, FENCED) else str((config.get("metadata") or {}).get(RESERVED) or "")
    return name if has_note(config, MARKER) or has_note(config, REPLACING.key) else ""
