# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Scenes of the verbs that restore or change streams."""

from __future__ import annotations

import contextlib
import dataclasses
import hashlib
import json
from functools import partial
from typing import Any

import nats

from chaos.driver import Result
from chaos.scenes import STREAMS, Scene, Stage, consume, content, restored_stream, run, same
from integration import faults, rounds
from servers import Options, Server, oracle


def restore(stage: Stage, size: int = 1, *, replace: bool = False, mode: str = "full") -> Scene:
    """The streams are gone; or one has newer messages, which must end in a safety backup."""
    endpoint, wanted = stage.sets(2, size, mode=mode)
    options = {**endpoint.connection(), "path": str(stage.account), "set": "latest", "stall_timeout": 5, "timeout": 30}
    if replace:
        faults.publish(endpoint, "A", 3, 100, "new")
        options |= {"on_conflict": "replace", "safety_path": f"{stage.root}/kept"}
    else:
        for name in STREAMS:
            oracle.ask(endpoint, f"STREAM.DELETE.{name}")
        for node in getattr(endpoint, "nodes", [endpoint]):
            faults.wait_deleted(node)

    def done() -> None:
        same(content(endpoint), wanted)
        kept = [one.read_text().replace(" ", "") for one in stage.root.glob("kept/**/backup.json")]
        assert not replace or any('"last_seq":17,' in text for text in kept), "the replaced messages were not kept"

    return Scene("account_restore", options, done, None, endpoint)


def merge(stage: Stage, size: int = 1, *, again: bool = False) -> Scene:
    """A was purged, or created again, and has new messages. After a fault, its application writes wherever it can."""
    endpoint, wanted = stage.sets(1, size)
    old, config = wanted["A"]["messages"], oracle.stream_info(endpoint, "A")["config"]
    oracle.ask(endpoint, "STREAM.DELETE.A" if again else "STREAM.PURGE.A")
    if again:
        oracle.ask(endpoint, "STREAM.CREATE.A", config)
        rounds.create_consumers(endpoint, "A", ["one"])
    faults.publish(endpoint, "A", 5, 60_000, "new")
    consume(endpoint, "A", "one", 2)
    live = [dataclasses.replace(one, seq=one.seq + len(old) * again) for one in oracle.fetch(endpoint, "A")]
    late: list[bytes] = []

    def write() -> None:
        with contextlib.suppress(oracle.OracleError):
            oracle.request(endpoint, "STREAM.CREATE.A", config, timeout=2)
        with contextlib.suppress(nats.errors.Error, oracle.OracleError):
            if "seq" in json.loads(oracle.run(_request(endpoint, "A.late", b"late"))):
                late.append(b"late")

    def done() -> None:
        found = content(endpoint)
        since = [one for one in found.get("A", {}).get("messages", ()) if one.subject == "A.late"]
        assert len(since) == len(late), f"{len(late)} later messages were acknowledged, and {len(since)} are there"
        # A consumer of the stream that was created again still needs what it had not finished of the backup.
        left = {"one": 3 + (len(old) - 4) * again, "two": 5 + len(old) * again}
        left = {name: count + len(late) for name, count in left.items()}
        same(found, {**wanted, "A": {**wanted["A"], "messages": [*old, *live, *since], "left": left}})

    options = {**endpoint.connection(), "path": str(stage.account), "set": "latest", "stall_timeout": 5, "timeout": 30}
    options |= {"on_conflict": "merge", "safety_path": f"{stage.root}/kept"}

    def settled() -> None:
        assert not run("account_restore", **options)["changed"], "a third run still changes something"

    return Scene("account_restore", options, done, write, endpoint, settled)


async def _request(endpoint: Any, subject: str, data: bytes) -> bytes:
    client = await oracle.connect(endpoint)
    try:
        return (await client.request(subject, data, timeout=2)).data
    finally:
        await client.close()


def keys(stage: Stage) -> Scene:
    """Of three keys, one was overwritten and one deleted. A fourth is new. No key may be written twice."""
    server = stage.enter_context(Server(Options(version=stage.version)))

    async def write(values: dict[str, bytes | None]) -> None:
        client = await oracle.connect(server)
        made = await client.jetstream().create_key_value(bucket="b", history=10)
        for key, value in values.items():
            await (made.delete(key) if value is None else made.put(key, value))
        await client.close()

    def histories() -> dict[str, list[str]]:
        # The client's own history() can end before its first message has arrived.
        stored = oracle.dump(server, "KV_b")
        return {key: [one.sha256 for one in stored if one.subject == f"$KV.b.{key}"] for key in "abcd"}

    oracle.run(write({"a": b"1", "b": b"2", "c": b"3"}))
    run("account_backup", **server.connection(), path=stage.account, sets=True)
    oracle.run(write({"a": b"wrong", "b": None, "d": b"new"}))
    values = {"a": [b"1", b"wrong", b"1"], "b": [b"2", b"", b"2"], "c": [b"3"], "d": [b"new", b""]}
    wanted = {key: [hashlib.sha256(one).hexdigest() for one in history] for key, history in values.items()}
    options = {**server.connection(), "path": str(stage.account), "set": "latest", "bucket": "b", "keys": [">"]}
    options |= {"prune": True, "safety_path": f"{stage.root}/safety"}
    return Scene("kv_restore", options, lambda: same(histories(), wanted), None, server)


def recreate(stage: Stage, *, consumer: bool = False) -> Scene:
    """A stream or a consumer gets a setting that no update can change."""
    server = stage.filled()
    oracle.ask(server, "CONSUMER.DELETE.B.two")
    wanted = content(server)

    def done() -> None:
        same(content(server), wanted)
        if consumer:
            assert oracle.consumers(server, "A")["one"]["config"]["ack_policy"] == "all"
        else:
            assert oracle.stream_info(server, "B")["config"]["retention"] == "workqueue"

    options = {"name": "B", "retention": "workqueue", "recreate": "backup", "backup_path": f"{stage.root}/kept"}
    if consumer:
        options = {"stream": "A", "name": "one", "ack_policy": "all"}
    return Scene("consumer" if consumer else "stream", {**server.connection(), **options}, done, None, server)


def apply(stage: Stage) -> Scene:
    """One run updates A, recreates B, creates NEW with a consumer, and deletes OLD after a backup."""
    server = stage.filled()
    oracle.ask(server, "CONSUMER.DELETE.B.two")
    faults.fill(server, "OLD", 1000, message=100)
    wanted = content(server)
    old = wanted.pop("OLD")
    wanted["A"]["config"]["max_msgs"] = 2000
    wanted["NEW"] = {
        "config": {"subjects": ["NEW.>"], "max_msgs": -1, "max_age": 0},
        "messages": [],
        "left": {"one": 0},
    }
    streams = [
        {"name": "A", "max_msgs": 2000},
        {"name": "B", "subjects": ["B.>"], "retention": "workqueue"},
        {"name": "NEW", "subjects": ["NEW.>"], "consumers": [{"name": "one"}]},
    ]

    def done() -> None:
        same(content(server), wanted)
        assert oracle.stream_info(server, "B")["config"]["retention"] == "workqueue"
        kept = [one.parent for one in stage.root.glob("kept/*/OLD/[!.]*/backup.json")]
        assert kept, "the deleted stream has no backup"
        same(restored_stream(max(kept), stage.version), {"OLD": old})

    options = {**server.connection(), "declared": {"streams": streams}, "prune": True, "prune_confirm": "APP 1"}
    options |= {"recreate": "backup", "backup_path": f"{stage.root}/kept"}
    return Scene("account_apply", options, done, None, server)


def restore_part(stage: Stage) -> Scene:
    """The first eight messages of a stream come back under another name, beside the live stream."""
    server, live = stage.sets(1)
    config = {**live["A"]["config"], "subjects": ["PART.>"]}
    part = {"config": config, "messages": live["A"]["messages"][:8], "left": {"one": 4, "two": 8}}
    options = {**server.connection(), "path": f"{stage.account}/latest/A", "stream": "PART", "until": "8"}
    options |= {"config": {"subjects": ["PART.>"]}, "stall_timeout": 5, "timeout": 30}
    return Scene("stream_restore", options, lambda: same(content(server), {**live, "PART": part}), None, server)


def bucket(stage: Stage, module: str, *, delete: bool = False) -> Scene:
    """A bucket gets a time to live. Or it is deleted, and at any time it or its backup has the values."""
    server = stage.enter_context(Server(Options(version=stage.version)))

    async def fill() -> None:
        client = await oracle.connect(server)
        js = client.jetstream()
        made: Any = await (js.create_key_value(bucket="b") if module == "kv_bucket" else js.create_object_store("b"))
        for key in ("one", "two"):
            await made.put(key, key.encode())
        await client.close()

    oracle.run(fill())
    before = content(server)
    ((name, stream),) = before.items()
    after = {} if delete else {name: {**stream, "config": {**stream["config"], "max_age": 3600 * 10**9}}}

    def has(*wanted: Result) -> None:
        found = content(server)
        same(found, *wanted)
        if not found:
            kept = [one.parent for one in stage.root.glob(f"kept/*/{name}/[!.]*/backup.json")]
            assert kept, "the deleted bucket has no backup"
            same(restored_stream(max(kept), stage.version), before)

    def kept_somewhere() -> None:
        # Until the next run, the bucket may be without its subjects.
        found = content(server)
        if found:
            same(found[name]["messages"], stream["messages"])
        else:
            has(after)

    change = {"state": "absent", "force": True, "backup_path": f"{stage.root}/kept"} if delete else {"ttl": "1h"}
    return Scene(module, {**server.connection(), "bucket": "b", **change}, partial(has, after), kept_somewhere, server)
