# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Writes a large file that only its owner may read, unless it has that content already."""

from __future__ import annotations

import collections
import contextlib
import itertools
import os
import stat
import typing as t

from .directories import begin_sync
from .files import ANY, closing, explaining, make_directories, naming, open_descriptor, replacing, write_all

Chunk = t.Union[bytes, memoryview]
_MODE, _COPY = 0o600, 1 << 20


def update_private_file(path: str, chunks: t.Iterable[Chunk], *, check: bool) -> bool:
    """Replace the file in one step, unless it has this content and mode 0600. Returns whether it differed.

    It takes all `chunks`, also with `check`, which writes nothing. Errors of their source pass as they are.
    """
    rest, equal = iter(chunks), 0
    with contextlib.ExitStack() as stack:
        try:
            old = stack.enter_context(closing(open_descriptor(path, ANY)))
        except FileNotFoundError:
            old = -1

        def read(size: int, offset: int) -> bytes:
            with explaining(path):
                return os.pread(old, size, offset)

        # Nothing is written before the first difference, so a rerun needs no space.
        if old >= 0 and (stat.S_IMODE(os.fstat(old).st_mode) == _MODE or (not check and _has_fixed_mode(old))):
            for chunk in rest:
                if read(len(chunk), equal) != bytes(chunk):
                    rest = itertools.chain((chunk,), rest)
                    break
                equal += len(chunk)
            else:
                if os.fstat(old).st_size == equal:
                    return False
        if check:
            collections.deque(rest, maxlen=0)
            return True
        make_directories(os.path.dirname(path))
        beginning = (read(min(_COPY, equal - offset), offset) for offset in range(0, equal, _COPY))
        with replacing(path, mode=_MODE) as descriptor:
            for chunk in itertools.chain(beginning, rest):
                with naming(path):
                    write_all(descriptor, chunk)
                if len(chunk) >= _COPY:
                    begin_sync(descriptor)
    return True


def _has_fixed_mode(descriptor: int) -> bool:
    """Whether even its owner cannot make a file private, as on a share whose mount options set all modes."""
    with contextlib.suppress(OSError):
        os.fchmod(descriptor, _MODE)
    found = os.fstat(descriptor)
    return stat.S_IMODE(found.st_mode) != _MODE and found.st_uid == os.geteuid()
