# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The arithmetic: for all small clusters, layouts and losses."""

from __future__ import annotations

import dataclasses

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster import quorum
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.changes.removal import plan_removal
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.errors import UnknownServerError
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.picture.inventory import Inventory
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.picture.model import Picture
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.quorum import majority
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.simulation import select, simulate
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.replicas import peer_id
from hypothesis import given
from hypothesis import strategies as st

from unit.cluster import pictures as make
from unit.mentions import Mentions

NOTHING = Inventory((), ())


@pytest.mark.parametrize(("size", "needed"), [(1, 1), (2, 2), (3, 2), (4, 3), (5, 3), (6, 4), (7, 4)])
def test_majority(size: int, needed: int) -> None:
    assert majority(size) == needed


def test_peer_ids_are_those_of_real_servers() -> None:
    known = {"n1": "fjFyEjc1", "n2": "44jzkV9D", "n3": "BXScrY9i", "n4": "C7B8kAbl", "n5": "C8OtEtgR"}
    assert {name: peer_id(name) for name in known} == known


@given(make.pictures(), st.data())
def test_safe_means_that_every_group_keeps_a_majority(picture: Picture, data: st.DataObject) -> None:
    peers = sorted(server.peer for server in picture.servers)
    lost = frozenset(data.draw(st.sets(st.sampled_from(peers))))
    empty = {server.label: NOTHING for server in picture.servers}
    told = simulate(picture, lost, empty)
    # Counted anew, from nothing but who is alive and where copies are.
    alive = picture.alive - lost
    assert picture.meta is not None
    meta_holds = 2 * len(picture.meta.members & alive) > len(picture.meta.members)
    without = [
        item.label for item in picture.groups() if not 2 * len(item.group.peers & alive) > len(item.group.replicas)
    ]
    assert told.meta_survives == meta_holds
    assert sorted(effect.item.label for effect in told.broken) == sorted(without)
    assert told.safe == (meta_holds and not without)
    # What a server holds that does not answer is unknown, unless somebody knows.
    assert simulate(picture, lost).safe == (told.safe and lost <= picture.alive)


@given(make.pictures(), st.data())
def test_data_is_lost_where_no_live_copy_is_left(picture: Picture, data: st.DataObject) -> None:
    peers = sorted(server.peer for server in picture.servers)
    lost = frozenset(data.draw(st.sets(st.sampled_from(peers), min_size=1)))
    for effect in simulate(picture, lost).effects:
        left = effect.item.group.peers & (picture.alive - lost)
        assert (effect.fate == quorum.LOSES_DATA) == (not left)
        assert not effect.needs_backup or effect.fate == quorum.LOSES_DATA
        assert not effect.heals or effect.fate in (quorum.LOSES_REDUNDANCY, quorum.LOSES_QUORUM)


@given(make.pictures(), st.data(), st.booleans())
def test_a_removal_that_is_not_refused_breaks_nothing(picture: Picture, data: st.DataObject, online: bool) -> None:
    target = data.draw(st.sampled_from(picture.servers))
    plan = plan_removal(picture, target, NOTHING, allow_online=online, accept_data_loss=True)
    assert picture.meta is not None
    members, voters = picture.meta.members, picture.meta.voters
    if plan.refusals:
        with pytest.raises(Exception, match=r"(?i)nothing was changed"):
            plan.check()
        return
    assert plan.needed
    # Enough votes to carry it out, and enough afterwards.
    assert 2 * len(voters) > len(members)
    assert 2 * len(voters - {target.peer}) > len(members) - 1
    assert online or not target.alive
    assert target.peer != picture.meta.leader
    for item in picture.groups():
        before = item.group.peers & picture.alive
        after = item.group.peers - {target.peer}
        if 2 * len(before) > len(item.group.replicas) and before - {target.peer}:
            assert 2 * len(after & picture.alive) > len(after), item.label


@given(make.pictures(), st.data())
def test_too_few_votes_always_refuse_with_the_arithmetic(picture: Picture, data: st.DataObject) -> None:
    target = data.draw(st.sampled_from(picture.servers))
    plan = plan_removal(picture, target, NOTHING, allow_online=True, accept_data_loss=True)
    assert picture.meta is not None
    enough = 2 * len(picture.meta.voters) > len(picture.meta.members)
    words = {refusal.word for refusal in plan.refusals}
    assert ("no_quorum" in words) == (not enough)
    assert f"Meta group: {len(picture.meta.members)} member" in plan.arithmetic


@given(make.pictures(), st.data())
def test_unsafe_removals_name_a_group_that_breaks(picture: Picture, data: st.DataObject) -> None:
    target = data.draw(st.sampled_from(picture.servers))
    plan = plan_removal(picture, target, NOTHING, allow_online=True, accept_data_loss=True)
    text = " ".join(refusal.why for refusal in plan.refusals if refusal.word == "quorum_after")
    if picture.meta and not picture.meta.has_quorum:
        assert {refusal.word for refusal in plan.refusals} == {"no_quorum"}
        return
    for item in picture.groups():
        if item.group.has_quorum and quorum.after_removal(item.group, {target.peer}) == quorum.LOSES_QUORUM:
            assert item.label in text


def test_a_rescue_in_force_lowers_what_is_needed() -> None:
    alone = make.picture(("n1", "n2", "n3"), frozenset({"n1"}), rescue=1)
    plan = plan_removal(alone, alone.server(peer_id("n2")), NOTHING)
    assert plan.refusals == ()
    assert plan.arithmetic == Mentions("quorum 1", "rescue")


def test_selectors() -> None:
    picture = make.picture(("n1", "n2"), frozenset({"n1", "n2"}))
    tagged = Picture(1.0, (make.server("n1", tags=("az:1",)), make.server("n2", tags=("AZ:2",))), picture.meta)
    assert select(tagged, ["n1"]) == make.ids("n1")
    assert select(tagged, [peer_id("n2"), "tag:az:1"]) == make.ids("n1", "n2")
    assert select(tagged, ["tag:az:2"]) == make.ids("n2")
    with pytest.raises(UnknownServerError, match="Servers: n1, n2; tags: AZ:2, az:1"):
        select(tagged, ["tag:az:3"])


def group_with(**follower):
    """A healthy group at sequence 100, except for these fields of its second replica."""
    return make.with_replica(make.group(2, "n1", "n2", alive=frozenset({"n1", "n2"}), last=100), "n2", **follower)


@pytest.mark.parametrize(
    ("last_seq", "current", "behind"),
    [(100, False, False), (99, False, True), (90, True, False), (89, True, True), (None, False, False)],
)
def test_a_lagging_replica(last_seq, current, behind):
    assert [one.name for one in group_with(last_seq=last_seq, current=current).behind] == ["n2"] * behind


def test_a_fully_replicated_group():
    assert group_with().whole
    for follower in ({"alive": False}, {"present": False}, {"pending": True}):
        assert not group_with(**follower).whole, follower
    for fields in ({"leader": ""}, {"wanted": 3}, {"desired": {"replicas": []}}):
        assert not dataclasses.replace(group_with(), **fields).whole, fields


def test_only_a_rescue_lowers_the_quorum_of_a_view():
    view = quorum.MetaView(peer_id("n1"), make.ids(*make.NAMES), size=5, quorum_needed=1)
    assert (view.needed, dataclasses.replace(view, rescue=True).needed) == (3, 1)


def test_only_the_views_of_voters_count():
    sizes = {"n1": 3, "n2": 4, "n3": 5}
    views = [quorum.MetaView(peer_id(name), make.ids(*make.NAMES[:size]), size, 3) for name, size in sizes.items()]
    meta = quorum.Meta(make.ids(*sizes), make.ids("n1", "n2"), 3, views=tuple(views))
    assert (meta.size, meta.differing) == (4, make.ids("n2"))


@pytest.mark.parametrize("model", [quorum.Replica, quorum.MetaView, quorum.Meta])
def test_no_state_is_assumed_unless_a_server_reports_it(model):
    assert [field.name for field in dataclasses.fields(model) if field.default is True] == []


def test_a_lagging_replica_is_named_with_its_sequence():
    assert group_with(last_seq=7).lagging(100) == Mentions("n2", "sequence 7 of 100")


def test_a_bare_majority_is_a_quorum():
    group = make.group(3, "n1", "n2", "n3", alive=frozenset({"n1", "n2", "n3"}))
    fates = [quorum.fate(group, make.ids(*lost)) for lost in (["n1"], ["n1", "n2"])]
    assert fates == [quorum.LOSES_REDUNDANCY, quorum.LOSES_QUORUM]
