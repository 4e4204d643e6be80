# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the integration tests share."""

from __future__ import annotations

import os
import subprocess
import sys
import tempfile
from collections.abc import Iterator

import pytest

from integration.cluster import kit
from servers import binaries

UNSHARE = ["unshare", "--map-root-user", "--mount"]


@pytest.hookimpl(tryfirst=True)
def pytest_pyfunc_call(pyfuncitem: pytest.Function) -> bool | None:
    """Run a test that mounts in a namespace of its own, where a user who is not root may do that."""
    if not pyfuncitem.get_closest_marker("mounts"):
        return None
    binaries.requested.append("mount")
    if os.geteuid() == 0:
        return None
    probe = subprocess.run(["env", *UNSHARE, "true"], capture_output=True, text=True, check=False)
    if probe.returncode:
        why = f"NOT TESTED: it needs root, or the program unshare and user namespaces: {probe.stderr.strip()}"
        (pytest.fail if os.environ.get("CI") else pytest.skip)(why)
    # The processes that this run keeps warm would not see what is mounted there.
    env = {name: value for name, value in os.environ.items() if not name.startswith(("NATSOPS_KEPT", "PYTEST_"))}
    with tempfile.TemporaryDirectory() as scratch:
        command = [*UNSHARE, sys.executable, "-m", "pytest", f"--basetemp={scratch}/t", pyfuncitem.nodeid]
        done = subprocess.run(
            command, cwd=pyfuncitem.config.rootpath, env=env, capture_output=True, text=True, check=False
        )
    if "NOT TESTED" in done.stdout and not done.returncode:
        pytest.skip(done.stdout[done.stdout.index("NOT TESTED") :].partition("\n")[0])
    assert done.returncode == 0, done.stdout + done.stderr
    return True


@pytest.fixture
def apps() -> Iterator[list[kit.App]]:
    """Clients to be closed at the end."""
    made: list[kit.App] = []
    yield made
    for app in made:
        app.close()
