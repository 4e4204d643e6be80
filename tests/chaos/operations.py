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
from typing import Any

from chaos.driver import Point, drive, require_clear
from chaos.scenes import Stage, restored, run
from integration import faults
from integration.cluster import kit
from integration.traffic import Publisher, Worker
from servers import Cluster, Options, oracle
from servers.ansible import ModuleProcess

BUSY = ("A", "B")
STEPS = ("backup", "backup", "restore", "prune", "remove", "evacuate", "restart", "rescue")


class History:
    """One cluster, and what its applications were told."""

    def __init__(self, stage: Stage, seed: int) -> None:
        self.stage, self.chance = stage, random.Random(seed)
        self.cluster = stage.enter_context(Cluster(Options(version=stage.version), size=5))
        for name in (*BUSY, "IDLE"):
            faults.fill(self.cluster, name, 2000, message=100, num_replicas=3, duplicate_window=3600 * 10**9)
        self.acknowledged = {name: self.stored(name) for name in (*BUSY, "IDLE")}
        self.floors = dict.fromkeys(BUSY, 0)
        self.backed_up: dict[str, set[tuple[int, str]]] = {}

    def stored(self, name: str) -> set[tuple[int, str]]:
        return {(one.seq, one.sha256) for one in oracle.fetch(self.cluster, name)}

    def do(self, module: str, user: str = "", **options: Any) -> None:
        """Run a module, perhaps after a run that is killed at one of its first changes."""
        options |= self.cluster.connection(user) if user else {}
        last, passed = self.chance.randrange(2 if user == "sys" else 25), itertools.count()

        def at(point: Point, running: ModuleProcess) -> str:
            if not point.reads and next(passed) == last:
                print(f"  killed at {point.name}", flush=True)
                running.process.kill()
            return ""

        if self.chance.random() < 0.5:
            require_clear(drive(module, options, at))
        run(module, **options)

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
            publishers = {}
            for stream in BUSY if name != "rescue" else ():
                publisher = Publisher(
                    self.cluster,
                    f"{stream}.x",
                    headers=lambda own: {"Nats-Msg-Id": f"{number}-{own}"},
                    payload=lambda own: b"%d-%d" % (number, own),
                    pause=0.05,
                )
                publishers[stream] = load.enter_context(publisher)
                load.enter_context(Worker(self.cluster, stream, "one", pause=0.1))
                publisher.wait(5)
            getattr(self, name)()
        for stream, publisher in publishers.items():
            self.acknowledged[stream] |= {
                (seq, hashlib.sha256(one).hexdigest()) for seq, one in publisher.acknowledged.items()
            }

    def check(self) -> None:
        self.cluster.wait_ready(120)
        assert kit.members(self.cluster) == sorted(node.name for node in self.cluster.running)
        backups = restored(self.stage.account / "latest", self.stage.version)
        for name, wanted in self.acknowledged.items():
            kit.until_placed(self.cluster, name, 3)
            found = self.stored(name)
            assert wanted <= found, f"{name} lost {len(wanted - found)} acknowledged messages"
            assert len({digest for _seq, digest in found}) == len(found), f"{name} has a message twice"
            assert self.backed_up[name] <= {(one.seq, one.sha256) for one in backups[name]["messages"]} <= found
        for name, before in self.floors.items():
            self.floors[name] = oracle.consumers(self.cluster, name)["one"]["ack_floor"]["stream_seq"]
            assert self.floors[name] >= before, f"the consumer of {name} went back"


def main() -> int:
    """Play one seed after the other until the time is over."""
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("--seed", type=int, default=1, help="the first one")
    parser.add_argument("--seconds", type=float, default=600, help="begin no seed after this time")
    parser.add_argument("--steps", type=int, default=10, help="of each seed")
    options = parser.parse_args()
    logging.getLogger("nats").setLevel(logging.CRITICAL)  # the clients lose their servers all the time
    started, seed, failed = time.monotonic(), options.seed, []
    while time.monotonic() - started < options.seconds:
        with Stage(Options().version) as stage:
            history = History(stage, seed)
            try:
                for number, name in enumerate(["backup", *history.chance.choices(STEPS, k=options.steps - 1)]):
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
