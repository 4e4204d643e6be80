# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What every kind of object store can do. `opening.py` finds the kind that an address needs."""

from __future__ import annotations

import abc
import contextlib
import dataclasses
import datetime
import time
import typing as t

from .._base.directories import temporary_directory
from .place import MissingObjectError, Place, StoreError, TransientError, UnsupportedError, ignoring

MIB = 1 << 20
#: The `block_size` of a store without range requests.
NO_RANGES = 1 << 62
DOCUMENT = 256 * MIB
#: Ends the name of an object that is about to replace an archived one.
REPLACEMENT = ".new"
#: A request of a brief store has ended after this time, whatever happened to it.
BRIEF = datetime.timedelta(seconds=20)
#: No retry of a request begins later than this after its first attempt.
RETRIES = datetime.timedelta(minutes=2)
# Seconds between the attempts of a create.
_PAUSES = (0.2, 0.5, 1.0, 2.0, 4.0, 8.0)


@dataclasses.dataclass(frozen=True)
class Stored:
    """An object: its name below the prefix, its size in bytes, and when it was written, by the clock of the store.

    `tag` changes when somebody writes other content under this name.
    """

    key: str
    size: int
    modified: datetime.datetime
    tag: str = ""


class Store(abc.ABC):
    """The objects of one place. Every method raises StoreError. Safe to use from several threads."""

    def __init__(self, place: Place) -> None:
        self.place = place
        #: The directory for content that does not fit into memory on its way to the store or back.
        self.temp_path = temporary_directory()
        #: Whether the store enforces conditional writes; `None` if unknown. If not, two concurrent calls of `create`
        #: can both succeed, so the caller needs a lock.
        self.conditional: bool | None = True
        #: `part` downloads blocks of about this size, or entire objects.
        self.block_size = NO_RANGES

    @abc.abstractmethod
    def put(self, key: str, chunks: t.Iterable[bytes], size: int) -> None:
        """Store an object of about `size` bytes. If `chunks` raises, the object does not appear."""

    def create(self, key: str, content: bytes) -> bool:
        """Store a small object if there is none of this name. Returns whether the object has this content now.

        Only its content identifies an object after a lost response. So rival callers need different content.
        """
        pauses, deadline = iter(_PAUSES), time.monotonic() + RETRIES.total_seconds()
        while True:
            if not self.conditional:
                # S3 can deny the request for a missing object, if the user may list only a prefix.
                denied = ["store_denied"] if self.conditional is None else []
                with ignoring("store_object_missing", *denied):
                    return self.read(key) == content
            try:
                if self._create(key, content):
                    return True
                failure = StoreError(f"{self.place}: {key} can be neither created nor read. Check the store's log.")
            except TransientError as exc:
                failure = exc
            except UnsupportedError:
                if self.conditional is False:
                    raise
                self.conditional = False
                continue
            # Even a rejection proves nothing: a proxy or an NFS client can have sent the request twice.
            with contextlib.suppress(MissingObjectError):
                return self.read(key) == content
            if (pause := next(pauses, None)) is None or time.monotonic() > deadline:
                raise failure
            time.sleep(pause)

    def _create(self, key: str, content: bytes) -> bool:  # noqa: ARG002 - for the stores that can write
        """One attempt, with a condition unless `conditional` is false. Returns false if the condition fails."""
        raise UnsupportedError(self.place, "creating objects")

    def probe_conditional(self, key: str, content: bytes) -> None:
        """Determine `conditional` with one request, which tries to create an object that exists with this content."""
        if self.conditional is None:
            try:
                with contextlib.suppress(TransientError):  # it stays unknown, which is safe
                    self.conditional = not self._create(key, content)
            except UnsupportedError:
                self.conditional = False

    @abc.abstractmethod
    def size(self, key: str) -> int:
        """The size of an object in bytes. Raises MissingObjectError."""

    @abc.abstractmethod
    def chunks(self, key: str, size: int) -> t.Iterator[bytes]:
        """The content of an object of `size` bytes. An interrupted download goes on where it stopped."""

    def part(self, key: str, span: range) -> t.Iterator[bytes]:
        """A range of bytes within an object."""
        at = 0
        for chunk in self.chunks(key, self.size(key)) if span else ():
            if wanted := chunk[max(0, span.start - at) : max(0, span.stop - at)]:
                yield wanted
            at += len(chunk)

    @abc.abstractmethod
    def list(self, prefix: str) -> t.Iterator[Stored]:
        """All objects whose names begin with `prefix` and a slash; all objects of the place without one."""

    @abc.abstractmethod
    def delete(self, keys: t.Sequence[str]) -> None:
        """Delete objects. One that is not there is fine."""

    def clear(self, prefix: str, is_own: t.Callable[[str], bool], older: datetime.timedelta) -> None:  # noqa: B027
        """Remove what uploads left that were killed so long ago. Most stores need nothing.

        Other people can have files there. So where such a rest has a name, it must be below `prefix` and `is_own`.
        """

    def limit_silence(self, seconds: float, key: str) -> t.ContextManager[None]:  # noqa: ARG002
        """During the block, fail all requests once the store has responded to none for so long.

        `key`: an object to ask for meanwhile. Stores with short timeouts need none of this.
        """
        return contextlib.nullcontext()

    def require_lasting(self) -> None:  # noqa: B027
        """Raise StoreError if the place would lose what is written there. Most stores keep it."""

    def archived(self, prefix: str) -> t.Iterable[str]:  # noqa: ARG002 - only some stores have archives
        """The objects below `prefix` that are listed, but cannot be read at once."""
        return ()

    def archived_among(self, keys: t.Sequence[str]) -> t.Iterable[str]:  # noqa: ARG002 - as in `archived`
        """The same for a store whose listing does not show it. Each key costs a request there."""
        return ()

    def has_stream(self, name: str, created: str) -> bool:  # noqa: ARG002 - only some stores can have streams
        """Whether the place is in the account that has this stream, so that both would be lost together."""
        return False

    def folders(self) -> t.Iterable[str]:
        """The first parts of the names of all objects, up to a slash."""
        return {one.key.partition("/")[0] for one in self.list("") if "/" in one.key}

    def start(self, one: Stored, size: int) -> bytes:
        """The first `size` bytes of an object, or all if it has fewer."""
        found = b""
        for chunk in self.chunks(one.key, min(one.size, size)):
            found += chunk
            if len(found) >= size:
                break
        return found[:size]

    def read(self, key: str) -> bytes:
        """The content of a small object. Raises MissingObjectError."""
        size = self.size(key)
        if size > DOCUMENT:
            raise StoreError(f"{self.place}: {key} is {size} bytes, which exceeds the limit for its object type.")
        return b"".join(self.chunks(key, size))
