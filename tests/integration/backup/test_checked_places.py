# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""jetstream_backup_info checks the copies at a place, and finds there what it finds on disk."""

from __future__ import annotations

import hashlib
import json
import shutil
from pathlib import Path
from typing import Any

import pyrage
import pytest

from integration import rounds
from servers import Options, Server
from servers.ansible import run_module
from servers.samples import make_streams


@pytest.fixture(scope="module")
def home(server_version: str, tmp_path_factory: pytest.TempPathFactory) -> Path:
    """Two sets in APP. They share GAPS, and the second one has an increment of PLAIN. Copies are in open and closed."""
    path = tmp_path_factory.mktemp("home")
    with Server(Options(version=server_version)) as server:
        make_streams(server, ["PLAIN", "GAPS"])
        rounds.backup_account(server, path / "APP", sets=True)
        rounds.publish(server, "plain.a", b"one more")
        rounds.backup_account(server, path / "APP", sets=True, mode="incremental")
    key = pyrage.x25519.Identity.generate()
    (path / "key").write_text(str(key), encoding="utf-8")
    for name, recipients in (("open", []), ("closed", [str(key.to_public())])):
        arguments = {"path": str(path / "APP"), "dest": f"file://{path}/{name}", "recipients": recipients}
        assert run_module("jetstream_backup_copy", {**arguments, "sets": "all"})["changed"]
    return path


def check(home: Path, place: Path, level: str, **options: Any) -> dict[str, Any]:
    arguments = {"path": f"file://{place}", "verify": level, "identity_file": str(home / "key")}
    return run_module("jetstream_backup_info", {**arguments, **options})


def object_of(place: Path, file: Path) -> Path:
    (found,) = (place / "APP" / "data").glob(f"{hashlib.sha256(file.read_bytes()).hexdigest()}*")
    return found


def problems(result: dict[str, Any]) -> list[list[str]]:
    """Those of GAPS and PLAIN in the first set, then in the second one."""
    return [[problem["id"] for problem in one["problems"]] for one in result["backups"]]


@pytest.mark.parametrize(("place", "level"), [("open", "quick"), ("closed", "full")])
def test_the_same_result_as_on_disk(home: Path, place: str, level: str, tmp_path: Path) -> None:
    def told(result: dict[str, Any]) -> list[dict[str, Any]]:
        own = ("path", "age", "last_full_check")
        return [{key: value for key, value in one.items() if key not in own} for one in result["backups"]]

    copy = shutil.copytree(home / place, tmp_path / place)
    before = rounds.tree(copy)
    there = check(home, copy, level)
    here = run_module("jetstream_backup_info", {"path": str(home / "APP"), "verify": level}, check=True)
    assert (there["valid"], [one["level"] for one in there["backups"]]) == (True, [level] * 4), there
    assert told(there) == told(here)
    if level == "full":
        shutil.rmtree(copy / "APP/evidence")
    assert rounds.tree(copy) == before


@pytest.mark.parametrize(("place", "level"), [("open", "full"), ("closed", "quick")])
def test_damage_is_a_problem_of_its_backup(home: Path, place: str, level: str, tmp_path: Path) -> None:
    there, latest = shutil.copytree(home / place, tmp_path / place), home / "APP" / "latest"
    gaps, plain = (object_of(there, next((latest / name).glob("stream.*"))) for name in ("GAPS", "PLAIN"))
    good = gaps.read_bytes()
    for content in (good[:-20], plain.read_bytes()):
        gaps.write_bytes(content)
        found = check(home, there, level)
        assert (found["valid"], problems(found)) == (False, [["digest_differs"], [], ["digest_differs"], []]), found
    gaps.write_bytes(good)

    object_of(there, latest / "GAPS" / "manifest.json").unlink()
    object_of(there, latest / "PLAIN" / "tail-00.s2").write_bytes(b"")
    found = check(home, there, level, newest_only=True)
    assert problems(found) == [["manifest_invalid"], ["digest_differs", "digest_differs"]]
    assert "lost: 1 of 1" in found["backups"][1]["problems"][1]["message"]


def test_a_set_that_cannot_be_opened_hides_no_other(home: Path, tmp_path: Path) -> None:
    there = shutil.copytree(home / "open", tmp_path / "open")
    first, second = sorted((there / "APP" / "sets").iterdir())
    (there / "APP" / "data" / json.loads(first.read_bytes())["index"]["sha256"]).unlink()
    found = check(home, there, "quick")
    assert (found["valid"], [one["set"] for one in found["backups"]]) == (False, [second.stem] * 2)
    assert f"{first.stem} of account APP" in rounds.warned(found, "repository_damaged", cause="set_unusable")[0]


def test_what_a_check_needs(home: Path) -> None:
    assert check(home, home / "closed", "quick", identity_file=None)["error"] == "wrong_key"
    assert check(home, home / "open", "quick", fraction=0.5)["error"] == "invalid_options"
