# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Read the frames of an S2 file."""

from __future__ import annotations

import os
from collections.abc import Iterator
from typing import Callable, Union

from .bounds import Allowance
from .codec.s2 import Frame, FrameParser
from .data import Data, pieces_of

Path = Union[str, os.PathLike[str]]
Stop = Union[Callable[[], bool], None]


def frames_of(path: Data, stop: Stop = None, allowed: Allowance | None = None) -> Iterator[Frame]:
    """Return the frames of an S2 file. Raises ArchiveError for damage and for a cut file, unless stop ended it."""
    parser = FrameParser()
    for data in pieces_of(path):
        if stop is not None and stop():
            return
        for frame in parser.feed(data):
            if allowed is not None:
                allowed.take(frame.raw_length, frame.place)
            yield frame
    parser.finish()
