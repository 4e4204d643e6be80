# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a fence changes and gives back, how a mirror becomes a stream, in which order, and what is called lost."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.fence import (
    FENCED,
    fenced_config,
    takes_messages,
    unfenced_config,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.model import StreamState
from ansible_collections.natsops.jetstream.plugins.module_utils._sites.content import surplus
from ansible_collections.natsops.jetstream.plugins.module_utils._sites.promotion import plan
from ansible_collections.natsops.jetstream.plugins.module_utils._sites.promotion.consumers import start_of
from ansible_collections.natsops.jetstream.plugins.module_utils._sites.promotion.plan import (
    Lost,
    lost_at_least,
    lost_exactly,
    promoted_config,
    promotion_order,
    why_kept,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._sites.records import CarriedConsumer, Origin
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.ranges import Ranges

AT = "2026-11-27T10:00:00Z"
MIRROR = {"name": "S", "mirror": {"name": "S", "external": {"api": "$JS.A.API"}}, "mirror_direct": True, "max_msgs": 9}


@pytest.mark.parametrize(
    "config",
    [
        {"name": "S", "subjects": ["s.>", "t"], "metadata": {"owner": "me"}},
        {"name": "S", "sources": [{"name": "T"}]},
        {"name": "S", "subjects": ["s"], "sources": [{"name": "T", "opt_start_seq": 7}], "max_msgs": 5},
    ],
)
def test_a_fence_is_lifted_without_a_trace(config: dict[str, Any]) -> None:
    fenced = fenced_config(config)
    assert takes_messages(config)
    assert not takes_messages(fenced)
    assert fenced["subjects"] == ["$NATSOPS.FENCED.S"]
    assert "sources" not in fenced
    assert fenced_config(fenced) == fenced
    assert unfenced_config(fenced) == config


def test_what_takes_no_messages_needs_no_fence() -> None:
    for config in (MIRROR, {"name": "S", "subjects": ["s"], "sealed": True}):
        assert not takes_messages(config)
        assert fenced_config(config) == config


@pytest.mark.parametrize("note", ["", "[]", "{", '{"subjects": "s"}', "null"])
def test_a_damaged_note_of_a_fence_changes_nothing(note: str) -> None:
    config = {"name": "S", "subjects": ["$NATSOPS.FENCED.S"], "metadata": {FENCED: note}}
    assert unfenced_config(config) == config


def test_a_promoted_mirror_takes_subjects_and_keeps_its_limits() -> None:
    origin = {
        "name": "O",
        "subjects": ["s.>"],
        "max_msgs": 3,
        "republish": {"src": "s", "dest": "r"},
        "storage": "memory",
    }
    assert promoted_config(MIRROR, {}, origin, interest=True) == {
        "name": "S",
        "subjects": ["s.>"],
        "max_msgs": 9,
        "republish": {"src": "s", "dest": "r"},
    }


@pytest.mark.parametrize(
    ("here", "there", "consumers", "now"),
    [
        ("limits", "interest", True, "interest"),
        ("limits", "interest", False, "limits"),  # without consumers, interest retention would delete everything
        ("limits", "workqueue", True, "limits"),  # no update can make it a work queue
        ("workqueue", "workqueue", True, "workqueue"),
    ],
)
def test_retention_changes_only_where_it_deletes_nothing(here: str, there: str, consumers: bool, now: str) -> None:
    found = promoted_config({**MIRROR, "retention": here}, {}, {"retention": there}, interest=consumers)
    assert found["retention"] == now


def test_a_limit_comes_back_and_deletes_nothing() -> None:
    mirror = {"name": "S", "mirror": {"name": "S"}, "max_msgs": -1}
    for stored, limit in ((3, 3), (4, 4)):
        assert promoted_config(mirror, {"messages": stored}, {"max_msgs": 3}, interest=True)["max_msgs"] == limit


def test_the_duplicate_window_fits_into_the_age() -> None:
    found = promoted_config({**MIRROR, "max_age": 5}, {}, {"duplicate_window": 9, "max_age": 4}, interest=True)
    assert found["duplicate_window"] == 5


@pytest.mark.parametrize(("name", "unlimited"), [("max_age", 0), ("max_msgs_per_subject", -1)])
def test_a_limit_follows_the_origin_only_if_that_deletes_nothing(name: str, unlimited: int) -> None:
    found = [promoted_config({**MIRROR, name: 5}, {}, {name: one}, interest=True)[name] for one in (unlimited, 9, 2)]
    assert found == [unlimited, 9, 5]


def origin(name: str, *sources: str) -> Origin:
    """An origin that sources from others of its account."""
    return Origin(name, "A", AT, {"name": name, "sources": [{"name": one} for one in sources]}, 1, 1, AT)


def test_sources_are_promoted_first() -> None:
    origins = {"B-b": origin("B", "A"), "A-b": origin("A"), "C-b": origin("C", "B", "elsewhere")}
    assert promotion_order(origins) == [["A-b"], ["B-b"], ["C-b"]]
    assert promotion_order({"A": origin("A", "B"), "B": origin("B", "A")}) == [["A", "B"]]


def test_a_fence_does_not_change_the_order() -> None:
    fenced = Origin("A", "A", AT, fenced_config(origin("A", "B").config), 1, 1, AT)
    assert promotion_order({"A": fenced, "B": origin("B")}) == [["B"], ["A"]]


def test_exactly_the_missing_messages_are_lost() -> None:
    here, there = Ranges([(5, 10), (12, 20)]), Ranges([(1, 24), (27, 27)])
    assert lost_exactly(here, there) == Lost(True, 6, ((11, 11), (21, 24), (27, 27)))
    assert lost_exactly(here=there, there=here) == Lost(True)
    assert lost_exactly(Ranges(), there).messages == 25
    assert lost_exactly(here, there, expires=False).messages == 10


@pytest.mark.parametrize(
    ("here", "first_there", "limits", "end"),
    [
        ((1, 20, 20), 11, {"max_msgs": 10}, 10),
        ((1, 20, 20), 3, {"max_msgs": 10}, 2),  # the origin still has 3, since others were deleted one by one
        ((1, 20, 20), 21, {"max_msgs": 10}, 10),  # somebody purged the origin
        ((1, 20, 20), 11, {"max_msgs": -1}, 0),
        ((1, 20, 20), 11, {"max_bytes": 1000}, 10),
        ((1, 20, 20), 11, {"max_bytes": 2000}, 0),
        ((11, 20, 10), 11, {"max_msgs": 9}, 0),
        ((1, 0, 0), 1, {"max_msgs": 9}, 0),
    ],
)
def test_only_what_the_limits_deleted_at_the_origin_is_surplus(
    here: tuple[int, int, int], first_there: int, limits: dict[str, int], end: int
) -> None:
    first, last, messages = here
    state = {"first_seq": first, "last_seq": last, "messages": messages, "bytes": messages * 100}
    assert surplus(StreamState(state), first_there, limits) == end


def test_a_silent_origin_gives_a_bound() -> None:
    assert lost_at_least(20, 5, 3, AT) == Lost(False, 5, ((21, 0),), AT)
    assert lost_at_least(20, 0, 3, AT).messages == 3
    assert lost_at_least(20, -10, 0, AT).messages == 0


def test_a_mirror_of_a_mirror_is_kept() -> None:
    assert "of M" in why_kept({"mirror": {"name": "M"}})
    assert why_kept({"subjects": ["s"]}) == ""


@pytest.mark.parametrize(
    ("floor", "last", "config", "start"),
    [
        (7, 20, {"deliver_policy": "last"}, 8),
        (25, 20, {}, 21),  # acknowledged messages that never came here: new ones get their sequences
        (0, 20, {"deliver_policy": "by_start_sequence", "opt_start_seq": 5}, 5),
        (0, 20, {"deliver_policy": "by_start_sequence", "opt_start_seq": 50}, 21),
        (0, 0, {}, 1),
    ],
)
def test_a_consumer_never_skips_a_message(floor: int, last: int, config: dict[str, Any], start: int) -> None:
    assert start_of(CarriedConsumer("c", config, floor, floor), last) == start


def test_a_consumer_without_a_floor_starts_behind_what_it_delivered() -> None:
    """Before 2.14, a new consumer shows where it starts only in what it has delivered."""
    assert start_of(CarriedConsumer("c", {"deliver_policy": "last"}, 119, 0), 120) == 120
    assert start_of(CarriedConsumer("c", {"deliver_policy": "last"}, 120, 0, pending=1), 120) == 1


def test_after_the_sites_parted_the_same_sequence_is_another_message() -> None:
    assert plan.lost_exactly(Ranges(((1, 10),)), Ranges(((1, 9),)), parted=8).ranges == ((8, 9),)


@pytest.mark.parametrize(("retention", "fixed"), [("workqueue", {"retention": "workqueue"}), ("interest", {})])
def test_only_a_restore_makes_a_work_queue_of_a_mirror(retention: str, fixed: dict[str, str]) -> None:
    assert plan.fixed_at_creation({"name": "S"}, {"name": "S", "retention": retention}) == fixed
