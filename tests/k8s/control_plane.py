# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""etcd, kube-apiserver and the controller manager on loopback. There are no nodes, no scheduler and no containers."""

from __future__ import annotations

import http.client
import json
import secrets
import ssl
import subprocess
from pathlib import Path
from typing import Any

from cryptography.hazmat.primitives import serialization
from cryptography.hazmat.primitives.asymmetric import rsa

from servers import process, wait_for

from .programs import program

_CONTROLLERS = "statefulset,garbagecollector,pvc-protection,serviceaccount,job,cronjob"


class ControlPlane:
    """Starts when it is made. `kubeconfig` is that of an administrator."""

    def __init__(self, root: Path) -> None:
        self.root = root
        self._children: list[subprocess.Popen[bytes]] = []
        self._token = secrets.token_hex(16)
        self._ca = root / "certs" / "apiserver.crt"
        client, peer, self.port = process.free_ports(3)
        store, peers = f"http://127.0.0.1:{client}", f"http://127.0.0.1:{peer}"
        key = rsa.generate_private_key(65537, 2048).private_bytes(
            serialization.Encoding.PEM, serialization.PrivateFormat.TraditionalOpenSSL, serialization.NoEncryption()
        )
        (root / "key.pem").write_bytes(key)
        (root / "tokens.csv").write_text(f"{self._token},admin,admin,system:masters\n", encoding="utf-8")
        self._start(
            "etcd",
            data_dir=root / "etcd",
            listen_client_urls=store,
            advertise_client_urls=store,
            listen_peer_urls=peers,
            initial_advertise_peer_urls=peers,
            initial_cluster=f"default={peers}",
        )
        self._start(
            "kube-apiserver",
            etcd_servers=store,
            bind_address="127.0.0.1",
            advertise_address="127.0.0.1",
            endpoint_reconciler_type="none",
            secure_port=self.port,
            cert_dir=self._ca.parent,
            token_auth_file=root / "tokens.csv",
            authorization_mode="RBAC",
            service_account_issuer="https://127.0.0.1",
            service_account_key_file=root / "key.pem",
            service_account_signing_key_file=root / "key.pem",
            service_cluster_ip_range="10.0.0.0/24",
        )
        wait_for(self._is_ready, 300, f"the API server is ready; its log is in {root}", 0.5)
        self.kubeconfig = self.config_for("admin", self._token)
        options = {"secure_port": 0, "leader_elect": "false", "controllers": _CONTROLLERS}
        self._start("kube-controller-manager", kubeconfig=self.kubeconfig, **options)

    def config_for(self, user: str, token: str) -> Path:
        """Write a kubeconfig."""
        cluster = {"server": f"https://127.0.0.1:{self.port}", "certificate-authority": str(self._ca)}
        config = {
            "apiVersion": "v1",
            "kind": "Config",
            "clusters": [{"name": "test", "cluster": cluster}],
            "users": [{"name": user, "user": {"token": token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": user}}],
            "current-context": "test",
        }
        path = self.root / f"{user}.kubeconfig"
        path.write_text(json.dumps(config), encoding="utf-8")
        return path

    def request(self, method: str, path: str, body: Any = None) -> tuple[int, Any]:
        """The status and the answer. A PATCH is a merge patch."""
        context = ssl.create_default_context(cafile=str(self._ca))
        connection = http.client.HTTPSConnection("127.0.0.1", self.port, context=context, timeout=60)
        kind = "application/merge-patch+json" if method == "PATCH" else "application/json"
        try:
            headers = {"Authorization": f"Bearer {self._token}", "Content-Type": kind}
            connection.request(method, path, None if body is None else json.dumps(body), headers)
            answer = connection.getresponse()
            text = answer.read()
            return answer.status, json.loads(text) if text.startswith(b"{") else text
        finally:
            connection.close()

    def kubectl(self, *words: str | Path, text: str | None = None) -> str:
        """What kubectl prints, as the administrator."""
        command = [program("kubectl"), "--kubeconfig", self.kubeconfig, "--cache-dir", self.root / "kubectl", *words]
        done = subprocess.run(command, input=text, capture_output=True, text=True, timeout=120, check=False)
        assert done.returncode == 0, done.stderr
        return done.stdout

    def close(self) -> None:
        """End all programs."""
        for child in self._children:
            process.kill(child)

    def _start(self, which: str, **options: Any) -> None:
        words = [f"--{name.replace('_', '-')}={value}" for name, value in options.items()]
        self._children.append(process.spawn([str(program(which)), *words], self.root / f"{which}.log"))

    def _is_ready(self) -> bool:
        try:
            return self.request("GET", "/readyz")[0] == 200
        except OSError:
            return False
