# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Retention rules over calendars of sets; the expected sets were worked out by hand."""

from __future__ import annotations

import dataclasses
import datetime
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.retention import (
    Keep,
    in_window,
    kept_by,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.set_file import SetFile, Timing
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.sets import BackupSet

from unit.mentions import Mentions

NOW = datetime.datetime(2026, 12, 31, 12, 0, tzinfo=datetime.timezone.utc)


def sets(*moments: str, broken: str = "") -> list[BackupSet]:
    """A finished set for each moment such as `2026-12-31 02`; those of `broken` are not complete."""
    found = []
    for text in moments:
        day, hour = text.split()
        name = f"{day.replace('-', '')}T{hour}0000Z"
        about = SetFile("APP", f"{day}T{hour}:00:00Z", complete=text != broken, streams={})
        found.append(BackupSet(name, f"/nowhere/{name}", about))
    return found


def kept(found: list[BackupSet], now: datetime.datetime = NOW, **rules: Any) -> list[str]:
    reasons = kept_by(found, Keep(**rules), now)
    return [f"{name[6:8]}.{name[4:6]}.{name[2:4]} {name[9:11]}" for name, why in reasons.items() if why]


DAILY = sets(*(str(datetime.date(2025, 1, 1) + datetime.timedelta(days=n)) + " 02" for n in range(730)))


@pytest.mark.parametrize(
    ("rules", "expected"),
    [
        ({"last": 2}, ["30.12.26 02", "31.12.26 02"]),
        ({"daily": 3}, ["29.12.26 02", "30.12.26 02", "31.12.26 02"]),
        # Weeks end on Sunday: the 13th, 20th and 27th; the 31st is the newest of its week.
        ({"weekly": 4}, ["13.12.26 02", "20.12.26 02", "27.12.26 02", "31.12.26 02"]),
        ({"monthly": 3}, ["31.10.26 02", "30.11.26 02", "31.12.26 02"]),
        ({"yearly": 9}, ["31.12.25 02", "31.12.26 02"]),
        ({"days": 1}, ["30.12.26 02", "31.12.26 02"]),
        ({"within": "24h"}, ["30.12.26 02", "31.12.26 02"]),
        ({"yearly": 1, "daily": 2}, ["30.12.26 02", "31.12.26 02"]),
        ({"last": 1, "monthly": 2}, ["30.11.26 02", "31.12.26 02"]),
    ],
)
def test_two_years_of_days(rules: dict[str, Any], expected: list[str]) -> None:
    assert kept(DAILY, **rules) == expected


def test_the_complete_set_of_a_period_is_preferred() -> None:
    day = sets("2026-12-30 02", "2026-12-31 02", "2026-12-31 08", broken="2026-12-31 08")
    assert kept(day, daily=2) == ["30.12.26 02", "31.12.26 02"]
    assert kept(day, hourly=2) == ["31.12.26 02", "31.12.26 08"]


def test_backups_that_stopped_are_not_removed_by_age() -> None:
    old = sets("2024-02-01 02", "2024-02-20 02", "2024-02-29 02")
    assert kept(old, days=10) == ["20.02.24 02", "29.02.24 02"]
    # One month before the 29th of February is the 29th of January.
    assert kept(old, within="1m") == ["01.02.24 02", "20.02.24 02", "29.02.24 02"]


def test_a_set_from_the_future_does_not_make_the_others_old() -> None:
    wrong_clock = sets("2026-12-29 02", "2026-12-30 02", "2031-01-01 02")
    assert kept(wrong_clock, days=7) == ["29.12.26 02", "30.12.26 02", "01.01.31 02"]


@pytest.mark.parametrize("within", ["999y", "9999m", "99999d", "999999h"])
def test_longer_than_the_calendar_keeps_all(within: str) -> None:
    assert len(kept(DAILY, within=within)) == (len(DAILY))


@pytest.mark.parametrize(("one", "same"), [("6m", "6mo"), ("1y", "12 months"), ("2w", "14d"), ("36h", "2160min")])
def test_durations(one: str, same: str) -> None:
    assert kept(DAILY, within=one) == kept(DAILY, within=same)
    assert len(kept(DAILY, within="2160min")) == 2


def test_more_days_than_the_calendar_has() -> None:
    assert len(kept(DAILY, days=10**7)) == len(DAILY)


@pytest.mark.parametrize(("days", "period"), [(1, "1 day"), (1.5, "1.5 days")])
def test_the_reason_names_the_period(days, period):
    assert kept_by(DAILY, Keep(days=days), NOW)[DAILY[-1].name] == [Mentions(period)]


def twice_a_day(continuous: range) -> list[BackupSet]:
    """Sets at 01:00 and 02:00 of each day of December. Those of these days have continuous history."""
    return [
        dataclasses.replace(one, about=dataclasses.replace(one.about, timing=Timing(since=one.finished_at)))
        if day in continuous
        else one
        for day in range(1, 32)
        for one in sets(f"2026-12-{day:02} 01", f"2026-12-{day:02} 02")
    ]


@pytest.mark.parametrize(
    ("continuous", "rules", "days"),
    [
        (range(32), {"daily": 30}, range(25, 32)),
        (range(32), {"daily": 3}, range(30, 32)),
        (range(32), {"last": 1}, []),
        (range(32), {"daily": 30, "recovery_window": "0d"}, []),
        (range(32), {"last": 1, "recovery_window": "10d"}, range(22, 32)),
        (range(0), {"daily": 30}, []),
        (range(0), {"daily": 30, "recovery_window": "2d"}, range(30, 32)),
        (range(20), {"daily": 30}, []),
        (range(27, 29), {"daily": 30}, range(27, 29)),
    ],
)
def test_the_recovery_window_keeps_the_sets_that_no_daily_rule_does(continuous, rules, days) -> None:
    found = kept(twice_a_day(continuous), **rules)
    assert [one for one in found if one.endswith(" 01")] == [f"{day}.12.26 01" for day in days]


def test_the_recovery_window_keeps_the_last_set_before_it_also_after_backups_stop() -> None:
    for now in (NOW, NOW + datetime.timedelta(days=90)):
        assert kept(DAILY, now, recovery_window="36h") == ["29.12.26 02", "30.12.26 02", "31.12.26 02"]


def test_the_reason_names_the_recovery_window() -> None:
    reasons = kept_by(DAILY, Keep(recovery_window="36h"), NOW)
    assert reasons[DAILY[-2].name] == [Mentions("recovery window", "36h")]


def test_only_sets_with_continuous_history_are_in_the_window_by_default() -> None:
    assert (in_window(DAILY), in_window(DAILY, every=True)) == ([], DAILY)
