# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Writes messages as JSON Lines with the fields of the server's STREAM.MSG.GET response."""

from __future__ import annotations

import binascii
import typing as t
from json.encoder import encode_basestring

from .._base.times import SECOND, format_ns, format_time
from .batch import Batch
from .codec.json_kernel import GROWTH, LINE, TEXT

# JSON allows these in a string, but many programs take them for the end of a line.
_LINE_ENDS = {"\x85": r"\u0085", "\u2028": r"\u2028", "\u2029": r"\u2029"}


def encode_lines(batches: t.Iterable[Batch]) -> t.Iterator[bytes | memoryview]:
    """The lines of each batch, which must not be empty. Like the server, they omit an empty `hdrs` or `data`.

    Two buffers take turns, because clearing new memory would take longer than filling it. So a chunk is valid while
    the next one is encoded, but no longer.
    """
    out = other = b""
    for batch in batches:
        engine, size = batch.engine, -1
        out, other = other, out
        if engine.kernels:
            room = LINE * len(batch) + GROWTH * batch.totals().plain
            out = out if room <= len(out) else engine.buffer(room)
            size = engine.run("to_json_lines", batch.data, batch.rows, len(batch), batch.trailer, TEXT, out)
        yield _plain_lines(batch) if size < 0 else memoryview(out)[:size]


def _plain_lines(batch: Batch) -> bytes:
    """It works on whole columns, because json.dumps for each message is several times slower."""
    names = {one: encode_basestring(one.decode(errors="replace")) for one in set(batch.subjects)}
    blocks, payloads = batch.contents()
    columns = zip(
        map(names.__getitem__, batch.subjects),
        batch.sequences,
        _base64_fields("hdrs", blocks),
        _base64_fields("data", payloads),
        _times(batch.times),
        _text_fields(payloads),
    )
    lines = "".join(
        [
            f'{{"subject":{subject},"seq":{sequence}{headers}{data},"time":"{time}"{text}}}\n'
            for subject, sequence, headers, data, time, text in columns
        ]
    )
    for character, escape in () if lines.isascii() else _LINE_ENDS.items():
        lines = lines.replace(character, escape)
    return lines.encode()


def _base64_fields(name: str, values: t.Sequence[bytes]) -> list[str]:
    if not any(values):
        return [""] * len(values)
    encoded = b"".join(map(binascii.b2a_base64, values)).decode().splitlines()
    return [one and f',"{name}":"{one}"' for one in encoded]


def _text_fields(payloads: t.Sequence[bytes]) -> list[str]:
    try:
        return [f',"text":{one}' for one in map(encode_basestring, map(bytes.decode, payloads))]
    except UnicodeDecodeError:
        return list(map(_text_field, payloads))


def _text_field(payload: bytes) -> str:
    try:
        return f',"text":{encode_basestring(payload.decode())}'
    except UnicodeDecodeError:
        return ""


def _times(times: t.Sequence[int]) -> list[str]:
    """`format_ns` for each, with the calendar worked out once per second."""
    if min(times) < SECOND:
        return list(map(format_ns, times))
    digits = list(map(str, times))
    whole = {second: format_time(int(second) * SECOND)[:-1] for second in {one[:-9] for one in digits}}
    return [f"{whole[one[:-9]]}.{one[-9:].rstrip('0')}".rstrip(".") + "Z" for one in digits]
