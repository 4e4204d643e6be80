# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A note beside the backups of an old stream: what a comparison found before the stream was deleted.

If the run is killed after the deletion, the next one has nothing to compare. It reports from this note.
"""

from __future__ import annotations

import dataclasses
import json
import os

from ..._files import writing
from ..._files.reading import SIDE_FILE, read_bytes
from ..._repository.directory import os_errors
from ..._repository.file_formats import read_note
from ..._repository.safety_place import SafetyPlace
from ..._shape import schema as s
from ..._shape.versions import stamped
from ..._site.records import Promotion

_NAME = "compared.json"
_SHAPE = s.record({"promoted": s.moment, "backup": s.name, "common_seq": s.count, "diverged": s.count})


@dataclasses.dataclass(frozen=True)
class Saved:
    """The backup of an old stream. It has C(diverged) messages of its own behind C(common_seq)."""

    path: str
    common_seq: int
    diverged: int


def note_saved(place: SafetyPlace, promotion: Promotion, saved: Saved) -> None:
    """Write the note. Raises PathError, and NewerVersionError if a newer one is there."""
    noted_saved(place, promotion)
    content = {
        "promoted": promotion.at,
        "backup": os.path.basename(saved.path),
        "common_seq": saved.common_seq,
        "diverged": saved.diverged,
    }
    text = json.dumps(stamped(content), indent=1).encode()
    with os_errors(place.directory):
        writing.replace_file(os.path.join(place.directory, _NAME), text + b"\n")


def noted_saved(place: SafetyPlace, promotion: Promotion) -> Saved | None:
    """What a run has saved after this promotion; C(None) without such a note, or without its backup."""
    file = os.path.join(place.directory, _NAME)
    try:
        content = read_note(read_bytes(file, SIDE_FILE), _SHAPE, file)
    except (OSError, ValueError):
        return None
    path = os.path.join(place.directory, content["backup"])
    if content["promoted"] != promotion.at or path not in place.paths():
        return None
    return Saved(path, content["common_seq"], content["diverged"])
