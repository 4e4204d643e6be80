# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""jetstream_backup_fetch: what it refuses. test_jetstream_backup_copy.py fetches what was copied."""

from __future__ import annotations

import shutil
from pathlib import Path
from typing import Any

import pytest

from integration import rounds
from integration.expect import data_of, flip, works
from integration.faults import tree
from servers.ansible import run_module
from servers.fixtures import MakeServer


@pytest.mark.parametrize(
    ("options", "word", "sentence"),
    [
        ({"source": "/var/backups/APP"}, "invalid_options", "s3://bucket/prefix/APP"),
        ({"source": "file:///{}/place/APP"}, "set_not_found", "sets: none"),
        ({"source": "file:///{}/place/APP", "identity_file": "{}/none"}, "invalid_options", "identity_file"),
        ({"source": "file:///{}/place/APP", "parallel": 0}, "invalid_options", "parallel"),
        (
            {"source": "file:///{}/place/APP", "set": "20260101T020000Z", "before": "20260102T020000Z"},
            "invalid_options",
            "set and before",
        ),
    ],
)
def test_refusals(tmp_path: Path, options: dict[str, Any], word: str, sentence: str) -> None:
    filled = {name: value.format(tmp_path) if isinstance(value, str) else value for name, value in options.items()}
    failed = run_module("jetstream_backup_fetch", {"path": str(tmp_path / "APP"), **filled})
    assert (failed["error"], sentence in failed["msg"]) == (word, True), failed["msg"]
    assert not (tmp_path / "APP").exists()


@pytest.mark.parametrize("damage", ["byte", "data", "manifest", "directory"])
def test_a_damaged_local_copy_is_repaired(make_server: MakeServer, tmp_path: Path, damage: str) -> None:
    server, account, fetched = make_server(), tmp_path / "repository" / "APP", tmp_path / "fetched" / "APP"
    rounds.create_streams(server, ["GOOD", "HURT"])
    name = rounds.backup_account(server, account, sets=True)["set"]
    works("jetstream_backup_copy", {"path": str(account), "dest": f"file://{tmp_path}/place"})
    options = {"source": f"file://{tmp_path}/place/APP", "path": str(fetched)}
    works("jetstream_backup_fetch", options)
    hurt, kept = fetched / name / "HURT", data_of(fetched / name / "GOOD").stat().st_ino
    {
        "byte": lambda: flip(data_of(hurt), 20),
        "data": lambda: data_of(hurt).unlink(),
        "manifest": (hurt / "manifest.json").unlink,
        "directory": lambda: shutil.rmtree(hurt),
    }[damage]()
    assert run_module("jetstream_backup_fetch", options, check=True)["changed"]
    repaired = works("jetstream_backup_fetch", options)
    assert [(one["cause"], one["stream"]) for one in repaired["warning_details"]] == [("fetched_again", "HURT")]
    assert tree(fetched / name) == tree(account / name)
    assert data_of(fetched / name / "GOOD").stat().st_ino == kept
    assert not works("jetstream_backup_fetch", options)["changed"]
