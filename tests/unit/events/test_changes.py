# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What becomes an event: findings that last, messages that are wanted, and text that is no template."""

from __future__ import annotations

import json
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._base.times import parse_ns
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.errors import OptionsError
from ansible_collections.natsops.jetstream.plugins.plugin_utils import advisories, events, watch

DEAD = {"id": "member_dead", "severity": "critical", "objects": ["n3"], "detail": "silent", "remedy": "start it"}
EDGE = {"id": "stream_quorum_at_edge", "severity": "warning", "objects": ["APP > A"], "detail": "", "remedy": ""}


def told(found: list[dict[str, Any]]) -> list[tuple[str, str, list[str]]]:
    return [(one["finding"], one["change"], one["objects"]) for one in found]


def test_only_what_lasts_is_an_event() -> None:
    changes = watch.Changes(4.0)
    assert changes.update([DEAD], 0) == []
    assert changes.update([], 3) == []  # it was there for 3 seconds
    assert changes.update([DEAD], 5) == []
    assert told(changes.update([DEAD], 9)) == [("member_dead", "appeared", ["n3"])]
    assert changes.update([DEAD], 60) == []
    assert changes.update([], 65) == []
    assert changes.update([DEAD], 67) == []  # it was away for 2 seconds
    assert changes.update([], 70) == []
    assert told(changes.update([], 74)) == [("member_dead", "gone", ["n3"])]
    assert changes.update([], 90) == []


def test_one_event_for_all_objects_and_one_when_it_gets_worse() -> None:
    changes = watch.Changes(0.0)
    second = {**EDGE, "objects": ["APP > B"]}
    assert told(changes.update([EDGE, second], 0)) == [("stream_quorum_at_edge", "appeared", ["APP > A", "APP > B"])]
    assert changes.update([EDGE], 1) == []  # better is no event
    (worse,) = changes.update([EDGE, {**EDGE, "objects": ["APP > C"]}], 2)
    assert (worse["change"], worse["new"], worse["count"]) == ("worse", ["APP > C"], 2)
    (graver,) = changes.update([{**EDGE, "severity": "critical"}], 3)
    assert (graver["change"], graver["severity"]) == ("worse", "critical")


def test_old_and_missing_backups_are_found(tmp_path: Path) -> None:
    for account, streams in (("APP", {"NEW": "2026-11-22T03:00:00Z", "OLD": "2026-11-20T02:00:00Z"}), ("EMPTY", None)):
        place = tmp_path / account / "20261122T020000Z"
        place.mkdir(parents=True)
        (tmp_path / account / "latest").symlink_to(place.name)
        if streams:
            about = {"set": 1, "account": account, "finished_at": "2026-11-22T02:00:01Z", "complete": True}
            members = {
                name: {"status": "current", "digest": "0" * 64, "current_at": at} for name, at in streams.items()
            }
            place.with_suffix(".json").write_text(json.dumps({**about, "streams": members}))
    now = parse_ns("2026-11-22T04:00:00Z") / 1e9
    found = {one["id"]: one["objects"] for one in watch.old_backups([str(tmp_path)], 86400, now)}
    assert found == {"backup_old": ["APP > OLD"], "backup_missing": ["EMPTY"]}
    assert watch.old_backups([str(tmp_path / "APP")], 10 * 86400, now) == []


def wanted(**params: Any) -> tuple[advisories.Wanted, list[float]]:
    now = [0.0]
    defaults = {name: option.get("default") for name, option in advisories.SPEC.argument_spec.items()}
    return advisories.Wanted({**defaults, **params}, clock=lambda: now[0]), now


def test_messages_are_filtered_and_repetitions_counted() -> None:
    chosen, now = wanted(events=["stream_*"], streams=["ORD*"], repeat_after=10.0)
    subject = "$JS.EVENT.ADVISORY.STREAM.QUORUM_LOST."

    def take(name: str, ident: str) -> Any:
        payload = f'{{"type": "x", "id": "{ident}", "stream": "{name}"}}'.encode()
        return chosen.take(advisories.make_event(subject + name, payload))

    assert take("ORDERS", "1")["kind"] == "stream_quorum_lost"
    assert take("OTHER", "2") is None
    assert take("ORDERS", "3") is None
    now[0] = 11.0
    assert take("ORDERS", "1") is None  # the same message again
    assert take("ORDERS", "4")["repeated"] == 1
    assert chosen.take(advisories.make_event("$SYS.SERVER.X.SHUTDOWN", b"{}")) is None


@pytest.mark.parametrize("payload", [b"", b"{", b"[1]", b'{"replicas": 3, "leader": [1]}', b"\xff" * 9, b"[" * 99999])
def test_odd_messages_are_events_without_data(payload: bytes) -> None:
    event = advisories.make_event("$JS.EVENT.ADVISORY.STREAM.LEADER_ELECTED.S", payload)
    assert (event["kind"], event["stream"]) == ("stream_leader_elected", "S")


def test_a_name_is_never_a_template() -> None:
    event = advisories.make_event(
        "$JS.EVENT.ADVISORY.STREAM.CREATED.{{lookup('pipe','id')}}", b'{"x": "{%raw%}\\u001b"}'
    )
    assert event["stream"] == "{ {lookup('pipe','id')}}"
    assert event["data"] == {"x": "{ %raw%}\\x1b"}


def test_a_wrong_argument_is_named() -> None:
    with pytest.raises(OptionsError, match=r"advisories:.* strems"):
        events.read_arguments("advisories", {"strems": ["A"], "eda_feedback_queue": 1}, advisories.SPEC)
    with pytest.raises(OptionsError, match=r"connection.*dictionary"):
        events.read_arguments("advisories", {"connection": "nats://x"}, advisories.SPEC)


@pytest.mark.parametrize(("reason", "kind"), [("Client Closed", None), ("Slow Consumer", "client_error")])
def test_a_client_that_ends_by_itself_is_no_event(reason: str, kind: str | None) -> None:
    event = advisories.make_event("$SYS.ACCOUNT.APP.DISCONNECT", json.dumps({"reason": reason}).encode())
    assert event.get("kind") == kind
