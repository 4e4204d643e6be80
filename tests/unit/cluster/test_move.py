# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The steps by which streams leave a server that cannot be evacuated."""

from __future__ import annotations

import dataclasses

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.changes.evacuation import (
    Marks,
    by_account,
    next_steps,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.picture.model import Stream
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.quorum import Group
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.replicas import peer_id

from unit.cluster import pictures as make
from unit.mentions import Mentions

FOUR = make.NAMES[:4]
ALIVE = frozenset(FOUR)
N2 = peer_id("n2")


def on(wanted: int, *names: str, last: int = 10) -> Group:
    return make.group(wanted, *names, alive=ALIVE, last=last)


def steps(*streams: Stream, everything: bool = True, marks: Marks | None = None) -> list[tuple[str, str]]:
    picture = make.picture(FOUR, ALIVE, streams)
    found = next_steps(picture, {N2}, marks or Marks(), everything=everything)
    return [(step.do, step.item.label) for step in found]


def test_the_only_copy_gets_a_second_one_before_the_first_is_given_up() -> None:
    assert steps(make.stream("S", on(1, "n2"))) == [("raise", "APP > S")]
    # Led by the server that is emptied; then by the other one.
    assert steps(make.stream("S", on(2, "n2", "n3"), declared=1)) == [("step_down", "APP > S")]
    assert steps(make.stream("S", on(2, "n3", "n2"), declared=1)) == [("lower", "APP > S")]
    assert steps(make.stream("S", on(1, "n3"))) == []


def test_a_copy_counts_when_it_has_what_the_leader_had() -> None:
    group = on(2, "n3", "n2")
    behind = make.with_replica(group, "n2", last_seq=7)
    marks = Marks()
    assert steps(make.stream("S", behind, declared=1), marks=marks) == [("wait", "APP > S")]
    assert steps(make.stream("S", group, declared=1), marks=marks) == [("lower", "APP > S")]
    assert steps(make.stream("S", make.with_replica(group, "n2", present=False), declared=1)) == [("wait", "APP > S")]
    headless = dataclasses.replace(group, leader="")
    assert steps(make.stream("S", headless, declared=1)) == [("wait", "APP > S")]


def test_replicated_streams_leave_last_or_stay() -> None:
    three = on(3, "n1", "n2", "n3")
    lone = make.stream("S", three, on(1, "n2"))
    assert steps(lone) == steps(lone, everything=False) == [("raise", "APP > S > c0")]
    assert steps(make.stream("S", three, three)) == [("move", "APP > S")]
    assert steps(make.stream("S", three, three), everything=False) == []
    assert steps(make.stream("S", on(3, "n1", "n2", "n3", "n4"))) == [("wait", "APP > S")]


def test_a_consumer_that_follows_its_stream_keeps_its_configuration() -> None:
    assert steps(make.stream("S", on(2, "n3", "n2"), on(2, "n2"), declared=1)) == [("wait", "APP > S > c0")]


def test_few_streams_are_copied_at_a_time() -> None:
    many = [make.stream(f"S{number:02}", on(1, "n2")) for number in range(20)]
    assert len(steps(*many)) == 8
    begun = [dataclasses.replace(one, group=on(2, "n2"), declared=1) for one in many[:5]]
    found = steps(*begun, *many[5:])
    assert [do for do, _label in found].count("raise") == 3
    assert [do for do, _label in found].count("wait") == 5


def test_whose_credentials_it_takes() -> None:
    three = on(3, "n1", "n2", "n3")
    assert by_account(make.picture(FOUR, ALIVE, (make.stream("S", three),)), {N2}) == frozenset()
    assert by_account(make.picture(FOUR, ALIVE, (make.stream("S", three, on(1, "n2")),)), {N2}) == {"APP"}
    left = make.stream("S", on(2, "n1", "n3"), declared=1)
    assert by_account(make.picture(FOUR, ALIVE, (left,)), {N2}) == {"APP"}


@pytest.mark.parametrize(
    ("group", "step"),
    [
        (on(2, "n2"), "wait"),
        (on(2, "n2", "n3"), "step_down"),
        (on(2, "n3", "n2"), "lower"),
    ],
)
def test_a_consumer_gives_up_its_first_copy_when_another_one_leads(group: Group, step: str) -> None:
    stream = make.stream("S", on(3, "n1", "n2", "n3"), group)
    raised = dataclasses.replace(stream, consumers=(dataclasses.replace(stream.consumers[0], declared=1),))
    assert steps(raised) == [(step, "APP > S > c0")]


def test_a_stream_keeps_its_first_copy_until_its_consumers_have_a_second_one() -> None:
    assert steps(make.stream("S", on(2, "n3", "n2"), on(2, "n3"), declared=1)) == [("wait", "APP > S > c0")]


def test_moves_in_progress_come_before_new_ones():
    new = [make.stream(f"S{number}", on(1, "n2")) for number in range(8)]
    assert steps(*new, make.stream("Z", on(2, "n3", "n2"), declared=1))[0] == ("lower", "APP > Z")


@pytest.mark.parametrize(
    ("fields", "reason"), [({"present": False}, Mentions("n3")), ({"last_seq": 7}, Mentions("n3", "7 of 10"))]
)
def test_a_wait_names_the_lagging_replica(fields, reason):
    group = make.with_replica(on(2, "n2", "n3"), "n3", **fields)
    picture = make.picture(FOUR, ALIVE, (make.stream("S", group, declared=1),))
    (step,) = next_steps(picture, {N2}, Marks(), everything=True)
    assert (step.do, step.why) == ("wait", reason)


def test_a_stream_on_another_dead_server_needs_no_credentials():
    alive = ALIVE - {"n4"}
    assert not by_account(make.picture(FOUR, alive, (make.stream("S", make.group(1, "n4", alive=alive)),)), {N2})


def test_a_stream_scales_back_only_if_the_servers_that_stay_have_joined_first():
    raised, marks = make.stream("S", on(4, "n1", "n3", "n4", "n2"), declared=3), Marks()
    assert steps(raised) != [("lower", "APP > S")]
    steps(make.stream("S", on(3, "n1", "n3", "n4")), marks=marks)
    assert steps(raised, marks=marks) == [("lower", "APP > S")]
