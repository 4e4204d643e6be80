# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Remembers what was copied to a place, in the account's directory. So a run knows it while the place is away."""

from __future__ import annotations

import contextlib
import dataclasses
import hashlib
import json
import os
import typing as t

from ..._base import shapes as s
from ..._base.files import SIDE_FILE, read_optional, replace_file
from ..._base.lookup import entries
from ..._base.shapes import stamped
from .. import formats
from ..local.sets import is_set_name

_LISTS = ("pinned", "needed", "sending", "lost")
_NOTE = s.record({"place": s.text, "newest": s.text}, {**dict.fromkeys(_LISTS, s.listed(s.text)), "retired": s.flag})


@dataclasses.dataclass(frozen=True)
class LastCopy:
    """`newest`: the newest set that was at the place when it last answered; empty if there was none.

    `pinned`, `needed`: the sets that this directory has noted as such. `sending`: its sets that a run
    may have put there before it failed. `lost`: `<set>/<stream>` for what only sets of an earlier host have.
    `retired`: the place was taken out of the list, so nobody waits for copies there.
    """

    place: str = ""
    newest: str = ""
    pinned: t.Sequence[str] = ()
    needed: t.Sequence[str] = ()
    sending: t.Sequence[str] = ()
    lost: t.Sequence[str] = ()
    retired: bool = False


def _note(path: str, place: str) -> str:
    return os.path.join(path, f".copied-{hashlib.sha256(place.encode()).hexdigest()[:16]}")


def _read(note: str) -> LastCopy:
    try:
        body = formats.read_note(read_optional(note, SIDE_FILE), _NOTE, note)
    except ValueError:
        return LastCopy()
    newest = body["newest"] if is_set_name(body["newest"]) else ""
    pinned, needed, sending, lost = (tuple(body.get(name) or ()) for name in _LISTS)
    return LastCopy(body["place"], newest, pinned, needed, sending, lost, bool(body.get("retired")))


def last_copy(path: str, place: str) -> LastCopy:
    """What the directory `path` remembers of a place."""
    return _read(_note(path, place))


def newest_copy(path: str, place: str) -> str:
    """The newest set that was at `place` when it last answered; empty if there was none."""
    return last_copy(path, place).newest


def notes_of(path: str) -> list[LastCopy]:
    """What an account's directory remembers of each place with copies of it."""
    notes = (_read(entry.path) for entry in entries(path) if entry.name.startswith(".copied-"))
    return [one for one in notes if one.newest]


def list_places(path: str, places: t.Container[str]) -> None:
    """Retire all other places. The rest of their notes stays, so that each can come back into the list."""
    for one in notes_of(path):
        _change(path, one.place, {"retired": one.place not in places})


def remember(path: str, place: str, **names: t.Iterable[str]) -> None:
    """Change lists of `LastCopy`."""
    _change(path, place, {field: tuple(sorted(set(listed))) for field, listed in names.items()})


def remember_newest(path: str, place: str, newest: str) -> None:
    """Note the newest set at `place`."""
    if newest:
        _change(path, place, {"newest": newest, "retired": False})


def _change(path: str, place: str, fields: t.Mapping[str, t.Any]) -> None:
    """It may fail: backups on a disk that is full, or only readable, must still get their copies."""
    before = last_copy(path, place)
    after = dataclasses.replace(before, **fields)
    if after != before:
        content = json.dumps(stamped({**dataclasses.asdict(after), "place": place})).encode() + b"\n"
        with contextlib.suppress(OSError):
            replace_file(_note(path, place), content)
