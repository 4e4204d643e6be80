# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Write a backup with increments as one archive. Blocks in which nothing was deleted are copied as they are."""

from __future__ import annotations

import os
from collections import deque
from collections.abc import Iterator
from typing import Any, Callable

from ..bounds import allowance
from ..check.engine import choose
from ..codec.s2 import Frame
from ..errors import ArchiveError
from ..frames import Stop, frames_of
from ..reader import Archive
from ..tail.chain import ChainArchive
from ..v2.sieve import Other, Sieve
from ..v2.writer import ArchiveWriter

Decode = Callable[[Frame], bytes]

_END = bytes(5)
# Smaller blocks are joined, so that an archive does not have thousands of them.
_WORTH_COPYING = 64 * 1024
_STATE = ("messages", "bytes", "first_seq", "first_ts", "last_seq", "last_ts")


def known_state(archive: Archive) -> bool:
    """Return whether the archive is one with increments, as of a moment that is known exactly."""
    return (
        isinstance(archive, ChainArchive)
        and archive.exact
        and archive.before is not None
        and archive.state["messages"] > 0
        and all(key in archive.state for key in _STATE)
    )


def can_splice(archive: Archive) -> bool:
    """Return whether L(splice) can write the archive. It must have the format V2."""
    return (
        known_state(archive)
        and archive.format == "V2"
        and isinstance(archive, ChainArchive)
        and archive.after == archive.base_last
    )


def splice(archive: Archive, writer: ArchiveWriter, stop: Stop = None) -> dict[str, Any]:
    """Write the messages of the moment, and return the state of the stream.

    A block that is copied is not decoded, so its checksum goes with it. Raises ArchiveError and OSError.
    """
    if not isinstance(archive, ChainArchive) or archive.before is None:
        raise ValueError("the moment is not known")
    moment = archive.before
    dead = [(0, moment.first_seq - 1), *moment.gone.pairs, (moment.last_seq + 1, 1 << 64)]
    sieve = Sieve(dead)
    # Compiling is worth it only for what has to be decoded.
    deepest = max(min(last, archive.after) for first, last in dead if first <= archive.after)
    decode = choose(os.path.getsize(archive.path) * deepest // max(archive.after, 1)).decode
    frames = frames_of(archive.path, stop, allowance(archive.path, archive.known))
    for frame in frames:
        _sift(frame, sieve, writer, decode)
        if sieve.keeps_all(archive.after):
            _copy(frames, sieve.rest, writer, decode, stop)
            sieve.count += archive.after - sieve.last
            break
    # The last file may have later increments. They are not read, because they may be damaged.
    sieve.others, left = list[Other](), archive.moments
    for path in archive.tails:
        sieve.begin_file()
        for frame in frames_of(path, stop, allowance(path, 0)):
            _sift(frame, sieve, writer, decode)
            left -= len(sieve.others)
            sieve.others.clear()
            if left <= 0:
                break
    return state_of(archive, sieve.count, stop)


def state_of(archive: Archive, found: int, stop: Stop) -> dict[str, Any]:
    """Return the state for a new archive with C(found) messages. Raises ArchiveError if these are not all."""
    wanted = archive.state["messages"]
    if found != wanted and not (stop is not None and stop()):
        raise ArchiveError("chain_incomplete", f"there are {found} messages, and the stream had {wanted}")
    state = {key: archive.state[key] for key in _STATE}
    return {**state, "num_deleted": state["last_seq"] - state["first_seq"] + 1 - wanted}


def _sift(frame: Frame, sieve: Sieve, writer: ArchiveWriter, decode: Decode) -> None:
    """Write what the sieve keeps of a block."""
    carried = len(sieve.rest)
    data, kept = sieve.feed(decode(frame))
    if kept == [(0, len(data))] and frame.raw_length >= _WORTH_COPYING:
        writer.data(data[:carried])
        writer.frame(frame)
        return
    for start, end in kept:
        writer.data(data[start:end])


def _copy(frames: Iterator[Frame], begun: bytes, writer: ArchiveWriter, decode: Decode, stop: Stop) -> None:
    """Copy all blocks that are left, without the end marker. begun: what comes before them."""
    held: deque[Frame] = deque()
    size = 0
    for frame in frames:
        held.append(frame)
        size += frame.raw_length
        while size - held[0].raw_length >= len(_END):
            writer.data(begun)
            begun = b""
            size -= held[0].raw_length
            writer.frame(held.popleft())
    if stop is not None and stop():
        return
    data = b"".join((begun, *map(decode, held)))
    if not data.endswith(_END):
        raise ArchiveError("v2_end_missing", "the archive ends without its end marker", "its end")
    writer.data(data[: -len(_END)])
