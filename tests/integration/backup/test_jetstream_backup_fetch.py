# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""jetstream_backup_fetch: what it refuses. test_jetstream_backup_copy.py fetches what was copied."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest

from servers.ansible import run_module


@pytest.mark.parametrize(
    ("options", "word", "sentence"),
    [
        ({"source": "/var/backups/APP"}, "invalid_options", "s3://bucket/prefix/APP"),
        ({"source": "file:///{}/place/APP"}, "set_not_found", "there are: none"),
        ({"source": "file:///{}/place/APP", "identity_file": "{}/none"}, "invalid_options", "identity_file"),
        ({"source": "file:///{}/place/APP", "parallel": 0}, "invalid_options", "parallel"),
        (
            {"source": "file:///{}/place/APP", "set": "20260101T020000Z", "before": "20260102T020000Z"},
            "invalid_options",
            "exclude each other",
        ),
    ],
)
def test_refusals(tmp_path: Path, options: dict[str, Any], word: str, sentence: str) -> None:
    filled = {name: value.format(tmp_path) if isinstance(value, str) else value for name, value in options.items()}
    failed = run_module("jetstream_backup_fetch", {"path": str(tmp_path / "APP"), **filled})
    assert (failed["error"], sentence in failed["msg"]) == (word, True), failed["msg"]
    assert not (tmp_path / "APP").exists()
