# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Checking many backups: all of them, or a part in each run."""

from __future__ import annotations

import gc
import shutil
import weakref
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.checks import batch as checking
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.checks import records as checked
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.checks.backup import inspect
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.checks.batch import Share
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.checks.reader import BackupReader, Query
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.checks.records import (
    DrillRecord,
    last_drill,
    save_drill,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.new_set import link_stream

from unit.mentions import Mentions

from .makers import manifest

FIXTURES = Path(__file__).parents[1] / "archive" / "fixtures"


@pytest.fixture
def places(tmp_path):
    for line in ("2.14.9", "2.15.2"):
        for name in ("gaps", "compressed", "kv_settings"):
            shutil.copytree(FIXTURES / line / name, tmp_path / f"{line}-{name}")
    return sorted(map(str, tmp_path.iterdir()))


def levels(looked):
    return [one.backup.level for one in looked]


def check_all(places: list[str], level: str, share: Share, *, write: bool, **more: Any) -> list[checking.CheckResult]:
    return list(
        checking.check_backups(
            dict.fromkeys(places, BackupReader(Query(newest_only=True, write=write))), level, share, **more
        )
    )


def test_everything_is_checked_and_noted(places):
    looked = check_all(places, "full", Share(), write=True)
    assert levels(looked) == ["full"] * 6
    assert all(one.backup.valid and one.checked for one in looked)
    assert [one.backup.path for one in looked] == places
    again = check_all(places, "quick", Share(), write=True)
    assert [one.checked for one in again] == [one.checked for one in looked]


def test_a_share_goes_round(places):
    seen = []
    for _run in range(3):
        looked = check_all(places, "full", Share(fraction=0.3), write=True)
        full = [one.backup.path for one in looked if one.backup.level == "full"]
        assert len(full) == 2
        seen += full
    assert sorted(seen) == places
    checks = [(check.time, place) for place in places if (check := checked.last_check(inspect(place, "none")))]
    oldest = min(checks)[1]
    looked = check_all(places, "full", Share(fraction=0.01), write=True)
    assert [one.backup.path for one in looked if one.backup.level == "full"] == [oldest]


def test_nothing_is_begun_after_the_time(places):
    times = iter((0.0, 1.0, 5.0, 9.0, 11.0, 12.0, 13.0))
    looked = check_all(places, "full", Share(max_duration=10), write=True, clock=lambda: next(times))
    assert levels(looked).count("full") == 3


def test_without_leave_nothing_is_written(places):
    before = sorted(Path(places[0]).iterdir())
    assert check_all(places, "full", Share(), write=False)[0].checked is None
    assert sorted(Path(places[0]).iterdir()) == before


def test_damage_found_once_is_remembered(places):
    data = next(Path(places[0]).glob("stream.*"))
    content = bytearray(data.read_bytes())
    content[len(content) // 2] ^= 1
    data.write_bytes(content)
    assert not check_all(places[:1], "full", Share(), write=True)[0].backup.valid
    (glance,) = check_all(places[:1], "none", Share(), write=True)
    assert [problem.id for problem in glance.backup.problems] == ["damage_known"]
    content[len(content) // 2] ^= 1
    data.write_bytes(bytes(content) + b"")
    (repaired,) = check_all(places[:1], "full", Share(), write=True)
    assert repaired.backup.valid
    assert check_all(places[:1], "none", Share(), write=True)[0].backup.valid


def test_a_note_of_other_bytes_or_none_at_all_does_not_count(places):
    check_all(places[:1], "full", Share(), write=True)
    note = Path(places[0]) / "checked.json"
    good = note.read_bytes()
    for content in (b"", b"[]", b"{}", good.replace(b'"identity": "', b'"identity": "9'), good[:-5]):
        note.write_bytes(content)
        assert checked.last_check(inspect(places[0], "none")) is None


def test_all_sets_that_share_a_backup_know_its_drill(places, tmp_path):
    """The next backup looks only at the newest set. So damage found in an older one has to be known there."""
    sets = [tmp_path / "APP" / name for name in ("20261120T020000Z", "20261121T020000Z", "20261122T020000Z")]
    for one in sets:
        one.mkdir(parents=True)
    older, newer, other = (str(one / "S") for one in sets)
    shutil.copytree(places[0], older)
    Path(older, "manifest.json").write_bytes(manifest().dump())
    link_stream(older, newer)
    shutil.copytree(older, other)
    backup = inspect(older, "none")
    save_drill(backup, DrillRecord(checked.identity(backup), "2026-11-23T02:00:00Z", "different"))
    known = [last_drill(inspect(place, "none")) for place in (older, newer, other)]
    assert [one.damage if one else "" for one in known] == [Mentions("drill"), Mentions("drill"), ""]


@pytest.mark.parametrize("level", ["none", "full"])
def test_a_result_is_not_kept_after_it_was_handed_on(places: list[str], level: str) -> None:
    """Thousands of manifests would not fit into the memory that a run may take."""
    looked = checking.check_backups(
        dict.fromkeys(places, BackupReader(Query(newest_only=True))),
        level,
        Share(fraction=0.1 if level == "full" else None),
    )
    earlier = [weakref.ref(next(looked).backup) for _place in places[:-1]]
    assert next(looked).backup.path == places[-1]
    gc.collect()
    assert [one() for one in earlier[:3]] == [None] * 3
