# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Says which directory a stream's backup has, and refuses streams that cannot have one."""

from __future__ import annotations

import os
import typing as t

from ..._base.files import is_temporary
from ..._base.paths import NameRefusedError, alike, child, tells_case, wrong_in_name
from ..._nats.model import Listing, StreamInfo
from ..errors import BackupError, PathError
from ..results import StreamResult, failed
from .directory import CHECKED, DRILLED, MERGES, STREAM_FILES


def directory_of(directory: str, name: str) -> str:
    """The path of a stream's directory. Raises PathError if the stream's name cannot be a directory name."""
    try:
        return child(directory, name)
    except NameRefusedError as exc:
        raise PathError(
            f"Cannot create a directory for stream {name!r} in {directory}: its name "
            f"{wrong_in_name(name)}. Back it up to a directory of your choice with "
            "jetstream_stream_backup, or exclude it.",
            error="name_refused",
        ) from exc


def foreign_entries(path: str) -> list[str]:
    """Files in a stream's directory that do not belong to a backup. Leftovers of killed runs do not count."""
    notes = (CHECKED, DRILLED, MERGES)
    return sorted(
        entry
        for entry in os.listdir(path)
        if entry not in STREAM_FILES and not any(is_temporary(entry, note) for note in notes)
    )


def refused_names(directory: str, names: t.Iterable[str]) -> dict[str, StreamResult]:
    """Failures for the streams whose names cannot be directory names."""
    found = {}
    for name in names:
        try:
            directory_of(directory, name)
        except PathError as exc:
            found[name] = failed(name, "", exc)
    return found


def colliding_names(directory: str, names: t.Iterable[str], stage: str) -> dict[str, StreamResult]:
    """Failures for names that the file system of `stage` cannot tell apart; the first of them is kept."""
    twins = alike(names)
    if not twins or tells_case(stage):
        return {}
    return {
        name: failed(
            name,
            "",
            PathError(
                f"stream {name}: its directory name collides with that of stream {other} on the file system of "
                f"{directory}. Back it up to another directory with jetstream_stream_backup, or use another file "
                "system.",
                error="name_refused",
            ),
        )
        for name, other in twins.items()
    }


def unreachable_streams(listing: Listing[StreamInfo]) -> dict[str, BackupError]:
    """Errors for the streams that the server lists but cannot describe."""
    reasons = dict.fromkeys(listing.missing, "none of its servers responds")
    reasons.update({name: f"offline: {reason}" for name, reason in listing.offline.items()})
    return {
        name: BackupError(f"stream {name}: {reason}. Start its servers, then run again.", error="stream_unreachable")
        for name, reason in reasons.items()
    }
