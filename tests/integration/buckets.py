# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A bucket with an application of plain nats-py, for the tests of jetstream_kv_restore."""

from __future__ import annotations

import asyncio
import base64
import contextlib
import datetime
import json
import re
from collections.abc import Awaitable, Callable, Iterator
from pathlib import Path
from typing import Any
from unittest import mock

from ansible_collections.natsops.jetstream.plugins.module_utils._restore.keys.run import KeyRestore

from integration.expect import fails, works
from servers import oracle
from servers.server import Endpoint

MODULE = "jetstream_kv_restore"
Result = dict[str, Any]


def now() -> str:
    """The present moment, for the option before."""
    return datetime.datetime.now(datetime.timezone.utc).isoformat()


def statuses(result: Result) -> dict[str, str]:
    """The status of each listed key."""
    return {one["key"]: one["status"] for one in result["changes"]}


@contextlib.contextmanager
def before_the_writes(action: Callable[[], object]) -> Iterator[None]:
    """Do something after a module in this process has read the bucket, and before its first write."""
    original = KeyRestore._write_all

    async def hooked(*arguments: Any, check: bool) -> None:
        action()
        await original(*arguments, check=check)

    with mock.patch.object(KeyRestore, "_write_all", hooked):
        yield


class Bucket:
    """A bucket as clients create it. `path`: its backup."""

    def __init__(self, server: Endpoint, home: Path, name: str = "cfg", history: int = 1, **config: Any) -> None:
        self.server, self.name, self.stream = server, name, f"KV_{name}"
        self.home, self.path = home, home / "backup" / self.stream
        self.config = {
            "name": self.stream,
            "subjects": [f"$KV.{name}.>"],
            "max_msgs_per_subject": history,
            "discard": "new",
            **dict.fromkeys(("allow_rollup_hdrs", "deny_delete", "allow_direct"), True),
            **config,
        }
        self.create()

    def create(self) -> None:
        """Create its stream."""
        oracle.ask(self.server, f"STREAM.CREATE.{self.stream}", self.config)

    def update(self, **config: Any) -> None:
        """Change its configuration."""
        oracle.ask(self.server, f"STREAM.UPDATE.{self.stream}", {**self.config, **config})

    def purge_stream(self, **request: Any) -> None:
        """Remove messages without a marker."""
        oracle.ask(self.server, f"STREAM.PURGE.{self.stream}", request or None)

    def app(self, work: Callable[[Any], Awaitable[Any]]) -> Any:
        """Do something with a client."""

        async def connected() -> Any:
            client = await oracle.connect(self.server)
            try:
                return await work(client)
            finally:
                await client.close()

        return oracle.run(connected())

    def write(self, values: dict[str, bytes], headers: dict[str, str] | None = None) -> None:
        """Store values. A few are stored in their order."""

        async def work(client: Any) -> None:
            pairs = list(values.items())
            for start in range(0, len(pairs), 500):
                some = pairs[start : start + 500]
                await asyncio.gather(*(oracle.store(client, f"$KV.{self.name}.{k}", v, headers) for k, v in some))

        self.app(work)

    def put(self, **values: str) -> None:
        """Store texts."""
        self.write({key: value.encode() for key, value in values.items()})

    def delete(self, key: str) -> None:
        """Delete a key as clients do."""
        self.write({key: b""}, {"KV-Operation": "DEL"})

    def purge(self, key: str) -> None:
        """Purge a key as clients do."""
        self.write({key: b""}, {"KV-Operation": "PURGE", "Nats-Rollup": "sub"})

    def raw(self) -> dict[str, bytes]:
        """The keys and their values, from the leader. A watcher of nats-py can end too early in a cluster."""

        async def work(client: Any) -> dict[str, bytes]:
            reader, found = oracle.connection_reader(self.server, client), {}
            state = (await reader.ask(f"STREAM.INFO.{self.stream}", {"subjects_filter": ">"}))["state"]
            for subject in state.get("subjects") or ():
                last = (await reader.ask(f"STREAM.MSG.GET.{self.stream}", {"last_by_subj": subject}))["message"]
                if not re.search(b"KV-Operation|Nats-Marker-Reason", base64.b64decode(last.get("hdrs", ""))):
                    found[subject.split(".", 2)[2]] = base64.b64decode(last.get("data", ""))
            return found

        return dict(self.app(work))

    def values(self) -> dict[str, str]:
        """The same as texts."""
        return {key: value.decode() for key, value in self.raw().items()}

    def newest(self, key: str) -> oracle.Message:
        """The last message of a key."""
        return [one for one in oracle.fetch(self.server, self.stream) if one.subject == f"$KV.{self.name}.{key}"][-1]

    @property
    def last_seq(self) -> int:
        """The revision of its last write."""
        return int(oracle.stream_info(self.server, self.stream)["state"]["last_seq"])

    def back_up(self, **options: Any) -> Result:
        """Back it up into `path`."""
        own = {"stream": self.stream, "path": str(self.path)}
        return works("jetstream_stream_backup", {**self.server.connection(), **own, **options})

    def back_up_set(self, **options: Any) -> Result:
        """Add a set of the account to `home / "sets" / "APP"`."""
        own = {"path": str(self.home / "sets" / "APP"), "sets": True}
        return works("jetstream_account_backup", {**self.server.connection(), **own, **options})

    def arguments(self, **options: Any) -> dict[str, Any]:
        """The options of a restore."""
        own = {"path": self.path, "bucket": self.name, "safety_path": self.home / "safety", **options}
        return dict(json.loads(json.dumps({**self.server.connection(), **own}, default=str)))

    def restore(self, **options: Any) -> Result:
        """Restore keys. Check mode must foretell the run and write nothing, and a second run must write nothing."""
        arguments, last = self.arguments(**options), self.last_seq
        planned = works(MODULE, arguments, check=True)
        assert self.last_seq == last
        done = works(MODULE, arguments)
        for name in ("changed", "summary", "moment", "warning_kinds"):
            assert planned[name] == done[name], name
        last += done["summary"]["restored"] + done["summary"]["deleted"]
        assert self.last_seq == last
        assert not works(MODULE, arguments)["changed"]
        assert self.last_seq == last
        return done

    def refused(self, error: str, *words: str, **options: Any) -> None:
        """A restore fails in both modes, and changes nothing."""
        before = self.last_seq
        for check in (True, False):
            fails(MODULE, self.arguments(**options), error, *words, check=check)
        assert self.last_seq == before
        assert not (self.home / "safety").exists()
