# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plans of removals, evacuations and rescues: what is refused, and what is said."""

from __future__ import annotations

import dataclasses
import json

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster import quorum
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.changes.evacuation import (
    held_up,
    not_proven,
    plan_evacuation,
    remember,
    to_move,
    under_way,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.changes.plan import (
    Plan,
    Refusal,
    alive_refusals,
    resolve,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.changes.removal import (
    only_accepted,
    plan_removal,
    plan_stream_removal,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.changes.rescue import (
    behind,
    known_states,
    plan_rescue,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.changes.wait import progress
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.errors import LastPictureError, RefusedError
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.picture.holdings import (
    AccountNames,
    Held,
    LastPicture,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.picture.inventory import (
    Inventory,
    KnownBackup,
    take_inventory,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.picture.model import (
    Consumer,
    Picture,
    Server,
    Stream,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.picture.result import picture_values
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.quorum import Meta, MetaView
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.replicas import peer_id

from unit.cluster import pictures as make
from unit.mentions import Mentions

FOUR = ("n1", "n2", "n3", "n4")
THREE = ("n1", "n2", "n3")
N2 = peer_id("n2")
DEAD_N2 = frozenset({"n1", "n3", "n4"})
NOTHING = Inventory((), ())


def words(plan: Plan) -> set[str]:
    return {refusal.word for refusal in plan.refusals}


def removal(picture: Picture, name: str = "n2", inventory: Inventory = NOTHING, **options: bool) -> Plan:
    return plan_removal(picture, picture.server(peer_id(name)), inventory, **options)


def test_a_dead_server_may_be_removed() -> None:
    on = make.group(3, "n1", "n2", "n3", alive=DEAD_N2)
    plan = removal(make.picture(FOUR, DEAD_N2, (make.stream("S", on),)))
    assert plan.refusals == ()
    assert plan.needed
    assert plan.arithmetic == Mentions("4 members (n1, n2, n3, n4)", "3 live voters (n1, n3, n4)", "quorum 3")


def test_no_spare_warns_or_refuses() -> None:
    alive = frozenset({"n1", "n3"})
    picture = make.picture(THREE, alive, (make.stream("S", make.group(3, *THREE, alive=alive)),))
    assert removal(picture).unhealed == ("APP > S",)
    assert " ".join(removal(picture).warnings) == Mentions("APP > S", "under-replicated")
    assert words(removal(picture, require_spare=True)) == {"no_spare"}


def test_a_stale_leader_is_not_believed() -> None:
    picture = make.picture(THREE, frozenset({"n1"}), leader="n1")
    plan = removal(picture, allow_online=True, accept_data_loss=True)
    assert words(plan) == {"no_quorum"}
    with pytest.raises(RefusedError, match=r"1 live voter.* 2\b.*stale leader \(n1\)") as caught:
        plan.check()
    assert caught.value.error == "no_quorum"


@pytest.mark.parametrize(
    ("changes", "word"),
    [
        ({"trusted": False}, "server_online"),
        ({"absent": frozenset()}, "server_online"),
        ({"other_domains": ("leaf",)}, "several_meta_groups"),
        ({"duplicates": ("n3",)}, "ambiguous_server"),
    ],
)
def test_what_is_uncertain_is_refused(changes: dict[str, object], word: str) -> None:
    plan = removal(dataclasses.replace(make.picture(FOUR, DEAD_N2), **changes))  # type: ignore[arg-type]
    assert words(plan) == {word}


def test_an_open_route_means_frozen() -> None:
    picture = make.picture(FOUR, DEAD_N2)
    servers = tuple(
        dataclasses.replace(one, routes=make.ids("n2")) if one.name == "n3" else one for one in picture.servers
    )
    frozen = dataclasses.replace(picture, servers=servers)
    assert words(removal(frozen)) == {"server_frozen"}
    assert words(removal(frozen, allow_online=True)) == set()
    assert words(removal(frozen, fenced=True)) == set()
    # Who answers is not off, whatever is said.
    assert words(removal(make.picture(FOUR, frozenset(FOUR)), fenced=True)) == {"server_online"}


def test_live_servers_and_leaders() -> None:
    picture = make.picture(FOUR, frozenset(FOUR))
    assert words(removal(picture)) == {"server_online"}
    assert words(removal(picture, allow_online=True)) == set()
    assert words(removal(picture, "n1", allow_online=True)) == {"is_meta_leader"}


def test_only_copies_are_refused_until_accepted() -> None:
    one = make.stream("ONE", make.group(1, "n2", alive=frozenset(FOUR)))
    picture = make.picture(FOUR, frozenset(FOUR), (one,))
    inventory = take_inventory(picture, N2, (), None)
    assert [held.label for held in inventory.held] == ["APP > ONE"]
    assert words(removal(picture, inventory=inventory, allow_online=True)) == {"data_loss"}
    assert words(removal(picture, inventory=inventory, allow_online=True, accept_data_loss=True)) == set()


def test_what_a_dead_server_held_comes_from_the_accounts() -> None:
    on = make.group(3, "n1", "n2", "n3", alive=DEAD_N2)
    lone = make.group(1, "n1", alive=DEAD_N2)
    picture = make.picture(FOUR, DEAD_N2, (make.stream("S", on, lone),))
    assert take_inventory(picture, N2, (), None).unknown == ("APP",)
    known = AccountNames("APP", frozenset({"S", "GONE"}), {"S": frozenset({"c0", "c1"}), "GONE": frozenset({"d"})})
    inventory = take_inventory(picture, N2, (known,), None)
    assert [held.label for held in inventory.held] == ["APP > GONE", "APP > GONE > d", "APP > S > c1"]
    assert inventory.unknown == ()
    assert all(held.certain for held in inventory.held)
    two = make.picture(("n1", "n2", "n3", "n4", "n5"), DEAD_N2, picture.streams)
    assert not any(held.certain for held in take_inventory(two, N2, (known,), None).held)


def test_a_server_without_jetstream_lists_nothing_and_may_hold_much() -> None:
    """It runs, its disk is there: what it alone has is asked of the accounts, as with a dead one."""
    picture = make.picture(FOUR, frozenset(FOUR))
    servers = tuple(dataclasses.replace(one, jetstream=one.name != "n2") for one in picture.servers)
    disabled = dataclasses.replace(picture, servers=servers)
    assert take_inventory(picture, N2, (), None).unknown == ()
    assert take_inventory(disabled, N2, (), None).unknown == ("APP",)
    known = AccountNames("APP", frozenset({"GONE"}), {})
    (held,) = take_inventory(disabled, N2, (known,), None).held
    assert (held.label, held.certain) == ("APP > GONE", True)
    inventory = take_inventory(disabled, N2, (known,), None)
    assert words(removal(disabled, inventory=inventory, allow_online=True)) == {"data_loss"}


def test_consumers_that_are_not_durable_are_listed_and_no_loss() -> None:
    """Their clients make them anew."""
    lone = make.group(1, "n2", alive=frozenset(FOUR))
    stream = make.stream("S", make.group(3, "n1", "n2", "n3", alive=frozenset(FOUR)), lone)
    passing = dataclasses.replace(stream, consumers=(dataclasses.replace(stream.consumers[0], durable=False),))
    picture = make.picture(FOUR, frozenset(FOUR), (passing,))
    inventory = take_inventory(picture, N2, (), None)
    assert [(one.label, one.ephemeral) for one in inventory.held] == [("APP > S > c0", True)]
    assert words(removal(picture, inventory=inventory, allow_online=True)) == set()
    # Where only names are known, an earlier picture or a backup may know better.
    gone = dataclasses.replace(passing, consumers=(), group=make.group(3, "n1", "n2", "n3", alive=DEAD_N2))
    dead = make.picture(FOUR, DEAD_N2, (gone,))
    names = AccountNames("APP", frozenset({"S"}), {"S": frozenset({"c0"})})
    assert words(removal(dead, inventory=take_inventory(dead, N2, (names,), None))) == {"data_loss"}
    last = LastPicture.parse(json.dumps({**picture_values(picture), "taken": 900.0}), "/p")
    assert words(removal(dead, inventory=take_inventory(dead, N2, (names,), last))) == set()
    backup = KnownBackup("APP", "S", "/b", 950.0, 3, 5, {"c0": 3}, frozenset({"c0"}))
    assert words(removal(dead, inventory=take_inventory(dead, N2, (names,), None, [backup]))) == set()


def last_picture(alive: frozenset[str], **copies: tuple[str, ...]) -> LastPicture:
    return LastPicture(
        900.0,
        make.ids(*alive),
        frozenset({"APP"}),
        {("APP", name, ""): (make.ids(*on), 7) for name, on in copies.items()},
    )


def test_an_earlier_picture_tells_what_a_server_held() -> None:
    picture = make.picture(FOUR, DEAD_N2)
    last = last_picture(frozenset(FOUR), HERE=("n2",), THERE=("n3",))
    inventory = take_inventory(picture, N2, (), last)
    assert [(held.label, held.last_seq) for held in inventory.held] == [("APP > HERE", 7)]
    assert inventory.unknown == ()
    late = take_inventory(picture, N2, (), last_picture(DEAD_N2, HERE=("n2",)))
    assert late.held == ()
    assert late.unknown == ("APP",)
    assert late.notes[0] == Mentions("last_picture", "did not list")


def saved(stream: str, taken: float = 950.0, replicas: int = 1, last_seq: int = 5, **consumers: int) -> KnownBackup:
    return KnownBackup("APP", stream, f"/b/{stream}", taken, replicas, last_seq, consumers)


def test_a_backup_tells_what_there_was_as_of_its_time() -> None:
    """It adds to what is known, never certain, and covers no account."""
    picture = make.picture(
        FOUR, DEAD_N2, (make.stream("S", make.group(3, "n1", "n2", "n3", alive=DEAD_N2)),), accounts={"A1": "APP"}
    )
    backups = [saved("GONE", dur=3), saved("S", c=4), saved("GONE", 940.0, 1, 4)]
    inventory = take_inventory(picture, N2, (), None, backups)
    assert [(one.label, one.certain, one.as_of, one.last_seq) for one in inventory.held] == [
        ("APP > GONE", False, 950.0, 5),
        ("APP > GONE > dur", False, 950.0, 3),
        ("APP > S > c", False, 950.0, 4),
    ]
    assert {one.source for one in inventory.held} == {"backup"}
    assert inventory.unknown == ("APP",)
    plan = removal(picture, inventory=inventory)
    assert words(plan) == {"data_loss", "unknown_holdings"}
    assert plan.refusals[0].why == Mentions("n2", "another dead server", "APP >")
    assert "APP > GONE (backup from 1970-01-01 00:15:50 UTC)" in plan.refusals[0].why


def test_better_sources_come_before_a_backup() -> None:
    picture = make.picture(FOUR, DEAD_N2)
    # The meta group does not know OLD any more: it was deleted since.
    names = AccountNames("APP", frozenset({"KEPT"}), {"KEPT": frozenset({"dur"})})
    backups = [dataclasses.replace(one, account="APP") for one in (saved("KEPT", dur=3, gone=1), saved("OLD"))]
    known = take_inventory(picture, N2, (names,), None, backups)
    assert [(one.label, one.source, one.certain, one.as_of) for one in known.held] == [
        ("APP > KEPT", "accounts", True, None),
        ("APP > KEPT > dur", "accounts", True, None),
    ]
    assert [(one.backup, one.backup_taken, one.last_seq) for one in known.held] == [
        ("/b/KEPT", 950.0, 5),
        ("/b/KEPT", 950.0, 3),
    ]
    # An earlier picture says that another server had it, or, where it is newer, that it was gone by then.
    elsewhere = last_picture(frozenset(FOUR), KEPT=("n3",))
    assert [one.stream for one in take_inventory(picture, N2, (), elsewhere, backups).held if not one.consumer] == [
        "OLD"
    ]
    later = dataclasses.replace(elsewhere, taken=990.0)
    assert take_inventory(picture, N2, (), later, backups).held == ()
    # The account lists what another dead server had: the picture still says which one.
    held = take_inventory(make.picture(FOUR, DEAD_N2 - {"n3"}), N2, (names,), elsewhere, backups).held
    assert [one.label for one in held] == ["APP > KEPT > dur"], "a consumer that the picture does not know"


def test_accounts_correct_a_stale_picture() -> None:
    """MOVED has left the live n3 since, and GONE was deleted."""
    last = last_picture(frozenset(FOUR), MOVED=("n3",), GONE=("n2",), STAYED=("n2",))
    names = AccountNames("APP", frozenset({"MOVED", "STAYED"}))
    held = take_inventory(make.picture(FOUR, DEAD_N2), N2, (names,), last).held
    assert [(one.stream, one.last_seq) for one in held] == [("MOVED", None), ("STAYED", 7)]


def test_known_states_come_from_pictures_and_backups() -> None:
    picture = make.picture(THREE, frozenset({"n1"}), leader="", accounts={"A1": "APP"})
    last = last_picture(frozenset(THREE), BOTH=("n1", "n2"), DEAD=("n2",))
    backups = [saved("BOTH", 990.0, 3, 9), saved("R1"), saved("R3", 990.0, 3, 8), saved("DEAD", 990.0, 3, 8)]
    assert known_states(picture, {}, last, backups) == {"APP": {"BOTH": 9, "R3": 8}}
    known = known_states(picture, {"APP": {"R3": 0}, "B": {"S": 1}}, last, backups)
    assert known == {"APP": {"BOTH": 9, "R3": 0}, "B": {"S": 1}}
    plan = plan_rescue(picture, ["n2", "n3"], None, known, False).plan
    assert words(plan) == {"stale_survivor"}
    assert "R3" not in plan.refusals[0].why
    assert "APP > BOTH (last known sequence 9)" in plan.refusals[0].why


@pytest.mark.parametrize("text", ["", "[]", "{}", '{"servers": [{}], "streams": [], "taken": 1}'])
def test_a_bad_last_picture_is_refused(text: str) -> None:
    with pytest.raises(LastPictureError, match=r"/p .*jetstream_cluster_info") as caught:
        LastPicture.parse(text, "/p")
    assert caught.value.error == "invalid_picture"


def test_names() -> None:
    picture = make.picture(THREE, frozenset({"n1", "n3"}))
    nameless = dataclasses.replace(
        picture,
        servers=tuple(dataclasses.replace(one, name="") if one.name == "n2" else one for one in picture.servers),
    )
    found = resolve(nameless, "n2")
    assert isinstance(found, Server)
    assert (found.peer, found.name) == (N2, "n2")
    assert resolve(nameless, N2) == nameless.server(N2)
    assert resolve(picture, "n9") is None
    odd = dataclasses.replace(picture, servers=(*picture.servers, make.server(N2)))
    answer = resolve(odd, N2)
    assert isinstance(answer, Refusal)
    assert answer.word == "ambiguous_server"


def test_no_member_needs_no_removal() -> None:
    picture = make.picture(THREE, frozenset(THREE))
    assert not removal(picture, "n9").needed
    assert picture.meta is not None
    # One server that still lists it keeps the answer open.
    view = MetaView(peer_id("n3"), make.ids(*THREE, "n9"), 4, 3, peer_id("n1"))
    doubt = dataclasses.replace(picture, meta=dataclasses.replace(picture.meta, views=(*picture.meta.views[:2], view)))
    assert removal(doubt, "n9").needed


def test_what_a_server_says_of_itself_does_not_make_it_a_member() -> None:
    picture = make.picture(THREE, frozenset(THREE))
    assert picture.meta is not None
    zombie = dataclasses.replace(make.server("n9"), member=False)
    view = MetaView(zombie.peer, make.ids(*THREE, "n9"), 4, 3, peer_id("n1"))
    meta = dataclasses.replace(picture.meta, views=(*picture.meta.views, view))
    seen = dataclasses.replace(picture, meta=meta, servers=(*picture.servers, zombie))
    assert not removal(seen, "n9").needed


def test_a_member_that_lists_nothing_is_not_judged() -> None:
    on = make.stream("S", make.group(3, "n1", "n2", "n3", alive=DEAD_N2))
    picture = make.picture(FOUR, DEAD_N2, (on,))
    blind = tuple(dataclasses.replace(one, seen=False) if one.name == "n4" else one for one in picture.servers)
    picture = dataclasses.replace(picture, servers=blind)
    assert words(removal(picture)) == {"incomplete_picture"}
    assert words(plan_stream_removal(picture, picture.server(N2), on)) == {"incomplete_picture"}
    assert "incomplete_picture" in words(evacuation(picture))


def test_one_stream() -> None:
    on = make.stream("S", make.group(3, "n1", "n2", "n3", alive=DEAD_N2))
    picture = make.picture(FOUR, DEAD_N2, (on,))
    assert plan_stream_removal(picture, picture.server(N2), on).refusals == ()
    assert not plan_stream_removal(picture, picture.server(peer_id("n4")), on).needed
    assert words(plan_stream_removal(picture, picture.server(peer_id("n3")), on)) >= {"server_online", "quorum_after"}
    # The meta leader may be taken off a stream.
    alive = frozenset(FOUR)
    well = make.picture(FOUR, alive, (make.stream("S", make.group(3, "n1", "n2", "n3", alive=alive)),))
    assert plan_stream_removal(well, well.server(peer_id("n1")), well.streams[0], allow_online=True).refusals == ()
    one = make.stream("ONE", make.group(1, "n3", alive=DEAD_N2))
    alone = make.picture(FOUR, DEAD_N2, (one,))
    assert words(plan_stream_removal(alone, alone.server(peer_id("n3")), one, allow_online=True)) == {"data_loss"}


def test_consumers_with_one_copy_are_lost_with_a_server_of_their_stream() -> None:
    alive = frozenset(FOUR)
    lone, safe = make.group(1, "n2", alive=alive), make.group(3, "n1", "n2", "n3", alive=alive)
    picture = make.picture(FOUR, alive, (make.stream("S", safe, lone, safe), make.stream("T", lone)))
    inventory = take_inventory(picture, N2, (), None)

    def plan(**options: bool) -> Plan:
        return plan_stream_removal(
            picture, picture.server(N2), picture.streams[0], inventory, allow_online=True, **options
        )

    assert words(plan()) == {"data_loss"}
    assert [one.label for one in plan().lost] == ["APP > S > c0"]
    assert plan(accept_data_loss=True).refusals == ()


def evacuation(picture: Picture, inventory: Inventory = NOTHING) -> Plan:
    return plan_evacuation(picture, [(picture.server(N2), inventory)])


def test_evacuations() -> None:
    alive = frozenset(FOUR)
    three = make.stream("S", make.group(3, "n1", "n2", "n3", alive=alive))
    assert evacuation(make.picture(FOUR, alive, (three,))).refusals == ()
    assert not evacuation(make.picture(FOUR, alive)).needed
    # A copy that was lacking before does not hold up the move of one that is there.
    short = make.stream("S", make.group(3, "n1", "n2", alive=alive), placement={"tags": ["!full"]})
    full = make.picture(FOUR, alive, (short,))
    one_fits = tuple(dataclasses.replace(one, tags=("full",) if one.name == "n4" else ()) for one in full.servers)
    assert evacuation(dataclasses.replace(full, servers=one_fits)).refusals == ()
    small = frozenset(THREE)
    cut = evacuation(make.picture(THREE, small, (make.stream("S", make.group(3, *THREE, alive=small)),)))
    assert words(cut) == {"no_spare", "no_suitable_peers"}
    assert cut.refusals[0].why == Mentions("3 replicas", "without n2", "2 live servers")
    pinned = make.stream("P", make.group(1, "n2", alive=alive), placement={"tags": ["ssd"]})
    assert words(evacuation(make.picture(FOUR, alive, (pinned,)))) == {"no_suitable_peers"}
    old = make.picture(FOUR, alive, (three,))
    old = dataclasses.replace(old, servers=tuple(dataclasses.replace(one, version="2.12.15") for one in old.servers))
    assert evacuation(old).refusals == ()
    lone = dataclasses.replace(old, streams=(make.stream("S", make.group(1, "n2", alive=alive)),))
    assert words(evacuation(lone)) == {"accounts_needed"}
    assert plan_evacuation(lone, [(lone.server(N2), NOTHING)], accounts=("APP",)).refusals == ()
    off = [dataclasses.replace(one, jetstream=one.name != "n2") for one in old.servers]
    assert words(evacuation(dataclasses.replace(old, servers=tuple(off)))) == {"unsupported_by_server"}


def test_without_a_spare_server_the_only_copies_can_leave() -> None:
    alive = frozenset(THREE)
    streams = (make.stream("S", make.group(3, *THREE, alive=alive)), make.stream("T", make.group(1, "n2", alive=alive)))
    picture = make.picture(THREE, alive, streams)
    plan = plan_evacuation(picture, [(picture.server(N2), NOTHING)], everything=False, accounts=("APP",))
    assert (plan.needed, plan.refusals) == (True, ())
    rest = dataclasses.replace(picture, streams=streams[:1])
    assert not plan_evacuation(rest, [(rest.server(N2), NOTHING)], everything=False).needed


def rescue_words(
    picture: Picture, dead: list[str], quorum: int | None = None, known: dict[str, dict[str, int]] | None = None
) -> set[str]:
    return words(plan_rescue(picture, dead, quorum, known, accept_stale=False).plan)


def moving(name: str, to: tuple[str, ...], why: str = "", *consumers: str) -> Stream:
    """A stream on n1, n2, n3 that is being moved."""
    desired = {"replicas": [{"peer": peer_id(one)} for one in to], "status": {"type": "blocked", "description": why}}
    on = dataclasses.replace(make.group(3, *THREE, alive=DEAD_N2), desired=desired)
    alive = make.group(1, "n1", alive=DEAD_N2)
    made = tuple(Consumer("APP", name, one, True, alive) for one in consumers)
    return dataclasses.replace(make.stream(name, on), consumers=made)


def test_evacuations_of_dead_servers() -> None:
    """What is moved off already is no change; what waits for the dead one is not waited for."""
    target = ("n1", "n3", "n4")
    blocked = moving("B", target, "waiting for consumer 'c 1' to migrate")
    transient = moving("T", target, "waiting for consumer 'c' to migrate", "c")
    on_its_way = make.picture(FOUR, DEAD_N2, (blocked, transient))
    assert under_way(on_its_way, N2)
    assert not under_way(make.picture(FOUR, DEAD_N2, (blocked, moving("O", THREE))), N2)
    assert not under_way(make.picture(FOUR, DEAD_N2), N2)
    waiting = held_up(on_its_way, N2)
    assert waiting.keys() == {"APP > B"}
    assert waiting["APP > B"] == Mentions("n2", "only replica", "consumer c 1")
    state = progress(on_its_way, N2, {}).excuse(waiting)
    assert list(state.pending) == ["APP > T"]
    assert state.excused == waiting
    held = Inventory((Held("APP", "B", "c 1"),), ())
    plan = plan_evacuation(on_its_way, [(on_its_way.server(N2), held)])
    assert Mentions("Cannot move", "APP > B", "n2") in plan.warnings


def test_rescues() -> None:
    two_dead = make.picture(THREE, frozenset({"n1"}), leader="")
    plan = plan_rescue(two_dead, ["n2", peer_id("n3")], None, None, accept_stale=False)
    assert plan.plan.refusals == ()
    assert (plan.quorum, frozenset(plan.dead)) == (1, make.ids("n2", "n3"))
    assert rescue_words(two_dead, ["n2"]) == {"not_confirmed_dead"}
    assert rescue_words(two_dead, ["n1", "n2", "n3"]) == {"server_online"}
    assert rescue_words(two_dead, ["n2", "n3", "n7"]) == {"unknown_server"}
    assert rescue_words(two_dead, ["n2", "n3"], 2) == {"quorum_too_high"}
    assert rescue_words(make.picture(THREE, frozenset({"n1"}), leader="n1"), ["n2", "n3"]) == {"leader_known"}
    five = make.picture(make.NAMES, frozenset({"n1", "n2"}), leader="")
    assert plan_rescue(five, ["n3", "n4", "n5"], None, None, accept_stale=False).quorum == 2
    assert rescue_words(five, ["n3", "n4", "n5"], 1) == {"quorum_too_low"}
    assert not plan_rescue(make.picture(THREE, frozenset(THREE)), ["n2"], None, None, accept_stale=False).plan.needed
    routed = dataclasses.replace(
        two_dead,
        servers=tuple(
            dataclasses.replace(one, routes=make.ids("n2") if one.alive else one.routes) for one in two_dead.servers
        ),
    )
    assert rescue_words(routed, ["n2", "n3"]) == {"server_frozen"}
    assert plan_rescue(routed, ["n2", "n3"], None, None, accept_stale=False, fenced=True).plan.refusals == ()


def test_stale_survivors() -> None:
    alive = frozenset({"n1"})
    on = make.stream("S", make.group(3, *THREE, alive=alive))
    picture = make.picture(THREE, alive, (on,), leader="")
    assert rescue_words(picture, ["n2", "n3"], known={"APP": {"S": 10}}) == set()
    assert rescue_words(picture, ["n2", "n3"], known={"APP": {"S": 11}}) == {"stale_survivor"}
    assert rescue_words(picture, ["n2", "n3"], known={"APP": {"S": 10, "NEW": 1}}) == {"stale_survivor"}
    accepted = plan_rescue(picture, ["n2", "n3"], None, {"APP": {"S": 11}}, accept_stale=True)
    assert accepted.plan.refusals == ()
    assert accepted.plan.warnings[0] == Mentions("APP > S", "sequence 10", "11", "lost")


def test_meta_that_differs_counts_the_worst() -> None:
    meta = Meta(make.ids(*THREE), make.ids("n1"), 2, views=(MetaView(peer_id("n1"), make.ids("n1", "n2"), 2, 2),))
    assert meta.size == 3
    assert not meta.has_quorum


@pytest.mark.parametrize(
    ("members", "alive", "wanted", "on", "unhealed"),
    [
        (FOUR, "n1 n3 n4", 3, "n1 n2 n3", False),
        (THREE, "n1 n3", 3, "n1 n2 n3", True),
        (THREE, "n1 n2 n3", 3, "n1 n2 n3", True),
        (("n1", "n2"), "n1 n2", 2, "n1 n2", True),
        (THREE, "n1 n2 n3", 1, "n2", False),
    ],
)
def test_both_removals_know_whether_a_server_takes_the_copy(
    members: tuple[str, ...], alive: str, wanted: int, on: str, unhealed: bool
) -> None:
    live = frozenset(alive.split())
    stream = make.stream("S", make.group(wanted, *on.split(), alive=live))
    picture = make.picture(members, live, (stream,))
    of_stream = plan_stream_removal(picture, picture.server(N2), stream)
    for plan in (removal(picture), of_stream):
        assert (plan.needed, bool(plan.unhealed), "no_spare" in words(plan)) == (True, unhealed, False)
    assert ("10075" in " ".join(of_stream.warnings)) == unhealed


def test_a_stream_on_another_dead_server_does_not_hold_a_removal_up() -> None:
    stream = make.stream("S", make.group(4, "n1", "n3", "n4", "n5", alive=DEAD_N2))
    plan = removal(make.picture(make.NAMES, DEAD_N2, (stream,)), require_spare=True)
    assert (plan.refusals, plan.unhealed) == ((), ())
    assert plan.arithmetic == Mentions("removal", "4 members", "3 live voters", "quorum 3")


def test_a_refusal_is_never_nothing_to_do() -> None:
    stream = make.stream("S", make.group(3, *THREE, alive=frozenset({"n1"})))
    picture = make.picture(THREE, frozenset({"n1"}), (stream,))
    alone = dataclasses.replace(picture, meta=None)
    for plan in (removal(picture), removal(alone), plan_stream_removal(picture, picture.server(N2), stream)):
        assert plan.needed
        assert plan.refusals


def test_a_server_that_may_be_frozen() -> None:
    stream = make.stream("S", make.group(3, *THREE, alive=DEAD_N2))
    picture = make.picture(FOUR, DEAD_N2, (stream,))
    first = make.server("n1", routes=make.ids("n2"), gateways=frozenset({"far"}))
    picture = dataclasses.replace(picture, servers=(first, *picture.servers[1:]))
    assert words(plan_stream_removal(picture, picture.server(N2), stream)) == {"server_frozen"}
    for fenced in (False, True):
        assert ("cluster far" in " ".join(removal(picture, fenced=fenced).warnings)) != fenced


@pytest.mark.parametrize(
    ("name", "advice"), [("n2", "jetstream_peer_evacuate for the dead"), ("n3", "jetstream_peer_evacuate first")]
)
def test_the_way_to_keep_an_only_copy(name: str, advice: str) -> None:
    held = Inventory((Held("APP", "S", source="servers"),), ())
    plan = removal(make.picture(FOUR, DEAD_N2), name, held)
    assert advice in next(one.why for one in plan.refusals if one.word == "data_loss")


def test_a_group_on_other_servers_survives() -> None:
    group = make.group(3, "n1", "n3", "n4", alive=frozenset({"n1"}))
    assert quorum.fate(group, {N2}) == quorum.after_removal(group, {N2}) == quorum.SURVIVES


def test_a_dead_server_takes_no_copy() -> None:
    alive = frozenset({"n1", "n3", "n4"})
    stream = make.stream("S", make.group(4, "n1", "n2", "n3", "n5", alive=alive))
    assert removal(make.picture(make.NAMES, alive, (stream,))).unhealed == ("APP > S",)


def test_a_peer_that_is_no_member_needs_no_proof_of_its_death() -> None:
    group = make.group(3, *THREE, alive=DEAD_N2)
    replicas = tuple(dataclasses.replace(one, ghost=one.peer == N2) for one in group.replicas)
    stream = make.stream("S", dataclasses.replace(group, replicas=replicas))
    picture = make.picture(("n1", "n3", "n4"), DEAD_N2, (stream,))
    assert plan_stream_removal(picture, picture.server(N2), stream).refusals == ()


def test_only_the_user_says_that_a_server_is_fenced() -> None:
    picture = make.picture(FOUR, DEAD_N2)
    routed = dataclasses.replace(picture, servers=(make.server("n1", routes=make.ids("n2")), *picture.servers[1:]))
    assert [one.word for one in alive_refusals(routed, routed.server(N2), allow_online=False)] == ["server_frozen"]


def test_an_evacuation_moves_only_what_is_on_the_server() -> None:
    alive = frozenset(FOUR)
    here, there = make.group(1, "n2", alive=alive), make.group(1, "n3", alive=alive)
    # An evacuation of n3 with an older version gave HALF a second copy, and did not finish.
    half = make.stream("HALF", make.group(2, "n3", "n4", alive=alive), declared=1)
    streams = (make.stream("HERE", here), make.stream("READ", there, here), make.stream("THERE", there, there), half)
    assert [one.name for one in to_move(make.picture(FOUR, alive, streams), {N2})] == ["HERE", "READ"]


def test_an_evacuation_needs_a_member_of_a_cluster_with_a_quorum() -> None:
    lost = make.picture(THREE, frozenset({"n1"}))
    single = dataclasses.replace(lost, meta=None)
    without_n2 = make.picture(("n1", "n3", "n4"), DEAD_N2)
    found = [(plan.needed, words(plan)) for plan in map(evacuation, (lost, single, without_n2))]
    assert found == [(True, {"no_quorum"}), (True, {"not_clustered"}), (False, set())]


@pytest.mark.parametrize(("replicas", "advice"), [(3, "Add a server,"), (4, "Add 2 servers,")])
def test_an_evacuation_says_how_many_servers_are_missing(replicas: int, advice: str) -> None:
    alive = frozenset(THREE)
    picture = make.picture(THREE, alive, (make.stream("S", make.group(replicas, *THREE, alive=alive)),))
    assert advice in evacuation(picture).refusals[0].why


@pytest.mark.parametrize(
    ("alive", "inventory", "needed", "later"),
    [
        (DEAD_N2, NOTHING, False, ""),
        (DEAD_N2, Inventory((Held("APP", "ONE"),), ()), True, "(APP > ONE)."),
        (DEAD_N2, Inventory((), ("APP",)), True, "(names unknown)."),
        # A server that is dead got no stream since the picture. One that answers lists what it has.
        (DEAD_N2, Inventory((), (), as_of=900.0), False, ""),
        (frozenset(FOUR), Inventory((), ("APP",)), False, ""),
    ],
)
def test_what_may_be_on_a_dead_server_leaves_it_later(
    alive: frozenset[str], inventory: Inventory, needed: bool, later: str
) -> None:
    plan = evacuation(make.picture(FOUR, alive), inventory)
    promised = [one[one.index("(") :] for one in plan.warnings if "will move" in one]
    assert (plan.needed, "".join(promised)) == (needed, later)
    assert not any("Cannot move" in one for one in plan.warnings)


@pytest.mark.parametrize(("as_of", "needed"), [(None, False), (900.0, True)])
def test_an_old_picture_does_not_prove_that_a_server_without_jetstream_is_empty(
    as_of: float | None, needed: bool
) -> None:
    picture = make.picture(FOUR, frozenset(FOUR))
    servers = tuple(dataclasses.replace(one, jetstream=one.name != "n2") for one in picture.servers)
    assert evacuation(dataclasses.replace(picture, servers=servers), Inventory((), (), as_of=as_of)).needed is needed


def test_a_move_names_the_streams_for_which_it_needs_credentials() -> None:
    alive = frozenset(FOUR)
    picture = make.picture(FOUR, alive, (make.stream("ONE", make.group(1, "n2", alive=alive)),))
    (refusal,) = plan_evacuation(picture, [(picture.server(N2), NOTHING)], everything=False).refusals
    assert refusal.why == Mentions("n2", "APP > ONE", "credentials", "APP", "accounts")


def test_a_rescue_is_needed_until_the_quorum_is_back() -> None:
    lost = make.picture(THREE, frozenset({"n1"}), leader="")
    exact = plan_rescue(lost, ["n2", "n3"], 1, None, accept_stale=False)
    assert (exact.plan.needed, exact.plan.refusals, exact.quorum) == (True, (), 1)
    single = plan_rescue(dataclasses.replace(lost, meta=None), [], None, None, accept_stale=False).plan
    assert (single.needed, words(single)) == (True, {"not_clustered"})


def test_a_server_that_answered_once_is_not_dead() -> None:
    lost = make.picture(THREE, frozenset({"n1"}), leader="", absent=make.ids("n3"))
    assert rescue_words(lost, ["n2", "n3"]) == {"server_online"}


def test_the_age_of_the_data_needs_the_list_of_each_survivor() -> None:
    lost = make.picture(THREE, frozenset({"n1"}), leader="")
    blind = dataclasses.replace(lost, servers=(make.server("n1", seen=False), *lost.servers[1:]))
    assert rescue_words(blind, ["n2", "n3"]) == set()
    assert rescue_words(blind, ["n2", "n3"], known={"APP": {"DELETED": 0}}) == {"incomplete_picture"}


@pytest.mark.parametrize(
    ("version", "when"),
    [("2.15.2", "about 5 minutes after its removal"), ("2.12.15", "about 3 seconds"), ("2.10.29", "a few seconds")],
)
def test_a_removal_says_when_the_server_would_come_back(version: str, when: str) -> None:
    picture = make.picture(FOUR, DEAD_N2)
    servers = tuple(dataclasses.replace(one, version=version) for one in picture.servers)
    assert removal(dataclasses.replace(picture, servers=servers)).warnings[-1] == Mentions("rejoins", when)


def test_nobody_waits_for_a_copy_that_no_server_can_take() -> None:
    short = make.stream("SHORT", make.group(3, "n1", "n3", alive=DEAD_N2))
    on = dataclasses.replace(make.group(2, "n1", "n3", alive=DEAD_N2), desired={"status": {"description": "scaling"}})
    state = progress(make.picture(("n1", "n3"), DEAD_N2, (short, make.stream("BUSY", on))), N2, {})
    assert state.excused == {"APP > SHORT": Mentions("2 of 3 replicas", "eligible servers")}
    assert state.pending == {"APP > BUSY": "scaling"}


@pytest.mark.parametrize(("last", "new"), [(10, {"last_seq": 0}), (0, {"current": False})])
def test_a_removal_waits_for_the_new_replica_of_a_consumer(last, new):
    alive = frozenset(FOUR) - {"n2"}
    whole = make.group(3, "n1", "n3", "n4", alive=alive, last=last)

    def pending(consumer, targets):
        return progress(
            make.picture(("n1", "n3", "n4"), alive, (make.stream("S", whole, consumer),)), N2, targets
        ).pending

    targets = {}
    assert pending(make.with_replica(whole, "n4", **new), targets) == {"APP > S > c0": Mentions("n4")}
    assert pending(whole, targets) == {}
    assert pending(make.group(3, "n1", "n3", "n4", alive=alive, last=0), targets) == {}


@pytest.mark.parametrize(("leads", "why"), [(False, "no leader"), (True, "n3")])
def test_a_copy_that_nobody_has_seen_proves_no_evacuation(leads: bool, why: str) -> None:
    alive = frozenset(FOUR)
    had = remember({}, make.picture(FOUR, alive, (make.stream("S", make.group(1, "n2", alive=alive)),)), {N2})
    moved = make.stream("S", make.group(1, "n3", alive=alive, leads=leads))
    assert not_proven(had, make.picture(FOUR, alive, (moved,)), {N2}) == {"APP > S": Mentions(why)}


@pytest.mark.parametrize(
    ("changes", "word"),
    [({"other_domains": ("leaf",)}, "several_meta_groups"), ({"duplicates": ("n1",)}, "ambiguous_server")],
)
def test_a_rescue_needs_votes_that_can_be_counted(changes: dict[str, object], word: str) -> None:
    lost = dataclasses.replace(make.picture(THREE, frozenset({"n1"}), leader=""), **changes)  # type: ignore[arg-type]
    assert rescue_words(lost, ["n2", "n3"]) == {word}


def test_neither_an_election_nor_a_cluster_without_voters_is_rescued() -> None:
    assert rescue_words(make.picture(THREE, frozenset({"n1", "n3"}), leader=""), ["n2"]) == {"quorum_not_lost"}
    empty = make.picture(THREE, frozenset({"n1"}), leader="", meta=make.meta_of(THREE, frozenset()))
    assert rescue_words(empty, ["n2", "n3"]) == {"no_survivor"}


def test_a_rescue_without_a_stream_says_to_restore_it() -> None:
    lost = make.picture(THREE, frozenset({"n1"}), leader="")
    plan = plan_rescue(lost, ["n2", "n3"], None, {"APP": {"S": 5}}, accept_stale=True).plan
    assert plan.warnings == (Mentions("APP > S", "sequence 5", "Restore"),)


def test_a_server_whose_jetstream_is_off_is_alive() -> None:
    picture = make.picture(FOUR, frozenset(FOUR))
    (refusal,) = plan_removal(picture, make.server("n2", jetstream=False), NOTHING).refusals
    assert refusal.why == Mentions("n2", "online", "JetStream", "disabled")


def test_a_stream_without_a_quorum_is_not_moved() -> None:
    alive = frozenset({"n1", "n2", "n4"})
    picture = make.picture(FOUR, alive, (make.stream("S", make.group(2, "n2", "n3", alive=alive)),))
    (refusal,) = evacuation(picture).refusals
    assert refusal.why == Mentions("no quorum", "APP > S", "Restart n3")


@pytest.mark.parametrize("results", [None, {"removed": []}])
def test_a_refusal_carries_the_results(results):
    plan = removal(make.picture(FOUR, frozenset(FOUR)))
    with pytest.raises(RefusedError) as refused:
        plan.check(results)
    assert refused.value.values == (results or plan.values())


@pytest.mark.parametrize(
    ("unknown", "accepted", "codes"),
    [
        ([], [], {"data_loss"}),
        ([], ["APP > OTHER"], {"data_loss"}),
        ([], ["APP > S > durable"], set()),
        ([], ["APP > S"], set()),
        (["APP"], ["APP"], set()),
        (["APP"], ["APP > S"], {"unknown_holdings"}),
    ],
)
def test_a_removal_loses_only_what_was_accepted(unknown, accepted, codes):
    lost = Held("APP", "S", "durable"), Held("APP", "S", "ephemeral", ephemeral=True)
    assert words(only_accepted(Plan(make.server("n2"), True, lost=lost), unknown, accepted)) == codes
    assert words(only_accepted(Plan(make.server("n2"), False, lost=lost), unknown, accepted)) == set()


@pytest.mark.parametrize(("version", "warns"), [("2.14.10", True), ("2.15.2", False)])
def test_a_removal_warns_of_an_older_meta_leader(version, warns):
    picture = make.picture(FOUR, DEAD_N2, (make.stream("S", make.group(3, *THREE, alive=DEAD_N2)),))
    mixed = make.with_servers(picture, "n1", version=version)
    assert ("old_meta_leader" in [one.cause for one in removal(mixed).warnings]) is warns


def test_a_rescue_reports_the_lost_sequences():
    alive = frozenset({"n1"})
    picture = make.picture(THREE, alive, (make.stream("S", make.group(3, *THREE, alive=alive, last=10)),))
    (stale,), (absent,) = behind(picture, {"APP": {"S": 15, "GONE": 7}})
    assert (stale.sequences, absent.sequences) == ((11, 15), (1, 7))


def test_a_dead_server_can_be_evacuated_only_as_a_whole():
    picture = make.picture(FOUR, DEAD_N2, (make.stream("S", make.group(3, *THREE, alive=DEAD_N2)),))
    plan = evacuation(picture)
    assert (plan.refusals, [one.cause for one in plan.warnings]) == ((), ["still_member"])
    (refusal,) = plan_evacuation(picture, [(picture.server(N2), NOTHING)], everything=False).refusals
    assert (refusal.word, refusal.why) == ("unsupported_by_server", Mentions("n2", "individual streams"))
