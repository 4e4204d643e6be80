# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What is found in the history of an account's sets, and what is no reason for an alarm."""

from __future__ import annotations

import datetime
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._render.overview import seconds, trends
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks import assess

from unit.mentions import Mentions

DAY = 86400.0
BEGIN = datetime.datetime(2026, 1, 1, 2, tzinfo=datetime.timezone.utc)


def nights(count: int, **newest: Any) -> list[dict[str, Any]]:
    """A set of 1 MiB each night. `newest`: what is different in the last one."""
    sets = []
    for number in range(count):
        time = (BEGIN + datetime.timedelta(days=number)).strftime("%Y-%m-%dT%H:%M:%SZ")
        name = time.replace("-", "").replace(":", "")
        sets.append({"set": name, "whole": True, "finished_at": time, "checked": time, "size": 1 << 20, "verified": ""})
    sets[-1].update(newest)
    return sets


@pytest.mark.parametrize(
    ("sets", "days", "limit", "words"),
    [
        (nights(20), 1, None, []),
        (nights(20), 4, None, []),
        (nights(20), 6, None, ["sets_stopped"]),
        # Nobody knows yet what is usual here.
        (nights(4), 30, None, []),
        (nights(20, size=1 << 18), 1, None, ["set_shrank"]),
        (nights(20, size=900000), 1, None, []),
        (nights(20), 1, 8 * DAY, ["sets_unverified"]),
        (nights(20, verified="2026-01-20T03:00:00Z"), 1, 8 * DAY, []),
        # A new repository has time until its first check.
        (nights(5), 1, 8 * DAY, []),
        ([{"set": "", "whole": True, "finished_at": "2026-01-01T02:00:00Z"}], 900, DAY, []),
        ([], 900, DAY, []),
    ],
)
def test_findings(sets: list[dict[str, Any]], days: float, limit: float | None, words: list[str]) -> None:
    now = (seconds(sets[-1]["finished_at"]) if sets else 0.0) + days * DAY
    assert [word for word, _set, _text in trends(sets, now, limit)] == words


def test_the_sentence_says_whether_runs_still_start() -> None:
    now = seconds(nights(20)[-1]["finished_at"]) + 9 * DAY
    ((_word, _set, silent),) = trends(nights(20), now, None)
    ((_word, _set, idle),) = trends(nights(20, checked="2026-01-28T02:00:00Z"), now, None)
    assert silent == Mentions("24 h", "scheduled backups")
    assert idle == Mentions("no stream changes")


def test_assess_reports_them() -> None:
    problems = [{"id": "set_shrank", "account": "APP", "text": "It shrank."}, {"id": "backup_old", "account": "APP"}]
    facts = {"backups": {"backups": [], "sets": []}, "overview": {"problems": problems}, "cluster": {}}
    found = assess.decide(facts)["findings"]
    assert [(one["id"], one["severity"], one["objects"]) for one in found] == [("set_shrank", "warning", ["APP"])]
