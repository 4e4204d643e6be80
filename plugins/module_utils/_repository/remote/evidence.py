# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What protects the sets in a store. A prune reads it without a key, so it has no names of streams.

Only the runs that add sets write `<account>/evidence.json`. Pins, holds and checks come from runs beside them, so each
is an object of its own in `<account>/evidence/sets`.
"""

from __future__ import annotations

import contextlib
import dataclasses
import datetime
import hashlib
import json
import typing as t
import zlib

from ..._base import shapes as s
from ..._base.shapes import stamped
from ..._nats.model import Json
from ..._store.place import MissingObjectError, StoreError, ignoring
from ..._store.store import Store
from .. import formats
from ..local.prune import facts_of
from ..local.sets import BackupSet, sets_of
from ..prune import DAMAGED_PIN, Pin
from ..records import Records
from .last_copy import last_copy, remember
from .layout import is_own, set_names
from .records import PublicRecords

_EVIDENCE = s.record(
    {"verified": s.text, "drilled": s.text, "needed": s.listed(s.text), "pinned": s.mapped(s.moment_or_nothing)},
    {"crc32": s.count},
)

_PIN = s.record({"reason": s.text, "until": s.moment_or_nothing, "at": s.moment, "reason_sha256": s.text})
_NAME = "evidence.json"
# Store policies let a prune read `*/sets/*`.
FOLDER = "evidence/sets"
#: The folder of the encrypted records with the reasons of pins.
REASONS = "pins"
#: Kinds of labels. UNPINNED: the pin that a directory has copied here no longer counts.
PIN, UNPINNED, HELD, LOST, VERIFIED = "pin", "unpinned", "held", "lost", "verified"


class Labels:
    """The objects `<set>.<kind>` and `<set>.<kind>-<id>`, from one listing. An empty object is a removed label."""

    def __init__(self, store: Store, account: str) -> None:
        self.store, self.account = store, account
        self.listed = {one.key.rpartition("/")[2]: one for one in store.list(f"{account}/{FOLDER}") if is_own(one.key)}
        self._names = {name for name, one in self.listed.items() if one.size}
        self._objects = PublicRecords(store, account)

    def __contains__(self, name: str) -> bool:
        return name in self._names

    def sets(self, kind: str, ids: t.Container[str] | None = None) -> set[str]:
        """The sets with a label of this kind, and with one of these `ids`."""
        names = (name for name in self._names if ids is None or name.partition("-")[2] in ids)
        return {name.partition(".")[0] for name in names if name.partition("-")[0].endswith(f".{kind}")}

    def read(self, name: str, form: s.Shape) -> Json | None:
        """The content of a label, if it exists. Raises ValueError if it is damaged, and NewerVersionError."""
        content = self._objects.read(FOLDER, name) if name in self._names else None
        where = f"{self.store.place}/{self.account}/{FOLDER}/{name}"
        return None if content is None else formats.read_note(content, form, where)

    def write(self, name: str, content: Json | None = None) -> None:
        """Add a label, or replace its content."""
        if content or name not in self._names:
            self._objects.write(FOLDER, name, json.dumps(stamped(content or {})).encode())
            self._names.add(name)

    def remove(self, name: str) -> None:
        """Remove a label if it exists."""
        if name in self._names:
            self._objects.write(FOLDER, name, b"")
            self._names.remove(name)

    def pins(self, copied: Evidence, reason: str = "") -> dict[str, Pin]:
        """The pin of each set that ends last. `reason` is filled in where a pin has only its digest."""
        revoked = self.sets(UNPINNED)
        found = {name: Pin("", until) for name, until in copied.pinned.items() if name not in revoked}
        for name in self.sets(PIN):
            try:
                if (body := self.read(f"{name}.{PIN}", _PIN)) is None:
                    continue
                own = Pin(
                    reason if body["reason_sha256"] == sha256(reason) else body["reason"], body["until"], body["at"]
                )
            except ValueError:
                own = DAMAGED_PIN
            found[name] = max(own, found.get(name, own), key=lambda pin: pin.end)
        return found


def with_reason(name: str, pin: Pin, records: Records) -> Pin:
    """The pin of the set `name` with its encrypted reason, if this run can read that."""
    if pin.at and not pin.reason:
        with contextlib.suppress(StoreError):
            return dataclasses.replace(pin, reason=(records.read(REASONS, name) or b"").decode(errors="replace"))
    return pin


def sha256(text: str) -> str:
    """Stands for a text that must not be stored in plaintext."""
    return hashlib.sha256(json.dumps(text).encode()).hexdigest()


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
            raise ValueError("checksum mismatch")
    except MissingObjectError:
        return Evidence(needed=tuple(needs))
    except ValueError as exc:
        raise StoreError(
            f"{store.place}: {_key(account)} is damaged: {exc}. The next copy or backup to this repository rewrites "
            "it.",
            error="backup_invalid",
        ) from None
    return found


def _checksum(notes: Evidence) -> int:
    return zlib.crc32(json.dumps(dataclasses.asdict(notes), sort_keys=True).encode())


def all_evidence(store: Store, account: str, there: t.Sequence[str], needs: t.Sequence[str] = ()) -> Evidence:
    """The notes at a place, also of hosts that share the work. `there`: its sets, the oldest first.

    The sets of such a host have other names. The data of one is in the first set at the place that is not older, unless
    another host did not send its part then. So the set before stays too.
    A host ends a protection when it sends its part, so the `needs` of the newest set count until all parts are there.
    """
    found = read_evidence(store, account, needs)
    needed, pinned = [*found.needed], dict(found.pinned)
    for one in store.list(f"{account}/parts"):
        folder, _slash, name = one.key.rpartition("/")
        if name != _NAME:
            continue
        part = read_evidence(store, folder)
        needed += [holder for each in (*part.needed, *needs) for holder in _holders(each, there)]
        for each, until in part.pinned.items():
            for holder in _holders(each, there):
                pinned[holder] = max(pinned.get(holder, until), until, key=lambda end: Pin("", end).end)
    return dataclasses.replace(found, needed=tuple(needed), pinned=pinned)


def _holders(name: str, there: t.Sequence[str]) -> list[str]:
    if name in there:
        return [name]
    return [*[one for one in there if one < name][-1:], *[one for one in there if one > name][:1]]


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
    that was lost.
    """
    whole = [one for one in sets_of(path) if one.whole]
    if not whole:
        return Evidence()
    found = _undamaged(store, account)
    before, place = found or Evidence(), str(store.place)
    names, now = {one.name for one in whole}, datetime.datetime.now(datetime.timezone.utc)
    copied = [one for one in whole if one.name in there]
    facts = facts_of(whole, damage=False)
    pins = {name: pin.until for name, pin in facts.pins.items() if pin.holds(now)}
    needed, said = {*facts.needed(whole), *facts.held}, last_copy(path, place)
    if there and whole[-1].name not in there:
        needed.update(said.needed)  # The set that ends their protection has not arrived yet.
    if pins:
        _reinstate(store, account.partition("/")[0], pins)
    unpinned = names.intersection(said.pinned)
    after = Evidence(
        _newest(copied, facts.verified) or before.verified,
        _newest(copied, facts.drilled) or before.drilled,
        tuple(sorted({*needed, *(set(before.needed) - names.intersection(said.needed))})),
        {**{name: until for name, until in before.pinned.items() if name not in unpinned}, **pins},
    )
    if after != found:
        # First here: a killed run must not leave a note there that nobody takes back.
        remember(path, place, pinned=[*said.pinned, *pins], needed=[*said.needed, *needed])
        _write(store, account, after)
    remember(path, place, pinned=pins, needed=needed)
    return after


def _reinstate(store: Store, account: str, pinned: t.Iterable[str]) -> None:
    """Let the pins of a directory count again. Only those of a lost host can be removed for good at the store."""
    labels = Labels(store, account)
    there = set_names(store, account) if labels.sets(UNPINNED) else []
    for name in pinned:
        for holder in _holders(name, there):
            labels.remove(f"{holder}.{UNPINNED}")


def _undamaged(store: Store, account: str, needs: t.Sequence[str] = ()) -> Evidence | None:
    """The notes at a place; `None` if they are damaged. Raises StoreError if nobody knows what is in them."""
    with ignoring("backup_invalid"):
        return read_evidence(store, account, needs)
    return None


def _newest(sets: t.Sequence[BackupSet], is_one: t.Callable[[BackupSet], bool]) -> str:
    return next((one.name for one in reversed(sets) if is_one(one)), "")
