# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The module that lists and checks backups."""

from __future__ import annotations

import asyncio
import math
import os
import threading
import typing as t

from .._base.lookup import is_dir
from .._base.notes import Note
from .._base.paths import is_address
from .._nats.errors import OptionsError
from .._nats.model import Json
from .._repository.checks.backup import inspect, survey
from .._repository.checks.batch import CheckResult, Share, check_backups
from .._repository.checks.records import checked_json, drilled_json, last_drill
from .._repository.local.as_of import restorable
from .._repository.local.damage import loss_warnings, with_empty_warning
from .._repository.local.directory import looks_like_backup, normal_path
from .._repository.local.safety import is_safety_backup
from .._repository.local.sets import BackupSet, listed_sets, sets_of
from .._repository.local.wrong_path import REPOSITORY, SETS, STREAM, STREAMS, account_path, no_sets, wrong_path_error
from .argspec import OPENS, PROGRESS, ArgumentSpec
from .module import Context, Outcome
from .shared.sentences import backups_sentence
from .shared.sets import account_directories, below, chosen_backups, describe, membership, newest_backups, sets_json

BACKUP_INFO = ArgumentSpec(
    {
        "path": {"type": "path", "required": True},
        "verify": {"type": "str", "choices": ["none", "quick", "full"], "default": "none"},
        "max_duration": {"type": "float"},
        "fraction": {"type": "float"},
        "set": {"type": "str"},
        "before": {"type": "str"},
        "as_of": {"type": "str"},
        "newest_only": {"type": "bool", "default": False},
        **OPENS,
        **PROGRESS,
    }
)


class _Row(t.NamedTuple):
    """A backup in the result. `passed`: its entry if empty directories are passed over."""

    entry: Json
    passed: Json
    warning: Note | None


async def backup_info(context: Context) -> Outcome:
    """The work of jetstream_backup_info."""
    level, share = context.params["verify"], check_share(context.params)
    stop = threading.Event()
    loop = asyncio.get_running_loop()
    if is_address(context.params["path"]):
        from .shared.place_info import place_info  # noqa: PLC0415  only places need its libraries, which load slowly

        try:
            return await loop.run_in_executor(None, place_info, context, stop.is_set)
        finally:
            stop.set()
    if context.params["as_of"]:
        raise OptionsError("as_of needs the address of an S3 bucket that keeps versions. For a directory, use before.")
    path, newest_only = real_directory(context.params["path"]), context.params["newest_only"]
    # A selection says what a restore would take, so it has to be complete. The whole list shows each backup as it is.
    selects = bool(context.params["set"] or context.params["before"] or newest_only)
    accounts = [] if looks_like_backup(path) else account_directories(path, skip_unreadable=not selects)
    if context.params["set"] or context.params["before"]:
        if not accounts:
            raise no_sets(path)
        found = chosen_backups(accounts, context.params["set"], context.params["before"])
    elif newest_only and accounts:
        found = [place for account in accounts for place in newest_backups(account)]
        found += [] if accounts == [path] else sorted(below(path, without=accounts))
    else:
        found = all_backups(path)
    if accounts:
        # Safety backups can be beside the sets. They are listed only if `path` names their own directory.
        in_sets = tuple(os.path.join(account, "") for account in accounts)
        found = [one for one in found if one.startswith(in_sets) or not is_safety_backup(one)]
    known: dict[str, BackupSet | None] = {}
    looked = check_backups(
        found, level, share, write=not context.check_mode, stop=stop.is_set, read=inspect if selects else survey
    )
    try:
        listed, warnings = await loop.run_in_executor(None, _listed, looked, known)
    finally:
        stop.set()
    lost: list[Note] = []
    sets: list[Json] = []
    for account in accounts:
        own = listed_sets(account) if selects else sets_of(account)
        # A set that cannot be read says nothing against the selected ones.
        lost += loss_warnings(one for one in own if not one.unreadable)
        warnings += loss_warnings(one for one in own if one.unreadable)
        sets += sets_json(account, own, known, newest_only=newest_only)
    values: Json = {
        "path": path,
        # Of nothing, nothing is valid.
        "valid": bool(listed) and not lost and all(one["valid"] for one in listed),
        "sets": sets,
        "backups": listed,
        "restorable": restorable(listed),
    }
    if level == "full":
        values["checked"] = sum(one["level"] == level for one in listed)
    empty = () if listed else (Note("no_backup", f"There is no backup in {path}.", cause="empty"),)
    return Outcome(
        False,
        values,
        warnings=(*warnings, *lost, *empty),
        sentence=backups_sentence(path, listed, level),
    )


def _listed(looked: t.Iterable[CheckResult], known: dict[str, BackupSet | None]) -> tuple[list[Json], list[Note]]:
    """An entry for each backup, and the warnings. Nothing else is kept: 10,000 manifests take 100 MiB."""
    rows = []
    for one in looked:
        entry = {
            **describe(one.backup),
            "last_full_check": checked_json(one.checked),
            "last_drill": drilled_json(last_drill(one.backup)),
            **membership(one.backup.path, known),
        }
        passed = with_empty_warning(one.backup)
        rows.append(_Row(entry, entry if passed is one.backup else {**entry, **describe(passed)}, one.warning))
    # An archive removes sets whose moments are all in a later one.
    rows = [row for row in rows if is_dir(row.entry["path"])]
    # What the command line leaves for a stream in memory is passed over, unless it is all there is.
    named = any(row.entry["stream"] for row in rows)
    return [row.passed if named else row.entry for row in rows], [row.warning for row in rows if row.warning]


def check_share(params: t.Mapping[str, t.Any]) -> Share:
    """How much to check. Raises OptionsError for a share of a check that is none, or of more than all."""
    share = Share(params["max_duration"], params["fraction"])
    if not share.everything and params["verify"] != "full":
        raise OptionsError("max_duration and fraction need verify set to full: only full checks are spread over runs.")
    if share.max_duration is not None and not 0 < share.max_duration < math.inf:
        raise OptionsError(f"max_duration must be more than 0, not {share.max_duration}.")
    if share.fraction is not None and not 0 < share.fraction <= 1:
        raise OptionsError(f"fraction must be more than 0 and at most 1, not {share.fraction}.")
    return share


def real_directory(given: str) -> str:
    """The directory without symbolic links. Raises PathError."""
    path = os.path.realpath(account_path(normal_path(given)))
    if not is_dir(path):
        raise wrong_path_error(path, (STREAM, STREAMS, SETS, REPOSITORY), "the backup of a stream or of an account")
    return path


def all_backups(path: str) -> list[str]:
    """The directories of all backups of streams in a directory."""
    return [path] if looks_like_backup(path) else sorted(below(path))
