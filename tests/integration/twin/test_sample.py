# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A sample of the twin test. `make twin` plays fresh seeds for as long as it is asked."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path

import pytest

from servers.ansible import collections_path
from twin.case import Case
from twin.families import draw, play
from twin.run import report

# The first ten show faults of commit 5ffd04b: `--collection` with a checkout of it plays them there.
SINGLE = (2, 16, 34, 41, 44, 67, 670, 1632, 1735, 1936, 1261, 1486, 1914, 58, 50, 1)
CLUSTER = (268, 200, 7029, 77411063)


@pytest.mark.parametrize(("seed", "servers"), [*((one, 1) for one in SINGLE), *((one, 3) for one in CLUSTER)])
def test_the_twins_stay_equal(seed, servers):
    case = draw(seed, servers=servers, family="backups")
    twins, error = play(case, collections_path())
    replay = f"make twin TWIN_ARGS='--seed {seed} --family backups {'--cluster' if servers > 1 else '--single'}'"
    assert error is None, f"{report(case, twins, error)}\nShrink it: {replay}"


@pytest.mark.parametrize("seed", SINGLE[:10])
def test_the_twins_stay_equal_with_an_idle_application(seed):
    """A new message makes a stream differ from its backup, which can hide these faults."""
    case = replace(draw(seed, servers=1, family="backups"), traffic=0)
    twins, error = play(case, collections_path())
    assert error is None, report(case, twins, error)


# In release 1.2.0, a recreation loses acknowledged messages (1, 16, 23), and a prune the last backup (11, 69, 163).
@pytest.mark.parametrize(
    ("seed", "servers"),
    [
        *((one, 1) for one in (1, 5, 11, 12, 16, 23, 69, 163)),
        *(pytest.param(one, 3, marks=pytest.mark.slow) for one in (116, 1698)),
    ],
)
def test_an_ordinary_account_survives_two_losses(seed, servers):
    case = draw(seed, servers=servers, family="ordinary")
    twins, error = play(case, collections_path())
    words = f"--seed {seed} --family ordinary {'--cluster' if servers > 1 else '--single'}"
    assert error is None, f"{report(case, twins, error)}\nShrink it: make twin TWIN_ARGS='{words}'"


# In release 1.2.0, cluster_loss reports a drained queue as lost (1, 15), and node_loss undoes deployments (5, 6, 8).
@pytest.mark.slow
@pytest.mark.timeout(1200)
@pytest.mark.parametrize("seed", [1, 15, 5, 6, 8, 910005])
def test_a_repair_after_deployments(seed):
    case = draw(seed, family="deployments")
    twins, error = play(case, collections_path())
    assert error is None, report(case, twins, error)


@pytest.mark.parametrize("seed", [388434702, 388434712, 388434736])
def test_the_twins_stay_equal_after_an_apply(seed):
    case = draw(seed, family="apply")
    twins, error = play(case, collections_path())
    assert error is None, f"{report(case, twins, error)}\nShrink it: make twin TWIN_ARGS='--seed {seed} --family apply'"


# Merges into a purged stream, one that was created again, and a work queue; a restore of keys; a pipeline.
UNDO = ((102, "2.12.15"), (86, "2.15.4"), (197, "2.15.4"), (99, "2.15.4"), (207, "2.15.4"))


@pytest.mark.parametrize(
    ("seed", "version", "servers"),
    [*((*one, 1) for one in UNDO), *(pytest.param(*one, 3, marks=pytest.mark.slow) for one in UNDO)],
)
def test_the_twins_stay_equal_after_an_undo(seed, version, servers):
    case = draw(seed, version, servers, "undo")
    twins, error = play(case, collections_path())
    words = f"--seed {seed} --family undo --version {version} {'--cluster' if servers > 1 else '--single'}"
    assert error is None, f"{report(case, twins, error)}\nShrink it: make twin TWIN_ARGS='{words}'"


# Each shows a fault of commit 535994a.
SITES = ("created-key", "compacted-key", "open-job", "fenced-worker", "erased-tail")
SLOW_SITES = ("lost-write", "due-schedule")


@pytest.mark.parametrize("name", [*SITES, *(pytest.param(one, marks=pytest.mark.slow) for one in SLOW_SITES)])
def test_the_twins_stay_equal_when_streams_move(name):
    require_equal_twins(name)


def test_a_consumer_keeps_its_start_time_if_its_next_message_has_expired():
    require_equal_twins("start-time-expired")


@pytest.mark.slow
def test_a_cluster_sources_nothing_twice_from_an_origin_that_was_promoted_by_a_restore():
    require_equal_twins("promoted-origin")


@pytest.mark.slow
def test_a_merge_does_not_warn_of_duplicates_if_the_source_has_passed_all_restored_messages():
    require_equal_twins("source-passed-the-merge")


def test_a_restored_interest_stream_does_not_copy_again_what_nobody_wanted():
    require_equal_twins("unwanted-copy")


def test_a_restore_warns_if_the_consumer_of_a_source_may_send_such_messages_again():
    require_equal_twins("unwanted-copy-own-consumer", verb={"do": "full_backup", "on_conflict": "replace"})


def test_it_also_warns_after_an_incremental_backup():
    """This restore waits 10 s, until the server has deleted the consumer of the backup."""
    require_equal_twins("unwanted-copy-own-consumer")


def test_accepting_the_loss_after_a_partial_merge_releases_the_backup_set():
    require_equal_twins("merge-over-limit")


def test_the_order_of_redeliveries_does_not_matter_with_ack_policy_all():
    require_equal_twins("ack-all-order")


def test_a_promotion_keeps_the_source_sequence_of_the_last_message_that_a_filter_took():
    require_equal_twins("filtered-source")


def test_a_promotion_keeps_the_source_sequence_of_the_last_message_before_a_deleted_tail():
    require_equal_twins("source-behind-deleted-tail")


@pytest.mark.parametrize("name", ["switchover-in-memory", "failback-in-memory", "failback-with-schedule"])
def test_the_old_site_gets_a_complete_safety_backup(name):
    require_equal_twins(name)


def test_an_application_cannot_lift_the_fence_of_a_sourcing_bucket():
    require_equal_twins("unfenced-sourcing-bucket")


def test_the_safety_backup_of_a_stream_whose_origin_was_rolled_back():
    require_equal_twins("rolled-back-origin")


def test_a_point_in_time_has_a_job_that_reached_max_deliver_before_a_partial_purge():
    require_equal_twins("moment-after-partial-purge")


@pytest.mark.parametrize(
    "name",
    [
        *(
            "recreated-sourcing-stream",
            "overwritten-by-source",
            "queue-with-subject-limit",
            "drained-queue-after-restart",
        ),
        *(pytest.param(one, marks=pytest.mark.slow) for one in ("recreated-interest-stream", "purged-bucket")),
    ],
)
def test_each_warning_has_a_reason(name):
    require_equal_twins(name)


def require_equal_twins(name, **changes):
    path = Path(__file__).with_name("cases") / f"{name}.json"
    case = Case.load(path, **changes)
    twins, error = play(case, collections_path())
    assert error is None, f"{report(case, twins, error)}\nShrink it: make twin TWIN_ARGS='--case {path}'"
