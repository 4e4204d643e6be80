# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the runbooks that stop servers read from pods and pictures, and when they refuse."""

from __future__ import annotations

import base64
import json

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks import replace_disks, wording
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared import cluster, pods

from unit.mentions import Mentions
from unit.report.clusters import COMMANDS, NAMES, picture, raw_statefulset, stream
from unit.report.playing import Host, play, steps


def note(**content):
    return {"content": base64.b64encode(json.dumps(content).encode()).decode()}


def planned(verb, cluster, slurp=None, **own):
    host = Host(
        cluster_info=cluster, slurp=slurp, stat={"stat": {"exists": bool(slurp)}}, peer_evacuate={"streams": []}
    )
    return play(verb, host, **{"commands": COMMANDS, **own})


def test_a_copy_must_reach_the_first_mark_and_not_the_newest():
    lacks = cluster.CatchUp("n2")
    assert lacks(picture(stream(ends=(30, None, 30)))) == Mentions("n2", "APP > A", "no replica")
    assert lacks(picture(stream(ends=(40, 29, 40)))) == Mentions("n2", "APP > A", "29 of 30")
    assert lacks(picture(stream(ends=(50, 30, 50)))) == ""


def test_an_empty_leader_is_no_measure():
    assert "sequence 0 of 30" in cluster.CatchUp("n2")(picture(stream(ends=(0, 0, 30))))


def test_the_meta_leader_is_last_and_a_finished_server_is_left_alone():
    done = note(replaced={"n2": "id-n2", "n3": "an earlier start"}, stopped="")
    report = planned("replace_disks", picture(stream()), done)
    assert [one.partition(" |")[0] for one in steps(report, "plan")] == ["replace n3", "replace n1"]


def test_only_a_server_that_the_run_has_stopped_may_be_off():
    cluster = picture(stream(), dead=["n3"])
    assert "node_loss -e node_loss_server=n3" in planned("replace_disks", cluster)["sentence"]
    report = planned("replace_disks", cluster, note(replaced={}, stopped="n3"))
    assert (report["outcome"], report["plan"][0]["object"]) == ("planned", "n3")


@pytest.mark.parametrize(
    ("verb", "cluster", "own", "said"),
    [
        ("replace_disks", picture(stream(ends=(1, 1))), {}, Mentions("APP > A", "lose quorum")),
        ("replace_disks", picture(names=NAMES[:2]), {}, Mentions("meta group", "lose quorum", "2 members")),
        ("replace_disks", picture(stream(live_replicas=2, whole=False)), {}, Mentions("APP > A (2 of 3 replicas)")),
        ("replace_disks", picture(accounts=["APP", "OTHER"]), {}, Mentions("jetstream_accounts", "OTHER")),
        (
            "replace_disks",
            picture(),
            {"commands": {"n1": {"stop": "a text"}}},
            Mentions("jetstream_commands", "stop n1, wipe n1, start n1"),
        ),
        ("replace_disks", picture(), {"confirm": ["n1"]}, Mentions("replace_disks_confirm", "n1, n2, n3")),
        ("replace_disks", picture(), {"servers": ["n9"]}, Mentions("'n9'", "n1, n2, n3")),
        ("scale_down", picture(), {"servers": ["n2", "n3"]}, Mentions("2 servers", "1 server")),
        ("scale_down", picture(), {"servers": []}, Mentions("scale_down_servers", "empty")),
        ("scale_down", picture(), {"servers": ["n9"]}, Mentions("'n9'", "n1, n2, n3")),
        (
            "scale_down",
            picture(names=[*NAMES, "n4"], dead=["n2"]),
            {"servers": ["n4"]},
            Mentions("node_loss -e node_loss_server=n2"),
        ),
    ],
)
def test_refusals(verb, cluster, own, said):
    report = planned(verb, cluster, **own)
    assert report["outcome"] == "refused"
    assert report["sentence"] == said


@pytest.mark.parametrize("verb", ["replace_disks", "scale_down"])
def test_the_plan_names_streams_that_can_skip_messages(verb):
    moves = {"streams": ["APP > S"], "sources_at_risk": ["APP > S"]}
    host = Host(cluster_info=picture(), slurp={}, peer_evacuate=moves)
    warnings = play(verb, host, commands=COMMANDS, servers=["n3"])["warnings"]
    assert Mentions("sources", "APP > S") in warnings


def test_the_note_of_a_newer_version_is_refused_and_a_damaged_one_is_not_believed():
    with pytest.raises(InputError, match="version 2"):
        replace_disks.read_note(note(version=2))
    assert replace_disks.read_note(note(replaced=5)) == {"replaced": {}, "stopped": "", "limits": {}, "old_stores": {}}


def statefulset(*claims, **spec):
    return pods.of_statefulset(raw_statefulset(*claims, **spec))


@pytest.mark.parametrize(
    ("claims", "chosen"),
    [
        (("nats-resolver", "nats-js"), "nats-js"),
        (("data",), "data"),
        (("a", "b"), ""),
        (("nats-resolver",), ""),
        ((), ""),
    ],
)
def test_the_claim_with_the_streams_is_never_guessed(claims, chosen):
    assert statefulset(*claims)["claim"] == chosen


def test_pods_may_begin_at_another_number():
    assert statefulset(ordinals={"start": 5})["servers"] == ["nats-5", "nats-6", "nats-7"]


@pytest.mark.parametrize(
    ("grace", "now", "state"), [(60, 5, (False, False)), (60, 11, (False, True)), (0, 11, (True, False))]
)
def test_a_deleted_pod_has_stopped_only_if_its_node_says_so(grace, now, state):
    meta = {"uid": "u", "deletionTimestamp": "1970-01-01T00:00:00Z", "deletionGracePeriodSeconds": grace}
    pod = pods.of_pod({"metadata": meta, "status": {"phase": "Running"}}, now)
    assert (pod["stopped"], pod["stuck"]) == state


def test_no_pod_gets_a_new_name():
    told = {"next": ["Start a server with a new name: that helps.", "Add a server with a new name."]}
    assert wording.on_kubernetes(told) == {
        "next": ["Scale the StatefulSet up: that helps.", "Scale the StatefulSet up."]
    }
