# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Defects that only the twin test reproduces. Replay one with `make twin TWIN_ARGS='--case <file>'`."""

from pathlib import Path

import pytest

from servers.ansible import collections_path
from twin.case import Case, Fault
from twin.families import play


def replay(name, symptom):
    _twins, error = play(Case.load(Path(__file__).with_name("cases") / f"{name}.json"), collections_path())
    if error:
        assert symptom in str(error)
        raise error


@pytest.mark.xfail(
    strict=True,
    raises=Fault,
    reason="The merge of a recreated sourcing stream can warn of an `unseen_follower` that does not exist.",
)
def test_the_merge_of_a_recreated_sourcing_stream():
    replay("recreated-sourcing-stream", "unseen_follower")


@pytest.mark.xfail(strict=True, raises=Fault, reason="A merge can warn of a skipped key that a source then overwrites.")
def test_the_merge_of_a_sourcing_bucket():
    replay("overwritten-by-source", "never_delivered")


@pytest.mark.xfail(
    strict=True,
    raises=Fault,
    reason="The merge of a recreated interest stream can warn of `position_unproven` without need.",
)
def test_the_merge_of_a_recreated_interest_stream():
    replay("recreated-interest-stream", "position_unproven")


@pytest.mark.xfail(
    strict=True,
    raises=Fault,
    reason="A backup can take the purge of a bucket for a possible loss, and protect the previous set for 30 days.",
)
def test_the_backup_of_a_purged_bucket():
    replay("purged-bucket", "may_be_loss")


@pytest.mark.xfail(
    strict=True,
    raises=Fault,
    reason="A backup takes a job that `max_msgs_per_subject` has replaced for a purged one, once the queue is empty.",
)
def test_the_backup_of_a_queue_with_a_subject_limit():
    replay("queue-with-subject-limit", "stream_purged")


@pytest.mark.xfail(
    strict=True,
    raises=Fault,
    reason="After a merge and a restart, a backup can take a drained queue for a recreated one.",
)
def test_the_backup_of_a_drained_queue_after_a_restart():
    replay("drained-queue-after-restart", "keeps")
