# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The compiled loops against the plain ones: the same bytes, counts and errors."""

from __future__ import annotations

import hashlib
import os
import random
import subprocess
import sys
import zipfile
from pathlib import PurePath

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot import batch
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.check import (
    count_messages,
    engine,
    full,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.codec import (
    compiling,
    crc32c,
    kernels,
    s2,
    varint,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.errors import FormatError
from hypothesis import example, given, settings
from hypothesis import strategies as st

from tools import checkout

from . import samples, writers
from .test_batches import INTERPRETED
from .test_full import many


@pytest.fixture(scope="module")
def fast():
    found = engine.accelerated()
    assert found is not None, "numba, which tests/requirements.txt asks for, is not installed"
    return found


def outcome(function, *arguments):
    try:
        return function(*arguments)
    except FormatError as error:
        return error.error, error.message, error.place


@pytest.mark.parametrize("path", samples.BACKUPS, ids=samples.name)
def test_archives_of_real_servers(path, fast):
    found = full.full_file(samples.data_file(path), engine=fast)
    assert found.engine == "numba"
    plain = full.full_file(samples.data_file(path), engine=engine.PYTHON)
    assert found.content == plain.content
    assert found.problems == plain.problems


@settings(max_examples=120, deadline=None)
@given(seed=st.integers(0, 2**32), flips=st.integers(0, 3))
def test_blocks(fast, seed, flips):
    chance = random.Random(seed)
    words = [chance.randbytes(chance.randrange(1, 30)) for _word in range(5)]
    data = b"".join(chance.choice(words) * chance.choice((1, 1, 9, 3000)) for _part in range(chance.randrange(1, 40)))
    block = bytearray(writers.compressed_frame(data[: 1 << 20], seed))
    for _flip in range(flips):
        block[chance.randrange(8, len(block))] ^= 1 << chance.randrange(8)
    frames = outcome(s2.FrameParser().feed, s2.S2_IDENTIFIER + bytes(block))
    for frame in frames if isinstance(frames, list) else ():
        assert outcome(fast.decode, frame) == outcome(s2.decode_frame, frame)
        if not flips:
            # `decode` would hide a wrong result behind its fallback.
            payload, out = bytes(frame.payload), fast.buffer(frame.raw_length)
            assert not fast.run("decode_tags", payload, s2.raw_length(payload)[1], len(payload), out, len(out))
            assert out == data[: 1 << 20]
        if frame.raw_length < 3000:
            assert outcome(INTERPRETED.decode, frame) == outcome(s2.decode_frame, frame)


@settings(max_examples=400, deadline=None)
@given(seed=st.integers(0, 2**32), flips=st.integers(0, 3))
@example(seed=1_512_920_382, flips=3)  # a time of 65 bits
def test_entries(fast, seed, flips):
    chance = random.Random(seed)
    raw = bytearray(writers.v2_raw(many(chance.randrange(1, 60), seed), end=chance.random() < 0.7))
    start = raw.index(b"}") + 1
    for _flip in range(flips):
        raw[chance.randrange(start, len(raw))] ^= 1 << chance.randrange(8)
    data = bytes(raw[: chance.randrange(start, len(raw) + 1)])
    results = []
    for one in (fast, engine.PYTHON):
        count = count_messages.Tally()
        result = outcome(count_messages.count_entries, data, start, 1, (1 << 64) - 1, count, one)
        results.append((result, count))
    assert results[0] == results[1]


def test_more_entries_than_a_batch(fast, monkeypatch):
    monkeypatch.setattr(batch, "MAX_ROWS", 10)
    raw = writers.v2_raw(many(95))
    start = raw.index(b"}") + 1
    counts = count_messages.Tally(), count_messages.Tally()
    for one, count in zip((fast, engine.PYTHON), counts, strict=True):
        assert count_messages.count_entries(raw, start, 1, 1 << 40, count, one) == (len(raw), True)
    assert counts[0] == counts[1]
    assert counts[0].messages == 95


def test_the_checksum_without_the_library(fast, monkeypatch):
    monkeypatch.setattr(crc32c, "extend", crc32c.python_extend)
    for size in (1, 7, 8, 9, 1000):
        (frame,) = s2.FrameParser().feed(writers.compressed_stream(random.Random(size).randbytes(size)))
        assert fast.decode(frame) == s2.decode_frame(frame)


@pytest.fixture
def attempts(monkeypatch):
    """numba is missing. Lists for each attempt to load the kernels whether it may compile them."""
    found = []
    monkeypatch.setattr(engine, "_attempts", {})
    monkeypatch.setattr(engine, "_uncompiled", [])
    monkeypatch.setitem(engine.missed, "numba", 0)
    monkeypatch.setattr(compiling, "load", lambda *, may_compile: found.append(may_compile))
    return found


def test_without_numba(attempts):
    assert engine.accelerated() is None
    assert engine.choose(1 << 40) is engine.PYTHON
    assert (attempts, engine.missed["numba"]) == ([True, False], 1 << 40)


def test_small_files_are_not_worth_it(attempts):
    assert (engine.choose(1 << 20), attempts) == (engine.PYTHON, [])
    with engine.without_compiling():
        engine.choose(1 << 40)
    for expected in ([False], [False], [False, True]):
        engine.choose(30 << 20)
        assert attempts == expected


LOAD = """
import sys
from {package}.check import engine, full
from {package}.codec import compiling
original, calls = compiling._compile, []
compiling._compile = lambda processor: calls.append(1) or original(processor)
found = full.full_file(sys.argv[1], engine=engine.accelerated())
print(found.engine, found.valid, bool(calls))
"""


def checked_in_a_new_process(cache, before=""):
    """(engine, valid, whether it compiled)."""
    code = before + LOAD.format(package=engine.__package__.rpartition(".")[0])
    environment = {**os.environ, "PYTHONPATH": os.pathsep.join(sys.path), "NATSOPS_CACHE_PATH": str(cache)}
    command = [sys.executable, "-c", code, str(samples.data_file(samples.BACKUPS[0]))]
    return subprocess.run(command, env=environment, capture_output=True, text=True, check=True).stdout.split()


def test_machine_code_is_kept_and_never_run_if_it_is_damaged(tmp_path):
    cache = tmp_path / "cache"
    assert checked_in_a_new_process(cache) == ["numba", "True", "True"]
    assert checked_in_a_new_process(cache) == ["numba", "True", "False"]
    (kept,) = cache.glob("kernels-*.bin")
    # One bit in the machine code.
    flipped = bytearray(kept.read_bytes())
    flipped[flipped.index(b"\x7fELF") + 200] ^= 1
    kept.write_bytes(flipped)
    assert checked_in_a_new_process(cache) == ["numba", "True", "True"]
    assert checked_in_a_new_process(cache) == ["numba", "True", "False"]
    # Others could have put their own code here.
    cache.chmod(0o770)
    assert checked_in_a_new_process(cache) == ["numba", "True", "True"]


def test_machine_code_from_a_zip_file_is_found_at_another_path(tmp_path, monkeypatch):
    """As Ansible sends it. The user's own settings for numba do not move the code."""
    monkeypatch.setenv("NUMBA_CACHE_DIR", str(tmp_path / "shared"))
    monkeypatch.setenv("XDG_CACHE_HOME", str(tmp_path / "shared"))
    for task, compiles in (("first", "True"), ("second", "False")):
        with zipfile.ZipFile(tmp_path / f"{task}.zip", "w") as packed:
            inside = PurePath("ansible_collections/natsops/jetstream/plugins")
            for package in (inside / "module_utils", inside, *inside.parents[:-1]):
                packed.writestr(f"{package}/__init__.py", "")
            for path in (checkout.ROOT / "plugins").glob("module_utils/**/*.py"):
                packed.write(path, inside / path.relative_to(checkout.ROOT / "plugins"))
        first = f"import sys; sys.path.insert(0, {packed.filename!r})"
        assert checked_in_a_new_process(tmp_path / "cache", first) == ["numba", "True", compiles]
    assert not (tmp_path / "shared").exists()


# What MemoryDenyWriteExecute of systemd does: prctl(PR_SET_MDWE, PR_MDWE_REFUSE_EXEC_GAIN). Linux has it since 6.3.
DENY = "import ctypes; assert ctypes.CDLL(None).prctl(65, *map(ctypes.c_ulong, (1, 0, 0, 0))) == 0"


@pytest.mark.parametrize("warm", [False, True])
def test_plain_python_checks_where_memory_may_not_become_code(tmp_path, warm):
    if warm:
        assert checked_in_a_new_process(tmp_path / "cache")[0] == "numba"
    assert checked_in_a_new_process(tmp_path / "cache", DENY)[:2] == ["python", "True"]


def test_a_loop_that_needs_other_code_is_not_loaded(monkeypatch):
    monkeypatch.setattr(compiling, "cached_code", lambda _key: b'[{}, ["numba_unknown_helper"]]\n')
    assert compiling.load(may_compile=False) is None


@pytest.mark.parametrize("damaged", [False, True])
def test_the_digest_of_a_large_file(tmp_path, fast, damaged):
    """It is computed beside the check, which can end early."""
    content = s2.encode_stored(writers.v2_raw(many(50)))
    content += b"\xfe\x00\x00\x40" + bytes(1 << 22)  # padding
    content += content[-(1 << 22) - 4 :] * 3
    content = content[:30] + b"x" + content[31:] if damaged else content
    (tmp_path / "data").write_bytes(content)
    found = full.full_file(tmp_path / "data", engine=fast)
    assert (found.valid, found.sha256) == (not damaged, hashlib.sha256(content).hexdigest())


# Compiled code does not check an index: it reads whatever is there. Python raises IndexError.
def decoded_by_the_loop(block):
    """The bytes of a block, by the loop as plain Python; None if the loop refuses it."""
    size, pos = s2.raw_length(block)
    out = bytearray(size)
    return None if kernels.decode_tags(block, pos, len(block), out, size) else bytes(out)


# After eight literal bytes: each form of a literal and of a copy, then a near copy with each form of a repeat.
TAGS = [
    (bytes((60 << 2, 0)) + b"a", 1),
    (bytes((63 << 2, 0, 0, 0, 0)) + b"a", 1),
    (bytes((3 << 2 | 2, 8, 0)), 4),
    (bytes((3 << 2 | 3, 8, 0, 0, 0)), 4),
    *((bytes((1, 8)) + writers.repeat(length), 4 + length) for length in (4, 16, 304)),
]


@pytest.mark.parametrize(("tags", "length"), TAGS)
def test_the_decoder_stays_inside_a_block_that_is_cut_off(tags, length):
    block = varint.write_uvarint(8 + length) + bytes((7 << 2,)) + b"abcdefgh" + tags
    assert decoded_by_the_loop(block) == (b"abcdefgh" * 50)[: 8 + length]
    assert [size for size in range(2, len(block)) if decoded_by_the_loop(block[:size]) is not None] == []
    assert decoded_by_the_loop(block + b"x") is None


@pytest.mark.parametrize("tag", [bytes((1, 0)), bytes((1, 9)), bytes((7 << 2 | 1, 8)), bytes((4 << 2,)) + b"12345"])
def test_the_decoder_copies_nothing_from_before_its_output_or_past_it(tag):
    assert decoded_by_the_loop(bytes((12, 7 << 2)) + b"abcdefgh" + tag) is None


def test_the_count_stays_inside_entries_that_are_cut_off_or_damaged(monkeypatch):
    monkeypatch.setattr(batch, "MAX_ROWS", 2)
    raw = writers.v2_raw([(1, "a", b"", b"long" * 40), (2, "b", b"NATS/1.0\r\n\r\n", b""), (5, "a", b"", b"x")])
    start = raw.index(b"}") + 1
    endless_time = raw[: start + 1] + b"\xff" * 11
    for data in (*(raw[:size] for size in range(start, len(raw) + 1)), endless_time):
        counts = count_messages.Tally(), count_messages.Tally()
        scans = zip((INTERPRETED, engine.PYTHON), counts, strict=True)
        found, plain = (
            outcome(count_messages.count_entries, data, start, 1, 1 << 40, count, one) for one, count in scans
        )
        assert (found, counts[0]) == (plain, counts[1])
