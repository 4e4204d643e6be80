# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The calculator of docs/limits.md."""

from __future__ import annotations

import subprocess
import sys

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
    assert "RTO: 10.0 h" in sizing("--gigabytes 360 --streams 1 --packed 100 --link 80")
    assert "the link is too slow" in sizing("--link 1")
    assert all(value in sizing("--link 0") for value in ("--link:", "above 0"))
