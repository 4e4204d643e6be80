# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The role backup_host installs its optional libraries from wheels only, and its jobs use the compiled kernels."""

import asyncio
import shutil
import subprocess
import sys
import tarfile
import tempfile

import pytest

from bench.streams import fill
from integration.hosts.kit import Controller
from servers.host import PYTHON, Host
from tools import checkout

pytestmark = [pytest.mark.slow, pytest.mark.timeout(1800)]

WHEELS, BUILT = "/srv/wheels", "/srv/built"


def add_wheels(host, *requirements):
    pip = [sys.executable, "-m", "pip", "--python", PYTHON]
    with tempfile.TemporaryDirectory() as directory:
        subprocess.run([*pip, "wheel", "--quiet", "--wheel-dir", directory, *requirements], check=True)
        shutil.copytree(directory, host.path(WHEELS), dirs_exist_ok=True)


def add_source_of_numba(host, directory):
    """A source distribution that is newer than every wheel. An attempt to build it creates BUILT."""
    directory.mkdir()
    (directory / "backend.py").write_text(f"open({BUILT!r}, 'w').close()")
    (directory / "pyproject.toml").write_text(
        '[build-system]\nrequires = []\nbuild-backend = "backend"\nbackend-path = ["."]\n'
    )
    with tarfile.open(host.path(f"{WHEELS}/numba-99.tar.gz"), "w:gz") as archive:
        archive.add(directory, "numba-99")


def installed(host):
    python = ("/opt/natsops/bin/natsops-run", "python", "-c")
    return [
        name for name in ("cramjam", "re2", "numba") if not host.run(*python, f"import {name}", check=False).returncode
    ]


def kernels_after_a_verification(host):
    host.run("systemctl", "start", "natsops-verify")
    return {path: path.stat().st_mtime_ns for path in host.path("/var/lib/natsops").rglob("kernels-*.bin")}


def test_an_offline_host_gets_each_accelerator_once_it_has_a_wheel(make_server, tmp_path):
    server = make_server()
    asyncio.run(fill(server, "ORDERS", 100 << 20))
    with Host("offline") as host:
        controller = Controller(tmp_path, server, host)
        # Without this feature, pip 23.0 prints a deprecation warning for --no-binary.
        from_source = ["--no-binary numba", "--use-feature=no-binary-enable-wheel-cache"]
        controller.variables["backup_host_requirements"] = ["--no-index", f"--find-links {WHEELS}", *from_source]
        add_wheels(host, "-r", checkout.ROOT / "tests/requirements/core-2.19.txt")
        add_wheels(host, "cramjam")
        add_source_of_numba(host, tmp_path / "source")
        assert "library numba is not installed" in controller.run().output
        assert installed(host) == ["cramjam"]
        assert (controller.changes(), controller.changes("--check")) == (0, 0)

        add_wheels(host, "numba", "google-re2")
        assert "library numba is not installed" not in controller.run().output
        assert installed(host) == ["cramjam", "re2", "numba"]
        assert not host.path(BUILT).exists()
        compiled = kernels_after_a_verification(host)
        assert compiled
        assert kernels_after_a_verification(host) == compiled
