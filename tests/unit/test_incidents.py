# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The judge of the incident test accepts true reports, and finds each kind of planted wrong one."""

from __future__ import annotations

import pytest

from incidents import draws, reports
from incidents.judge import AGREED, FALSE_ALARM, FALSE_CLEAR, NOT_UNDONE, Judge
from incidents.reports import UNSURE
from incidents.run import summary
from incidents.truth import MARKER, Limits, Message, Seen, Truth

LABEL = "APP > S"
RESTORE = "ansible-playbook natsops.jetstream.restore -e restore_set=A -e restore_streams=S --check"
ACCEPT = "ansible-playbook natsops.jetstream.assess -e 'assess_given_up=APP>S'"


def messages(*times, subject=None):
    return frozenset(Message(one * 10**9, subject or f"s{one}", "") for one in times)


def seen(*times, subject=None, **more):
    return Seen(messages(*times, subject=subject), True, max(times, default=0), **more)


def report(verb, *, finding=None, warning=None, cause=None, outcome="done", plan=(), **details):
    findings = [{"id": finding, "objects": [LABEL], "remedy": f"Accept the loss: {ACCEPT}."}] if finding else []
    warnings = [{"code": warning, "cause": cause, "stream": "S", "msg": ""}] if warning else []
    known = {"verb": verb, "outcome": outcome, "sentence": "", "next": [], "plan": [{"object": one} for one in plan]}
    return {**known, "warning_details": warnings, "details": {"findings": findings, **details}}


def backed_up(limits=None, subject=None):
    """Messages 1 to 3 are in the stream and in the set A."""
    truth = Truth(limits or Limits(), lambda: 100)
    truth.traffic(seen(1, 2, 3, subject=subject))
    truth.backed_up({"A": truth.live.messages})
    return truth, Judge(truth, LABEL)


def labels(judge):
    return [one.label for one in judge.findings]


ALARMS = [
    report("assess", finding="stream_purged"),
    report("history", timeline=[{"object": LABEL, "open_loss": True}]),
    report("backup", warning="stream_went_back"),
    report("restore", plan=[LABEL]),
    report("restore", warning="stream_purged", cause="lost_before_set"),
]


@pytest.mark.parametrize("alarm", ALARMS)
def test_an_alarm_is_false_without_a_loss_and_silence_is_false_with_one(alarm):
    (truth, judge), tool = backed_up(), alarm["verb"]
    assert [judge.report(tool, one) for one in (report(tool), alarm)] == [AGREED, FALSE_ALARM]
    truth.incident("purge", seen(3))
    assert [judge.report(tool, one) for one in (report(tool), alarm)] == [FALSE_CLEAR, AGREED]
    truth.accept()
    assert judge.report(tool, report(tool)) == AGREED
    assert labels(judge) == [f"{tool}: false alarm (no open loss)", f"{tool}: false all-clear (purge)"]


@pytest.mark.parametrize(
    ("said", "verdict"),
    [
        (report("assess", finding="loss_unproven"), UNSURE),
        (report("history", unproven=[LABEL]), UNSURE),
        (report("backup", warning="stream_went_back", cause="unproven"), UNSURE),
        (report("history", unproven=["APP > T"], timeline=[{"object": "APP > T", "open_loss": True}]), FALSE_CLEAR),
        (report("history", timeline=[{"object": LABEL, "open_loss": False}]), FALSE_CLEAR),
    ],
)
def test_a_doubt_must_name_the_stream(said, verdict):
    truth, judge = backed_up()
    truth.incident("lose_disk", Seen())
    assert judge.report(said["verb"], said) == verdict


def test_a_failure_without_an_incident_is_a_false_alarm():
    assert backed_up()[1].report("backup", report("backup", outcome="failed")) == FALSE_ALARM


@pytest.mark.parametrize(
    ("limits", "left"),
    [(Limits(), 3), (Limits(max_msgs=3), 1), (Limits(per_subject=2), 0), (Limits(max_age=99), 1)],
)
def test_a_lost_message_counts_until_a_limit_would_have_removed_it(limits, left):
    truth, _judge = backed_up(limits, "key")
    truth.incident("purge", seen())
    truth.traffic(seen(98, 99, subject="key"))
    assert len(truth.restorable()) == left


def test_what_the_application_removes_is_no_loss():
    truth, judge = backed_up()
    truth.traffic(seen(3, 4))
    assert judge.report("assess", report("assess")) == AGREED
    assert judge.report("assess", report("assess", finding="stream_purged")) == FALSE_ALARM


def test_without_a_backup_only_the_saved_state_proves_a_loss():
    truth, judge = backed_up()
    truth.backed_up({})
    earlier = truth.live
    truth.incident("lose_disk", Seen())
    assert judge.report("assess", report("assess")) == AGREED
    truth.saved = earlier
    assert judge.report("assess", report("assess")) == FALSE_CLEAR


def test_a_doubt_of_assess_excuses_no_quiet_backup():
    truth, judge = backed_up()
    truth.incident("purge", seen(3))
    judge.report("assess", report("assess", unproven=[LABEL]))
    assert judge.report("backup", report("backup")) == FALSE_CLEAR
    assert judge.report("backup", report("backup", unproven=[LABEL])) == UNSURE


def test_a_stream_that_cannot_be_loaded_is_not_lost():
    truth, judge = backed_up()
    truth.incident("empty_meta_file", Seen())
    said = [report("assess", finding=one) for one in ("stream_unloadable", "stream_lost", None)]
    assert [judge.report("assess", one) for one in said] == [AGREED, FALSE_ALARM, FALSE_CLEAR]


@pytest.mark.parametrize(
    ("restored", "found"),
    [
        (messages(1, 2, 3), []),
        (messages(1, 2), ["backup: false all-clear (the set differs)"]),
        (messages(1, 2, 3, 4), ["backup: false all-clear (the set differs)"]),
        ("chain_incomplete", [f"{tool}: false all-clear (does not restore)" for tool in ("backup", "verify")]),
    ],
)
def test_the_newest_set_must_restore_the_stream(restored, found):
    _truth, judge = backed_up()
    judge.backup_set(report("backup"), report("verify"), restored)
    assert labels(judge) == found


def test_verify_must_warn_of_a_message_that_the_server_cannot_read():
    truth, judge = backed_up()
    truth.incident("flip_bit", seen(1, 3, unreadable=1))
    judge.backup_set(report("backup"), report("verify", warning="backup_suspect"), messages(1, 3))
    assert not judge.findings
    judge.backup_set(report("backup"), report("verify"), messages(1, 3))
    assert labels(judge) == ["verify: false all-clear (flip_bit)"]


@pytest.mark.parametrize(("cause", "found"), [("purge", []), ("lose_disk", ["prune: false all-clear (lose_disk)"])])
def test_a_prune_may_delete_the_only_backup_only_after_a_purge(cause, found):
    truth, judge = backed_up()
    truth.incident(cause, seen())
    before = truth.restorable()
    truth.backed_up({"B": frozenset()})
    judge.prune(before)
    assert labels(judge) == found


@pytest.mark.parametrize(
    ("after", "causes"), [(seen(1, 2, 3, 4), []), (seen(2, 3, 4), ["purge"]), (seen(1, 2, 3), ["destroys messages"])]
)
def test_the_commands_must_return_every_message_and_destroy_none(after, causes):
    truth, judge = backed_up()
    truth.incident("purge", seen())
    truth.traffic(seen(4))
    judge.report("assess", report("assess", finding="stream_purged"))
    judge.undo("assess", judge.promised("assess"), truth.restored(after), "")
    assert labels(judge) == [f"assess: {NOT_UNDONE} ({one})" for one in causes]


@pytest.mark.parametrize(("pushed_out", "verdict"), [(True, AGREED), (False, FALSE_ALARM)])
def test_undoing_a_later_loss_leaves_a_purge_open_if_a_backup_has_more_than_the_stream(pushed_out, verdict):
    truth, judge = backed_up(Limits(max_msgs=3 if pushed_out else 0))
    kept = () if pushed_out else (1, 2, 3)
    truth.traffic(seen(*kept, 4, 5, 6))
    truth.incident("purge_subject", seen(*kept, 6))
    truth.backed_up({**truth.sets, "B": truth.live.messages})
    truth.incident("lose_disk", Seen())
    truth.restored(seen(*kept, 6))
    truth.undone()
    assert judge.report("assess", report("assess", finding="stream_purged")) == verdict


@pytest.mark.parametrize(("cause", "verdict"), [("purge", AGREED), ("lose_disk", FALSE_CLEAR)])
def test_only_a_purge_may_take_a_delete_marker(cause, verdict):
    truth = Truth(Limits(), lambda: 100)
    truth.traffic(Seen(frozenset([Message(1, "key", MARKER)]), True, 1))
    truth.backed_up({"A": truth.live.messages})
    truth.incident(cause, Seen(exists=True, last_seq=1))
    assert Judge(truth, LABEL).report("assess", report("assess")) == verdict


def test_commands_are_read_as_printed():
    said = {**report("assess", finding="stream_lost"), "next": [f"# Or: {RESTORE}", RESTORE]}
    assert reports.restores(said) == [{"restore_set": "A", "restore_streams": ["S"]}]
    assert reports.acceptance(said, LABEL) == ("assess", {"assess_given_up": [LABEL]})


def test_the_summary_has_the_share_of_doubts():
    truth, judge = backed_up()
    judge.report("assess", report("assess"))
    truth.incident("purge", seen())
    judge.report("assess", report("assess", unproven=[LABEL]))
    assert summary(judge.counts).splitlines()[-1].split() == "all 1 1 0 0 0 50% of 2 100% of 1".split()


def test_a_seed_repeats_its_draws_and_all_kinds_occur():
    cases = [draws.draw(seed) for seed in range(200)]
    assert cases == [draws.draw(seed) for seed in range(200)]
    assert {one.kind for one in cases} == set(draws.KINDS)
    assert {one.replicas for one in cases} == {0, 1, 3}
    assert {step.name for one in cases for step in one.steps} >= {*draws._INCIDENTS, "undo", "accept", "restore"}
