# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Backs up, deletes and restores accounts, and compares them. Also has each backup module as a function."""

from __future__ import annotations

import asyncio
import dataclasses
import hashlib
import json
import re
import time
import weakref
from collections.abc import Iterable, Mapping
from dataclasses import dataclass, field
from pathlib import Path
from typing import Any

import nats.errors

from servers import Cluster, oracle, wait_for
from servers.ansible import run_module
from servers.samples import make_streams
from servers.server import Endpoint

Result = dict[str, Any]
Picture = dict[str, dict[str, Any]]
ask = oracle.ask

_restored_at = weakref.WeakKeyDictionary()


def module(
    name: str, endpoint: Endpoint, path: Path, *, check: bool = False, ok: bool = True, **options: Any
) -> Result:
    """Run `jetstream_<name>` as app; with `ok` a failure raises AssertionError with its message."""
    user = options.pop("as_user", "app")
    timeout = options.pop("process_timeout", 240)
    result = run_module(
        f"jetstream_{name}",
        {**endpoint.connection(user), "path": str(path), **options},
        check=check,
        diff=True,
        timeout=timeout,
    )
    if name.endswith("_restore") and result.get("changed") and not check:
        _restored_at[endpoint] = time.monotonic()
    assert bool(result.get("failed")) != ok, result.get("msg") or result
    return result


def backup_account(endpoint: Endpoint, path: Path, **options: Any) -> Result:
    """jetstream_account_backup."""
    return module("account_backup", endpoint, path, **options)


def restore_account(endpoint: Endpoint, path: Path, **options: Any) -> Result:
    """jetstream_account_restore."""
    return module("account_restore", endpoint, path, **options)


def backup_stream(endpoint: Endpoint, path: Path, stream: str, **options: Any) -> Result:
    """jetstream_stream_backup."""
    return module("stream_backup", endpoint, path, stream=stream, **options)


def restore_stream(endpoint: Endpoint, path: Path, **options: Any) -> Result:
    """jetstream_stream_restore."""
    return module("stream_restore", endpoint, path, **options)


def info(path: Path, verify: str = "quick") -> Result:
    """jetstream_backup_info."""
    result = run_module("jetstream_backup_info", {"path": str(path), "verify": verify})
    assert not result.get("failed"), result.get("msg")
    return result


def warnings(result: Result) -> list[str]:
    """The warnings of a module's result, as texts, whatever ansible-core's version makes of them."""
    return [each if isinstance(each, str) else each["event"]["msg"] for each in result.get("warnings") or []]


def warned(result: Result, code: str = "", **fields: Any) -> list[str]:
    """The messages of the `warning_details` entries that have this code, if given, and these field values."""
    wanted = {"code": code, **fields} if code else fields
    return [one["msg"] for one in result["warning_details"] if all(one[key] == wanted[key] for key in wanted)]


def own_warnings(result: Result) -> list[str]:
    """The warnings that the streams of an account module's result keep, each for itself: those shown are folded."""
    return [text for each in result["streams"] for text in each.get("warnings") or []]


def statuses(result: Result) -> dict[str, str]:
    """The status of each stream in an account module's result."""
    return {each["stream"]: each["status"] for each in result["streams"]}


def of(result: Result, stream: str) -> Result:
    """What an account module's result says of one stream."""
    return next(each for each in result["streams"] if each["stream"] == stream)


def delete(endpoint: Endpoint, names: Iterable[str], user: str = "app") -> None:
    """Delete streams. In a cluster, only a stream's leader responds, so without a response the result decides."""
    for name in names:
        try:
            ask(endpoint, f"STREAM.DELETE.{name}", user=user)
        except oracle.OracleError as exc:
            if not isinstance(exc.__cause__, TimeoutError) or name in oracle.stream_names(endpoint, user):
                raise


def delete_all(endpoint: Endpoint, user: str = "app") -> None:
    """Delete every stream of the account; the last made first, so that nothing copies meanwhile.

    Server bug `deleted_consumer_returns`: 5 s after a restore, a cluster assigns its consumers again. That would damage
    the consumers of the same names in the next test.
    """
    if isinstance(endpoint, Cluster) and endpoint in _restored_at:
        time.sleep(max(0.0, _restored_at.pop(endpoint) + 5.5 - time.monotonic()))
    delete(endpoint, oracle.stream_names(endpoint, user), user)


def publish(endpoint: Endpoint, subject: str, *payloads: bytes, headers: dict[str, str] | None = None) -> None:
    """Publish messages, each after the one before is stored."""

    async def send() -> None:
        client = await oracle.connect(endpoint)
        try:
            for payload in payloads:
                await oracle.store(client, subject, payload, headers)
        finally:
            await client.close()

    oracle.run(send())


def ask_many(endpoint: Endpoint, requests: Iterable[tuple[str, Any]]) -> list[Result]:
    """Send API requests that must succeed, over one connection, one after the other; each can be sent twice.

    A cluster on a busy machine can fail to answer while a stream's leader is being elected.
    """

    async def asked(reader: oracle.Reader, subject: str, body: Any) -> Result:
        try:
            return await reader.ask(subject, body)
        except oracle.OracleError as exc:
            if "timeout" not in str(exc):
                raise
            return await reader.ask(subject, body)

    async def send() -> list[Result]:
        client = await oracle.connect(endpoint)
        try:
            reader = oracle.connection_reader(endpoint, client)
            return [await asked(reader, subject, body) for subject, body in requests]
        finally:
            await client.close()

    return oracle.run(send())


def create_stream(endpoint: Endpoint, name: str, **config: Any) -> None:
    """Create a stream. It gets the subjects `<name>.>`, unless it copies from other streams."""
    own = {} if {"sources", "mirror"} & config.keys() else {"subjects": [f"{name}.>"]}
    ask(endpoint, f"STREAM.CREATE.{name}", {"name": name, **own, **config})


def create_streams(endpoint: Endpoint, names: Iterable[str], **config: Any) -> None:
    """Create streams in a row, each with the subjects `<name>.>`."""
    ask_many(
        endpoint,
        ((f"STREAM.CREATE.{name}", {"name": name, "subjects": [f"{name}.>"], **config}) for name in names),
    )


def create_consumers(endpoint: Endpoint, stream: str, names: Iterable[str], **config: Any) -> None:
    """Create durable pull consumers with explicit acknowledgement in a row."""
    whole = {"ack_policy": "explicit", **config}
    ask_many(
        endpoint,
        (
            (
                f"CONSUMER.DURABLE.CREATE.{stream}.{name}",
                {"stream_name": stream, "config": {"durable_name": name, **whole}},
            )
            for name in names
        ),
    )


def take(endpoint: Endpoint, stream: str, consumer: str, count: int, *, ack: bool = True) -> list[tuple[int, int]]:
    """Fetch up to `count` messages as any client does, without waiting for new ones: (sequence, delivery) of each."""

    async def fetch() -> list[tuple[int, int]]:
        client = await oracle.connect(endpoint)
        try:
            subscription = await oracle.bind(client, stream, consumer)
            try:
                found = await subscription.fetch(count, timeout=1.5)
            except (nats.errors.TimeoutError, asyncio.TimeoutError):
                return []
            for message in found if ack else []:
                await message.ack_sync()
            return [(message.metadata.sequence.stream, message.metadata.num_delivered or 0) for message in found]
        finally:
            await client.close()

    return oracle.run(fetch())


def messages(endpoint: Endpoint, stream: str) -> int:
    """How many messages a stream holds."""
    return int(ask(endpoint, f"STREAM.INFO.{stream}")["state"]["messages"])


def wait_messages(endpoint: Endpoint, stream: str, count: int, timeout: float = 60) -> None:
    """Wait until a stream holds this many messages, or more; then a little longer, so that too many show."""
    wait_for(lambda: messages(endpoint, stream) >= count, timeout, f"{count} messages in {stream}")
    time.sleep(1.0)


def wait_past(name: str) -> None:
    """Wait until a new repository gives its set a later name than this one. Names count whole seconds."""
    wait_for(lambda: time.strftime("%Y%m%dT%H%M%SZ", time.gmtime(time.time())) > name, 10, "a later name for a set")


def tree(path: Path) -> dict[str, tuple[int, str]]:
    """Mode and digest of every file and directory below a directory, hidden ones too."""
    found = {}
    for each in sorted(path.rglob("*")):
        content = each.read_bytes() if each.is_file() and not each.is_symlink() else b""
        found[str(each.relative_to(path))] = (each.lstat().st_mode, hashlib.sha256(content).hexdigest())
    return found


def without_manifests(path: Path) -> None:
    """Make of our backup what the command line would have written."""
    for each in path.rglob("manifest.json"):
        each.unlink()
    path.with_name(f"{path.name}.json").unlink(missing_ok=True)


def manifest(path: Path) -> Result:
    """The manifest of a stream's backup."""
    return dict(json.loads((path / "manifest.json").read_text()))


@dataclass
class Round:
    """An account that was backed up, lost and restored: before and after, with the result of each step."""

    endpoint: Endpoint
    path: Path
    names: list[str]
    before: Picture
    after: Picture = field(default_factory=dict)
    said: dict[str, Result] = field(default_factory=dict)
    wrote: list[str] = field(default_factory=list)

    @property
    def v2_cluster(self) -> bool:
        """Whether the archives are those of a clustered 2.15, which keep only acknowledgement floors."""
        return self.endpoint.line >= (2, 15) and isinstance(self.endpoint, Cluster)

    @property
    def lost(self) -> dict[str, Result]:
        """What the restore says of each stream."""
        return {each["stream"]: each for each in self.said["restore"]["streams"]}

    def differences(self) -> list[str]:
        """What is not as it was, of the streams that this line can back up."""
        kept = {name: one for name, one in self.before.items() if name in self.kept}
        return differences(kept, self.after, self.lost, v2_cluster=self.v2_cluster)

    @property
    def kept(self) -> set[str]:
        """The streams that this line can back up."""
        memory = self.endpoint.line >= (2, 15)
        return {name for name, one in self.before.items() if memory or one["config"]["storage"] != "memory"}


def go_round(endpoint: Endpoint, target: Endpoint, path: Path, which: Any = "all", **make: Any) -> Round:
    """Back up an account of odd streams, lose it, restore it into `target` (which may be the same); each step in check
    mode first and once more after it."""
    make_streams(endpoint, which, **make)
    names = oracle.stream_names(endpoint)
    one = Round(endpoint, path, names, oracle.picture(endpoint, names))
    path.parent.mkdir(parents=True, exist_ok=True)
    empty = tree(path.parent)
    for step in ("check backup", "backup", "check backup again", "backup again"):
        before = tree(path.parent)
        one.said[step] = backup_account(endpoint, path, check="check" in step)
        if tree(path.parent) != before:
            one.wrote.append(step)
    assert empty != tree(path.parent)
    one.said["restore onto the living"] = restore_account(endpoint, path)
    delete_all(endpoint)
    for step in ("check restore", "restore", "check restore again", "restore again"):
        streams, files = oracle.stream_names(target), tree(path.parent)
        one.said[step] = restore_account(target, path, check="check" in step)
        if oracle.stream_names(target) != streams:
            one.wrote.append(step)
        # The restore of a queue or a bucket leaves its record beside the backup.
        found = tree(path.parent)
        logs = [name for name in found.keys() - files.keys() if step == "restore" and name.endswith("/merges.json")]
        assert found == {**files, **{name: found[name] for name in logs}}, step
    one.after = oracle.picture(target)
    return one


def differences(
    before: Picture, after: Picture, results: Mapping[str, Result] | None = None, *, v2_cluster: bool = False
) -> list[str]:
    """Compare pictures of streams. Differences that the docs describe for a version do not count.

    After a restart, 2.10 miscounts pending messages of consumers that began with the last message.
    results: of the restore, by stream. Consumers in `consumers_created` start at their acknowledgement floor.
    v2_cluster: the archives are from a clustered 2.15, which keeps only acknowledgement floors.
    """
    made = {name: set((result or {}).get("consumers_created") or ()) for name, result in (results or {}).items()}
    return oracle.compare(
        {name: _comparable(one, one, made.get(name, set()), v2_cluster) for name, one in before.items()},
        {
            name: _comparable(one, before.get(name, one), made.get(name, set()), v2_cluster)
            for name, one in after.items()
        },
    )


def _comparable(one: dict[str, Any], reference: dict[str, Any], made: set[str], v2_cluster: bool) -> dict[str, Any]:
    config = _plain(one["config"])
    first = one["messages"][0].seq if one["messages"] else 0
    last = one["messages"][-1].seq if one["messages"] else 0
    consumers = {}
    for name, consumer in one["consumers"].items():
        policy = consumer["config"].get("ack_policy")
        if not consumer["config"].get("durable_name") and policy == "none" and name not in reference["consumers"]:
            continue
        was = reference["consumers"].get(name, consumer)
        under_way = was["delivered"]["consumer_seq"] != was["ack_floor"]["consumer_seq"]
        # 2.10 can hide the position until the first delivery. A restore stores it: just before the last message.
        hidden = was["config"].get("deliver_policy") == "last" and not was["delivered"]["stream_seq"]
        start = {"consumer_seq": 0, "stream_seq": last - 1}
        as_before = {key: was[key] for key in ("delivered", "ack_floor") if hidden and consumer[key] == start}
        consumers[name] = _consumer(consumer | as_before, first, name in made, v2_cluster and under_way, bool(last))
    return {"config": config, "messages": without_identities(one["messages"]), "consumers": consumers}


def without_identities(messages: Iterable[oracle.Message]) -> list[oracle.Message]:
    """The messages without the sixth field of Nats-Stream-Source, which names the origin by its creation time."""
    field = re.compile(rb"(\r\nNats-Stream-Source:(?: [^ \r]+){5}) [^\r]*")
    return [dataclasses.replace(one, headers=field.sub(rb"\1", one.headers)) for one in messages]


def _consumer(consumer: dict[str, Any], first: int, made: bool, at_floor: bool, some: bool) -> dict[str, Any]:
    config = _plain(consumer["config"])
    result = {
        "config": config,
        "delivered": dict(consumer["delivered"]),
        "ack_floor": dict(consumer["ack_floor"]),
        **{key: consumer[key] for key in ("num_ack_pending", "num_redelivered", "num_pending")},
    }
    if made or at_floor:
        # It stands at its floor; pending acknowledgements and counts from there are gone.
        for key in ("delivered", "num_ack_pending", "num_redelivered", "num_pending"):
            del result[key]
    if config.get("deliver_policy") == "last":
        result.pop("num_pending", None)
    if made:
        result["ack_floor"] = {}
        # Its old deliver policy is in a note.
        labels = {key: text for key, text in config.pop("metadata", {}).items() if key != "natsops.start"}
        config.update({"metadata": labels} if labels else {})
        for key in ("deliver_policy", "opt_start_seq", "opt_start_time"):
            config.pop(key, None)
    for key in ("delivered", "ack_floor"):
        if result.get(key) and some and result[key]["stream_seq"] < first:
            result[key] = {"stream_seq": "before the first message"}
    return result


def _plain(config: dict[str, Any]) -> dict[str, Any]:
    """A configuration without what servers note for themselves, and what says nothing."""
    plain = json.loads(json.dumps(config))
    metadata = {key: value for key, value in (plain.get("metadata") or {}).items() if not key.startswith("_nats.")}
    plain.pop("metadata", None)
    if metadata:
        plain["metadata"] = metadata
    return {key: value for key, value in plain.items() if value not in (None, 0, -1, "", [], {}, False)}
