# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a developer's shell knows about clouds reaches no test and no tool."""

from __future__ import annotations

import os
import subprocess
import sys

import pytest

from tools import checkout

CLOUDS = {"AWS_ACCESS_KEY_ID": "id", "AZURE_STORAGE_ACCOUNT_KEY": "key", "GOOGLE_APPLICATION_CREDENTIALS": "file"}


@pytest.mark.parametrize(
    "start", ["conftest", "tools.molecule", "tools.lint", "demo.demo", "bench.counts", "chaos.matrix"]
)
def test_children_get_no_variable_of_a_cloud(start):
    path = os.pathsep.join([str(checkout.ROOT / "tests"), str(checkout.link_collection())])
    shown = subprocess.run(
        [sys.executable, "-c", f"import os, {start}; os.system('env')"],
        env={**os.environ, **CLOUDS, "OTHER_NAME": "kept", "PYTHONPATH": path},
        capture_output=True,
        text=True,
        check=True,
    ).stdout
    names = {line.partition("=")[0] for line in shown.splitlines()}
    assert names & {*CLOUDS, "OTHER_NAME"} == {"OTHER_NAME"}
