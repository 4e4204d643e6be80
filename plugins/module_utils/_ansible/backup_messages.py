# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""jetstream_backup_messages: what it does with its options, and what it returns."""

from __future__ import annotations

import collections
import contextlib
import dataclasses
import errno
import os
import typing as t

from .._base import values
from .._base.directories import temporary_directory
from .._base.files import ANY, file_size, why
from .._base.lookup import exists
from .._base.notes import Note
from .._base.paths import is_address
from .._base.private_file import Chunk, update_private_file
from .._base.text import count, size
from .._base.threads import read_ahead, to_its_end
from .._base.writable import obstacle
from .._nats.errors import OptionsError
from .._nats.kv import check_bucket_name, stream_of
from .._nats.model import Json
from .._nats.subjects import check_stream_name
from .._repository.checks.backup import Backup
from .._repository.checks.reader import Query
from .._repository.errors import PathError
from .._repository.local.chain import chained
from .._repository.local.directory import looks_like_backup
from .._repository.local.messages import reading_data
from .._repository.local.sets import is_set_name
from .._repository.repository import Repository, Stop
from .._repository.window import Behind
from .._restore.export.objects import StoredObject
from .._restore.export.revisions import Revisions
from .._restore.export.source import Source
from .._restore.export.summary import MOST_LISTED, Summary
from .._restore.keys.revisions import has_wildcard
from .._restore.keys.spool import Spool
from .._restore.recovery_point import ends_before, reached
from .._snapshot.batch import Batch
from .._snapshot.json_lines import encode_lines
from .._snapshot.rewrite import content_filters
from .argspec import OPENS, PROGRESS, ArgumentSpec
from .module import Context, Outcome
from .shared import sets
from .shared.one_backup import Read, Wanted, read_backup, source_of
from .shared.restore_source import AccountSource, StreamSource, restoring
from .shared.selection import SELECTION, check_subject, selection, unmatched_filters

BACKUP_MESSAGES = ArgumentSpec(
    {
        "path": {"type": "path", "required": True},
        "stream": {"type": "str"},
        "bucket": {"type": "str"},
        "key": {"type": "str", "no_log": False},
        "object": {"type": "str"},
        "set": {"type": "str"},
        "before": {"type": "str"},
        "as_of": {"type": "str"},
        "dest": {"type": "path"},
        "show_payloads": {"type": "bool", "default": False},
        "limit": {"type": "int", "default": 100},
        "temp_path": {"type": "path"},
        **SELECTION,
        **OPENS,
        **PROGRESS,
    }
)
# The options that cannot be combined with each of these.
_EXCLUDED = {
    "set": ("before",),
    "stream": ("bucket",),
    "key": ("object", "subjects", "exclude_subjects"),
    "object": ("since", "subjects", "exclude_subjects", "show_payloads", *content_filters.OPTIONS),
}


async def backup_messages(context: Context) -> Outcome:
    """The work of jetstream_backup_messages."""
    export = _Export(context)
    source = source_of(context.params, export.wanted.stream, latest=True)
    if isinstance(source, AccountSource) and not export.wanted.stream:
        raise OptionsError(
            f"path {context.params['path']} is not the backup of a single stream. Select one with the stream option."
        )
    if export.dest:
        _check_dest(export.dest)
    if not context.params["key"]:
        return await export.from_backup(source, export.read_messages)
    with contextlib.closing(Spool(context.params["temp_path"] or temporary_directory())) as spool:
        return await export.revisions(source, spool)


class _Export:
    """One run. Raises OptionsError for its options."""

    def __init__(self, context: Context) -> None:
        self._context, params = context, context.params
        _check_options(params)
        self._key, self._object = params["key"], params["object"]
        self._selection = selection(params)
        self.dest = os.path.abspath(params["dest"]) if params["dest"] else ""
        bucket = params["bucket"] or ""
        stream = (f"OBJ_{bucket}" if self._object else stream_of(bucket)) if bucket else params["stream"] or ""
        before_ns = values.moment(params["before"], "before") if params["before"] else None
        self.wanted = Wanted(stream, bucket, before_ns, self._selection.until_ns)
        limit = 0 if self._object else params["limit"]
        self._summary = Summary(limit, show=params["show_payloads"], revisions=bool(self._key))
        self._values: Json = {"stream": stream}
        self._warnings: list[Note] = []
        self._changed, self._complete = False, ""
        self._ends: Behind | None = None

    async def from_backup(self, source: AccountSource | StreamSource, read: Read) -> Outcome:
        """Let `read` export the backup that a restore would use."""

        async def work(repository: Repository) -> Outcome:
            found = await read_backup(repository, source, self.wanted, read)
            behind = found.behind or self._ends
            self._warnings += [*found.skipped, *([behind.warning(self._values["stream"])] if behind else ())]
            self._values.update(found.values)
            if (requested := self._selection.as_of(self.wanted.before_ns).until_ns) is not None:
                self._values["recovery_point"] = reached(requested, self._complete, behind)
            return self._outcome()

        return await restoring(self._context, source.address, work)

    def read_messages(self, backup: Backup, stop: Stop) -> None:
        """Export the selected messages, or the object."""
        self._take(backup)
        with reading_data(backup) as data:
            # As in a restore, `before` chooses a full backup, but does not cut it.
            chosen = self._selection.as_of(self.wanted.before_ns if chained(backup) else None)
            source = Source(backup, data, chosen, stop)
            self._complete = source.complete
            if self._object:
                stored = StoredObject(source, self._object)
                self._write(stored.content(self._summary.add))
                self._values["object"] = stored.values()
            else:
                self._write_lines(source.batches())
                self._warnings += unmatched_filters(source.unmatched, chosen, "message")
            self._warnings += source.warnings

    async def revisions(self, source: AccountSource | StreamSource, spool: Spool) -> Outcome:
        """Export the revisions of the key. Unless the options name one backup, that reads all retained ones."""
        params = self._context.params
        # A mirror of a bucket can have the subjects of its origin.
        chosen = dataclasses.replace(self._selection.as_of(self.wanted.before_ns), subjects=(f"$KV.*.{self._key}",))
        revisions = Revisions(spool, chosen)

        def write() -> None:
            self._write_lines(revisions.batches())
            if revisions.unmatched.intersection(chosen.subjects):
                text = f"No backup has a revision of key {self._key!r} in the selected range. Check the spelling."
                self._warnings.append(Note("key_unmatched", text, cause="no_revision", stream=self._values["stream"]))
            self._warnings += unmatched_filters(revisions.unmatched, self._selection, "revision")

        def read(backup: Backup, stop: Stop) -> None:
            self._take(backup)
            revisions.add(backup, stop)
            write()

        def read_all(stop: Stop) -> Outcome:
            _require_kind(self.wanted.stream, "key", "KV_")
            found = sets.Selection(params, Query(data=True), lambda _given: (source.address, [source.address], []))
            if len(found.readers) > 1:
                raise OptionsError(f"path {found.path} has several accounts. Append the account's directory to it.")
            if not revisions.add_retained(found.readers[0], self.wanted.stream, stop):
                raise OptionsError(
                    f"No backup of {self.wanted} found in {found.path}. Check the name.", error="stream_not_found"
                )
            self._values["path"] = found.path
            self._warnings += found.lost
            write()
            return self._outcome()

        if isinstance(source, AccountSource) and (source.set or source.before) and not params["set"]:
            return await to_its_end(read_all)
        return await self.from_backup(source, read)

    def _take(self, backup: Backup) -> None:
        self._values["stream"] = backup.stream
        self._ends = ends_before(backup, self._selection.until_ns) if self.wanted.before_ns is None else None
        if self._key or self._object:
            _require_kind(backup.stream, *(("key", "KV_") if self._key else ("object", "OBJ_")))

    def _write_lines(self, batches: t.Iterable[Batch]) -> None:
        # Reading, encoding and writing take about equally long, so each has a thread.
        with (
            read_ahead(map(self._summary.add, batches)) as counted,
            read_ahead(encode_lines(counted) if self.dest else (b"" for _one in counted)) as chunks,
        ):
            self._write(chunks)

    def _write(self, chunks: t.Iterable[Chunk]) -> None:
        if not self.dest:
            collections.deque(chunks, maxlen=0)
            return
        try:
            self._changed = update_private_file(self.dest, chunks, check=self._context.check_mode)
        except OSError as exc:
            if exc.errno in (errno.ENOSPC, errno.EDQUOT, errno.EFBIG) and exc.filename == self.dest:
                raise PathError(
                    f"Cannot write {self.dest}: {why(exc)}. Free up space, or choose another dest.", error="no_space"
                ) from exc
            raise

    def _outcome(self) -> Outcome:
        found = {**self._values, **self._summary.values(), **({"dest": self.dest} if self.dest else {})}
        what = f"{count(self._summary.count, 'message')} of stream {found['stream']}"
        if self._key:
            what = f"{count(self._summary.count, 'revision')} of key {self._key}"
        elif self._object:
            what = f"object {self._object} ({size(found['object']['size'])}, digest verified)"
        if not self.dest:
            sentence = f"Found {what} in {found['path']}."
        elif self._changed:
            sentence = f"{'Would write' if self._context.check_mode else 'Wrote'} {what} to {self.dest}."
        else:
            sentence = f"{self.dest} already contains {what}."
        return Outcome(self._changed, found, warnings=tuple(self._warnings), sentence=sentence)


def _check_options(params: t.Mapping[str, t.Any]) -> None:
    for name in ("stream", "bucket", "key", "object", "dest"):
        if params[name] == "":
            raise OptionsError(f"{name} is empty. Specify a value, or omit the option.")
    for name, others in _EXCLUDED.items():
        if params[name] and (given := [one for one in others if params[one]]):
            raise OptionsError(f"{name} and {given[0]} are mutually exclusive. Remove one of them.")
    if not 0 <= params["limit"] <= MOST_LISTED:
        raise OptionsError(
            f"limit must be between 0 and {MOST_LISTED}, not {params['limit']}. To get all messages, set dest."
        )
    if is_address(params["dest"] or ""):
        raise OptionsError("dest must be a local file, not a URL.")
    if params["stream"]:
        check_stream_name(params["stream"])
    if params["bucket"]:
        check_bucket_name(params["bucket"])
        if not (params["key"] or params["object"]):
            raise OptionsError(
                f"bucket requires key or object. For all its messages, set stream to KV_{params['bucket']} or "
                f"OBJ_{params['bucket']}."
            )
    if params["key"]:
        check_subject("key", params["key"], "key")
        if has_wildcard(params["key"]):
            raise OptionsError(
                f"key: {params['key']!r} has a wildcard. Specify one key, or select several with stream and subjects."
            )


def _require_kind(stream: str, option: str, prefix: str) -> None:
    if not stream.startswith(prefix):
        raise OptionsError(
            f"{option} requires a bucket, whose stream is named {prefix}<bucket>, but the stream is {stream}. Select "
            f"the bucket, or remove {option}."
        )


def _check_dest(dest: str) -> None:
    """Refuse a file that cannot be written, or that would damage a backup."""
    parent, name = os.path.split(dest)
    if looks_like_backup(parent) or (name.endswith(".json") and is_set_name(name.removesuffix(".json"))):
        raise PathError(f"dest {dest} would be part of a backup. Choose another directory or name.")
    if found := obstacle(parent, probe=False):
        raise PathError(f"Cannot write dest {dest}: {found.reason}. Choose another path.", error="path_not_writable")
    if exists(dest):
        file_size(dest, ANY)  # refuses a directory, a link and a device
