# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds the sets and backups at a store address, for info, drills, reports and metrics. Lists sets without a key."""

from __future__ import annotations

import contextlib
import dataclasses
import datetime
import functools
import os
import typing as t

from ..._base.notes import Note
from ..._base.paths import account_of
from ..._nats.model import Json
from ..._repository.checks.batch import check_backups
from ..._repository.checks.overview import as_member, describe_account
from ..._repository.checks.summary import describe, describe_set, totals
from ..._repository.errors import NewerVersionError
from ..._repository.local.directory import CHECKED, DRILLED
from ..._repository.local.set_file import SetFile
from ..._repository.local.sets import LATEST, BackupSet
from ..._repository.local.vanished import vanished_json
from ..._repository.prune import Pin
from ..._repository.remote.check import StoreReader, set_exists
from ..._repository.remote.layout import SetHead, parse_head, read_set, set_bytes
from ..._repository.remote.repository import StoreRepository
from ..._repository.remote.sets import Source, choose
from ..._store.place import LOST, StoreError
from ..._store.store import Store
from .places import accounts_at, keys
from .sets import Selection, member_json, set_json


def in_store(params: t.Mapping[str, t.Any], *, write: bool) -> Selection:
    """See `backup_info.select`. Only `set`, `before` and `verify` open sets."""
    store, accounts = accounts_at(params["path"], params)
    reader, data = StoreReader(store, write=write), params["verify"] != "none"
    found = Selection(params["path"].rstrip("/"), reader, opened=bool(data or params["set"] or params["before"]))
    identities = functools.lru_cache(maxsize=1)(lambda: keys(params))
    shown = {account: heads[-1:] if params["newest_only"] else heads for account, heads in accounts}
    trouble: dict[str, str] = {}

    @contextlib.contextmanager
    def unless_lost(account: str, name: str) -> t.Iterator[None]:
        """In a check, a set that cannot be opened hides no other."""
        try:
            yield
        except StoreError as exc:
            if not data or exc.error not in LOST:
                raise
            if set_exists(store, account, name):
                trouble[f"{store.place}/{account}/{name}"] = exc.message
                text = f"Backup set {name} of account {account} cannot be restored. {exc.message}"
                found.lost.append(Note("repository_damaged", text, cause="set_unusable"))

    for account, heads in shown.items() if found.opened else ():
        parts: list[tuple[Source, t.Container[str] | None]] = []
        if params["set"] or params["before"]:
            # A continuous backup can have added a set since the listing.
            wanted = heads[-1].name if params["set"] == LATEST else params["set"]
            own = StoreRepository(store, account, identities)
            around = own.select("", params["before"]) if params["before"] else []
            parts = [(own.source(one.name), only) for one, only in around] or [(own.source(wanted, choose), None)]
        for head in () if parts else heads:
            with unless_lost(account, head.name):
                parts.append((Source(store, account, read_set(store, account, head.name), identities()), None))
        for source, only in parts:
            with unless_lost(account, source.about.name):
                opened, backups = reader.open(source, data=data)
                found.known[opened.path] = opened
                found.backups += (one for one in backups if only is None or os.path.basename(one) in only)

    def sets() -> t.Iterator[Json]:
        for account, heads in shown.items():
            pins = _pins(StoreRepository(store, account, identities))
            used = (one.name for path, one in found.known.items() if one and path.split("/")[-2] == account)
            for head in heads if params["newest_only"] else _with_points(store, account, heads, [*pins, *used]):
                path = f"{store.place}/{account}/{head.name}"
                entry = _set_json(path, head, found.known.get(path), head is heads[-1], pins.get(head.name))
                yield {**entry, "damaged": True, "trouble": trouble[path]} if path in trouble else entry

    return dataclasses.replace(found, sets=lambda: list(sets()))


def _with_points(store: Store, account: str, heads: t.Sequence[SetHead], names: t.Iterable[str]) -> list[SetHead]:
    """The listed sets, and those of `names` that are earlier points of a journal."""
    found = {one.name: one for one in heads}
    for name in {one for one in names if one < heads[-1].name} - found.keys():
        with contextlib.suppress(StoreError):  # a pin can outlive its set
            found[name] = parse_head(set_bytes(read_set(store, account, name)), name, str(store.place))
    return [found[name] for name in sorted(found)]


def _pins(repository: StoreRepository) -> dict[str, Pin]:
    """Restores depend on the list of sets, so it does without pins that cannot be read. A prune reports them."""
    try:
        return repository.pins()
    except (StoreError, NewerVersionError) as exc:
        if exc.error == "store_unreachable":
            raise
        return {}


def _as_set(path: str, head: SetHead) -> BackupSet:
    account = account_of(path.split("/")[-2])
    return BackupSet(head.name, path, SetFile(account, head.finished_at, head.complete, {}, head.checked))


def _set_json(path: str, head: SetHead, opened: BackupSet | None, newest: bool, pin: Pin | None) -> Json:
    now, one = datetime.datetime.now(datetime.timezone.utc), opened or _as_set(path, head)
    entry = set_json(account_of(path.split("/")[-2]), one, newest, pin, now)
    if opened is None:
        del entry["account_id"], entry["consistent"]
    return {
        **entry,
        "bytes": head.size,
        "recipients": list(head.recipients),
        "stream_names": list(head.names),
        "streams": {name: member_json(member, None, now) for name, member in sorted(one.streams.items())},
    }


def store_overview(params: t.Mapping[str, t.Any]) -> tuple[list[Json], int]:
    """The accounts for `make_overview`, and the size of their newest sets. Only those sets show their streams."""
    store, accounts = accounts_at(params["path"], params)
    identities = keys(params)
    found = [_account_overview(store, account, heads, identities) for account, heads in accounts]
    return found, sum(heads[-1].size for _account, heads in accounts)


def _account_overview(store: Store, account: str, heads: t.Sequence[SetHead], identities: list[t.Any]) -> Json:
    address, newest, reader = f"{store.place}/{account}", heads[-1], StoreReader(store, write=False)
    about, cells = None, {}
    if identities or not newest.recipients:
        opened, backups = reader.open(
            Source(store, account, read_set(store, account, newest.name), identities), data=False
        )
        found = {os.path.basename(one.backup.path): describe(one.backup) for one in check_backups(reader, backups)}
        about = opened.about
        cells = {
            name: as_member(found.get(name, {}), opened.streams.get(name), about) for name in {*found, *opened.streams}
        }
    sets = [
        {**describe_set(_as_set(f"{address}/{one.name}", one), one is newest), "size": one.size, "oldest": ""}
        for one in heads
    ]
    # The older sets are not opened, so the newest one shows the last check and drill of all.
    own, results = totals(list(cells.values())), reader.results(account)
    sets[-1].update(verified=max(own["verified"], results.last_passed(CHECKED)), drilled=results.last_passed(DRILLED))
    rows = {name: {newest.name: cell} for name, cell in cells.items()}
    return {
        **describe_account(address, (about.account_name or about.account) if about else "", sets, rows, newest.name),
        "encrypted": about is None,
        "stream_names": list(newest.names),
        "vanished": vanished_json(about.vanished if about else {}),
    }
