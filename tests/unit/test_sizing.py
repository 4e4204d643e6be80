# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The calculator of docs/limits.md."""

from __future__ import annotations

import importlib.util
import subprocess
import sys
import types

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._sandbox.drill import Drill

from tools.checkout import ROOT


def sizing(words: str) -> str:
    command = [sys.executable, "extensions/sizing/sizing.py", *words.split()]
    done = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    return done.stdout + done.stderr


def test_the_page_shows_what_it_prints() -> None:
    words = "--gigabytes 10000 --streams 1000 --new 2"
    assert f"{words}\n{sizing(words)}```" in (ROOT / "docs/limits.md").read_text(encoding="utf-8")


def test_a_slow_link_decides() -> None:
    # 360 GB at 10 MB a second.
    assert "RTO: 10.0 h" in sizing("--gigabytes 360 --streams 1 --packed 100 --link 80 --replicas 1")
    assert "the link is too slow" in sizing("--link 1")
    assert all(value in sizing("--link 0") for value in ("--link:", "above 0"))


def test_the_recovery_time_includes_replication() -> None:
    words = "--gigabytes 360 --streams 1 --restore-rate 100 --replication-rate 50"
    assert "restore: 1.0 h\nreplication: 2.0 h\nRTO: 3.0 h" in sizing(words)
    assert "restore: 1.0 h\nreplication: 0.0 min\nRTO: 1.0 h" in sizing(f"{words} --replicas 1")


@pytest.mark.parametrize("replicas", [1, 3, 5])
@pytest.mark.parametrize("message_bytes", [100, 100_000])
def test_a_drill_estimates_the_same_replication(replicas, message_bytes) -> None:
    # Not runpy: under ansible-test, Ansible's import hook makes it take any file of a collection for a directory.
    spec = importlib.util.spec_from_file_location("sizing", ROOT / "extensions/sizing/sizing.py")
    calculator = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(calculator)
    given = calculator.parse(f"--gigabytes 1 --streams 1 --replicas {replicas} --message-bytes {message_bytes}".split())
    backup = types.SimpleNamespace(config={"num_replicas": replicas})
    reading = types.SimpleNamespace(messages=10**9 // message_bytes, size=10**9)
    assert Drill(backup, "identical", reading).replication_seconds == pytest.approx(calculator.recovery(given)[1])
