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
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.picture.model import Copy
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.answers import peer_id

from unit.mentions import Mentions

from .pictures import group, picture, stream

THREE = ("n1", "n2", "n3")


def look(*copies: tuple[int, int, int], alive: tuple[str, ...] = THREE, ordered: bool = False) -> dict[str, Difference]:
    """The differences of one stream; its copies on n1 to n3 as first sequence, last sequence, messages."""
    found = {peer_id(name): Copy(*copy) for name, copy in zip(THREE, copies)}
    one = stream("S", group(3, *THREE, alive=frozenset(alive)), copies=found, ordered=ordered)
    return {key[1]: value for key, value in differing(picture(THREE, frozenset(alive), (one,))).items()}


@pytest.mark.parametrize(
    "copies",
    [
        ((1, 10, 10), (1, 10, 10), (1, 10, 10)),
        ((1, 10, 10), (1, 9, 9), (1, 9, 9)),
        ((1, 10, 10), (2, 10, 9), (1, 9, 9)),
        ((11, 10, 0), (11, 10, 0), (11, 10, 0)),
    ],
)
def test_copies_that_end_elsewhere_are_not_compared(copies: tuple[tuple[int, int, int], ...]) -> None:
    assert look(*copies) == {}


def test_copies_that_end_alike_are_compared_and_the_dead_are_not() -> None:
    found = look((1, 10, 10), (1, 10, 7), (1, 9, 9))["S"]
    assert found.offsets == {peer_id("n1"): 3, peer_id("n2"): 0}
    assert look((1, 10, 10), (1, 10, 7), (1, 10, 10), alive=("n1", "n3")) == {}


def test_a_difference_lasts_where_nothing_changes_or_publishers_add_to_each() -> None:
    before = look((1, 10, 10), (1, 10, 7), (1, 10, 10))["S"]
    assert before.lasts(look((1, 10, 10), (1, 10, 7), (1, 10, 10))["S"])
    assert not before.lasts(look((1, 12, 12), (1, 12, 9), (1, 12, 12))["S"])
    assert not before.lasts(look((1, 10, 10), (1, 10, 8), (1, 10, 10))["S"])
    plain = look((1, 10, 10), (1, 10, 7), (1, 10, 10), ordered=True)["S"]
    assert plain.lasts(look((1, 12, 12), (1, 12, 9), (1, 12, 12), ordered=True)["S"])
    assert not plain.lasts(look((1, 12, 12), (1, 12, 10), (1, 12, 12), ordered=True)["S"])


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
    assert "nats stream edit S --force --replicas 1 && nats stream edit S --force --replicas 3" in finding.remedy


def test_2_10_gets_a_step_down_without_a_preferred_server():
    new = picture(THREE, frozenset(THREE))
    old = replace(new, servers=tuple(replace(one, version="2.10.29") for one in new.servers))
    (finding,) = findings(old, look((1, 10, 7), (1, 10, 10), (1, 10, 7)).values())
    assert finding.remedy == Mentions("nats stream cluster step-down S", "until n2")
    assert "--preferred" not in finding.remedy
