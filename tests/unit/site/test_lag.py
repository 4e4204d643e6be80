# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a look at a mirror and its origin proves, and what it does not."""

from __future__ import annotations

import dataclasses
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.model import StreamInfo, StreamState
from ansible_collections.natsops.jetstream.plugins.module_utils._sites.content import (
    NOTHING,
    Present,
    compare,
    needs_second_answer,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._sites.mirrors.lag import Look, finding_of, judge
from ansible_collections.natsops.jetstream.plugins.module_utils._sites.records import Origin, Promotion, StreamRecord
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.ranges import Ranges

from unit.mentions import Mentions

AT, LATER = "2026-11-27T10:00:00Z", "2026-11-27T10:00:09.5Z"
MIRROR = {"name": "S", "external": {"api": "$JS.A.API"}}


def living(*pairs: tuple[int, int], last: int = 0) -> Present:
    return Present(Ranges(pairs), last or max((pair[1] for pair in pairs), default=0))


def stream(last: int, config: dict[str, Any] | None = None, **more: Any) -> StreamInfo:
    own = {"name": "S", "subjects": ["s.>"], **(config or {})}
    return StreamInfo(own, StreamState({"last_seq": last, "messages": last}), AT, **more)


def mirror(last: int, **more: Any) -> StreamInfo:
    return stream(last, {"mirror": MIRROR, "subjects": None}, **more)


GOOD = Look("S", mirror(20), stream(20, answered_at=LATER), True, heard=0.5)


def test_sequences_while_both_streams_change() -> None:
    behind = compare(living((1, 20)), living((1, 15)))
    assert (behind.missing.pairs, behind.gaps, behind.extra, behind.ahead) == (((16, 20),), Ranges(), Ranges(), 0)
    # Limits deleted message 10 on both sites, after the origin had answered.
    first = compare(living((1, 20)), living((1, 9), (11, 21)))
    assert needs_second_answer(first)
    again = compare(living((1, 20)), living((1, 9), (11, 21)), living((1, 9), (11, 22)))
    assert (again.gaps, again.ahead, again.missing) == (Ranges(), 0, Ranges())
    lost = compare(living((1, 20)), living((1, 9), (11, 20)), living((1, 20)))
    assert lost.gaps == Ranges([(10, 10)])
    assert compare(living((1, 3)), living((1, 5)), living((1, 3))).ahead == 2
    # A deleted last message is not missing, and never arrives.
    assert compare(living((1, 19), last=20), living((1, 19))) == NOTHING
    # Only a mirror that has everything can have too much.
    assert compare(living((16, 20)), living((1, 20))).extra.count == 15
    assert compare(living((16, 20)), living((1, 18))).extra.count == 0


@pytest.mark.parametrize(
    ("change", "state", "proven", "text"),
    [
        ({}, "current", True, ""),
        ({"answers": False, "there": None}, "silent", False, "lag is unknown"),
        ({"answers": False, "there": None, "heard": 3600.0}, "silent", False, "3600 s ago"),
        ({"heard": 3600.0}, "stalled", True, "3600 s ago"),
        ({"heard": None}, "stalled", True, "never"),
        ({"heard": 5.0, "way": "nothing answers at X"}, "stalled", True, "nothing answers at X"),
        ({"heard": 1.0, "way": "it may not be asked"}, "current", True, ""),
        ({"differs": 7}, "diverged", False, "sequence 7"),
        ({"difference": dataclasses.replace(NOTHING, ahead=2)}, "diverged", False, "2 sequences ahead"),
        ({"difference": dataclasses.replace(NOTHING, gaps=Ranges([(3, 4)]))}, "diverged", False, "skipped 2 messages"),
        ({"difference": dataclasses.replace(NOTHING, extra=Ranges([(1, 4)]))}, "purged", True, "deleted 4 messages"),
        ({"there": None}, "missing", False, "stream S no longer exists"),
        ({"here": None}, "missing", False, "mirror no longer exists"),
        ({"here": stream(20)}, "split", True, "s.>"),
        ({"here": stream(20), "there": mirror(20)}, "diverged", False, "not promoted"),
    ],
)
def test_states(change: dict[str, Any], state: str, proven: bool, text: str) -> None:
    lag = judge(dataclasses.replace(GOOD, **change), 10.0)
    assert (lag.state, lag.proven) == (state, proven)
    assert text in lag.reason
    found = finding_of("S", lag, promoted=False) if state != "silent" else None
    assert (found is None) is (state in ("current", "silent"))


def test_a_mirror_that_is_behind_says_by_how_much() -> None:
    missing = dataclasses.replace(NOTHING, missing=Ranges([(18, 20)]))
    look = dataclasses.replace(GOOD, here=mirror(17), difference=missing, missing_ts=AT)
    lag = judge(look, 10.0)
    assert (lag.state, lag.messages, lag.seconds) == ("behind", 3, 9.5)
    assert judge(dataclasses.replace(look, moves=False), 10.0).state == "stalled"


def test_a_silent_origin_leaves_a_bound() -> None:
    origin = Origin("S", "A", AT, {}, 1, 25, AT)
    look = dataclasses.replace(GOOD, answers=False, there=None, record=StreamRecord("S", origin, AT))
    assert judge(look, 10.0).reason == Mentions("origin", "25", "mirror", "sequence 20", "at least 5 messages")


def test_messages_that_expire_are_not_called_purged() -> None:
    aged = StreamInfo(
        {"name": "S", "mirror": MIRROR}, StreamState({"last_seq": 20, "first_ts": AT}), AT, answered_at=LATER
    )
    extra = dataclasses.replace(NOTHING, extra=Ranges([(1, 2)]))
    for age, state in ((9 * 10**9, "current"), (3600 * 10**9, "purged")):
        look = dataclasses.replace(GOOD, here=aged, there=stream(20, {"max_age": age}), difference=extra)
        assert judge(look, 10.0).state == state


@pytest.mark.parametrize(
    ("there", "state"),
    [
        (stream(20, {"subjects": ["fenced"]}), "promoted"),
        (stream(23, {"subjects": ["fenced"]}), "diverged"),
        (stream(23), "split"),
        (stream(23, {"mirror": {"name": "S"}}), "promoted"),
        (None, "promoted"),
    ],
)
def test_former_mirrors(there: StreamInfo | None, state: str) -> None:
    promotion = Promotion("S", "promoted", AT, 20, 20, "subjects", Origin("S", "A", AT, {}, 1, 20, AT))
    look = Look("S", stream(30), there, True, promotion=promotion)
    assert judge(look, 10.0).state == state
