# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Of old sets only the head is read. No decision may change by that."""

from __future__ import annotations

import datetime
import random
from pathlib import Path

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local import prune, set_file, sets
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.prune import facts_of
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.retention import Keep
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.prune import (
    needed_by_streams,
    plan_prune,
)

from unit.mentions import Mentions

NOW = datetime.datetime(2026, 2, 1, tzinfo=datetime.timezone.utc)


@pytest.fixture(autouse=True)
def only_the_newest_is_read(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(sets, "READ_WHOLE", 1)


def write(root: Path, day: int, **suspect: bool) -> Path:
    """Write a set with these streams, and return its file."""
    place = root / f"202601{day:02}T000000Z"
    place.mkdir()
    members = {name: set_file.Member("current", f"digest{day}", suspect=one) for name, one in suspect.items()}
    file = place.with_suffix(".json")
    file.write_bytes(set_file.content_of(set_file.SetFile("APP", f"2026-01-{day:02}T00:00:00Z", True, members)))
    return file


def test_the_head_and_the_whole_say_the_same(tmp_path: Path) -> None:
    for day in (1, 2):
        write(tmp_path, day, A=False, streams=True)
    old, new = sets.sets_of(str(tmp_path))
    assert (old.unread, new.unread) == (True, False)
    assert old.about == set_file.load(old.path)


@pytest.mark.parametrize(
    ("old", "new", "whole"), [("current", "currant", False), ("true", "tru", False), ("\n", "", True)]
)
def test_a_changed_file_is_read_whole(tmp_path: Path, old: str, new: str, whole: bool) -> None:
    file, _newest = (write(tmp_path, day, A=False) for day in (1, 2))
    file.write_text(file.read_text().replace(old, new))
    found = sets.sets_of(str(tmp_path))[0]
    assert (found.whole, found.unread) == (whole, False)


@pytest.mark.parametrize("seed", range(40))
def test_a_prune_keeps_what_is_needed(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, seed: int) -> None:
    chance, days = random.Random(seed), range(1, 11)
    streams = {day: {name: chance.random() < 0.5 for name in chance.sample("ABCD", 2)} for day in days}
    for day in days:
        write(tmp_path, day, **streams[day])
    wanted = {8, 9, 10}
    for proof in ("verified", "drilled"):
        passed = chance.sample(days, chance.randrange(3))
        monkeypatch.setattr(prune, proof, lambda one, passed=passed: int(one.name[6:8]) in passed)
        wanted.update(sorted(passed)[-1:])
    for name in "ABCD":
        own = [day for day in days if name in streams[day]]
        if own and streams[own[-1]][name]:
            wanted.update([day for day in own if not streams[day][name]][-1:])
    plan = plan_prune(facts_of(sets.sets_of(str(tmp_path)), damage=False), Keep(last=3), NOW)
    assert {int(one.name[6:8]) for one, _why in plan.kept} == wanted


def test_each_set_has_its_reason(tmp_path: Path) -> None:
    gone, pinned, _old, _good, _newest = (write(tmp_path, day, A=day == 5) for day in range(1, 6))
    gone.with_suffix("").rmdir()
    pinned.with_suffix(".pin").write_text('{"reason": "audit", "until": "", "at": "2026-01-02T00:00:00Z"}')
    found = sets.sets_of(str(tmp_path))
    decisions = plan_prune(facts_of(found, damage=False), Keep(last=1), NOW).decisions
    assert [one.kept for one in decisions] == [False, True, False, True, True]
    assert decisions[2].reason == Mentions("no retention rule")
    assert list(needed_by_streams(found[1:])) == ["20260104T000000Z"]


@pytest.mark.parametrize("time", ["9999-12-31T23:59:59-23:59", "0001-01-01T00:00:00+23:59"])
def test_a_set_with_a_timestamp_out_of_range_does_not_block_the_prune(tmp_path, time):
    file, *_later = (write(tmp_path, day) for day in (1, 2, 3))
    file.write_bytes(set_file.content_of(set_file.SetFile("APP", time, True, {})))
    damaged, old, _newest = found = sets.sets_of(str(tmp_path))
    assert damaged.trouble == Mentions(time)
    assert plan_prune(facts_of(found), Keep(last=1), NOW).removed == [old]
