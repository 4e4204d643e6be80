# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The backups of a bucket with many interior deletes grow by its changes, and restore each recovery point."""

from __future__ import annotations

import datetime
import random

import pyrage
import pytest

from integration import rounds
from integration.archive.kit import Following
from integration.expect import flip
from servers import bulk, oracle
from servers.ansible import run_module

pytestmark = [pytest.mark.slow, pytest.mark.lines]
KEYS = 12_000


@pytest.mark.parametrize(("store", "heartbeats"), [(False, 1), (False, 300_000), (True, 300_000)])
def test_increments_follow_the_changes(make_server, nats_cli, tmp_path, monkeypatch, store, heartbeats):
    monkeypatch.setenv("NATSOPS_CACHE_PATH", str(tmp_path / "cache"))
    server, rng, where, encrypted = make_server(), random.Random(1), {"path": tmp_path / "APP"}, {}
    if store:
        key = pyrage.x25519.Identity.generate()
        (tmp_path / "key").write_text(str(key))
        (tmp_path / "store").mkdir()
        where = {"path": f"file://{tmp_path}/store/APP", "identity_file": str(tmp_path / "key")}
        encrypted = {"recipients": [str(key.to_public())]}
    rounds.create_stream(server, "B", max_msgs_per_subject=1, allow_direct=True)
    bulk.publish(server, (f"B.{key}" for key in range(KEYS) for _write in range(rng.randint(1, 4))))
    bulk.publish(server, (f"B.beat.{number % 100}" for number in range(heartbeats)))
    rounds.backup_account(server, **where, **encrypted, sets=True, mode="auto")
    points = []

    def increment(continuous: bool = False) -> int:
        now = datetime.datetime.now(datetime.timezone.utc).isoformat()
        points.append((now, oracle.dump(server, "B")))
        bulk.publish(server, [f"B.{rng.randrange(1, KEYS)}", "B.beat.1", f"B.new.{len(points)}"])
        oracle.ask(server, "STREAM.PURGE.B", {"filter": f"B.{rng.randrange(1, KEYS)}"})
        if continuous:
            done = Following(server, **where, **encrypted, duration=0.01).wait()
        else:
            done = rounds.backup_account(server, **where, **encrypted, sets=True, mode="auto")
        assert (done["warning_kinds"], rounds.of(done, "B").get("full_reason")) == ([], None)
        return int(done["bytes"])

    assert 2000 < increment() < 2 * KEYS
    assert max(map(increment, (False, True, True, False))) < 1500
    cached = list((tmp_path / "cache").glob("deletions-*"))
    assert len(cached) == 2
    for file in cached:
        flip(file, 1000)
    assert increment() < (2 * KEYS if store else 1500)
    assert increment() < 1500

    newest = oracle.dump(server, "B")
    checked = run_module("jetstream_backup_info", {**where, "path": str(where["path"]), "verify": "full"})
    assert checked["valid"], checked
    for until, expected in (points[1], points[4], (None, newest)):
        rounds.delete_all(server)
        rounds.restore_account(server, **where, **({"before": until} if until else {"set": "latest"}))
        assert oracle.compare(expected, oracle.dump(server, "B")) == []
    if not store:
        merged = run_module("jetstream_backup_merge", {"path": f"{tmp_path}/APP/latest/B", "dest": f"{tmp_path}/full"})
        assert not merged.get("failed"), merged
        rounds.delete_all(server)
        nats_cli.run(server, "backup", "restore", "stream", tmp_path / "full")
        assert oracle.compare(newest, oracle.dump(server, "B")) == []
