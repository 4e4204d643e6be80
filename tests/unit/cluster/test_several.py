# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Several servers leave together: the plan, and steps that end whichever targets the cluster chooses."""

from __future__ import annotations

import dataclasses
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.changes.evacuation import (
    Marks,
    by_account,
    by_steps,
    most_copies,
    next_steps,
    plan_evacuation,
    sources_at_risk,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.picture.inventory import Inventory
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.replicas import peer_id
from hypothesis import assume, given
from hypothesis import strategies as st

from unit.cluster import pictures as make
from unit.mentions import Mentions

SEVEN = tuple(f"n{number}" for number in range(1, 8))


def seen(names: tuple[str, ...], *on: str, declared: int = 0, consumer: tuple[str, ...] = ()) -> Any:
    """A cluster with one stream, which the first of `on` leads."""
    alive = frozenset(names)
    consumers = [make.group(len(consumer), *consumer, alive=alive)] if consumer else []
    return make.picture(
        names, alive, (make.stream("S", make.group(len(on), *on, alive=alive), *consumers, declared=declared),)
    )


def plan(picture: Any, *leaving: str, accounts: tuple[str, ...] = ("APP",), everything: bool = True) -> Any:
    pairs = [(picture.server(peer_id(name)), Inventory((), ())) for name in leaving]
    return plan_evacuation(picture, pairs, accounts=accounts, everything=everything)


def words(*arguments: Any, **options: Any) -> list[str]:
    return [one.word for one in plan(*arguments, **options).refusals]


@given(st.data(), st.integers(3, 7), st.booleans())
def test_every_plan_that_is_not_refused_ends(data: st.DataObject, size: int, everything: bool) -> None:
    """A new peer is any free server, and comes last. Fewer replicas keep the leader and the first peers."""
    names = SEVEN[:size]
    leaving = names[-data.draw(st.integers(2, size - 1)) :]
    own = data.draw(st.integers(1, min(size, 5)))
    order = list(data.draw(st.permutations(names))[:own])
    leader, declared, marks = order[0], 0, Marks()
    assume(not words(seen(names, *order), *leaving, everything=everything))
    for _look in range(20):
        picture = seen(names, leader, *(one for one in order if one != leader), declared=declared)
        steps = next_steps(picture, make.ids(*leaving), marks, everything=everything)
        if not steps:
            break
        (step,) = steps
        if step.do in ("raise", "move"):
            order.append(data.draw(st.sampled_from([one for one in names if one not in order])))
        if step.do == "raise":
            declared = own
            assert len(order) == step.copies <= 5
        elif step.do == "move":
            assert len(order) > 2, "a move of a single copy is not safe"
            order.remove(picture.server(step.peer).name)
            leader = leader if leader in order else data.draw(st.sampled_from(order))
        elif step.do == "step_down":
            leader = picture.server(step.peer).name if step.peer else next(one for one in order if one != leader)
        else:
            assert step.do == "lower"
            order, declared = [leader, *(one for one in order if one != leader)][:own], 0
    assert (steps, len(order), declared) == ([], own, 0)
    assert not {*order} & {*leaving} if everything else {*order} - {*leaving}


def test_a_consumer_is_on_every_server_of_its_stream_before_that_loses_some() -> None:
    picture = seen(SEVEN, "n1", "n2", "n3", "n4", declared=3, consumer=("n4",))
    (step,) = next_steps(picture, make.ids("n6", "n7"), Marks(), everything=True)
    assert (step.do, step.item.kind, step.copies) == ("raise", "consumer", 4)


def test_the_rest_must_take_the_copies() -> None:
    picture = seen(SEVEN[:4], "n1", "n2", "n4")
    assert words(picture, "n4") == []
    assert words(picture, "n3", "n4") == ["no_spare", "no_suitable_peers"]
    assert plan(picture, "n3", "n4").arithmetic == Mentions("Without n3, n4", "2 live servers", "num_replicas", "3")
    assert not plan(picture, "n3", "n4", everything=False).needed


def test_servers_that_get_no_copies_need_neither_accounts_nor_more_replicas() -> None:
    five = seen(SEVEN, "n1", "n2", "n3", "n4", "n7")
    assert words(five, "n6", "n7", accounts=()) == ["accounts_needed", "no_suitable_peers"]
    assert plan(five, "n6", "n7").refusals[0].why == Mentions("APP > S (6 replicas)", "!jetstream", "n6, n7")
    tagged = make.with_servers(five, "n6", tags=("!jetstream",))
    assert words(tagged, "n6", "n7", accounts=()) == []
    assert not by_steps(tagged, make.ids("n6", "n7"))


def test_single_copies_with_sources_are_at_risk_before_2_15() -> None:
    new = seen(SEVEN, "n1")
    old = make.with_servers(new, *SEVEN, version="2.14.10")
    one, three = new.streams[0], seen(SEVEN, "n1", "n2", "n3").streams[0]
    kinds = {"SOURCED": (one, "sources"), "MIRROR": (one, "mirror"), "THREE": (three, "sources")}
    streams = [dataclasses.replace(stream, name=name, origin=origin) for name, (stream, origin) in kinds.items()]
    assert (sources_at_risk(old, streams), sources_at_risk(new, streams)) == (["APP > SOURCED"], [])


@pytest.mark.parametrize(
    ("on", "fields", "leaving", "expected"),
    [
        # No evacuated server is free, so the cluster can only choose a remaining one.
        ("n1 n6 n7", {}, "n6 n7", ("move", "stream", 0)),
        ("n6 n7", {"consumer": ("n6", "n7")}, "n6 n7", ("move", "stream", 0)),
        ("n1 n2 n7", {"consumer": ("n1",)}, "n7", ("move", "stream", 0)),
        ("n1 n2 n7", {}, "n6 n7", ("raise", "stream", 4)),
        # A move must not take along every replica of a consumer.
        ("n6 n7", {"consumer": ("n6",)}, "n6 n7", ("raise", "stream", 3)),
        ("n1 n6 n7", {"consumer": ("n6", "n7")}, "n6 n7", ("raise", "consumer", 3)),
        # A resumed run does not know the order of the peers, so scaling down could keep n7.
        ("n1 n2 n3 n7", {"declared": 3}, "n5 n6 n7", ("move", "stream", 0)),
    ],
)
def test_the_first_step(on, fields, leaving, expected):
    (step,) = next_steps(seen(SEVEN, *on.split(), **fields), make.ids(*leaving.split()), Marks(), everything=True)
    assert (step.do, step.item.kind, step.copies) == expected


def test_a_stream_gets_no_more_replicas_than_the_plan_allowed_for():
    picture = make.with_servers(seen(SEVEN, "n1", "n2", "n5", "n6", declared=3), "n5", tags=("!jetstream",))
    leaving = make.ids("n5", "n6", "n7")
    assert most_copies(picture, picture.streams[0], leaving, everything=True) == 4
    assert [step.do for step in next_steps(picture, leaving, Marks(), everything=True)] == ["move"]


@pytest.mark.parametrize(("tags", "replicas"), [((), 3), (("!jetstream",), 2)])
def test_a_single_replica_may_spread_to_every_eligible_evacuated_server(tags, replicas):
    picture = make.with_servers(seen(SEVEN, "n7"), "n6", tags=tags)
    assert most_copies(picture, picture.streams[0], make.ids("n6", "n7"), everything=True) == replicas


@pytest.mark.parametrize(("on", "successor"), [(("n7", "n1"), ""), (("n7", "n6", "n1"), peer_id("n1"))])
def test_a_successor_is_named_only_if_an_evacuated_server_could_win(on, successor):
    (step,) = next_steps(seen(SEVEN, *on, declared=1), make.ids("n6", "n7"), Marks(), everything=True)
    assert (step.do, step.peer) == ("step_down", successor)


def test_the_limit_of_five_replicas():
    assert words(seen(SEVEN, "n1", "n2", "n3", "n7"), "n6", "n7") == []
    assert words(seen(SEVEN, *SEVEN[2:]), *SEVEN[2:], everything=False) == ["no_suitable_peers"]
    # This stream has already left, and only scales down.
    assert words(seen((*SEVEN, "n8"), *SEVEN[:5], declared=4), "n6", "n7", "n8") == []


def test_a_resumed_move_needs_no_further_server():
    assert words(seen(SEVEN[:4], *SEVEN[:4], declared=3), "n4") == []


@pytest.mark.parametrize(("third", "accounts"), [("n3", set()), ("n7", {"APP"})])
def test_only_streams_on_the_evacuated_servers_need_credentials(third, accounts):
    assert by_account(seen(SEVEN, "n1", "n2", third), make.ids("n6", "n7")) == accounts


def test_older_servers_need_credentials_for_a_single_replica():
    (refusal,) = plan(make.with_servers(seen(SEVEN, "n7"), *SEVEN, version="2.14.10"), "n7", accounts=()).refusals
    assert (refusal.word, refusal.why) == ("accounts_needed", Mentions("n7 stores", "APP > S"))
