# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The module that makes full backups from backups with increments."""

from __future__ import annotations

import contextlib
import functools
import os
import typing as t

from .._base.directories import lacking_room, sync_directories
from .._base.files import bytes_in, make_directory
from .._base.locks import hold
from .._base.lookup import is_dir
from .._base.notes import Note
from .._base.progress import meter
from .._base.threads import in_thread
from .._base.times import format_ns
from .._nats.errors import OptionsError
from .._nats.model import Json
from .._repository.checks.backup import Backup
from .._repository.errors import LockedError, PathError
from .._repository.local.as_of import as_of
from .._repository.local.chain import chained
from .._repository.local.directory import (
    Staging,
    check_directory_path,
    clear_interrupted,
    interrupted_below,
    looks_like_backup,
    normal_path,
    os_errors,
)
from .._repository.local.merge import Merged, Wanted, identified, mark_of, merge, stored_mark
from .._repository.local.new_set import link_stream
from .._repository.local.sets import choose, held_backup, in_ns, listed_sets
from .._repository.local.wrong_path import SETS, STREAM, STREAMS, account_path, below, has_sets, kind, wrong_path_error
from .._repository.selection import Selector
from .._repository.window import Behind, span_of
from .argspec import PROGRESS, ArgumentSpec, named
from .module import Context, Outcome
from .shared.sentences import merge_sentence

BACKUP_MERGE = ArgumentSpec(
    {
        "path": {"type": "path", "required": True},
        "dest": {"type": "path", "required": True},
        "streams": {"type": "list", "elements": "str", "default": ["*"]},
        "exclude": {"type": "list", "elements": "str", "default": []},
        "before": {"type": "str"},
        "format": {"type": "str", "choices": ["auto", "V1", "V2"], "default": "auto"},
        **PROGRESS,
    }
)
Work = tuple[str, Wanted, Backup]


async def backup_merge(context: Context) -> Outcome:
    """The work of jetstream_backup_merge."""
    return await in_thread(functools.partial(_merge_all, context))


def _merge_all(context: Context, stop: t.Callable[[], bool]) -> Outcome:
    params = context.params
    path, dest = account_path(normal_path(params["path"])), normal_path(params["dest"])
    source = held_backup(os.path.realpath(path))
    hold(source)
    alone, wanted, idle = _wanted(source, params, stop)
    check_directory_path(dest)
    directory = {name: dest if alone else os.path.join(dest, name) for name, _one, _backup in wanted}
    values: Json = {"path": path, "dest": dest}
    if is_dir(dest) and os.listdir(dest):
        there = {name: identified(one, "digest", stop) for name, one in directory.items()}
        if not all(_is_result(there[name], one, backup) for name, one, backup in wanted) or (
            not alone and set(os.listdir(dest)) != set(directory)
        ):
            raise PathError(
                f"dest {dest} already contains other data. Remove it, or choose another directory.",
                error="path_not_backup",
            )
        # A run may have been killed after it had published the result. That result is good in any case.
        with contextlib.suppress(LockedError, PathError):
            if not context.check_mode and os.path.basename(dest) in interrupted_below(os.path.dirname(dest)):
                clear_interrupted(dest)
        values["streams"] = [
            _json(name, directory[name], "unchanged", one, there[name]) for name, one, _backup in wanted
        ]
        return Outcome(
            False, values, warnings=idle, sentence=merge_sentence(values, context.took, check=context.check_mode)
        )
    # Backups without increments are linked.
    need = sum(backup.known_bytes for _name, one, backup in wanted if not _copies(one, backup))
    with os_errors(dest):
        lacking = lacking_room(os.path.dirname(dest), need)
    if lacking:
        raise PathError(f"{lacking} Free up space, or choose another dest.", error="no_space")
    notes = list(idle)
    meter.plan([bytes_in(one.source) for _name, one, _backup in wanted])
    if context.check_mode:
        values["streams"] = [_make(name, one, backup, directory[name], "", stop, notes) for name, one, backup in wanted]
        return Outcome(True, values, warnings=tuple(notes), sentence=merge_sentence(values, context.took, check=True))
    with Staging(dest) as staging, os_errors(dest):
        whole = staging.stage if alone else staging.make("whole")
        made = []
        for name, one, backup in wanted:
            stage = os.path.join(whole, name)
            made.append(_make(name, one, backup, directory[name], stage, stop, notes))
            sync_directories([stage])
        sync_directories([] if alone else [whole])
        if is_dir(dest):
            os.rmdir(dest)
        staging.publish(os.path.join(whole, wanted[0][0]) if alone else whole, dest)
    values["streams"] = made
    return Outcome(True, values, warnings=tuple(notes), sentence=merge_sentence(values, context.took, check=False))


def _wanted(
    path: str, params: t.Mapping[str, t.Any], stop: t.Callable[[], bool]
) -> tuple[bool, list[Work], tuple[Note, ...]]:
    """Whether `path` is the backup of only one stream, the backups to read, and warnings."""
    before = params["before"] or ""
    time_ns = in_ns(before) if before else None
    form = "" if params["format"] == "auto" else params["format"]
    alone = looks_like_backup(path)
    held: dict[str, str] = {}
    behind: dict[str, Behind] = {}
    if alone:
        directories = {os.path.basename(path): path}
    elif has_sets(path):
        sets = listed_sets(path)
        if before:
            found = as_of(sets, path, before)
            held, chosen, behind = found.held, found.chosen, found.behind
        else:
            chosen = choose(sets, path)
        directories = {os.path.basename(one): one for one in below(chosen.path)} if chosen else {}
        directories.update(held)
    elif is_dir(path) and kind(path) == STREAMS:
        directories = {os.path.basename(one): one for one in below(path)}
    else:
        raise wrong_path_error(path, (STREAM, STREAMS, SETS), "a stream or account backup")
    wanted, selector = [], Selector(directories, named(params), params["exclude"])
    for name, directory in sorted(directories.items()):
        if not alone and name not in selector:
            continue
        backup = identified(directory, "none", stop)
        # The nats CLI does not record when it took a backup, but that was after the last message.
        earliest = span_of(backup.manifest).first if backup.manifest else backup.newest
        if time_ns is not None and earliest > time_ns:
            raise PathError(
                f"The earliest recovery point of backup {directory} is "
                f"{backup.manifest.since if backup.manifest else format_ns(earliest)}, "
                f"which is after {before}. Use an older backup set, or exclude the stream.",
                error="set_not_found",
            )
        with_increments = chained(backup)
        wanted.append((name, Wanted(directory, time_ns if with_increments else None, form), backup))
    if not wanted:
        raise OptionsError(
            f"No backup of the selected streams found in {path}. Check the streams and exclude options.",
            error="stream_not_found",
        )
    older = (one.warning(name) for name, one in sorted(behind.items()) if name in selector)
    return alone, wanted, () if alone else (*selector.warnings("backup"), *older)


def _copies(one: Wanted, backup: Backup) -> bool:
    """Whether the backup is already what is wanted."""
    return not chained(backup) and one.form in ("", backup.format)


def _is_result(there: Backup, one: Wanted, backup: Backup) -> bool:
    """Whether an earlier run made this."""
    mark = mark_of(there, one) if _copies(one, backup) else stored_mark(there)
    return there.valid and mark == mark_of(backup, one)


def _make(
    name: str, one: Wanted, backup: Backup, directory: str, stage: str, stop: t.Callable[[], bool], notes: list[Note]
) -> Json:
    """Make the backup in the new directory `stage`, and add to `notes`. Without a `stage`, only check that it can."""
    with meter.stream(name, bytes_in(one.source)):
        if _copies(one, backup):
            backup = identified(one.source, "digest", stop)
            backup.require_valid()
            if stage:
                # A hard link has the owner of its source.
                link_stream(
                    one.source, stage, copy=os.stat(one.source).st_uid != os.stat(os.path.dirname(stage)).st_uid
                )
            notes += [backup.suspicion.sentence(backup.stream)] if backup.suspicion else []
            return _json(name, directory, "copied", one, backup)
        if stage:
            make_directory(stage)
        done = merge(one, stage, stop, functools.partial(meter.moved, name))
        notes += [done.suspicion.sentence(backup.stream)] if done.suspicion else []
        notes += [_lost(backup.stream, consumer) for consumer in done.lost]
        return _json(name, directory, "merged", one, done)


def _lost(stream: str, consumer: str) -> Note:
    text = (
        f"consumer {stream} > {consumer} is not in the new backup, because V1 cannot hold consumers in memory or those "
        "of mirrors and sources. Recreate it after the restore, or restore the original backup with this collection."
    )
    return Note("consumer_missing", text, cause="not_in_v1", stream=stream, consumer=consumer)


def _json(name: str, directory: str, status: str, one: Wanted, made: Merged | Backup) -> Json:
    state = made.state
    answer: Json = {"stream": name, "status": status, "source": one.source, "path": directory}
    answer["format"] = made.form if isinstance(made, Merged) else made.format
    answer.update(messages=state.messages, bytes=state.bytes, first_seq=state.first_seq, last_seq=state.last_seq)
    if isinstance(made, Merged) and made.moment:
        answer["moment"] = {key: made.moment[key] for key in ("from", "to", "exact")}
    return answer
