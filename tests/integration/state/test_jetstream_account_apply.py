# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""jetstream_account_apply: everything in order, nothing if a part is impossible, and the rest after a kill."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

import pytest

from chaos.driver import kill_at
from integration.expect import publish, run_here
from integration.state import accounts
from servers import Server, oracle

pytestmark = pytest.mark.lines


def apply(server: Server, declared: dict[str, Any], check: bool = False, **options: Any) -> dict[str, Any]:
    return run_here(
        "jetstream_account_apply", {**server.connection("app"), "declared": declared, **options}, check=check
    )


def streams(*entries: dict[str, Any], **more: Any) -> dict[str, Any]:
    return {"streams": list(entries), **more}


def test_origins_come_first_and_subjects_move(empty: Server) -> None:
    first = streams(
        {"name": "A", "mirror": {"name": "C"}},
        {"name": "B", "sources": [{"name": "C"}], "subjects": ["b", "x.>"], "consumers": [{"name": "c"}]},
        {"name": "C", "subjects": ["c.>"]},
    )
    done = apply(empty, first)
    assert [one["object"] for one in done["steps"]] == ["stream C", "stream A", "stream B", "consumer B > c"]
    assert {one["status"] for one in done["steps"]} == {"done"}
    # A subject moves from one stream to another: the first has to give it up before.
    second = streams({"name": "B", "subjects": ["b"]}, {"name": "A0", "subjects": ["x.1"]})
    done = apply(empty, second)
    assert [(one["action"], one["object"]) for one in done["steps"]] == [
        ("update", "stream B"),
        ("create", "stream A0"),
    ]
    assert done["steps"][0]["declared"] == {"subjects": ["b"]}
    assert re.search(r"Undeclared.*: A, C", done["msg"])
    swapped = apply(empty, streams({"name": "B", "subjects": ["x.1"]}, {"name": "A0", "subjects": ["b"]}))
    assert swapped["error"] == "subject_overlap", swapped["msg"]


def test_one_impossible_part_stops_everything(empty: Server) -> None:
    apply(empty, streams({"name": "OLD"}))
    before = accounts.configurations(empty)
    for check in (True, False):
        seen = apply(
            empty,
            streams(
                {"name": "A-NEW", "subjects": ["new.>"]},
                {"name": "OLD", "storage": "memory"},
                {"name": "Z", "subjects": ["new.1"]},
                {"name": "Q", "retention": "workqueue", "consumers": [{"name": "a"}, {"name": "b"}]},
            ),
            check=check,
        )
        assert (seen["failed"], seen["changed"]) == (True, False), seen["msg"]
        for part in ("stream OLD: storage", "new.1", "consumer Q > b"):
            assert part in seen["msg"], seen["msg"]
        assert accounts.configurations(empty) == before


def test_a_stream_is_created_again_and_then_its_consumers_change(empty: Server, tmp_path: Path) -> None:
    apply(empty, streams({"name": "A", "subjects": ["a.>"], "consumers": [{"name": "x", "ack_wait": "10s"}]}))
    for _number in range(5):
        publish(empty, "a.1")
    consumers = [{"name": "new", "filter_subjects": ["a.2"]}, {"name": "x", "ack_wait": 20, "filter_subjects": ["a.1"]}]
    wanted = streams({"name": "A", "retention": "workqueue", "consumers": consumers})
    assert apply(empty, wanted)["error"] == "update_impossible"
    done = apply(empty, wanted, recreate="backup", backup_path=str(tmp_path / "kept"))
    actions = [(one["action"], one["object"]) for one in done["steps"]]
    # The old consumer takes all messages until it has its filter.
    assert actions == [("recreate", "stream A"), ("update", "consumer A > x"), ("create", "consumer A > new")], done[
        "msg"
    ]
    assert Path(done["steps"][0]["backup"]).is_relative_to(tmp_path)
    found = oracle.stream_info(empty, "A")
    assert (found["config"]["retention"], found["state"]["messages"]) == ("workqueue", 5)
    assert oracle.consumers(empty, "A")["x"]["config"]["ack_wait"] == 20 * 10**9
    assert apply(empty, wanted)["changed"] is False


def test_prune_needs_the_name_and_the_number(empty: Server) -> None:
    apply(
        empty,
        streams({"name": "KEPT", "consumers": [{"name": "old"}]}, {"name": "X", "subjects": ["x"]}, {"name": "Y"}),
    )
    oracle.ask(empty, "STREAM.CREATE.COPY", {"name": "COPY", "mirror": {"name": "Y"}})
    # The new stream takes the subject of one that goes.
    wanted = streams({"name": "KEPT", "consumers": []}, {"name": "NEW", "subjects": ["x"]})
    assert apply(empty, wanted)["error"] == "subject_overlap"
    planned = apply(empty, wanted, check=True, prune=True)
    assert (planned["error"], len(planned["steps"])) == ("prune_not_confirmed", 5)
    assert (planned["confirm"], planned["not_declared"]) == ("APP 4", ["COPY", "KEPT > old", "X", "Y"])
    for confirm in (None, "APP 3", "OTHER 4", "4"):
        refused = apply(empty, wanted, prune=True, prune_confirm=confirm)
        assert refused["error"] == "prune_not_confirmed"
        assert re.search(r"prune_confirm.*'APP 4'", refused["msg"])
    assert len(oracle.stream_names(empty)) == 4
    done = apply(empty, wanted, prune=True, prune_confirm="APP 4")
    order = [one["stream"] for one in done["steps"] if one["action"] != "none"]
    assert order == ["X", "KEPT", "NEW", "COPY", "Y"], done["msg"]
    assert oracle.stream_names(empty) == ["KEPT", "NEW"]
    assert oracle.consumers(empty, "KEPT") == {}


def test_an_origin_that_is_needed_is_not_pruned(empty: Server) -> None:
    apply(empty, streams({"name": "ORIGIN"}, {"name": "COPY", "mirror": {"name": "ORIGIN"}}))
    seen = apply(empty, streams({"name": "COPY"}), prune=True, prune_confirm="APP 1")
    assert seen["error"] == "stream_in_use"
    assert re.search(r"stream ORIGIN.*COPY", seen["msg"])


def test_a_killed_run_is_continued(empty: Server) -> None:
    names = [f"S{number:03}" for number in range(150)]
    declared = streams(*({"name": name, "consumers": [{"name": "c"}]} for name in names))
    options = {**empty.connection("app"), "declared": declared}
    kill_at("account_apply", options, "STREAM.CREATE.answer#20")
    there = len(oracle.stream_names(empty))
    assert 0 < there < len(names)
    assert apply(empty, declared)["changed"]
    assert oracle.stream_names(empty) == names
    assert apply(empty, declared)["changed"] is False


@pytest.mark.parametrize("kind", ["kv_buckets", "object_buckets"])
def test_buckets_speak_of_buckets(empty: Server, kind: str) -> None:
    apply(empty, {kind: [{"bucket": "a", "ttl": "1h"}]})
    done = apply(empty, {kind: [{"bucket": "a", "ttl": "2h"}]})
    assert (done["steps"][0]["there"], done["steps"][0]["declared"]) == ({"ttl": "1h"}, {"ttl": "2h"})
    refused = apply(empty, {kind: [{"bucket": "a", "storage": "memory"}]})
    assert "bucket a: storage" in refused["msg"]
