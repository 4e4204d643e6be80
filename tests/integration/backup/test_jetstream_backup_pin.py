# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""jetstream_backup_pin with jetstream_backup_prune: what stays, and why, on a repository that was really made."""

from __future__ import annotations

import json
import shutil
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pytest

from integration import rounds
from servers import Options, Server
from servers.ansible import run_module
from servers.binaries import nats_server
from servers.samples import make_streams

MONTHS = [f"2026{month:02}01T020000Z" for month in range(1, 11)]


@pytest.fixture(scope="module")
def server(server_version: str) -> Iterator[Server]:
    with Server(Options(version=server_version)) as server:
        make_streams(server, ["PLAIN"])
        yield server


@pytest.fixture
def account(server: Server, tmp_path: Path) -> Path:
    """A set for each of ten months, all with the content of one real backup."""
    path = tmp_path / "APP"
    made = rounds.backup_account(server, path, sets=True)["set"]
    for name in MONTHS:
        shutil.copytree(path / made, path / name)
        about = json.loads((path / f"{made}.json").read_text(encoding="utf-8"))
        about["finished_at"] = f"{name[:4]}-{name[4:6]}-01T02:00:00Z"
        (path / f"{name}.json").write_text(json.dumps(about), encoding="utf-8")
    return path


def pin(path: Path, **options: Any) -> dict[str, Any]:
    return run_module("jetstream_backup_pin", {"path": str(path), **options})


def prune(path: Path, check: bool = False, **options: Any) -> dict[str, Any]:
    return run_module("jetstream_backup_prune", {"path": str(path), **options}, check=check, diff=True)


def there(path: Path) -> list[str]:
    return sorted(one.name for one in path.iterdir() if one.is_dir() and not one.is_symlink())


def test_pins_and_rules(account: Path) -> None:
    made = there(account)[-1]
    assert pin(account, set=MONTHS[0], reason="audit")["changed"]
    assert not pin(account, set=MONTHS[0], reason="audit")["changed"]
    assert pin(account, set=MONTHS[1], reason="upgrade", until="2099-01-01T00:00:00Z")["pinned"]
    # A pin that has ended, as time would have left it.
    ended = {"reason": "old", "until": "2026-02-01T00:00:00Z", "at": "2026-01-01T00:00:00Z"}
    (account / f"{MONTHS[2]}.pin").write_text(json.dumps(ended), encoding="utf-8")
    # Nobody can read this one any more, so the set stays.
    (account / f"{MONTHS[3]}.pin").write_text("{", encoding="utf-8")

    stay = [*MONTHS[:2], MONTHS[3], MONTHS[8], MONTHS[9], made]
    planned = prune(account, keep_monthly=3, check=True)
    assert there(account) == [*MONTHS, made]
    done = prune(account, keep_monthly=3)
    assert done["removed"] == planned["removed"] == [name for name in MONTHS if name not in stay]
    assert there(account) == stay
    assert not (account / f"{MONTHS[2]}.pin").exists()
    table = planned["diff"]["prepared"].splitlines()
    assert len(table) == 12
    assert f"{MONTHS[0]}  keep    pinned: audit" in table
    assert f"{MONTHS[9]}  keep    monthly (2026-10)" in table
    assert f"{MONTHS[4]}  remove  no retention rule applies" in table

    assert pin(account, set=MONTHS[0], state="absent")["changed"]
    assert not pin(account, set=MONTHS[0], state="absent")["changed"]
    assert prune(account, keep_monthly=3)["removed"] == [MONTHS[0]]


def test_the_newest_verified_and_the_newest_drilled_set_stay(server: Server, account: Path) -> None:
    run_module("jetstream_backup_info", {"path": str(account), "set": MONTHS[3], "verify": "full"})
    drilled = run_module(
        "jetstream_backup_drill",
        {"path": str(account / MONTHS[5]), "server_binary": str(nats_server(server.version))},
    )
    assert not drilled.get("failed"), drilled
    done = prune(account, keep_last=1)
    reasons = {one["set"]: one["reason"] for one in done["kept"]}
    assert "full verification" in reasons[MONTHS[3]]
    assert "drill" in reasons[MONTHS[5]]
    assert len(reasons) == 3


@pytest.mark.parametrize(
    ("options", "words"),
    [
        ({}, "reason"),
        ({"reason": " "}, "reason is empty"),
        ({"reason": "x", "until": "2020-01-01T00:00:00Z"}, "past"),
        ({"reason": "x", "until": "soon"}, "until: 'soon'"),
        ({"reason": "x", "set": "20200101T000000Z"}, "'20200101T000000Z'"),
    ],
)
def test_bad_input(account: Path, options: dict[str, Any], words: str) -> None:
    failed = pin(account, **options)
    assert failed["failed"]
    assert words in failed["msg"]
    assert not list(account.glob("*.pin"))


def test_sets_stay_until_they_are_copied(account: Path, tmp_path: Path) -> None:
    """The place got the set of August, and then it was away."""
    made, place, later = there(account)[-1], f"file://{tmp_path}/place", tmp_path / "later"
    later.mkdir()
    for path in [path for path in account.glob("2*") if path.stem > MONTHS[7]]:
        path.rename(later / path.name)
    copy = {"path": str(account), "dest": place}
    assert run_module("jetstream_backup_copy", copy)["newest"] == MONTHS[7]
    for path in list(later.iterdir()):
        path.rename(account / path.name)
    rules: dict[str, Any] = {"keep_last": 1, "copies": [f"{place}/", "s3://never/reached"]}
    done = prune(account, **rules)
    assert there(account) == [*MONTHS[8:], made]
    assert done["not_copied"] == [{"dest": place, "sets": MONTHS[8:]}]
    assert f"{MONTHS[8]}  keep    not yet copied to {place}\n" in done["diff"]["prepared"]
    assert prune(account, check=True, keep_last=1)["removed"] == MONTHS[8:]  # the place is given up
    assert [one["set"] for one in run_module("jetstream_backup_copy", copy)["copied"]] == [*MONTHS[8:], made]
    assert prune(account, **rules)["removed"] == MONTHS[8:]
