# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A path that is a level too high or too low in a repository: the error names the right one."""

from __future__ import annotations

from pathlib import Path

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.errors import PathError
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local import safety, wrong_path

from unit.mentions import Mentions
from unit.repository.makers import write_set

SET = "20261120T020000Z"


@pytest.fixture
def top(tmp_path: Path) -> Path:
    """A directory with the repository `repo`, which has a set of the account APP, and the empty directory `empty`."""
    place = tmp_path / "deep" / "below" / "top"
    write_set(place / "repo" / "APP", SET, {"ORDERS": b"x"})
    (place / "repo" / "empty").mkdir()
    return place


@pytest.mark.parametrize(
    ("path", "word", "named"),
    [
        (
            "repo",
            "path_not_backup",
            ("multi-account repository", "account backup", "repo/APP,", "set"),
        ),
        (
            f"repo/APP/{SET}/ORDERS",
            "path_not_backup",
            ("stream backup", "account backup", f"repo/APP/{SET}."),
        ),
        ("repo/APP/latest", "path_not_found", ("backup set", "repo/APP,", "set")),
        ("repo/AP", "path_not_found", ("not a directory", "repo/APP,", "set")),
        ("repo/empty", "path_not_backup", ("not contain", "repo/APP,", "set")),
        ("no/where/at/all", "path_not_found", ("not a directory", "account backup")),
    ],
)
def test_the_directory_of_the_account_is_named(top: Path, path: str, word: str, named: tuple[str, ...]) -> None:
    error = wrong_path.no_account(str(top / path))
    assert error.error == word
    assert str(error).replace(f"{top}/", "") == Mentions(f"path {path} ", *named)


def test_a_restore_takes_an_account_and_nothing_above_it(top: Path) -> None:
    wrong_path.check_account(str(top / "repo/APP"), sets=True)
    with pytest.raises(PathError, match=r"parent directory.*account backup"):
        wrong_path.check_account(str(top), sets=False)
    with pytest.raises(PathError, match="directory of backup sets"):
        wrong_path.check_account(str(top / "repo/APP" / SET), sets=True)


@pytest.mark.parametrize(
    ("path", "sets", "words"),
    [
        (f"repo/APP/{SET}", True, r"finished .*immutable"),
        ("repo/APP", False, r"backup sets.*sets: true"),
    ],
)
def test_no_backup_goes_into_a_set_or_between_sets(top: Path, path: str, sets: bool, words: str) -> None:
    with pytest.raises(PathError, match=words):
        wrong_path.check_backup_path(str(top / path), sets=sets)
    wrong_path.check_backup_path(str(top / "repo/APP"), sets=True)
    wrong_path.check_backup_path(str(top / "repo/NEW"), sets=sets)


@pytest.mark.parametrize(("path", "inside"), [("repo/APP/safety", "repo/APP"), ("repo/safety", "repo")])
def test_safety_backups_stay_out_of_a_repository(top: Path, path: str, inside: str) -> None:
    backup = str(top / "repo/APP" / SET / "ORDERS")
    with pytest.raises(PathError, match=rf"safety_path .*repository {top / inside},"):
        safety.check_root(str(top / path), backup)
    safety.check_root(str(top / "safety"), backup)


def test_safety_backups_can_be_beside_a_directory_that_a_person_named(top: Path) -> None:
    backup = write_set(top / "nats-backup", SET, {"ORDERS": b"x"}) / "ORDERS"
    safety.check_root(str(top / "nats-safety"), str(backup))
    for inside in (top / "nats-backup", backup.parent, backup):
        with pytest.raises(PathError, match=r"safety_path .*inside"):
            safety.check_root(str(inside / "safety"), str(backup))
