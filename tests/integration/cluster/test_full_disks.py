# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Servers whose disk is really full, or whose limits are reached: found, refused, healed as the advice says.

Each server has a small file system of its own. No server tells that it is full before a write has failed.
"""

from __future__ import annotations

import contextlib
import json
import os
import re
import signal
import subprocess
from collections.abc import Callable, Iterator
from typing import Any

import nats.errors
import nats.js.errors
import pytest

from integration.advice import commands
from integration.cluster import kit
from integration.faults import free, small_disk
from integration.runbook import Runbooks
from servers import wait_for

MIB = 1 << 20
MakeOnDisks = Callable[..., Any]


@pytest.fixture
def on_small_disks(make_cluster: Any) -> Iterator[MakeOnDisks]:
    """Clusters whose servers have a disk of 48 MiB each."""
    with contextlib.ExitStack() as disks:

        def make(**options: Any) -> Any:
            cluster = make_cluster(start=False, **options)
            for node in cluster.nodes:
                disks.enter_context(small_disk(node.store, 48 * MIB))
            return cluster.start()

        yield make


def fill_disk(node: Any) -> None:
    """Leave no byte, as another program or a log would."""
    with (node.store / "ballast").open("wb", buffering=0) as ballast:
        for size in (MIB, 4096, 1):
            with contextlib.suppress(OSError):
                while ballast.write(b"x" * size) == size:
                    pass
    assert free(node.store) == 0


def do_as_told(node: Any) -> None:
    """Make room, and only then restart the server."""
    (node.store / "ballast").unlink()
    node.stop()
    node.start(wait=False)


def disk_usage(remedy: str) -> str:
    """The output of the command in a remedy."""
    return subprocess.check_output(["sh", "-c", *commands(remedy)], text=True)


def refused(app: kit.App, stream: str) -> bool:
    """Whether the stream takes no message."""
    try:
        app.call(app.js.publish(f"{stream}.x", b"0" * 5000, timeout=1))
    except (nats.errors.Error, nats.js.errors.Error):
        return True
    return False


def movable(app: kit.App, name: str, replicas: int, **config: Any) -> None:
    """Take the placement away that put a stream where a test wants it."""
    change = {"name": name, "subjects": [f"{name}.>"], "num_replicas": replicas, **config}
    answer = app.api(f"STREAM.UPDATE.{name}", change)
    assert "error" not in answer, answer


def finding(cluster: Any, word: str) -> list[dict[str, Any]]:
    """The findings of that id."""
    look = kit.run("cluster_info", cluster, sample_interval=0)
    return [one for one in look["findings"] if one["id"] == word]


def emptied(cluster: Any, name: str) -> None:
    """Hold that an evacuation works now."""
    done = kit.run("peer_evacuate", cluster, peer=name, wait_timeout=90)
    assert (done.get("failed"), done.get("left")) == (None, 0), done
    assert cluster.node(name).monitor("/jsz")["streams"] == 0


@pytest.mark.timeout(400)
@pytest.mark.mounts
def test_a_disk_that_is_full(on_small_disks: MakeOnDisks, apps: list[kit.App]) -> None:
    cluster = on_small_disks(size=4, tags=kit.tags(4))
    app = kit.client(apps, cluster)
    app.stream("ONE", 1, on="n1")
    app.fill("ONE", 50)
    movable(app, "ONE", 1)
    kit.not_leader(cluster, "n1")
    full = cluster.node("n1")
    fill_disk(full)
    assert full.monitor("/healthz")["status"] == "ok", "servers tell of a full disk now: say it in docs/repair.md"
    wait_for(lambda: refused(app, "ONE"), 30, "a write to fail")

    kit.found_by_each(cluster, "writes_refused", sample_interval=0)
    kit.refused_by_each(cluster, "peer_evacuate", "insufficient_resources", peer="n1")
    (found,) = finding(cluster, "writes_refused")
    assert found["objects"] == ["n1"]
    assert f"100% {full.store}" in disk_usage(found["remedy"])

    do_as_told(full)
    cluster.wait_ready(60, members=4)
    assert finding(cluster, "writes_refused") == []
    kit.not_leader(cluster, "n1")
    emptied(cluster, "n1")
    assert app.lost("ONE") == []


def switch_off(cluster: Any, app: kit.App, name: str) -> None:
    """Have a server with a full disk write until its JetStream goes off: each change is written by each member."""
    count = 0

    def off() -> bool:
        nonlocal count
        count += 1
        with contextlib.suppress(nats.errors.Error):
            app.api(
                f"STREAM.CREATE.T{count}", {"name": f"T{count}", "subjects": [f"T{count}"], "description": "x" * 999}
            )
            app.api(f"STREAM.DELETE.T{count}")
        return bool(cluster.node(name).monitor("/jsz").get("disabled"))

    wait_for(off, 60, f"JetStream to go off on {name}")


@pytest.mark.slow
@pytest.mark.timeout(900)
@pytest.mark.mounts
def test_a_full_disk_that_nobody_knows_of(on_small_disks: MakeOnDisks, apps: list[kit.App], tmp_path: Any) -> None:
    """The evacuation makes the server write. Either its JetStream goes off then, or the moves never end."""
    cluster = on_small_disks(size=4, tags=kit.tags(4))
    app = kit.client(apps, cluster)
    for name in ("ONE", "TWO"):
        app.stream(name, 1, on="n1")
        app.fill(name, 50)
        movable(app, name, 1)
    kit.not_leader(cluster, "n1")
    runbooks = Runbooks(cluster, tmp_path)
    runbooks.reports.mkdir()
    seen = kit.run("cluster_info", cluster)
    (runbooks.reports / "latest-picture.json").write_text(json.dumps(seen), encoding="utf-8")
    full = cluster.node("n1")
    fill_disk(full)

    ran = runbooks.run("evacuate", evacuate_server="n1", evacuate_confirm="n1")
    assert ran.code != 0, ran.output
    assert "safe to stop." not in ran.output
    assert re.search(r"shut down on n1|n1 (cannot write|rejects writes)", ran.output), ran.output
    for text in ("APP > ONE", "APP > TWO", f"df -h {full.store}/jetstream"):
        assert text in ran.output, ran.output

    switch_off(cluster, app, "n1")
    # From now on nobody but the earlier picture and the accounts knows what is on that disk.
    for known in ({"last_picture": str(runbooks.reports / "latest-picture.json")}, {"accounts": kit.accounts(cluster)}):
        loss = kit.run("cluster_info", cluster, simulate_loss=["n1"], sample_interval=0, **known)["simulation"]
        assert loss["safe"] is False
        assert "APP > ONE, APP > TWO" in loss["unproven"][0], loss
    again = runbooks.run("evacuate", evacuate_server="n1", evacuate_confirm="n1")
    assert again.code != 0, again.output
    assert re.match(r"Cannot verify.*n1.*safe to stop", again.report["sentence"]), again.output
    assert "APP > ONE, APP > TWO" in again.output, again.output
    (found,) = finding(cluster, "jetstream_disabled")
    assert re.search(r"n1.*df -h", found["remedy"])
    assert str(full.store) in disk_usage(found["remedy"])

    do_as_told(full)
    cluster.wait_ready(60, members=4)
    assert finding(cluster, "jetstream_disabled") == []
    assert (app.lost("ONE"), app.lost("TWO")) == ([], [])
    done = runbooks.run("evacuate", evacuate_server="n1", evacuate_confirm="n1")
    assert done.code == 0, done.output
    assert full.monitor("/jsz")["streams"] == 0
    assert (app.lost("ONE"), app.lost("TWO")) == ([], [])


@pytest.mark.slow
@pytest.mark.timeout(400)
@pytest.mark.parametrize("version", ["2.10.29", "2.12.15", "2.14.11"])
@pytest.mark.mounts
def test_no_copy_is_begun_on_a_full_disk(on_small_disks: MakeOnDisks, apps: list[kit.App], version: str) -> None:
    """Before 2.15 an empty second copy could lead after the restart, and the full one was emptied."""
    cluster = on_small_disks(size=4, version=version, tags=kit.tags(4))
    app = kit.client(apps, cluster)
    names = [f"S{number}" for number in range(6)]
    for name in names:
        app.stream(name, 1, on="n1")
        app.fill(name, 50)
        movable(app, name, 1)
    kit.not_leader(cluster, "n1")
    full = cluster.node("n1")
    fill_disk(full)
    own = {"peer": "n1", "accounts": kit.accounts(cluster, "APP"), "wait_timeout": 60}
    ended = kit.run("peer_evacuate", cluster, **own)
    assert (ended.get("error"), ended["changed"]) == ("not_whole", False), ended
    assert "shut down on n1" in ended["msg"]
    assert f"df -h {full.store}/jetstream" in ended["msg"]

    do_as_told(full)
    cluster.wait_ready(60, members=4)
    assert {name: app.api(f"STREAM.INFO.{name}")["config"]["num_replicas"] for name in names} == dict.fromkeys(names, 1)
    done = kit.run("peer_evacuate", cluster, **own)
    assert (done.get("failed"), done.get("left")) == (None, 0), done
    assert [app.lost(name) for name in names] == [[] for _name in names]


def limited(cluster: Any, size: int) -> None:
    """Change max_file_store on every server, and have it reloaded."""
    for node in cluster.nodes:
        cluster.setup.options.node_extra[node.name] = {"jetstream": {"max_file": size}}
        node.write_config()
        os.kill(node.pid, signal.SIGHUP)
    wait_for(
        lambda: all(node.monitor("/jsz")["config"]["max_storage"] == size for node in cluster.nodes), 20, "the reload"
    )


@pytest.mark.slow
@pytest.mark.timeout(400)
def test_limits_that_are_reached(make_cluster: Any, apps: list[kit.App]) -> None:
    tags = {name: [*own, *(["rest"] if name != "n1" else [])] for name, own in kit.tags(4).items()}
    cluster = make_cluster(size=4, tags=tags, max_file=20 * MIB, node_extra={})
    app = kit.client(apps, cluster)
    app.stream("ONE", 1, on="n1")
    app.fill("ONE", 12, MIB // 2)
    movable(app, "ONE", 1)
    app.stream("REST", 3, placement={"tags": ["rest"]})
    app.fill("REST", 37, MIB // 2)
    kit.not_leader(cluster, "n1")
    wait_for(lambda: len(finding(cluster, "store_nearly_full")) == 3, 30, "three servers to be nearly full")
    refusal = kit.run("peer_evacuate", cluster, peer="n1")
    kit.refused(refusal, "insufficient_resources")
    assert "max_file_store" in refusal["msg"]

    limited(cluster, 40 * MIB)
    assert finding(cluster, "store_nearly_full") == []
    reserved = {"placement": {"tags": ["rest"]}}
    movable(app, "REST", 3, max_bytes=38 * MIB, **reserved)
    wait_for(lambda: len(finding(cluster, "store_reserved")) == 3, 30, "three servers to have little left")
    kit.refused(kit.run("peer_evacuate", cluster, peer="n1"), "insufficient_resources")
    movable(app, "REST", 3, max_bytes=22 * MIB, **reserved)
    wait_for(lambda: finding(cluster, "store_reserved") == [], 30, "the reservation to be lower")
    emptied(cluster, "n1")
    assert app.lost("ONE") == []


@pytest.mark.slow
@pytest.mark.timeout(600)
@pytest.mark.mounts
def test_the_last_picture_outlasts_a_full_disk(on_small_disks: MakeOnDisks, apps: list[kit.App], tmp_path: Any) -> None:
    cluster = on_small_disks(size=3, tags=kit.tags(3))
    app = kit.client(apps, cluster)
    app.stream("ONE", 1, on="n3")
    app.fill("ONE", 5)
    runbooks = Runbooks(cluster, tmp_path, assess_sample_interval=1.0)
    runbooks.run("assess")
    file = runbooks.reports / "latest-picture.json"
    healthy = file.read_text(encoding="utf-8")
    kit.not_leader(cluster, "n3")
    fill_disk(cluster.node("n3"))
    switch_off(cluster, app, "n3")
    seen = runbooks.run("assess")
    assert "stream_only_on_dead_server" in {one["id"] for one in seen.report["details"]["findings"]}, seen.output
    assert file.read_text(encoding="utf-8") == healthy
