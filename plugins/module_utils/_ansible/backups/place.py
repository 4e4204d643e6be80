# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What jetstream_backup_info and jetstream_backup_report show of a place in an object store."""

from __future__ import annotations

import datetime
import typing as t

from ..._files.names import account_of
from ..._nats.errors import OptionsError
from ..._nats.model import Json
from ..._report.page.repository import Limits, make_overview
from ..._repository.places.contents import Contents, contents
from ..._repository.places.layout import SetHead
from ..._repository.places.moment import needed
from ..._repository.places.overview import account_overview
from ..._repository.sets.restorable import restorable
from ..._repository.sets.sets import LATEST, age
from ..._store.store import Store
from ..module import Context, Outcome
from ..sentences import looked_at, sets_seen
from .places import accounts_at, keys
from .sets import describe, member_json


def _open(params: t.Mapping[str, t.Any], store: Store, account: str, wanted: str, before: str = "") -> list[Contents]:
    return [contents(source, only) for source, only in needed(store, account, wanted, before, keys(params))]


def place_info(context: Context) -> Outcome:
    """The work of jetstream_backup_info for a place. Only O(set) and O(before) open sets."""
    params = context.params
    if params["verify"] != "none":
        raise OptionsError(
            "verify needs the data of the backups. Use the playbook natsops.jetstream.verify, or fetch the set first."
        )
    if params["set"] and params["before"]:
        raise OptionsError("set and before exclude each other: name a set, or a moment.")
    store, accounts = accounts_at(params["path"], params)
    now = datetime.datetime.now(datetime.timezone.utc)
    sets: list[Json] = []
    backups: list[Json] = []
    for directory, heads in accounts:
        listed = {one.name: _set_json(f"{store.place}/{directory}", one, heads[-1], now) for one in heads}
        sets += (one for one in listed.values() if one["newest"] or not params["newest_only"])
        if params["set"] or params["before"]:
            for opened in _open(params, store, directory, params["set"] or LATEST, params["before"] or ""):
                backups += _backups_json(directory, opened, listed, now)
    values: Json = {"path": params["path"].rstrip("/"), "valid": True, "sets": sets, "backups": backups}
    values["restorable"] = restorable(backups)
    sentence = looked_at(values["path"], backups, "none") if backups else sets_seen(values["path"], sets)
    return Outcome(False, values, sentence=sentence)


def _set_json(address: str, one: SetHead, newest: SetHead, now: datetime.datetime) -> Json:
    account = account_of(address.rpartition("/")[2])
    return {
        "account": account,
        "account_name": account,
        "set": one.name,
        "path": f"{address}/{one.name}",
        "whole": True,
        "complete": one.complete,
        "newest": one is newest,
        "finished_at": one.finished_at,
        "checked": one.finished_at,
        "age": round(age(one.finished_at, now), 1),
        "bytes": one.size,
        "recipients": list(one.recipients),
        "streams": {},
    }


def _backups_json(directory: str, opened: Contents, listed: dict[str, Json], now: datetime.datetime) -> list[Json]:
    """The backups of an opened set, which also gets its streams."""
    about, found = opened.about, []
    streams = {name: member_json(member, None, now) for name, member in sorted(about.streams.items())}
    for backup in opened.backups:
        name = backup.path.split("/")[-2]
        listed[name].update(streams=streams, account_id=about.account, account_name=about.account_name or about.account)
        own = {"set": name, "account_directory": directory, "account_name": account_of(directory)}
        found.append(
            {
                **describe(backup),
                "last_full_check": None,
                "last_drill": None,
                **own,
                **streams.get(backup.path.rpartition("/")[2], {"status": "foreign"}),
            }
        )
    return found


def place_overview(params: t.Mapping[str, t.Any], limits: Limits) -> Json:
    """The content of a report about a place, with the streams of the newest sets if there is a key for them."""
    store, accounts = accounts_at(params["path"], params)
    found = []
    for directory, heads in accounts:
        closed = heads[-1].recipients and not (params["identity_file"] or params["identity_command"])
        opened = None if closed else _open(params, store, directory, heads[-1].name)[0]
        found.append(account_overview(f"{store.place}/{directory}", heads, opened))
    size = sum(heads[-1].size for _directory, heads in accounts)
    # A place has no notes about checks.
    limits = limits._replace(max_unverified=None)
    return make_overview(params["path"].rstrip("/"), found, size, title=params["title"], limits=limits)
