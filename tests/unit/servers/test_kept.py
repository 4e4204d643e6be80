# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What playbooks and modules of one test run share."""

from __future__ import annotations

import os
import subprocess
import sys
import zipfile
from pathlib import Path

import pytest

from servers.ansible import KEPT, play


def test_a_module_is_packed_and_compiled_once(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setenv("NATSOPS_KEPT", str(tmp_path))
    task = {
        "natsops.jetstream.jetstream_backup_info": {"path": str(tmp_path / "empty")},
        "vars": {"natsops_pack_modules": True},
    }
    (tmp_path / "empty").mkdir()
    seen = []
    for _time in range(2):
        played = play([task])
        assert (played.code, played.results[0]["backups"]) == (0, []), played.output
        files = [path for path in tmp_path.rglob("*") if path.is_file() and path.suffix != ".lock"]
        seen.append({path: path.stat().st_mtime_ns for path in files})
    assert seen[0] == seen[1]
    assert any("jetstream_backup_info" in path.name for path in seen[0])


def test_a_changed_file_is_compiled_anew(tmp_path: Path) -> None:
    said: list[str] = []
    for text in ("one", "two", "two"):
        archive = tmp_path / f"{len(said)}.zip"
        with zipfile.ZipFile(archive, "w") as file:
            file.writestr("spoken.py", f"print({text!r}, (lambda: 0).__code__.co_filename)")
        env = {**os.environ, "NATSOPS_KEPT": str(tmp_path), "PYTHONPATH": f"{KEPT}{os.pathsep}{archive}"}
        done = subprocess.run(
            [sys.executable, "-c", "import spoken"], capture_output=True, text=True, env=env, check=True
        )
        said.append(done.stdout.strip())
    assert said == [
        f"{text} {tmp_path / str(number)}.zip/spoken.py" for number, text in enumerate(("one", "two", "two"))
    ]
    assert len(list((tmp_path / "compiled").iterdir())) == 2
