# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the `nats` CLI prints about streams and consumers declares them: unchanged where they are, equal elsewhere."""

from __future__ import annotations

import json
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest

from integration import rounds
from integration.expect import works
from servers import Options, Server, oracle
from servers.ansible import play
from servers.binaries import LINES
from servers.fixtures import MakeServer
from servers.oracle import Cli
from servers.samples import choose, make_streams

pytestmark = pytest.mark.timeout(600)
Json = dict[str, Any]
MS = 1_000_000
#: Durations that are also plausible as seconds, and fields with empty texts.
SHORT = {
    "max_age": 5000 * MS,
    "duplicate_window": 100 * MS,
    "consumer_limits": {"inactive_threshold": 3_600_000 * MS},
    "republish": {"src": "SHORT.*", "dest": "again.{{wildcard(1)}}"},
    "sources": [{"name": "PLAIN", "subject_transforms": [{"src": "nothing.>", "dest": ""}]}],
    "subjects": ["SHORT.*"],
}


@dataclass
class Printed:
    server: Server
    streams: dict[str, Json]
    consumers: list[Json]


def printed(cli: Cli, server: Server) -> Printed:
    streams = {name: cli.json(server, "stream", "info", name, "--json") for name in oracle.stream_names(server)}
    consumers = [
        cli.json(server, "consumer", "info", "--json", "--", stream, name)
        for stream in streams
        for name, one in sorted(oracle.consumers(server, stream).items())
        if one["config"].get("durable_name") and not one["config"].get("sourcing")
    ]
    return Printed(server, streams, consumers)


def configurations(server: Server) -> Json:
    found = {}
    for stream in oracle.stream_names(server):
        found[stream] = oracle.stream_info(server, stream)["config"]
        for name, one in oracle.consumers(server, stream).items():
            if one["config"].get("durable_name") and not one["config"].get("sourcing"):
                # 2.10 shows a name only if the request had it.
                found[f"{stream} > {name}"] = {"name": name, **one["config"]}
    for config in found.values():
        for name in ("subjects", "filter_subjects", "sources"):
            config[name] = sorted(config.get(name) or (), key=str)
    return found


@pytest.fixture(scope="module", params=[LINES[0], LINES[-1]])
def origin(request: pytest.FixtureRequest, nats_cli: Cli) -> Iterator[Printed]:
    with Server(Options(version=request.param)) as server:
        make_streams(server, [one.key for one in choose(server) if one.key != "LARGE"])
        rounds.create_stream(server, "SHORT", **SHORT)
        rounds.create_consumers(server, "SHORT", ["quick"], ack_wait=5000 * MS, max_expires=20 * MS)
        rounds.create_consumers(server, "SHORT", ["backoff"], backoff=[10 * MS, 1000 * MS], max_deliver=5)
        yield printed(nats_cli, server)


TASKS: dict[str, Callable[[Json], Json]] = {
    "document as options": lambda info: info,
    "configuration as options": lambda info: {**info["config"], **stream_of(info)},
    "output as config": lambda info: {"config": json.dumps(info)},
    "configuration as config": lambda info: {"config": info["config"], **stream_of(info)},
}


def stream_of(info: Json) -> Json:
    return {"stream": info["stream_name"]} if "stream_name" in info else {}


@pytest.mark.parametrize("form", TASKS)
def test_tasks(form: str, origin: Printed, make_server: MakeServer) -> None:
    other = make_server(version=origin.server.version)
    # A mirror takes mirror_direct from its origin, so that comes first.
    streams = sorted(origin.streams.values(), key=lambda info: "mirror" in info["config"])
    for module, infos in (("jetstream_stream", streams), ("jetstream_consumer", origin.consumers)):
        for info in infos:
            same = works(module, {**TASKS[form](info), **origin.server.connection()})
            warnings = [one for one in same["warning_details"] if one["cause"] != "no_listener"]
            assert (same["changed"], warnings) == (False, []), info["config"]
            works(module, {**TASKS[form](info), **other.connection()})
    assert oracle.compare(configurations(origin.server), configurations(other)) == []


@pytest.mark.parametrize("form", ["files", "documents", "configurations"])
def test_accounts(form: str, origin: Printed, make_server: MakeServer, tmp_path: Path) -> None:
    other = make_server(version=origin.server.version)
    if form == "files":
        for number, info in enumerate((*origin.consumers, *origin.streams.values())):
            (tmp_path / f"{number}.json").write_text(json.dumps(info, indent=2))
        options: Json = {"path": str(tmp_path)}
    else:
        part = (lambda info: info) if form == "documents" else (lambda info: info["config"])
        streams = [
            {**part(info), "consumers": [part(one) for one in origin.consumers if one["stream_name"] == name]}
            for name, info in origin.streams.items()
        ]
        options = {"declared": {"streams": streams, "purge_unset": True}}
    assert works("jetstream_account_diff", {**options, **origin.server.connection()})["as_declared"]
    same = works("jetstream_account_apply", {**options, **origin.server.connection()})
    assert (same["changed"], rounds.warnings(same)) == (False, [])
    works("jetstream_account_apply", {**options, **other.connection()})
    assert oracle.compare(configurations(origin.server), configurations(other)) == []


def test_a_playbook_copies_a_stream_of_a_cluster(make_cluster, make_server: MakeServer, nats_cli: Cli) -> None:
    cluster, other = make_cluster(), make_server()
    rounds.create_stream(
        cluster, "A", num_replicas=3, max_age=2000 * MS, republish={"src": "A.*", "dest": "b.{{wildcard(1)}}"}
    )
    rounds.create_consumers(cluster, "A", ["worker"], ack_wait=5000 * MS, filter_subject="A.x")
    nats = [str(nats_cli.path), "--no-context", *cluster.cli_arguments()]
    tasks = [
        {"ansible.builtin.command": {"argv": [*nats, "stream", "info", "A", "--json"]}},
        {"ansible.builtin.command": {"argv": [*nats, "consumer", "info", "A", "worker", "--json"]}},
        {"natsops.jetstream.jetstream_stream": {"config": "{{ result_0.stdout }}", "num_replicas": 1}},
        {"natsops.jetstream.jetstream_consumer": {"config": "{{ result_1.stdout | from_json }}", "name": "copy"}},
    ]
    played = play(tasks, defaults=other.connection())
    assert [one.get("status") for one in played.results[2:]] == ["created", "created"], played.output
    before, after = configurations(cluster), configurations(other)
    assert after["A"] == {**before["A"], "num_replicas": 1}
    assert after["A > copy"] == {**before["A > worker"], "name": "copy", "durable_name": "copy"}


def test_single_numbers(make_server: MakeServer) -> None:
    server = make_server()
    stream = {**server.connection(), "name": "A"}
    (warning,) = works("jetstream_stream", {**stream, "max_age": 5000 * MS})["warning_details"]
    assert warning["code"] == "option_ambiguous"
    works("jetstream_stream", {**stream, "max_age": 315360000})
    works("jetstream_consumer", {**stream, "stream": "A", "ack_wait": 5000 * MS})
    works("jetstream_kv_bucket", {**stream, "ttl": 3_600_000 * MS})
    found = configurations(server)
    assert found["A"]["max_age"] == 315360000 * 1000 * MS
    assert found["A > A"]["ack_wait"] == 5000 * MS
    assert found["KV_A"]["max_age"] == 3_600_000 * MS
