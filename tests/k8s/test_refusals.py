# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What is wrong with jetstream_kubernetes is said before a pod is touched."""

from __future__ import annotations

import sys

import pytest

pytestmark = pytest.mark.timeout(1200)
CONFIRMED = {"replace_disks_servers": ["nats-0"], "replace_disks_confirm": ["nats-0"]}


def test_wrong_input(install, plane):
    pods, _app, runbooks = install()
    right, before = runbooks.variables()["jetstream_kubernetes"], (pods.claims(), [one.pid for one in pods.nodes])

    def refusal(**own):
        ran = runbooks.run("replace_disks", **CONFIRMED, **own)
        assert (ran.code, ran.report["outcome"]) == (2, "refused"), ran.output
        return ran.report["sentence"]

    admin = {**right, "kubeconfig": str(plane.kubeconfig)}
    assert "StatefulSet stan does not exist" in refusal(jetstream_kubernetes={**admin, "statefulset": "stan"})
    assert "permission to get statefulsets" in refusal(jetstream_kubernetes={**right, "namespace": "default"})
    assert "namespace and statefulset" in refusal(jetstream_kubernetes={"namespace": "nats"})
    assert "Python library (kubernetes)" in refusal(ansible_python_interpreter=sys.executable)
    only_get = '[{"op": "replace", "path": "/rules/3/verbs", "value": ["get"]}]'
    plane.kubectl("-n", pods.namespace, "patch", "role", "nats-repair", "--type=json", "-p", only_get)
    assert "permission to delete persistentvolumeclaims" in refusal()
    assert (pods.claims(), [one.pid for one in pods.nodes], pods.held()) == (*before, [])


def test_the_pods_of_another_cluster_keep_their_disks(install):
    others, _app, elsewhere = install()
    where, claims = elsewhere.variables()["jetstream_kubernetes"], others.claims()
    pods, _app, runbooks = install()
    pods.lose_volume("nats-1")
    own = {"node_loss_server": "nats-1", "node_loss_disk": "lost", "node_loss_confirm_dead": "nats-1"}
    refused = runbooks.run("node_loss", jetstream_kubernetes=where, **own)
    assert (refused.code, refused.report["outcome"]) == (2, "refused"), refused.output
    assert refused.names("jetstream_kubernetes", "another cluster")
    refused = runbooks.run("scale_down", jetstream_kubernetes=where, scale_down_servers=["nats-1", "nats-2"])
    assert refused.names("jetstream_kubernetes", "another cluster"), refused.output
    assert (others.claims(), others.held()) == (claims, [])
