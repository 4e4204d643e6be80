# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""V1 archives that the collection writes: the nats command line restores them on every line, and a plain client finds
the stream that was there."""

from __future__ import annotations

import base64
import json
from pathlib import Path

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot import reader
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.rewrite.cut import rewrite
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.rewrite.selection import Selection
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.rewrite.stream_meta import StreamMeta
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.v1.writer import V1Writer
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.v2.reader import Message
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.v2.scanner import batch_of

from integration import rounds
from servers import Options, Server, oracle
from servers.server import wait_for

FIXTURES = Path(__file__).parents[2] / "unit" / "archive" / "fixtures" / "2.15.2"
STREAMS = ["gaps", "empty", "advanced", "kv_settings"]
STATE = ("messages", "first_seq", "last_seq", "num_deleted", "first_ts", "last_ts")


def converted(name: str, target: Path) -> dict:
    """Write a backup of 2.15 as a V1 backup. Return its backup.json."""
    source = FIXTURES / name
    backup = json.loads((source / "backup.json").read_text())
    config = {key: value for key, value in backup["config"].items() if key != "metadata"}
    target.mkdir()
    with open(target / "stream.tar.s2", "w+b") as file:
        archive = reader.open_snapshot(source / "stream.arc.s2")
        result = rewrite(archive, Selection(), "move", file, 1_800_000_000 * 10**9, v1=StreamMeta(config))
    backup = {"config": config, "state": result.state}
    (target / "backup.json").write_text(json.dumps(backup))
    return backup


def compared(state: dict) -> dict:
    """What must be equal. Restored streams that never had a message count one deleted message, also from servers' own
    archives."""
    return {key: state.get(key, 0) for key in STATE if state["last_seq"]}


@pytest.mark.parametrize("version", ["2.10.29", "2.12.15", "2.14.11", "2.15.4"])
def test_the_command_line_restores_them(version, nats_cli, tmp_path):
    with Server(Options(version=version)) as server:
        for name in STREAMS:
            backup = converted(name, tmp_path / name)
            stream = backup["config"]["name"]
            nats_cli.run(server, "stream", "restore", tmp_path / name)
            expected = json.loads((FIXTURES / name / "expected.json").read_text())
            found = oracle.stream_info(server, stream)["state"]
            assert compared(found) == compared(backup["state"]), name
            assert [
                (one.seq, one.time_ns, one.subject, one.headers, one.sha256) for one in oracle.fetch(server, stream)
            ] == [
                (
                    one["seq"],
                    oracle.parse_time(one["time"]),
                    one["subject"],
                    base64.b64decode(one["hdrs"]),
                    oracle._message(0, 0, "", b"", base64.b64decode(one["data"])).sha256,
                )
                for one in expected["messages"]
            ], name
            print(name, oracle.consumers(server, stream), expected["consumers"])


ODD = [
    Message(5, 10**18, "odd.a", b"", 3, b"abc"),
    Message(6, 10**18 + 1, "odd.b", b"NATS/1.0\r\nX: \xff\r\n\r\n", 0, b""),
    Message(9, 10**18 + 1, "odd.\udcff\udcfe", b"", 0, b""),
    Message(3_000_000_000, 10**18 + 5, "odd.ü", b"NATS/1.0\r\n\r\n", 5_000_000, bytes(5_000_000)),
    Message(3_000_000_002, 10**18 + 5, "odd.a", b"", 1, b"x"),
]
ODD_STATE = {"messages": len(ODD), "first_seq": 5, "last_seq": 3_000_000_500, "last_ts": "2026-01-01T00:00:00.5Z"}


@pytest.mark.parametrize("version", ["2.10.29", "2.12.15", "2.14.11", "2.15.4"])
def test_gaps_of_every_size(version, nats_cli, tmp_path):
    """Deleted messages at the head, the tail, and billions inside; a restart right after the restore."""
    config = {"name": "ODD", "subjects": ["odd.>"], "storage": "file", "retention": "limits", "num_replicas": 1}
    (tmp_path / "in").mkdir()
    (tmp_path / "in" / "backup.json").write_text(json.dumps({"config": config, "state": ODD_STATE}))
    with open(tmp_path / "in" / "stream.tar.s2", "w+b") as file:
        writer = V1Writer(file, StreamMeta(config, "2025-05-05T05:05:05Z"), 10**18)
        for message in ODD:
            writer.batch(batch_of([message]))
        writer.finish(ODD_STATE, ())
    with Server(Options(version=version, max_payload=8 * 1024 * 1024)) as server:
        nats_cli.run(server, "stream", "restore", tmp_path / "in")
        for restart in (False, True):
            if restart:
                server.kill()
                server.start()
            # Not with deleted details: they would list billions.
            info = oracle.ask(server, "STREAM.INFO.ODD")
            # After a restart, old lines show the time of the restore. That is so with their own archives too.
            assert restart or info["created"] == "2025-05-05T05:05:05Z"
            assert {key: info["state"][key] for key in ODD_STATE} == ODD_STATE
            assert info["state"]["num_deleted"] == 3_000_000_500 - 5 + 1 - len(ODD)
            nats_cli.run(server, "stream", "backup", "ODD", tmp_path / f"out{restart}")
            (data,) = (tmp_path / f"out{restart}").glob("stream.*")
            assert list(reader.open_snapshot(data).messages()) == ODD
        assert oracle.ask(server, "$JS.API.STREAM.MSG.GET.ODD", {"seq": 3_000_000_002})["message"]["data"] == "eA=="
        nats_cli.run(server, "pub", "--jetstream", "odd.new", "new")
        assert oracle.ask(server, "STREAM.INFO.ODD")["state"]["last_seq"] == 3_000_000_501


@pytest.mark.slow
def test_three_replicas(make_cluster):
    """All replicas have the messages: another leader answers with the same."""
    cluster = make_cluster(version="2.12.15")
    backup = FIXTURES / "gaps"
    done = rounds.restore_stream(cluster, backup, replicas=3)
    assert (done["status"], done["selected"]["converted"]) == ("created", True)
    name = done["stream"]
    expected = [one["seq"] for one in json.loads((backup / "expected.json").read_text())["messages"]]
    before = oracle.fetch(cluster, name)
    assert [one.seq for one in before] == expected
    cluster.settle(name)
    old = cluster.stream_leader(name)
    old.kill()
    wait_for(lambda: cluster.stream_leader(name).name != old.name, 60, "another leader")
    assert oracle.compare(before, oracle.fetch(cluster, name)) == []
    state = oracle.stream_info(cluster, name)["state"]
    assert (state["last_seq"], state["num_deleted"]) == (40, 4)
