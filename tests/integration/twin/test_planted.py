# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The judge catches each planted bug for the right reason, in cases that pass without it."""

from __future__ import annotations

import re
from dataclasses import replace
from pathlib import Path

import pytest

from servers.ansible import CHECKOUT, collections_path
from twin.account import HOUR
from twin.case import Case
from twin.draw import VERSIONS
from twin.families import play
from twin.planted import PLANTED, plant
from twin.run import report

ORIGIN, COPY = {"name": "S1", "subjects": ["S1.*"]}, {"name": "S2", "sources": [{"name": "S1"}]}
GONE, PURGED = {"do": "everything_gone", "stream": "S1"}, {"do": "purge", "stream": "S1"}
HOLD = {"do": "work", "stream": "S1", "consumer": "w", "answers": ["hold", "ack"], "round": 1}
FULL = {"do": "full_backup", "on_conflict": "fail"}
RESTORE = {"do": "restore", "mode": "full", "restart": "at once", "noticed_late": False}
MIRROR = Case.load(Path(__file__).with_name("cases") / "recreated-mirror.json")


def case(family, verb, loss, streams=(ORIGIN,), middle=()):
    """Five messages. A worker of the last stream has finished two."""
    worker = {"stream": streams[-1]["name"], "consumer": "w"}
    early = [
        {"do": "join", **worker, "config": {"ack_policy": "explicit", "ack_wait": HOUR}},
        *({"do": "publish", "stream": "S1", "key": "a", "text": f"m{number}"} for number in range(1, 6)),
        {"do": "work", **worker, "answers": ["ack", "ack"]},
    ]
    return Case(VERSIONS[-1], 1, list(streams), early, list(middle), [], [loss], verb, [], family)


def ordinary(loss, streams=(ORIGIN,), **verb):
    return case("ordinary", {**RESTORE, **verb, "then": RESTORE}, {"do": loss, "stream": "S1", "round": 1}, streams)


def busy(how, step):
    """With this seed, the application acts right before the deletion."""
    verb = {"do": how, "mode": "full", "restart": "at once", "then": RESTORE}
    return replace(case("ordinary", verb, None), losses=[], late=[{**step, "stream": "S1", "round": 1}], traffic=8)


CASES = {
    "backups": case("backups", FULL, GONE),
    # In these two, the planted warnings are true. They still excuse nothing beyond their bounds.
    "last copy erased": case("backups", FULL, GONE, (ORIGIN, COPY), [{"do": "erase", "stream": "S2", "index": -1}]),
    "one pending": replace(ordinary("everything_gone", mode="incremental"), middle=[HOLD]),
    "undo": case("undo", {"do": "merge", "mode": "full", "redeliver": False, "only_hit": False, "part": {}}, PURGED),
    "restore": ordinary("everything_gone"),
    "sourcing": ordinary("everything_gone", (ORIGIN, COPY)),
    "merge": ordinary("purged", do="merge", busy=False),
    "late merge": ordinary("created_again", do="merge", busy=False, noticed_late=True),
    "within limits": ordinary("created_again", [ORIGIN | {"max_msgs": 5}], do="merge", busy=False, noticed_late=True),
    "replacement": busy("replacement", {"do": "purge"}),
    "recreation": busy("recreation", {"do": "edit", "change": {"deny_purge": True}}),
    "new host": replace(
        ordinary("created_again", do="merge", busy=False, in_parts=True, new_host=True), repository="copy"
    ),
    "copied queue": replace(
        ordinary("purged", [ORIGIN | {"retention": "workqueue"}], do="merge", busy=False), repository="copy"
    ),
    "failback": case("sites", {"do": "failback", "origin": "alive"}, GONE),
    "mirror": MIRROR,
    "unread mirror": replace(MIRROR, early=[one for one in MIRROR.early if one["do"] != "work"]),
}
EMPTY = case("backups", FULL | {"on_conflict": "replace_empty"}, GONE | {"do": "created_again"})
CASES |= {
    "busy restore": replace(CASES["backups"], traffic=8),
    "busy conflict": replace(case("backups", FULL | {"on_conflict": "replace"}, GONE | {"do": "purged"}), traffic=8),
    "busy before the fence": replace(EMPTY, traffic=8),
    "busy after the fence": replace(EMPTY, traffic=9),
    "busy undo": replace(CASES["undo"], traffic=8),
    "runbook": replace(
        case("deployments", {"do": "cluster_loss", "mode": "full", "assessed": "never"}, None), losses=[]
    ),
}
CAUGHT = [
    ("replaces_without_safety_backup", "replacement", "safety_backup_missing: S1"),
    ("fence_can_be_lifted", "replacement", r"safety_backup_differs: S1: message \d+: nothing"),
    ("fence_can_be_lifted", "recreation", "acknowledged_lost: S1 lacks 1 of"),
    ("fence_can_be_lifted", "busy conflict", r"safety_backup_differs: S1: message \d+: nothing"),
    ("fence_can_be_lifted", "busy undo", "acknowledged_lost: S1 lacks 1 of"),
    ("loses_new_message", "busy restore", "acknowledged_lost: S1 lacks 1 of"),
    ("loses_new_message", "busy undo", "acknowledged_lost: S1 lacks 1 of"),
    ("partial_merge_releases_set", "new host", "backup_lost: S1"),
    ("backup_keeps_site_fence", "failback", "safety_backup_differs: S1: .*FENCED"),
    ("copy_drops_merge_log", "copied queue", "second_run: .*3 messages"),
    ("loses_message", "replacement", "backup_untrue: S1: message 1: nothing"),
    ("skips_unread", "backups", r"work_lost: S1 > w delivers \[\] instead of \[3, 4, 5\]"),
    ("skips_unread_and_warns", "backups", "work_lost: S1 > w"),
    ("skips_unread_and_warns", "restore", "work_lost: S1 > w"),
    ("skips_unread_and_warns", "last copy erased", "work_lost: S2 > w"),
    ("warns_needlessly", "backups", "needless_warning: .*duplicates_possible"),
    ("warns_needlessly", "sourcing", "needless_warning: .*duplicates_possible .* stream=S2"),
    ("repeats_finished", "restore", r"work_again: .*no warning excuses \[1, 2\]"),
    ("repeats_finished_and_warns", "one pending", r"work_again: .*no warning excuses \[1, 2\]"),
    ("loses_message", "restore", "messages_differ: S1: message 1: nothing"),
    ("loses_consumer", "restore", "consumers_differ: S1 lacks"),
    ("loses_message", "runbook", "messages_differ: S1 lacks"),
    ("skips_unread", "runbook", "work_lost: S1 > w"),
    ("repeats_finished", "runbook", "work_again: S1 > w"),
    ("labels_stream", "merge", "declaration_fails: STREAM.CREATE.S1.*10058"),
    ("labels_consumer", "restore", "declaration_fails: CONSUMER.CREATE.S1.w.*10148"),
    ("forgets_source_position", "sourcing", r"work_again: S2 > w.*no warning excuses \[6, 7, 8, 9, 10\]"),
    ("merge_skips_silently", "undo", r"work_lost: .*no warning excuses \[3, 4, 5\]"),
    ("merge_names_too_few", "undo", r"work_lost: .*no warning excuses \[4, 5\]"),
    ("late_redeliver_does_nothing", "merge", "work_lost: S1 > w"),
    ("set_stays_protected", "late merge", "prune_untrue"),
    ("set_stays_protected", "within limits", "prune_untrue"),
    ("merge_repeats_silently", "mirror", "work_again: S2 > w1"),
    ("merge_counts_unacked", "unread mirror", "needless_warning: .*messages_redelivered"),
]


@pytest.mark.parametrize("name", CASES)
def test_the_case_passes_without_a_bug(name):
    twins, error = play(CASES[name], collections_path())
    assert error is None, report(CASES[name], twins, error)


@pytest.mark.parametrize(("bug", "name", "reason"), CAUGHT, ids=[f"{bug}-{name}" for bug, name, _reason in CAUGHT])
def test_the_judge_catches_it(bug, name, reason, tmp_path):
    plant(bug, CHECKOUT, tmp_path)
    twins, error = play(CASES[name], tmp_path)
    assert error, "\n".join(twins.log)
    assert re.match(reason, str(error)), report(CASES[name], twins, error)


def test_each_bug_is_played():
    assert {bug for bug, _name, _reason in CAUGHT} == set(PLANTED)
