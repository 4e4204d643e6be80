# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which backups of a set a restore of an account takes, and what it says about the others."""

from __future__ import annotations

import dataclasses
import shutil
import tarfile
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.errors import NatsError
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local import set_file
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.results import restore_json
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.account import (
    AccountRestoreOptions,
    find_members,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.errors import nothing_done
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.order import restore_order
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.rewrite.selection import Selection

from unit.mentions import Mentions
from unit.repository.makers import write_set

SET = "20261120T020000Z"


@pytest.fixture
def place(tmp_path: Path) -> Path:
    """A set. Its file lists GOOD, LOST and the skipped MEMORY and STALE. Its directory has GOOD, STALE and UNLISTED."""
    made = write_set(tmp_path, SET, {"GOOD": b"x", "LOST": b"x"}, skipped=["MEMORY", "STALE"])
    (made / "LOST").rename(made / "STALE")
    shutil.copytree(made / "STALE", made / "UNLISTED")
    (made / "notes.txt").touch()
    return made


def found(place: Path, **options: Any) -> dict[str, str]:
    members = find_members(str(place), AccountRestoreOptions(**options))
    left = {one.stream: f"{one.status}: {one.reason}" for one in members.results}
    return {**{one.name: "restored" for one in members.members}, **left}


def test_only_what_the_set_lists_as_current_is_restored(place: Path) -> None:
    assert found(place) == {
        "GOOD": "restored",
        "LOST": Mentions("failed:", "stream LOST", str(place)),
        "MEMORY": Mentions("skipped:", "not backed up", "it is in memory"),
        "STALE": Mentions("skipped:", "outdated", "failed"),
        "UNLISTED": Mentions("skipped:", "outdated", "no longer existed"),
    }
    assert found(place, stale=True, exclude=("LOST", "MEMORY")) == dict.fromkeys(
        ("GOOD", "STALE", "UNLISTED"), "restored"
    )


def causes(place: Path) -> dict[str, str]:
    results = map(restore_json, find_members(str(place), AccountRestoreOptions()).results)
    return {one["stream"]: one["cause"] for one in results if "cause" in one}


def test_a_stream_that_the_backup_did_not_take_has_a_cause(place: Path) -> None:
    assert causes(place) == {"MEMORY": "not_backed_up"}
    about = set_file.load(str(place))
    assert about is not None
    held = set_file.Member("failed", reason="stream STALE is held. It was not backed up, and its last backup is kept.")
    set_file.store(str(place), dataclasses.replace(about, streams={**about.streams, "STALE": held}))
    assert causes(place) == {"MEMORY": "not_backed_up", "STALE": "not_backed_up"}


def test_a_stream_that_the_user_named_fails_where_others_are_skipped(place: Path) -> None:
    assert found(place, streams=("MEMORY",)) == {
        "MEMORY": Mentions("failed:", "stream MEMORY", "not backed up", "it is in memory")
    }


def test_a_run_that_skips_everything_fails(place: Path) -> None:
    results = find_members(str(place), AccountRestoreOptions(("G*",), only_held=True)).results
    error = nothing_done(results, Selection())
    assert error is not None
    assert (error.error, "point in time" in error.message) == ("nothing_restored", True)


@pytest.mark.parametrize(
    ("below", "streams", "word", "words"),
    [
        ("", "GOD", "stream_not_found", "stream GOD"),
        ("", "X*", "path_not_backup", "GOOD, STALE, UNLISTED"),
        ("GOOD", "*", "path_not_backup", "jetstream_stream_restore"),
        ("nowhere", "*", "path_not_found", "not a directory"),
    ],
)
def test_a_wrong_path_or_name_says_what_there_is(place: Path, below: str, streams: str, word: str, words: str) -> None:
    with pytest.raises(NatsError, match=words) as refused:
        found(place / below, streams=(streams,))
    assert refused.value.error == word


def test_the_set_of_an_empty_account_says_so(tmp_path: Path) -> None:
    empty = write_set(tmp_path, SET, {})
    empty.mkdir()
    with pytest.raises(NatsError, match="no streams") as caught:
        found(empty)
    assert caught.value.error == "nothing_restored"


@pytest.mark.parametrize("kind", ["V1", "V2", "chain"])
def test_a_stored_fence_does_not_hide_a_source_from_the_order(tmp_path: Path, kind: str) -> None:
    """Release 1.2.0 stored fences. A copy that is restored beside its half-restored origin copies everything again."""
    with tarfile.open(Path(__file__).parents[2] / "integration/site/fenced-1.2.0.tar.xz") as archive:
        archive.extraction_filter = getattr(tarfile, "data_filter", None)
        archive.extractall(tmp_path)
    members = find_members(str(tmp_path / kind), AccountRestoreOptions()).members
    assert [[one.name for one in level] for level in restore_order(members)] == [["O"], ["COPY"]]
