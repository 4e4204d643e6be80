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


@dataclasses.dataclass
class Operation:
    """`goal`: in plain restores of `stream` by the CLI. `messages`: what the server must report afterwards."""

    title: str
    goal: float
    stream: str
    module: str
    options: dict[str, Any]
    prepare: Callable[[], object]
    messages: int | None = None


def operations(bench: Bench, size: int) -> list[Operation]:
    """Back up `size` events and `size` keys, and return what to do with these backups."""
    server, rng = bench.endpoint, random.Random(1)
    login = server.connection()
    events, bucket, chain = (bench.path(name) for name in ("EVENTS", "KV_users", "chain"))

    def module(name: str, **options: Any) -> None:
        measure_module(name, {**login, **options}, bench.directory / "result")

    def put(keys: Iterable[int]) -> None:
        bulk.publish(server, (f"$KV.users.user.{key}" for key in keys))

    measure([sys.executable, "-c", _COMPILE], bench.directory / "result")
    for config in (EVENTS, BUCKET):
        oracle.ask(server, f"STREAM.CREATE.{config['name']}", config)
    bulk.publish(server, (f"events.type{number % 10}" for number in range(size)))
    module("stream_backup", stream="EVENTS", path=events)
    put([*range(size), *rng.sample(range(size), size // 4)])
    module("stream_backup", stream="KV_users", path=bucket)
    shutil.copytree(bucket, chain)
    put(rng.sample(range(size), size // 100))
    module("stream_backup", stream="KV_users", path=chain, mode="incremental")
    assert any(name.startswith("tail-") for name in os.listdir(chain))
    empty = functools.partial(bench.delete, "EVENTS", "KV_users", "KV_copy")

    def recreated() -> None:
        empty()
        oracle.ask(server, "STREAM.CREATE.KV_users", BUCKET)
        put(range(0, size, size // 100))

    def restored(path: str, changed: tuple[int, ...] = ()) -> None:
        empty()
        module("stream_restore", path=path)
        if changed:
            put(changed)

    def restore(title: str, goal: float, path: str, left: int, prepare: Any = empty, **options: Any) -> Operation:
        stream = "EVENTS" if path == events else "KV_users"
        return Operation(title, goal, stream, "stream_restore", {**login, "path": path, **options}, prepare, left)

    safety = {"safety_path": bench.path("safety")}
    drill = {"path": events, "server_binary": str(nats_server(server.setup.options.version))}
    export = {"path": events, "dest": bench.path("events.jsonl")}
    key = {**login, **safety, "path": bucket, "bucket": "users", "keys": ["user.7"]}
    return [
        restore("events, restore", 1.0, events, size),
        restore("events, without one subject", 1.5, events, size - size // 10, exclude_subjects=["events.type3"]),
        restore("events, without the last ten", 1.3, events, size - 10, until=size - 10),
        Operation(
            "events, export",
            2.0,
            "EVENTS",
            "backup_messages",
            export,
            lambda: Path(export["dest"]).unlink(missing_ok=True),
        ),
        Operation("events, drill", 2.5, "EVENTS", "backup_drill", drill, empty),
        restore("bucket, with one incremental backup", 1.5, chain, size),
        restore("bucket, under another name", 2.0, chain, size, stream="KV_copy"),
        restore("bucket, merge after it was recreated", 3.0, bucket, size, recreated, on_conflict="merge", **safety),
        restore("bucket, rerun of a restore", 0.7, chain, size, lambda: restored(chain)),
        Operation("bucket, one key", 0.7, "KV_users", "kv_restore", key, lambda: restored(bucket, (7,)), size),
    ]


def rows(bench: Bench, count: int, size: int, form: str) -> Iterator[Row]:
    """Each operation beside the CLI's plain restore, and a full verification beside the CLI's."""
    log = bench.directory / "result"

    def plain(stream: str) -> Figure:
        bench.delete("EVENTS", "KV_users", "KV_copy")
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
        yield Row(f"{form}, {size:,}: {one.title}", f"wall ≥ {1 / one.goal:.2f}", *sides, None)
    for stream in ("EVENTS", "KV_users"):
        path = str(bench.directory / stream)
        # The CLI cannot validate V1.
        cli = (
            functools.partial(bench.cli, "backup", "validate", path)
            if form == "V2"
            else functools.partial(plain, stream)
        )
        verify = functools.partial(measure_module, "backup_info", {"path": path, "verify": "full"}, log)
        yield Row(f"{form}, {size:,}: {stream}, full verification", "wall ≥ 1", *rounds(count, cli, verify), None)
