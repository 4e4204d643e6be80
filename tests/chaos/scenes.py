# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the scenes in `verbs` are made of, and how a plain client and the `nats` command line judge their end."""

from __future__ import annotations

import contextlib
import re
import tempfile
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path
from typing import Any

from chaos.driver import Result, full_name
from integration import faults
from servers import Cluster, Options, Server, oracle, wait_for
from servers.ansible import run_module
from servers.sites import Sites
from tools.blame import ProductError, blame
from tools.checkout import CACHE

STREAMS = ("A", "B")


@dataclass
class Scene:
    """A run of a module. done: asserts that its work is done. always: asserts what must hold after any fault.

    then: does what an operator does after the last run, and asserts its end.
    denied: the warning with which a run leaves its work to the next one if the disk denies access.
    """

    module: str
    options: Result
    done: Callable[[], None]
    always: Callable[[], None] | None = None
    endpoint: Server | Cluster | None = None
    then: Callable[[], None] | None = None
    denied: str = ""


def run(module: str, **options: Any) -> Result:
    """Run a module that must succeed."""
    given = {key: str(value) if isinstance(value, Path) else value for key, value in options.items()}
    result = run_module(full_name(module), given, timeout=400)
    if result.get("failed"):
        raise ProductError(f"{module}: {result.get('error')}: {result['msg']}")
    return result


def content(endpoint: Any) -> Result:
    """What applications see of an account. The buckets that the collection keeps for itself are left out."""
    names = [name for name in oracle.stream_names(endpoint) if not name.startswith("KV_natsops")]
    return {
        name: {
            "config": {key: one["config"].get(key) for key in ("subjects", "max_msgs", "max_age")},
            "messages": one["messages"],
            "left": {key: own["num_pending"] + own["num_ack_pending"] for key, own in one["consumers"].items()},
        }
        for name, one in oracle.picture(endpoint, names).items()
    }


def same(found: Result, *wanted: Result) -> None:
    """Assert that an account is in one of the wanted states."""
    differences = [oracle.compare(one, found) for one in wanted]
    assert not all(differences), f"wrong content: {differences[0]}"


def restored(backup: Path, version: str) -> Result:
    """What the `nats` command line restores from a directory of backups, into a new server. Each has one replica."""
    with Server(Options(version=version)) as server, contextlib.closing(oracle.Cli()) as cli:
        if list(backup.glob("*/base.json")):
            run("backup_merge", path=backup.resolve(), dest=server.root / "merged")
            backup = server.root / "merged"
        for stream in backup.resolve().glob("[!.]*"):
            cli.run(server, "backup", "restore", "stream", stream, "--replicas=1", "--no-progress")
        return content(server)


def restored_stream(backup: Path, version: str) -> Result:
    """The same for the backup of one stream."""
    with tempfile.TemporaryDirectory() as alone:
        Path(alone, "stream").symlink_to(backup)
        return restored(Path(alone), version)


def consume(endpoint: Any, stream: str, consumer: str, count: int) -> None:
    """Fetch and acknowledge messages."""

    async def work() -> None:
        client = await oracle.connect(endpoint)
        subscription = await oracle.bind(client, stream, consumer)
        for _message in range(count):
            (message,) = await subscription.fetch(1, timeout=10)
            await message.ack_sync(10)
        await client.close()

    oracle.run(work())


class Stage(contextlib.ExitStack):
    """The servers and the directory of one case."""

    def __init__(self, version: str) -> None:
        super().__init__()
        self.version = version
        self.root = Path(self.enter_context(tempfile.TemporaryDirectory(prefix="natsops-chaos-")))
        self.account = self.root / "backups" / "APP"
        self._servers: list[Server | Cluster] = []

    def enter_context(self, cm: Any) -> Any:
        if isinstance(cm, (Server, Cluster)):
            self._servers.append(cm)
        entered = super().enter_context(cm)
        if isinstance(cm, Sites):
            self._servers += [cm.origin, cm.standby]
        return entered

    def verdict(self, error: Exception, name: str, *, touched: bool) -> str:
        """Say whose defect a failure shows, and keep the logs of the servers under this name."""
        log = "\n".join(one.log() for one in self._servers)
        path = CACHE / "chaos" / (re.sub(r"[^\w.-]+", "-", name) + ".log")
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_text(log, encoding="utf-8")
        return f"A defect of the {blame(error, touched=touched, log=log)}. Server logs: {path}"

    def filled(self, size: int = 1) -> Any:
        """A server or cluster with two streams. One consumer has read some messages."""
        options = Options(version=self.version)
        endpoint: Any = self.enter_context(Server(options) if size == 1 else Cluster(options, size=size))
        for name in STREAMS:
            faults.fill(endpoint, name, 600_000, message=60_000, num_replicas=min(size, 3), max_msgs=1000)
        consume(endpoint, "A", "one", 4)
        return endpoint

    def sets(self, count: int, size: int = 1, **options: Any) -> tuple[Any, Result]:
        """A server or cluster with sets of backups, and the content of the newest."""
        endpoint = self.filled(size)
        for number in range(count):
            faults.publish(endpoint, "A", 2, 100, str(number))
            run("account_backup", **endpoint.connection(), **{"path": self.account, "sets": True, **options})
        return endpoint, content(endpoint)

    def holds(self, backup: Path, *wanted: Result) -> None:
        """Assert that a backup restores to one of the wanted states."""
        same(restored(backup, self.version), *wanted)

    def place_holds(self, *wanted: Result, **options: Any) -> None:
        """The same for the newest copy."""
        with tempfile.TemporaryDirectory() as fetched:
            run("backup_fetch", source=f"{self.place}/APP", path=f"{fetched}/APP", **options)
            self.holds(Path(fetched, "APP", "latest"), *wanted)

    @property
    def place(self) -> str:
        """The address of the copies."""
        return f"file://{self.root}/place"


def fill_alone(node: Server, name: str, *, anywhere: bool = False) -> None:
    """Make a stream whose only copy is on this server of a cluster with `kit.tags`. `anywhere`: without a placement."""
    config: Result = {"subjects": [f"{name}.>"], "placement": {"tags": [f"only:{node.name}"]}}
    # In a new cluster, the meta leader may not know the tags yet.
    create = partial(oracle.request, node, f"STREAM.CREATE.{name}", {"name": name, **config})
    wait_for(lambda: "error" not in create(), 60, f"stream {name} on {node.name}")
    # Through this server itself: in a new cluster, answers from other servers get lost now and then.
    faults.fill(node, name, 1000, message=100, **config)
    if anywhere:
        oracle.ask(node, f"STREAM.UPDATE.{name}", {**oracle.stream_info(node, name)["config"], "placement": None})
