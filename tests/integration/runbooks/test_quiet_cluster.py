# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Ordinary churn raises no alarm once it has settled, and protects no backup set. NATSOPS_SEED selects the churn."""

import json
import os
import random
import time

import pytest

from integration import rounds
from integration.cluster import kit
from integration.runbook import Runbooks
from integration.runbooks.test_losses import lost
from servers import wait_for

SEED = int(os.environ.get("NATSOPS_SEED") or 1)
DAYS, KEPT, TTL = 4, 2, 20
BUCKET = {"max_msgs_per_subject": 1, "discard": "new", "allow_rollup_hdrs": True}
CACHE = {**BUCKET, "storage": "memory", "max_age": TTL * 10**9}
STREAMS = {
    "ORDERS": {"num_replicas": 3},
    "METRICS": {"num_replicas": 3, "max_age": 3 * 10**9},
    "RING": {"num_replicas": 1, "max_msgs": 20},
    "JOBS": {"num_replicas": 3, "retention": "workqueue"},
    "EVENTS": {"num_replicas": 3, "retention": "interest"},
    "TASKS": {"num_replicas": 1, "retention": "workqueue", "storage": "memory"},
    "KV_settings": {**BUCKET, "num_replicas": 3},
    "KV_sessions": {**CACHE, "num_replicas": 1},
    "KV_locks": {**CACHE, "num_replicas": 3},
}
QUEUES, CACHES = ("JOBS", "EVENTS", "TASKS"), ("KV_sessions", "KV_locks")
BUSY = ("ORDERS", "METRICS", "RING", "KV_settings")


class Churn:
    """What applications and operators do. None of it loses a message that would outlive the caches' TTL."""

    def __init__(self, cluster, app, chance):
        self.cluster, self.app, self.chance = cluster, app, chance
        self.release, self.expiry, self.readers = 0, 0.0, []
        for name in STREAMS:
            self._declare(name)

    def _declare(self, name):
        self.app.stream(name, 1, **STREAMS[name])
        if name in QUEUES:
            self.app.consumer(name, "worker")

    def drain_queues(self):
        for name in QUEUES:
            self.app.fill(name, self.chance.randint(1, 12))
            wait_for(lambda name=name: self._work(name), 90, f"{name} to drain")

    def _work(self, name):
        if waiting := rounds.messages(self.cluster, name):
            rounds.take(self.cluster, name, "worker", waiting)
        return not waiting

    def write_keys(self):
        for name in (*CACHES, "KV_settings"):
            for key in self.chance.choices(range(8), k=self.chance.randint(1, 8)):
                rounds.publish(self.cluster, f"{name}.key{key}", b"value")
        self.expiry = time.monotonic() + TTL

    def deploy(self):
        self.release += 1
        config = rounds.ask(self.cluster, "STREAM.INFO.ORDERS")["config"]
        changes = {"subjects": ["ORDERS.>", f"v{self.release}.>"], "max_msgs": self.chance.choice((-1, 50, 5000))}
        rounds.ask(self.cluster, "STREAM.UPDATE.ORDERS", {**config, **changes})
        if self.readers and self.chance.random() < 0.7:
            rounds.ask(self.cluster, f"CONSUMER.DELETE.ORDERS.{self.readers.pop(0)}")
        self.readers.append(f"reader{self.release}")
        self.app.consumer("ORDERS", self.readers[-1])
        rounds.take(self.cluster, "ORDERS", self.readers[-1], 2)
        self.app.stream(f"SERVICE{self.release}", self.chance.choice((1, 3)))

    def recreate(self):
        name = self.chance.choice((*QUEUES, *CACHES))
        rounds.delete(self.cluster, [name])
        self._declare(name)

    def watch(self):
        name, inbox = self.chance.choice((*CACHES, "KV_settings")), self.app.client.new_inbox()
        if self.chance.random() < 0.7:  # otherwise its client has exited
            self.app.call(self.app.client.subscribe(inbox))
        config = {"deliver_subject": inbox, "ack_policy": "none", "mem_storage": True, "num_replicas": 1}
        rounds.ask(self.cluster, f"CONSUMER.CREATE.{name}", {"stream_name": name, "config": config})

    def rolling_restart(self):
        for node in self.chance.sample(self.cluster.nodes, 3):
            node.restart(wait=False)
            self.cluster.wait_ready()
            self.cluster.settle(*STREAMS)


@pytest.mark.slow
@pytest.mark.lines
@pytest.mark.timeout(1500)
def test_a_healthy_cluster_is_quiet(make_cluster, apps, tmp_path):
    cluster, chance = make_cluster(), random.Random(SEED)
    churn = Churn(cluster, kit.client(apps, cluster), chance)
    books = Runbooks(cluster, tmp_path, backup_keep={"last": KEPT}, assess_sample_interval=2)

    def backup():
        ran = books.run("backup")
        assert ran.code == 0, ran.output
        return ran

    def assess():
        return books.run("assess")

    def backup_with_cached_keys():
        churn.write_keys()
        backup()

    steps = [churn.drain_queues, churn.write_keys, churn.deploy, churn.recreate, churn.watch, assess]
    steps += [backup_with_cached_keys, churn.rolling_restart]
    for day in range(DAYS):
        today = [*steps, *chance.choices(steps[:-1], k=4)]
        for step in chance.sample(today, len(today)):
            print(f"seed {SEED}, day {day}: {step.__name__}")
            step()
        time.sleep(max(0, churn.expiry - time.monotonic()))
        churn.app.publish_to(*BUSY)
        if chance.random() < 0.5:
            assert lost(assess()) == {}
        night, began, seen = backup(), time.time(), assess()
        churn.app.stop_publishing()
        assert not night.report["details"]["APP"].get("vanished"), night.output
        assert not night.report["next"], night.output
        assert [one for one in seen.report["details"]["findings"] if one["severity"] == "critical"] == [], seen.output
        assert json.loads((books.reports / "latest-picture.json").read_bytes())["taken"] > began
        assert len(list((books.repository / "APP").glob("*Z"))) == KEPT, night.output

    # The same checks do notice a real loss.
    rounds.delete(cluster, ["ORDERS"])
    assert [one["stream"] for one in backup().report["details"]["APP"]["vanished"]] == ["ORDERS"]
    assert lost(assess()) == {"APP > ORDERS": "stream_lost"}
