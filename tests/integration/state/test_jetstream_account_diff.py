# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""jetstream_account_diff: a declared account against a live one, and against a backup without a server."""

from __future__ import annotations

import re
import sys
from pathlib import Path
from typing import Any
from unittest import mock

import pytest

from integration.expect import run_here
from servers import Server, oracle

pytestmark = pytest.mark.lines

DECLARED = """
streams:
  - name: ORDERS
    subjects: [orders.>]
    max_age: 1h
    metadata: {on call: yes, since: 2026-01-01, at: 12:30}
    consumers:
      - name: billing
  - name: EVENTS
"""


def diff(server: Server, path: Path, **options: Any) -> dict[str, Any]:
    return run_here("jetstream_account_diff", {**server.connection("app"), "path": str(path), **options})


def create(server: Server, name: str, **config: Any) -> None:
    oracle.ask(server, f"STREAM.CREATE.{name}", {"name": name, **config})


@pytest.fixture
def file(tmp_path: Path) -> Path:
    path = tmp_path / "app.yml"
    path.write_text(DECLARED, encoding="utf-8")
    return path


def test_what_is_missing_extra_and_drifted(empty: Server, file: Path) -> None:
    metadata = {"on call": "yes", "since": "2026-01-01", "at": "12:30"}
    create(empty, "ORDERS", subjects=["orders.>"], max_age=60 * 10**9, max_msgs=5, metadata=metadata)
    create(empty, "OLD")
    seen = diff(empty, file)
    assert [(one["kind"], one["object"]) for one in seen["differences"]] == [
        ("missing", "stream EVENTS"),
        ("extra", "stream OLD"),
        ("drifted", "stream ORDERS"),
        ("missing", "consumer ORDERS > billing"),
    ]
    # A field that is not declared may have any value.
    assert (seen["differences"][2]["there"], seen["differences"][2]["declared"]) == (
        {"max_age": "1m"},
        {"max_age": "1h"},
    )
    assert seen["summary"] == {"missing": 2, "extra": 1, "drifted": 1}
    assert (seen["changed"], seen["as_declared"]) == (False, False)
    assert diff(empty, file, exclude=["EVENTS", "OLD"], fail_on=["extra"])["summary"]["drifted"] == 1
    failed = diff(empty, file, fail_on=["extra"])
    assert (failed["error"], len(failed["differences"])) == ("not_as_declared", 4)


def test_a_backup_needs_no_server(empty: Server, file: Path, tmp_path: Path) -> None:
    create(empty, "ORDERS", subjects=["orders.>"], max_age=3600 * 10**9)
    config = {"durable_name": "billing", "ack_policy": "explicit", "max_deliver": 3}
    oracle.ask(empty, "CONSUMER.DURABLE.CREATE.ORDERS.billing", {"stream_name": "ORDERS", "config": config})
    backup = {**empty.connection("app"), "path": str(tmp_path / "APP"), "sets": True}
    assert run_here("jetstream_account_backup", backup)["changed"]
    for place in (tmp_path / "APP", tmp_path / "APP" / "latest"):
        options = {"servers": ["nats://127.0.0.1:1"], "path": str(file), "backup": str(place)}
        seen = run_here("jetstream_account_diff", options)
        assert [one["object"] for one in seen["differences"]] == ["stream EVENTS", "stream ORDERS"], seen["msg"]
        assert seen["differences"][1]["declared"] == {
            "metadata": {"on call": "yes", "since": "2026-01-01", "at": "12:30"}
        }
    one = str(tmp_path / "APP" / "latest" / "ORDERS")
    assert diff(empty, file, backup=one)["error"] == "path_not_backup"


@pytest.mark.parametrize(
    ("text", "sentence"),
    [
        ("streams: [{name: A, max_mgs: 5}]", "stream A: .*'max_mgs'.*max_msgs"),
        ("streams:\n  - name: A\n    max_msgs: 5\n    max_msgs: 6", "line 4: Duplicate.*max_msgs"),
        ("streams: [", "line 1: Invalid YAML"),
        ("streams: !vault x", "line 1: .*!vault"),
        ("", "streams, kv_buckets, object_buckets"),
    ],
)
def test_a_mistake_in_the_file(server: Server, tmp_path: Path, text: str, sentence: str) -> None:
    path = tmp_path / "app.yml"
    path.write_text(text, encoding="utf-8")
    seen = diff(server, path)
    assert seen["error"] == "invalid_options"
    assert str(path) in seen["msg"]
    assert re.search(sentence, seen["msg"])


def test_a_host_without_a_yaml_library(empty: Server, file: Path) -> None:
    with mock.patch.dict(sys.modules, {"yaml": None}):
        seen = diff(empty, file)
        assert (seen["error"], "PyYAML" in seen["msg"]) == ("missing_library", True)
        options = {**empty.connection("app"), "declared": {"streams": []}}
        assert run_here("jetstream_account_diff", options)["as_declared"]
        assert run_here("jetstream_account_export", {**empty.connection("app"), "path": str(file)})["changed"]
