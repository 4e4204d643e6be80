# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plays one random history of a stream against a real server, and backs the stream up at random moments."""

from __future__ import annotations

import asyncio
import contextlib
import re
import shutil
import tempfile
import time
from collections import Counter
from collections.abc import AsyncIterator
from pathlib import Path
from random import Random
from typing import Any
from unittest import mock

from ansible_collections.natsops.jetstream.plugins.module_utils._backup.options import BackupOptions
from ansible_collections.natsops.jetstream.plugins.module_utils._backup.stream import backup_stream
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.errors import NatsError
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.options import make_options
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.session import Session
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.results import StreamResult

from integration.converting import converting
from integration.histories.kept import Kept
from integration.histories.steps import COPY, ORIGIN, STREAM, Steps, make_config
from integration.histories.watch import State, Watcher, Witness
from servers import oracle
from servers.cluster import Cluster
from servers.server import Server

Step = tuple[str, int]
_OFTEN = {
    "publish": 8,
    "burst": 5,
    "delete": 5,
    "purge": 3,
    "roll_up": 2,
    "mortal": 1,
    "change": 3,
    "consumer": 3,
    "acknowledge": 4,
    "back_up": 9,
    "back_up_busy": 4,
}
_SELDOM = {
    "wait": 4,
    "restart": 2,
    "crash": 2,
    "lose_power": 2,
    "go_back": 3,
    "create_again": 2,
    "back_up_crash": 2,
    "restore": 3,
    "clock": 3,
    "copy": 3,
}
# What clients do while a backup is taken. Every state is seen.
_BUSY = ("publish", "publish", "publish", "delete", "purge", "roll_up")


def draw(seed: int, *, kills: bool = False) -> list[Step]:
    """Return the steps of a history: the name of each, and the seed of its random numbers. kills: at least one."""
    rng = Random(seed)
    # Each history has only some kinds of steps, so that rare ones meet often.
    often = {name: weight for name, weight in _OFTEN.items() if name == "back_up" or rng.random() < 0.75}
    seldom = {name: weight / 4 for name, weight in _SELDOM.items() if rng.random() < 0.3}
    kinds = {**often, **seldom}
    names = rng.choices(tuple(kinds), tuple(kinds.values()), k=rng.randint(6, 30))
    if kills:
        names.insert(rng.randrange(len(names)), rng.choice(("crash", "back_up_crash")))
    return [(name, rng.getrandbits(32)) for name in ("burst", "back_up", *names, "back_up", "restore")]


class History:
    """One stream on a server that nobody else uses. counts: what happened.

    In a cluster, the stream has a replica on each server, and faults hit its leader.
    """

    def __init__(self, server: Server | Cluster, seed: int, counts: Counter[str]) -> None:
        self.server, self.seed, self.counts = server, seed, counts
        self.folder = Path(tempfile.mkdtemp(prefix="natsops-history-"))
        self.kept = Kept(self.folder / "backup")
        self.config = make_config(Random(seed), server.line)
        if isinstance(server, Cluster):
            self.config["num_replicas"] = len(server.nodes)
        self.ahead_ns = 0
        self.log: list[str] = []
        self._disk: Path | None = None

    async def play(self, steps: list[Step]) -> None:
        """Do all steps. Raises AssertionError if a backup is wrong."""
        try:
            await self._connect()
            self.log.append(f"config {self.config}")
            await self.reader.ask(f"STREAM.CREATE.{ORIGIN}", {"name": ORIGIN, "subjects": ["o.>"]})
            await self.reader.ask(f"STREAM.CREATE.{STREAM}", self.config)
            for name, seed in steps:
                self.log.append(name)
                self.counts[name] += 1
                await self._settle()
                own = getattr(self, f"_{name}", None)
                await (own(Random(seed)) if own else getattr(self.steps, name)(Random(seed)))
        finally:
            with contextlib.suppress(Exception):
                for stream in (COPY, STREAM, ORIGIN):
                    await self.reader.ask(f"STREAM.DELETE.{stream}", check=False)
                await self.client.close()
            shutil.rmtree(self.folder, ignore_errors=True)

    async def _settle(self) -> None:
        """Wait until a cluster has leaders for the stream and its consumers, and all replicas are current."""
        if isinstance(self.server, Cluster):
            await asyncio.to_thread(self.server.wait_ready)
            await asyncio.to_thread(self.server.wait_stream_current, STREAM)

    def _victim(self) -> Server:
        return self.server.stream_leader(STREAM) if isinstance(self.server, Cluster) else self.server

    async def _connect(self) -> None:
        self.client = await oracle.connect(self.server)
        self.reader = oracle.connection_reader(self.server, self.client)
        self.steps = Steps(self.client, self.reader, self.config)
        self.watcher = Watcher(self.reader, STREAM)

    async def _run(self, rng: Random) -> StreamResult:
        """Back up as the module does."""
        options = BackupOptions(
            mode="incremental",
            chain_max=rng.choice((0, 0, 3)),
            verify=rng.choice(("quick", "full")),
            replaces=False,
        )
        clock = time.time_ns

        def now() -> int:
            return clock() + self.ahead_ns

        with mock.patch.object(time, "time_ns", now):
            return await self._run_with(options)

    async def _run_with(self, options: BackupOptions) -> StreamResult:
        async with Session(make_options(self.server.connection("app")), leaderless=True) as session:
            return await backup_stream(session, STREAM, str(self.kept.path), options, check=False)

    async def _keep(self, result: StreamResult, witness: Witness) -> None:
        what = result.status if result.new_messages is None else "increment"
        self.log.append(f"  {what}: {result.reason}")
        self.counts[what] += 1
        if what == "transferred":
            self.counts[re.sub(r"\d\S*", "…", result.full_reason or result.reason)] += 1
        await asyncio.get_running_loop().run_in_executor(None, self.kept.check, result, witness)

    async def _back_up(self, rng: Random) -> None:
        """While only the server changes the stream."""
        before = await self.watcher.look()
        result = await self._run(rng)
        after = await self.watcher.look()
        await self._keep(result, Witness((before, after), self._moves(before)))

    async def _back_up_busy(self, rng: Random) -> None:
        """While a client works on."""
        states = [await self.watcher.look(consumers=False)]
        backup = asyncio.ensure_future(self._run(rng))
        while not backup.done():
            await getattr(self.steps, rng.choice(_BUSY))(rng)
            states.append(await self.watcher.look(consumers=False))
        states.append(await self.watcher.look(consumers=False))
        await self._keep(await backup, Witness(states, self._moves(states[0])))

    @staticmethod
    def _moves(state: State) -> bool:
        """Whether messages come and go without a client."""
        return any(state.config.get(key) for key in ("max_age", "allow_msg_ttl", "mirror", "sources"))

    async def _clock(self, rng: Random) -> None:
        """The clock of the host that makes the backups jumps."""
        self.ahead_ns = rng.choice((0, -3600, -3, 3, 3600)) * 10**9

    async def _back_up_crash(self, rng: Random) -> None:
        """While the server is killed."""
        before = await self.watcher.look()
        victim = self._victim()
        backup = asyncio.ensure_future(self._run(rng))
        await asyncio.sleep(rng.random() * 0.05)
        async with self._down():
            victim.kill()
        try:
            result = await backup
        except NatsError as exc:
            self.log.append(f"  failed: {exc}")
            self.kept.check_all()
            return
        # What the server had just deleted may be there again.
        after = await self.watcher.look()
        await self._keep(result, Witness((before, before, after, after), True))

    @contextlib.asynccontextmanager
    async def _down(self) -> AsyncIterator[None]:
        """The server is stopped inside, and started afterwards."""
        await self.client.close()
        yield
        if isinstance(self.server, Cluster):
            # Another server leads before the old leader is back.
            await asyncio.to_thread(self.server.stream_leader, STREAM, timeout=60)
        await asyncio.get_running_loop().run_in_executor(None, self.server.start)
        await self._settle()
        await self._connect()
        if STREAM not in await self.reader.names():
            # It was kept in memory.
            await self.reader.ask(f"STREAM.CREATE.{STREAM}", self.config)

    async def _restart(self, _rng: Random) -> None:
        async with self._down():
            self._victim().stop()

    async def _crash(self, _rng: Random) -> None:
        async with self._down():
            self._victim().kill()

    async def _lose_power(self, rng: Random) -> None:
        """First, remember what is on the disk. Next time, everything since then is lost."""
        if isinstance(self.server, Cluster):
            await self._crash(rng)  # Raft does not allow a disk that goes back
            return
        disk, store = self.folder / "disk", self.server.store
        if self._disk is None:
            self.server.freeze()
            shutil.copytree(store, disk)
            self.server.thaw()
            self._disk = disk
            return
        async with self._down():
            self.server.kill()
            shutil.rmtree(store)
            shutil.move(disk, store)
            self._disk = None

    async def _go_back(self, _rng: Random) -> None:
        """First, the command line backs the stream up. Next time, it restores that."""
        place = self.folder / "old"
        loop = asyncio.get_running_loop()
        cli = oracle.Cli()
        try:
            if not place.exists():
                if self.server.line < (2, 15) and (await self.watcher.look()).config["storage"] == "memory":
                    return
                await loop.run_in_executor(None, lambda: cli.run(self.server, "stream", "backup", STREAM, place))
                return
            await self.reader.ask(f"STREAM.DELETE.{STREAM}")
            await loop.run_in_executor(None, lambda: cli.run(self.server, "stream", "restore", place))
        finally:
            cli.close()
        await self._restart_after_restore()
        await self._settle()
        self.watcher.forget()

    async def _create_again(self, rng: Random) -> None:
        config = (await self.watcher.look()).config
        await self.reader.ask(f"STREAM.DELETE.{STREAM}")
        await self.reader.ask(f"STREAM.CREATE.{STREAM}", config)
        await self._settle()
        self.watcher.forget()
        await self.steps.burst(rng)

    async def _restore(self, rng: Random) -> None:
        """Put the newest moment back, and compare what the server has then."""
        self.kept.check_all()
        merged = rng.random() < 0.5
        with converting() as formats:
            await self._restore_once(merged=merged)
        if "converted" in formats:
            self.counts["converted"] += 1
            # Either way must match the record, and the history goes on with one of them.
            for wanted in (False, True)[: rng.randint(1, 2)]:
                with converting(wanted):
                    await self._restore_once(merged=merged)
        await self._restart_after_restore()

    async def _restore_once(self, *, merged: bool) -> None:
        wanted: dict[str, Any] = await self.kept.restore(self.server, self.reader, merged=merged)
        self.watcher.forget()
        found, last = (await self.watcher.look()).messages.values(), wanted["last_seq"]
        # An origin may have more for it.
        wrong = self.kept.newest.against((one for one in found if one.seq <= last), last, mortal=True)
        assert not wrong, ("restored", wrong[:5])

    async def _restart_after_restore(self) -> None:
        """On 2.10, the server that took the restore of a replicated stream is not healthy until it restarts."""
        if isinstance(self.server, Cluster) and self.server.line < (2, 11):
            await asyncio.to_thread(self.server.wait_stream_current, STREAM)
            for node in self.server.nodes:
                if "monitor goroutine not running" in node.monitor("/healthz").get("error", ""):
                    async with self._down():
                        node.stop()
