# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The rounds of a consistent backup: which streams come when, and which come again."""

from __future__ import annotations

from typing import Any

from ansible_collections.natsops.jetstream.plugins.module_utils._backup.order import Count, Rounds, Taken
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.model import StreamInfo, StreamState, is_queue


class Stream:
    """A stream that gets and loses so many messages between two lists."""

    def __init__(self, name: str, gets: int = 0, loses: int = 0, size: int = 0, **config: Any) -> None:
        self.name, self.gets, self.loses, self.size, self.config = name, gets, loses, size, config

    def info(self, step: int) -> StreamInfo:
        last, removed = 1000 + step * self.gets, step * self.loses
        state = {"first_seq": removed + 1, "last_seq": last, "messages": last - removed, "bytes": self.size}
        return StreamInfo({"name": self.name, **self.config}, StreamState({**state, "consumer_count": 1}), "created")


def queue(name: str, gets: int = 0, loses: int = 0, size: int = 0) -> Stream:
    return Stream(name, gets, loses, size, retention="workqueue")


def play(*streams: Stream, arriving: bool = False) -> tuple[list[str], list[str]]:
    """The names of each round, and those that stay unproven. `arriving`: each list has one more queue."""
    rounds, played = Rounds(), list[str]()
    for step in range(100):
        more = [queue(f"N{number}") for number in range(step if arriving else 0)]
        infos = [one.info(step) for one in (*streams, *more)]
        rounds.listed(infos, {info.name for info in infos})
        chosen = rounds.next(infos)
        played += ["".join(sorted(info.name for info in chosen))] if chosen else []
        for info in chosen:
            rounds.taken[info.name] = Taken(Count.of(info.created, info.state), step, True, is_queue(info.config))
        if not (chosen and rounds.needs_list(infos)):
            return played, sorted(rounds.short())
    raise AssertionError("it does not end")


def test_queues_come_first_and_origins_last() -> None:
    copies = Stream("B", 1, sources=[{"name": "A"}]), Stream("C", 1, mirror={"name": "B"})
    assert play(Stream("A", 1), *copies, Stream("D", 1), queue("Q", 1, 1)) == (["Q", "CD", "B", "A"], [])


def test_streams_that_copy_each_other() -> None:
    assert play(Stream("A", sources=[{"name": "B"}]), Stream("B", sources=[{"name": "A"}])) == (["AB"], [])


def test_a_queue_that_gets_results_comes_again() -> None:
    assert play(queue("A", 1), queue("B", 1, 1), queue("C")) == (["ABC", "A"], [])
    assert play(queue("A", 1, 1), queue("B", 0, 1)) == (["AB", "A"], [])


def test_two_busy_queues_stay_unproven_and_large_ones_are_taken_once() -> None:
    assert play(queue("A", 1, 1), queue("B", 1, 1), Stream("C", 1)) == ([*["AB"] * 5, "C"], ["A", "B"])
    assert play(queue("A", 1, 1, 1 << 30), queue("B", 1, 1), Stream("C", 1)) == (["AB", "C"], ["A", "B"])


def test_new_queues_do_not_keep_the_others_waiting() -> None:
    assert "A" in play(Stream("A"), queue("Q"), arriving=True)[0][-1]
