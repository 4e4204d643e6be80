# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a server had counts as moved only when it is seen whole on others."""

from __future__ import annotations

import dataclasses
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.changes.evacuation import (
    left_unproven,
    not_proven,
    remember,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.picture.model import Copy, Picture, Stream
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.replicas import peer_id

from unit.cluster import pictures as make
from unit.mentions import Mentions

THREE = ("n1", "n2", "n3")
ALIVE = frozenset(THREE)
N1 = peer_id("n1")


def holding(name: str, messages: int, first: int, last: int, *, ack: int = 5, ordered: bool = True) -> Picture:
    """A stream with a durable consumer, both on one server alone."""
    on = make.group(1, name, alive=ALIVE, last=last)
    made: Stream = make.stream("S", on, on, ordered=ordered)
    consumers = tuple(dataclasses.replace(one, ack_floor=ack, delivered=ack + 1) for one in made.consumers)
    counts: dict[str, Any] = {"messages": messages, "first_seq": first, "last_seq": last}
    copies = {peer_id(name): Copy(first, last, messages)}
    return make.picture(THREE, ALIVE, (dataclasses.replace(made, consumers=consumers, copies=copies, **counts),))


BEFORE = holding("n1", 50, 1, 50)


@pytest.mark.parametrize(
    ("now", "why"),
    [
        (holding("n2", 50, 1, 50), {}),
        # More came, and limits took the oldest away.
        (holding("n2", 50, 11, 60), {}),
        (holding("n2", 0, 1, 0), {"APP > S": Mentions("n2", "sequence 0 of 50")}),
        (holding("n2", 40, 1, 50), {"APP > S": Mentions("n2", "40 of 50 messages")}),
        (holding("n2", 40, 1, 50, ordered=False), {}),
        (holding("n2", 50, 1, 50, ack=3), {"APP > S > c0": Mentions("ack floor", "5 to 3")}),
        (holding("n1", 50, 1, 50), dict.fromkeys(("APP > S", "APP > S > c0"), Mentions("no replica"))),
        (make.picture(THREE, ALIVE), dict.fromkeys(("APP > S", "APP > S > c0"), Mentions("no longer listed"))),
    ],
)
def test_counts_and_positions_are_held_against_what_was_there(now: Picture, why: dict[str, Mentions]) -> None:
    assert not_proven(remember({}, BEFORE, {N1}), now, {N1}) == why


def test_the_newest_picture_counts_unless_it_went_back() -> None:
    had = remember({}, BEFORE, {N1})
    more = remember(had, holding("n1", 70, 1, 70), {N1})
    assert not_proven(more, holding("n2", 50, 1, 50), {N1})["APP > S"] == Mentions("n2", "sequence 50 of 70")
    # It came up empty on the server itself: that is no new measure.
    again = remember(more, holding("n1", 0, 1, 0, ack=0), {N1})
    assert not_proven(again, holding("n2", 0, 1, 0, ack=0), {N1}).keys() == {"APP > S", "APP > S > c0"}
    # Messages that somebody deleted while it was there are not missed.
    assert not_proven(remember(had, holding("n1", 30, 1, 50), {N1}), holding("n2", 30, 1, 50), {N1}) == {}


def test_streams_of_other_servers_need_no_proof():
    assert remember({}, holding("n2", 50, 1, 50), {N1}) == {}


def test_a_partial_evacuation_proves_only_what_has_left():
    had = remember({}, BEFORE, {N1})
    assert left_unproven(had, BEFORE, {N1}) == {}
    assert left_unproven(had, holding("n2", 40, 1, 40), {N1}) == {"APP > S": Mentions("n2", "40 of 50")}


@pytest.mark.parametrize("fields", [{"alive": False}, {"present": False}, {"pending": True}])
def test_a_replica_that_is_not_ready_proves_nothing(fields):
    (stream,) = holding("n2", 50, 1, 50).streams
    now = make.picture(
        THREE, ALIVE, (dataclasses.replace(stream, group=make.with_replica(stream.group, "n2", **fields)),)
    )
    assert not_proven(remember({}, BEFORE, {N1}), now, {N1}) == {"APP > S": Mentions("no replica")}
