# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The modules that copy sets into an object store, and that fetch them from there."""

from __future__ import annotations

import asyncio
import functools
import os
import typing as t

from ..._files.names import account_of, directory_of, is_address
from ..._nats.errors import OptionsError
from ..._nats.model import Json
from ..._repository.directory import normal_path
from ..._repository.errors import BackupError
from ..._repository.places import download, upload
from ..._repository.places.inherited import Heir
from ..._repository.places.last_copy import newest_copy
from ..._repository.places.shards import copy_part
from ..._repository.places.strangers import require_mounted
from ..._repository.selection import Shard, shard_of
from ..._repository.sets.sets import LATEST, check_repository, parse_moment, sets_of
from ..._repository.sets.vanished import loss_notes, vanished_json
from ..._repository.wrong_path import account_place, check_backup_place, has_sets
from ..._store.errors import StoreError
from ..._store.opening import open_store
from ..._store.place import Place, parse_place
from ..._text.note import Note
from ..argspec import COPIES, OPENS, PROGRESS, SHARD, ArgumentSpec
from ..critical import CRITICAL, critical
from ..module import Context, Outcome
from ..sentences import fetched, sent
from .places import account_at, keys, locks_of, login_of, parallel_of
from .prune import account_directory
from .sets import account_directories

BACKUP_COPY = ArgumentSpec(
    {
        "path": {"type": "path", "required": True},
        "accounts": {"type": "list", "elements": "str", "default": []},
        "dest": {"type": "str", "required": True},
        "sets": {"type": "str", "choices": ["new", "all"], "default": "new"},
        "parallel": {"type": "int", "default": 4},
        "resend": {"type": "bool", "default": False},
        "given_up": {"type": "list", "elements": "str", "default": []},
        "shard_run": {"type": "str", "default": ""},
        "shard_failed": {"type": "list", "elements": "str", "default": []},
        **SHARD,
        **COPIES,
        **CRITICAL,
        **PROGRESS,
    }
)
BACKUP_FETCH = ArgumentSpec(
    {
        "source": {"type": "str", "required": True},
        "path": {"type": "path", "required": True},
        "set": {"type": "str", "default": "latest"},
        "before": {"type": "str"},
        "as_of": {"type": "str"},
        "streams": {"type": "list", "elements": "str", "default": ["*"]},
        "exclude": {"type": "list", "elements": "str", "default": []},
        "parallel": {"type": "int", "default": 4},
        **OPENS,
        **PROGRESS,
    }
)


async def backup_copy(context: Context) -> Outcome:
    """The work of jetstream_backup_copy."""
    return await asyncio.get_running_loop().run_in_executor(None, _copy, context)


async def backup_fetch(context: Context) -> Outcome:
    """The work of jetstream_backup_fetch."""
    return await asyncio.get_running_loop().run_in_executor(None, _fetch, context)


def _directories(params: t.Mapping[str, t.Any]) -> list[str]:
    """The directories of the accounts to copy. Accounts that are asked for by name need no sets yet."""
    path = normal_path(params["path"])
    if params["accounts"]:
        return [account_place(os.path.join(path, directory_of(name))) for name in params["accounts"]]
    below = account_directories(path) if os.path.isdir(path) and not has_sets(path) else []
    return below or [account_directory(path)]


def _require_elsewhere(place: Place, paths: t.Sequence[str]) -> None:
    """Refuse a directory within the backups. Raises StoreError."""
    for path in map(os.path.realpath, paths):
        copies = os.path.join(os.path.realpath(place.prefix), os.path.basename(path), "")
        if place.scheme == "file" and copies.startswith(os.path.join(path, "")):
            raise StoreError(
                f"dest {place} would put the copies into {path}, beside the backups. Give a directory on another disk.",
                error="invalid_options",
            )


def _shard(params: t.Mapping[str, t.Any]) -> Shard | None:
    shard = shard_of(params["shard_host"], params["shard_hosts"])
    if shard and not params["shard_run"]:
        raise OptionsError(
            "shard_hosts needs shard_run, or a set could have old streams of a host that is dead. Give a text that is"
            " the same on all hosts in one run, and different in the next one."
        )
    if shard and params["sets"] != "new":
        raise OptionsError("With shard_hosts, only the newest set can be copied. Leave sets out.")
    return shard


def _copy(context: Context) -> Outcome:
    params = context.params
    paths, parallel, shard = _directories(params), parallel_of(params), _shard(params)
    if params["take_over"]:
        parse_moment(params["take_over"])  # A wrong one is refused now, and not on the day when it matters.
    _require_elsewhere(parse_place(params["dest"]), paths)
    store = open_store(params["dest"], login_of(params))
    locks, identities = locks_of(store.place, params), functools.cache(lambda: keys(params))
    critical(params)  # An unknown kind is refused before anything is sent.
    heirs = {path: Heir(identities, _given_up(params["given_up"], path)) for path in paths}
    copied: list[Json] = []
    newest = {path: newest_copy(path, str(store.place)) for path in paths}
    failure: Exception | None = None
    waits: dict[str, t.Sequence[str]] = {}
    options: Json = {
        "recipients": params["recipients"],
        "show_names": params["show_names"],
        "parallel": parallel,
        "check": context.check_mode,
        "locks": locks,
        "resend": params["resend"],
        "take_over": params["take_over"],
    }
    try:
        store.require_lasting()
        for path in () if params["resend"] else paths:
            require_mounted(path, store)
    except StoreError as exc:
        failure = exc
    for path in () if failure else paths:
        options["heir"] = heirs[path]
        try:
            if shard:
                stale = os.path.basename(path) in map(directory_of, params["shard_failed"])
                done, there, waits[path] = copy_part(path, store, shard, params["shard_run"], stale=stale, **options)
            else:
                done, there = upload.copy_sets(path, store, every=params["sets"] == "all", **options)
        except StoreError as exc:
            failure = exc
            break  # The other accounts would wait for the same place.
        except BackupError as exc:
            failure = failure or exc
            continue
        account, newest[path] = account_of(os.path.basename(path)), max(there, default="")
        failure = failure or next((one.failure for one in done if one.failure), None)
        copied += [
            {"account": account, "set": one.name, "objects": one.objects, "bytes": one.size}
            for one in done
            if not one.failure
        ]
    accounts = [
        {
            **_behind(path, str(store.place), newest[path]),
            "waits_for": waits.get(path, []),
            "vanished": vanished_json(heirs[path].vanished),
        }
        for path in paths
    ]
    values: Json = {
        "dest": str(store.place),
        "copied": copied,
        "accounts": accounts,
        "newest": max((one["newest"] for one in accounts if one["newest"]), default=None),
        "current": not failure and not any(one["behind"] or one["waits_for"] for one in accounts),
        "locked_until": locks and f"{locks.until:%Y-%m-%dT%H:%M:%SZ}",
    }
    sentence = sent(values, context.took, check=context.check_mode)
    warnings = [
        Note(note.kind, f"{account_of(os.path.basename(path))} in {store.place}: {note}")
        for path, heir in heirs.items()
        for note in loss_notes(heir.vanished)
    ]
    warnings += [note for heir in heirs.values() for note in heir.notes]
    return Outcome(bool(copied), values, warnings=tuple(warnings), sentence=sentence, failure=failure)


def _given_up(labels: t.Sequence[str], path: str) -> list[str]:
    """The globs for the account in a directory. A label without an account is for all."""
    parts = (label.rpartition(" > ") for label in labels)
    name = os.path.basename(path)
    return [stream.strip() for account, _arrow, stream in parts if not account or directory_of(account) == name]


def _behind(path: str, place: str, newest: str) -> Json:
    """How far a place, whose newest set is C(newest), is behind the directory of an account."""
    return {
        "account": account_of(os.path.basename(path)),
        "source": f"{place}/{os.path.basename(path)}",
        "newest": newest or None,
        "behind": sum(one.whole and one.name > newest for one in sets_of(path)),
    }


def _fetch(context: Context) -> Outcome:
    params = context.params
    if not is_address(params["source"]):
        raise StoreError(
            f"source is {params['source']!r}. Give the address of an account's sets, such as s3://bucket/prefix/APP.",
            error="invalid_options",
        )
    if params["set"] != LATEST and params["before"]:
        raise OptionsError("set and before exclude each other: name a set, or a moment.")
    store, account = account_at(params["source"], params)
    path = normal_path(params["path"])
    check_repository(path)
    check_backup_place(path, sets=True)
    done = download.fetch_set(
        store,
        account,
        path,
        params["set"],
        before=params["before"] or "",
        streams=params["streams"],
        exclude=params["exclude"],
        identities=keys(params),
        parallel=parallel_of(params),
        check=context.check_mode,
    )
    values: Json = {
        "path": path,
        "account": account_of(account, ()),
        "set": done.set,
        "set_path": done.path,
        "sets": list(done.sets),
        "streams": list(done.streams),
        "size": done.size,
        "bytes": done.fetched,
    }
    sentence = fetched(values, context.took, changed=done.changed, check=context.check_mode)
    return Outcome(done.changed, values, sentence=sentence)
