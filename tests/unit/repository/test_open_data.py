# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A deferred SHA-256 covers the whole file, whatever is edited, and the end comes only after it has matched."""

from __future__ import annotations

import hashlib
import os
import random
from pathlib import Path

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.checks.backup import Backup, DeferredDigest
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.errors import InvalidBackupError
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.open_data import (
    EditedData,
    open_data,
    require_digest,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.rewrite.edits import Edit

MIB = 1 << 20
CONTENT = random.Random(1).randbytes(3 * MIB + 17)
SIZE = len(CONTENT)
EDITS = {
    "none": [],
    "head": [Edit(0, 100, b"longer" * 50), Edit(100, 5000, b"shorter")],
    "middle": [Edit(MIB - 10, 20, b"")],
    "into the end": [Edit(MIB, SIZE - MIB, b"the end")],
    "last bytes": [Edit(SIZE - 5, 5, b"the end")],
}


def stored(directory: Path, content: bytes) -> Backup:
    (directory / "stream.arc.s2").write_bytes(content)
    deferred = DeferredDigest(hashlib.sha256(CONTENT).hexdigest())
    return Backup(str(directory), "quick", data=str(directory / "stream.arc.s2"), size=SIZE, deferred=deferred)


def flipped(offset: int) -> bytes:
    return CONTENT[:offset] + bytes([CONTENT[offset] ^ 1]) + CONTENT[offset + 1 :]


def drain(data: EditedData, size: int, into: bytearray) -> None:
    while part := data.read(size):
        into += part


@pytest.mark.parametrize("size", [4099, MIB, 8 * MIB])
@pytest.mark.parametrize("name", EDITS)
async def test_an_intact_file_is_read_with_its_edits(tmp_path: Path, name: str, size: int) -> None:
    backup, expected, read = stored(tmp_path, CONTENT), bytearray(CONTENT), bytearray()
    for edit in reversed(EDITS[name]):
        expected[edit.offset : edit.offset + edit.length] = edit.data
    with open_data(backup) as descriptor:
        drain(EditedData(backup, descriptor, EDITS[name]), size, read)
    assert read == expected
    os.unlink(backup.data)
    await require_digest(backup)  # it does not read the file again


@pytest.mark.parametrize("offset", [0, MIB, SIZE - 1])
@pytest.mark.parametrize("size", [4099, MIB, 8 * MIB])
@pytest.mark.parametrize("name", EDITS)
def test_the_end_of_a_damaged_file_is_withheld(tmp_path: Path, name: str, size: int, offset: int) -> None:
    backup, read = stored(tmp_path, flipped(offset)), bytearray()
    with open_data(backup) as descriptor, pytest.raises(InvalidBackupError, match="digest_differs"):
        drain(EditedData(backup, descriptor, EDITS[name]), size, read)
    assert len(read) <= SIZE - MIB
    assert b"the end" not in read


def test_a_file_that_is_cut_off_meanwhile_does_not_just_end(tmp_path: Path) -> None:
    backup = stored(tmp_path, CONTENT)
    with open_data(backup) as descriptor:
        os.truncate(backup.data, MIB)
        with pytest.raises(InvalidBackupError, match="digest_differs"):
            drain(EditedData(backup, descriptor), MIB, bytearray())


async def test_a_mismatch_is_raised_each_time(tmp_path: Path) -> None:
    backup = stored(tmp_path, flipped(MIB))
    for _call in range(2):
        with pytest.raises(InvalidBackupError, match="digest_differs"):
            await require_digest(backup)
