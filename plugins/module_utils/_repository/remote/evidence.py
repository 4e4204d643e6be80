# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Notes at a place which sets are worth keeping. Checks, drills and pins are at first only beside the backups.

`<account>/evidence.json` has names of sets, and no names of streams.
"""

from __future__ import annotations

import dataclasses
import datetime
import json
import typing as t
import zlib

from ..._base import shapes as s
from ..._base.shapes import stamped
from ..._store.place import MissingObjectError, StoreError
from ..._store.store import Store
from .. import formats
from ..local.prune import drilled, needed_by_streams, pin_of, verified
from ..local.sets import BackupSet, parse_moment, sets_of
from .last_copy import last_copy, remember

_EVIDENCE = s.record(
    {"verified": s.text, "drilled": s.text, "needed": s.listed(s.text), "pinned": s.mapped(s.moment_or_nothing)},
    {"crc32": s.count},
)

_NAME = "evidence.json"


@dataclasses.dataclass(frozen=True)
class Evidence:
    """The newest set that passed a full check, the newest that passed a drill, those that streams need, and the pins.

    `pinned`: the end of each pin, RFC 3339, or nothing if it has none.
    """

    verified: str = ""
    drilled: str = ""
    needed: tuple[str, ...] = ()
    pinned: t.Mapping[str, str] = dataclasses.field(default_factory=dict)


def _key(account: str) -> str:
    return f"{account}/{_NAME}"


def read_evidence(store: Store, account: str, needs: t.Sequence[str] = ()) -> Evidence:
    """The notes at a place. `needs`: of its newest set, if they are gone. Raises StoreError, NewerVersionError."""
    try:
        body = formats.read_note(store.read(_key(account)), _EVIDENCE, f"{store.place}: {_key(account)}")
        found = Evidence(body["verified"], body["drilled"], tuple(body["needed"]), body["pinned"])
        # One wrong digit would let a set go that is needed. Older versions write no checksum.
        if body.get("crc32") not in (None, _checksum(found)):
            raise ValueError("its checksum is wrong")
    except MissingObjectError:
        return Evidence(needed=tuple(needs))
    except ValueError as exc:
        raise StoreError(
            f"{store.place}: {_key(account)} is damaged: {exc}. The next copy or backup there writes it again.",
            error="backup_invalid",
        ) from None
    return found


def _checksum(notes: Evidence) -> int:
    return zlib.crc32(json.dumps(dataclasses.asdict(notes), sort_keys=True).encode())


def all_evidence(store: Store, account: str, there: t.Sequence[str], needs: t.Sequence[str] = ()) -> Evidence:
    """The notes at a place, also of hosts that share the work. `there`: its sets, the oldest first.

    The sets of such a host have other names. The data of one is in the first set at the place that is not older, unless
    another host did not send its part then. So the set before stays too.
    """
    found = read_evidence(store, account, needs)
    needed, pinned = [*found.needed], dict(found.pinned)
    for one in store.list(f"{account}/parts"):
        folder, _slash, name = one.key.rpartition("/")
        if name != _NAME:
            continue
        part = read_evidence(store, folder)
        needed += [holder for each in part.needed for holder in _holders(each, there)]
        for each, until in part.pinned.items():
            for holder in _holders(each, there):
                pinned[holder] = max(pinned.get(holder, until), until, key=_end)
    return dataclasses.replace(found, needed=tuple(needed), pinned=pinned)


def _holders(name: str, there: t.Sequence[str]) -> list[str]:
    if name in there:
        return [name]
    return [*[one for one in there if one < name][-1:], *[one for one in there if one > name][:1]]


def _end(until: str) -> datetime.datetime:
    return parse_moment(until) if until else datetime.datetime.max.replace(tzinfo=datetime.timezone.utc)


def keep_sets(
    store: Store, account: str, *, add: t.Iterable[str] = (), remove: t.Iterable[str] = (), needs: t.Sequence[str] = ()
) -> Evidence:
    """Change which sets are needed. `needs`: as in `read_evidence`, also if the notes are damaged."""
    found = _undamaged(store, account, needs)
    before = found or Evidence(needed=tuple(needs))
    after = dataclasses.replace(before, needed=tuple(sorted({*before.needed, *add} - set(remove))))
    # Notes that only the set has stood in for look the same.
    if after != found or (needs and after == Evidence(needed=tuple(needs))):
        _write(store, account, after)
    return after


def _write(store: Store, account: str, notes: Evidence) -> None:
    content = json.dumps(stamped({**dataclasses.asdict(notes), "crc32": _checksum(notes)}), sort_keys=True).encode()
    store.put(_key(account), [content], len(content))


def save_evidence(path: str, store: Store, account: str, there: t.Collection[str]) -> Evidence:
    """Write the notes for the directory `path`, and return them. `there`: the names of the sets at the place.

    A directory takes back only what it has said itself, about a set that it still has. Other notes can be from a host
    that was lost, and a fetch does not bring them.
    """
    whole = [one for one in sets_of(path) if one.whole]
    if not whole:
        return Evidence()
    found = _undamaged(store, account)
    before, place = found or Evidence(), str(store.place)
    names, now = {one.name for one in whole}, datetime.datetime.now(datetime.timezone.utc)
    copied = [one for one in whole if one.name in there]
    pins = {one.name: pin.until for one in whole for pin in [pin_of(one)] if pin is not None and pin.holds(now)}
    needed, said = needed_by_streams(whole), last_copy(path, place)
    unpinned = names.intersection(said.pinned)
    after = Evidence(
        _newest(copied, verified) or before.verified,
        _newest(copied, drilled) or before.drilled,
        tuple(sorted({*needed, *(set(before.needed) - names.intersection(said.needed))})),
        {**{name: until for name, until in before.pinned.items() if name not in unpinned}, **pins},
    )
    if after != found:
        # First here: a killed run must not leave a note there that nobody takes back.
        remember(path, place, pinned=[*said.pinned, *pins], needed=[*said.needed, *needed])
        _write(store, account, after)
    remember(path, place, pinned=pins, needed=needed)
    return after


def _undamaged(store: Store, account: str, needs: t.Sequence[str] = ()) -> Evidence | None:
    """The notes at a place; `None` if they are damaged. Raises StoreError if nobody knows what is in them."""
    try:
        return read_evidence(store, account, needs)
    except StoreError as exc:
        if exc.error != "backup_invalid":
            raise
        return None


def _newest(sets: t.Sequence[BackupSet], is_one: t.Callable[[BackupSet], bool]) -> str:
    return next((one.name for one in reversed(sets) if is_one(one)), "")
