# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The judge of the lifetime test accepts a correct repository, and each of its checks can fail."""

from __future__ import annotations

import dataclasses
import datetime
import time
import types

import pytest

from lifetime import judge, storage
from lifetime.clock import DAY, Clock, inject
from lifetime.judge import History, Restore
from lifetime.truth import Point, Stream, Truth, rfc3339
from servers.oracle import Message

LISTED = {"S": [(10, 52)]}


def account(*times, **config):
    """A stream whose messages were published at these times."""
    messages = frozenset(Message(one, one, "s", b"", 1, "") for one in times)
    return {"S": Stream({"max_msgs": -1, "max_msgs_per_subject": -1, **config}, messages)}


@pytest.fixture
def history():
    """Recovery points at 10, 30 and 50, ten days apart. Message 35 is published and purged between the last two."""
    truth = Truth()
    for at, held in {5: [5], 20: [5, 20], 35: [5, 20, 35], 40: [], 45: [45]}.items():
        truth.record(at, account(*held))
        truth.published |= account(*held)["S"].messages
    return History(truth, [Point(at, at + 2, truth.at(at), host_time=at / 2 * DAY) for at in (10, 30, 50)])


def restore(at, held, *codes, reached=None, **config):
    point = {"recovery_point": rfc3339(reached or at)}
    warnings = [{"code": code, "stream": "S"} for code in codes]
    return Restore(
        at, {**point, "streams": [{"stream": "S", **point}], "warning_details": warnings}, account(*held, **config)
    )


FAILED = Restore(32, {"failed": True}, {})


def kinds(findings):
    return [one.kind for one in findings]


@pytest.mark.parametrize(
    ("restored", "ranges"),
    [
        (restore(32, [5, 20]), LISTED),
        (restore(36, [5, 20], "moment_between"), LISTED),
        (restore(46, [5, 20, 45], "moment_between"), LISTED),
        (restore(32, [5], "older_backup", reached=11), {}),
        (restore(46, [5, 20, 35, 45], "moment_between"), LISTED),
        (FAILED, {}),
    ],
)
def test_a_restore_as_documented_passes(history, restored, ranges):
    assert kinds(history.check_restore(restored, ranges)) == []


@pytest.mark.parametrize(
    ("restored", "ranges", "kind"),
    [
        (FAILED, LISTED, "listed_time_fails"),
        (restore(32, [5], "moment_between", "clock_skew"), LISTED, "listed_time_differs"),
        (restore(32, [5, 20], "moment_between", description="new"), LISTED, "listed_time_differs"),
        (restore(36, [5, 20]), LISTED, "listed_time_differs"),
        (restore(36, [5], "moment_between"), LISTED, "listed_time_differs"),
        (restore(36, [5, 20, 45], "moment_between"), LISTED, "listed_time_differs"),
        (restore(46, [5, 20], "moment_between"), LISTED, "listed_time_differs"),
        (restore(32, [5], "older_backup", reached=11), LISTED, "listed_time_warns"),
        (restore(32, [5, 20], "older_backup"), LISTED, "false_older_backup"),
        (restore(32, [5], "moment_between", "clock_skew"), {}, "silent_loss"),
        (restore(32, [5, 20])._replace(account={}), {}, "silent_loss"),
        (restore(32, [5, 20]), {}, "unlisted_time_silent"),
        (restore(32, [5], "older_backup"), {}, "wrong_recovery_point"),
        (restore(32, [5, 20], reached=33), LISTED, "wrong_recovery_point"),
        (restore(32, [5, 20], reached=21), LISTED, "wrong_recovery_point"),
        (Restore(32, {"streams": []}, account(5, 20)), LISTED, "no_recovery_point"),
    ],
)
def test_a_wrong_restore_is_found(history, restored, ranges, kind):
    assert kinds(history.check_restore(restored, ranges))[:1] == [kind]


@pytest.mark.parametrize(
    ("held", "limit", "found"),
    [
        ([3, 5, 20, 25], 4, []),
        ([5, 20, 25], 4, []),
        ([20, 25], 2, ["listed_time_differs"]),
        ([20, 25], 4, ["listed_time_differs"]),
    ],
)
def test_a_limit_that_was_raised_between_two_points(held, limit, found):
    """The old limit evicted message 3, which no backup knows. The later point proves the limit 4 at time 27."""
    truth = Truth()
    for at, now, most in [(5, [3, 5], 2), (20, [5, 20], 2), (22, [5, 20], 4), (25, [5, 20, 25], 4)]:
        truth.record(at, account(*now, max_msgs=most))
    history = History(truth, [Point(at, at + 2, truth.at(at), host_time=0) for at in (10, 30)])
    restored = restore(27, held, "moment_between", max_msgs=limit)
    assert kinds(history.check_restore(restored, LISTED))[:1] == found


def test_hidden_damage_excuses_a_failure_but_no_silent_loss(history):
    assert kinds(history.check_restore(FAILED, LISTED, hidden_damage=True)) == []
    assert "listed_time_differs" in kinds(history.check_restore(restore(32, [5]), LISTED, hidden_damage=True))


def test_only_a_failed_backup_may_be_missing(history):
    assert kinds(history.check_newest(restore(0, [5, 20]))) == ["newest_set_differs"]
    history.points[-1] = dataclasses.replace(history.points[-1], certain=False)
    assert kinds(history.check_newest(restore(0, [5, 20]))) == kinds(history.check_newest(restore(0, [45]))) == []
    assert kinds(history.check_newest(FAILED)) == ["newest_set_fails"]


def test_a_gap_counts_inside_the_window(history):
    ranges = {"S": [(10, 12), (30, 52)]}
    assert [(at, one.kind) for at, one in history.check_window(ranges, 0)] == [(12, "window_gap")]
    assert list(history.check_window(ranges, 12)) == list(history.check_window(LISTED, 0)) == []


@pytest.mark.parametrize(
    ("keep", "day", "start"),
    [({"daily": 30}, 25, 32), ({"daily": 1}, 25, 50), ({"last": 1, "recovery_window": "12d"}, 25, 12)],
)
def test_the_window_follows_the_rules(history, keep, day, start):
    assert history.window_start(keep, day * DAY) == start


def test_damage_must_be_reported_and_not_made_worse(history):
    exact, older = [restore(32, [5, 20])], [restore(32, [5], "older_backup", reached=11)]
    assert kinds(judge.check_verification(history.worsened(exact, older), "", passed=True)) == ["damage_unreported"]
    assert kinds(judge.check_verification(history.worsened(exact, older), "", passed=False)) == []
    assert kinds(judge.check_verification(history.worsened(exact, exact), "", passed=True)) == []
    assert [one.kind for _at, one in history.check_prune(exact, older, 0)] == ["prune_loses_history"]
    assert list(history.check_prune(exact, older, 40)) == list(history.check_prune(older, older, 0)) == []


@pytest.mark.parametrize("settled", [40, 70])
@pytest.mark.parametrize(
    ("cost", "found"),
    [(lambda day: 20 + day, ["growth"]), (lambda day: min(day, 40), []), (lambda day: 10 + day % 15, [])],
)
def test_costs_must_level_off(cost, found, settled):
    assert kinds(judge.check_growth("bytes", [(day, cost(day)) for day in range(5, 101, 5)], settled)) == found


def test_skew_must_be_reported_and_not_invented():
    assert kinds(judge.check_skew_warning({}, -30)) == ["skew_unreported"]
    assert kinds(judge.check_skew_warning({"warning_details": [{"code": "clock_skew"}]}, 0)) == ["false_clock_skew"]


@pytest.mark.parametrize(("key", "days", "gone"), [("site-a/x", 29, 0), ("site-a/x", 31, 2), ("other/x", 31, 0)])
def test_the_lifecycle_rules_of_the_manual_count_from_the_deletion(key, days, gone):
    versions = [
        {"Key": key, "IsLatest": False, "Days": 90, "Size": 1},
        {"Key": key, "IsLatest": True, "Days": days},
        {"Key": "site-a/current", "IsLatest": True, "Days": 90, "Size": 1},
    ]
    assert storage.expired(versions, storage.lifecycle_rules()) == versions[:gone]


def test_only_the_given_modules_get_the_clock():
    module = types.ModuleType("product")
    vars(module).update(time=time, datetime=datetime, time_ns=time.time_ns)
    inject(Clock(offset=100 * DAY), [module])
    seen = [module.time.time(), module.time_ns() / 1e9, module.datetime.datetime.now(datetime.UTC).timestamp()]
    assert [round((one - time.time()) / DAY) for one in seen] == [100] * 3
