# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A continuous backup into an object store, by jobs that share nothing else."""

from __future__ import annotations

import datetime
import json
import re
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pyrage
import pytest

from integration import rounds
from integration.archive.kit import Following
from integration.rounds import create_stream, publish
from integration.traffic import Publisher
from servers import Server, oracle, wait_for
from servers.ansible import play, run_module
from servers.fixtures import MakeServer
from servers.object_store import ObjectStore
from servers.proxy import Proxy


class Jobs:
    """The jobs of one encrypted repository."""

    def __init__(self, server: Server, home: Path) -> None:
        key = pyrage.x25519.Identity.generate()
        (home / "key").write_text(str(key))
        (home / "store").mkdir()
        self.server, self.home, self.recipients = server, home, [str(key.to_public())]
        self.where: dict[str, Any] = {"path": f"file://{home}/store/APP", "identity_file": str(home / "key")}
        self.started: list[Following] = []

    def start(self, **more: Any) -> Following:
        self.progress = self.home / f"progress-{len(self.started)}"
        options = {**self.where, "recipients": self.recipients, "progress_file": str(self.progress), **more}
        self.started.append(Following(self.server, **options))
        return self.started[-1]

    def _intervals(self) -> int:
        assert self.started[-1].process.poll() is None, self.started[-1].wait()
        text = self.progress.read_text() if self.progress.exists() else ""
        return max(map(int, re.findall(r"Interval (\d+)", text)), default=0)

    def settle(self) -> None:
        """Wait for an interval that begins after now."""
        for _step in range(2):
            done = self._intervals()
            wait_for(lambda done=done: self._intervals() > done + 1, 90, "an interval")

    def run(self, module: str, **more: Any) -> dict[str, Any]:
        done = run_module(f"jetstream_{module}", {**self.server.connection(), **self.where, **more})
        assert not done.get("failed"), done
        return done

    def restores(self, expected: Any = None, **more: Any) -> None:
        expected = expected or oracle.picture(self.server)
        rounds.delete_all(self.server)
        self.run("account_restore", **more)
        assert not rounds.differences(expected, oracle.picture(self.server))


def ended(run: Following) -> dict[str, Any]:
    result = run.end()
    assert not result.get("failed"), result
    return result


@pytest.fixture
def jobs(make_server: MakeServer, tmp_path: Path) -> Iterator[Jobs]:
    one = Jobs(make_server(), tmp_path)
    for name in ("ORDERS", "IDLE"):
        create_stream(one.server, name)
        publish(one.server, f"{name}.a", b"1", b"2")
    yield one
    for run in one.started:
        run.process.kill()
        run.process.wait()


def test_a_killed_job_is_continued_and_each_point_in_time_restores(jobs: Jobs) -> None:
    points = []
    for killed in (True, False):
        run = jobs.start()
        jobs.settle()
        for _point in range(2):
            publish(jobs.server, "ORDERS.b", b"more")
            points.append((datetime.datetime.now(datetime.timezone.utc).isoformat(), oracle.picture(jobs.server)))
        jobs.settle()
        if killed:
            run.kill()
            publish(jobs.server, "ORDERS.b", b"between the jobs")
    result = ended(run)
    assert (result["path"], result["messages"], result["warning_kinds"]) == (jobs.where["path"], 3, [])
    assert not any("full_reason" in one for one in result["streams"])
    jobs.restores()
    for moment, picture in points:
        jobs.restores(picture, before=moment)


def test_the_playbook_finds_its_entry_and_needs_only_a_metadata_key(jobs: Jobs) -> None:
    repository = jobs.where["path"].removesuffix("/APP")
    key = pyrage.x25519.Identity.generate()
    (jobs.home / "metadata-key").write_text(str(key))
    keys = {"recipients": jobs.recipients, "metadata_recipients": [str(key.to_public())]}
    jobs.run("account_backup", sets=True, **keys)
    publish(jobs.server, "ORDERS.a", b"3")
    variables = {
        "jetstream_accounts": [{"name": "APP", **jobs.server.connection()}],
        "jetstream_repository": repository,
        "jetstream_copies": [
            {"dest": f"{repository}-other"},
            {"dest": f"{repository}/", **keys},
        ],
        "jetstream_identity_file": str(jobs.home / "metadata-key"),
        "jetstream_reports": str(jobs.home / "reports"),
        "archive_duration": 0.01,
    }
    played = play(
        [{"ansible.builtin.include_role": {"name": "natsops.jetstream.archive"}}], "-e", json.dumps(variables)
    )
    assert re.search(r"\b1 incremental backup\b.*\b1 message\b", played.output), played.output
    assert not any(b"ORDERS" in one.read_bytes() for one in (jobs.home / "store").rglob("*") if one.is_file())
    jobs.restores()


def test_beside_backups_prunes_and_a_second_job(jobs: Jobs) -> None:
    data = jobs.home / "store/APP/data"
    jobs.run("account_backup", sets=True, recipients=jobs.recipients)
    old = set(data.iterdir())
    with Publisher(jobs.server, "ORDERS.a", pause=0.02):
        run = jobs.start()
        jobs.settle()
        second = Following(jobs.server, **jobs.where, recipients=jobs.recipients, duration=30).wait()
        assert second.get("error") == "locked", second
        for mode in ("incremental", "full"):
            jobs.run("account_backup", sets=True, recipients=jobs.recipients, mode=mode)
            jobs.settle()
        pruned = run_module("jetstream_backup_prune", {"path": jobs.where["path"], "keep_last": 1})
        assert old - set(data.iterdir()), pruned
        jobs.settle()
    result = ended(run)
    assert (result["failures"], result["warning_kinds"]) == ([], [])
    jobs.restores()


def test_beside_a_merge_and_a_restore(jobs: Jobs) -> None:
    run = jobs.start()
    jobs.settle()
    publish(jobs.server, "ORDERS.a", b"3")
    before = datetime.datetime.now(datetime.timezone.utc).isoformat()
    jobs.settle()
    rounds.ask(jobs.server, "STREAM.PURGE.ORDERS")
    publish(jobs.server, "ORDERS.a", b"4")
    rounds.delete(jobs.server, ["IDLE"])
    jobs.settle()
    jobs.run("account_restore", streams=["ORDERS"], before=before, on_conflict="merge")
    jobs.run("account_restore", streams=["IDLE"])
    for name in ("ORDERS", "IDLE"):
        publish(jobs.server, f"{name}.a", b"last")
    assert ended(run)["failures"] == []
    jobs.restores()
    assert [rounds.messages(jobs.server, name) for name in ("ORDERS", "IDLE")] == [5, 3]


def test_a_prune_keeps_what_a_rollback_has_lost(jobs: Jobs) -> None:
    run = jobs.start()
    jobs.settle()
    early = datetime.datetime.now(datetime.timezone.utc).isoformat()
    publish(jobs.server, "ORDERS.a", b"3", b"4", b"5")
    jobs.settle()
    complete = oracle.picture(jobs.server)
    jobs.run("account_restore", streams=["ORDERS"], before=early, on_conflict="replace")
    jobs.settle()
    publish(jobs.server, "ORDERS.a", b"new")
    assert rounds.warned(ended(run), "stream_went_back", stream="ORDERS")
    (lost,) = jobs.run("account_backup", sets=True, recipients=jobs.recipients)["vanished"]
    assert not run_module("jetstream_backup_prune", {"path": jobs.where["path"], "keep_last": 1}).get("failed")
    jobs.restores()
    jobs.restores(complete, set=lost["set"])


def test_long_chains_end_in_different_intervals(jobs: Jobs) -> None:
    names = [f"S{number}" for number in range(8)]
    rounds.create_streams(jobs.server, names)
    full = []
    for _interval in range(8):
        for name in names:
            publish(jobs.server, f"{name}.a", b"more")
        result = jobs.start(duration=1e-9, chain_max="6").wait()
        full.append({one["stream"] for one in result["streams"] if "full_reason" in one})
    assert set().union(*full) == set(names)
    assert max(map(len, full)) < len(names)
    jobs.restores()


def test_the_end_of_a_chain_is_followed_by_the_next_interval_at_once(jobs: Jobs) -> None:
    jobs.start(duration=1e-9).wait()
    publish(jobs.server, "ORDERS.a", b"more")
    run = jobs.start(interval=3600, chain_max="1")
    wait_for(lambda: jobs._intervals() == 2, 60, "the second interval")
    assert ended(run)["intervals"] == 3


@pytest.mark.slow
@pytest.mark.parametrize("outage", [Proxy.cut, Proxy.stall])
def test_an_outage_of_the_store(jobs: Jobs, outage: Any) -> None:
    metrics = jobs.home / "nats.prom"

    def metric(name: str) -> float:
        return float(re.findall(rf'archive_{name}.*"ORDERS".* (\S+)', metrics.read_text())[0])

    with ObjectStore() as s3, Proxy(s3.port) as proxy:
        jobs.where.update(path=f"{s3.address}/APP", store={**s3.options, "endpoint": f"https://localhost:{proxy.port}"})
        run = jobs.start(metrics=str(metrics))
        jobs.settle()
        outage(proxy)
        began = time.time()
        publish(jobs.server, "ORDERS.a", b"3", b"4", b"5")
        wait_for(lambda: metric("missing_messages") == 3, 60, "the outage in the metrics")
        assert metric("recovery_point") < began + 0.1
        proxy.resume()
        jobs.settle()
        assert metric("missing_messages") == 0
        outage(proxy)
        result = run.end()
        assert result["error"] == "store_unreachable", result
        assert not any("full_reason" in one for one in result["streams"])
        jobs.where["store"] = s3.options
        jobs.restores()
