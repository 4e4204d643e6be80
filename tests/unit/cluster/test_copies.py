# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which copies are compared, and which differences last; and accounts that share a name."""

from __future__ import annotations

from dataclasses import replace

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.findings.copies import (
    Difference,
    differing,
    findings,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.picture.build import _distinct_names
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.picture.model import Consumer, Copy
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.replicas import peer_id
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.states import traits_of

from unit.mentions import Mentions

from .pictures import group, picture, stream

THREE = ("n1", "n2", "n3")


def look(*copies, alive=THREE, consumers=(), **config) -> dict[str, Difference]:
    """The differences of one stream; its copies on n1 to n3 as first sequence, last sequence, messages."""
    found = {peer_id(name): Copy(*copy) for name, copy in zip(THREE, copies)}
    traits = traits_of({"name": "S", **config})
    one = replace(
        stream("S", group(3, *THREE, alive=frozenset(alive)), copies=found, traits=traits), consumers=consumers
    )
    return {key[1]: value for key, value in differing(picture(THREE, frozenset(alive), (one,))).items()}


@pytest.mark.parametrize(
    "copies",
    [
        ((1, 10, 10), (1, 10, 10), (1, 10, 10)),
        ((1, 10, 10), (1, 9, 9), (0, 0, 0)),
        ((1, 10, 9), (2, 10, 9), (2, 10, 9)),
        ((11, 10, 0), (11, 10, 0), (11, 10, 0)),
    ],
)
def test_lag_is_no_difference(copies: tuple[tuple[int, int, int], ...]) -> None:
    assert look(*copies) == {}


def test_dead_servers_are_not_compared() -> None:
    assert look((1, 10, 10), (1, 10, 7), (1, 9, 9))["S"].incomplete == {peer_id("n2")}
    assert look((1, 10, 10), (1, 10, 7), (1, 10, 10), alive=("n1", "n3")) == {}


def acknowledged(*floors):
    workers = (
        Consumer("APP", "S", "c", True, group(3, *THREE, alive=frozenset(THREE)), floor, floor) for floor in floors
    )
    return {"retention": "interest", "consumers": tuple(workers)}


HEAD, GAP, AGED = ((1, 10, 10), (7, 10, 4)), ((1, 10, 10), (1, 10, 7)), {"max_age": 1}
POLLS = {
    "oldest missing": (HEAD, HEAD, {}, True),
    "all missing": (((1, 10, 10), (11, 10, 0)),) * 2 + ({}, True),
    "oldest missing, others overwritten": (HEAD, ((1, 99, 10), (94, 97, 4)), {}, True),
    "oldest missing and expiring": (HEAD, ((3, 12, 10), (7, 12, 6)), AGED, True),
    "gap": (GAP, GAP, {}, True),
    "gap, publishers": (GAP, ((1, 14, 14), (1, 12, 9)), {}, True),
    "gap, overwritten keys": (GAP, ((1, 50, 10), (1, 50, 7)), {}, True),
    "gap, expiry": (GAP, ((2, 12, 11), (2, 12, 8)), AGED, True),
    "jobs missing": (HEAD, HEAD, acknowledged(0, 6), True),
    "late expiry": (HEAD, HEAD, AGED, False),
    "slow clock": (HEAD, ((2, 11, 10), (8, 11, 4)), AGED, False),
    "late acknowledgements": (HEAD, HEAD, acknowledged(6, 6), False),
    "slow acknowledgements": (GAP, ((1, 12, 10), (1, 12, 7)), acknowledged(0), False),
    "stalled follower of a full stream": (((1, 10, 10), (7, 16, 10)),) * 2 + ({}, False),
    "followers of a busy bucket": (((1, 20, 10), (1, 21, 10)), ((1, 30, 10), (1, 31, 10)), {}, False),
    "gap closes": (GAP, ((1, 10, 10), (1, 10, 8)), {}, False),
}


@pytest.mark.parametrize(("first", "second", "config", "lasts"), POLLS.values(), ids=POLLS)
def test_the_next_poll_tells_missing_messages_from_timing(first, second, config, lasts):
    assert look(*first, **config)["S"].lasts(look(*second, **config)["S"]) is lasts


def test_a_follower_with_acknowledged_jobs_does_not_stop_backups():
    assert look(*reversed(HEAD), **acknowledged(0))["S"].affects_leader
    assert not look(*reversed(HEAD), **acknowledged(0, 6))["S"].affects_leader
    assert not look(*HEAD)["S"].affects_leader


def test_the_remedy_names_what_it_deletes_if_no_replica_is_complete():
    (finding,) = findings(picture(THREE, frozenset(THREE)), look((3, 10, 8), (1, 10, 5), (3, 10, 8)).values())
    assert finding.remedy == Mentions("deletes", "only on n2", "jetstream_salvage")


def test_nothing_is_scaled_while_a_server_is_missing() -> None:
    found = look((1, 10, 10), (1, 10, 7), alive=("n1", "n2"))
    (finding,) = findings(picture(THREE, frozenset(("n1", "n2"))), found.values())
    assert finding.remedy == Mentions("servers", "online")
    assert "--replicas" not in finding.remedy


def test_accounts_that_share_a_name_are_distinct_names() -> None:
    assert _distinct_names({"A1": "APP", "A2": "APP", "A3": "OTHER", "SYS": "SYS"}) == {
        "A1": "A1",
        "A2": "A2",
        "A3": "OTHER",
        "SYS": "SYS",
    }
    assert _distinct_names({"A1": "SYS", "SYS": "SYS"}) == {"A1": "A1", "SYS": "SYS"}


@pytest.mark.parametrize(("counts", "first"), [((10, 7, 7), False), ((7, 10, 7), True)])
def test_the_longest_copy_leads_before_the_others_are_replaced(counts: tuple[int, ...], first: bool) -> None:
    differences = look(*((1, 10, count) for count in counts)).values()
    (finding,) = findings(picture(THREE, frozenset(THREE)), differences)
    assert ("nats stream cluster step-down S --preferred n2" in finding.remedy) is first
    assert "nats stream edit S --replicas 1 && sleep 10 && nats stream edit S --replicas 3" in finding.remedy


def test_2_10_gets_a_step_down_without_a_preferred_server():
    new = picture(THREE, frozenset(THREE))
    old = replace(new, servers=tuple(replace(one, version="2.10.29") for one in new.servers))
    (finding,) = findings(old, look((1, 10, 7), (1, 10, 10), (1, 10, 7)).values())
    assert finding.remedy == Mentions("nats stream cluster step-down S", "until n2")
    assert "--preferred" not in finding.remedy
