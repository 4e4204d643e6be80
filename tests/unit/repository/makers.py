# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Makes streams, consumers, manifests and backups for the tests of _repository and _restore."""

from __future__ import annotations

import hashlib
import json
from collections.abc import Iterable, Mapping
from pathlib import Path
from typing import Any

from ansible_collections.natsops.jetstream.plugins.module_utils._nats.model import ConsumerInfo, StreamInfo, StreamState
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.checks.backup import Backup
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.set_file import (
    Member,
    SetFile,
    Vanished,
    store,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.manifest import (
    ConsumerRecord,
    FileDigest,
    Manifest,
)

STATE = StreamState(
    {
        "messages": 10,
        "bytes": 1000,
        "first_seq": 1,
        "last_seq": 10,
        "first_ts": "2026-01-01T00:00:00Z",
        "last_ts": "2026-01-01T00:00:09Z",
    }
)
CONFIG = {"name": "ORDERS", "subjects": ["orders.>"], "retention": "limits", "storage": "file", "num_replicas": 1}


def _typed(values):
    return {**values, "state": StreamState(values["state"])}


def stream(config: dict[str, Any] | None = None, **state: Any) -> StreamInfo:
    return StreamInfo({**CONFIG, **(config or {})}, StreamState({**STATE, **state}), "2026-01-01T00:00:00Z")


def consumer(name: str = "worker", *, floor: int = 3, **config: Any) -> ConsumerInfo:
    return ConsumerInfo(
        name=name,
        config={"durable_name": name, "ack_policy": "explicit", **config},
        created="2026-01-01T00:00:00Z",
        delivered={"consumer_seq": floor, "stream_seq": floor, "last_active": "2026-02-02T00:00:00Z"},
        ack_floor={"consumer_seq": floor, "stream_seq": floor},
        num_ack_pending=0,
        num_redelivered=0,
        num_pending=7,
    )


def record(name: str = "worker", *, in_archive: bool = True, **more: Any) -> ConsumerRecord:
    return ConsumerRecord.of(consumer(name, **more), in_archive=in_archive)


def manifest(**changes: Any) -> Manifest:
    digest = hashlib.sha256(b"x").hexdigest()
    values: dict[str, Any] = {
        "stream": "ORDERS",
        "account": "APP",
        "format": "V2",
        "files": (FileDigest("backup.json", 10, digest), FileDigest("stream.arc.s2", 20, digest)),
        "config": CONFIG,
        "state": STATE,
        "exact": True,
        "created": "2026-01-01T00:00:00Z",
        "consumers": (record(),),
        "with_consumers": True,
        "server": {"version": "2.15.2"},
        "started_at": "2026-01-02T00:00:00Z",
        "finished_at": "2026-01-02T00:00:01Z",
        "verified": "quick",
        "max_payload": 1 << 20,
    }
    return Manifest(**_typed({**values, **changes}))


def backup(**changes: Any) -> Backup:
    values: dict[str, Any] = {
        "path": "/somewhere/ORDERS",
        "level": "quick",
        "stream": "ORDERS",
        "config": CONFIG,
        "state": STATE,
        "manifest": manifest(),
    }
    return Backup(**_typed({**values, **changes}))


def write_set(
    account: Path,
    name: str,
    streams: Mapping[str, bytes],
    *,
    skipped: Iterable[str] = (),
    vanished: Mapping[str, Vanished] | None = None,
) -> Path:
    """A finished set in the directory of an account. `streams`: the data of each stream; it is no real archive."""
    members = {one: Member("skipped", reason="it is in memory") for one in skipped}
    for stream_name, data in streams.items():
        place = account / name / stream_name
        place.mkdir(parents=True)
        config = {**CONFIG, "name": stream_name}
        contents = {"backup.json": json.dumps({"config": config, "state": STATE}).encode(), "stream.arc.s2": data}
        for file, content in contents.items():
            (place / file).write_bytes(content)
        files = tuple(FileDigest(file, len(one), hashlib.sha256(one).hexdigest()) for file, one in contents.items())
        made = manifest(stream=stream_name, config=config, files=files)
        (place / "manifest.json").write_bytes(made.dump())
        members[stream_name] = Member("current", made.digest)
    moment = f"{name[:4]}-{name[4:6]}-{name[6:8]}T{name[9:11]}:{name[11:13]}:{name[13:15]}Z"
    store(str(account / name), SetFile("APP", moment, True, members, moment, vanished=vanished or {}))
    return account / name
