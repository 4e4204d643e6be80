# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A part of a backup, another name, another format: restored on old and new lines, and compared with what was there."""

from __future__ import annotations

import datetime
import functools
import hashlib
import json
from pathlib import Path

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot import reader
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.rewrite import cut as rewrite
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.rewrite.selection import Selection

from servers import Options, Server, oracle
from servers.ansible import run_module
from servers.samples import make_streams

FIXTURES = Path(__file__).parents[2] / "unit" / "archive" / "fixtures"
KEYS = ["GAPS", "HEADERS", "WORK_QUEUE", "KV"]
POSITION = ("ack_floor", "num_ack_pending", "num_redelivered")


class Source:
    """A server's backups, and what a plain consumer saw in the streams."""

    def __init__(self, version: str, root: Path) -> None:
        self.path = root / version
        with Server(Options(version=version)) as server:
            make_streams(server, KEYS)
            self.before = oracle.picture(server)
            done = run_module(
                "jetstream_account_backup",
                {**server.connection("app"), "path": str(self.path), "verify": "full"},
            )
            assert not done.get("failed"), done
        for name, seen in self.before.items():
            assert len(seen["messages"]) > 3, name


# The server that was backed up, and the server to restore into.
WAYS = [
    ("2.10.29", "2.15.4"),
    ("2.15.4", "2.15.4"),
    ("2.15.4", "2.12.15"),
    pytest.param(("2.10.29", "2.12.15"), marks=pytest.mark.slow),
    pytest.param(("2.14.11", "2.15.4"), marks=pytest.mark.slow),
]


@pytest.fixture(scope="module")
def sources(tmp_path_factory):
    """Makes the backups of a version once."""
    root = tmp_path_factory.mktemp("selective")
    return functools.lru_cache(lambda version: Source(version, root))


@pytest.fixture(scope="module", params=WAYS, ids="-to-".join)
def way(request):
    return request.param


@pytest.fixture(scope="module")
def source(way, sources):
    return sources(way[0])


@pytest.fixture(scope="module")
def target(way):
    with Server(Options(version=way[1])) as server:
        yield server


def moment(time_ns: int) -> str:
    whole, rest = divmod(time_ns, 10**9)
    text = datetime.datetime.fromtimestamp(whole, datetime.timezone.utc).strftime("%Y-%m-%dT%H:%M:%S")
    return f"{text}.{rest:09d}Z"


def restore(target, path, **options):
    check = options.pop("check", False)
    return run_module(
        "jetstream_stream_restore", {**target.connection("app"), "path": str(path), **options}, check=check
    )


def delete(target, name):
    oracle.request(target, f"STREAM.DELETE.{name}")


@pytest.mark.parametrize("name", ["GAPS", "HEADERS"])
def test_under_another_name_cut_at_a_time(source, target, name):
    seen = source.before[name]["messages"]
    cut = seen[len(seen) * 2 // 3]
    wanted = [message for message in seen if message.time_ns <= cut.time_ns]
    options = {"stream": "CUT", "config": {"subjects": ["cut.>"]}, "until": moment(cut.time_ns)}
    try:
        assert restore(target, source.path / name, **options, check=True)["status"] == "would_create"
        assert "CUT" not in oracle.stream_names(target)
        done = restore(target, source.path / name, **options)
        assert done["status"] == "created", done
        assert done["selected"]["messages"] == len(wanted) < len(seen)
        assert done["selected"]["converted"] == ((source.path.name == "2.15.4") != (target.line >= (2, 15)))
        assert oracle.compare(wanted, oracle.fetch(target, "CUT")) == []
        for consumer in oracle.consumers(target, "CUT").values():
            assert consumer["delivered"]["stream_seq"] <= cut.seq
        assert not restore(target, source.path / name, **options)["changed"]
        assert not restore(target, source.path / name, **options, check=True)["changed"]
    finally:
        delete(target, "CUT")


def test_some_subjects_from_a_sequence_on(source, target):
    seen = source.before["GAPS"]["messages"]
    subject = seen[-1].subject
    first = seen[len(seen) // 3].seq
    rest = [message for message in seen if message.seq >= first]
    try:
        for option, wanted in (
            ("subjects", [message for message in rest if message.subject == subject]),
            ("exclude_subjects", [message for message in rest if message.subject != subject]),
        ):
            options = {"since": str(first), option: [subject]}
            done = restore(target, source.path / "GAPS", **options)
            assert done["status"] == "created", done
            assert wanted
            assert oracle.compare(wanted, oracle.fetch(target, "GAPS")) == []
            assert oracle.stream_info(target, "GAPS")["state"]["last_seq"] == seen[-1].seq
            assert not restore(target, source.path / "GAPS", **options)["changed"]
            delete(target, "GAPS")
    finally:
        delete(target, "GAPS")


def test_nothing_left_of_it(source, target):
    done = restore(target, source.path / "GAPS", subjects=["no.such.subject"])
    assert (done["failed"], done["error"], done["changed"]) == (True, "nothing_selected", False), done
    assert oracle.stream_names(target) == []


def test_moved_to_memory(source, target):
    try:
        done = restore(target, source.path / "HEADERS", storage="memory")
        if target.line < (2, 15):
            for part in ({}, {"until": "5"}):
                done = restore(target, source.path / "HEADERS", storage="memory", **part)
                assert (done["failed"], done["error"]) == (True, "storage_unsupported"), done
                assert "Set storage to file" in done["msg"]
            assert oracle.stream_names(target) == []
            return
        assert done["status"] == "created", done
        assert oracle.stream_info(target, "HEADERS")["config"]["storage"] == "memory"
        assert oracle.compare(source.before["HEADERS"]["messages"], oracle.fetch(target, "HEADERS")) == []
        assert not restore(target, source.path / "HEADERS", storage="memory")["changed"]
    finally:
        delete(target, "HEADERS")


def test_consumers_of_a_converted_backup(source, target):
    """Renamed whole: positions, pending acknowledgements and delivery counts come along."""
    name = next(
        name for name, seen in source.before.items() if any(c["num_ack_pending"] for c in seen["consumers"].values())
    )
    before = source.before[name]
    try:
        done = restore(target, source.path / name, stream="RENAMED", config={"subjects": ["renamed.>"]})
        assert done["status"] == "created", done
        after = oracle.consumers(target, "RENAMED")
        keys = ("delivered", "ack_floor", "num_ack_pending", "num_redelivered")
        assert set(after) == set(before["consumers"])
        first = before["messages"][0].seq
        # 2.15 moves consumers that are before the first message up to it.
        within = {n: c for n, c in before["consumers"].items() if c["ack_floor"]["stream_seq"] >= first - 1}
        assert within
        for n, c in within.items():
            assert {key: after[n][key] for key in keys} == {key: c[key] for key in keys}
        assert oracle.compare(before["messages"], oracle.fetch(target, "RENAMED")) == []
    finally:
        delete(target, "RENAMED")


def test_consumers_ahead_of_the_cut(source, target):
    name, seen = next(
        (name, seen)
        for name, seen in source.before.items()
        if any(c["delivered"]["stream_seq"] > seen["messages"][0].seq for c in seen["consumers"].values())
    )
    first = seen["messages"][0]
    ahead = sorted(n for n, c in seen["consumers"].items() if c["delivered"]["stream_seq"] > first.seq)
    try:
        for option, listed in (("move", "consumers_moved"), ("leave_out", "consumers_left_out")):
            options = {"until": str(first.seq), "consumers_ahead": option}
            done = restore(target, source.path / name, **options)
            assert done["status"] == "created", done
            assert sorted(done["selected"][listed]) == ahead
            after = oracle.consumers(target, name)
            assert set(after) == set(seen["consumers"]) - set(ahead if option == "leave_out" else ())
            assert all(c["delivered"]["stream_seq"] <= first.seq for c in after.values())
            assert oracle.compare(seen["messages"][:1], oracle.fetch(target, name)) == []
            assert not restore(target, source.path / name, **options)["changed"]
            delete(target, name)
    finally:
        delete(target, name)


def test_an_account_as_of_a_moment(source, target):
    cut = sorted(message.time_ns for seen in source.before.values() for message in seen["messages"])
    until = cut[len(cut) // 2]
    args = {**target.connection("app"), "path": str(source.path), "until": moment(until)}
    try:
        done = run_module("jetstream_account_restore", args)
        assert not done.get("failed"), done
        for name, seen in source.before.items():
            wanted = [message for message in seen["messages"] if message.time_ns <= until]
            assert oracle.compare(wanted, oracle.fetch(target, name)) == [], name
        assert not run_module("jetstream_account_restore", args)["changed"]
    finally:
        for name in source.before:
            delete(target, name)


@pytest.mark.parametrize(
    ("newer", "version"),
    [
        ("2.15.4", "2.10.29"),
        ("2.14.11", "2.12.15"),
        pytest.param("2.15.4", "2.14.11", marks=pytest.mark.slow),
        pytest.param("2.14.11", "2.10.29", marks=pytest.mark.slow),
    ],
)
def test_a_whole_account_on_older_lines(sources, newer, version):
    """Older lines cannot read V2, nor the index of a newer V1. Nothing that was deleted comes back."""
    source = sources(newer)
    with Server(Options(version=version)) as older:
        args = {**older.connection("app"), "path": str(source.path), "drop_unsupported": True}
        done = run_module("jetstream_account_restore", args)
        assert not done.get("failed"), done
        for name, seen in source.before.items():
            assert oracle.compare(seen["messages"], oracle.fetch(older, name)) == [], name
            after = oracle.consumers(older, name)
            for consumer, was in seen["consumers"].items():
                assert {key: after[consumer][key] for key in POSITION} == {key: was[key] for key in POSITION}
        assert not run_module("jetstream_account_restore", args)["changed"]


@pytest.mark.parametrize(
    ("options", "text"),
    [
        ({"until": "0"}, "until: 0"),
        ({"until": "yesterday"}, "sequence number"),
        ({"until": "2026-11-22T10:15:00"}, "no time zone"),
        ({"since": "9", "until": "8"}, "since (9)"),
        ({"subjects": ["a..b"]}, "'a..b'"),
        ({"exclude_subjects": ["a.>.b"]}, "'a.>.b'"),
        ({"subjects": ["a"], "temp_path": "/nowhere/at/all"}, "temp_path"),
    ],
)
def test_bad_options(source, target, options, text):
    done = restore(target, source.path / "GAPS", **options)
    assert done["failed"]
    assert text in done["msg"]
    assert oracle.stream_names(target) == []


@pytest.mark.parametrize("line", ["2.10.29", pytest.param("2.14.9", marks=pytest.mark.slow), "2.15.2"])
def test_the_command_line_restores_what_was_rewritten(line, make_server, nats_cli, tmp_path):
    """The other reader of V2 takes what is written here, and the server behind it."""
    fixture, target = FIXTURES / line / "gaps", make_server(version="2.15.4")
    (data,) = fixture.glob("stream.*")
    archive = reader.open_snapshot(data)
    with open(tmp_path / "stream.arc.s2", "w+b") as file:
        rewritten = rewrite.rewrite(archive, Selection(), "move", file, 1)
    content = json.loads((fixture / "backup.json").read_text())
    (tmp_path / "backup.json").write_text(json.dumps({**content, "state": rewritten.state}))
    nats_cli.run(target, "backup", "validate", tmp_path)
    nats_cli.run(target, "backup", "restore", "stream", tmp_path)
    found = oracle.fetch(target, "GAPS")
    wanted = list(archive.messages())
    assert [(m.seq, m.time_ns, m.subject, m.headers) for m in found] == [
        (m.sequence, m.time_ns, m.subject, m.header) for m in wanted
    ]
    assert [m.sha256 for m in found] == [hashlib.sha256(m.payload or b"").hexdigest() for m in wanted]
    (worker,) = (consumer for consumer in archive.consumers if consumer.name == "worker")
    there = oracle.consumers(target, "GAPS")["worker"]
    assert (there["delivered"], there["ack_floor"]) == (worker.state["delivered"], worker.state["ack_floor"])
    assert there["num_ack_pending"] == len(worker.state["pending"])
    assert there["num_redelivered"] == len(worker.state["redelivered"])
