# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Writes the directory of a backup with one more increment. The files of the earlier backup become hard links."""

from __future__ import annotations

import contextlib
import dataclasses
import hashlib
import os
import typing as t

from .._archive.errors import ArchiveError
from .._archive.tail.join import count_to_join
from .._archive.tail.moment import Moment
from .._archive.tail.reader import last_moment
from .._archive.tail.writer import BEGIN, TailWriter
from .._archive.v2.walk import Message
from .._files.reading import DATA, open_file
from .._files.trees import link_file
from .._files.writing import create_file, write_new
from .._nats.model import Json
from .checks.inspect import Backup
from .directory import BACKUP_JSON, BASE_JSON, MANIFEST, TAILS
from .manifest import FileDigest, Manifest, digest_of, tails_of

_COPY = 1 << 20


def moment_before(backup: Backup) -> Moment | None:
    """The last moment of a backup's increments; C(None) for a full backup. Raises ArchiveError and OSError."""
    manifest = t.cast("Manifest", backup.manifest)
    if manifest.chain is None:
        return None
    return last_moment(os.path.join(backup.path, tails_of(manifest)[-1]), manifest.chain["last_at"])


class IncrementWriter:
    """Writes an increment behind the backup C(before) into the empty directory C(stage).

    Call C(messages) as often as needed, then C(finish). The calls may come from a thread.
    """

    def __init__(self, before: Backup, stage: str) -> None:
        self._before = before
        self._manifest = t.cast("Manifest", before.manifest)
        self._stage = stage
        self._new = os.path.join(stage, "new")
        self._file = create_file(self._new)
        self._writer = TailWriter(self._file)

    @property
    def count(self) -> int:
        """The number of messages so far."""
        return self._writer.count

    def messages(self, messages: t.Sequence[Message]) -> None:
        """Write the next messages."""
        self._writer.messages(messages)

    def abandon(self) -> None:
        """Remove what was written."""
        self._file.close()
        with contextlib.suppress(FileNotFoundError):  # a failed L(finish) may have renamed it
            os.unlink(self._new)

    def finish(self, moment: Moment, manifest: Manifest) -> tuple[Manifest, int]:
        """End the increment, and write the manifest. C(manifest) describes the stream at C(moment).

        Returns the finished manifest, and the size of the increment in bytes. Raises ArchiveError if an earlier
        increment is damaged, and OSError.
        """
        position = self._writer.finish(moment)
        self._file.close()
        size = os.path.getsize(self._new)
        before = {file.name: file for file in self._manifest.files}
        tails = tails_of(self._manifest)
        joined = count_to_join([before[name].size for name in tails], size)
        kept, last = tails[: len(tails) - joined], tails[len(tails) - joined :]
        files = [self._link(before[name], name) for name in before if name not in last]
        name = TAILS[len(kept)]
        position += self._join([before[one] for one in last], os.path.join(self._stage, name))
        chain = self._manifest.chain or _new_chain(self._manifest)
        manifest = dataclasses.replace(
            manifest,
            files=(*files, digest_of(os.path.join(self._stage, name))),
            chain={**chain, "moments": chain["moments"] + 1, "last_at": position},
        )
        write_new(os.path.join(self._stage, MANIFEST), manifest.dump())
        return manifest, size

    def _link(self, file: FileDigest, name: str) -> FileDigest:
        own = BASE_JSON if name == BACKUP_JSON else name
        source, target = os.path.join(self._before.path, name), os.path.join(self._stage, own)
        link_file(source, target, DATA)
        return dataclasses.replace(file, name=own)

    def _join(self, earlier: t.Sequence[FileDigest], target: str) -> int:
        """Move the increment to C(target), behind the content of earlier files. Returns the bytes before it."""
        if not earlier:
            os.rename(self._new, target)
            return 0
        with create_file(target) as file:
            file.write(BEGIN)
            for one in earlier:
                # Damage must not get a new digest that fits.
                if _copy(os.path.join(self._before.path, one.name), file) != one.sha256:
                    raise ArchiveError("tail_invalid", "it was changed after it was written", one.name)
            begin = file.tell()
            _copy(self._new, file)
        os.unlink(self._new)
        return begin - len(BEGIN)


def _new_chain(base: Manifest) -> Json:
    """The chain behind a full backup. It keeps what only the manifest of that backup has."""
    chain: Json = {"after": int(base.state["last_seq"]), "since": base.started_at, "moments": 0}
    more = {
        "consumers": [one.dump() for one in base.consumers if not one.in_archive],
        "sources": [vars(one) for one in base.sources],
    }
    return {**chain, **{key: records for key, records in more.items() if records}}


def _copy(path: str, file: t.BinaryIO) -> str:
    """Append the increments of a file to another one. Returns the SHA-256 of the whole file."""
    with open_file(path, DATA) as source:
        hasher = hashlib.sha256(source.read(len(BEGIN)))
        while block := source.read(_COPY):
            hasher.update(block)
            file.write(block)
    return hasher.hexdigest()
