# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Recognizes what a running or interrupted restore has in a stream's configuration. Pure functions."""

from __future__ import annotations

from .._base.paths import is_probe
from .metadata import MARKER, MERGED, has_note, without_note
from .model import Json
from .subjects import Fence

#: Keeps publishers out of a stream whose only replica was lost, until it is restored.
HOLD = Fence("natsops.held", "$NATSOPS.HELD")
#: Keeps publishers out between the safety backup of a stream and its deletion.
REPLACING = Fence("natsops.replacing", HOLD.prefix)
#: Beside that fence: the name of the backup set that is being merged, and since when.
MERGING_SET = "natsops.merging_set"
#: Metadata of a reservation: the name of the stream that it is for.
RESERVED = "natsops.reserved"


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


def open_config(config: Json) -> Json:
    """The configuration without that fence and without a hold, as a backup stores it."""
    subjects = HOLD.note(config)
    return HOLD.lift(config, subjects=subjects) if isinstance(subjects, list) else unfenced(config)


def accepts_publishers(config: Json) -> bool:
    """Whether applications can publish to a stream: it has subjects other than that of a fence, and is not sealed."""
    return not config.get("sealed") and any(not one.startswith("$NATSOPS.") for one in config.get("subjects") or ())


def application_config(config: Json) -> Json:
    """`unfenced`, and without the merge note of earlier releases. Their backups can have both."""
    return unfenced(without_note(config, MERGED) if has_note(config, MERGED) else config)


def being_restored(config: Json) -> str:
    """The name of the stream whose restore is unfinished, according to this configuration; empty if there is none."""
    name = str(config.get("name") or "")
    if is_probe(name):
        return str((config.get("metadata") or {}).get(RESERVED) or "")
    return name if has_note(config, MARKER) or has_note(config, REPLACING.key) else ""
