# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds the streams of an account to restore, and their backups."""

from __future__ import annotations

import dataclasses
import os
import typing as t

from .._nats.errors import OptionsError
from .._nats.model import Json
from .._repository.checks.check_files import read_backup_json
from .._repository.checks.inspect import inspect
from .._repository.directory import has_increments, looks_like_backup
from .._repository.errors import InvalidBackupError, PathError, RestoreError
from .._repository.results import RestoreResult, SkipCause
from .._repository.selection import selected
from .._repository.sets.empty_directory import REASON, left_empty
from .._repository.sets.set_file import Member as SetMember
from .._repository.sets.set_file import SetFile, load
from .._repository.wrong_path import no_account
from .._text.note import Note
from .nothing_restored import no_backup_there
from .order import Member
from .plan import RestoreOptions

if t.TYPE_CHECKING:
    from .._repository.places.arrivals import Arrivals


@dataclasses.dataclass(frozen=True)
class AccountRestoreOptions:
    """Which streams to restore, and how many at once. C(parallel) 0: as many as this server version can do.

    C(held): backups of later sets that show the moment C(until_ns), by stream. They replace those of the set.
    C(only_held): the set is later than the moment, so its other backups are left out. C(carried): those of C(held)
    that end before the moment, because later backups failed. C(arrivals): the data of the backups is at a place.
    """

    streams: tuple[str, ...] = ("*",)
    exclude: tuple[str, ...] = ()
    parallel: int = 0
    on_error: str = "continue"
    stale: bool = False
    stream: RestoreOptions = dataclasses.field(default_factory=RestoreOptions)
    held: t.Mapping[str, str] = dataclasses.field(default_factory=dict)
    until_ns: int | None = None
    only_held: bool = False
    carried: t.Mapping[str, SetMember] = dataclasses.field(default_factory=dict)
    arrivals: Arrivals | None = None

    def of(self, name: str, *, increments: bool) -> RestoreOptions:
        """The options of one stream. C(increments): whether its backup has some."""
        selection = self.stream.selection
        if increments and name in self.held and self.until_ns is not None:
            until_ns = min(self.until_ns, selection.until_ns or self.until_ns)
            selection = dataclasses.replace(selection, until_ns=until_ns)
        return dataclasses.replace(self.stream, selection=selection, origins=False)


@dataclasses.dataclass(frozen=True)
class Found:
    """C(results): of streams that are left out. C(carried): streams whose backup is older than the set."""

    members: list[Member]
    results: list[RestoreResult]
    carried: dict[str, SetMember]


def find_members(path: str, options: AccountRestoreOptions) -> Found:
    """The streams to restore, and results for those that are left out. Raises PathError and OptionsError."""
    if not os.path.isdir(path):
        raise no_account(path)
    if looks_like_backup(path):
        raise PathError(
            f"path {path} is the backup of one stream, not of an account. Use jetstream_stream_restore, or give the"
            f" directory {os.path.dirname(path)}.",
            error="path_not_backup",
        )
    described = load(path)
    held = options.held
    known = described.streams if described else {}
    carried = {name: one for name, one in known.items() if one.status == "carried" and name not in held}
    members, results = [], []
    for name in sorted({*os.listdir(path), *held}):
        directory = held.get(name) or os.path.join(path, name)
        if name.startswith(".") or not os.path.isdir(directory):
            continue
        if not selected(name, options.streams, options.exclude):
            continue
        left_out = None if name in held else _unusable(options, name, directory, described)
        if left_out:
            results.append(left_out)
        else:
            members.append(Member(name, directory, _config_in(directory)))
    results += _absent(path, options, {m.name for m in members} | {r.stream for r in results}, described)
    if not members and not results:
        raise no_backup_there(path, described)
    return Found(members, results, {**carried, **options.carried})


def _config_in(directory: str) -> Json:
    """The configuration in a backup, for the order of the streams. The check of the backup comes later."""
    if has_increments(directory):
        return inspect(directory, "none").config  # only the manifest has the newest one
    return read_backup_json(directory)[0].get("config") or {}


def _absent(
    path: str, options: AccountRestoreOptions, found: set[str], described: SetFile | None
) -> list[RestoreResult]:
    """Results for selected streams without a directory. Raises OptionsError if the user named an unknown stream."""
    for name in options.streams:
        if not any(c in name for c in "*?[") and name not in found and (not described or name not in described.streams):
            raise OptionsError(
                f"There is no backup of a stream {name} in {path}. Correct streams, or use another set.",
                error="stream_not_found",
            )
    results = []
    for name, member in (described.streams if described else {}).items():
        if name in found or not selected(name, options.streams, options.exclude):
            continue
        directory = os.path.join(path, name)
        if member.status in ("current", "carried"):
            failure = InvalidBackupError(
                f"stream {name}: its backup {directory} is missing, although the set's file lists it. Use another set."
            )
            results.append(RestoreResult(name, "failed", directory, reason=failure.message, failure=failure))
        else:
            reason = f"it was not backed up: {member.reason or member.status}"
            results.append(_left_out(options, name, directory, reason, SkipCause.NOT_BACKED_UP))
    return results


def _left_out(
    options: AccountRestoreOptions, name: str, directory: str, reason: str, cause: SkipCause | None = None
) -> RestoreResult:
    """The result for a stream without a usable backup. It is a failure if the user named the stream."""
    text = f"stream {name}: {reason.rstrip('.')}."
    if name in options.streams:
        failure = RestoreError(text, error="nothing_restored")
        return RestoreResult(name, "failed", directory, reason=text, failure=failure)
    return RestoreResult(
        name, "skipped", directory, reason=reason, cause=cause, warnings=(Note("stream_skipped", text),)
    )


def _unusable(
    options: AccountRestoreOptions, name: str, directory: str, described: SetFile | None
) -> RestoreResult | None:
    """The result for a directory that is left out; None if its backup can be used."""
    if options.only_held:
        return _left_out(options, name, directory, "no backup of it reaches back to that moment")
    if left_empty(directory, described):
        return _left_out(options, name, directory, REASON)
    if described is None or options.stale:
        return None
    member, cause = described.streams.get(name), None
    if member is None:
        why = f"the stream no longer existed when the account was last backed up ({described.finished_at})"
    elif member.status not in ("current", "carried"):
        why = f"the last one ({described.finished_at}) failed with {member.reason or member.status!r}"
        cause = SkipCause.NOT_BACKED_UP if member.refused else None
    else:
        return None
    reason = f"this backup is outdated: {why}. Set stale to restore it all the same"
    return _left_out(options, name, directory, reason, cause)
