# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Describes a whole repository for its report page: accounts, sets, and every backup of each stream. Reads only."""

from __future__ import annotations

import os
import typing as t

from ..._base import lookup
from ..._base.files import UnreadableError
from ..._base.lookup import entries, subdirectories
from ..._base.paths import account_of, wrong_in_name
from ..._nats.model import Json
from ..errors import InvalidBackupError
from ..local.directory import CHECKED, DATA_V1, DATA_V2, DRILLED, TAILS
from ..local.set_file import Member, SetFile, load
from ..local.sets import BackupSet, newest, sets_of
from ..local.vanished import vanished_json
from .backup import survey
from .summary import damaged, describe, describe_set, totals
from .suspect import DAMAGE

#: The set's name for an account directory without sets.
PLAIN = ""
#: Newest sets whose backups are listed one by one, a column of the page for each. Of older ones, only damage is.
LISTED = 14
# With thousands of streams, fewer sets are listed. No browser shows a page with more cells well.
_MOST_CELLS = 20_000


class Overview:
    """Looks at accounts. Reads each backup once, even if many sets share it. `sizes`: bytes of the data files."""

    def __init__(self, accounts: int = 1) -> None:
        self._most = _MOST_CELLS // max(accounts, 1)
        self._counted: set[tuple[int, int]] = set()
        self._described: dict[tuple[int, ...], Json] = {}
        self.sizes: list[int] = []

    def with_sets(self, directory: str) -> Json:
        """An account with sets."""
        sets = sets_of(directory)
        first = newest(sets)
        columns = min(LISTED, max(self._most // max(len(first.streams) if first else 0, 1), 1))
        recent = {one.name for one in (*sets[-columns:], *((first,) if first else ()))}
        rows: dict[str, dict[str, Json]] = {}
        earlier: dict[str, t.Any] = {}
        cells, listed = [], []
        older: dict[t.Any, tuple[t.Any, Json]] = {}
        found: dict[str, Json] = {}
        for number, one in enumerate(sets):
            members, there = dict(one.streams.items()), _directories(one.path)
            # A backup that many old sets share is looked at in the first and the last of them.
            skimmed = number and one.unread and one.name not in recent
            shared = _shared(sets[number - 1], members, sets[number + 1]) if skimmed else set()
            found = {
                name: {**found[name], "current_at": members[name].current_at}
                for name in shared.intersection(there, found)
                if not damaged(found[name])
            }
            for name in sorted({*members, *there}.difference(found)):
                found[name] = cell = self._cell(_place(one.path, name), members.get(name), one.about)
                key = cell.pop("key")
                if cell["status"] == "new" and key is not None and earlier.get(name) == key:
                    cell["status"] = "same"
                earlier[name] = key
                row = rows.setdefault(name, {})
                if one.name in recent or damaged(cell):
                    row[one.name] = cell
                    cells.append((key, cell))
                else:
                    # Only for its notes, which hold for newer sets with the same file.
                    older[key, str(cell.get("verified")), str(cell.get("drill"))] = (key, cell)
            listed.append({**describe_set(one, one is first), **totals(list(found.values()))})
        self._share([*older.values(), *cells])
        about = first.about if first else None
        account = (about.account_name or about.account) if about else ""
        described = describe_account(directory, account, listed, rows, first.name if first else PLAIN)
        described["account_id"] = about.account if about else ""
        return {**described, "columns": columns, "vanished": vanished_json(about.vanished if about else {})}

    def plain(self, directory: str) -> Json:
        """An account directory without sets: the streams are directly in it."""
        trouble = ""
        try:
            about = load(directory)
        except InvalidBackupError as exc:
            about, trouble = None, exc.message
        members = about.streams if about else {}
        rows: dict[str, dict[str, Json]] = {}
        for name in sorted({*members, *_directories(directory)}):
            cell = self._cell(_place(directory, name), members.get(name), about)
            self._share([(cell.pop("key"), cell)])
            rows[name] = {PLAIN: cell}
        only = describe_set(BackupSet(PLAIN, directory, about, trouble), True) if about or trouble else None
        accounts = {cell[PLAIN].get("account") for cell in rows.values()} - {None, ""}
        account = about.account if about else str(accounts.pop()) if len(accounts) == 1 else ""
        return describe_account(directory, account, [only] if only else [], rows, PLAIN)

    def _cell(self, path: str, member: Member | None, about: SetFile | None) -> Json:
        key, found = self._look(path) if path else (None, {})
        return {"key": key, **as_member(found, member, about)}

    def _look(self, path: str) -> tuple[tuple[int, int] | None, Json]:
        """Device and inode of the data file, and a description; `None` and an empty one if there is no backup."""
        try:
            inodes = {entry.name: entry.inode() for entry in entries(path)}
            # The last increment is new in each set. The backup before it is shared.
            data = (name for name in (*reversed(TAILS), DATA_V2, DATA_V1) if name in inodes)
            found = next(filter(None, (lookup.status(os.path.join(path, name)) for name in data)), None)
        except UnreadableError:
            return None, describe(survey(path, "none"))
        if found is None:
            return None, describe(survey(path, "none")) if inodes else {}
        key = (found.st_dev, found.st_ino)
        # Sets share the notes of checks and drills too, until a later one replaces them.
        noted = (*key, *(inodes[note] for note in (CHECKED, DRILLED) if note in inodes))
        if noted not in self._described:
            self._described[noted] = describe(survey(path, "none"))
        if key not in self._counted:
            self._counted.add(key)
            self.sizes.append(found.st_size)
        return key, self._described[noted]

    @staticmethod
    def _share(cells: t.Iterable[tuple[tuple[int, int] | None, Json]]) -> None:
        """Show the last check and drill of a data file in every set that shares it."""
        last: dict[tuple[t.Any, str], Json] = {}
        listed = [(key, cell) for key, cell in cells if key is not None]
        for key, cell in listed:
            for part in ("verified", "drill"):
                note, other = cell[part], last.get((key, part))
                if note and (other is None or note["time"] > other["time"]):
                    last[key, part] = note
        for key, cell in listed:
            for part in ("verified", "drill"):
                cell[part] = last.get((key, part))
            checked = cell["verified"]
            if checked and not checked["valid"] and not cell["problems"]:
                text = f"a full verification at {checked['time'][:16]}Z found {', '.join(checked['problems'])}"
                cell.update(valid=False, problems=[{"id": "damage_known", "message": text}])
            doubts = checked and [one for one in checked.get("problems") or () if one in DAMAGE]
            if doubts and not cell["suspect"]:
                cell["suspect"] = f"a full verification at {checked['time'][:16]}Z found missing or damaged messages"


def as_member(found: Json, member: Member | None, about: SetFile | None) -> Json:
    """The cell of a stream in a set. `found`: describes its backup; empty if there is none.

    Its status `new`: transferred for this set; `same`: unchanged since the set before, and shared with it.
    """
    status = {"current": "new"}.get(member.status, member.status) if member else "foreign" if about else "new"
    cell = {"status": status, **found}
    if member:
        cell["current_at"] = member.current_at or found.get("backed_up", "")
        if member.reason:
            cell["reason"] = member.reason
    if member and status in ("new", "carried") and not found:
        cell["problems"] = [{"id": "directory_missing", "message": "the backup directory is missing"}]
    return cell


def _shared(before: BackupSet, members: t.Mapping[str, Member], after: BackupSet) -> set[str]:
    """The streams that have the same backup in the set before and in the set after."""
    one, *others = (
        {(name, own.digest) for name, own in each.items()} for each in (before.streams, members, after.streams)
    )
    return {name for name, digest in one.intersection(*others) if digest}


def _place(directory: str, name: str) -> str:
    """The directory of a stream's backup; empty if the name cannot be a directory name."""
    return "" if wrong_in_name(name, ours=True) else os.path.join(directory, name)


def _directories(path: str) -> list[str]:
    return [os.path.basename(one) for one in subdirectories(path)]


def describe_account(
    directory: str, account: str, sets: list[Json], rows: dict[str, dict[str, Json]], first: str
) -> Json:
    """An account. `rows`: the cells by stream and set. `first`: the newest set."""
    streams = [{"stream": name, "newest": cells.get(first), "cells": cells} for name, cells in sorted(rows.items())]
    return {
        "account": account_of(os.path.basename(directory), (account,)),
        "named": account,
        "directory": directory,
        "newest": first,
        "sets": sets,
        "streams": streams,
    }
