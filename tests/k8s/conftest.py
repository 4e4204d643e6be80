# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""One control plane for a process of pytest, and a StatefulSet for each test."""

from __future__ import annotations

import secrets
from contextlib import ExitStack

import pytest

from integration.cluster import kit
from integration.runbook import Runbooks
from servers import Options
from servers.ansible import collections_path
from tools import checkout

from . import programs
from .control_plane import ControlPlane
from .kubelet import Pods

EXAMPLE = checkout.ROOT / "examples" / "kubernetes"


@pytest.fixture(scope="session")
def plane(tmp_path_factory):
    made = ControlPlane(tmp_path_factory.mktemp("control-plane"))
    yield made
    made.close()


@pytest.fixture
def install(plane, server_version, tmp_path):
    """Returns the pods, a client, and the runbooks. These have only the rights of the example's service account."""
    with ExitStack() as stack:

        def make(size=3, prefix="", **options):
            namespace = f"nats-{secrets.token_hex(3)}"
            names = [f"{prefix}nats-{number}" for number in range(size)]
            given = {"version": server_version, "tags": {name: [f"only:{name}"] for name in names}, **options}
            pods = Pods(plane, namespace, Options(**given), size, prefix)
            stack.callback(pods.close)
            pods.install()
            app = kit.App(pods)
            stack.callback(app.close)
            plane.kubectl("-n", namespace, "apply", "-f", EXAMPLE / "repair-rights.yml")
            token = plane.kubectl("-n", namespace, "create", "token", "nats-repair").strip()
            where = {
                "namespace": namespace,
                "statefulset": "nats",
                "kubeconfig": str(plane.config_for(namespace, token)),
            }
            runbooks = Runbooks(
                pods,
                tmp_path,
                jetstream_kubernetes=where,
                jetstream_save_path=str(tmp_path / "saved"),
                ansible_python_interpreter=str(programs.VENV / "bin" / "python"),
            )
            runbooks.environment["ANSIBLE_COLLECTIONS_PATH"] = f"{collections_path()}:{programs.COLLECTIONS}"
            runbooks.secrets.append(token)
            return pods, app, runbooks

        yield make
