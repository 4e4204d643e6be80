# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The requests that stop and start a pod, and the timeouts. tests/k8s sends them to a real API server."""

from __future__ import annotations

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared.statefulset import StatefulSet

from unit.mentions import Mentions
from unit.report.clusters import KUBERNETES, raw_pod, raw_statefulset
from unit.report.playing import Host

pytestmark = pytest.mark.usefixtures("pauses")

OURS = "natsops.jetstream/node_loss"
RUNNING = raw_pod("nats-2", ready=True)
PATCHED = raw_pod("nats-2", ready=True, finalizers=[OURS])
TERMINATING = raw_pod("nats-2", deleted=True, finalizers=[OURS, "example.com/other"])
TERMINATED = raw_pod("nats-2", deleted=True, finalizers=[OURS], phase="Succeeded")
HOLD = {"metadata": {"finalizers": [OURS]}}
RELEASE = {"metadata": {"$deleteFromPrimitiveList/finalizers": [OURS]}}
DELETE = {"preconditions": {"uid": "uid-nats-2"}}


def supervised(*states, patched=(PATCHED,), replicas=3):
    """`states`: the pod at each read, or None if it does not exist."""
    reads = [{"resources": [one] if one else []} for one in (raw_statefulset("js", replicas=replicas), *states)]
    host = Host(k8s_info=reads, k8s=[{"result": one} for one in patched])
    return StatefulSet(host, {"kubernetes": KUBERNETES, "verb": "node_loss"}), host


def changes(host):
    return [one.get("definition") or one["delete_options"] for one in host.asked("k8s")]


def test_a_pod_gets_its_finalizer_before_it_is_deleted(pauses):
    supervisor, host = supervised(RUNNING, TERMINATING, TERMINATED)
    assert supervisor.stop("nats-2") == Mentions("nats-2", "blocked")
    assert (changes(host), len(pauses)) == ([HOLD, DELETE], 2)


def test_a_pod_that_is_replaced_before_the_patch_is_patched_again():
    supervisor, host = supervised(RUNNING, None, RUNNING, TERMINATED, patched=({}, PATCHED))
    supervisor.stop("nats-2")
    assert changes(host) == [HOLD, HOLD, DELETE]


def test_a_stuck_pod_counts_as_stopped_only_if_it_is_confirmed_dead(pauses):
    supervisor, host = supervised(raw_pod("nats-2", deleted=True))
    with pytest.raises(InputError, match=r"nats-2.* 300 s"):
        supervisor.stop("nats-2")
    assert sum(pauses) == 301
    assert supervisor.stop("nats-2", dead=True) == Mentions("nats-2", "stuck")
    assert changes(host) == []


def test_a_pod_beyond_the_replicas_needs_no_finalizer():
    supervisor, host = supervised(RUNNING, replicas=2)
    assert supervisor.stop("nats-2") == Mentions("StatefulSet", "no longer", "nats-2")
    assert changes(host) == []


@pytest.mark.parametrize(
    ("pod", "dead", "sent"),
    [
        (TERMINATING, True, [{**DELETE, "gracePeriodSeconds": 0}, RELEASE]),
        (TERMINATING, False, [RELEASE]),
        (TERMINATED, True, [RELEASE]),
        (RUNNING, True, []),
        (None, True, []),
    ],
)
def test_only_a_dead_pod_that_does_not_terminate_is_deleted_by_force(pod, dead, sent):
    supervisor, host = supervised(pod)
    supervisor.start("nats-2", dead=dead)
    assert changes(host) == sent
