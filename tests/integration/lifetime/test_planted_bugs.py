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
    ("bug", "seeds", "days", "kind"),
    [
        ("garbles_increments", [1], 2, "listed_time_differs"),
        ("commits_twice", [127], 2, "newest_set_"),
        ("trusts_lost_objects", [15436, 8328, 10032, 8325], 2, "newest_set_fails"),
        ("leaks_data", [2], 70, "growth"),
    ],
)
def test_a_planted_bug_is_found(bug, seeds, days, kind, tmp_path):
    words = f"--days {days} --layout diskless-file --plant {bug}"
    command = [sys.executable, "-m", "lifetime", "--seed", *map(str, seeds), *words.split(), "--logs", tmp_path]
    done = subprocess.run(command, env=checkout.environment(), capture_output=True, text=True, check=False)
    assert done.returncode == 1
    assert f"FINDING {kind}" in done.stdout
    assert any(f"LIFETIME_ARGS='--seed {seed} {words}'" in done.stdout for seed in seeds)
