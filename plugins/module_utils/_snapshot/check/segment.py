# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Decode, check and count a few MiB of a snapshot. This is one task of a full check.

Tasks and results are dicts for JSON, so that other processes can do them.

- Every task has path, start and end (bytes of the file, at bounds of chunks) and offset (the first decoded byte).
- A task that runs in this process may have content: the bytes from start to end. Then no file is read.
- A V1 task also has pieces: members or parts of them. A V2 task has aligned, least and most.
- many_subjects is set once there are too many to count.
- A result has error: None or [id, place, message]. Its tally is a Tally, which `Worker` rebuilds from JSON.
"""

from __future__ import annotations

import json
import re
import sys
from collections.abc import Iterator
from typing import Any

from ..._base.files import DATA, open_file
from ..codec.s2 import FrameParser
from ..data import Allowance
from ..errors import FormatError
from ..v1.blocks import COMPRESSED, Block
from ..v1.checksums import damaged
from ..v1.index import BlockIndex
from ..v2.reader import read_numbers
from .count_messages import MOST_SUBJECT, Tally, count_entries, count_records
from .engine import Engine, choose

#: What a result holds of the segment's head and of its last entry, if that goes on: all that an entry can have before
#: its content.
MARGIN = MOST_SUBJECT + 64
_READ = 256 * 1024
_TIME = re.compile(rb"(?<=[\x00-\x7f])[\x80-\xff]{8}[\x01-\x7f]")
_CHAIN = 3
_MOST_TRIES = 20_000
_LONGEST_NAME_LENGTH = 3
_MOST_BAD = 1000


def run_task(task: dict[str, Any], engine: Engine) -> dict[str, Any]:
    """Run a task. Damage is in the result. Raises OSError if the file cannot be read."""
    try:
        data = _decoded(task, engine)
    except FormatError as error:
        return {"error": [error.error, error.place, error.message], "damaged": True}
    return _entries(task, data, engine) if task.get("pieces") is None else _pieces(task, data, engine)


def _decoded(task: dict[str, Any], engine: Engine) -> bytes:
    content = task.get("content")
    if content is None:
        with open_file(task["path"], DATA) as file:
            file.seek(task["start"])
            content = file.read(task["end"] - task["start"])
    parser = FrameParser(task["start"])
    view, decoded = memoryview(content), list[bytes]()
    for pos in range(0, len(view), _READ):
        # Without the empty ones: a hostile file can have millions.
        decoded += filter(None, map(engine.decode, parser.feed(view[pos : pos + _READ])))
    parser.finish()
    return b"".join(decoded)


def _pieces(task: dict[str, Any], data: bytes, engine: Engine) -> dict[str, Any]:
    tally, expanded = _tally(task), 0
    allowed = Allowance(task["most"])
    hashed, bad = 0, list[int]()
    for piece in task["pieces"]:
        start = piece["offset"] - task["offset"]
        content = data[start : start + piece["size"]]
        if not piece["is_block"]:
            continue
        try:
            block = Block(piece["name"], content, engine, allowed)
            expanded += len(block.data) if content.startswith(COMPRESSED) else 0
            found: list[int] = []
            for batch in count_records(block, index_of(piece["index"]), task["first_seq"], tally):
                if piece.get("key") is not None:
                    hashed += len(batch)
                    found += damaged(batch, tuple(piece["key"]))[: _MOST_BAD - len(found)]
            bad += found
        except FormatError as error:
            return {"error": [error.error, error.place, error.message]}
    return {"error": None, "tally": tally.hashed(), "expanded": expanded, "hashed": hashed, "bad": bad}


def index_of(content: dict[str, Any] | None) -> BlockIndex | None:
    """Return a block's index from a task."""
    if content is None:
        return None
    nodes = {int(base): int(bits, 16) for base, bits in content["deleted"].items()}
    return BlockIndex(content["first"], content["last"], nodes, content["span"])


def _tally(task: dict[str, Any]) -> Tally:
    return Tally(subjects=None if task.get("many_subjects") else set())


def _entries(task: dict[str, Any], data: bytes, engine: Engine) -> dict[str, Any]:
    aligned, offset = task["aligned"], task["offset"]
    begin = synchronise(data, task["least"], task["most"]) if aligned is None else aligned - offset
    result: dict[str, Any] = {"error": None, "begin": None, "size": len(data), "head": _packed(data[:MARGIN])}
    if begin is None:
        return result
    tally = _tally(task)
    try:
        pos, ended = count_entries(data, begin, task["least"], task["most"], tally, engine)
    except FormatError as error:
        result["error"] = [error.error, f"decoded byte {offset + int(error.place or 0)}", error.message]
        pos, ended = len(data), False
    return {
        **result,
        "begin": begin + offset,
        "next": pos + offset,
        "ended": ended,
        "tail": _packed(data[pos : pos + MARGIN]),
        "tally": tally.hashed(),
    }


def _packed(data: bytes) -> str:
    return data.decode("latin-1")


def synchronise(data: bytes, least: int, most: int) -> int | None:
    """Find the probable start of an entry: three valid entries in a row. Return None if there is none.

    The caller must prove the result.
    """
    for tries, found in enumerate(_TIME.finditer(data)):
        if tries > _MOST_TRIES:
            break
        for start in range(found.start() - 1, max(-1, found.start() - 1 - _LONGEST_NAME_LENGTH), -1):
            if _fits(data, start, least, most):
                return start
    return None


def _fits(data: bytes, pos: int, least: int, most: int) -> bool:
    for _entry in range(_CHAIN):
        try:
            name, _time, sequence, header, payload, start = read_numbers(data, pos)
        except IndexError:
            return _entry > 0
        except ValueError:
            return False
        if not least <= sequence <= most or not 0 < name <= MOST_SUBJECT:
            return _entry > 0 and not (name or sequence or header or payload or start != len(data))
        least, pos = sequence + 1, start + name + header + payload
        if pos >= len(data):
            return _entry > 0
    return True


def serve() -> None:
    """Read tasks from standard input, one in each line, and write the results to standard output."""
    engine = choose(0)
    for line in sys.stdin:
        try:
            answer = run_task(json.loads(line), engine)
        except OSError as error:
            answer = {"failed": error.errno, "message": error.strerror or str(error)}
        sys.stdout.write(json.dumps(answer, default=Tally.to_json) + "\n")
        sys.stdout.flush()


def ranges(bounds: list[tuple[int, int]], size: int) -> Iterator[tuple[tuple[int, int], tuple[int, int]]]:
    """Join neighbouring bounds (file byte, decoded byte), so that each range has at least size decoded bytes."""
    begin = bounds[0]
    for bound in bounds[1:-1]:
        if bound[1] - begin[1] >= size:
            yield begin, bound
            begin = bound
    yield begin, bounds[-1]
