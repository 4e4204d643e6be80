# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A StatefulSet and its pods, reduced to what the runbooks need; pure. A pod's specification may have secrets in it."""

from __future__ import annotations

import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.module_utils._base.times import parse_datetime

from ..report import Json, Step
from . import cluster
from .facts import ClusterFacts, Pod, PodSet
from .modules import ran
from .results import Finding

#: Begins the finalizer that holds a pod back. The name of the runbook follows.
HELD = "natsops.jetstream/"
_OPTIONS = ("namespace", "statefulset", "kubeconfig", "context")
_POD_NAME = "$(POD_NAME)"
# A pod is stuck if it is still there so many seconds after its grace period.
_LATE = 10
#: Their remedies say to start a dead server, or else to remove it.
_OF_DEAD_SERVERS = frozenset(
    {
        "member_dead",
        "meta_quorum_at_edge",
        "placement_cannot_be_met",
        *(
            f"{kind}_{word}"
            for kind in ("stream", "consumer")
            for word in ("quorum_lost", "quorum_at_edge", "only_on_dead_server")
        ),
    }
)


def check(given: t.Any) -> None:
    """Raise InputError if `jetstream_kubernetes` cannot be meant."""
    named = isinstance(given, dict) and all(given.get(key) and isinstance(given[key], str) for key in _OPTIONS[:2])
    if not named or set(given) - set(_OPTIONS):
        raise InputError(
            "jetstream_kubernetes requires namespace and statefulset, and also accepts kubeconfig and context. "
            "Example: {namespace: nats, statefulset: nats}."
        )


def of_statefulset(raw: Json) -> PodSet:
    """A StatefulSet as Kubernetes returns it, still without its pods."""
    name, spec = raw["metadata"]["name"], raw["spec"]
    containers = spec["template"]["spec"]["containers"]
    # The chart's serverNamePrefix. In a super-cluster, only it tells the pods of two clusters apart.
    named = [
        one.get("value") or "" for each in containers for one in each.get("env") or () if one["name"] == "SERVER_NAME"
    ]
    prefix = next((one.removesuffix(_POD_NAME) for one in named if one.endswith(_POD_NAME)), "")
    claims = [one["metadata"]["name"] for one in spec.get("volumeClaimTemplates") or ()]
    claims = [one for one in claims if one.endswith("-js")] or [one for one in claims if not one.endswith("-resolver")]
    first, strategy, status = (spec.get("ordinals") or {}).get("start", 0), spec["updateStrategy"], raw["status"]
    automatic = strategy["type"] == "RollingUpdate" and not (strategy.get("rollingUpdate") or {}).get("partition")
    return {
        "namespace": raw["metadata"]["namespace"],
        "statefulset": name,
        "prefix": prefix,
        "servers": [f"{prefix}{name}-{number}" for number in range(first, first + spec["replicas"])],
        "claim": claims[0] if len(claims) == 1 else "",
        "selector": [f"{key}={value}" for key, value in (spec["selector"].get("matchLabels") or {}).items()],
        "rolling": automatic and status.get("currentRevision") != status.get("updateRevision"),
    }


def unreadable(given: t.Any) -> PodSet:
    """What stands for a StatefulSet that could not be read. Advice must still fit it."""
    namespace = given.get("namespace") if isinstance(given, dict) else ""
    return {"namespace": namespace or "NAMESPACE", "prefix": "", "servers": [], "pods": {}}


def of_pod(raw: Json, now: float) -> Pod:
    """A pod as Kubernetes returns it."""
    meta, status = raw["metadata"], raw.get("status") or {}
    ending = meta.get("deletionTimestamp")
    stopped = bool(ending) and (
        meta.get("deletionGracePeriodSeconds") == 0 or status["phase"] in ("Failed", "Succeeded")
    )
    conditions = {one["type"]: one for one in status.get("conditions") or ()}
    held = [one.removeprefix(HELD) for one in meta.get("finalizers") or () if one.startswith(HELD)]
    ready = not ending and conditions.get("Ready", {}).get("status") == "True"
    waiting = [(one["state"].get("waiting") or {}).get("reason") for one in status.get("containerStatuses") or ()]
    why = next(filter(None, [*waiting, conditions.get("PodScheduled", {}).get("message")]), "")
    state = "Terminating" if ending else "ready" if ready else f"{status.get('phase')}, not ready"
    return {
        "uid": meta["uid"],
        "ready": ready,
        "ending": bool(ending),
        "stopped": stopped,
        "stuck": bool(ending) and not stopped and now > _seconds(str(ending)) + _LATE,
        "held_by": held,
        "state": f"{state} ({why.rstrip('.')})" if why and not ending else state,
    }


def _seconds(moment: str) -> float:
    return parse_datetime(moment).timestamp()


def pod_name(seen: PodSet, server: str) -> str:
    """The pod of a server. `seen`: as `of_statefulset` returns it."""
    return (cluster.matching(server, seen["servers"]) or server).removeprefix(seen["prefix"])


def claim_name(seen: PodSet, server: str) -> str:
    """The claim with the streams of a server."""
    return f"{seen['claim']}-{pod_name(seen, server)}"


def held_servers(facts: ClusterFacts) -> list[str]:
    """The servers whose pods a run has left held back."""
    return sorted(name for name, pod in ((facts.get("kubernetes") or {}).get("pods") or {}).items() if pod["held_by"])


def describe(seen: PodSet, server: str) -> str:
    """The state of a server's pod, as a sentence."""
    pod = seen["pods"].get(server)
    state = "does not exist" if pod is None else f"is {pod['state']}"
    by = f". A {pod['held_by'][0]} run has blocked its restart with a finalizer" if pod and pod["held_by"] else ""
    return f"Pod {pod_name(seen, server)} in namespace {seen['namespace']} {state}{by}."


def new_disk_steps(seen: PodSet, server: str) -> list[Step]:
    """The plan for a dead server whose disk is given up."""
    effect = f"deletes PVC {claim_name(seen, server)}, and its data unless the volume is retained"
    return [
        {"step": "wipe", "object": server, "reason": "disk is lost", "effect": effect},
        {"step": "start", "object": server, "reason": "rejoins under its original name with a new PVC"},
    ]


def release_steps(servers: t.Iterable[str]) -> list[Step]:
    """The plan for pods that a killed run has left held back."""
    return [{"step": "release", "object": one, "reason": "an earlier run blocked the pod's restart"} for one in servers]


def need_pods(seen: PodSet, servers: t.Iterable[str], *, claims: bool = True) -> None:
    """Raise InputError unless the StatefulSet runs these servers, and with `claims` unless their disks are known."""
    where = f"StatefulSet {seen['statefulset']} in namespace {seen['namespace']}"
    others = [one for one in servers if one not in seen["servers"]]
    if others:
        raise InputError(
            f"Nothing was changed: {where} does not run {', '.join(others)}. It runs "
            f"{', '.join(seen['servers']) or 'no server'}. Correct the server name or jetstream_kubernetes."
        )
    if claims and not seen["claim"]:
        raise InputError(
            f"Nothing was changed: cannot determine which PVC of {where} stores the streams. It needs a single volume "
            "claim template, or one whose name ends with -js, as in the Helm chart."
        )


def need_down(seen: PodSet, servers: t.Iterable[str]) -> None:
    """Raise InputError if the pod of a silent server is ready. Its disk would be deleted while it runs."""
    ready = [one for one in servers if (seen["pods"].get(one) or {}).get("ready")]
    if ready:
        raise InputError(
            f"Nothing was changed: {ready[0]} does not respond, but its pod in namespace {seen['namespace']} is "
            "ready. The server has just started or failed, it is partitioned, or jetstream_kubernetes points to "
            "another cluster. Check the kubectl context, and retry in a minute."
        )


def is_pod(seen: PodSet, server: str) -> bool:
    """Whether the name is one that the StatefulSet gives its servers, at any size."""
    own = f"{seen['prefix']}{seen['statefulset']}-"
    return server.startswith(own) and server.removeprefix(own).isdigit()


def with_pod_remedies(found: t.Sequence[Finding], facts: ClusterFacts) -> list[Finding]:
    """The findings, with remedies for pods if a StatefulSet runs the servers."""
    seen, picture = facts.get("kubernetes"), ran(facts.get("cluster"))
    if not seen:
        return list(found)
    dead = cluster.dead_members(picture) if picture.get("meta") else []
    names = " ".join(pod_name(seen, one) for one in dead)
    remedy = (
        f"Find out why the pod does not start: kubectl -n {seen['namespace']} describe pod {names}. If it starts "
        "with its existing PVC, no data is lost. If the volume is lost, replace it with the node_loss runbook."
    )
    # Without a quorum, each remedy says to get that back first.
    fits = dead and picture["meta"]["has_quorum"]
    return [{**one, "remedy": remedy} if fits and one["id"] in _OF_DEAD_SERVERS else one for one in found]
