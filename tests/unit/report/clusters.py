# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Results of jetstream_cluster_info and objects of Kubernetes, for the runbooks that stop servers."""

from __future__ import annotations

import yaml

from tools import checkout

PODS = ("nats-0", "nats-1", "nats-2")
KUBERNETES = {"namespace": "x", "statefulset": "nats"}
NAMES = ("n1", "n2", "n3")
COMMANDS = {name: {verb: ["true"] for verb in ("stop", "wipe", "start")} for name in [*NAMES, "n4"]}


def stream(name="A", ends=(30, 30, 30), **more):
    replicas = [
        {"name": server, "last_seq": end, "present": end is not None, "pending": False}
        for server, end in zip(NAMES, ends)
    ]
    counts = {"num_replicas": len(ends), "live_replicas": len(ends), "whole": True, "desired": None}
    return {"account": "APP", "stream": name, "leader": "n1", "replicas": replicas, "consumers": [], **counts, **more}


def picture(*streams, names=NAMES, dead=(), version="2.15.3", **more):
    members = [{"name": one, "peer": one, "alive": one not in dead, "voter": one not in dead} for one in names]
    servers = [
        {**one, "id": f"id-{one['name']}", "member": True, "listed": True, "health": "ok", "version": version}
        for one in members
    ]
    meta = {"members": members, "size": len(names), "needed": len(names) // 2 + 1, "unsnapshotted": 0}
    meta["live_voters"] = len(names) - len(dead)
    meta["has_quorum"] = meta["live_voters"] >= meta["needed"]
    meta["leader"] = names[0] if meta["has_quorum"] else None
    return {
        "scope": "cluster",
        "accounts": ["APP"],
        "findings": [],
        "only_on_dead": [],
        "servers": servers,
        "meta": meta,
        "streams": list(streams),
        **more,
    }


def raw_statefulset(*claims, **spec):
    raw = yaml.safe_load((checkout.ROOT / "tests/k8s/statefulset.yml").read_text(encoding="utf-8"))
    raw["spec"] |= {"updateStrategy": {"type": "RollingUpdate"}, **spec}
    raw["spec"]["volumeClaimTemplates"] = [{"metadata": {"name": one}} for one in claims]
    return {**raw, "metadata": {"name": "nats", "namespace": "x"}, "status": {}}


def raw_pod(name, *, ready=False, deleted=False, phase="Running", finalizers=()):
    metadata = {"name": name, "uid": f"uid-{name}", "finalizers": list(finalizers)}
    if deleted:
        metadata["deletionTimestamp"] = "1970-01-01T00:00:00Z"
    return {"metadata": metadata, "status": {"phase": phase, "conditions": [{"type": "Ready", "status": str(ready)}]}}


def reviews(*denied):
    """The result of kubernetes.core.k8s for a list of access reviews. `denied`: verbs."""

    def answer(options):
        verbs = [one["spec"]["resourceAttributes"]["verb"] for one in options["definition"]]
        return {"result": {"results": [{"result": {"status": {"allowed": one not in denied}}} for one in verbs]}}

    return answer
