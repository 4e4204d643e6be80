# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The lifetime test finds planted bugs."""

from __future__ import annotations

import subprocess
import sys

import pytest

from tools import checkout


@pytest.mark.slow
@pytest.mark.timeout(1800)
@pytest.mark.parametrize(
    ("bug", "seed", "days", "kind"),
    [
        ("garbles_increments", 1, 2, "listed_time_differs"),
        ("commits_twice", 1, 10, "newest_set_fails"),
        ("trusts_lost_objects", 1, 10, "newest_set_fails"),
        ("leaks_data", 2, 70, "growth"),
    ],
)
def test_a_planted_bug_is_found(bug, seed, days, kind, tmp_path):
    words = f"--seed {seed} --days {days} --layout diskless-file --plant {bug}"
    command = [sys.executable, "-m", "lifetime", *words.split(), "--logs", tmp_path]
    done = subprocess.run(command, env=checkout.environment(), capture_output=True, text=True, check=False)
    assert done.returncode == 1
    assert f"FINDING {kind}" in done.stdout
    assert f"LIFETIME_ARGS='{words}'" in done.stdout
