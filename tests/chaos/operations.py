# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A random operator works on a cluster of five while applications publish and consume. Every other run is killed first.

After each step, plain clients count the acknowledged messages and look at the consumers. The servers list the members.
The `nats` command line restores the newest set. A seed fixes the steps, but not who wins an election.
"""

from __future__ import annotations

import argparse
import contextlib
import hashlib
import itertools
import logging
import random
import sys
import time
import traceback
from collections.abc import Iterator
from typing import Any

from chaos.driver import Point, drive, require_clear
from chaos.scenes import Stage, restored, run
from integration import faults
from integration.cluster import kit
from integration.site import promotion_kit
from integration.traffic import Publisher, Worker
from servers import Cluster, Options, oracle
from servers.ansible import ModuleProcess
from servers.sites import Sites

BUSY = ("A", "B")
#: Sequences with the hash sums of their payloads.
Messages = set[tuple[int, str]]


def after_a_kill(chance: random.Random, points: int, module: str, options: dict[str, Any]) -> dict[str, Any]:
    """Run a module, perhaps after a run that is killed at one of its first changes."""
    last, passed = chance.randrange(points), itertools.count()

    def at(point: Point, running: ModuleProcess) -> str:
        if not point.reads and next(passed) == last:
            print(f"  killed at {point.name}", flush=True)
            running.process.kill()
        return ""

    if chance.random() < 0.5:
        require_clear(drive(module, options, at))
    return run(module, **options)


def stored(endpoint: Any, name: str) -> Messages:
    return {(one.seq, one.sha256) for one in oracle.fetch(endpoint, name)}


@contextlib.contextmanager
def publishing(endpoint: Any, stream: str, step: int, acknowledged: Messages) -> Iterator[None]:
    """Publish during the block, and then add what was acknowledged."""
    with Publisher(
        endpoint,
        f"{stream}.x",
        headers=lambda own: {"Nats-Msg-Id": f"{step}-{own}"},
        payload=lambda own: b"%d-%d" % (step, own),
        pause=0.05,
    ) as publisher:
        publisher.wait(5)
        yield
    acknowledged.update((seq, hashlib.sha256(one).hexdigest()) for seq, one in publisher.acknowledged.items())


def require_once(name: str, wanted: Messages, found: Messages) -> None:
    assert wanted <= found, f"{name} lost {len(wanted - found)} acknowledged messages"
    assert len({digest for _seq, digest in found}) == len(found), f"{name} has a message twice"


class History:
    """One cluster, and what its applications were told."""

    STEPS = ("backup", "backup", "restore", "prune", "remove", "evacuate", "restart", "rescue")

    def __init__(self, stage: Stage, seed: int) -> None:
        self.stage, self.chance = stage, random.Random(seed)
        self.cluster = stage.enter_context(Cluster(Options(version=stage.version), size=5))
        for name in (*BUSY, "IDLE"):
            faults.fill(self.cluster, name, 2000, message=100, num_replicas=3, duplicate_window=3600 * 10**9)
        self.acknowledged = {name: stored(self.cluster, name) for name in (*BUSY, "IDLE")}
        self.floors = dict.fromkeys(BUSY, 0)
        self.backed_up: dict[str, Messages] = {}

    def do(self, module: str, user: str = "", **options: Any) -> None:
        options |= self.cluster.connection(user) if user else {}
        after_a_kill(self.chance, 2 if user == "sys" else 25, module, options)

    def backup(self) -> None:
        mode = self.chance.choice(("full", "incremental"))
        self.do("account_backup", "app", path=str(self.stage.account), sets=True, mode=mode)
        self.backed_up = {name: set(own) for name, own in self.acknowledged.items()}

    def restore(self) -> None:
        oracle.ask(self.cluster, "STREAM.DELETE.IDLE")
        self.do("account_restore", "app", path=str(self.stage.account), set="latest", streams=["IDLE"])

    def prune(self) -> None:
        self.do("backup_prune", path=str(self.stage.account), keep_last=1)

    def restart(self) -> None:
        node = self.chance.choice(self.cluster.running)
        node.kill()
        node.start(wait=False)

    def remove(self) -> None:
        node = self.chance.choice(self.cluster.running)
        node.kill()
        self.replace([node.name])

    def evacuate(self) -> None:
        name = self.chance.choice(self.cluster.running).name
        self.do("peer_evacuate", "sys", peer=name, accounts=kit.accounts(self.cluster))
        assert not [stream for stream in self.acknowledged if name in kit.server_of(self.cluster, stream)]

    def rescue(self) -> None:
        """Three servers die. Each stream keeps a copy, so nothing may be lost."""
        homes = [set(kit.server_of(self.cluster, name)) for name in self.acknowledged]
        names = [node.name for node in self.cluster.running]
        dead = list(
            self.chance.choice([three for three in itertools.combinations(names, 3) if set(three) not in homes])
        )
        for name in dead:
            self.cluster.node(name).kill()
        known = {"APP": {name: max(own)[0] for name, own in self.acknowledged.items()}}
        self.do("meta_rescue", "sys", confirmed_dead=dead, known_states=known)
        self.replace(dead)

    def replace(self, dead: list[str]) -> None:
        for name in dead:
            self.do("peer_remove", "sys", peer=name, accounts=kit.accounts(self.cluster))
        for _name in dead:
            self.cluster.add_node(wait=False)

    def step(self, number: int, name: str) -> None:
        """Take a step under load. A rescue has none: survivors need not have the last messages."""
        with contextlib.ExitStack() as load:
            for stream in BUSY if name != "rescue" else ():
                load.enter_context(Worker(self.cluster, stream, "one", pause=0.1))
                load.enter_context(publishing(self.cluster, stream, number, self.acknowledged[stream]))
            getattr(self, name)()

    def check(self) -> None:
        self.cluster.wait_ready(120)
        assert kit.members(self.cluster) == sorted(node.name for node in self.cluster.running)
        backups = restored(self.stage.account / "latest", self.stage.version)
        for name, wanted in self.acknowledged.items():
            kit.until_placed(self.cluster, name, 3)
            found = stored(self.cluster, name)
            require_once(name, wanted, found)
            assert self.backed_up[name] <= {(one.seq, one.sha256) for one in backups[name]["messages"]} <= found
        for name, before in self.floors.items():
            self.floors[name] = oracle.consumers(self.cluster, name)["one"]["ack_floor"]["stream_seq"]
            assert self.floors[name] >= before, f"the consumer of {name} went back"


class SiteHistory:
    """Two sites that take turns. Only messages that a failover names may be lost, and no consumer may skip one."""

    STEPS = ("sync", "switch", "switch", "cut off", "dead")

    def __init__(self, stage: Stage, seed: int) -> None:
        self.stage, self.chance = stage, random.Random(seed)
        self.sites = stage.enter_context(Sites(stage.version))
        self.active: Any = self.sites.origin
        self.standby: Any = self.sites.standby
        for name in BUSY:
            faults.fill(self.active, name, 1000, message=100)
        run("site_mirror", **self.sites.options())
        self.acknowledged = {name: stored(self.active, name) for name in BUSY}
        self.taken: set[int] = set()

    def do(self, verb: str, **more: Any) -> dict[str, Any]:
        more |= {} if verb == "sync" else {"safety_path": f"{self.stage.root}/kept"}
        options = {**self.standby.connection(), "origin": self.active.connection(), **more}
        return after_a_kill(self.chance, 12 if verb == "failover" else 80, f"site_{verb}", options)

    def step(self, number: int, name: str) -> None:
        planned = name in ("sync", "switch")
        if not planned:
            self.sites.link.cut()
        with contextlib.ExitStack() as load:
            worker = load.enter_context(Worker(self.active, "A", "one", pause=0.1))
            for stream in BUSY:
                load.enter_context(publishing(self.active, stream, number, self.acknowledged[stream]))
            if planned:
                self.do(name)
        self.taken.update(worker.received)
        if not planned:
            self.fail_over(dead=name == "dead")
        if name != "sync":
            self.active, self.standby = self.standby, self.active

    def fail_over(self, *, dead: bool) -> None:
        """The link is down. The standby site takes over, and later the old site becomes its mirror."""
        if dead:
            self.active.kill()
        for one in self.do("failover", wait=3, confirm="A" if self.active is self.sites.origin else "B")["streams"]:
            own = self.acknowledged[one["stream"]]
            for first, last in one["lost"]["ranges"]:
                lost = range(first, (last or sys.maxsize) + 1)
                own -= {message for message in own if message[0] in lost}
                self.taken -= {seq for seq in self.taken if seq in lost and one["stream"] == "A"}
        if dead:
            self.active.start()
        self.sites.link.resume()
        self.sites.wait_joined()
        self.do("rejoin")

    def check(self) -> None:
        for name, wanted in self.acknowledged.items():
            require_once(name, wanted, stored(self.active, name))
            assert promotion_kit.state(self.active, name)[2:] == (False, [f"{name}.>"])
            assert promotion_kit.state(self.standby, name)[2:] == (True, [])
            promotion_kit.wait_equal(self.active, self.standby, name)
        consumer = oracle.consumers(self.active, "A")["one"]
        done = consumer["ack_floor" if consumer["num_ack_pending"] else "delivered"]["stream_seq"]
        assert not set(range(1, done + 1)) - self.taken, "the consumer skipped messages"


def main() -> int:
    """Play one seed after the other until the time is over."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1, help="the first one")
    parser.add_argument("--seconds", type=float, default=600, help="begin no seed after this time")
    parser.add_argument("--steps", type=int, default=10, help="of each seed")
    parser.add_argument("--sites", action="store_true", help="switches and failovers between two sites instead")
    options = parser.parse_args()
    logging.getLogger("nats").setLevel(logging.CRITICAL)  # the clients lose their servers all the time
    started, seed, failed = time.monotonic(), options.seed, []
    while time.monotonic() - started < options.seconds:
        with Stage(Options().version) as stage:
            history = (SiteHistory if options.sites else History)(stage, seed)
            steps = [history.STEPS[0], *history.chance.choices(history.STEPS, k=options.steps - 1)]
            try:
                for number, name in enumerate(steps):
                    print(f"seed {seed}, step {number}: {name}", flush=True)
                    history.step(number, name)
                    history.check()
            except Exception:  # each failure is reported, and the other seeds go on
                traceback.print_exc()
                failed.append(seed)
        seed += 1
    print(f"Seeds {options.seed} to {seed - 1} in {time.monotonic() - started:.0f} s. Failed: {failed or 'none'}.")
    return bool(failed)


if __name__ == "__main__":
    sys.exit(main())
