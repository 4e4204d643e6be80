# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What became of the jobs of a queue with a mirror, and how the open ones get through a promotion."""

from __future__ import annotations

import dataclasses
import json
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.model import (
    ConsumerInfo,
    StoredMessage,
    StreamInfo,
    StreamState,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.release_lines import Line
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.manifest import ConsumerRecord
from ansible_collections.natsops.jetstream.plugins.module_utils._sites.mirrors import queue_rules
from ansible_collections.natsops.jetstream.plugins.module_utils._sites.mirrors.queue_rules import (
    GoneJobs,
    arriving,
    blocked_notes,
    uncovered,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._sites.mirrors.unmirrored import Choice
from ansible_collections.natsops.jetstream.plugins.module_utils._sites.promotion import jobs as open_jobs
from ansible_collections.natsops.jetstream.plugins.module_utils._sites.records import QueueRecord, read_queue
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.ranges import Ranges
from hypothesis import given
from hypothesis import strategies as st

EARLY, STORED, LATE = (f"2026-11-27T10:0{minute}:00Z" for minute in (0, 1, 2))


def transform(src: str, dest: str) -> dict[str, Any]:
    return {"subjects": ["a.*.>"], "subject_transform": {"src": src, "dest": dest}}


@pytest.mark.parametrize(
    ("config", "subjects"),
    [
        (transform(">", "b.>"), ["b.a.*.>"]),
        (transform("a.x.>", "b.>"), ["a.*.>", "b.>"]),
        (transform("z.>", "b.>"), ["a.*.>"]),
        (transform("a.*.>", "{{partition(2,1)}}.{{ Wildcard(1) }}.>"), ["0.*.>", "1.*.>"]),
        (transform("a.*.>", "{{partition(5000,1)}}.>"), ["*.>"]),
        (transform("a.*.>", "b.{{split(1,-)}}.c.>"), ["b.>"]),
        ({"sources": [{"name": "T"}]}, ["t.a", "t.b"]),
        ({"sources": [{"name": "T", "filter_subject": "*.a"}]}, ["t.a"]),
        ({"sources": [{"name": "T", "subject_transforms": [{"src": "t.*", "dest": "u.$1"}]}]}, ["u.a", "u.b"]),
        ({"sources": [{"name": "T"}], "subject_transform": {"src": "t.a", "dest": "v"}}, ["t.b", "v"]),
        ({"sources": [{"name": "T", "external": {"api": "X"}}]}, [">"]),
        ({"sources": [{"name": "CIRCLE"}]}, [">"]),
        ({"mirror": {"name": "T"}}, ["t.a", "t.b"]),
    ],
)
def test_the_subjects_under_which_jobs_arrive(config: dict[str, Any], subjects: list[str]) -> None:
    own = {"name": "S", **config}
    others = [own, {"name": "T", "subjects": ["t.a", "t.b"]}, {"name": "CIRCLE", "sources": [{"name": "S"}]}]
    assert arriving(own, {one["name"]: one for one in others}) == subjects


def test_several_filters_can_take_one_subject() -> None:
    assert uncovered(["a.>", "b.>"], [{"filter_subjects": ["a.*", "a.*.>", "b.*"]}]) == ["b.>"]


def why(retention: str, *configs: dict[str, Any]) -> str:
    consumers = [ConsumerInfo("c", {"durable_name": "c", **one}, "", {}, {}, 0, 0, 0) for one in configs]
    return queue_rules.unserved({"retention": retention}, ["a.*", "b"], consumers)[0]


def test_work_queues_need_a_worker_for_each_subject() -> None:
    assert why("workqueue", {}) == why("workqueue", {"filter_subject": "a.>"}, {"filter_subject": "b"}) == ""
    assert "a.*" in why("workqueue", {"filter_subjects": ["a.x", "b"]})
    assert "without a durable consumer" in why("workqueue", {"durable_name": ""})
    assert "without a durable consumer" in why("interest", {"sourcing": True, "metadata": {"_nats.mirror.stream": "S"}})
    assert why("workqueue", {"sourcing": True, "metadata": {"_nats.src.stream": "T"}}) == ""
    assert why("interest", {"filter_subject": "a.x"}) == ""


def worker(at: int, made: int | None = None, created: str = EARLY, name: str = "w", **config: Any) -> ConsumerRecord:
    pair = {"stream_seq": at, "consumer_seq": at if made is None else made}
    return ConsumerRecord(name, {"ack_policy": "explicit", **config}, pair, pair, 0, 0, created, False)


def jobs(subjects: str) -> list[StoredMessage]:
    return [StoredMessage(number, one, b"", b"", STORED) for number, one in enumerate(subjects, 1)]


@pytest.mark.parametrize(
    ("config", "before", "now", "stranded", "purged"),
    [
        ({}, [worker(0)], [worker(4)], [], []),
        ({}, [worker(0)], [], [1, 2, 3, 4], []),
        ({}, [worker(2)], [worker(4, 0, LATE)], [3, 4], []),
        ({}, [worker(2, max_deliver=2)], [], [1, 2, 3, 4], []),
        ({}, [], [worker(4)], [], []),
        ({}, [worker(0)], [worker(4, 2, filter_subject="x")], [2, 4], []),
        ({}, [worker(0, filter_subject="x")], [worker(4, 2)], [2, 4], []),
        ({}, [worker(1)], [worker(4, 1)], [], [2, 3, 4]),
        ({}, [worker(0)], [worker(2)], [], [3, 4]),
        ({}, [worker(0, 9)], [worker(4, 1)], [], []),
        ({"max_msgs_per_subject": 1}, [worker(0)], [worker(0)], [], []),
        ({"max_age": 1}, [worker(0)], [worker(0)], [], []),
        ({"retention": "interest"}, [worker(0)], [worker(4, 2, filter_subject="x")], [], []),
        ({"retention": "interest"}, [worker(0, filter_subject="x")], [worker(4, 0, LATE)], [1, 3], []),
        ({"retention": "interest"}, [worker(0)], [worker(4, 0, LATE, deliver_policy="new")], [], []),
    ],
)
def test_why_jobs_are_gone(config: Any, before: Any, now: Any, stranded: list[int], purged: list[int]) -> None:
    gone = GoneJobs(
        StreamInfo({"retention": "workqueue", **config}, StreamState({}), "", answered_at=LATE),
        before,
        now,
        counted=True,
    )
    for job in jobs("xyxy"):
        gone.add(job)
    assert (gone.stranded(), gone.purged()) == (Ranges.of(stranded), Ranges.of(purged))
    if purged:
        assert not gone.explained(Ranges([(1, 4)]), 0)


def test_only_the_worker_that_gave_a_job_up_goes_back() -> None:
    failing = dataclasses.replace(worker(4, name="failing", max_deliver=3), num_redelivered=1)
    queue = QueueRecord(4, ((2, 4),), workers=(failing, worker(4, name="fine", max_deliver=3), worker(2, name="slow")))
    assert open_jobs.passed(queue, Ranges([(2, 4)]), Ranges()) == Ranges([(2, 4)])
    assert open_jobs.rewinds(queue, jobs("xxxx")[1:], Ranges()) == {"failing": open_jobs.Rewind(2, 1)}


@pytest.mark.parametrize(
    ("mirror", "origin", "used", "surplus", "changes"),
    [
        ({}, {"max_msgs": 5}, 5, False, {"max_msgs": 5}),
        ({}, {"max_msgs": 5}, 2, True, {"max_msgs": 5}),
        ({}, {"max_msgs": 5}, 5, True, {"max_msgs": 10}),
        ({"max_msgs": 50}, {"max_msgs": 5}, 0, False, {}),
    ],
)
def test_limits_of_a_promoted_queue(mirror: Any, origin: Any, used: int, surplus: bool, changes: Any) -> None:
    assert open_jobs.limits(mirror, origin, {"max_msgs": used}, surplus=surplus) == changes


def test_a_record_stays_small_and_loses_no_job() -> None:
    stranded = Ranges.of(range(1, 20_000, 2))
    short = QueueRecord(20_000, stranded=stranded.pairs, workers=(worker(3),)).short()
    body = json.loads(json.dumps(dataclasses.asdict(short)))
    assert (read_queue(body), len(short.stranded), short.finished(stranded)) == (short, 2000, Ranges())
    for wrong in ({"open": [[2, 1]]}, {"purged": [[1]]}, {"workers": [{}]}, {"last": "1"}):
        with pytest.raises(ValueError, match="queue"):
            read_queue({**body, **wrong})


@given(st.sets(st.integers(1, 30)), st.sets(st.integers(1, 30)))
def test_joined_ranges(one: set[int], other: set[int]) -> None:
    assert Ranges.of(sorted(one)).joined(Ranges.of(sorted(other))) == Ranges.of(sorted(one | other))


def test_what_a_setup_left_out_on_purpose() -> None:
    choice = Choice(["A*"], ["TMP*"], STORED)
    cases = [("B", EARLY), ("TMP", LATE), ("B", LATE), ("A_REFUSED", EARLY), ("B", "")]
    assert [choice.left_out(*one) for one in cases] == [True, True, False, False, False]


@pytest.mark.parametrize(("version", "replicas", "warns"), [("2.12.15", 3, 1), ("2.12.15", 1, 0), ("2.14.10", 3, 0)])
def test_a_mirror_can_purge_a_replica_of_an_interest_stream(version, replicas, warns):
    notes = blocked_notes({"name": "J", "retention": "interest", "num_replicas": replicas}, [], Line.of(version))
    assert [(one.kind, one.cause) for one in notes] == [("jobs_at_risk", "replica_purged")] * warns
