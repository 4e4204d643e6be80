# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Large streams on every kind of connection, on slow and long links, and on a slow disk."""

from __future__ import annotations

import asyncio
import json
import subprocess
import time

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._backup import receive

from integration import rounds
from integration.expect import run_here
from integration.faults import MIB, fill, through, wait_deleted, wait_until
from servers import Options, Server, User, nats_cli, oracle, process
from servers.ansible import run_module
from servers.proxy import Proxy

SLOW = 1_000_000
NAMES = ("A", "B", "C")
#: As docs/permissions.md has it. This user cannot measure the link.
LEAST = User("least", permissions={"publish": {"allow": ["$JS.>", "$SYS.REQ.USER.INFO"]}})


def here(module, **args):
    result = run_here(f"jetstream_{module}", args)
    assert not result.get("failed"), result
    return result


def assert_nobody_was_cut(server):
    assert server.monitor("/varz")["slow_consumers"] == 0
    complaints = ("Slow Consumer", "no flow response", "Violation", "Restore failed", "stalled")
    assert [line for line in server.log().splitlines() if any(one in line for one in complaints)] == []


def assert_the_command_line_restores(server, *directories):
    for one in directories:
        before = oracle.dump(server, one.name)
        rounds.delete(server, [one.name])
        wait_until(
            lambda one=one: not list(server.store.glob(f"jetstream/*/streams/*{one.name}")), "its files are gone"
        )
        command = [nats_cli(), *server.cli_arguments(), "backup", "restore", "stream", one]
        subprocess.run(command, check=True, capture_output=True)
        assert oracle.dump(server, one.name) == before


@pytest.mark.parametrize("way", ["plain", "tls and credentials", "tls first", "websocket"])
def test_a_large_stream_comes_back_on_every_kind_of_connection(way, server_version, tmp_path, monkeypatch):
    (port,) = process.free_ports(1)
    options = {
        "tls and credentials": {"tls": "server", "auth": "jwt"},
        "tls first": {"tls": "server", "tls_first": True},
        "websocket": {"extra": {"websocket": {"port": port, "host": "127.0.0.1", "no_tls": True}}},
    }.get(way, {})
    kinds, write = set(), receive.DataWriter.write
    monkeypatch.setattr(receive.DataWriter, "write", lambda self, chunk: kinds.add(type(chunk)) or write(self, chunk))
    with Server(Options(version=server_version, **options)) as server:
        fill(server, "BIG", 10 * MIB)
        before = oracle.dump(server, "BIG")
        login = {**server.connection(), **({"servers": [f"ws://127.0.0.1:{port}"]} if way == "websocket" else {})}
        here("stream_backup", **login, stream="BIG", path=str(tmp_path / "BIG"))
        assert kinds == {bytes if way == "websocket" else memoryview}
        rounds.delete(server, ["BIG"])
        wait_deleted(server)
        here("stream_restore", **login, path=str(tmp_path / "BIG"))
        assert oracle.dump(server, "BIG") == before


@pytest.mark.parametrize(
    ("user", "version"),
    [
        ("app", ""),
        pytest.param("least", "", marks=pytest.mark.slow),
        pytest.param("app", "2.12.15", marks=pytest.mark.slow),
        pytest.param("app", "2.11.17", marks=pytest.mark.slow),
    ],
)
def test_a_backup_over_a_slow_link(user, version, server_version, tmp_path):
    with Server(Options(version=version or server_version, users=(LEAST,))) as server:
        for name in NAMES:
            fill(server, name, 7 * MIB if user == "app" and not version else 10 * MIB)
        for number in range(6):
            fill(server, f"SMALL{number}", 1000, message=1000)
        with Proxy(server.port, rate=SLOW) as proxy:
            login = {**server.connection(user), "servers": [proxy.url]}
            result = here("account_backup", **login, path=str(tmp_path / "all"))
        assert set(rounds.statuses(result).values()) == {"transferred"}
        assert_nobody_was_cut(server)
        assert_the_command_line_restores(server, *(tmp_path / "all" / name for name in NAMES))


@pytest.mark.slow
@pytest.mark.parametrize(("rate", "size"), [(SLOW, 7 * MIB), (80_000, 640 * 1024)])
def test_a_restore_over_a_slow_link(rate, size, server_version, tmp_path):
    with Server(Options(version=server_version)) as server:
        for name in NAMES:
            fill(server, name, size)
        before = [oracle.dump(server, name) for name in NAMES]
        rounds.backup_account(server, tmp_path / "all")
        rounds.delete(server, NAMES)
        wait_deleted(server)
        with Proxy(server.port, rate=rate) as proxy:
            here("account_restore", **through(server, proxy, path=str(tmp_path / "all"), parallel=3))
        assert_nobody_was_cut(server)
        assert [oracle.dump(server, name) for name in NAMES] == before


@pytest.mark.slow
@pytest.mark.parametrize(("delay", "size"), [(0.0, 16), (0.05, 44)], ids=["near", "far"])
def test_a_backup_to_a_slow_disk(delay, size, server_version, tmp_path, monkeypatch):
    write = receive.write_all
    monkeypatch.setattr(receive, "write_all", lambda to, data: time.sleep(len(data) / SLOW) or write(to, data))
    with Server(Options(version=server_version)) as server, Proxy(server.port, delay=delay) as proxy:
        fill(server, "BIG", size * MIB)
        here("stream_backup", **through(server, proxy, stream="BIG", path=str(tmp_path / "BIG")))
        assert_nobody_was_cut(server)
        assert_the_command_line_restores(server, tmp_path / "BIG")


@pytest.mark.slow
@pytest.mark.parametrize("version", ["", "2.11.17"])
def test_several_backups_to_one_slow_disk(version, server_version, tmp_path, monkeypatch):
    """The disk turns slow in the middle. By then, a server before 2.12.5 has saved up the right to a second window."""
    write, queue, queued, written, waiting = receive.write_all, receive.DataWriter.write, [], [], []

    def slowly(to, data):
        time.sleep(len(data) / SLOW if sum(written) > 24 * MIB else 0)
        written.append(len(data))
        write(to, data)

    def counted(self, chunk):
        queued.append(len(chunk))
        waiting.append(sum(queued) - sum(written))
        queue(self, chunk)

    monkeypatch.setattr(receive, "write_all", slowly)
    monkeypatch.setattr(receive.DataWriter, "write", counted)
    with Server(Options(version=version or server_version)) as server:
        for name in (*NAMES, "D"):
            fill(server, name, 32 * MIB)
        here("account_backup", **server.connection(), path=str(tmp_path / "all"))
        assert_nobody_was_cut(server)
        assert_the_command_line_restores(server, *(tmp_path / "all" / name for name in NAMES))
    assert max(waiting) <= 40 * MIB


def test_only_a_window_that_was_named_is_asked_for_as_it_is(tmp_path):
    """The server sees the request. A link of 200 kB in a second needs far less than the usual 8 MiB."""

    async def asked(server, **args):
        client = await oracle.connect(server)
        requests = await client.subscribe("$JS.API.STREAM.SNAPSHOT.*")
        await client.flush()
        done = await asyncio.to_thread(run_module, "jetstream_stream_backup", {**args, "force": True})
        assert not done.get("failed"), done
        request = json.loads((await requests.next_msg(10)).data)
        await client.close()
        return request["window_size"]

    with Server() as server, Proxy(server.port, rate=200_000) as proxy:
        rounds.create_stream(server, "BIG")
        rounds.publish(server, "BIG.x", *[bytes(100_000)] * 20)
        args = through(server, proxy, stream="BIG", path=str(tmp_path / "BIG"))
        assert oracle.run(asked(server, **args)) < MIB
        assert oracle.run(asked(server, **args, window_size=3 * MIB)) == 3 * MIB
