# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Stages a backup with one more increment. Small files of increments are joined; the others become hard links."""

from __future__ import annotations

import itertools
import os
import typing as t

from ..._base.files import DATA, read_pieces, write_chunks
from ..._snapshot.errors import FormatError
from ..._snapshot.increments.join import count_to_join
from ..._snapshot.increments.link import LinkedHash
from ..._snapshot.increments.writer import BEGIN
from ..manifest import FileDigest, Manifest, digest_of, in_chain, tails_of
from ..writer import Increment
from .directory import TAILS

_COPY = 1 << 20


def append_increment(
    path: str, manifest: Manifest, increment: Increment, stage: str, share: t.Callable[[str, str], None]
) -> tuple[FileDigest, ...]:
    """Stage the files of the backup in `path` with one more increment. Raises FormatError and OSError.

    `share` gets the old and the new path of each file that stays as it is.
    """
    files, tails = {one.name: one for one in manifest.files}, tails_of(manifest)
    base = sum(one.size for one in manifest.files if one.name not in tails)
    number = len(tails) - count_to_join([files[name].size for name in tails], increment.size, base)
    joined = [_verified(path, files.pop(name)) for name in tails[number:]]
    for file in files.values():
        share(os.path.join(path, file.name), os.path.join(stage, in_chain(file).name))
    return (*map(in_chain, files.values()), write_tail(os.path.join(stage, TAILS[number]), increment, joined))


def write_tail(target: str, increment: Increment, earlier: t.Sequence[t.Iterable[bytes]] = ()) -> FileDigest:
    """Make the file `target` of the content of `earlier` files and the increment, whose own file is removed."""
    if increment.path and not earlier:
        os.rename(increment.path, target)
        return digest_of(target)
    own = read_pieces(increment.path, DATA, _COPY) if increment.path else (increment.content,)
    hasher, size = LinkedHash(), 0

    def pieces() -> t.Iterator[bytes]:
        nonlocal size
        for piece in itertools.chain((BEGIN,), *map(_without_beginning, (*earlier, own))):
            hasher.update(piece)
            size += len(piece)
            yield piece

    write_chunks(target, pieces(), sync=False)
    if increment.path:
        os.unlink(increment.path)
    return FileDigest(os.path.basename(target), size, hasher.hexdigest())


def _without_beginning(pieces: t.Iterable[bytes]) -> t.Iterator[bytes]:
    skip = len(BEGIN)
    for piece in pieces:
        yield piece[skip:]
        skip = max(skip - len(piece), 0)


def _verified(directory: str, expected: FileDigest) -> t.Iterator[bytes]:
    """The content of a file. Raises FormatError at its end if it is not as `expected`."""
    hasher = LinkedHash()
    for piece in read_pieces(os.path.join(directory, expected.name), DATA, min(_COPY, expected.size)):
        hasher.update(piece)
        yield piece
    # Damage must not get a new digest that fits.
    if hasher.hexdigest() != expected.sha256:
        raise FormatError("tail_invalid", "it was modified after it was written", expected.name)
