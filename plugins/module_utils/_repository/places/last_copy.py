# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Remembers the newest set at a place, in the account's directory. It says how far behind a place is that is away."""

from __future__ import annotations

import contextlib
import glob
import hashlib
import json
import os

from ..._files.reading import SMALL, read_bytes
from ..._files.writing import replace_file
from ..sets.sets import is_set_name


def _note(path: str, place: str) -> str:
    return os.path.join(path, f".copied-{hashlib.sha256(place.encode()).hexdigest()[:16]}")


def newest_copy(path: str, place: str) -> str:
    """The newest set that was at C(place) when it last answered; empty if there was none."""
    try:
        found = str(json.loads(read_bytes(_note(path, place), SMALL))["newest"])
    except (OSError, ValueError, KeyError, TypeError):
        return ""
    return found if is_set_name(found) else ""


def copies_of(path: str) -> dict[str, str]:
    """The places with copies of an account's directory, each with its newest set."""
    found = {}
    for note in sorted(glob.glob(os.path.join(glob.escape(path), ".copied-*"))):
        with contextlib.suppress(OSError, ValueError, KeyError, TypeError):
            about = json.loads(read_bytes(note, SMALL))
            found[str(about["place"])] = str(about["newest"])
    return found


def remember_newest(path: str, place: str, newest: str) -> None:
    """Note the newest set at C(place). Only a report needs the note, so it may fail."""
    if newest and newest_copy(path, place) != newest:
        with contextlib.suppress(OSError):
            replace_file(_note(path, place), json.dumps({"place": place, "newest": newest}).encode() + b"\n")
