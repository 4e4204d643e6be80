# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What findings and refusals advise; tests of `tests/integration/cluster/test_advice.py` do what is advised."""

from __future__ import annotations

import dataclasses
import re
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.changes.evacuation import plan_evacuation
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.changes.plan import Plan
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.changes.removal import (
    plan_removal,
    plan_stream_removal,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.changes.rescue import plan_rescue
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.changes.wait import progress
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.findings.health import (
    QUORUM_FIRST,
    find,
    on_silent_servers,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.picture.holdings import Held
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.picture.inventory import Inventory
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.picture.model import Picture, Stream
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.placement import why_not
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.release_lines import NO_NEW_NAMES
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.replicas import peer_id
from hypothesis import given
from hypothesis import strategies as st

from unit.cluster import pictures as make
from unit.mentions import Mentions

FOUR = ("n1", "n2", "n3", "n4")
FIVE = (*FOUR, "n5")
NOTHING = Inventory((), ())


def with_servers(picture: Picture, **changes: dict[str, Any]) -> Picture:
    servers = tuple(dataclasses.replace(one, **changes.get(one.name, {})) for one in picture.servers)
    return dataclasses.replace(picture, servers=servers)


def remedies(picture: Picture) -> dict[str, str]:
    return {one.id: one.remedy for one in find(picture)}


def refusals(plan: Plan) -> str:
    return " ".join(refusal.why for refusal in plan.refusals)


@given(make.pictures(), st.sampled_from(["2.10.29", "2.11.17", "2.12.15", "2.14.10", "2.15.3"]), st.booleans())
def test_without_a_meta_quorum_no_server_is_to_be_added(picture: Picture, version: str, spare: bool) -> None:
    """A new name can then elect a second, empty cluster."""
    picture = with_servers(picture, **{one.name: {"version": version} for one in picture.servers if one.alive})
    assert picture.meta is not None
    if picture.meta.has_quorum:
        return
    told = [one.remedy for one in find(picture)]
    for target in picture.servers:
        told.append(refusals(plan_removal(picture, target, NOTHING, require_spare=spare)))
        told.append(refusals(plan_evacuation(picture, [(target, NOTHING)])))
        told.extend(
            refusals(plan_stream_removal(picture, target, one, NOTHING, require_spare=spare)) for one in picture.streams
        )
    told.append(refusals(plan_rescue(picture, [], None, None, accept_stale=False).plan))
    for text in told:
        rest = text.replace(NO_NEW_NAMES, "").lower()
        assert not re.search(r"add (an?|\d+) (\w+ )?server", rest), text
        assert "new name" not in rest or "do not use new names" in rest, text


def test_the_quorum_comes_first() -> None:
    alive = frozenset({"n1"})
    on = make.stream("S", make.group(3, "n1", "n2", "n3", alive=alive))
    told = remedies(make.picture(("n1", "n2", "n3"), alive, (on,), leader=""))
    assert NO_NEW_NAMES in told.pop("meta_quorum_lost")
    assert set(told.values()) == {QUORUM_FIRST}
    assert {"member_dead", "stream_quorum_lost", "placement_cannot_be_met"} <= told.keys()


def upgrading(leader: str, *on: str) -> tuple[Picture, Stream]:
    """n1 and n2 are upgraded and n1 leads the meta group; a stream with a replica too few is led by `leader`."""
    alive = frozenset(FOUR)
    group = dataclasses.replace(make.group(3, *on, alive=alive), leader=peer_id(leader))
    stream = make.stream("S", group, group)
    old = {"version": "2.14.10"}
    return with_servers(make.picture(FOUR, alive, (stream,), leader="n1"), n3=old, n4=old), stream


def test_an_older_server_that_leads_a_stream_is_named() -> None:
    picture, _stream = upgrading("n3", "n2", "n3")
    told = remedies(picture)
    why = ("stream leader", "n3 (2.14.10)", "n1 (2.15.2)", "meta leader")
    assert told["stream_missing_replicas"] == Mentions(
        *why, "nats stream cluster step-down S --preferred n2", "upgrade n3"
    )
    assert ": nats consumer cluster step-down S c0 --preferred n2. " in told["consumer_missing_replicas"]
    state = progress(picture, peer_id("n9"), {})
    assert not state.pending
    assert state.excused["APP > S"] == Mentions(*why)
    # Without a newer one that could lead, only the upgrade helps: of all, since the lead passes to another.
    picture, _stream = upgrading("n3", "n3", "n4")
    assert remedies(picture)["stream_missing_replicas"] == Mentions(*why, "Upgrade n3 and n4")
    picture, _stream = upgrading("n2", "n2", "n3")
    assert "being created" in remedies(picture)["stream_missing_replicas"]


def test_what_holds_up_a_move_is_named() -> None:
    picture, stream = upgrading("n2", "n2", "n3")
    status = {"type": "blocked", "description": "waiting for consumer 'dur' to migrate"}
    waiting = dataclasses.replace(stream, group=dataclasses.replace(stream.group, desired={"status": status}))
    told = remedies(dataclasses.replace(picture, streams=(waiting,)))["stream_moving"]
    assert told == Mentions("consumer dur", "only replica", "dead server", "Restart")
    other = {"status": {"type": "blocked", "description": "waiting to select a peer to remove"}}
    moving = dataclasses.replace(stream, group=dataclasses.replace(stream.group, desired=other))
    told = remedies(dataclasses.replace(picture, streams=(moving,)))["stream_moving"]
    assert told.startswith("Wait")


def test_each_server_that_takes_no_copy_has_its_own_reason() -> None:
    names = ("n1", "n2", "n3", "n4", "n5", "n6", "n7", "n8")
    alive = frozenset(names) - {"n8"}
    picture = with_servers(
        make.picture(names, alive),
        n3={"tags": ("ssd",)},
        n4={"tags": ("ssd",), "jetstream": False},
        n5={"tags": ("ssd",), "cluster": "C2"},
        n6={"tags": ("ssd",), "limits": {"storage": 10}},
    )
    stream = make.stream("S", make.group(3, "n1", "n8", alive=alive), placement={"tags": ["ssd"]}, max_bytes=100)
    assert why_not(picture, stream, make.ids("n8")) == Mentions(
        "2 new replicas",
        "only n3",
        "n4: JetStream",
        "n6:",
        "100 bytes of file storage",
        "n2, n7:",
        "tag ssd",
        "n5:",
        "cluster C1",
    )
    zones = {name: {"unique_tag": "az:", "tags": (f"az:{number // 2}",)} for number, name in enumerate(FOUR)}
    zones["n4"]["tags"] = ()
    picture = with_servers(make.picture(FOUR, frozenset(FOUR)), **zones)
    one = make.stream("S", make.group(2, "n1", alive=frozenset(FOUR)))
    assert why_not(with_servers(picture, n3={"tags": ("az:0",)}), one, frozenset()) == Mentions(
        "n2, n3:", "az:0", "n4:", "no tag az:*"
    )


@pytest.mark.parametrize(
    ("changes", "state"),
    [
        ({}, "dead"),
        ({"n4": {"alive": True, "version": "2.15.2"}}, "JetStream disabled"),
        ({"n1": {"routes": make.ids("n4")}}, "connected to n1"),
    ],
)
def test_where_the_only_copy_is(changes: dict[str, Any], state: str) -> None:
    picture = with_servers(make.picture(FOUR, frozenset(FOUR) - {"n4"}), **changes)
    (found,) = on_silent_servers(picture, {"n4": Inventory((Held("APP", "ONE"),), ())})
    assert found.detail == Mentions("only", "n4", state)
    assert found.remedy == Mentions("Restart n4", "disk")


def test_a_stopped_stream_is_cured_by_the_removal() -> None:
    """Nobody waits for a spare server while it takes no messages."""
    alive = frozenset({"n1", "n2", "n3"})
    stopped = make.stream("S", make.group(3, "n1", "n4", "n5", alive=alive), placement={"tags": ["ssd"]})
    picture = make.picture(FIVE, alive, (stopped,))
    told = refusals(plan_removal(picture, picture.server(peer_id("n5")), NOTHING, require_spare=True))
    assert told == Mentions("without quorum", "APP > S", "n4, n5", "require_spare")
    assert "Add " not in told
    # One that still runs may wait.
    runs = make.stream("S", make.group(3, "n1", "n2", "n5", alive=alive), placement={"tags": ["ssd"]})
    picture = make.picture(FIVE, alive, (runs,))
    told = refusals(plan_removal(picture, picture.server(peer_id("n5")), NOTHING, require_spare=True))
    assert told == Mentions("Add", "server", "after the removal")
    assert "without quorum" not in told


def test_a_dead_replica_is_replaced_by_its_removal() -> None:
    alive = frozenset({"n1", "n2"})
    on = make.stream("S", make.group(3, "n1", "n2", "n3", alive=alive))
    told = remedies(make.picture(("n1", "n2", "n3"), alive, (on,)))
    start, remove = "Restart n3", "jetstream_peer_remove for n3"
    assert (told["stream_quorum_at_edge"], "add " in told["stream_quorum_at_edge"]) == (
        Mentions(start, "disk", remove),
        False,
    )
    assert told["placement_cannot_be_met"] == Mentions(start, "disk", "add", "server", "placement", remove)
    assert told["meta_quorum_at_edge"] == Mentions("add", "server", remove)
    three = remedies(make.picture(FOUR, frozenset(FOUR) - {"n3"}))["meta_quorum_at_edge"]
    assert (three, "add " in three) == (Mentions(start, remove), False)
