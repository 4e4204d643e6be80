# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The sets of a repository as modules return them: age, completeness, and the backup of each stream."""

from __future__ import annotations

import datetime
import os
import typing as t

from ..._base.batch import WORKERS
from ..._base.files import UnreadableError
from ..._base.lookup import subdirectories
from ..._base.notes import Note
from ..._base.paths import is_address
from ..._base.threads import overlapping
from ..._base.times import with_both_names
from ..._nats.errors import OptionsError
from ..._nats.model import Json
from ..._repository.checks.backup import Backup, problems_json
from ..._repository.checks.reader import BackupReader, DirectoryReader, Query, RepositoryReader
from ..._repository.checks.summary import account_in, member_json
from ..._repository.errors import InvalidBackupError, PathError
from ..._repository.local.repository import DirectoryRepository
from ..._repository.local.set_file import load
from ..._repository.local.sets import (
    LATEST,
    BackupSet,
    holds_sets,
    is_set_name,
)

T = t.TypeVar("T")
#: Parses a local path. Returns it, the directories of its accounts, and the backups outside of them.
Local = t.Callable[[str], tuple[str, list[str], list[str]]]


class Selection:
    """The repositories of all accounts in the option `path`. Raises OptionsError, PathError and StoreError."""

    def __init__(self, params: t.Mapping[str, t.Any], query: Query, local: Local) -> None:
        self.readers: t.Sequence[RepositoryReader]
        self._wanted, self._outside = params.get("set"), list[str]()
        self._plain = BackupReader(query)
        if self._wanted and query.before:
            raise OptionsError("set and before are mutually exclusive. Specify a backup set or a point in time.")
        if is_address(params["path"]):
            from .place_info import store_readers  # noqa: PLC0415  only stores need its libraries, which load slowly

            self.path, self.readers = params["path"].rstrip("/"), store_readers(params, query)
        elif params.get("as_of"):
            raise OptionsError(
                "as_of requires the URL of a versioned S3 bucket. For a directory, use the before option."
            )
        else:
            self.path, accounts, self._outside = local(params["path"])
            self.readers = [DirectoryReader(DirectoryRepository(one), query) for one in accounts]

    def each(self, read: t.Callable[[RepositoryReader], T]) -> t.Iterator[T]:
        """The result for each account. In an object store, several are read at once."""
        return overlapping(read, self.readers, WORKERS if is_address(self.path) else 1)

    def backups(self) -> dict[str, BackupReader]:
        """The backups that the query means, each with its reader."""
        found, without = dict[str, BackupReader](), 0

        def of(reader: RepositoryReader) -> list[str] | PathError:
            try:
                return reader.backups()
            except PathError as exc:
                return exc

        for reader, paths in zip(self.readers, self.each(of)):
            if not isinstance(paths, PathError):
                found.update(dict.fromkeys(paths, reader))
                continue
            # An account without a finished set does not hide the others. The list of sets shows it.
            without += 1
            if paths.error != "set_not_found" or self._wanted != LATEST or without == len(self.readers):
                raise paths
        return dict(sorted({**found, **dict.fromkeys(self._outside, self._plain)}.items()))

    def flush(self) -> None:
        """Make the recorded results durable."""
        for reader in self.readers:
            reader.flush()

    @property
    def lost(self) -> list[Note]:
        """Warnings about damaged sets."""
        return [note for one in self.readers for note in one.lost]

    @property
    def warnings(self) -> list[Note]:
        """All other warnings."""
        return [note for one in (*self.readers, self._plain) for note in one.warnings]

    def skipped_sets(self) -> list[Json]:
        """The result of that name."""
        return [
            {"account": account_in(reader.repository.address, None), "set": one.name, "trouble": one.unfinished_reason}
            for reader, skipped in zip(self.readers, self.each(lambda reader: reader.skipped()))
            for one in skipped
        ]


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
    return {**answer, **member_json(member, datetime.datetime.now(datetime.timezone.utc))}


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
