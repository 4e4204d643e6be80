# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What jetstream_backup_info and jetstream_backup_report show of a place in an object store."""

from __future__ import annotations

import datetime
import typing as t

from ..._base.notes import Note
from ..._base.paths import account_of
from ..._base.text import count
from ..._base.times import with_both_names
from ..._nats.errors import OptionsError
from ..._nats.model import Json
from ..._render.overview import Limits, make_overview
from ..._repository.local.as_of import restorable
from ..._repository.local.sets import LATEST, age
from ..._repository.remote.check import account_overview, check_sets
from ..._repository.remote.contents import Contents, contents, needed
from ..._repository.remote.layout import SetHead
from ..._store.store import Store
from ..module import Context, Outcome
from .places import accounts_at, keys
from .sentences import backups_sentence, sets_sentence
from .sets import describe, member_json


def _open(params: t.Mapping[str, t.Any], store: Store, account: str, wanted: str, before: str = "") -> list[Contents]:
    return [contents(source, only) for source, only in needed(store, account, wanted, before, keys(params))]


def place_info(context: Context, stop: t.Callable[[], bool]) -> Outcome:
    """The work of jetstream_backup_info for a place. Only `set`, `before` and `verify` open sets."""
    params, level = context.params, context.params["verify"]
    if params["max_duration"] is not None or params["fraction"] is not None:
        raise OptionsError(
            "max_duration and fraction need a directory, because a place has no notes about earlier checks. Choose"
            " sets with set or newest_only."
        )
    if params["set"] and params["before"]:
        raise OptionsError("set and before exclude each other: name a set, or a moment.")
    store, accounts = accounts_at(params["path"], params)
    now = datetime.datetime.now(datetime.timezone.utc)
    sets: list[Json] = []
    backups: list[Json] = []
    lost: list[Note] = []
    for directory, heads in accounts:
        listed = {one.name: _set_json(f"{store.place}/{directory}", one, heads[-1], now) for one in heads}
        shown = [name for name, one in listed.items() if one["newest"] or not params["newest_only"]]
        sets += (listed[name] for name in shown)
        one_set = params["set"] or params["before"]
        wanted, before = params["set"] or LATEST, params["before"] or ""
        opened: list[Contents] = []
        if level != "none":
            parts = needed(store, directory, wanted, before, keys(params)) if one_set else None
            names = [source.about.name for source, _only in parts] if parts else shown
            opened, damaged = check_sets(store, directory, names, keys(params), level, stop)
            lost += damaged
        elif one_set:
            opened = _open(params, store, directory, wanted, before)
        backups += (each for one in opened for each in _backups_json(directory, one, listed, now))
    valid = not lost and all(one["valid"] for one in backups)
    values: Json = {"path": params["path"].rstrip("/"), "valid": valid, "sets": sets, "backups": backups}
    values["restorable"] = restorable(backups)
    if level == "full":
        values["checked"] = len(backups)
    sentence = backups_sentence(values["path"], backups, level) if backups else sets_sentence(values["path"], sets)
    if lost:
        sentence = f"{count(len(lost), 'set')} in {values['path']} cannot be opened. {lost[0]}"
    return Outcome(False, values, warnings=tuple(lost), sentence=sentence)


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
        **with_both_names({"finished_at": one.finished_at}),
        "checked": one.checked or one.finished_at,
        "age": round(age(one.checked or one.finished_at, now), 1),
        "bytes": one.size,
        "recipients": list(one.recipients),
        "stream_names": list(one.names),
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
