# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The sets of a repository as modules return them: age, completeness, and the backup of each stream."""

from __future__ import annotations

import dataclasses
import datetime
import os
import typing as t

from ..._base.files import UnreadableError
from ..._base.lookup import names_in, subdirectories
from ..._base.notes import Note
from ..._base.paths import account_of
from ..._base.times import with_both_names
from ..._nats.model import Json
from ..._repository.checks.backup import Backup, problems_json
from ..._repository.checks.reader import BackupReader
from ..._repository.errors import InvalidBackupError, NewerVersionError, PathError
from ..._repository.local.as_of import as_of
from ..._repository.local.prune import pin_of
from ..._repository.local.set_file import Member, load
from ..._repository.local.sets import (
    LATEST,
    BackupSet,
    age,
    choose,
    holds_sets,
    is_set_name,
    listed_sets,
    newest,
    sets_of,
)
from ..._repository.local.wrong_path import below
from ..._repository.manifest import Manifest
from ..._repository.prune import DAMAGED_PIN, Pin


@dataclasses.dataclass
class Selection:
    """The `backups` that a module's options mean in the directory or store `path`, and their reader.

    `known`: as in `membership`. `sets`: as returned; it is called after the checks, and may add to the warnings.
    `lost`: warnings about damaged sets. `opened`: false if only the sets are listed, and not their backups.
    """

    path: str
    reader: BackupReader
    backups: list[str] = dataclasses.field(default_factory=list)
    known: dict[str, BackupSet | None] = dataclasses.field(default_factory=dict)
    sets: t.Callable[[], list[Json]] = list
    lost: list[Note] = dataclasses.field(default_factory=list)
    warnings: list[Note] = dataclasses.field(default_factory=list)
    opened: bool = True


def account_directories(path: str, *, skip_unreadable: bool = False) -> list[str]:
    """The directories of accounts with sets: `path` itself, or those right below it. Raises UnreadableError.

    `skip_unreadable`: the caller reports such directories as invalid backups.
    """
    if holds_sets(path):
        return [path]
    found = []
    for directory in subdirectories(path):
        try:
            found += [directory] if holds_sets(directory) else []
        except UnreadableError:
            if not skip_unreadable:
                raise
    return found


def chosen_sets(accounts: t.Sequence[str], wanted: str | None, before: str | None) -> list[BackupSet]:
    """The one set of each account that the options set and before mean. Raises PathError."""
    if not accounts:
        raise PathError(
            "path contains no backup sets. For a plain backup directory, omit the set and before options.",
            error="set_not_found",
        )
    if len(accounts) > 1 and wanted == LATEST:
        # An account without a finished set does not hide the others. The list of sets shows it.
        found = [choose(sets, path) for path in accounts for sets in [listed_sets(path)] if newest(sets)]
        if found:
            return found
    return [choose(listed_sets(path), path, wanted or LATEST, before or "") for path in accounts]


def chosen_backups(accounts: t.Sequence[str], wanted: str | None, before: str | None) -> list[str]:
    """The directories of the backups that a restore with these options takes. Raises PathError."""
    if not before or wanted or not accounts:
        return sorted(directory for one in chosen_sets(accounts, wanted, before) for directory in below(one.path))
    found: list[str] = []
    for account in accounts:
        moment = as_of(listed_sets(account), account, before)
        there = below(moment.chosen.path) if moment.chosen else ()
        found += (one for one in there if os.path.basename(one) not in moment.held)
        found += moment.held.values()
    return sorted(found)


def newest_backups(account: str) -> list[str]:
    """The directory of each stream's newest backup, also of streams that only older sets have."""
    found: dict[str, str] = {}
    for one in reversed(sets_of(account)):
        new = set(names_in(one.path)).difference(found) if one.whole else ()
        found.update({name: os.path.join(one.path, name) for name in new if name in one.streams})
    return sorted(found.values())


def sets_json(path: str, sets: t.Sequence[BackupSet], examined: t.Container[str], *, newest_only: bool) -> list[Json]:
    """The sets of an account, the oldest first. `examined`: paths of sets whose streams are listed in any case."""
    now, named = datetime.datetime.now(datetime.timezone.utc), newest([one for one in sets if not one.unreadable])
    first = None if named and any(one.unreadable and one.name > named.name for one in sets) else named
    found = []
    for one in ([named] if named else sets[-1:]) if newest_only else sets:
        try:
            pin = pin_of(one)
        except (UnreadableError, NewerVersionError):
            pin = DAMAGED_PIN
        found.append(set_json(account_in(path, named), one, one is first, pin, now))
        if one.whole and (one.path in examined or not one.unread):
            found[-1]["streams"] = {name: member_json(own, None, now) for name, own in sorted(one.streams.items())}
    return found


def account_in(path: str, newest_set: BackupSet | None) -> str:
    """The name of the account whose directory it is, as its path says it."""
    about = newest_set.about if newest_set else None
    return account_of(os.path.basename(path), (about.account_name, about.account) if about else ())


def set_json(account: str, one: BackupSet, first: bool, pin: Pin | None, now: datetime.datetime) -> Json:
    """A set without its streams. `first`: it is the newest."""
    answer: Json = {
        "account": account,
        "set": one.name,
        "path": one.path,
        "whole": one.whole,
        "complete": one.complete,
        "newest": first,
        "pinned": bool(pin and pin.holds(now)),
        **({"pin": {"reason": pin.reason, "until": pin.until}} if pin else {}),
    }
    if one.about is None:
        return {**answer, "trouble": one.trouble or one.unfinished_reason, "damaged": one.damaged}
    about = one.about
    answer.update(
        consistent=about.consistent,
        finished_at=about.finished_at,
        account_id=about.account,
        account_name=about.account_name or about.account,
        checked=about.checked or about.finished_at,
        age=round(age(about.checked or about.finished_at, now), 1),
    )
    return with_both_names(answer)


def member_json(member: Member, manifest: Manifest | None, now: datetime.datetime) -> Json:
    """How a stream is in a set; `age` counts from when its backup was last found to be what the stream is."""
    at = member.current_at or (manifest.started_at if manifest else "")
    answer: Json = {"status": member.status, "current_at": at or None, "age": round(age(at, now), 1) if at else None}
    return {**answer, "reason": member.reason} if member.reason else answer


def membership(path: str, known: dict[str, BackupSet | None]) -> Json:
    """What the set of a stream's directory says of it: `set` and more; empty for a directory in no set."""
    parent, name = os.path.split(path)
    if not is_set_name(os.path.basename(parent)):
        return {}
    account = os.path.dirname(parent)
    if parent not in known:
        try:
            known[parent] = BackupSet(os.path.basename(parent), parent, load(parent))
        except InvalidBackupError:
            known[parent] = None
    one = known[parent]
    answer: Json = {
        "set": os.path.basename(parent),
        "account_directory": os.path.basename(account),
        "account_name": account_in(account, one),
    }
    member = one.about.streams.get(name) if one and one.about else None
    if member is None:
        return {**answer, "status": "foreign" if one and one.about else "unfinished"}
    return {**answer, **member_json(member, None, datetime.datetime.now(datetime.timezone.utc))}


def describe(backup: Backup) -> Json:
    """A backup as jetstream_backup_info returns it."""
    state, manifest = backup.state, backup.manifest
    answer: Json = {
        "path": backup.path,
        "stream": backup.stream,
        "format": backup.format,
        "valid": backup.valid,
        "level": backup.level,
        "problems": problems_json(backup.problems),
        "messages": state.messages,
        "bytes": state.bytes,
        "first_seq": state.first_seq,
        "last_seq": state.last_seq,
        "first_ts": state.first_ts,
        "last_ts": state.last_ts,
        "consumers": [consumer.name for consumer in backup.consumers],
        "archive_size": backup.size,
        "config": backup.config,
        "manifest": manifest is not None,
    }
    if manifest is not None:
        times = {"started_at": manifest.started_at, "finished_at": manifest.finished_at}
        answer.update(with_both_names(times), verified=manifest.verified)
        if manifest.chain is not None:
            answer.update(increments=manifest.chain["moments"], since=manifest.chain["since"])
        answer.update(account=manifest.account, server=manifest.server, stream_created=manifest.created)
    elif backup.report is not None:
        answer["consumers"] = [consumer.name for consumer in backup.report.consumers]
    if backup.report is not None and backup.level == "full":
        answer["engine"] = backup.report.engine
        answer["content"] = backup.report.content
    return answer
