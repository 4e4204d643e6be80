# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""An account on the servers of a case. Plain clients fill it, disturb it and read it."""

from __future__ import annotations

import asyncio
import contextlib
import itertools
import os
import signal
import threading
import time

import nats.errors

from integration import rounds
from integration.restore.quotas import MESSAGE, store
from servers import bulk, oracle
from servers.server import Endpoint, wait_for

ADVISORIES = "ADVISORIES"
_SETTLE, _STATS, _CHECKED, _READ_ALL = 90.0, 31.0, 5.5, 1000
# Seconds for the followers to store 170,000 messages, if they sync each one.
_REPLICATE = 300.0
_NO_STREAM, _NO_CONSUMER = 10059, 10014


class Scene(Endpoint):
    """As an endpoint, it has the servers that take clients."""

    def __init__(self, case, endpoint):
        self.case, self.endpoint, self.setup = case, endpoint, endpoint.setup
        self.nodes = endpoint.nodes if case.clustered else [endpoint]
        #: The server that the state of the case affects.
        self.victim = None
        #: Short-lived consumers that their own clients could not yet create and delete.
        self.unresponsive = set()
        self.restored_at = 0.0

    @property
    def others(self):
        return [node for node in self.nodes if node is not self.victim]

    @property
    def urls(self):
        return [node.url for node in self.others]

    def fill(self):
        case = self.case
        kind = {"retention": case.retention, "storage": case.storage, "compression": case.compression}
        self._create("S", subjects=["S.>"], **kind)
        worker = {"durable_name": "worker", "ack_policy": "explicit"}
        worker |= {"filter_subject": "S.*"} if case.retention == "workqueue" else {}
        request = {"stream_name": "S", "config": worker}
        self.patiently(lambda: oracle.ask(self, "CONSUMER.DURABLE.CREATE.S.worker", request), "the worker")
        if case.messages == "blobs":
            store(self, "S", 200 * (MESSAGE + 40), "S")
        else:
            batches, payload = (20, bulk.event) if case.messages == "events" else (170, bulk.reading)
            for _batch in range(batches):
                bulk.publish(self, (f"S.{number % 5}" for number in range(1000)), payload)
        self._create("KV_B", subjects=["$KV.B.>"], max_msgs_per_subject=2, allow_direct=True, discard="new")
        bulk.publish(self, (f"$KV.B.{number % 20}" for number in range(60)))
        if case.sourced:
            self._create("COPY", sources=[{"name": "S", "filter_subject": "S.none"}])
        if case.advisories:
            self._create(ADVISORIES, subjects=["$JS.EVENT.ADVISORY.>"])
        if case.clustered:
            self.endpoint.settle(timeout=_REPLICATE)
        # Another account takes the rest of `max_ha_assets`, or all but one or two.
        used = (3 + case.sourced + case.advisories) * (case.replicas > 1)
        for number in range(dict(case.settings).get("jetstream.limits.max_ha_assets", 0) - used - case.spare_assets):
            oracle.ask(self, f"STREAM.CREATE.N{number}", {"name": f"N{number}", "num_replicas": 3}, "other")

    def _create(self, name, **config):
        # A server that has just connected gets no replica until it has reported its resources.
        config = {"name": name, "num_replicas": self.case.replicas, **config}
        self.patiently(lambda: oracle.ask(self, f"STREAM.CREATE.{name}", config), f"the stream {name}")
        if self.case.clustered:
            self.endpoint.settle(name)

    def degrade(self):
        """Enter the lasting state of the case. Streams with one replica stay available."""
        if self.case.state in ("healthy", "election"):
            return
        spare = [node for node in self.nodes if "S" not in node.streams()]
        self.victim = victim = (spare or self.nodes)[-1]
        if spare:
            self.delete(victim.streams())
        if self.case.state == "lame duck":
            os.kill(victim.pid, signal.SIGUSR2)
        elif self.case.state == "stopped":
            victim.stop()
        else:
            victim.kill()
        self.wait_available()

    def disturb(self):
        """Begin the passing state of the case, right before a job."""
        if self.case.state == "catching up":
            self.victim.kill()
            self.wait_available()
            self.victim.start(wait=False)
        elif self.case.state == "election":
            self.wait_available()
            # Both tools must meet the same version of the meta leader.
            versions, leader = self.case.versions, self.endpoint.wait_meta_leader()
            alike = [node for node, version in zip(self.nodes, versions) if versions.count(version) > 1]
            preferred = {"placement": {"preferred": next(node.name for node in alike if node is not leader)}}
            with contextlib.suppress(oracle.OracleError):
                oracle.request(self, "STREAM.LEADER.STEPDOWN.S", timeout=2)
            with contextlib.suppress(oracle.OracleError):
                oracle.request(self, "$JS.API.META.LEADER.STEPDOWN", preferred, "sys", timeout=2)

    def patiently(self, work, what, timeout=_SETTLE):
        """What a plain client gets, once the elections are over."""
        errors = []

        def attempt():
            try:
                return [work()]
            except (oracle.OracleError, AssertionError) as exc:
                errors.append(exc)
                return None

        try:
            return wait_for(attempt, timeout, what, 0.5)[0]
        except Exception as exc:
            raise AssertionError(f"{exc}: {errors[-1:]}") from exc

    def wait_available(self):
        """Wait for the leaders of the cluster, of its streams and of their consumers."""

        def ask():
            for name in oracle.stream_names(self, timeout=3):
                info = oracle.ask(self, f"STREAM.INFO.{name}", timeout=3)
                if self.case.clustered and not info.get("cluster", {}).get("leader"):
                    raise oracle.OracleError(f"{name} has no leader")
                self._worker(name)

        self.patiently(ask, "leaders")

    def _worker(self, name):
        answer = oracle.request(self, f"CONSUMER.INFO.{name}.worker", timeout=3)
        if answer.get("error", {}).get("err_code") == _NO_CONSUMER:
            return None
        if "error" in answer or not answer.get("cluster", {"leader": True}).get("leader"):
            raise oracle.OracleError(f"the worker of {name} is unavailable: {answer}")
        return {"num_pending": answer["num_pending"], "ack_policy": answer["config"]["ack_policy"]}

    def names(self):
        return self.patiently(lambda: oracle.stream_names(self), "the stream names")

    def picture(self, names):
        """The configuration, the messages and the durable consumer of these streams."""

        def read(name):
            info = oracle.ask(self, f"STREAM.INFO.{name}")
            config, state = info["config"], info["state"]
            keys = ("subjects", "retention", "storage", "compression", "num_replicas", "allow_direct")
            if name == ADVISORIES:
                # Each request is an advisory, so this stream never stands still.
                messages = [oracle.ask(self, f"STREAM.MSG.GET.{name}", {"seq": 1})["message"]]
            elif state["messages"] > _READ_ALL:
                # A consumer would exceed a small `max_pending`, and a request for each message takes minutes.
                sample = range(state["first_seq"], state["last_seq"], 499)
                answers = rounds.ask_many(self, ((f"STREAM.MSG.GET.{name}", {"seq": one}) for one in sample))
                messages = [[state[key] for key in ("messages", "bytes", "last_seq", "last_ts")]]
                messages += [one["message"] for one in answers]
            else:
                messages = oracle.fetch(self, name)
            return {
                "config": {key: config.get(key) for key in keys},
                "messages": messages,
                "worker": self._worker(name),
            }

        there = self.names()
        return {name: self.patiently(lambda name=name: read(name), name) for name in names if name in there}

    def stored(self, name):
        """The messages of a stream in all its replicas, from the monitoring ports of the running servers."""
        found = (node.streams().get(name) for node in self.nodes if node.running)
        return sum(one["state"]["messages"] for one in found if one)

    def delete(self, names):
        # A server checks the consumers of a restore 5 s later, and would assign a deleted one to the next stream.
        time.sleep(max(self.restored_at + _CHECKED - time.monotonic(), 0) * self.case.clustered)

        def work():
            for name in set(names) & set(oracle.stream_names(self)):
                oracle.ask(self, f"STREAM.DELETE.{name}")
            replicas = (name for node in self.others for name in node.streams())
            if set(names) & {*oracle.stream_names(self), *replicas}:
                raise oracle.OracleError("still listed")

        # An overloaded server first applies all earlier changes of consumers.
        self.patiently(work, f"the deletion of {names}", _REPLICATE)

    def refuses_streams(self):
        """Whether `max_ha_assets` refuses even one replica, once all servers have reported their Raft groups."""
        time.sleep(_STATS)
        answer = self.patiently(lambda: oracle.request(self, "STREAM.CREATE.ONE", {"name": "ONE"}), "a stream")
        self.delete(["ONE"])
        return "miscellaneous" in answer.get("error", {}).get("description", "")

    def elects_leaders(self):
        """Whether a plain client gets a new stream with the replicas of S. That needs its leader's response."""
        try:
            oracle.request(self, "STREAM.CREATE.ONE", {"name": "ONE", "num_replicas": self.case.replicas}, timeout=30)
        except oracle.OracleError:
            return False
        finally:
            self.delete(["ONE"])
        return True

    def purge_half(self):
        def work():
            last = oracle.ask(self, "STREAM.INFO.S")["state"]["last_seq"]
            oracle.ask(self, "STREAM.PURGE.S", {"seq": last // 2})

        self.patiently(work, "the purge")

    @contextlib.contextmanager
    def traffic(self):
        stop = threading.Event()
        thread = threading.Thread(target=lambda: asyncio.run(self._clients(stop)))
        thread.start()
        try:
            yield
        finally:
            stop.set()
            thread.join()

    async def _clients(self, stop):
        await asyncio.gather(*(self._client(number, stop) for number in range(3 * self.case.short_lived_consumers)))

    async def _client(self, number, stop):
        """A dashboard or a watcher: its consumers have a subject without messages, so they hold none."""
        client = await oracle.connect(self, allow_reconnect=True, max_reconnect_attempts=-1)
        reader = oracle.connection_reader(self, client, 2)
        for turn in itertools.takewhile(lambda _turn: not stop.is_set(), itertools.count()):
            name = f"client{number}_{turn}"
            config = {"name": name, "ack_policy": "explicit", "filter_subject": f"S.{name}.x"}
            request = {"stream_name": "S", "config": {**config, "inactive_threshold": 5 * 10**9}}
            self.unresponsive.add(name)
            with contextlib.suppress(oracle.OracleError, nats.errors.Error):
                await reader.ask(f"CONSUMER.CREATE.S.{name}", request, check=False)
                await asyncio.sleep(0.3 + 0.1 * number)
                answer = await reader.ask(f"CONSUMER.DELETE.S.{name}", check=False)
                if answer.get("error", {}).get("err_code") in (None, _NO_STREAM, _NO_CONSUMER):
                    self.unresponsive.remove(name)
            await asyncio.sleep(0.5)
        await client.close()
