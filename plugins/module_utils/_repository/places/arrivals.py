# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Brings the data of streams from a place while they are restored. Each goes again as soon as its stream is done."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import os
import typing as t

from ..._files.room import lacking_room
from ..._files.writing import write_chunks
from ..._store.errors import StoreError
from ..directory import MANIFEST, os_errors
from ..errors import BackupError, PathError
from ..manifest import FileDigest
from ..sets.set_file import parse, set_path
from ..stream_directory import place_of
from ..writer import in_thread
from . import layout
from .download import SPARE, only_streams
from .outline import write_outline
from .source import Source

# Beside those that are restored, one stream is checked and one arrives.
_NEXT = 2
# More may wait, up to so many bytes. Small streams would otherwise spend their time on round trips.
_AHEAD = 8 << 20


@dataclasses.dataclass(frozen=True)
class _Stream:
    """C(files): what the outline lacks of its backup."""

    source: Source
    files: tuple[FileDigest, ...]

    @property
    def size(self) -> int:
        return sum(file.size for file in self.files)


class Arrivals:
    """The outlines of some sets in the directory C(path). Its methods take the directory of a stream in one of them.

    Making it raises StoreError and PathError.
    """

    def __init__(self, path: str, parts: t.Sequence[tuple[Source, layout.Index]]) -> None:
        self._path = path
        self._streams: dict[str, _Stream] = {}
        #: The streams in flight, each with the bytes that are still to come.
        self._coming: dict[str, int] = {}
        self._turn: asyncio.Condition | None = None
        sizes = layout.stored_data(parts[0][0].store, parts[0][0].account)
        for source, index in parts:
            source.sizes = sizes
            about = parse(index.set_file.encode(), set_path(os.path.join(path, source.about.name)))
            small = {
                name: [one for one in files if one.name.endswith(".json")] for name, files in index.streams.items()
            }
            final = write_outline(source, path, only_streams(about, index.streams), small)
            for name, files in index.streams.items():
                place = place_of(final, name)
                here = os.listdir(place)
                self._streams[place] = _Stream(source, tuple(one for one in files if one.name not in here))

    def size(self, place: str) -> int:
        """The bytes that have to be fetched."""
        return self._streams[place].size

    def is_listed(self, place: str) -> bool:
        """Whether only data is missing here, and the place lists it."""
        stream = self._streams[place]
        sizes, recipients = stream.source.sizes or {}, stream.source.about.recipients
        return all(
            not file.name.endswith(".json") and sizes.get(layout.data_name(file.sha256, recipients), -1) >= file.size
            for file in stream.files
        )

    @contextlib.asynccontextmanager
    async def fetched(self, place: str, at_once: int) -> t.AsyncIterator[None]:
        """Have all files of a stream here during a block. C(at_once): how many streams are restored side by side.

        Raises BackupError.
        """
        stream = self._streams[place]
        turn = self._turn = self._turn or asyncio.Condition()
        async with turn:
            await turn.wait_for(lambda: not self._coming or self._fits(stream.size, at_once))
            self._coming[place] = stream.size
        try:
            if lacking := lacking_room(self._path, stream.size, spare=SPARE):
                raise PathError(f"{lacking} Set temp_path to a directory with more room.", error="no_space")
            await in_thread(lambda stop: self._fetch(place, stream, stop))
            yield
        finally:
            for file in stream.files:
                with contextlib.suppress(OSError):
                    os.unlink(os.path.join(place, file.name))
            async with turn:
                del self._coming[place]
                turn.notify_all()

    def _fits(self, size: int, at_once: int) -> bool:
        few = len(self._coming) < at_once + _NEXT or size + sum(map(self.size, self._coming)) <= _AHEAD
        return few and not lacking_room(self._path, size + sum(self._coming.values()), spare=SPARE)

    def _fetch(self, place: str, stream: _Stream, stop: t.Callable[[], bool]) -> None:
        """Nothing is synced: after a crash, the next run fetches again.

        The check before the restore holds each file against the manifest. So only that is hashed here.
        """

        def chunks(file: FileDigest) -> t.Iterator[bytes]:
            for chunk in stream.source.chunks(file, hashed=file.name == MANIFEST):
                if stop():
                    return
                yield chunk
                self._coming[place] -= len(chunk)

        try:
            for file in stream.files:
                with os_errors(place):
                    write_chunks(os.path.join(place, file.name), chunks(file), sync=False)
                if stop():
                    return
        except StoreError as exc:
            raise BackupError(f"stream {os.path.basename(place)}: {exc.message}", error=exc.error) from None
