# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The order in which runbooks stop, wipe and start servers by commands, and where a fault ends that."""

from __future__ import annotations

import pytest
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared.cluster import CatchUp

from unit.mentions import Mentions
from unit.report.clusters import COMMANDS, NAMES, picture, stream
from unit.report.playing import Host, failure, play, take_steps

pytestmark = pytest.mark.usefixtures("pauses")

WHOLE, STOPPED = picture(), picture(dead=["n3"])
ONLY_REPLICA = picture(dead=["n3"], only_on_dead=[{"name": "APP > NEW", "ephemeral": False}])
LAST = {"servers": ["n3"], "confirm": ["n3"]}
LOST = {"dead": ["n2", "n3"], "confirm_dead": ["n2", "n3"]}


def host_with(*states, **answers):
    usual = {"command": {"rc": 0}, "peer_evacuate": {}, "peer_remove": {"members": ["n1", "n2"]}, "meta_rescue": {}}
    return Host(**{"cluster_info": list(states), **usual, **answers})


def act(verb, host, **own):
    return take_steps(verb, host, **{"commands": COMMANDS, **own})


def scale_down(*after_the_stop, **own):
    return act("scale_down", host_with(WHOLE, WHOLE, *after_the_stop), **LAST, **own)


def test_a_server_is_removed_once_it_is_silent(pauses):
    assert scale_down(WHOLE, WHOLE, STOPPED) == ("evacuate n3, stop n3, remove n3", "")
    assert len(pauses) == 2


@pytest.mark.parametrize(
    ("state", "reason"),
    [
        (WHOLE, Mentions("n3", "still responds")),
        (picture(dead=["n2", "n3"]), Mentions("n2", "unresponsive")),
        ({**STOPPED, "findings": [{"id": "streams_not_listed", "detail": "n2 is slow."}]}, Mentions("(n2 is slow)")),
        ({**STOPPED, "meta": {**STOPPED["meta"], "leader": None}}, Mentions("meta group", "no leader")),
    ],
)
def test_a_server_is_started_again_if_the_cluster_does_not_settle(state, reason, pauses):
    taken, failed = scale_down(state)
    assert (taken, sum(pauses)) == ("evacuate n3, stop n3, start n3", 120)
    assert failed == reason


def test_a_stream_that_is_created_before_the_stop_is_moved_too():
    again = "evacuate n3, stop n3, start n3"
    assert scale_down(ONLY_REPLICA, WHOLE, STOPPED) == (f"{again}, evacuate n3, stop n3, remove n3", "")
    taken, failed = scale_down(*[ONLY_REPLICA, WHOLE] * 3)
    assert taken == f"{again}, {again}, {again}"
    assert failed == Mentions("only replica", "APP > NEW", "Restarted n3")


def test_without_a_start_command_the_operator_is_asked_to_start_it():
    taken, failed = scale_down(ONLY_REPLICA, commands={"n3": {"stop": ["true"]}})
    assert taken == "evacuate n3, stop n3"
    assert failed == Mentions("only replica", "APP > NEW", "Start n3", "disk")


def test_a_stop_command_may_fail_only_for_a_server_that_is_already_down():
    broken = {"rc": 255, "stderr": "no route to host"}
    taken, failed = act("scale_down", host_with(WHOLE, command=broken), **LAST)
    assert taken == "evacuate n3, stop n3"
    assert failed == Mentions("stop", "n3", "no route to host")
    assert act("scale_down", host_with(STOPPED, command=broken), **LAST) == ("fence n3, remove n3", "")


def test_a_rerun_only_stops_a_server_that_is_already_removed():
    removed = picture(names=NAMES[:2])
    assert act("scale_down", host_with({**removed, "servers": WHOLE["servers"]}), **LAST) == ("fence n3", "")
    assert play("scale_down", host_with(removed), commands=COMMANDS, **LAST)["outcome"] == "nothing_to_do"


def test_check_mode_runs_no_command():
    host = host_with(WHOLE)
    report = play("scale_down", host, check=True, commands=COMMANDS, **LAST)
    assert (report["outcome"], report["changed"], host.asked("command")) == ("planned", True, [])


def test_a_critical_finding_afterwards_fails_the_run():
    finding = {"id": "stream_no_leader", "severity": "critical", "objects": ["APP > A"], "detail": "No leader."}
    host = host_with(WHOLE, picture(findings=[finding]))
    report = play("scale_down", host, {"steps": []}, commands=COMMANDS, **LAST)
    assert report["outcome"] == "failed"
    assert "APP > A: No leader." in report["sentence"]


def old_cluster(*dead, empty=(), meta_size=3):
    """A version without a rescue. `empty`: live servers that do not vote yet, and count `meta_size` members."""
    state = picture(dead=[*dead, *empty], version="2.12.15")
    for one in (*state["servers"], *state["meta"]["members"]):
        if one["name"] in empty:
            one.update(alive=True, meta_size=meta_size, meta_size_if_empty=meta_size)
    return state


def quorum_loss(*after_a_start, **own):
    return act("quorum_loss", host_with(*[old_cluster("n2", "n3")] * 2, *after_a_start), **LOST, **own)


def test_no_server_starts_before_the_survivor_has_a_snapshot(pauses):
    state = old_cluster("n2", "n3")
    state["meta"]["unsnapshotted"] = 4
    taken, failed = act("quorum_loss", host_with(state), **LOST)
    assert (taken, sum(pauses)) == ("", 120)
    assert failed == Mentions("n1", "Raft snapshot")


def test_streams_elect_their_leaders_before_the_second_server_starts(pauses):
    electing, elected = ({**old_cluster("n3"), "streams": [stream(leader=one)]} for one in (None, "n1"))
    assert quorum_loss(*[electing] * 3, elected, old_cluster()) == ("start n2, start n3", "")
    assert len(pauses) == 1


@pytest.mark.parametrize(
    ("commands", "expected"),
    [(COMMANDS, "start n2, stop n2"), ({name: {"start": ["true"]} for name in NAMES}, "start n2")],
)
def test_no_second_server_starts_beside_an_empty_one_with_too_few_routes(commands, expected):
    dangerous = old_cluster("n3", empty=["n2"], meta_size=2)
    taken, failed = quorum_loss(dangerous, commands=commands)
    assert taken == expected
    assert failed == Mentions("n2", "empty disk", "cluster_size", "2", "3")
    assert play("quorum_loss", host_with(dangerous), commands=commands, **LOST)["outcome"] == "refused"


def test_servers_that_elect_no_leader_fail_the_run():
    taken, failed = quorum_loss(old_cluster(empty=["n2", "n3"]), wait_leader=30)
    assert taken == "start n2, start n3"
    assert failed == Mentions("30 s", "meta group", "no leader")


@pytest.mark.parametrize(
    ("after", "reason"),
    [
        (failure("No server answers."), Mentions("Cannot verify", "No server answers.")),
        (old_cluster("n1"), Mentions("data", "n1", "vote")),
        (picture(findings=[{"id": "survivor_left_out", "detail": "n1 is out.", "remedy": ""}]), Mentions("n1 is out.")),
    ],
)
def test_a_quorum_without_the_survivor_is_no_success(after, reason):
    report = play("quorum_loss", host_with(old_cluster("n2", "n3"), after), {"steps": []}, commands=COMMANDS, **LOST)
    assert report["outcome"] == "failed"
    assert report["sentence"] == reason


@pytest.mark.parametrize(
    ("state", "reason"),
    [
        (STOPPED, Mentions("n3", "respond")),
        (picture(servers=[{**WHOLE["servers"][2], "listed": False}]), Mentions("streams", "n3", "listed")),
        (old_cluster(empty=["n3"]), Mentions("n3", "meta group log")),
        (picture(stream(leader=None)), Mentions("n3", "APP > A (no leader)")),
    ],
)
def test_what_is_not_caught_up(state, reason):
    assert CatchUp("n3")(state) == reason


@pytest.mark.parametrize(("version", "restarts"), [("2.10.29", 2), ("2.11.17", 0)])
def test_an_empty_server_without_the_meta_log_is_restarted_at_most_twice(version, restarts, pauses):
    stalled = picture(version=version)
    stalled["servers"][2] |= {"streams": 0, "health": "not current"}
    host = host_with(WHOLE, WHOLE, WHOLE, STOPPED, stalled)
    taken, failed = act("replace_disks", host, **LAST, wait_timeout=600)
    assert taken == "evacuate n3, stop n3, wipe n3, start n3, " + "stop n3, start n3, " * restarts + "catch_up n3"
    assert failed == Mentions("600 s", "n3")
    assert sum(pauses) == 600


@pytest.mark.parametrize(
    ("commands", "restart"), [(COMMANDS, ", stop n3, start n3"), ({name: {"start": ["true"]} for name in NAMES}, "")]
)
def test_quorum_loss_restarts_a_stalled_server_if_it_can_stop_it(commands, restart):
    stalled = picture(version="2.10.29")
    stalled["servers"][1]["streams"] = 1
    stalled["servers"][2] |= {"streams": 0, "health": "not current"}
    assert quorum_loss(stalled, commands=commands) == ("start n2, start n3" + restart * 2, "")
