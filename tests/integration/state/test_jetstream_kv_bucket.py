# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""jetstream_kv_bucket beside the `nats` command line and nats-py: all of them use the same buckets."""

from __future__ import annotations

import re
from typing import Any

import pytest
from nats.js import api
from nats.js.errors import KeyNotFoundError

from integration.cluster.kit import warned
from integration.state.buckets import bucket, config, same_as_the_command_line
from servers import PASSWORD, Options, Server, oracle, wait_for
from servers.process import free_ports

pytestmark = pytest.mark.lines

#: Words of `nats kv add`, and the same as options.
SAME: list[tuple[str, dict[str, Any]]] = [
    ("", {}),
    (
        "--history 5 --ttl 1m --max-value-size 1K --max-bucket-size 1M --storage memory --compress --metadata a=b",
        {
            "history": 5,
            "ttl": "1m",
            "max_value_size": "1KiB",
            "max_bucket_size": "1MiB",
            "storage": "memory",
            "compression": True,
            "metadata": {"a": "b"},
        },
    ),
    (
        "--description x --republish-source > --republish-destination r.>",
        {"description": "x", "republish": {"src": ">", "dest": "r.>"}},
    ),
    ("--mirror ORIGIN", {"mirror": {"name": "ORIGIN"}}),
    ("--mirror SAME --mirror-domain hub", {"mirror": {"name": "SAME", "domain": "hub"}}),
    ("--source KV_B --source ORIGIN", {"sources": [{"name": "ORIGIN"}, {"name": "B"}]}),
]


@pytest.fixture(scope="module")
def origin(server: Server, nats_cli: oracle.Cli) -> None:
    nats_cli.run(server, "kv", "add", "ORIGIN")
    nats_cli.run(server, "kv", "put", "ORIGIN", "color", "red")


@pytest.mark.parametrize(("words", "options"), SAME)
def test_the_command_line_makes_the_same(
    server: Server, nats_cli: oracle.Cli, origin: None, words: str, options: dict[str, Any]
) -> None:
    same_as_the_command_line(server, nats_cli, "kv", words, options)


def test_limit_markers_need_a_newer_server(server: Server, server_version: str, nats_cli: oracle.Cli) -> None:
    options: dict[str, Any] = {"limit_marker_ttl": 600, "ttl": 3600}
    if Options(version=server_version).line >= (2, 11):
        same_as_the_command_line(server, nats_cli, "kv", "--marker-ttl 10m --ttl 1h", options)
        return
    refused = bucket(server, "kv", "SAME", **options)
    assert refused["error"] == "unsupported_by_server"
    assert re.search(r"limit_marker_ttl.*2\.11", refused["msg"])


def test_clients_use_a_key_value_bucket(server: Server, nats_cli: oracle.Cli, origin: None) -> None:
    assert bucket(server, "kv", "USED", history=3)["changed"]
    assert bucket(server, "kv", "JOINED", sources=[{"name": "ORIGIN"}])["changed"]
    for value in ("1", "2"):
        nats_cli.run(server, "kv", "put", "USED", "a.b", value)
    assert nats_cli.run(server, "kv", "get", "USED", "a.b", "--raw").stdout.strip() == "2"
    assert "a.b" in nats_cli.run(server, "kv", "ls", "USED").stdout

    async def use() -> None:
        client = await oracle.connect(server)
        try:
            used, joined = [await client.jetstream().key_value(name) for name in ("USED", "JOINED")]
            assert [entry.value for entry in await used.history("a.b")] == [b"1", b"2"]
            assert await used.create("c", b"3") == 3
            watcher = await used.watchall()
            # The client puts a None between the old entries and new ones, and sometimes too early.
            assert {(await watcher.updates() or await watcher.updates()).key for _entry in range(2)} == {"a.b", "c"}
            await watcher.stop()
            await used.delete("a.b")
            with pytest.raises(KeyNotFoundError):
                await used.get("a.b")
            await used.purge("c")
            assert [entry.operation for entry in await used.history("c")] == ["PURGE"]
            watcher = await joined.watch("color", include_history=True)
            # A source begins to copy a moment later. Until then there is only the sign that nothing is there yet.
            entry = await watcher.updates(timeout=5) or await watcher.updates(timeout=5)
            assert entry.value == b"red"
            await watcher.stop()
        finally:
            await client.close()

    oracle.run(use())


def test_a_bucket_of_an_older_client_is_no_drift(server: Server) -> None:
    async def make() -> None:
        client = await oracle.connect(server)
        await client.jetstream().create_key_value(api.KeyValueConfig(bucket="OLD", history=2))
        await client.close()

    oracle.run(make())
    assert config(server, "KV_OLD")["allow_direct"] is False
    assert not bucket(server, "kv", "OLD", history=2, ttl=0, storage="file")["changed"]
    whole = bucket(server, "kv", "OLD", history=2, purge_unset=True)
    assert whole["diff"]["after"] == {"allow_direct": True}
    assert not bucket(server, "kv", "OLD", history=2, purge_unset=True)["changed"]


def test_changes_and_refusals_speak_of_the_bucket(server: Server, nats_cli: oracle.Cli) -> None:
    created = bucket(server, "kv", "LIFE", history=5, check=True)
    assert (created["status"], "key-value bucket LIFE" in created["msg"]) == ("would_create", True)
    assert "KV_LIFE" not in oracle.stream_names(server)
    bucket(server, "kv", "LIFE", history=5)
    for value in range(4):
        nats_cli.run(server, "kv", "put", "LIFE", "key", str(value))

    refused = bucket(server, "kv", "LIFE", history=1)
    assert refused["error"] == "would_lose_messages"
    assert re.search(r"key-value bucket LIFE: history: 3 revisions.*each key", refused["msg"])
    assert refused["would_lose"] == [{"field": "history", "messages": 3, "exact": True}]
    fixed = bucket(server, "kv", "LIFE", storage="memory")
    assert fixed["error"] == "update_impossible"
    assert re.search(r"key-value bucket LIFE: storage.*'file'", fixed["msg"])

    changed = bucket(server, "kv", "LIFE", history=1, ttl="1m", allow_data_loss=True)
    assert changed["diff"]["before"] == {"history": 5, "ttl": 0}
    assert changed["diff"]["after"] == {"history": 1, "ttl": "1m"}
    assert changed["changed_fields"] == ["history", "ttl"]
    assert oracle.stream_info(server, "KV_LIFE")["state"]["messages"] == 1
    assert config(server, "KV_LIFE")["duplicate_window"] == 60_000_000_000

    kept = bucket(server, "kv", "LIFE", state="absent")
    assert kept["error"] == "stream_not_empty"
    assert re.search(r"key-value bucket LIFE.*1 key\b.*deleted", kept["msg"])
    assert bucket(server, "kv", "LIFE", state="absent", force=True)["status"] == "deleted"
    assert not bucket(server, "kv", "LIFE", state="absent")["changed"]


def test_keys_of_another_bucket_stay_hidden(server: Server, server_version: str, origin: None) -> None:
    bucket(server, "kv", "COPY", mirror={"name": "ORIGIN"})
    wait_for(lambda: oracle.stream_info(server, "KV_COPY")["state"]["messages"], 10, "the copy")
    ordinary = bucket(server, "kv", "COPY", mirror={}, check=True)
    if Options(version=server_version).line >= (2, 12):
        assert warned(ordinary, code="keys_hidden", stream="KV_COPY")
    else:
        assert ordinary["error"] == "update_impossible"


def test_a_copy_in_another_domain(server_version: str, nats_cli: oracle.Cli) -> None:
    """Clients there read the copy under the name of its origin. Later it becomes an ordinary bucket."""
    (port,) = free_ports(1)
    listen = {"leafnodes": {"listen": f"127.0.0.1:{port}"}}
    remote = {"url": f"nats-leaf://app:{PASSWORD}@127.0.0.1:{port}", "account": "APP"}
    far = Options(version=server_version, domain="far", extra={"leafnodes": {"remotes": [remote]}})
    with Server(Options(version=server_version, domain="hub", extra=listen)) as hub, Server(far, name="far") as leaf:
        wait_for(lambda: hub.monitor("/leafz").get("leafs"), 15, "the link")
        bucket(hub, "kv", "settings")
        nats_cli.run(hub, "kv", "put", "settings", "color", "red")
        mirror = {"name": "settings", "domain": "hub"}
        assert bucket(leaf, "kv", "settings", mirror=mirror)["status"] == "created"
        wait_for(lambda: oracle.stream_info(leaf, "KV_settings")["state"]["messages"], 15, "the copy")
        assert not bucket(leaf, "kv", "settings", mirror=mirror)["changed"]
        hub.stop()
        assert nats_cli.run(leaf, "kv", "get", "settings", "color", "--raw").stdout.strip() == "red"
        ordinary = bucket(leaf, "kv", "settings", mirror={})
        if far.line < (2, 12):
            assert ordinary["error"] == "update_impossible"
            return
        assert (ordinary["status"], ordinary["changed_fields"]) == ("updated", ["mirror"])
        assert ordinary.get("warnings") is None, ordinary
        nats_cli.run(leaf, "kv", "put", "settings", "size", "big")
        assert nats_cli.run(leaf, "kv", "ls", "settings").stdout.split() == ["color", "size"]
        assert not bucket(leaf, "kv", "settings", purge_unset=True)["changed"]


def test_another_stream_of_that_name_stays(server: Server) -> None:
    oracle.ask(server, "$JS.API.STREAM.CREATE.KV_ORDERS", {"name": "KV_ORDERS", "subjects": ["bucket-orders"]})
    for options in ({"state": "present"}, {"state": "absent"}, {"state": "absent", "force": True}):
        refused = bucket(server, "kv", "ORDERS", **options)
        assert refused["error"] == "not_a_bucket"
        assert re.search(r"KV_ORDERS.*subjects.*bucket-orders", refused["msg"])
    assert bucket(server, "kv", "a.b")["error"] == "invalid_options"


def test_a_held_bucket_waits_for_its_restore(server: Server) -> None:
    held = {"name": "KV_HELD", "subjects": ["$NATSOPS.HELD.KV_HELD"], "metadata": {"natsops.held": '["$KV.HELD.>"]'}}
    oracle.ask(server, "$JS.API.STREAM.CREATE.KV_HELD", held)
    assert bucket(server, "kv", "HELD")["error"] == "stream_held"
    assert bucket(server, "kv", "HELD", state="absent")["error"] == "stream_held"
    assert bucket(server, "kv", "HELD", state="absent", force=True)["status"] == "deleted"
