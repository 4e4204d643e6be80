# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A random operator works on a cluster of five while applications publish and consume. Every other run is killed first.

After each step, plain clients count the acknowledged messages and look at the consumers. The servers list the members.
The `nats` command line restores the newest set and the safety backups. Only a restore and a rescue may cost messages:
see `Loss`. A seed fixes the steps, but not who wins an election.
"""

from __future__ import annotations

import argparse
import base64
import contextlib
import hashlib
import itertools
import logging
import random
import shutil
import sys
import time
import traceback
from functools import partial
from typing import Any, NamedTuple

from chaos.driver import Point, Result, drive
from chaos.scenes import Stage, restored, restored_stream, run
from integration import faults
from integration.cluster import kit
from integration.site import promotion_kit
from integration.traffic import Publisher, Worker
from servers import Cluster, Options, oracle, wait_for
from servers.ansible import ModuleProcess
from servers.sites import Sites

BUSY = ("A", "B")
ALL = (*BUSY, "IDLE")
#: A sequence with the hash sum of its payload.
Message = tuple[int, str]
Messages = set[Message]
#: Seconds until applications must work again. A lost delivery alone takes 30.
PATIENCE = 120


class Loss(NamedTuple):
    """What a step may cost a stream: messages behind the sequence `after` that were sent before the time `before`.

    kept: these may be gone too, because a safety backup has them.
    """

    after: int = 0
    before: float = 0
    kept: frozenset[Message] = frozenset()

    def excuses(self, message: Message, sent: float) -> bool:
        """Whether this acknowledged message may be gone."""
        return (message[0] > self.after and sent < self.before) or message in self.kept


def after_a_kill(chance: random.Random, points: int, module: str, options: Result, *, disk: bool = True) -> Result:
    """Run a module, perhaps after a run that is killed at one of its first changes. `disk`: changes of files count."""
    last, passed = chance.randrange(points), itertools.count()

    def at(point: Point, running: ModuleProcess) -> str:
        if not point.reads and (disk or point.kind != "disk") and next(passed) == last:
            print(f"  killed at {point.name}", flush=True)
            running.process.kill()
        return ""

    if chance.random() < 0.5:
        result = drive(module, options, at)
        assert not result or not result.get("failed"), result["msg"]
    return run(module, **options)


def hashed(seq: int, payload: bytes) -> Message:
    return seq, hashlib.sha256(payload).hexdigest()


def pairs(messages: list[oracle.Message]) -> Messages:
    return {(one.seq, one.sha256) for one in messages}


def stored(endpoint: Any, name: str) -> Messages:
    return pairs(oracle.fetch(endpoint, name))


def publisher_of(endpoint: Any, stream: str, step: int) -> Publisher:
    return Publisher(
        endpoint,
        f"{stream}.x",
        headers=lambda own: {"Nats-Msg-Id": f"{step}-{own}"},
        payload=lambda own: b"%d-%d" % (step, own),
        pause=0.1,
    )


def require_once(name: str, wanted: Messages, found: Messages) -> None:
    assert wanted <= found, f"{name} lost acknowledged messages: {sorted(seq for seq, _digest in wanted - found)}"
    assert len({digest for _seq, digest in found}) == len(found), f"{name} has a message twice"


class History:
    """One cluster, and what its applications were told. They publish and consume during every step."""

    STEPS = ("backup", "backup", "restore", "replace", "replace", "prune", "remove", "evacuate", "restart", "rescue")

    def __init__(self, stage: Stage, seed: int) -> None:
        self.stage, self.chance = stage, random.Random(seed)
        self.cluster = stage.enter_context(Cluster(Options(version=stage.version), size=5))
        for name in ALL:
            faults.fill(self.cluster, name, 2000, message=100, num_replicas=3, duplicate_window=3600 * 10**9)
        #: What each stream had at the last check.
        self.had = {name: stored(self.cluster, name) for name in ALL}
        self.floors = dict.fromkeys(BUSY, 0)
        self.received: dict[str, Messages] = {name: set() for name in BUSY}
        # The least that the newest set must have, and what the command line found in it.
        self.backed_up, self.floors_backed_up = dict(self.had), dict(self.floors)
        self.in_set: dict[str, Messages] = {}
        # These belong to the current step.
        self.publishers: dict[str, Publisher] = {}
        self.losses: dict[str, Loss] = {}

    def told(self, name: str) -> dict[Message, float]:
        """The messages that a stream had or has acknowledged since, each with the time at which it was sent."""
        log = list(self.publishers[name].log) if name in BUSY else []
        return dict.fromkeys(self.had[name], 0.0) | {hashed(seq, payload): sent for seq, payload, sent in log}

    def do(self, module: str, user: str = "", points: int = 25, **options: Any) -> None:
        options |= self.cluster.connection(user) if user else {}
        after_a_kill(self.chance, 2 if user == "sys" else points, module, options)

    def backup(self) -> None:
        self.backed_up, self.floors_backed_up = {name: set(self.told(name)) for name in ALL}, dict(self.floors)
        mode = self.chance.choice(("full", "incremental"))
        self.do("account_backup", "app", 60, path=str(self.stage.account), sets=True, mode=mode)

    def restore(self) -> None:
        """Somebody deletes streams. That costs what came after the set, but nothing that is sent after the deletion."""
        names = self.chance.sample(ALL, self.chance.choice((1, 2)))
        for name in names:
            oracle.ask(self.cluster, f"STREAM.DELETE.{name}", timeout=60)
            self.losses[name] = Loss(max(self.in_set[name])[0], time.monotonic())
        self.go_back(names, 11)

    def replace(self) -> None:
        """Live streams go back to the set. Each acknowledged message ends in the new stream or in a safety backup."""
        names, place = self.chance.sample(BUSY, self.chance.choice((1, 2))), self.stage.root / "kept"
        newer = {name: min(set(self.told(name)) - self.in_set[name]) for name in names}
        self.go_back(names, 27, on_conflict="replace", safety_path=str(place))
        for name, first in newer.items():
            now = oracle.request(self.cluster, f"STREAM.MSG.GET.{name}", {"seq": first[0]}).get("message")
            assert not now or hashed(now["seq"], base64.b64decode(now["data"])) != first, f"{name} did not go back"
            kept: Messages = set()
            for one in place.glob(f"APP/{name}/[!.]*/backup.json"):
                kept |= pairs(restored_stream(one.parent, self.stage.version)[name]["messages"])
            self.losses[name] = Loss(kept=frozenset(kept))
        shutil.rmtree(place)

    def go_back(self, names: list[str], points: int, **options: Any) -> None:
        """Restore streams. Their consumers may go back to where the set has them. `points`: requests for each."""
        self.floors |= {name: self.floors_backed_up[name] for name in names if name in BUSY}
        options |= {**self.cluster.connection(), "path": str(self.stage.account), "set": "latest", "streams": names}
        after_a_kill(self.chance, points * len(names), "account_restore", options, disk=False)

    def prune(self) -> None:
        self.do("backup_prune", path=str(self.stage.account), keep_last=1)

    def restart(self) -> None:
        node = self.chance.choice(self.cluster.running)
        node.kill()
        node.start(wait=False)

    def remove(self) -> None:
        node = self.chance.choice(self.cluster.running)
        node.kill()
        self.exchange([node.name])

    def evacuate(self) -> None:
        name = self.chance.choice(self.cluster.running).name
        self.do("peer_evacuate", "sys", peer=name, accounts=kit.accounts(self.cluster))
        assert not [stream for stream in ALL if name in kit.server_of(self.cluster, stream)]

    def rescue(self) -> None:
        """Three servers die. Two copies have every acknowledged message. A single one may lack the last of them."""
        homes = [set(kit.server_of(self.cluster, name)) for name in ALL]
        names = [node.name for node in self.cluster.running]
        dead = list(
            self.chance.choice([three for three in itertools.combinations(names, 3) if set(three) not in homes])
        )
        for name in dead:
            self.cluster.node(name).kill()
        killed, known, stale = time.monotonic(), {name: max(self.told(name))[0] for name in ALL}, False
        for name in ALL:
            copies = self.last_sequences(name)
            stale |= max(copies) < known[name]
            if len(copies) == 1:
                self.losses[name] = Loss(copies[0], killed)
        self.do("meta_rescue", "sys", confirmed_dead=dead, known_states={"APP": known}, accept_stale=stale)
        self.exchange(dead)

    def last_sequences(self, name: str) -> list[int]:
        """How far each living copy of a stream is, by the word of its own server."""
        answers = [node.monitor("/jsz?acc=APP&streams=true", PATIENCE) for node in self.cluster.running]
        accounts = [account for answer in answers for account in answer.get("account_details") or ()]
        streams = [one for account in accounts for one in account.get("stream_detail") or ()]
        return [one["state"]["last_seq"] for one in streams if one["name"] == name]

    def exchange(self, dead: list[str]) -> None:
        for name in dead:
            self.do("peer_remove", "sys", peer=name, accounts=kit.accounts(self.cluster))
        for _name in dead:
            self.cluster.add_node(wait=False)

    def step(self, number: int, name: str) -> None:
        """Take a step under load. Then new messages must reach the consumers."""
        self.losses = {}
        with contextlib.ExitStack() as load:
            workers = {one: load.enter_context(Worker(self.cluster, one, "one", batch=20, pause=0.5)) for one in BUSY}
            self.publishers = {one: load.enter_context(publisher_of(self.cluster, one, number)) for one in BUSY}
            for publisher in self.publishers.values():
                publisher.wait(5, PATIENCE)
            getattr(self, name)()
            for stream, publisher in self.publishers.items():
                publisher.wait(2, PATIENCE)
                arrived = partial(workers[stream].received.count, publisher.log[-1][:2])
                wait_for(arrived, PATIENCE, f"a new message at the consumer of {stream}")
        for stream, worker in workers.items():
            self.received[stream].update(itertools.starmap(hashed, worker.received))

    def check(self) -> None:
        self.cluster.wait_ready(PATIENCE)
        assert kit.members(self.cluster) == sorted(node.name for node in self.cluster.running)
        backups = restored(self.stage.account / "latest", self.stage.version)
        assert oracle.stream_names(self.cluster) == sorted(ALL)
        for name in ALL:
            kit.until_placed(self.cluster, name, 3)
            told, loss, found = self.told(name), self.losses.get(name, Loss()), stored(self.cluster, name)
            require_once(name, {one for one, sent in told.items() if not loss.excuses(one, sent)}, found)
            # The publisher may have ended before its last acknowledgement.
            assert len(found - set(told)) <= 1, f"{name} has messages that it never acknowledged"
            if gone := set(told) - found:
                print(f"  {name}: {len(gone)} of {len(told)} messages are gone, as the step allows", flush=True)
            self.had[name], self.in_set[name] = found, pairs(backups[name]["messages"])
            assert self.backed_up[name] <= self.in_set[name] <= found, f"the set has other messages than {name}"
            wait_for(partial(self.copies_agree, name, max(found)[0]), PATIENCE, f"three equal copies of {name}")
        for name, before in self.floors.items():
            consumers = oracle.consumers(self.cluster, name, timeout=PATIENCE)
            floor = self.floors[name] = consumers["one"]["ack_floor"]["stream_seq"]
            assert floor >= before, f"the consumer of {name} went back from {before} to {floor}"
            skipped = sorted(seq for seq, _digest in self.had[name] - self.received[name] if seq <= floor)
            assert not skipped, f"the consumer of {name} skipped {skipped}"
            assert not consumers["two"]["delivered"]["stream_seq"], f"the idle consumer of {name} moved"

    def copies_agree(self, name: str, last: int) -> bool:
        return self.last_sequences(name) == [last] * 3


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
            publishers = {one: load.enter_context(publisher_of(self.active, one, number)) for one in BUSY}
            for publisher in publishers.values():
                publisher.wait(5)
            if planned:
                self.do(name)
        for stream, publisher in publishers.items():
            self.acknowledged[stream].update(itertools.starmap(hashed, publisher.acknowledged.items()))
        self.taken.update(seq for seq, _payload in worker.received)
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
            history: History | SiteHistory | None = None
            try:
                history = (SiteHistory if options.sites else History)(stage, seed)
                steps = [history.STEPS[0], *history.chance.choices(history.STEPS, k=options.steps - 1)]
                for number, name in enumerate(steps):
                    print(f"{time.monotonic() - started:.0f} s, seed {seed}, step {number}: {name}", flush=True)
                    history.step(number, name)
                    history.check()
            except Exception as error:  # each failure is reported, and the other seeds go on
                traceback.print_exc()
                print(stage.verdict(error, f"operator-{seed}", touched=history is not None), flush=True)
                failed.append(seed)
        seed += 1
    print(f"Seeds {options.seed} to {seed - 1} in {time.monotonic() - started:.0f} s. Failed: {failed or 'none'}.")
    return bool(failed)


if __name__ == "__main__":
    sys.exit(main())
