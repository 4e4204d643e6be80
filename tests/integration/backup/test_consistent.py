# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""consistent: a restored account has whatever was stored before an acknowledgement that it counts."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any, NamedTuple

import pytest

from integration import pipeline
from integration.pipeline import Pipeline, Stage, stage
from integration.rounds import backup_account, create_streams, delete_all, info, restore_account, warnings
from servers import Server
from servers.fixtures import MakeServer
from servers.oracle import Cli
from servers.server import Endpoint

QUEUE, INTEREST = {"retention": "workqueue"}, {"retention": "interest"}
BUCKET = {"subjects": ["$KV.R.>"], "max_msgs_per_subject": 1, "allow_direct": True, "discard": "new"}


class Shape(NamedTuple):
    """An application. Results are in streams whose names come first, so a plain backup takes them too early."""

    streams: dict[str, dict[str, Any]]
    feeds: list[str]
    stages: list[Stage]


SHAPES = {
    "chain": Shape({"A": {}, "N": {}, "Z": {}}, ["Z.job"], [stage("Z", "N"), stage("N", "A")]),
    "cycle": Shape({"A": {}, "Z": {}}, ["Z.job"], [stage("Z", "A"), Stage("A", "A.job", "Z.result")]),
    "own stream": Shape({"Z": {}}, ["Z.job"], [Stage("Z", "Z.job", "Z.result")]),
    "bucket": Shape({"KV_R": BUCKET, "Z": {}}, ["Z.job"], [Stage("Z", "Z.job", "$KV.R.last")]),
    "small limit": Shape({"A": {}, "Z": {"max_msgs": 15}}, ["Z.job"], [stage("Z", "A")]),
    "from a queue": Shape({"A": {}, "Z": QUEUE}, ["Z.job"], [stage("Z", "A")]),
    "from interest": Shape({"A": {}, "Z": INTEREST}, ["Z.job"], [stage("Z", "A")]),
    "through a queue": Shape({"A": {}, "B": QUEUE, "Z": {}}, ["Z.job"], [stage("Z", "B"), stage("B", "A")]),
    "queue to queue": Shape({"A": QUEUE, "Z": QUEUE}, ["Z.job"], [stage("Z", "A")]),
    "own queue": Shape({"A": {}, "Z": QUEUE}, ["Z.job"], [Stage("Z", "Z.job", "Z.two"), Stage("Z", "Z.two", "A.job")]),
    "source": Shape({"A": {}, "Y": {}, "Z": {"sources": [{"name": "Y"}]}}, ["Y.job"], [Stage("Z", "Y.job", "A.job")]),
    "mirror": Shape({"A": {}, "Y": {}, "Z": {"mirror": {"name": "Y"}}}, ["Y.job"], [Stage("Z", "Y.job", "A.job")]),
}
QUICK = ("chain", "through a queue")


@pytest.fixture(name="server")
def own_server(make_server: MakeServer) -> Server:
    return make_server()


def start(endpoint: Endpoint, shape: Shape, **each: Any) -> Pipeline:
    pipeline.create(endpoint, shape.streams, shape.stages, **each)
    create_streams(endpoint, (f"M{number}" for number in range(8)))
    return Pipeline(endpoint, shape.feeds, shape.stages)


def lost_by_module(endpoint: Endpoint, work: Pipeline, path: Path | str, **options: Any) -> list[str]:
    delete_all(endpoint)
    restore_account(endpoint, path, **options)
    return work.lost(endpoint)


def lost_by_command_line(endpoint: Endpoint, work: Pipeline, path: Path, cli: Cli) -> list[str]:
    delete_all(endpoint)
    cli.run(endpoint, "account", "restore", path.resolve())
    return work.lost(endpoint)


def test_a_plain_backup_loses_work(server: Server, tmp_path: Path, nats_cli: Cli) -> None:
    with start(server, SHAPES["chain"]) as work:
        work.wait()
        result = backup_account(server, tmp_path / "APP", parallel=1)
    assert result["consistent"] is False
    assert lost_by_module(server, work, tmp_path / "APP")
    assert lost_by_command_line(server, work, tmp_path / "APP", nats_cli)


def no_work_is_lost(endpoint: Endpoint, path: Path, cli: Cli, shape: Shape, **each: Any) -> None:
    with start(endpoint, shape, **each) as work:
        work.wait()
        result = backup_account(endpoint, path, sets=True, consistent=True, parallel=1)
    assert lost_by_module(endpoint, work, path, set="latest") == []
    assert lost_by_command_line(endpoint, work, path / "latest", cli) == []
    assert (result["consistent"], result["with_increments"], warnings(result)) == (True, [], [])
    assert json.loads((path / f"{result['set']}.json").read_text())["consistent"] is True
    checked = info(path, "full")
    assert (checked["valid"], checked["sets"][-1]["consistent"]) == (True, True)


@pytest.mark.parametrize(
    "shape", [pytest.param(name, marks=() if name in QUICK else pytest.mark.slow) for name in SHAPES]
)
def test_no_work_is_lost(server: Server, tmp_path: Path, nats_cli: Cli, shape: str) -> None:
    no_work_is_lost(server, tmp_path / "APP", nats_cli, SHAPES[shape])
