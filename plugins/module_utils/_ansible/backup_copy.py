# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""jetstream_backup_copy: copies sets into an object store."""

from __future__ import annotations

import asyncio
import dataclasses
import os
import threading
import typing as t

from .._base.batch import WORKERS
from .._base.files import UnreadableError
from .._base.lookup import is_dir
from .._base.notes import Note
from .._base.paths import account_directory_name, account_of
from .._base.text import listing
from .._base.threads import once, overlapping
from .._nats.errors import OptionsError
from .._nats.model import Json
from .._repository.account_records import KINDS, AccountRecords
from .._repository.errors import BackupError
from .._repository.local.directory import normal_path
from .._repository.local.repository import DirectoryRepository
from .._repository.local.sets import listed_sets
from .._repository.local.vanished import loss_notes, vanished_json
from .._repository.local.wrong_path import account_path, has_sets
from .._repository.remote.inherited import Heir
from .._repository.remote.last_copy import newest_copy
from .._repository.remote.ownership import require_mounted
from .._repository.remote.repository import StoreRepository
from .._repository.remote.sending import CopyOptions
from .._repository.remote.shards import ShardRun, ShardUpload
from .._repository.remote.upload import SetUpload, Upload
from .._repository.selection import Shard, shard_of
from .._repository.transfer import optional_record
from .._store.opening import open_store
from .._store.place import LOST, Place, StoreError, parse_place
from .._store.store import Store
from .argspec import COPIES, CRITICAL, PROGRESS, SHARD, ArgumentSpec, critical
from .backup_prune import sets_directory
from .module import Context, Outcome
from .shared.places import keys, login_of, parallel_of
from .shared.sentences import copy_sentence
from .shared.sets import account_directories
from .shared.store_repository import copy_options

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

# Errors of a store that say nothing about the other accounts.
_OF_ONE_ACCOUNT = ("store_denied", "store_archived", "wrong_key", *LOST)


async def backup_copy(context: Context) -> Outcome:
    """The work of jetstream_backup_copy."""
    return await asyncio.get_running_loop().run_in_executor(None, _copy, context)


def _directories(params: t.Mapping[str, t.Any]) -> list[str]:
    """The directories of the accounts to copy. Accounts that are asked for by name need no sets yet."""
    path = normal_path(params["path"])
    if params["accounts"]:
        return [account_path(os.path.join(path, account_directory_name(name))) for name in params["accounts"]]
    below = account_directories(path) if is_dir(path) and not has_sets(path) else []
    return below or [sets_directory(path)]


def _require_elsewhere(place: Place, paths: t.Sequence[str]) -> None:
    """Refuse a directory within the backups. Raises StoreError."""
    for path in map(os.path.realpath, paths):
        copies = os.path.join(os.path.realpath(place.prefix), os.path.basename(path), "")
        if place.scheme == "file" and copies.startswith(os.path.join(path, "")):
            raise StoreError(
                f"dest {place} would put the copies inside the source directory {path}. Use a directory on another "
                "disk.",
                error="invalid_options",
            )


def _shard(params: t.Mapping[str, t.Any]) -> Shard | None:
    shard = shard_of(params["shard_host"], params["shard_hosts"])
    if shard and not params["shard_run"]:
        raise OptionsError(
            "shard_hosts requires shard_run, which keeps a failed host's stale streams out of the backup set. Set "
            "shard_run to a string that is the same on all hosts and unique to each run."
        )
    if shard and params["sets"] != "new":
        raise OptionsError("With shard_hosts, only the newest backup set can be copied. Remove the sets option.")
    return shard


def _copy(context: Context) -> Outcome:
    params = context.params
    paths, parallel, shard = _directories(params), parallel_of(params), _shard(params)
    _require_elsewhere(parse_place(params["dest"]), paths)
    store = open_store(params["dest"], login_of(params))
    own = {"parallel": parallel, "check": context.check_mode, "resend": params["resend"]}
    options = dataclasses.replace(copy_options(store, params), **own, every=params["sets"] == "all")
    locks, identities = options.locks, once(lambda: keys(params))
    critical(params)  # An unknown kind is refused before anything is sent.
    heirs = {path: Heir(identities, _given_up(params["given_up"], path)) for path in paths}
    copied: list[Json] = []
    newest = {path: newest_copy(path, str(store.place)) for path in paths}
    failure: Exception | None = None
    done: dict[str, Upload] = {}
    reached = False
    try:
        store.require_lasting()
        for path in () if params["resend"] else paths:
            require_mounted(path, store)
    except StoreError as exc:
        failure = exc
    stale = set(map(account_directory_name, params["shard_failed"]))

    def send(path: str) -> None:
        source, target = DirectoryRepository(path), StoreRepository(store, os.path.basename(path), identities, options)
        done[path] = (
            ShardUpload(
                source, target, options, heirs[path], ShardRun(shard, params["shard_run"], target.account in stale)
            )
            if shard
            else SetUpload(source, target, options, heirs[path])
        )
        done[path].run()

    errors = _send_each(send, [] if failure else paths, min(WORKERS, parallel))
    failure = failure or _first_failure(errors)
    foreign = any(getattr(one, "error", "") == "store_other_repository" for one in errors.values())
    for path in (path for path, error in errors.items() if not error):
        upload = done[path]
        reached = reached or bool(upload.there)
        account, newest[path] = account_of(os.path.basename(path)), max(upload.there, default="")
        failure = failure or next((one.failure for one in upload.copied if one.failure), None)
        copied += [
            {"account": account, "set": one.name, "objects": one.objects, "bytes": one.size}
            for one in upload.copied
            if not one.failure
        ]
    records, notes = any(one.new_records for one in done.values()), list[Note]()
    # The uploads have checked that the destination is mounted, and that it belongs to this cluster.
    if reached and not foreign and not isinstance(failure, StoreError):
        try:
            records |= _copy_account_records(normal_path(params["path"]), store, options, notes)
        except StoreError as exc:
            failure = failure or exc
    accounts = [
        {
            **_behind(path, str(store.place), newest[path]),
            "waits_for": done[path].waits_for if path in done else [],
            "vanished": vanished_json(heirs[path].vanished, heirs[path].advice),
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
    sentence = copy_sentence(values, context.took, records=records, check=context.check_mode)
    by_account = {account_of(os.path.basename(path)): heir for path, heir in heirs.items()}
    warnings = [
        note.reworded(f"{account} in {store.place}: {note}", account=account)
        for account, heir in by_account.items()
        for note in loss_notes(heir.vanished)
    ]
    warnings += [note.reworded(note, account=account) for account, heir in by_account.items() for note in heir.notes]
    warnings += [*(note for path in sorted(done) for note in done[path].warnings), *notes, *store.place.doubts]
    return Outcome(bool(copied) or records, values, warnings=tuple(warnings), sentence=sentence, failure=failure)


def _send_each(send: t.Callable[[str], None], paths: t.Sequence[str], at_once: int) -> dict[str, Exception | None]:
    """The outcome for each account that was tried. If the destination as a whole fails, no further one is."""
    errors: dict[str, Exception | None] = {}
    unavailable = threading.Event()

    def attempt(path: str) -> None:
        try:
            if not unavailable.is_set():
                send(path)
                errors[path] = None
        except (StoreError, BackupError, UnreadableError) as exc:
            errors[path] = exc
            if isinstance(exc, StoreError) and exc.error not in _OF_ONE_ACCOUNT:
                unavailable.set()

    list(overlapping(attempt, paths, at_once))
    return {path: errors[path] for path in paths if path in errors}


def _first_failure(errors: t.Mapping[str, Exception | None]) -> Exception | None:
    """An error of the store comes first. It names the accounts, unless it affects all."""
    refused = {account_of(os.path.basename(path)): one for path, one in errors.items() if isinstance(one, StoreError)}
    for error in refused.values():
        some = error.error in _OF_ONE_ACCOUNT and len(refused) < len(errors)
        return StoreError(f"Cannot copy {listing(refused)}. {error.message}", error=error.error) if some else error
    return next(filter(None, errors.values()), None)


def _copy_account_records(repository: str, store: Store, options: CopyOptions, warnings: list[Note]) -> bool:
    """Copy the newest versions. Returns whether the destination lacked one."""
    changed, recipients = False, (*options.recipients, *options.metadata_recipients)
    for kind in KINDS:
        with optional_record(f"Cannot copy the account records from {repository} to {store.place}.", warnings):
            if (source := AccountRecords(repository, kind)).versions():
                target = AccountRecords(store, kind, recipients=recipients, locks=options.locks)
                changed |= target.save(source.newest(), check=options.check, resend=options.resend)
    return changed


def _given_up(labels: t.Sequence[str], path: str) -> list[str]:
    """The globs for the account in a directory. A label without an account is for all."""
    parts = (label.rpartition(" > ") for label in labels)
    name = os.path.basename(path)
    return [
        stream.strip() for account, _arrow, stream in parts if not account or account_directory_name(account) == name
    ]


def _behind(path: str, place: str, newest: str) -> Json:
    """How far a place, whose newest set is `newest`, is behind the directory of an account."""
    return {
        "account": account_of(os.path.basename(path)),
        "source": f"{place}/{os.path.basename(path)}",
        "newest": newest or None,
        "behind": sum(one.whole and one.name > newest for one in listed_sets(path)),
    }
