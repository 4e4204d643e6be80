# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Stands in for the scheduler, the storage and the kubelet: it runs a nats-server for each pod of a StatefulSet.

A deleted pod ends as in the kubelet's status manager (syncPod, canBeDeleted): its process stops, its phase becomes
final, and then it is deleted with a grace period of 0 and its uid as precondition.
"""

from __future__ import annotations

import dataclasses
import json
import threading
from pathlib import Path
from typing import Any

import yaml

from servers import Cluster, Options, Server, wait_for
from servers.config import merge
from servers.supervised import Address

from .control_plane import ControlPlane

Json = dict[str, Any]


class Pods(Cluster):
    """A StatefulSet in a namespace of its own. Routes name every pod, and `urls` is one address for the ready ones."""

    def __init__(self, plane: ControlPlane, namespace: str, options: Options, size: int = 3, prefix: str = "") -> None:
        extra = merge({"cluster": {"no_advertise": True}}, options.extra)
        super().__init__(dataclasses.replace(options, extra=extra), size=0)
        self.plane, self.namespace, self.prefix = plane, namespace, prefix
        for number in range(size):
            node = self._make_node(f"{prefix}nats-{number}")
            node.choose_ports()
            node.routes = lambda: [f"nats-route://{one.host}:{one.cluster_port}" for one in self.nodes]
        self._ready: set[str] = set()
        self.address = Address(lambda: [node.port for node in self.running if node.name in self._ready])
        #: Uids of claims whose volume is gone, and of pods whose node is gone.
        self._lost: set[str] = set()
        self._running: dict[str, str] = {}
        self._lock, self._closed = threading.Lock(), threading.Event()
        self._thread = threading.Thread(target=self._work, daemon=True)

    @property
    def urls(self) -> list[str]:
        """The one address."""
        return [self.address.url]

    def install(self) -> Pods:
        """Create the StatefulSet, and wait until the cluster is ready."""
        manifest = yaml.safe_load(Path(__file__).with_name("statefulset.yml").read_text(encoding="utf-8"))
        manifest["spec"]["replicas"] = len(self.nodes)
        manifest["spec"]["template"]["spec"]["containers"][0]["env"][1]["value"] = f"{self.prefix}$(POD_NAME)"
        self.plane.kubectl("create", "namespace", self.namespace)
        self.plane.kubectl("-n", self.namespace, "apply", "-f", "-", text=json.dumps(manifest))
        self._thread.start()
        wait_for(lambda: len(self._ready) == len(self.nodes), 180, "all pods are ready")
        self.wait_ready(120)
        return self

    def objects(self, kind: str) -> dict[str, Json]:
        """The pods or the persistentvolumeclaims, by name."""
        status, found = self.plane.request("GET", self._path(kind))
        assert status == 200, found
        return {one["metadata"]["name"]: one for one in found["items"]}

    def claims(self) -> dict[str, str]:
        """The uid of each claim."""
        return {name: one["metadata"]["uid"] for name, one in self.objects("persistentvolumeclaims").items()}

    def held(self) -> list[str]:
        """The pods with a finalizer."""
        return sorted(name for name, one in self.objects("pods").items() if one["metadata"].get("finalizers"))

    def spec(self) -> Json:
        """The specification of the StatefulSet."""
        return self.plane.request("GET", f"/apis/apps/v1/namespaces/{self.namespace}/statefulsets/nats")[1]["spec"]

    def lose_volume(self, *pods: str) -> None:
        """The server ends, and no pod starts with this claim again."""
        self._lose([self.claims()[f"nats-js-{one}"] for one in pods], pods)

    def lose_node(self, *pods: str) -> None:
        """As `lose_volume`, and nobody ends the pod when it is deleted."""
        uids = [self.objects("pods")[one]["metadata"]["uid"] for one in pods]
        self._lose([*uids, *(self.claims()[f"nats-js-{one}"] for one in pods)], pods)

    def close(self) -> None:
        """End the stand-in and the servers."""
        self._closed.set()
        if self._thread.is_alive():
            self._thread.join()
        self.address.close()
        super().close()

    def _lose(self, uids: list[str], pods: tuple[str, ...]) -> None:
        with self._lock:
            self._lost.update(uids)
            for name in pods:
                self.node(self.prefix + name).kill()
                self._status(self.objects("pods")[name], "Running", ready=False)

    def _path(self, kind: str, *more: str) -> str:
        return "/".join([f"/api/v1/namespaces/{self.namespace}/{kind}", *more])

    def _work(self) -> None:
        while not self._closed.wait(0.5):
            with self._lock:
                pods, claims = self.objects("pods"), self.objects("persistentvolumeclaims")
                for node in self.nodes:
                    name = node.name.removeprefix(self.prefix)
                    pod = pods.get(name)
                    if self._running.get(name) != (pod and pod["metadata"]["uid"]):
                        node.kill()  # Its pod was deleted by force.
                    if pod and pod["metadata"]["uid"] not in self._lost:
                        self._sync(node, pod, claims.get(f"nats-js-{name}"))

    def _sync(self, node: Server, pod: Json, claim: Json | None) -> None:
        meta, name = pod["metadata"], pod["metadata"]["name"]
        if meta.get("deletionTimestamp"):
            self._ready.discard(node.name)
            node.stop(60)
            if meta.get("deletionGracePeriodSeconds"):
                self._status(pod, "Succeeded", ready=False)
                options = {"gracePeriodSeconds": 0, "preconditions": {"uid": meta["uid"]}}
                self.plane.request("DELETE", self._path("pods", name), options)
            return
        disk = claim["metadata"] if claim else {}
        usable = bool(disk) and disk["uid"] not in self._lost and not disk.get("deletionTimestamp")
        if not pod["spec"].get("nodeName"):
            if usable:
                binding = {"metadata": {"name": name, "uid": meta["uid"]}, "target": {"name": "node"}}
                self.plane.request("POST", self._path("pods", name, "binding"), binding)
            return
        if usable and not node.running:
            (self.root / disk["uid"]).mkdir(exist_ok=True)
            node.store.unlink(missing_ok=True)
            node.store.symlink_to(self.root / disk["uid"])
            node.start(wait=False)
            self._running[name] = meta["uid"]
        ready = node.running and node.monitor("/healthz?js-server-only=true", 5).get("status") == "ok"
        if pod["status"]["phase"] != "Running" or ready != (node.name in self._ready):
            self._status(pod, "Running", ready=ready)

    def _status(self, pod: Json, phase: str, *, ready: bool) -> None:
        name = pod["metadata"]["name"]
        status = {"phase": phase, "conditions": [{"type": "Ready", "status": str(ready)}]}
        patch = {"metadata": {"uid": pod["metadata"]["uid"]}, "status": status}
        self.plane.request("PATCH", self._path("pods", name, "status"), patch)
        (self._ready.add if ready else self._ready.discard)(self.prefix + name)
