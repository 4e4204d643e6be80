# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Findings, placement and results."""

from __future__ import annotations

import dataclasses
import json
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.changes.plan import quorum_refusals
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.findings import consumers_ahead
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.findings.finding import CRITICAL, Finding
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.findings.health import (
    find,
    on_silent_servers,
    without_server,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.picture.holdings import Held, LastPicture
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.picture.inventory import Inventory
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.picture.model import Consumer, Picture
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.picture.result import (
    finding_values,
    picture_values,
    simulation_values,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.placement import replacements, why_not
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.quorum import Group, Replica
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.release_lines import stalled_by_leader
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.simulation import simulate
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.replicas import peer_id
from hypothesis import given

from unit.cluster import pictures as make
from unit.mentions import Mentions

THREE = ("n1", "n2", "n3")
ALIVE = frozenset(THREE)


def found(picture: Picture) -> dict[str, str]:
    return {one.id: one.detail for one in find(picture)}


def with_servers(picture: Picture, **changes: dict[str, Any]) -> Picture:
    servers = tuple(dataclasses.replace(one, **changes.get(one.name, {})) for one in picture.servers)
    return dataclasses.replace(picture, servers=servers)


def test_nothing_is_wrong_with_a_healthy_cluster() -> None:
    assert found(make.picture(THREE, ALIVE, (make.stream("S", make.group(3, *THREE, alive=ALIVE)),))) == {}


def test_meta_group() -> None:
    lost = found(make.picture(THREE, frozenset({"n1"}), leader=""))
    assert lost["meta_quorum_lost"] == Mentions("1 of 3 voters", "needs 2", "leader", "1 live server")
    edge = found(make.picture(THREE, frozenset({"n1", "n3"})))
    assert {"meta_quorum_at_edge", "member_dead"} <= edge.keys()
    assert {"meta_even_size", "meta_quorum_at_edge"} <= found(
        make.picture(("n1", "n2"), frozenset({"n1", "n2"}))
    ).keys()
    assert "meta_rescue_in_force" in found(make.picture(THREE, frozenset({"n1"}), rescue=1))
    healthy = make.picture(THREE, ALIVE)
    assert healthy.meta is not None
    differ = dataclasses.replace(healthy, meta=dataclasses.replace(healthy.meta, claims=make.ids("n1", "n2")))
    assert "meta_leaders_differ" in found(differ)


@pytest.mark.parametrize(
    ("changes", "word"),
    [
        ({"member": False}, "zombie_server"),
        ({"jetstream": False}, "jetstream_disabled"),
        ({"health": "JetStream is not current"}, "server_unhealthy"),
        ({"seen": False}, "streams_not_listed"),
        ({"version": "2.14.9"}, "mixed_lines"),
        ({"version": "2.12.15"}, "line_with_data_loss_bugs"),
        ({"clock_skew": 4.0}, "clock_skew"),
        ({"limits": {"storage": 100}, "usage": {"storage": 95}}, "store_nearly_full"),
        ({"usage": {"ha_assets": 2000}}, "many_ha_assets"),
        ({"pending_requests": 500}, "api_requests_pending"),
        ({"cluster": "my cluster"}, "white_space_in_name"),
    ],
)
def test_servers(changes: dict[str, Any], word: str) -> None:
    assert word in found(with_servers(make.picture(THREE, ALIVE), n2=changes))


def test_several_domains_and_names() -> None:
    picture = dataclasses.replace(make.picture(THREE, ALIVE), other_domains=("leaf",), duplicates=("n1",))
    assert {"several_meta_groups", "duplicate_server_name"} <= found(picture).keys()
    # One that was asked for is not ambiguous: servers of others answer for ever where leaf nodes join them.
    asked = dataclasses.replace(picture, domain_asked=True, duplicates=())
    assert [one.severity for one in find(asked) if one.id == "several_meta_groups"] == ["info"]
    assert quorum_refusals(asked) == []
    assert [one.word for one in quorum_refusals(dataclasses.replace(asked, domain_asked=False))] == [
        "several_meta_groups"
    ]


def test_streams() -> None:
    alive = frozenset({"n1", "n4", "n5"})
    headless = make.stream("S", make.group(3, *THREE, alive=alive), make.group(1, "n1", alive=alive))
    told = found(make.picture(make.NAMES, alive, (headless,)))
    assert told["stream_quorum_lost"] == Mentions("1 of 3 replicas", "needs 2", "n2, n3")
    assert told["consumer_single_copy"] == Mentions("only replica", "n1")
    two = frozenset({"n1", "n3"})
    edge = found(make.picture(THREE, two, (make.stream("S", make.group(3, *THREE, alive=two)),)))
    assert {"stream_quorum_at_edge", "placement_cannot_be_met"} <= edge.keys()
    short = found(make.picture(THREE, ALIVE, (make.stream("S", make.group(3, "n1", "n2", alive=ALIVE)),)))
    assert short["stream_missing_replicas"] == Mentions("2 of 3 replicas", "none lagging")


def test_copies() -> None:
    def stream(*replicas: Replica, desired: Any = None) -> Any:
        return make.stream("S", Group(3, replicas, peer_id("n1"), peer_id("n1"), desired))

    base = [Replica(peer_id(name), name, True, True, True, last_seq=100) for name in THREE]
    ghost = Replica(peer_id("n9"), "n9", ghost=True)
    assert "stream_ghost_peer" in found(make.picture(THREE, ALIVE, (stream(*base[:2], ghost),)))
    behind = dataclasses.replace(base[2], last_seq=50)
    assert found(make.picture(THREE, ALIVE, (stream(*base[:2], behind),)))["stream_replica_behind"] == Mentions(
        "n3", "sequence 50"
    )
    absent = dataclasses.replace(base[2], present=False, last_seq=None)
    assert "stream_replica_absent" in found(make.picture(THREE, ALIVE, (stream(*base[:2], absent),)))
    moving = stream(*base, desired={"status": {"description": "catching up"}})
    assert "catching up" in found(make.picture(THREE, ALIVE, (moving,)))["stream_moving"]


def test_consumers_ahead_and_limits() -> None:
    on = make.group(3, *THREE, alive=ALIVE)
    stream = make.stream("S", on, limits={"max_msgs": 10})
    ahead = dataclasses.replace(stream, consumers=(Consumer("APP", "S", "c", True, on, delivered=12),))
    first, reached = (make.picture(THREE, ALIVE, (one,)) for one in (ahead, dataclasses.replace(ahead, last_seq=12)))
    (told,) = consumers_ahead.compare(first, first)
    assert (told.id, told.detail) == ("consumer_ahead_of_stream", Mentions("sequence 12", "stream", "10"))
    assert not list(consumers_ahead.compare(first, reached))
    assert "stream_near_limit" in found(first)


def test_placement() -> None:
    names = ("n1", "n2", "n3", "n4", "n5")
    alive = frozenset(names)
    picture = with_servers(
        make.picture(names, alive),
        n1={"tags": ("az:1", "ssd")},
        n2={"tags": ("az:1",)},
        n3={"tags": ("az:2", "ssd")},
        n4={"tags": ("az:3",), "limits": {"storage": 10}},
        n5={"tags": ("!jetstream",)},
    )

    def can(gone: str, **fields: Any) -> tuple[list[str], int]:
        stream = make.stream("S", make.group(1, "n1", alive=alive), **fields)
        servers, lacking = replacements(picture, stream, make.ids(gone))
        return [server.name for server in servers], lacking

    assert can("n1") == (["n2", "n3", "n4"], 1)
    assert can("n2") == (["n3", "n4"], 0)
    assert can("n1", placement={"tags": ["ssd"]}) == (["n3"], 1)
    assert can("n1", placement={"tags": ["!ssd"]}) == (["n2", "n4"], 1)
    assert can("n1", placement={"cluster": "C2"}) == ([], 1)
    assert can("n1", max_bytes=100) == (["n2", "n3"], 1)
    unique = {name: {"unique_tag": "az:"} for name in names}
    picture = with_servers(picture, **unique)
    three = make.stream("S", make.group(3, "n1", "n3", "n4", alive=alive))
    assert [one.name for one in replacements(picture, three, make.ids("n3"))[0]] == []
    assert [one.name for one in replacements(picture, three, make.ids("n1"))[0]] == ["n2"]
    assert "already has a replica" in why_not(
        make.picture(THREE, ALIVE), make.stream("S", make.group(3, *THREE, alive=ALIVE)), frozenset()
    )


@given(make.pictures())
def test_results_are_json_and_serve_as_last_picture(picture: Picture) -> None:
    values = {**picture_values(picture), **finding_values(find(picture))}
    values["simulation"] = simulation_values(picture, simulate(picture, frozenset()))
    last = LastPicture.parse(json.dumps(values), "/p")
    assert last.listed == picture.alive
    assert len(last.copies) == sum(1 for _item in picture.groups())
    for item in picture.groups():
        stream = item.stream if isinstance(item, Consumer) else item.name
        name = item.name if isinstance(item, Consumer) else ""
        assert last.copies[item.account, stream, name][0] == item.group.peers


def test_an_older_meta_leader_holds_up_new_replicas() -> None:
    picture = make.picture(THREE, ALIVE, leader="n1")
    assert stalled_by_leader(picture) == ""
    mixed = dataclasses.replace(
        picture,
        servers=tuple(
            dataclasses.replace(one, version="2.14.9" if one.name == "n1" else "2.15.2") for one in picture.servers
        ),
    )
    assert stalled_by_leader(mixed) == Mentions("meta leader n1", "2.14.9", "2.15", "n2, n3")
    remedy = next(one.remedy for one in find(mixed) if one.id == "mixed_lines")
    assert "jetstream_leader_stepdown with preferred n2" in remedy
    newer = dataclasses.replace(mixed, meta=make.meta_of(THREE, ALIVE, "n2"))
    assert stalled_by_leader(newer) == ""


def with_meta(picture: Picture, **changes: Any) -> Picture:
    assert picture.meta is not None
    return dataclasses.replace(picture, meta=dataclasses.replace(picture.meta, **changes))


def test_a_single_server_has_no_findings_about_members() -> None:
    assert found(dataclasses.replace(make.picture(("n1",), frozenset({"n1"})), meta=None)) == {}


def test_an_election_and_a_change_of_members_are_found_and_refused() -> None:
    picture = with_meta(make.picture(THREE, ALIVE, leader=""), changing=make.ids("n3"))
    assert found(picture) == {
        "meta_no_leader": Mentions("3 voters", "needs 2", "leader"),
        "membership_change_pending": Mentions("membership change"),
    }
    assert [one.word for one in quorum_refusals(picture)] == ["no_meta_leader", "membership_change_pending"]


def test_a_dead_member_with_an_open_connection_may_be_frozen() -> None:
    picture = with_servers(make.picture(THREE, frozenset({"n1", "n3"})), n3={"routes": make.ids("n2")})
    assert found(picture)["member_dead"] == Mentions("n3", "frozen")


def test_a_leader_that_missed_a_removal_is_the_reason_for_a_ghost() -> None:
    on = make.group(3, "n2", "n3", "n9", alive=ALIVE)
    ghosts = tuple(dataclasses.replace(one, ghost=one.name == "n9") for one in on.replicas)
    picture = make.picture(THREE, ALIVE, (make.stream("S", dataclasses.replace(on, replicas=ghosts)),))
    assert picture.meta is not None
    stale = {peer_id("n2"): make.ids(*THREE, "n9")}
    views = tuple(dataclasses.replace(one, members=stale.get(one.peer, one.members)) for one in picture.meta.views)
    told = {one.id: one for one in find(with_meta(picture, views=views))}
    assert told["meta_members_differ"].objects == ("n2",)
    assert told["stream_ghost_peer"].remedy == Mentions("n2", "meta_members_differ")


@pytest.mark.parametrize(
    ("on", "severity", "detail"),
    [
        (("n1",), "warning", Mentions("only replica", "n1", "leader")),
        (THREE, "critical", Mentions("3 of 3 replicas", "needs 2", "no leader")),
    ],
)
def test_a_stream_without_a_leader(on: tuple[str, ...], severity: str, detail: Mentions) -> None:
    stream = make.stream("S", make.group(len(on), *on, alive=ALIVE, leads=False))
    (one,) = (one for one in find(make.picture(THREE, ALIVE, (stream,))) if one.id == "stream_no_leader")
    assert (one.severity, one.detail) == (severity, detail)


def test_a_missing_copy_names_why_no_server_takes_it() -> None:
    stream = make.stream("S", make.group(3, "n1", "n2", alive=ALIVE))
    picture = with_servers(make.picture(THREE, ALIVE, (stream,)), n3={"member": False})
    (one,) = (one for one in find(picture) if one.id == "stream_missing_replicas")
    assert one.remedy == Mentions("n3: not a member")


def test_what_only_a_backup_tells_of_a_dead_server_is_not_certain() -> None:
    held = {"n2": Inventory((Held("APP", "S", source="backup", as_of=60.0),), ("OTHER",))}
    only, unknown = on_silent_servers(make.picture(THREE, frozenset({"n1", "n3"})), held)
    assert only.detail == Mentions("backup", "1970-01-01 00:01:00 UTC", "Unless", "deleted")
    assert (unknown.id, unknown.objects) == ("dead_server_holdings_unknown", ("OTHER",))


def test_a_stream_without_a_server_is_restored_only_after_it_has_one() -> None:
    losses = [Finding("stream_lost", CRITICAL, (f"APP > {name}",), "It had 5.", "Restore it.") for name in "AB"]
    losses[0] = dataclasses.replace(losses[0], backup="/r/APP/20261122T020000Z/A")
    other, backed_up, bare = without_server([("APP", "A"), ("APP", "C")], losses)
    assert other == losses[1]
    assert (backed_up.id, backed_up.detail[-9:]) == ("stream_missing", "It had 5.")
    assert backed_up.remedy == Mentions("placement", "empty", "ansible-playbook natsops.jetstream.restore")
    assert "restore" not in bare.remedy
