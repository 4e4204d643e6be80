# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The module that lists and checks backups."""

from __future__ import annotations

import math
import os
import typing as t

from .._base.lookup import is_dir
from .._base.notes import Note
from .._base.paths import is_address
from .._base.text import count
from .._base.threads import in_thread
from .._nats.errors import OptionsError
from .._nats.model import Json
from .._repository.checks.backup import inspect, survey
from .._repository.checks.batch import CheckResult, Share, check_backups
from .._repository.checks.reader import BackupReader
from .._repository.checks.records import checked_json, drilled_json, last_drill
from .._repository.local.as_of import restorable
from .._repository.local.damage import loss_warnings, with_empty_warning
from .._repository.local.directory import looks_like_backup, normal_path
from .._repository.local.safety import is_safety_backup
from .._repository.local.sets import listed_sets, sets_of
from .._repository.local.wrong_path import (
    REPOSITORY,
    SETS,
    STREAM,
    STREAMS,
    account_path,
    below,
    no_sets,
    wrong_path_error,
)
from .argspec import OPENS, PROGRESS, ArgumentSpec
from .module import Context, Outcome
from .shared.sentences import backups_sentence, sets_sentence
from .shared.sets import Selection, account_directories, chosen_backups, describe, membership, newest_backups, sets_json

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


async def backup_info(context: Context) -> Outcome:
    """The work of jetstream_backup_info."""
    return await in_thread(lambda stop: _info(context, stop))


def _info(context: Context, stop: t.Callable[[], bool]) -> Outcome:
    level, share = context.params["verify"], check_share(context.params)
    found = select(context.params, _in_directory, write=not context.check_mode)
    try:
        listed = _listed(check_backups(found.reader, found.backups, level, share, stop=stop), found)
    finally:
        found.reader.flush()
    path, sets = found.path, found.sets()
    empty = found.opened and not listed
    values: Json = {
        "path": path,
        # Of nothing, nothing is valid.
        "valid": not empty and not found.lost and all(one["valid"] for one in listed),
        "sets": sets,
        "backups": listed,
        "restorable": restorable(listed),
    }
    if level == "full":
        values["checked"] = sum(one["level"] == level for one in listed)
    warnings = [*found.reader.warnings, *found.warnings, *found.lost]
    warnings += [Note("no_backup", f"No backups found in {path}.", cause="empty")] if empty else []
    sentence = backups_sentence(path, listed, level) if found.opened else sets_sentence(path, sets)
    if closed := [one for one in found.lost if one.cause == "set_unusable"]:
        sentence = f"Cannot open {count(len(closed), 'backup set')} in {path}. {closed[0]}"
    return Outcome(False, values, warnings=tuple(warnings), sentence=sentence)


def select(params: t.Mapping[str, t.Any], in_directory: t.Callable[..., Selection], *, write: bool) -> Selection:
    """What info or a drill is to read. `write`: results are recorded. Raises OptionsError, PathError, StoreError."""
    if params["set"] and params["before"]:
        raise OptionsError("set and before are mutually exclusive. Specify a backup set or a point in time.")
    if is_address(params["path"]):
        from .shared.place_info import in_store  # noqa: PLC0415  only stores need its libraries, which load slowly

        return in_store(params, write=write and not params["as_of"])
    if params["as_of"]:
        raise OptionsError("as_of requires the URL of a versioned S3 bucket. For a directory, use the before option.")
    return in_directory(params, write=write)


def _in_directory(params: t.Mapping[str, t.Any], *, write: bool) -> Selection:
    path, newest_only = real_directory(params["path"]), params["newest_only"]
    # A selection says what a restore would take, so it has to be complete. The whole list shows each backup as it is.
    selects = bool(params["set"] or params["before"] or newest_only)
    accounts = [] if looks_like_backup(path) else account_directories(path, skip_unreadable=not selects)
    if params["set"] or params["before"]:
        if not accounts:
            raise no_sets(path)
        found = chosen_backups(accounts, params["set"], params["before"])
    elif newest_only and accounts:
        found = [place for account in accounts for place in newest_backups(account)]
        found += [] if accounts == [path] else sorted(below(path, without=accounts))
    else:
        found = all_backups(path)
    if accounts:
        # Safety backups can be beside the sets. They are listed only if `path` names their own directory.
        in_sets = tuple(os.path.join(account, "") for account in accounts)
        found = [one for one in found if one.startswith(in_sets) or not is_safety_backup(one)]

    def sets() -> list[Json]:
        listed: list[Json] = []
        for account in accounts:
            own = listed_sets(account) if selects else sets_of(account)
            # A set that cannot be read says nothing against the selected ones.
            selection.lost += loss_warnings(one for one in own if not one.unreadable)
            selection.warnings += loss_warnings(one for one in own if one.unreadable)
            listed += sets_json(account, own, selection.known, newest_only=newest_only)
        return listed

    selection = Selection(path, BackupReader(write=write, read=inspect if selects else survey), found, sets=sets)
    return selection


def _listed(looked: t.Iterable[CheckResult], found: Selection) -> list[Json]:
    """An entry for each backup. Nothing else is kept: 10,000 manifests take 100 MiB."""
    rows = []
    for one in looked:
        entry = {
            **describe(one.backup),
            "last_full_check": checked_json(one.checked),
            "last_drill": drilled_json(last_drill(one.backup)),
            **membership(one.backup.path, found.known),
        }
        passed = one.backup if one.backup.stream else with_empty_warning(one.backup)
        rows.append(_Row(entry, entry if passed is one.backup else {**entry, **describe(passed)}))
    # An archive removes sets whose moments are all in a later one.
    rows = [row for row in rows if found.reader.remains(row.entry["path"])]
    # What the command line leaves for a stream in memory is passed over, unless it is all there is.
    named = any(row.entry["stream"] for row in rows)
    return [row.passed if named else row.entry for row in rows]


def check_share(params: t.Mapping[str, t.Any]) -> Share:
    """How much to check. Raises OptionsError for a share of a check that is none, or of more than all."""
    share = Share(params["max_duration"], params["fraction"])
    if not share.everything and params["verify"] != "full":
        raise OptionsError(
            "max_duration and fraction require verify: full. Only full verification can be spread over several runs."
        )
    if share.max_duration is not None and not 0 < share.max_duration < math.inf:
        raise OptionsError(f"max_duration must be greater than 0, not {share.max_duration}.")
    if share.fraction is not None and not 0 < share.fraction <= 1:
        raise OptionsError(f"fraction must be greater than 0 and at most 1, not {share.fraction}.")
    return share


def real_directory(given: str) -> str:
    """The directory without symbolic links. Raises PathError."""
    path = os.path.realpath(account_path(normal_path(given)))
    if not is_dir(path):
        raise wrong_path_error(path, (STREAM, STREAMS, SETS, REPOSITORY), "a stream or account backup")
    return path


def all_backups(path: str) -> list[str]:
    """The directories of all backups of streams in a directory."""
    return [path] if looks_like_backup(path) else sorted(below(path))
