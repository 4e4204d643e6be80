# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A full verification and a restore agree on a chain that lacks a message, although all its checksums are right."""

from __future__ import annotations

import dataclasses
import json
import random
from pathlib import Path

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._base.times import format_ns
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.model import StreamState
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.checks.backup import inspect
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.chain import open_backup
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.directory import (
    BASE_JSON,
    DATA_V2,
    MANIFEST,
    TAILS,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.manifest import Manifest, digest_of
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.errors import FormatError
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.increments.writer import BEGIN, TailWriter
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.v2.scanner import batch_of
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.v2.writer import V2Writer

from unit.archive.test_tail import Stream

MOMENTS = 4


def write_chain(path: Path, chance: random.Random, faulty: int | None) -> tuple[int, dict[int, set[int]]]:
    """Returns the sequence that backup number `faulty` lacks, and the sequences of the stream at each moment."""
    stream, config, held = Stream(), {"name": "S", "subjects": ["s.>"]}, {}
    stream.publish(30)
    stream.delete(chance, chance.choice([0, 0.2]))
    own = {**stream.state, "bytes": 0, "first_ts": format_ns(stream.messages[min(stream.messages)].time_ns)}
    own["last_ts"] = format_ns(30)
    lacking = chance.choice(list(stream.messages)) if faulty == 0 else 0
    with (path / DATA_V2).open("wb") as file:
        writer = V2Writer(file, (), 1)
        writer.batch(batch_of([one for one in stream.messages.values() if one.sequence != lacking]))
        writer.finish(own, ())
    (path / BASE_JSON).write_text(json.dumps({"config": config, "state": own}))
    tails, before, last_at = list[bytes](), None, 0
    for number in range(1, MOMENTS + 1):
        after = stream.last
        stream.delete(chance, 0.1 * (number > 1))
        stream.publish(5)
        lacking = after + 2 if faulty == number else lacking
        new = [one for one in stream.messages.values() if after < one.sequence != lacking]
        moment = stored = dataclasses.replace(stream.moment(after, len(new)), consumers=())
        if before and chance.random() < 0.7:
            stored = dataclasses.replace(moment, gone=moment.gone.without(before.gone), delta=True)
        with (path / "new").open("wb") as file:
            tail = TailWriter(file)
            tail.messages(new)
            last_at = tail.finish(stored)
        content, before, held[moment.time_ns] = (path / "new").read_bytes(), moment, set(stream.messages)
        if tails and chance.random() < 0.5:
            last_at += len(tails[-1]) - len(BEGIN)
            content = tails.pop() + content[len(BEGIN) :]
        tails.append(content)
    for name, content in zip(TAILS, tails):
        (path / name).write_bytes(content)
    now = format_ns(stream.clock)
    manifest = Manifest(
        stream="S",
        account="",
        format="V2",
        files=tuple(digest_of(str(path / name)) for name in (BASE_JSON, DATA_V2, *TAILS[: len(tails)])),
        config=config,
        state=StreamState(stream.state),
        exact=True,
        created=format_ns(1),
        consumers=(),
        with_consumers=False,
        server={},
        started_at=now,
        finished_at=now,
        verified="quick",
        max_payload=0,
        chain={"after": 30, "since": format_ns(31), "moments": MOMENTS, "last_at": last_at, "deltas": True},
    )
    (path / MANIFEST).write_bytes(manifest.dump())
    return lacking, held


@pytest.mark.parametrize("seed", range(6))
@pytest.mark.parametrize("faulty", [None, 0, 1, MOMENTS])
def test_verification_and_restore_agree(tmp_path: Path, seed: int, faulty: int | None) -> None:
    lacking, held = write_chain(tmp_path, random.Random(seed), faulty)
    backup = inspect(str(tmp_path), "full")
    assert [one.id for one in backup.problems if one.severity == "error"] == ["chain_incomplete"] * bool(faulty)
    assert (backup.suspicion and backup.suspicion.sequences) == ((str(lacking),) if faulty == 0 else None)
    for time_ns, sequences in held.items():
        snapshot = open_backup(backup, backup.data, time_ns)
        if faulty and lacking in sequences:
            with pytest.raises(FormatError) as failed:
                list(snapshot.messages())
            assert failed.value.error == "chain_incomplete"
        else:
            assert {one.sequence for one in snapshot.messages()} == sequences - {lacking}
            assert set(snapshot.omitted.sequences.each()) == sequences & {lacking}
