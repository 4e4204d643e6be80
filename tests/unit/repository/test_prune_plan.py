# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The backup sets that a prune keeps beyond the retention policy."""

from __future__ import annotations

import dataclasses
import datetime

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.retention import Keep
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.set_file import (
    Member,
    SetFile,
    Vanished,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.sets import BackupSet
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.prune import (
    NOT_SUSPECT,
    UNVERIFIED,
    Condition,
    Facts,
    Freed,
    Pin,
    before_suspects,
    needed_by_streams,
    plan_prune,
)

from unit.mentions import Mentions

NOW = datetime.datetime(2026, 2, 1, tzinfo=datetime.timezone.utc)


def four_sets(**newest):
    """The sets "1" to "4". `newest`: fields of the last set file."""
    files = {day: SetFile("APP", f"2026-01-0{day}T00:00:00Z", True, {}) for day in "1234"}
    files["4"] = dataclasses.replace(files["4"], **newest)
    return [BackupSet(name, f"/backups/{name}", file) for name, file in files.items()]


def plan(sets, keep=None, damaged=None, locked=()):
    facts = Facts(
        sets,
        pins={},
        held=(),
        damaged=damaged or {},
        verified=lambda _set: False,
        drilled=lambda _set: False,
        needed=lambda asked: needed_by_streams(sets, asked),
        locked=lambda one: "locked" * (one.name in locked),
    )
    return plan_prune(facts, keep or Keep(last=1), NOW)


def kept(pruned):
    return {one.name: reason for one, reason in pruned.kept}


@pytest.mark.parametrize(
    ("last", "damaged", "remaining", "still_damaged"),
    [
        (1, "", "4", ""),
        (1, "1", "4", ""),
        (1, "4", "34", "4"),
        (2, "4", "234", "4"),
        (1, "134", "234", "34"),
        (1, "1234", "1234", "1234"),
    ],
)
def test_a_damaged_set_does_not_count_toward_the_policy(last, damaged, remaining, still_damaged):
    pruned = plan(four_sets(), Keep(last=last), dict.fromkeys(damaged, ()))
    assert ("".join(kept(pruned)), "".join(pruned.damaged)) == (remaining, still_damaged)


def test_the_newest_intact_set_is_kept_even_if_it_is_incomplete():
    sets = four_sets()
    sets[2] = dataclasses.replace(sets[2], about=dataclasses.replace(sets[2].about, complete=False))
    assert list(kept(plan(sets, Keep(monthly=1), {"4": ()}))) == ["2", "3", "4"]


def test_the_reason_names_the_streams_that_are_damaged_in_every_later_set():
    reason = kept(plan(four_sets(), damaged={"3": ["JOBS", "ORDERS"], "4": ["ORDERS"]}))["2"]
    assert reason == Mentions("ORDERS")
    assert "JOBS" not in reason


@pytest.mark.parametrize(
    ("newest", "locked", "reason"),
    [
        ({"merging": ("2",)}, (), "merge"),
        ({"vanished": {"ORDERS": Vanished("2", "2026-01-03T00:00:00Z")}}, (), "ORDERS"),
        ({}, ("2",), "locked"),
    ],
)
def test_a_set_that_is_needed_or_locked_is_kept(newest, locked, reason):
    assert kept(plan(four_sets(**newest), locked=locked)) == {"2": Mentions(reason), "4": Mentions("newest")}


@pytest.mark.parametrize(("newer", "reason"), [(False, "unfinished"), (True, "newer version")])
def test_a_set_without_a_usable_set_file_is_kept(newer, reason):
    assert kept(plan([BackupSet("0", "/backups/0", newer=newer), *four_sets()]))["0"] == Mentions(reason)


def test_repeating_a_pin_is_no_change():
    assert Pin("audit", "", at="2026-01-01T00:00:00Z") == Pin("audit", "", at="2026-01-02T00:00:00Z")


def test_a_prune_that_frees_nothing_is_not_postponed():
    assert not Freed().postponed


def test_the_search_for_a_corrupt_message_ends_only_at_a_proven_backup():
    sets = [
        dataclasses.replace(one, about=dataclasses.replace(one.about, streams={"S": Member("current", one.name)}))
        for one in four_sets()
    ]
    found = {"4": Condition(True, "sequence 7"), "3": Condition(False), "2": Condition(False, proven=True)}
    needed = before_suspects(sets, ["S"], lambda one, _stream: found[one.name])
    assert [(one.name, reason) for one, _stream, reason in needed] == [("3", NOT_SUSPECT), ("2", UNVERIFIED)]
