# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Pins: a file C(<set>.pin) beside a set keeps it, whatever the retention rules say, until the pin ends."""

from __future__ import annotations

import contextlib
import dataclasses
import datetime
import json
import os

from ..._files.reading import SIDE_FILE, read_bytes
from ..._files.writing import replace_file
from ..._shape.versions import stamped
from ..._text.times import now as current_time
from .. import file_formats
from ..directory import os_errors
from .sets import BackupSet, parse_moment


@dataclasses.dataclass(frozen=True)
class Pin:
    """Why a set is kept. C(at) and C(until) are RFC 3339; an empty C(until) means for ever."""

    reason: str
    until: str
    at: str

    def holds(self, now: datetime.datetime) -> bool:
        """Whether the pin has not ended."""
        return not self.until or parse_moment(self.until) > now

    @property
    def text(self) -> str:
        """The pin in words."""
        return f"pinned{f' until {self.until}' if self.until else ''}: {self.reason}"


def pin_path(path: str) -> str:
    """The pin's file for the set in the directory C(path)."""
    return f"{path}.pin"


def pin_of(one: BackupSet) -> Pin | None:
    """The pin of a set, C(None) without one. A pin that cannot be read holds for ever: somebody wanted the set.

    Raises NewerVersionError.
    """
    path = pin_path(one.path)
    try:
        return Pin(**file_formats.read_note(read_bytes(path, SIDE_FILE), file_formats.PIN, path))
    except FileNotFoundError:
        return None
    except (OSError, ValueError):
        return Pin("its pin file cannot be read", "", "")


def pin(one: BackupSet, reason: str, until: str) -> None:
    """Pin a set. Raises PathError."""
    made = Pin(reason, until, current_time())
    with os_errors(one.path):
        replace_file(pin_path(one.path), json.dumps(stamped(dataclasses.asdict(made))).encode() + b"\n")


def unpin(path: str) -> None:
    """Remove the pin of the set in the directory C(path), if it has one."""
    with os_errors(path), contextlib.suppress(FileNotFoundError):
        os.unlink(pin_path(path))
