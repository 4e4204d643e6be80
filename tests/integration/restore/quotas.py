# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Restores on servers that are as full as production servers: the cases, how they are played, and their judge.

    make quotas QUOTAS_ARGS='--first 0 --count 100 --cluster'

Each seed draws limits, tiers, fill levels, versions and an operation. A plain client then checks that check mode has
predicted the outcome, and that the old or the restored stream is live.
"""

from __future__ import annotations

import argparse
import contextlib
import dataclasses
import multiprocessing
import random
import tempfile
import traceback
from collections import Counter
from concurrent.futures import ProcessPoolExecutor, as_completed
from pathlib import Path

from chaos.driver import drive
from integration import rounds
from integration.faults import api
from servers import Cluster, Options, Server, oracle
from servers.ansible import run_module
from servers.binaries import DEFAULT_SERVER
from servers.server import wait_for

VERSIONS = ("2.10.29", "2.11.17", "2.12.15", "2.14.11", "2.15.4")
#: What clusters run during an upgrade. The client connects to the first server.
MIXES = (
    *((one,) * 3 for one in VERSIONS),
    ("2.15.4", "2.14.11", "2.14.11"),
    ("2.15.4", "2.15.4", "2.14.11"),
    ("2.14.11", "2.15.4", "2.15.4"),
    ("2.14.11", "2.12.15", "2.12.15"),
    ("2.11.17", "2.11.17", "2.10.29"),
)
QUOTA, MESSAGE, PLENTY = 1_000_000, 4000, 1 << 30
NO_LIMITS = dict.fromkeys(("mem_storage", "disk_storage", "streams", "consumer"))


@dataclasses.dataclass(frozen=True)
class Case:
    """Sizes are parts of QUOTA. The stream S is backed up at the fill level `saved`, and goes on to `live`."""

    versions: tuple[str, ...] = (DEFAULT_SERVER,)
    #: Who has QUOTA: "server", "account", or "tiers". Tiers: the quota of each, by its replicas.
    limited: str = "server"
    tiers: tuple[tuple[int, float], ...] = ()
    max_bytes_required: bool = False
    max_streams: bool = False
    replicas: int = 1
    #: Without a reservation, the stream fills this part all the same.
    share: float = 0.6
    reserves: bool = True
    saved: float = 1.0
    live: float = 1.0
    #: Another stream takes this part of the rest: "reserves", "stores", or "stores elsewhere" in another account.
    neighbour: str = "reserves"
    rest: float = 0.0
    sourced: bool = False
    #: "create" follows a deletion by the operator. With `breaks`, the first transfer fails.
    operation: str = "replace"
    breaks: bool = False

    @property
    def clustered(self):
        return len(self.versions) > 1

    @property
    def may_lose_max_bytes(self):
        """Whether the server can refuse the update that gives a restored stream its `max_bytes` back."""
        if self.clustered:
            return self.replicas == 1  # a full meta leader refuses it for a stream on another server
        # On 2.10, an update from no limit costs one byte more than the new limit.
        reserved = self.share == 1 or (self.rest == 1 and self.neighbour == "reserves")
        return self.versions[0].startswith("2.10.") and self.limited == "server" and reserved


def draw(seed, *, clustered=False, versions=VERSIONS):
    chance = random.Random(seed)
    replicas = chance.choice((1, 3, 3)) if clustered else 1
    limited = chance.choice(("server", "account", "tiers"))
    other_tier = chance.choice((0, 0.2, 1)) if clustered else 0
    required = limited != "server" and chance.random() < 0.3
    operation = chance.choice(("create", "replace", "replace", "merge"))
    kinds = ("reserves", "reserves", "stores", "stores elsewhere")
    return Case(
        versions=chance.choice(MIXES) if clustered else (chance.choice(versions),),
        limited=limited,
        tiers=((replicas, 1), (4 - replicas, other_tier)) if limited == "tiers" else (),
        max_bytes_required=required,
        max_streams=limited != "server" and chance.random() < 0.3,
        replicas=replicas,
        share=chance.choice((0.3, 0.6, 1.0)),
        reserves=required or chance.random() < 0.75,
        saved=chance.choice((0.02, 0.4, 0.9, 1.0)),
        live=chance.choice((0.02, 0.4, 0.9, 1.0)),
        neighbour="reserves" if required else chance.choice(kinds if limited == "server" else kinds[:3]),
        rest=chance.choice((0, 0.5, 1.0, 1.0)),
        sourced=clustered and chance.random() < 0.4,
        operation=operation,
        breaks=operation != "create" and chance.random() < 0.3,
    )


def servers_of(case):
    """Servers with the limits of a case. They are not started yet."""
    streams = 1 + bool(case.rest and case.share < 1) + case.sourced if case.max_streams else -1
    options = {"version": case.versions[0], "max_file": QUOTA if case.limited == "server" else PLENTY}
    if case.limited == "account":
        limits = {"max_file": QUOTA * case.replicas, "max_streams": streams}
        options["accounts"] = {"APP": {"jetstream": {**limits, "max_bytes_required": case.max_bytes_required}}}
    elif case.limited == "tiers":
        tier = {"mem_storage": 0, "streams": streams, "consumer": -1, "max_bytes_required": case.max_bytes_required}
        tiers = {f"R{number}": {**tier, "disk_storage": int(part * QUOTA)} for number, part in case.tiers if part}
        options |= {"auth": "jwt", "accounts": {"APP": {"limits": {**NO_LIMITS, "tiered_limits": tiers}}}}
    if not case.clustered:
        return Server(Options(**options))
    versions = {f"n{number + 1}": one for number, one in enumerate(case.versions)}
    return Cluster(Options(**options, versions=versions), size=len(versions))


def store(endpoint, stream, size, seed, user="app"):
    """Publish about `size` bytes that do not compress, or until a limit refuses them."""
    chance = random.Random(seed)

    async def work():
        client = await oracle.connect(endpoint, user)
        try:
            with contextlib.suppress(AssertionError):
                for number in range(size // (MESSAGE + 40)):
                    await oracle.store(client, f"{stream}.{number % 5}", chance.randbytes(MESSAGE))
        finally:
            await client.close()

    oracle.run(work())


def _create(endpoint, case, name, user="app", **config):
    body = {"name": name, "storage": "file", "num_replicas": case.replicas, **config}
    oracle.ask(endpoint, f"STREAM.CREATE.{name}", body, user)
    if case.clustered:
        endpoint.settle(name, account=user.upper())


def _fill(endpoint, case, path):
    """Make the streams and the backup. Returns the stream as it was backed up."""
    for node in endpoint.running if case.clustered else ():
        # In operator mode, each server loads an account at its first login.
        wait_for(lambda node=node: "error" not in oracle.request(node, "$JS.API.INFO", None) or None, 10, "JetStream")
    size, copy = int(QUOTA * case.share), 2000 * case.sourced
    rest, user = int((QUOTA - size) * case.rest), "other" if case.neighbour == "stores elsewhere" else "app"
    if case.sourced:
        # It copies nothing, so it only makes S an origin.
        _create(endpoint, case, "COPY", sources=[{"name": "S", "filter_subject": "S.none"}], max_bytes=copy)
    _create(endpoint, case, "S", subjects=["S.>"], max_bytes=size - copy if case.reserves else -1)
    if rest:
        _create(endpoint, case, "N", user, subjects=["N.>"], max_bytes=rest if case.neighbour == "reserves" else -1)
    worker = {"durable_name": "worker", "ack_policy": "explicit"}
    api(endpoint, "CONSUMER.DURABLE.CREATE.S.worker", {"stream_name": "S", "config": worker})
    store(endpoint, "S", int(size * case.saved), "saved")
    saved = _picture(endpoint)
    done = run_module("jetstream_stream_backup", {**endpoint.connection(), "stream": "S", "path": str(path)})
    assert not done.get("failed"), done["msg"]
    # A merge returns the first half. The other operations find other messages.
    purge = {"keep": len(saved["messages"]) // 2} if case.operation == "merge" and len(saved["messages"]) > 1 else None
    api(endpoint, "STREAM.PURGE.S", purge)
    store(endpoint, "S", int(size * (case.live * (1 - case.saved) if case.operation == "merge" else case.live)), "live")
    if rest and case.neighbour != "reserves":
        # A cluster whose data exceeds max_file_store elects no leaders, so that nothing in it is live.
        free = QUOTA - oracle.stream_info(endpoint, "S")["state"]["bytes"] if case.clustered else PLENTY
        store(endpoint, "N", min(2 * rest, free) if case.rest == 1 else rest, "neighbour", user)
    return saved


def _picture(endpoint):
    """The stream S, read without a consumer; None if it does not exist."""
    if "S" not in oracle.stream_names(endpoint):
        return None
    if isinstance(endpoint, Cluster):
        endpoint.settle("S")
    config = oracle.stream_info(endpoint, "S")["config"]
    return {
        "config": {key: config[key] for key in ("subjects", "max_bytes", "num_replicas", "discard")},
        "messages": oracle.fetch(endpoint, "S"),
        "consumers": sorted(oracle.consumers(endpoint, "S")),
    }


def run_restore(options, *, breaks):
    def fail_first_transfer(point, _running):
        return "timeout" if point.name == "restore.execute.announce:STREAM.RESTORE#1" else ""

    return (
        drive("stream_restore", options, fail_first_transfer)
        if breaks
        else run_module("jetstream_stream_restore", options)
    )


def restore_while_space_goes(server, options, size):
    """Replace a stream. Just before its deletion, another account reserves `size` bytes, which no plan can foresee."""

    def reserve(point, _running):
        if point.name == "restore.delete.delete_if_there:STREAM.DELETE#1":
            oracle.ask(server, "STREAM.CREATE.TAKEN", {"name": "TAKEN", "max_bytes": size}, "other")
        return ""

    return drive("stream_restore", {**server.connection(), "on_conflict": "replace", **options}, reserve)


def play(case, folder):
    """Play a case and judge it. Returns "restored", "rolled back" or "refused", and what check mode could not see."""
    with servers_of(case) as endpoint:
        saved = _fill(endpoint, case, folder / "S")
        if case.operation == "create":
            api(endpoint, "STREAM.DELETE.S")
            wait_for(lambda: "S" not in oracle.stream_names(endpoint) or None, 10, "the deletion")
        before, others = _picture(endpoint), set(oracle.stream_names(endpoint)) - {"S"}
        options = {**endpoint.connection(), "servers": endpoint.urls[:1], "path": str(folder / "S")}
        options |= {"safety_path": str(folder / "safety"), "settle_timeout": 20}
        options |= {} if case.operation == "create" else {"on_conflict": case.operation}
        predicted = run_module("jetstream_stream_restore", options, check=True)
        assert _picture(endpoint) == before, "check mode has changed the stream"
        done = run_restore(options, breaks=case.breaks)
        after = _picture(endpoint)
        assert set(oracle.stream_names(endpoint)) - {"S"} == others, "a stream is left over"
        return _judge(case, saved, before, after, (predicted, done))


def _judge(case, saved, before, after, results):
    predicted, done = results
    said = f"check mode: {predicted['msg']} Then: {done['msg']}"
    if not done.get("failed"):
        assert not predicted.get("failed"), said
        assert predicted["changed"] == done["changed"], said
        wanted = dict(saved)
        if case.operation == "merge":
            merged = {one.seq: one for one in (*saved["messages"], *before["messages"])}
            wanted["messages"] = [merged[number] for number in sorted(merged)]
        _require_same(case, after, wanted, rounds.warnings(done), said)
        return "restored"
    _require_same(case, after, before, done.get("put_back_warnings"), said)
    if case.breaks and done["changed"]:
        assert (predicted.get("failed"), done["now"]) == (None, "old stream put back"), said
        return "rolled back"
    # A stream with space to spare in its own reservation can always return.
    assert not case.reserves or max(case.saved, case.live) > 0.4 or case.neighbour != "reserves", said
    if predicted.get("failed"):
        assert (predicted["error"], done["changed"]) == (done["error"], False), said
        return "refused"
    # Only the system account sees the data of other accounts, and the free space of each server in a cluster.
    unseen = "room_unproven" in predicted.get("warning_kinds", ()) if case.reserves else case.clustered
    assert case.limited == "server", said
    assert unseen or case.neighbour == "stores elsewhere", said
    return "refused, which check mode could not see"


def _require_same(case, found, wanted, warnings, said):
    if found and wanted and any("max_bytes is" in one for one in warnings or ()):
        assert case.may_lose_max_bytes, said
        found = {**found, "config": {**found["config"], "max_bytes": wanted["config"]["max_bytes"]}}
    assert oracle.compare(wanted, found) == [], said


def _played(play_case, case):
    try:
        with tempfile.TemporaryDirectory(prefix="natsops-quotas-") as folder:
            return play_case(case, Path(folder)), ""
    except Exception:
        return "FAILED", f"{case}\n{traceback.format_exc(limit=-2)}"


def main(draw_case=draw, play_case=play, description=__doc__):
    """Play a range of seeds. `play_case` returns the outcome of a case, or raises."""
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("--first", type=int, default=0)
    parser.add_argument("--count", type=int, default=20)
    parser.add_argument("--cluster", action="store_true")
    parser.add_argument("--jobs", type=int, default=1, help="seeds at once")
    arguments = parser.parse_args()
    outcomes, seeds = Counter(), range(arguments.first, arguments.first + arguments.count)
    with ProcessPoolExecutor(arguments.jobs, multiprocessing.get_context("spawn")) as pool:
        playing = {pool.submit(_played, play_case, draw_case(one, clustered=arguments.cluster)): one for one in seeds}
        for done in as_completed(playing):
            outcome, failure = done.result()
            outcomes[outcome] += 1
            print(f"{failure}{playing[done]} {outcome}", flush=True)
    print(dict(outcomes))
    return 1 if outcomes["FAILED"] else 0


if __name__ == "__main__":
    raise SystemExit(main())
