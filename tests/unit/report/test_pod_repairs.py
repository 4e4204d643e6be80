# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the repair runbooks refuse and do on Kubernetes."""

from __future__ import annotations

from unittest import mock

import pytest
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared import steps
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared.statefulset import StatefulSet

from unit.mentions import Mentions
from unit.report.clusters import KUBERNETES, PODS, picture, raw_pod, raw_statefulset, reviews
from unit.report.playing import Host, failure, play, take_steps

pytestmark = pytest.mark.usefixtures("pauses")

WHOLE, ONE_DEAD, TWO_DEAD = (picture(names=PODS, dead=PODS[alive:]) for alive in (3, 2, 1))
STATEFULSET = raw_statefulset("js")
READY = raw_pod("nats-2", ready=True)
HELD = raw_pod("nats-2", deleted=True, phase="Succeeded", finalizers=["natsops.jetstream/node_loss"])
CONFIRMED = {
    "node_loss": {"server": "nats-2", "disk": "lost", "confirm_dead": "nats-2"},
    "quorum_loss": {"dead": ["nats-1", "nats-2"], "confirm_dead": ["nats-1", "nats-2"]},
    "scale_down": {"servers": ["nats-2"], "confirm": ["nats-2"]},
    "replace_disks": {"servers": ["nats-2"], "confirm": ["nats-2"]},
}
NEW_DISKS = "fence nats-1, fence nats-2, wipe nats-1, start nats-1, wipe nats-2, start nats-2"


def host_with(*states, pod=None, statefulset=STATEFULSET, **answers):
    def read(options):
        found = pod if options["kind"] == "Pod" else statefulset
        return {"resources": [found] if found else []}

    usual = {name: {} for name in ("account_hold", "account_recover", "peer_evacuate", "slurp")}
    usual |= {"meta_rescue": {"leader": "nats-0"}, "peer_remove": {"members": PODS[:2]}}
    return Host(**{"cluster_info": list(states), "k8s_info": read, "k8s": reviews(), **usual, **answers})


def report_of(verb, host, **own):
    return play(verb, host, **{"kubernetes": KUBERNETES, **CONFIRMED[verb], **own})


def act(verb, host, **own):
    """The steps of a confirmed plan, and its failure. The supervisor has its own tests."""
    with mock.patch.object(steps, "supervisor_of", return_value=mock.Mock(StatefulSet)):
        return take_steps(verb, host, kubernetes=KUBERNETES, **{**CONFIRMED[verb], **own})


@pytest.mark.parametrize(
    ("verb", "state", "found", "own", "reason"),
    [
        (
            "node_loss",
            ONE_DEAD,
            {},
            {"kubernetes": {"namespace": "x"}},
            Mentions("jetstream_kubernetes", "namespace and statefulset"),
        ),
        ("node_loss", ONE_DEAD, {"statefulset": None}, {}, Mentions("StatefulSet nats", "not exist")),
        ("node_loss", ONE_DEAD, {"k8s_info": failure("refused")}, {}, Mentions("StatefulSet", "refused")),
        ("node_loss", ONE_DEAD, {"k8s": reviews("patch")}, {}, Mentions("permission", "patch pods")),
        ("node_loss", ONE_DEAD, {}, {"server": "nats-7"}, Mentions("StatefulSet", "nats-7")),
        ("node_loss", ONE_DEAD, {"statefulset": raw_statefulset("a", "b")}, {}, Mentions("which PVC")),
        ("node_loss", ONE_DEAD, {"pod": READY}, {}, Mentions("nats-2", "namespace x", "is ready")),
        (
            "node_loss",
            {**WHOLE, "servers": [{**WHOLE["servers"][2], "jetstream": False}]},
            {},
            {},
            Mentions("nats-2", "JetStream", "not running"),
        ),
        ("quorum_loss", TWO_DEAD, {"pod": READY}, {}, Mentions("nats-2", "namespace x", "is ready")),
        ("scale_down", ONE_DEAD, {"pod": READY}, {}, Mentions("nats-2", "namespace x", "is ready")),
        ("scale_down", WHOLE, {}, {"servers": ["nats-0"]}, Mentions("nats-2 instead of nats-0")),
        (
            "scale_down",
            WHOLE,
            {"statefulset": {**STATEFULSET, "status": {"updateRevision": "2"}}},
            {},
            Mentions("rollout status statefulset/nats"),
        ),
        (
            "replace_disks",
            picture(),
            {},
            {"servers": []},
            Mentions("nats-0, nats-1, nats-2", "n1, n2, n3", "replace_disks_servers"),
        ),
        ("replace_disks", WHOLE, {"peer_evacuate": failure("No room.")}, {}, Mentions("No room.")),
    ],
)
def test_refusals(verb, state, found, own, reason):
    report = report_of(verb, host_with(state, **found), **own)
    assert report["outcome"] == "refused"
    assert report["sentence"] == reason


@pytest.mark.parametrize(
    ("verb", "state", "own", "text"),
    [
        ("node_loss", ONE_DEAD, {"confirm_dead": ""}, Mentions("deletes", "PVC", "nats-2")),
        ("node_loss", ONE_DEAD, {"disk": "unknown"}, Mentions("restart nats-2", "disk")),
        ("quorum_loss", TWO_DEAD, {"confirm_dead": []}, Mentions("deletes", "PVCs", "nats-1, nats-2")),
    ],
)
def test_a_claim_stays_until_its_loss_is_confirmed(verb, state, own, text):
    report = report_of(verb, host_with(state), **own)
    assert report["outcome"] == "planned"
    assert report["sentence"] == text


@pytest.mark.parametrize("state", [WHOLE, {"scope": "account", "findings": []}])
def test_a_pod_that_is_back_keeps_its_claim(state):
    assert report_of("node_loss", host_with(state, pod=READY))["outcome"] == "nothing_to_do"


def test_a_lost_disk_is_replaced():
    taken = "fence nats-2, wipe nats-2, start nats-2, catch_up nats-2"
    assert act("node_loss", host_with(ONE_DEAD, WHOLE)) == (taken, "")


def test_a_held_pod_with_an_intact_disk_is_only_released():
    host = host_with(ONE_DEAD, WHOLE, pod=HELD)
    assert act("node_loss", host, disk="intact") == ("release nats-2, catch_up nats-2", "")


@pytest.mark.parametrize(
    ("answers", "taken", "failed", "holds"),
    [
        ({}, NEW_DISKS, "", 1),
        ({"account_hold": failure("No backups.", error="path_not_found")}, NEW_DISKS, "", 1),
        ({"account_hold": failure("Denied.")}, "fence nats-1, fence nats-2", "Denied.", 1),
        ({"meta_rescue": [{}, failure("No leader.")]}, "fence nats-1, fence nats-2", "No leader.", 0),
        ({"meta_rescue": [{}, failure("No routes.", error="no_routes")]}, NEW_DISKS, "", 0),
    ],
)
def test_the_rescue_and_the_hold_come_before_the_first_wipe(answers, taken, failed, holds):
    host = host_with(TWO_DEAD, TWO_DEAD, WHOLE, **answers)
    assert act("quorum_loss", host) == (taken, failed)
    assert len(host.asked("account_hold")) == holds


def test_a_rerun_does_not_wipe_the_pod_that_is_back():
    host = host_with(ONE_DEAD, WHOLE, pod=HELD)
    assert act("quorum_loss", host) == ("fence nats-2, wipe nats-2, start nats-2", "")
    assert not host.asked("meta_rescue")


def test_a_removed_pod_is_released_only_after_the_scaling():
    taken = "evacuate nats-2, stop nats-2, remove nats-2, scale nats, release nats-2"
    assert act("scale_down", host_with(WHOLE, WHOLE, ONE_DEAD)) == (taken, "")


@pytest.mark.parametrize("claims", [("js",), ()])
def test_the_plan_names_the_claims_that_stay(claims):
    report = report_of("scale_down", host_with(WHOLE, statefulset=raw_statefulset(*claims)), confirm=[])
    named = [one.partition("delete pvc ")[2] for one in report["warnings"] if "delete pvc" in one]
    assert named == [f"{one}-nats-2" for one in claims]


def test_a_pod_on_its_old_claim_is_not_replaced():
    _taken, failed = act("replace_disks", host_with(WHOLE, WHOLE, WHOLE, ONE_DEAD, WHOLE))
    assert failed == Mentions("nats-2", "old PVC")


def test_node_loss_restarts_a_pod_that_never_gets_the_meta_log():
    stalled = picture(names=PODS, version="2.10.29")
    stalled["servers"][2] |= {"streams": 0, "health": "not current"}
    taken, failed = act("node_loss", host_with(ONE_DEAD, *[stalled] * 40, WHOLE))
    assert (taken, failed) == (
        "fence nats-2, wipe nats-2, start nats-2, stop nats-2, start nats-2, catch_up nats-2",
        "",
    )
