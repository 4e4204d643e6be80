# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Servers without room, and what an evacuation needs. Texts of servers are as 2.15.3 wrote them."""

from __future__ import annotations

import dataclasses
import json
from types import SimpleNamespace
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.peer_evacuate import _Emptying
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.changes.evacuation import plan_evacuation
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.findings.health import find
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.picture.holdings import (
    AccountNames,
    LastPicture,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.picture.inventory import (
    Inventory,
    take_inventory,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.picture.model import Picture
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.picture.result import picture_values
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.simulation import simulate
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.replicas import peer_id

from unit.cluster import pictures as make
from unit.mentions import Mentions

FOUR = ("n1", "n2", "n3", "n4")
ALIVE = frozenset(FOUR)
FULL = (
    "JetStream stream 'APP > ONE' is not current: stream write error: write /data/js/jetstream/APP/streams/ONE/msgs/"
    "1.blk: no space left on device"
)
AT_LIMIT = "JetStream stream 'APP > ONE' is not current: stream write error: insufficient resources (10023)"
OFF = {"jetstream": False, "health": "JetStream not enabled (10076)"}
FULL_DISK = {"health": FULL, "store_dir": "/data/js/jetstream"}


def picture(*streams: Any, **changes: dict[str, Any]) -> Picture:
    made = make.picture(FOUR, ALIVE, streams)
    servers = tuple(dataclasses.replace(one, **changes.get(one.name, {})) for one in made.servers)
    return dataclasses.replace(made, servers=servers)


def refusals(seen: Picture) -> list[tuple[str, str]]:
    plan = plan_evacuation(seen, [(seen.server(peer_id("n1")), Inventory((), ()))])
    return [(one.word, one.why) for one in plan.refusals]


def test_a_full_disk_is_named_with_what_to_do_first() -> None:
    found = {one.id: one for one in find(picture(n1=FULL_DISK))}
    assert "server_unhealthy" not in found
    assert "no space left on device" in found["writes_refused"].detail
    assert "df -h /data/js/jetstream" in found["writes_refused"].remedy
    limit = next(one for one in find(picture(n1={"health": AT_LIMIT})) if one.id == "writes_refused")
    assert limit.remedy == Mentions("max_file_store", "n1", "restart")


def test_jetstream_that_went_off_points_at_the_disk() -> None:
    found = next(one for one in find(picture(n1=OFF)) if one.id == "jetstream_disabled")
    assert found.remedy == Mentions("disk space", "n1", "df -h")
    assert found.remedy == Mentions("cannot start", "full")
    # One that is configured without JetStream says that it is well.
    found = next(one for one in find(picture(n1={"jetstream": False})) if one.id == "jetstream_disabled")
    assert "df -h" not in found.remedy


@pytest.mark.parametrize(
    ("fault", "remedy"),
    [
        (FULL_DISK, Mentions("df -h /data/js/jetstream")),
        ({"limits": {"storage": 100}, "usage": {"storage": 100}}, Mentions("max_file_store", "n3", "reload")),
        ({}, Mentions("Wait", "catch up")),
    ],
)
def test_a_copy_that_is_behind_for_want_of_room_is_not_waited_for(fault: dict[str, Any], remedy: Mentions) -> None:
    on = make.group(3, "n1", "n2", "n3", alive=ALIVE, last=100)
    late = tuple(dataclasses.replace(one, last_seq=50) if one.name == "n3" else one for one in on.replicas)
    seen = picture(make.stream("S", dataclasses.replace(on, replicas=late)), n3=fault)
    behind = next(one for one in find(seen) if one.id == "stream_replica_behind")
    assert behind.remedy == remedy
    assert ("catch up" in behind.remedy) == (not fault)


def test_an_evacuation_is_refused_where_a_server_refuses_writes() -> None:
    stream = make.stream("ONE", make.group(1, "n1", alive=ALIVE))
    assert refusals(picture(stream)) == []
    for name, why in (("n1", "shut down JetStream"), ("n3", "move replicas")):
        ((word, text),) = refusals(picture(stream, **{name: FULL_DISK}))
        assert word == "insufficient_resources"
        assert why in text
    # Where nothing is to move, nothing is written.
    assert refusals(picture(n1=FULL_DISK)) == []


def test_an_evacuation_needs_room_for_all_that_moves() -> None:
    one, two = (make.stream(name, make.group(1, "n1", alive=ALIVE), bytes=60) for name in ("A", "B"))
    small = {"limits": {"storage": 100}}
    full = {"limits": {"storage": 100}, "usage": {"storage": 90}}
    assert refusals(picture(one, n2=small, n3=full, n4=full)) == []
    ((word, why),) = refusals(picture(one, two, n2=small, n3=full, n4=full))
    assert word == "insufficient_resources"
    assert why == Mentions("APP > B", "60 bytes of storage", "n2", "40 bytes")
    # What is reserved is not free either, and it is not the placement that is wrong.
    reserved = dataclasses.replace(one, max_bytes=80)
    kept = {"limits": {"storage": 100}, "usage": {"reserved_storage": 50}}
    assert [word for word, _why in refusals(picture(reserved, n2=kept, n3=kept, n4=kept))] == ["insufficient_resources"]


def test_only_what_moves_needs_room() -> None:
    """Before 2.15 what has other copies may stay, and what an earlier run gave a second copy has its room already."""
    full = {"limits": {"storage": 100}, "usage": {"storage": 90}}
    three = make.stream("A", make.group(3, "n1", "n2", "n3", alive=ALIVE), bytes=60)
    begun = make.stream("B", make.group(2, "n1", "n2", alive=ALIVE), bytes=60, declared=1)
    alone = make.stream("C", make.group(1, "n1", alive=ALIVE), bytes=60)

    def names(stream: Any, *, everything: bool) -> list[str]:
        seen = picture(stream, n1={"version": "2.14.10"}, n2=full, n3=full, n4=full)
        plan = plan_evacuation(
            seen, [(seen.server(peer_id("n1")), Inventory((), ()))], everything=everything, accounts=["APP"]
        )
        return [one.word for one in plan.refusals]

    assert names(three, everything=False) == []
    assert names(begun, everything=True) == names(begun, everything=False) == []
    assert names(three, everything=True) == names(alone, everything=False) == ["insufficient_resources"]


def test_a_copy_that_was_lacking_before_does_not_hide_the_want_of_room() -> None:
    """Three replicas are wanted and two are there; n4 alone fits the placement, and takes the place of n1."""
    on = make.group(3, "n1", "n2", alive=ALIVE)
    short = make.stream("A", on, bytes=60, placement={"tags": ["a"]})
    full = {"limits": {"storage": 100}, "usage": {"storage": 90}}
    assert refusals(picture(short, n4={"tags": ("a",)})) == []
    assert [word for word, _why in refusals(picture(short, n4={"tags": ("a",), **full}))] == ["insufficient_resources"]


@pytest.mark.parametrize("silence", [{"jetstream": False}, {"seen": False}])
def test_a_picture_proves_nothing_of_a_server_that_was_silent_in_it(silence: dict[str, Any]) -> None:
    """A server is silent, and an earlier picture was taken: while it listed what it had, or when it was silent too."""
    n1 = peer_id("n1")
    one = make.stream("ONE", make.group(1, "n1", alive=ALIVE))
    now = picture(n1=silence)

    def unproven(earlier: Picture, *names: AccountNames) -> tuple[str, ...]:
        last = LastPicture.parse(json.dumps({**picture_values(earlier), "taken": 900.0}), "/p")
        return simulate(now, frozenset({n1}), {"n1": take_inventory(now, n1, names, last)}).unproven

    assert unproven(picture(one))[0] == Mentions("only known replica", "APP > ONE")
    assert unproven(now)[0] == Mentions("n1", "Cannot determine")
    # It held nothing then. What came since is known from the account alone.
    assert unproven(picture())[0] == Mentions("1970-01-01 00:15:00 UTC", "newer streams")
    assert unproven(picture(), AccountNames("APP", frozenset())) == ()


ASSIGNMENT = FULL.replace("stream write error", "stream assignment error")


@pytest.mark.parametrize(
    ("fault", "shown", "sentence"),
    [
        (OFF, False, Mentions("shut down", "n1")),
        ({"health": ASSIGNMENT}, True, Mentions("cannot finish", "APP > ONE", "lists n1")),
    ],
)
def test_the_wait_ends_where_a_server_stopped_to_write(fault: dict[str, Any], shown: bool, sentence: Mentions) -> None:
    """Both were seen on 2.15.3, for the same evacuation of a server with a full disk."""
    one = make.stream("ONE", make.group(1, "n1", alive=ALIVE))
    before, nothing = picture(one, n1={"store_dir": "/data/js/jetstream"}), Inventory((), ())
    plan = plan_evacuation(before, [(before.server(peer_id("n1")), nothing)])
    context: Any = SimpleNamespace(params={"wait_timeout": 60.0})
    emptying = _Emptying(context, plan.target, before, nothing)
    emptying.look(before)
    assert (emptying.done, emptying.hopeless) == (False, False)
    now = picture(*([one] if shown else []), n1={**fault, "store_dir": "/data/js/jetstream", "streams": 1})
    emptying.look(now)
    assert emptying.hopeless
    why = emptying.why_not(now, finished=True)
    assert why == sentence
    assert "APP > ONE" in why
    assert "df -h /data/js/jetstream" in why
