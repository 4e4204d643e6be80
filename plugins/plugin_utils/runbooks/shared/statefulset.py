# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Stops and starts the servers of a StatefulSet, through the collection kubernetes.core.

A pod is held back with a finalizer, and then deleted. Its containers end, but its name stays taken, so the StatefulSet
cannot start the next one. The StatefulSet itself is not changed: no rollout begins, and Helm or Argo CD undo nothing.
"""

from __future__ import annotations

import functools
import time
import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError

from ..report import Json, sentence_of
from . import pods
from .facts import Pod, PodSet
from .modules import NO_MODULE, Ask, Module, has_failed
from .results import Picture, Result, Server
from .variables import ClusterVariables, Kubernetes

# Seconds. The chart gives a pod 60 to end.
_STOP, _PAUSE = 300.0, 1.0
_READ = [("get", "apps", "statefulsets"), ("get", "", "pods"), ("list", "", "pods")]
HOLD = [("patch", "", "pods"), ("delete", "", "pods")]
WIPE = [("get", "", "persistentvolumeclaims"), ("delete", "", "persistentvolumeclaims")]
SCALE = [("patch", "apps", "statefulsets/scale")]
_WITHOUT = "Alternatively, unset jetstream_kubernetes and set jetstream_commands."


class KubernetesResult(Result, total=False):
    """Of the modules of kubernetes.core. The objects in it are as Kubernetes has them."""

    result: Json
    resources: list[Json]


class StatefulSet:
    """The supervisor on Kubernetes. Servers are given by their names in NATS. Every method raises InputError."""

    def __init__(self, ask: Ask, own: ClusterVariables) -> None:
        pods.check(own["kubernetes"])
        self._ask = ask
        self._given = own["kubernetes"]
        self._finalizer = f"{pods.HELD}{own['verb']}"

    @functools.cached_property
    def _set(self) -> PodSet:
        name, namespace = self._given["statefulset"], self._given["namespace"]
        try:
            found = self._read("StatefulSet", api_version="apps/v1", name=name)
        except InputError:
            # The module's sentence about a missing right is a page of HTTP headers.
            self.need_rights([])
            raise
        if not found:
            raise InputError(
                f"StatefulSet {name} does not exist in namespace {namespace}. Correct jetstream_kubernetes. To list "
                "StatefulSets: kubectl get statefulsets --all-namespaces"
            )
        return pods.of_statefulset(found[0])

    def look(self) -> PodSet:
        """The StatefulSet as in `pods.of_statefulset`, with `pods` by the names of their servers."""
        own, now = f"{self._set['statefulset']}-", time.time()
        found = {one["metadata"]["name"]: one for one in self._read("Pod", label_selectors=self._set["selector"])}
        mine = {name: one for name, one in found.items() if name.removeprefix(own).isdigit()}
        return {**self._set, "pods": {self._set["prefix"] + name: pods.of_pod(one, now) for name, one in mine.items()}}

    def need_rights(self, rights: t.Iterable[tuple[str, str, str]]) -> None:
        """Ask Kubernetes before anything is touched: a run that may stop a pod but not release it does harm."""
        wanted = [*_READ, *rights]
        reviews = [_review(self._given, *one) for one in wanted]
        answers = self._module("k8s", "check permissions", {"definition": reviews}, real=True)["result"]["results"]
        lacking = [
            f"{one[0]} {one[2]}" for one, answer in zip(wanted, answers) if not answer["result"]["status"]["allowed"]
        ]
        if lacking:
            raise InputError(
                f"Nothing was changed: the Kubernetes user has no permission to {', '.join(lacking)} in namespace "
                f"{self._given['namespace']}. Grant it the role in examples/kubernetes/repair-rights.yml."
            )

    def can(self, verb: str, server: str) -> bool:
        return server in self._set["servers"] and (verb != "wipe" or bool(self._set["claim"]))

    def preview(self, verb: str, server: Server, picture: Picture) -> str:  # noqa: ARG002 - as in Supervisor
        """`need_rights` checks whether it will work."""
        return f"deletes PVC {pods.claim_name(self._set, server['name'])}" if verb == "wipe" else ""

    def stop(self, server: str, *, dead: bool = False) -> str:
        name, deadline = pods.pod_name(self._set, server), time.monotonic() + _STOP
        while True:
            pod = self._pod(name)
            if not self.can("start", server):
                return f"the StatefulSet no longer runs pod {name}"
            if pod and not pod["ending"]:
                pod = self._hold(name)
            if pod and pod["held_by"] and (pod["stopped"] or dead):
                return f"pod {name} is blocked from restarting"
            # A pod that is being deleted takes no finalizer. If its node is gone, it stays without one.
            if pod and pod["stuck"] and dead:
                return f"pod {name} is stuck terminating"
            if time.monotonic() > deadline:
                raise InputError(
                    f"Pod {name} did not terminate within {_STOP:g} s. Its disk is unchanged. Check that its node is "
                    f"up: kubectl -n {self._set['namespace']} describe pod {name}. Then rerun the runbook."
                )
            time.sleep(_PAUSE)

    def wipe(self, server: str, store: str) -> str:  # noqa: ARG002 - the claim is the store
        """Kubernetes keeps the claim until the pod is released. Then the StatefulSet makes a new one."""
        name = pods.claim_name(self._set, server)
        self._module("k8s", f"delete PVC {name}", self._named("PersistentVolumeClaim", name, state="absent"))
        return f"deleted PVC {name}"

    def start(self, server: str, *, dead: bool = False) -> str:
        name = pods.pod_name(self._set, server)
        pod = self._pod(name)
        forced = bool(dead and pod and pod["ending"] and not pod["stopped"])
        if pod and forced:
            self._delete(name, pod["uid"], gracePeriodSeconds=0)
        if pod and pod["held_by"]:
            ours = [f"{pods.HELD}{one}" for one in pod["held_by"]]
            self._patch(name, "release", {"$deleteFromPrimitiveList/finalizers": ours})
        return f"released pod {name}{' by force: its node did not respond' if forced else ''}"

    def disk(self, server: str) -> str:
        """The id of the server's claim; empty if there is none."""
        found = self._read("PersistentVolumeClaim", name=pods.claim_name(self._set, server))
        return str(found[0]["metadata"]["uid"]) if found else ""

    def scale(self, replicas: int) -> str:
        """Set the number of pods."""
        name = self._set["statefulset"]
        options = self._named("StatefulSet", name, api_version="apps/v1", replicas=replicas, wait=False)
        self._module("k8s_scale", f"scale {name}", options)
        return f"{replicas} pods"

    def _hold(self, name: str) -> Pod | None:
        raw = self._patch(name, "add a finalizer to", {"finalizers": [self._finalizer]})
        if not raw:
            return None
        self._delete(name, raw["metadata"]["uid"])
        return {**pods.of_pod(raw, time.time()), "ending": True}

    def _patch(self, name: str, what: str, metadata: Json) -> Json:
        options = self._named("Pod", name, state="patched", merge_type="strategic-merge")
        return dict(
            self._module("k8s", f"{what} pod {name}", {**options, "definition": {"metadata": metadata}})["result"]
        )

    def _delete(self, name: str, uid: str, **more: int) -> None:
        options = self._named("Pod", name, state="absent", delete_options={"preconditions": {"uid": uid}, **more})
        self._module("k8s", f"delete pod {name}", options)

    def _pod(self, name: str) -> Pod | None:
        found = self._read("Pod", name=name)
        return pods.of_pod(found[0], time.time()) if found else None

    def _named(self, kind: str, name: str, **more: t.Any) -> Json:
        return {"kind": kind, "name": name, "namespace": self._given["namespace"], **more}

    def _read(self, kind: str, **which: t.Any) -> list[Json]:
        options = {"kind": kind, "namespace": self._given["namespace"], **which}
        return list(self._module("k8s_info", f"read a {kind}", options)["resources"])

    def _module(self, module: str, what: str, options: Json, *, real: bool = False) -> KubernetesResult:
        login = {key: self._given.get(key) for key in ("kubeconfig", "context")}
        found = self._ask(Module[KubernetesResult](f"kubernetes.core.{module}"), {**login, **options}, real=real)
        if found.get("error") == NO_MODULE:
            raise InputError(
                "jetstream_kubernetes needs the collection kubernetes.core, which is not installed. Install it with"
                " ansible-galaxy collection install kubernetes.core, and its library with pip install kubernetes."
                f" {_WITHOUT}"
            )
        if has_failed(found):
            raise InputError(
                f"Cannot {what} in Kubernetes namespace {self._given['namespace']}: "
                f"{sentence_of(found)[:400].rstrip('.')}. See docs/setup.md for the backup host requirements."
            )
        return found


def _review(given: Kubernetes, verb: str, group: str, resource: str) -> Json:
    kind, _slash, part = resource.partition("/")
    asked = {"namespace": given["namespace"], "verb": verb, "group": group, "resource": kind, "subresource": part}
    asked["name"] = given["statefulset"] if kind == "statefulsets" else ""
    return {
        "apiVersion": "authorization.k8s.io/v1",
        "kind": "SelfSubjectAccessReview",
        "spec": {"resourceAttributes": asked},
    }
