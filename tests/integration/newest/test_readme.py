# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The README's instructions with whatever pip installs today. The nightly workflow runs this as a job of its own."""

from __future__ import annotations

import re
from pathlib import Path

import pytest

from integration.guides.test_quick_start import CORE, quick_start, scratch  # noqa: F401  a fixture  # pylint: disable=unused-import
from tools import cores


@pytest.mark.slow
@pytest.mark.timeout(1500)
def test_the_quick_start_works_with_the_newest_releases(tmp_path: Path, scratch: str) -> None:  # noqa: F811
    # On an older Python, pip would silently choose an older ansible-core.
    printed = quick_start(tmp_path, scratch, CORE.pythons[-1], "")
    installed = dict(re.findall(r"^(ansible-core|nats-py) +(\d+\.\d+)", printed, re.MULTILINE))
    tested = {"ansible-core": cores.OLDEST_AND_NEWEST[1], "nats-py": cores.NATS_PY[-1]}
    assert installed == tested, "The README works, but CONTRIBUTING.md says how to add the new release."
