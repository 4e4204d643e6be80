# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Operations on many small JSON messages: an event stream, and a bucket with a quarter of its keys overwritten."""

from __future__ import annotations

import dataclasses
import functools
import json
import os
import random
import shutil
import sys
from collections.abc import Callable, Iterable, Iterator
from pathlib import Path
from typing import Any

from bench.measuring import Bench, Figure, Row, measure, measure_module, rounds
from servers import Options, bulk, oracle
from servers.ansible import COLLECTION
from servers.binaries import nats_server

#: The server version that writes each snapshot format.
FORMATS = {"V2": Options().version, "V1": "2.14.11"}
# A backup host compiles the kernels once, not for each run.
_COMPILE = f"from ansible_collections.{COLLECTION}.plugins.module_utils._snapshot.check.engine import *; accelerated()"
EVENTS = {"name": "EVENTS", "subjects": ["events.>"]}
BUCKET = {
    "name": "KV_users",
    "subjects": ["$KV.users.>"],
    "max_msgs_per_subject": 1,
    "allow_rollup_hdrs": True,
    "allow_direct": True,
    "deny_delete": True,
    "discard": "new",
}
STREAMS = ("EVENTS", "COPY", "KV_users", "KV_copy")
_PLAIN, _REWRITTEN, _DRILL, _VERIFICATION = 1.7, 1.4, 0.67, 2.0


@dataclasses.dataclass
class Operation:
    """`goal`: the time of the CLI's plain restore of `stream` over ours. `messages`: what the server must report."""

    title: str
    goal: float
    stream: str
    module: str
    options: dict[str, Any]
    prepare: Callable[[], object]
    messages: int | None = None


def operations(bench: Bench, size: int) -> list[Operation]:
    """Back up `size` events and `size` keys, and return what to do with these backups."""
    server, rng, few = bench.endpoint, random.Random(1), size // 100
    login = server.connection()
    events, bucket, chain, event_chain = map(bench.path, ("EVENTS", "KV_users", "chain", "event_chain"))

    def module(name: str, **options: Any) -> None:
        measure_module(name, {**login, **options}, bench.directory / "result")

    def put(keys: Iterable[int]) -> None:
        bulk.publish(server, (f"$KV.users.user.{key}" for key in keys))

    def emit(count: int) -> None:
        bulk.publish(server, (f"events.type{number % 10}" for number in range(count)))

    def extend(stream: str, full: str, path: str) -> None:
        shutil.copytree(full, path)
        module("stream_backup", stream=stream, path=path, mode="incremental")
        assert any(name.startswith("tail-") for name in os.listdir(path))

    measure([sys.executable, "-c", _COMPILE], bench.directory / "result")
    for config in (EVENTS, BUCKET):
        oracle.ask(server, f"STREAM.CREATE.{config['name']}", config)
    emit(size)
    module("stream_backup", stream="EVENTS", path=events)
    emit(few)
    extend("EVENTS", events, event_chain)
    overwritten = rng.sample(range(size), size // 4)
    put([*range(size), *overwritten])
    module("stream_backup", stream="KV_users", path=bucket)
    put(rng.sample(range(size), few))
    extend("KV_users", bucket, chain)
    empty = functools.partial(bench.delete, *STREAMS)

    def recreated(config: dict[str, Any]) -> None:
        empty()
        oracle.ask(server, f"STREAM.CREATE.{config['name']}", config)
        if config is EVENTS:
            emit(100)
        else:
            put(range(0, size, few))

    def restored(path: str, changed: tuple[int, ...] = ()) -> None:
        empty()
        module("stream_restore", path=path)
        if changed:
            put(changed)

    def restore(title: str, goal: float, path: str, left: int, prepare: Any = empty, **options: Any) -> Operation:
        stream = "EVENTS" if path in (events, event_chain) else "KV_users"
        return Operation(title, goal, stream, "stream_restore", {**login, "path": path, **options}, prepare, left)

    def merge(title: str, path: str, left: int, config: dict[str, Any]) -> Operation:
        return restore(title, _REWRITTEN, path, left, lambda: recreated(config), on_conflict="merge", **safety)

    def drill(title: str, stream: str, path: str) -> Operation:
        binary = str(nats_server(server.setup.options.version))
        return Operation(title, _DRILL, stream, "backup_drill", {"path": path, "server_binary": binary}, empty)

    safety = {"safety_path": bench.path("safety")}
    export = {"path": events, "dest": bench.path("events.jsonl")}
    key = {**login, **safety, "path": bucket, "bucket": "users", "keys": ["user.7"]}
    return [
        restore("events, restore", _PLAIN, events, size),
        restore("events, without one subject", _REWRITTEN, events, size * 9 // 10, exclude_subjects=["events.type3"]),
        restore("events, without the last ten", _REWRITTEN, events, size - 10, until=size - 10),
        restore("events, with one incremental backup", _REWRITTEN, event_chain, size + few),
        restore("events, under another name", _REWRITTEN, events, size, stream="COPY"),
        merge("events, merge after it was recreated", events, size + 100, EVENTS),
        Operation(
            "events, export",
            0.5,
            "EVENTS",
            "backup_messages",
            export,
            lambda: Path(export["dest"]).unlink(missing_ok=True),
        ),
        drill("events, drill", "EVENTS", events),
        restore("bucket, restore", _PLAIN, bucket, size),
        restore("bucket, without one key", _REWRITTEN, bucket, size - 1, exclude_subjects=["$KV.users.user.7"]),
        restore("bucket, without the last ten", _REWRITTEN, bucket, size - 10, until=size + len(overwritten) - 10),
        restore("bucket, with one incremental backup", _REWRITTEN, chain, size),
        restore("bucket, under another name", _REWRITTEN, chain, size, stream="KV_copy"),
        merge("bucket, merge after it was recreated", bucket, size, BUCKET),
        drill("bucket, drill", "KV_users", bucket),
        restore("bucket, rerun of a restore", 1.4, chain, size, lambda: restored(chain)),
        Operation("bucket, one key", 1.4, "KV_users", "kv_restore", key, lambda: restored(bucket, (7,)), size),
    ]


def rows(bench: Bench, count: int, size: int, form: str) -> Iterator[Row]:
    """Each operation beside the CLI's plain restore, and a full verification beside the CLI's."""
    log = bench.directory / "result"

    def goal(ratio: float) -> str:
        """V1 has none, because the CLI sends that faster format too."""
        return f"wall ≥ {ratio}" if form == "V2" else ""

    def plain(stream: str) -> Figure:
        bench.delete(*STREAMS)
        return bench.cli("backup", "restore", "stream", str(bench.directory / stream), "--no-progress")

    def run(one: Operation) -> Figure:
        one.prepare()
        figure = measure_module(one.module, one.options, log)
        if "dest" in one.options:
            with open(one.options["dest"], "rb") as file:
                assert sum(1 for _line in file) == size
        if one.messages is not None:
            state = oracle.stream_info(bench.endpoint, one.options.get("stream", one.stream))["state"]
            assert state["messages"] == one.messages, (one.title, state)
            assert json.loads(log.read_text())["changed"] == ("rerun" not in one.title), one.title
        return figure

    for one in operations(bench, size):
        sides = rounds(count, functools.partial(plain, one.stream), functools.partial(run, one))
        yield Row(f"{form}, {size:,}: {one.title}", goal(one.goal), *sides, None)
    for stream in ("EVENTS", "KV_users"):
        path = str(bench.directory / stream)
        # The CLI cannot validate V1.
        cli = (
            functools.partial(bench.cli, "backup", "validate", path)
            if form == "V2"
            else functools.partial(plain, stream)
        )
        verify = functools.partial(measure_module, "backup_info", {"path": path, "verify": "full"}, log)
        title = f"{form}, {size:,}: {stream}, full verification"
        yield Row(title, goal(_VERIFICATION), *rounds(count, cli, verify), None)
