# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The verdict without an answer, and with each one. `integration/findings/test_one_verdict.py` has real servers."""

import dataclasses

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.states import Durable, State, traits_of
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.verdict import (
    Counts,
    Evidence,
    Keys,
    Kind,
    Overlap,
    Question,
    Restore,
    judge,
)

S = 10**9
BUCKET, QUEUE = {"name": "KV_b", "max_msgs_per_subject": 1, "discard": "new"}, {"retention": "workqueue"}
COMPLETE, PARTIAL = Restore(True, True, False, False, 900 * S), Restore(True, False, True, False, 900 * S)


def backup(**config):
    """100 messages, one a second from 101 on."""
    config = {"name": "S", "num_replicas": 1, **config}
    state = State("APP", config["name"], 100, 1, 100, 101 * S, 200 * S, {}, 50 * S, traits_of(config), subjects=100)
    return dataclasses.replace(state, seen_ns=300 * S, read_ns=300 * S)


def later(before, **changes):
    return dataclasses.replace(before, **{"seen_ns": 2000 * S, "read_ns": 2000 * S, "last_ts": 1000 * S, **changes})


@pytest.mark.parametrize(("read", "hidden_by"), [(1199, "max_age"), (1200, "")])
def test_messages_that_are_about_to_expire_can_have_been_purged(read, hidden_by):
    before = backup(max_age=1000 * S)
    now = later(before, messages=5, first_seq=101, last_seq=105, first_ts=900 * S, read_ns=read * S)
    assert judge(before, now).hidden_by == hidden_by


def test_a_partial_purge_right_before_the_first_message_expires_leaves_doubt():
    before = backup(max_age=1000 * S)
    now = later(before, messages=99, first_seq=2, first_ts=102 * S, last_ts=200 * S, read_ns=1100 * S)
    assert judge(before, now).hidden_by == "max_age"


def test_equal_counts_leave_a_question():
    before = backup()
    now = later(before, messages=120, last_seq=120)
    assert (judge(before, now).kind, judge(before, now).wants) == (Kind.CONTINUED, {Question.END})
    assert not judge(before, now, Evidence(overlap=Overlap(100, 200 * S, 101))).wants
    covered = judge(before, now, Evidence(overlap=Overlap(60, 160 * S, 61, 950 * S)))
    assert (covered.kind, covered.lost, covered.protects, covered.on_conflict) == (Kind.ROLLED_BACK, 40, True, "merge")


@pytest.mark.parametrize(("first_ts", "kind"), [(90 * S, Kind.CONTINUED), (900 * S, Kind.RECREATED)])
def test_a_merge_can_add_messages_before_a_corrupt_first_one(first_ts, kind):
    """A server reports no time for that one."""
    before = dataclasses.replace(backup(), first_seq=11, first_ts=0, messages=90)
    now = later(before, messages=110, first_seq=1, last_seq=110, first_ts=first_ts, created=900 * S)
    assert judge(before, now, Evidence(restores=[COMPLETE._replace(is_merge=True)])).kind is kind


def test_a_message_of_a_leader_with_a_fast_clock_is_no_rollback():
    before = backup(**BUCKET)
    now = later(before, last_seq=101)
    assert not judge(before, now, Evidence(overlap=Overlap(97, 197 * S, 98, 201 * S))).is_loss


@pytest.mark.parametrize(
    ("restores", "kind"), [((), Kind.UNKNOWN), ((COMPLETE,), Kind.CONTINUED), ((PARTIAL,), Kind.INCOMPLETE)]
)
def test_a_drained_queue_with_a_new_creation_time(restores, kind):
    before = backup(**QUEUE)
    now = later(before, messages=0, first_seq=151, last_seq=150, first_ts=0, created=900 * S)
    found = judge(before, now, Evidence(restores=restores))
    assert (found.kind, found.protects) == (kind, kind is not Kind.CONTINUED)


@pytest.mark.parametrize(("deliveries", "kind"), [(90, Kind.CONTINUED), (0, Kind.UNKNOWN)])
def test_each_restored_job_that_is_gone_needs_a_delivery(deliveries, kind):
    before = dataclasses.replace(backup(**QUEUE), durables={"w": Durable(1, None, 0, 0, 100, 0)})
    now = later(before, messages=10, first_seq=91, first_ts=191 * S, last_ts=200 * S, created=900 * S)
    now = dataclasses.replace(now, durables={"w": Durable(1, None, deliveries, 90, 10, 0)})
    evidence = Evidence(known=Kind.RECREATED, overlap=Overlap(100, 200 * S, 101, 0, Counts(10, 1, 0)))
    assert judge(before, now, evidence).kind is kind


@pytest.mark.parametrize(
    ("keys", "gaps", "lost", "hidden_by"),
    [
        (None, 0, 0, "overwrites"),
        (Keys(0, 5), 0, 0, ""),
        (Keys(5, 0), 5, 0, "overwrites"),
        (Keys(5, 0), 4, 5, ""),
    ],
    ids=["unread", "markers compacted", "deleted and compacted", "purged"],
)
def test_five_keys_are_gone(keys, gaps, lost, hidden_by):
    before = backup(**BUCKET)
    now = later(before, messages=95, subjects=95, last_seq=105)
    found = judge(before, now, Evidence(overlap=Overlap(100, 200 * S, 101, 0, Counts(95, 1, gaps)), keys=keys))
    assert (found.lost, found.hidden_by, found.protects) == (lost, hidden_by, False)


@pytest.mark.parametrize(
    ("created", "kind", "may_mask_loss"), [(900 * S, Kind.RECREATED, False), (50 * S, Kind.PURGED, True)]
)
def test_one_hot_key_hides_no_lost_bucket(created, kind, may_mask_loss):
    before = backup(**BUCKET)
    now = later(before, messages=1, subjects=1, first_seq=500, last_seq=500, first_ts=1000 * S, created=created)
    found = judge(before, now)
    assert (found.kind, found.is_loss, found.may_mask_loss) == (kind, True, may_mask_loss)


@pytest.mark.parametrize("restarted", [True, None, False])
@pytest.mark.parametrize(
    "config",
    [
        {"name": "OBJ_b", "allow_rollup_hdrs": True, "discard": "new"},
        {"allow_rollup_hdrs": True},
        {"max_msgs_per_subject": 2},
    ],
    ids=["objects", "rollups", "subject limit"],
)
def test_overwrites_on_few_subjects_hide_no_lost_disk(config, restarted):
    """Either the loss protects the backup, or the verdict says that overwrites explain it."""
    before = backup(**config)
    now = later(before, messages=2, subjects=2, first_seq=499, last_seq=500, first_ts=1000 * S)
    found = judge(before, now, Evidence(restarted=restarted))
    assert found.may_mask_loss == (found.is_loss and restarted is not False)
    assert found.is_loss or found.hidden_by == "overwrites"


@pytest.mark.parametrize(
    ("overlap", "kind"),
    [
        (None, Kind.UNKNOWN),
        (Overlap(130, 200 * S, 131, 950 * S, Counts(100, 31, 0)), Kind.CONTINUED),
        (Overlap(30, 90 * S, 31, 950 * S, Counts(0, 31, 0)), Kind.ROLLED_BACK),
    ],
    ids=["unread", "merged", "rolled back"],
)
def test_older_messages_have_appeared(overlap, kind):
    before = backup()
    now = later(before, messages=140, last_seq=140, first_ts=60 * S, created=900 * S)
    assert judge(before, now, Evidence(overlap=overlap)).kind is kind


def test_the_gaps_that_a_merge_leaves_on_purpose_are_no_purge():
    """A recreated sourcing stream has copied the last 10 messages again."""
    before, merge = backup(), COMPLETE._replace(is_merge=True, obsolete=10)
    now = later(before, messages=100, last_seq=110, created=950 * S)

    def lost(left):
        overlap = Overlap(90, 190 * S, 101, 910 * S, Counts(left, 1, 0))
        return judge(
            before, dataclasses.replace(now, messages=left + 10), Evidence(restores=[merge], overlap=overlap)
        ).lost

    assert (lost(90), lost(87)) == (0, 3)
