# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Streams that vanished from their account are noted in the file of each new set."""

from __future__ import annotations

import time
from pathlib import Path

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._base.times import format_time
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.errors import InvalidBackupError
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.set_file import (
    Member,
    SetFile,
    Vanished,
    load,
    store,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.sets import BackupSet
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.vanished import (
    lacking,
    loss_notes,
    vanished_streams,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.selection import Selector
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.verdict import Kind, Verdict

from unit.mentions import Mentions

ONE, TWO = "20261120T020000Z", "20261121T020000Z"
AT = "2026-11-20T02:10:00.000000Z"
BACK, PURGE = Verdict(Kind.CONTINUED), Verdict(Kind.PURGED, 5, 5, is_loss=True)


def a_set(name: str, streams: dict[str, Member], vanished: dict[str, Vanished] | None = None) -> BackupSet:
    return BackupSet(name, name, SetFile("APP", AT, True, streams, vanished=vanished or {}))


def test_a_note_stays_until_it_is_given_up_and_its_set_is_gone() -> None:
    both = {"A": Member("current", "d"), "B": Member("current", "d"), "NEVER": Member("failed")}
    first = a_set(ONE, both)
    noted = vanished_streams([first], first, {"A"}, (), {})
    assert {name: (one.set, one.given_up) for name, one in noted.items()} == {"B": (ONE, "")}
    second = a_set(TWO, {"A": both["A"]}, noted)
    assert vanished_streams([first, second], second, {"A"}, ("X*",), {}) == noted
    given_up = vanished_streams([first, second], second, {"A"}, ("B*",), {})
    assert given_up["B"].given_up
    third = a_set(TWO, {"A": both["A"]}, given_up)
    assert vanished_streams([first, third], third, {"A"}, (), {}) == given_up
    assert vanished_streams([third], third, {"A"}, (), {}) == {}


def test_the_file_keeps_the_notes(tmp_path: Path) -> None:
    place = str(tmp_path / TWO)
    noted = {"B": Vanished(ONE, AT), "C": Vanished(ONE, AT, AT, True, (TWO,), "unknown")}
    store(place, SetFile("APP", AT, True, {}, vanished=noted))
    found = load(place)
    assert found is not None
    assert found.vanished == noted
    for wrong in ({"../B": Vanished(ONE, AT)}, {"B": Vanished("../x", AT)}):
        store(place, SetFile("APP", AT, True, {}, vanished=wrong))
        with pytest.raises(InvalidBackupError):
            load(place)


@pytest.fixture
def clock(monkeypatch):
    at = "2026-11-22T02:10:00.000000Z"
    monkeypatch.setattr(f"{vanished_streams.__module__}.now", lambda: at)
    return at


@pytest.mark.parametrize(("digest", "others"), [("d", ()), ("newer", (TWO,))])
def test_a_second_loss_keeps_a_second_set(digest: str, others: tuple[str, ...], clock: str) -> None:
    first = a_set(ONE, {"A": Member("current", "d")})
    second = a_set(TWO, {"A": Member("current", digest)}, {"A": Vanished(ONE, AT, exists=True)})
    expected = Vanished(ONE, AT, others=others, later=dict.fromkeys(others, clock))
    assert vanished_streams([first, second], second, (), (), {}) == {"A": expected}


def test_a_stream_that_has_its_messages_again_is_no_loss() -> None:
    first, second = a_set(ONE, {"A": Member("current", "d")}), a_set(TWO, {}, {"A": Vanished(ONE, AT)})
    assert vanished_streams([first, second], second, {"A"}, (), {("A", ONE): BACK}) == {}


def test_each_protected_set_is_released_separately() -> None:
    sets = [a_set(ONE, {"A": Member("current", "d")}), a_set(TWO, {}, {"A": Vanished(ONE, AT, others=(TWO,))})]
    for released, left in ((ONE, TWO), (TWO, ONE)):
        assert vanished_streams(sets, sets[1], {"A"}, (), {("A", released): BACK})["A"].sets == (left,)


def test_warnings_name_the_sets_with_the_lost_messages() -> None:
    noted = {"GONE": Vanished(ONE, AT), "BACK": Vanished(ONE, AT, exists=True, others=(TWO,))}
    back, gone = loss_notes(noted)
    assert gone == Mentions("stream GONE", "no longer exists", ONE)
    assert back == Mentions("stream BACK", "rolled back", ONE, TWO)
    assert loss_notes({}) == lacking(a_set(TWO, {}, noted), Selector(noted, ["OTHER"])) == []
    assert lacking(a_set(TWO, {}, noted), Selector(noted, ["*"], ["GONE"])) == [
        Mentions(TWO, "missing messages", "BACK", ONE)
    ]


@pytest.mark.parametrize(("days", "cause", "is_kept"), [(29, "purged", True), (31, "purged", False), (1, "", False)])
def test_a_purge_protects_no_set_for_good(days, cause, is_kept):
    gone = Vanished(ONE, format_time(time.time_ns() - days * 86400 * 10**9), exists=True, cause=cause)
    sets = [a_set(ONE, {"A": Member("current", "d")}), a_set(TWO, {"A": Member("current", "e")}, {"A": gone})]
    assert vanished_streams(sets, sets[1], {"A"}, (), {("A", ONE): PURGE}) == ({"A": gone} if is_kept else {})
    assert vanished_streams(sets[:1], sets[0], {"A"}, (), {("A", ONE): PURGE}) == {}


def test_a_second_purge_protects_its_set_for_the_whole_time(tmp_path):
    first, second = (format_time(time.time_ns() - days * 86400 * 10**9) for days in (31, 2))
    gone = Vanished(ONE, first, exists=True, others=(TWO,), cause="purged", later={TWO: second})
    store(str(tmp_path / "set"), SetFile("APP", AT, True, {}, vanished={"A": gone}))
    sets = [a_set(ONE, {}), a_set(TWO, {}), a_set("20261122T020000Z", {}, load(str(tmp_path / "set")).vanished)]
    assert vanished_streams(sets, sets[2], {"A"}, (), {("A", ONE): PURGE, ("A", TWO): PURGE}) == {"A": gone}
    left = Vanished(TWO, first, exists=True, cause="purged", later={TWO: second})
    assert vanished_streams(sets, sets[2], {"A"}, (), {("A", ONE): BACK, ("A", TWO): PURGE}) == {"A": left}


@pytest.mark.parametrize(("cause", "after"), [("", ""), ("unknown", "unknown"), ("purged", "unreadable")])
def test_a_set_with_intact_messages_joins_an_open_loss(cause, after, clock):
    three = "20261122T020000Z"
    sets = [a_set(ONE, {}), a_set(TWO, {}), a_set(three, {}, {"A": Vanished(TWO, AT, exists=True, cause=cause)})]
    found = vanished_streams(sets, sets[2], {"A"}, (), {("A", ONE): PURGE}, {"A": [ONE]})
    assert found == {"A": Vanished(TWO, AT, exists=True, others=(ONE,), cause=after, later={ONE: clock})}


def test_an_accepted_loss_moves_to_the_older_sets_with_the_stream():
    three, accepted = "20261122T020000Z", Vanished(TWO, AT, AT)
    last = a_set(three, {}, {"A": accepted, "B": accepted})
    found = vanished_streams([a_set(ONE, {"A": Member("current", "d")}), last], last, (), (), {})
    assert found == {"A": Vanished(ONE, AT, AT)}
