# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the runbooks about sites make of the results of modules."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._report.facts import sites
from ansible_collections.natsops.jetstream.plugins.module_utils._report.inputs import InputError
from ansible_collections.natsops.jetstream.plugins.module_utils._report.metrics import of_sites
from ansible_collections.natsops.jetstream.plugins.module_utils._report.verbs import (
    site_failback,
    site_failover,
    site_status,
    site_sync,
)

NAMES = {"account": "APP", "here": "B", "there": "A"}


def seen(stream: str, state: str, **more: Any) -> dict[str, Any]:
    """A stream as jetstream_site_info returns it."""
    own = {"stream": stream, "mirror": stream, "state": state, "proven": True, "reason": "", "last_seq": 9}
    return {**own, "lag_messages": 0, "lag_seconds": 0.0, **more}


def lag(forth: list[dict[str, Any]], back: list[dict[str, Any]] | None = None) -> dict[str, Any]:
    """What proven_lag finds."""
    look = {"streams": forth, "findings": [], "origin_silence": "", "origin_answers": True}
    return {**NAMES, "forth": look, **({"back": {"streams": back, "findings": []}} if back is not None else {})}


def promoted(**lost: Any) -> dict[str, Any]:
    """A stream as jetstream_site_failover returns it."""
    found = {"exact": True, "messages": 0, "ranges": [], "since": "", **lost}
    own = {"stream": "S", "origin": "S", "action": "promoted", "subjects": ["s.>"], "last_seq": 7}
    return {**own, "consumers": [], "again": 0, "lost": found}


def test_after_a_switch_the_lag_is_that_of_the_other_site() -> None:
    found = lag([seen("S", "promoted"), seen("T", "current")], [seen("S", "behind", lag_messages=3, lag_seconds=2.0)])
    assert [(one["stream"], one["site"], one["state"]) for one in site_status.mirrors(found)] == [
        ("S", "A", "behind"),
        ("T", "B", "current"),
    ]
    assert site_status.told(found) == "2 of 2 streams with a proven mirror: 3 messages behind, the oldest since 2.0 s."
    assert site_status.findings(found) == []


def test_a_promoted_stream_without_a_mirror_is_a_finding() -> None:
    (finding,) = site_status.findings(lag([seen("S", "promoted")]))
    assert (finding["id"], finding["severity"], finding["objects"]) == ("standby_missing", "warning", ["APP > S"])
    assert site_status.next_for([finding]) == ["ansible-playbook natsops.jetstream.site_failback"]


@pytest.mark.parametrize(
    ("lost", "entry"),
    [
        ({}, None),
        (
            {"messages": 3, "ranges": [[8, 9], [12, 12]]},
            (3, "only A has them: sequences 8 to 9, sequence 12"),
        ),
        (
            {"exact": False, "since": "2026-11-22T10:00:00Z", "ranges": [[8, 0]]},
            (None, "this may be missing: what A took after that, from sequence 8 on"),
        ),
        (
            {"exact": False, "messages": 2, "since": "2026-11-22T10:00:00Z"},
            (2, "this is the least number: A does not answer"),
        ),
        ({"exact": False, "since": ""}, (None, "this may be missing: messages of A, which could not be compared")),
        (
            {"exact": False, "messages": 2, "since": ""},
            (2, "this is the least number: the messages could not be compared"),
        ),
    ],
)
def test_what_is_lost_has_a_number_or_a_bound(lost: dict[str, Any], entry: tuple[Any, str] | None) -> None:
    # A killed run has promoted it, and the next one reports it as unchanged: the loss is the same.
    for action in ("promoted", "unchanged"):
        found = sites.losses(NAMES, {"streams": [{**promoted(**lost), "action": action}]})
        assert [(one["messages"], one["reason"]) for one in found] == ([entry] if entry else [])


def test_one_refused_stream_does_not_stop_the_others() -> None:
    refused = {**promoted(), "stream": "T", "action": "refused", "reason": "nothing is known about it"}
    preview = {"failed": True, "msg": "1 stream of 2 could not be promoted.", "other_site": {"name": "A"}}
    facts: dict[str, Any] = {**NAMES, "confirm": "A", "preview": {**preview, "streams": [promoted(), refused]}}
    decision = site_failover.decide(facts)
    assert ([one["object"] for one in decision["plan"]], decision["confirmed"]) == (["APP > S"], True)
    with pytest.raises(InputError, match="it must be 'A'"):
        site_failover.decide({**facts, "confirm": "B"})
    with pytest.raises(InputError, match="could not be promoted"):
        site_failover.decide({**facts, "preview": {**preview, "streams": [refused]}})


def test_positions_go_to_the_site_that_mirrors() -> None:
    own = {"reason": "", "consumers": 2, "behind": 0, "purged_up_to": 0}
    forth = [{"stream": name, "mirror": name, "action": "skipped", **own} for name in ("S", "T")]
    back = [{"stream": "S", "mirror": "S", "action": "written", **own}]
    decision = site_sync.decide({**NAMES, "forth": {"streams": forth}, "back": {"streams": back}})
    assert (decision["mirrors"], decision["returned"], decision["left"]) == (False, ["S"], ["T"])


def test_each_message_that_only_one_site_has_is_listed() -> None:
    time = "2026-11-22T10:00:00.5Z"
    message = {"sequence": 8, "subject": "s.x", "time": time, "size": 5, "here": False}
    stream = {"stream": "S", "successor": "S-b", "action": "rejoined", "common_seq": 7, "diverged_messages": 1}
    preview = {"streams": [{**stream, "diverged": [message]}], "diverged_messages": 1}
    decision = site_failback.decide({**NAMES, "confirm": "", "switch": True, "preview": preview})
    assert [(one["step"], one["object"]) for one in decision["plan"]] == [
        ("rejoin", "APP > S"),
        ("save", "APP > S 8"),
        ("switch", "APP > S"),
    ]
    assert decision["streams"] == ["S-b"]
    assert decision["evidence"] == ["Only on A: APP > S 8: s.x, 2026-11-22 10:00:00 UTC, 5 B"]


def test_metrics_have_no_lag_that_is_not_proven() -> None:
    rows = [
        {"account": "APP", **seen("S", "behind", lag_messages=3, lag_seconds=2.0)},
        {"account": "APP", **seen("T", "silent", proven=False, lag_messages=None, lag_seconds=None)},
    ]
    report = {"finished_at": "1970-01-01T00:01:40Z", "details": {"site": "B"}, "streams": rows}
    found = {(one.name, one.labels["stream"]): one.value for one in of_sites(report)}
    assert found == {
        ("site_mirror_proven", "S"): 1.0,
        ("site_recovery_point_timestamp_seconds", "S"): 98.0,
        ("site_missing_messages", "S"): 3.0,
        ("site_mirror_proven", "T"): 0.0,
    }
