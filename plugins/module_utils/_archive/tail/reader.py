# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Read increments: messages, and after those of each increment the moment that ends them."""

from __future__ import annotations

from collections.abc import Iterator

from ..._files.reading import DATA, open_file
from ..bounds import allowance
from ..codec.s2 import FrameParser, decode_frame
from ..data import Data
from ..errors import ArchiveError
from ..frames import Path, Stop, frames_of
from ..v2.entries import MAGIC, EntryParser
from ..v2.sieve import Other, Sieve
from ..v2.walk import Message, subject_text
from .moment import NAME, Moment

_READ = 256 * 1024


def read_tail(
    path: Path, after: int | None = None, payloads: bool = True, stop: Stop = None
) -> Iterator[Message | Moment]:
    """Return the messages and moments of a file in order. after: the last sequence before the file, if known.

    Every block is decoded and its checksum compared. Raises ArchiveError for damage, and OSError.
    """
    parser = EntryParser(payloads=payloads)
    last, count, ended = after, 0, False
    for frame in frames_of(path, stop, allowance(path, 0)):
        for entry in parser.feed(decode_frame(frame)):
            ended = not entry.sequence
            if entry.sequence:
                if last is not None and entry.sequence <= last:
                    raise _invalid(f"message {entry.sequence} comes after {last}", entry.place)
                last = entry.sequence
                count += 1
                subject, header = subject_text(entry.name), entry.header or b""
                yield Message(last, entry.time_ns, subject, header, entry.payload_size, entry.payload)
                continue
            if entry.name != NAME:
                raise _invalid("an entry is neither a message nor a moment", entry.place)
            moment = Moment.load(entry)
            _check(moment, after, last, count, entry.place)
            after = last = moment.last_seq
            count = 0
            yield moment
    if not ended and not (stop is not None and stop()):
        raise _invalid("the file ends without a moment", "its end")


def _check(moment: Moment, after: int | None, last: int | None, count: int, place: str) -> None:
    if after is not None and moment.after != after:
        raise _invalid(f"an increment after sequence {moment.after} follows {after}", place)
    if count != moment.messages:
        raise _invalid(f"an increment has {count} messages, and should have {moment.messages}", place)
    if moment.last_seq < max(moment.after, last or 0):
        raise _invalid(f"an increment ends at sequence {moment.last_seq}, before its last message", place)


def _invalid(message: str, place: str) -> ArchiveError:
    return ArchiveError("tail_invalid", message, place)


def read_moments(path: Data, after: int | None = None, stop: Stop = None) -> Iterator[Moment]:
    """Return the moments of a file in order. It reads and checks the same as read_tail, but faster."""
    others, number, last = list[Other](), 0, after or 0
    sieve = Sieve(others=others)
    for frame in frames_of(path, stop, allowance(path, 0)):
        sieve.feed(decode_frame(frame))
        for one in others:
            number += 1
            place = f"increment {number}"
            (entry,) = EntryParser().feed(MAGIC + one.data)
            if entry.name != NAME:
                raise _invalid("an entry is neither a message nor a moment", place)
            if one.messages and one.first <= last:
                raise _invalid(f"message {one.first} comes after {last}", place)
            moment = Moment.load(entry)
            _check(moment, after, one.last if one.messages else last, one.messages, place)
            after = last = moment.last_seq
            yield moment
        others.clear()
    if not (number and sieve.complete) and not (stop is not None and stop()):
        raise _invalid("the file ends without a moment", "its end")


def last_moment(path: Path, position: int) -> Moment:
    """Return the last moment of a file, which begins at a position. Raises ArchiveError and OSError."""
    frames, parser = FrameParser(position), EntryParser()
    parser.feed(MAGIC)
    with open_file(path, DATA) as file:
        file.seek(position)
        while data := file.read(_READ):
            for frame in frames.feed(data):
                for entry in parser.feed(decode_frame(frame)):
                    if entry.name == NAME and not entry.sequence:
                        return Moment.load(entry)
    raise _invalid("the last moment is missing", f"byte {position}")
