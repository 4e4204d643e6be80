# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The programs of Kubernetes from conda-forge, and the collection kubernetes.core: ``python -m k8s.programs``."""

from __future__ import annotations

from pathlib import Path

from servers.packages import from_conda
from tools import checkout

KUBERNETES = "1.34.3"
PACKAGES = {
    "etcd": ("etcd", "3.4.16"),
    "kube-apiserver": ("kubernetes-server", KUBERNETES),
    "kube-controller-manager": ("kubernetes-server", KUBERNETES),
    "kubectl": ("kubernetes-client", KUBERNETES),
}
VENV = checkout.CACHE / "venv-kubernetes"
#: Has kubernetes.core, and nothing else of the package that it came in.
COLLECTIONS = VENV / "collections"


def program(name: str) -> Path:
    """Its path; it is installed if it is missing. Raises BinaryError."""
    return from_conda(*PACKAGES[name], f"bin/{name}")


def main() -> None:
    """Install what is missing."""
    for name in PACKAGES:
        program(name)
    link = COLLECTIONS / "ansible_collections" / "kubernetes"
    link.parent.mkdir(parents=True, exist_ok=True)
    link.unlink(missing_ok=True)
    link.symlink_to(next(VENV.glob("lib/python*/site-packages/ansible_collections/kubernetes")))
    checkout.link_collection()


if __name__ == "__main__":
    main()
