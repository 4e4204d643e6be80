# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compression and encryption of objects, as streams of chunks."""

from __future__ import annotations

import functools
import hashlib
import itertools
import typing as t
import zlib

from ..._store.age import encrypted, recipients_of
from ..._store.place import StoreError
from ..._store.store import MIB

GZIP = b"\x1f\x8b"
_GZIP_WINDOW = 31
#: Parsing a recipient can start a process.
keys_of = functools.lru_cache(maxsize=8)(recipients_of)


@functools.lru_cache(maxsize=8)
def _digest(recipients: tuple[str, ...]) -> str:
    # An SSH key ends with a comment.
    keys = sorted({" ".join(one.split()[:2]) for one in recipients})
    return hashlib.sha256("\n".join(keys).encode()).hexdigest()[:8]


def suffix(recipients: t.Sequence[str]) -> str:
    """How the name of an object ends that is encrypted for `recipients`, in any order."""
    return f".{_digest(tuple(recipients))}.age" if recipients else ""


class Sealed(bytes):
    """The first chunk of a pack. Its frames are encrypted already."""


def sealed(chunks: t.Iterable[bytes], recipients: t.Sequence[str]) -> t.Iterator[bytes]:
    """The chunks, encrypted if there are recipients."""
    rest = iter(chunks)
    first = list(itertools.islice(rest, 1))
    every = itertools.chain(first, rest)
    yield from (
        encrypted(every, keys_of(tuple(recipients)))
        if recipients and not (first and isinstance(first[0], Sealed))
        else every
    )


def compressed(chunks: t.Iterable[bytes], *, fast: bool = False) -> t.Iterator[bytes]:
    """The chunks in gzip format. None of the results is empty, which encryption would take for the end."""
    coder = zlib.compressobj(2 if fast else 6, wbits=_GZIP_WINDOW)
    yield from filter(None, map(coder.compress, chunks))
    yield coder.flush()


def decompressed(chunks: t.Iterable[bytes], where: str, most: float = float("inf")) -> t.Iterator[bytes]:
    """The reverse, in chunks of bounded size. Raises StoreError for damage, and beyond `most` bytes."""
    coder = zlib.decompressobj(_GZIP_WINDOW)
    try:
        for chunk in chunks:
            part = coder.decompress(chunk, MIB)
            while part:
                most -= len(part)
                if most < 0:
                    raise damaged(where)
                yield part
                part = coder.decompress(coder.unconsumed_tail, MIB)
            if coder.unused_data:
                raise damaged(where)
    except zlib.error:
        raise damaged(where) from None
    if not coder.eof:
        raise damaged(where)


def damaged(where: str) -> StoreError:
    """The error for an object whose content is wrong."""
    return StoreError(
        f"{where} is damaged. Use another backup set, another repository, or an earlier point in time. In a versioned "
        "bucket, use as_of to read the earlier content.",
        error="backup_invalid",
    )


def lacks(place: object, key: str) -> StoreError:
    """The error for an object that a set needs and the store does not have."""
    return StoreError(
        f"{place} is missing {key}, which the backup set requires. Use another set or an earlier point in time. In a "
        "versioned bucket, use as_of to recover it.",
        error="backup_invalid",
    )
