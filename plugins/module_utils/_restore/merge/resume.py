# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds the merges that a killed run left between the deletion of a stream and the end of its restore.

The live messages are then only in the safety backup. Every restore of the stream puts them back first.
"""

from __future__ import annotations

import contextlib
import functools
import os
import typing as t

from ..._base.lookup import is_dir
from ..._base.paths import is_address
from ..._base.threads import in_thread, to_its_end
from ..._nats.api import JetStream
from ..._nats.model import StreamInfo
from ..._nats.unfinished import merging_set
from ..._repository.checks.backup import Backup, inspect
from ..._repository.checks.compare import DIFFERED
from ..._repository.errors import BackupError, RestoreError
from ..._repository.local import safety
from ..._repository.local.merge_log import place_of
from ..._repository.local.repository import DirectoryRepository
from ..._repository.local.safety import SafetyDirectory
from ..._repository.local.sets import BackupSet, is_set_name
from ..._repository.repository import Repository, store_errors
from ..._snapshot.states import time_ns
from ..downloads import Downloads
from ..job import RestoreJob
from ..live.marker import RestoreLock, marker_of
from ..model import Target
from ..preflight.relax import probe_name

#: Metadata of a reservation during a merge: `<host>:<path>` of the safety backup.
MERGING = "natsops.merging"
_directory = functools.lru_cache(1)(DirectoryRepository)


async def interrupted_backup(job: RestoreJob, files: contextlib.AsyncExitStack) -> Backup | None:
    """The backup of a merge that was killed behind its fence, if the job's backup was taken since.

    A scheduled backup then became `latest`. It has only what the fenced stream has, so the rerun means the earlier one.
    Its data stays as long as `files`.
    """
    live = job.listed
    if live is None or job.options.on_conflict != "merge" or job.backup.state.last_seq != live.last_seq:
        return None
    name, since = merging_set(live.config)
    repository, manifest = repository_of(job), job.backup.manifest
    if not (repository and manifest and is_set_name(name) and 0 < time_ns(since) < time_ns(manifest.started_at)):
        return None
    opened = await in_thread(lambda _stop: other_set(repository, name))
    if opened is None or opened.name != name:
        return None
    path, downloads = os.path.join(opened.path, job.backup.stream), Downloads(repository)
    with store_errors():
        await in_thread(lambda _stop: downloads.require([path]))
    await files.enter_async_context(downloads.fetched(path))
    found = (
        await in_thread(lambda stop: inspect(path, job.options.verify, stop, address=repository.address_of(path)))
        if is_dir(path)
        else None
    )
    return found if found is not None and found.valid else None


def set_of(backup: Backup) -> str:
    """The directory of the backup set that has this backup; empty without one."""
    path = os.path.dirname(os.path.realpath(backup.path))
    return path if is_set_name(os.path.basename(path)) else ""


def repository_of(job: RestoreJob) -> Repository | None:
    """The repository with the set of the job's backup; `None` without a set. A `path` can point into a directory."""
    account, given = os.path.dirname(set_of(job.backup)), job.options.repository
    if given and os.path.realpath(given.path) == account:
        return given
    return _directory(account) if account else None


def other_set(repository: Repository, name: str, streams: t.Container[str] = ()) -> BackupSet | None:
    """A set that the user did not ask for; `None` if it is missing, damaged or for other keys. Raises BackupError.

    It has the manifests of `streams`.
    """
    try:
        with store_errors():
            return repository.open_set(name, streams)
    except BackupError as exc:
        if exc.error in ("store_unreachable", "store_failed"):
            raise
        return None


async def unfinished_merges(
    js: JetStream, directory: SafetyDirectory, name: str, target: Target, *, check: bool
) -> list[safety.Note]:
    """The notes of safety backups to put back, the newest first. Raises RestoreError if one is on another host."""
    host, _colon, path = str(target.reserved.get(name, {}).get(MERGING, "")).partition(":")

    def own_notes() -> list[safety.Note]:
        return [one for one in directory.merges() if one.cluster == place_of(js) or _same(one.path, path)]

    if not path and not own_notes():
        return []
    async with RestoreLock(js, name):
        # The run that wrote them can have ended just now.
        await in_thread(lambda _stop: directory.load())
        notes = own_notes()
        info = await js.find_stream(name)
        if path and (info is None or marker_of(info)) and not any(_same(one.path, path) for one in notes):
            remedy = (
                ". Nothing was changed. Restore the stream from that repository, without as_of"
                if is_address(path)
                else f" on host {host}. Nothing was changed. Run again on that host with the same safety_path, or "
                f"copy that directory and the .json file next to it to {directory.on_host}"
            )
            raise RestoreError(
                f"Stream {name} was deleted by a merge that did not finish. Its newest messages exist only in safety "
                f"backup {path}{remedy}. To accept the loss of these messages, delete stream {probe_name(name)}.",
                error="merge_unfinished",
            )
        while notes and (phase := _ended(notes[0], info)):
            if not check:
                await to_its_end(lambda _stop: directory.end(notes[0], phase))
            del notes[0]
    return notes


def _same(one: str, other: str) -> bool:
    return os.path.basename(one) == os.path.basename(other)


def _ended(note: safety.Note, info: StreamInfo | None) -> str:
    """How the merge of a note has ended; empty if it has not."""
    if info is None or marker_of(info):
        return ""
    if note.phase == safety.MERGING:
        last_seq = note.lost.get("last_seq", 0)
        if info.created == note.created:
            return safety.KEPT if info.last_seq >= last_seq else ""
        # The rollback could not be recorded. Only a restored stream is younger than its last message.
        restored = info.last_seq == last_seq and 0 < time_ns(info.state.last_ts) < time_ns(info.created)
        return safety.PUT_BACK if restored else ""
    whole = info.last_seq >= note.lost.get("merged_seq", 0) and DIFFERED not in (info.config.get("metadata") or {})
    return safety.REPLACED if whole else ""
