# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What counts as a loss, and what does not."""

from __future__ import annotations

import dataclasses
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.findings import losses
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.findings.finding import Finding
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.findings.losses import (
    Accepted,
    Earlier,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.states import State, Traits, traits_of
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.verdict import Evidence, Kind

from unit.mentions import Mentions

SECOND = 1_000_000_000
WAS = State("APP", "S", messages=50, first_seq=1, last_seq=50, first_ts=100 * SECOND, last_ts=200 * SECOND)
BACKUP = Earlier(WAS, 1000.0, "/r/APP/20261127T000000Z/S")
LATER = dataclasses.replace(WAS, messages=60, last_seq=60, last_ts=260 * SECOND)
PICTURE = Earlier(LATER, 2000.0, proves=True)


def find_losses(*sources, **options):
    return losses.find_losses(*sources, **options).findings


def now(**changes: Any) -> State:
    return dataclasses.replace(WAS, **changes)


def words(*found: Finding) -> list[str]:
    return [one.id for one in found]


@pytest.mark.parametrize(
    ("live", "word"),
    [
        (now(), ""),
        (now(messages=70, last_seq=70, last_ts=300 * SECOND), ""),
        # What a stream loses by its own rules: the oldest messages, or all of them.
        (now(messages=10, first_seq=41, first_ts=190 * SECOND), ""),
        (now(messages=0, first_seq=51, first_ts=0), ""),
        # Sequences that go back, or hold something else.
        (now(messages=0, first_seq=0, last_seq=0, first_ts=0), "stream_behind"),
        (now(messages=49, last_seq=49), "stream_behind"),
        (now(messages=70, last_seq=70, first_ts=900 * SECOND, last_ts=950 * SECOND), "stream_recreated"),
        (now(messages=40, first_seq=21, last_seq=60, first_ts=900 * SECOND), "stream_recreated"),
        (now(messages=80, first_seq=51, last_seq=130, first_ts=900 * SECOND), ""),
        # Clocks of two leaders differ by less than two seconds.
        (now(messages=30, first_seq=21, first_ts=201 * SECOND), ""),
    ],
)
def test_a_live_stream(live: State, word: str) -> None:
    assert words(*find_losses([live], [BACKUP], [])) == ([word] if word else [])


def test_sequences_that_came_back() -> None:
    before = Earlier(now(messages=10, first_seq=41, first_ts=190 * SECOND), 1000.0, BACKUP.path)
    assert words(*find_losses([now()], [before], [])) == ["stream_recreated"]


def test_a_merge_explains_only_older_messages_at_the_start() -> None:
    between = Earlier(now(messages=10, first_seq=41, first_ts=190 * SECOND), 1000.0, BACKUP.path)
    merged = Traits(merged=500 * SECOND)
    assert not find_losses([now(traits=merged)], [between], [])
    used_again = now(traits=merged, first_ts=600 * SECOND, last_ts=700 * SECOND)
    assert words(*find_losses([used_again], [between], [])) == ["stream_recreated"]
    after_it = dataclasses.replace(between, state=dataclasses.replace(between.state, traits=merged))
    assert words(*find_losses([now(traits=merged)], [after_it], [])) == ["stream_recreated"]


def test_a_restore_does_not_confirm_a_later_loss() -> None:
    restored = [Accepted("APP", "S", 50, until=3000.0)]
    assert not find_losses([now()], [BACKUP], [PICTURE], accepted=restored)
    again = now(messages=70, last_seq=70, first_ts=4000 * SECOND, last_ts=4100 * SECOND)
    assert words(*find_losses([again], [BACKUP], [PICTURE], accepted=restored)) == ["stream_recreated"]


def test_a_restore_does_not_confirm_a_later_loss_that_overwrites_hide():
    bucket = traits_of({"max_msgs_per_subject": 1})
    backup = dataclasses.replace(BACKUP, state=now(stream="KV_b", subjects=50, created=SECOND, traits=bucket))
    times = dict.fromkeys(("created", "first_ts", "last_ts"), 4000 * SECOND)
    again = now(stream="KV_b", messages=1, subjects=1, first_seq=70, last_seq=70, traits=bucket, **times)
    restored = [Accepted("APP", "KV_b", 50, until=3000.0)]
    assert words(*find_losses([again], [backup], [], accepted=restored)) == ["stream_recreated"]


@pytest.mark.parametrize(
    ("live", "how"),
    [
        (now(first_ts=900 * SECOND, last_ts=950 * SECOND), "merge"),
        (now(messages=40, last_seq=40, last_ts=950 * SECOND), "merge"),
        (now(messages=40, last_seq=40, last_ts=190 * SECOND), "replace"),
        (now(messages=0, first_seq=0, last_seq=0, first_ts=0, last_ts=0), "replace"),
        (now(first_ts=900 * SECOND, last_ts=950 * SECOND, traits=Traits(mergeable=False)), "replace"),
        (now(first_ts=50 * SECOND, last_ts=950 * SECOND), "merge"),
    ],
)
def test_newer_messages_are_kept_where_that_is_possible(live: State, how: str) -> None:
    (found,) = find_losses([live], [BACKUP], [])
    assert found.on_conflict == how
    assert f"-e restore_on_conflict={how}." in found.remedy


def test_a_missing_stream() -> None:
    (found,) = find_losses([], [BACKUP], [PICTURE])
    assert (found.id, found.severity, found.objects, found.backup) == (
        "stream_lost",
        "critical",
        ("APP > S",),
        BACKUP.path,
    )
    assert "Lost: 60 messages" in found.detail
    assert found.detail == Mentions("No backup", "sequences", "51 to 60")
    assert "restore_set" in found.remedy
    assert not find_losses([], [BACKUP], [], known_elsewhere={("APP", "S")})
    (found,) = find_losses([], [], [PICTURE], unlisted="n2")
    assert found.detail == Mentions("may", "n2")
    assert not found.backup
    assert "assess_given_up" in found.remedy


def test_what_a_person_accepts() -> None:
    assert not find_losses([], [BACKUP], [PICTURE], accepted=[Accepted("APP", "S")])
    assert find_losses([], [BACKUP], [], accepted=[Accepted("APP", "T"), Accepted("OTHER", "S")])
    # Confirmed is what came after 50, and no more.
    until = [Accepted("APP", "S", 50)]
    assert not find_losses([now()], [BACKUP], [PICTURE], accepted=until)
    assert find_losses([now(messages=49, last_seq=49)], [BACKUP], [PICTURE], accepted=until)
    assert find_losses([], [BACKUP], [PICTURE], accepted=until)
    # What is known from before the confirmation was lost before it; the picture of 2000 shows that it was there later.
    then = [Accepted("APP", "S", 50, until=1500.0)]
    assert not find_losses([now()], [BACKUP], [], accepted=then)
    assert words(*find_losses([now()], [BACKUP], [PICTURE], accepted=then)) == ["stream_behind"]
    # An older backup than the picture begins earlier.
    later = Earlier(dataclasses.replace(LATER, messages=20, first_seq=41, first_ts=180 * SECOND), 2000.0)
    assert words(*find_losses([now()], [], [later])) == ["stream_recreated"]
    assert not find_losses([now()], [], [later], accepted=until)


def test_a_picture_that_saw_no_backups_excuses_no_loss() -> None:
    other = now(messages=70, last_seq=70, first_ts=900 * SECOND, last_ts=950 * SECOND)
    assert [one.id for one in find_losses([other], [BACKUP], [Earlier(other, 2000.0)])] == ["stream_recreated"]
    assert not find_losses([other], [BACKUP], [Earlier(other, 2000.0, proves=True)])


def test_a_backup_that_was_taken_after_the_loss() -> None:
    other = now(messages=70, last_seq=70, first_ts=900 * SECOND, last_ts=950 * SECOND)
    late = Earlier(other, 3000.0, "/r/APP/20261128T000000Z/S")

    def older(key: object, test: Any) -> Earlier | None:
        return next((one for one in (late, BACKUP) if test(one)), None)

    (found,) = find_losses([other], [late], [PICTURE], older=older)
    assert (found.id, found.backup) == ("stream_recreated", BACKUP.path)
    assert found.remedy == Mentions("keeps", "70 messages")
    # Restored from the older one: what the newest backup holds is no measure any more.
    (found,) = find_losses([now()], [late], [PICTURE], older=older)
    assert (found.id, found.backup) == ("stream_behind", "")
    assert not find_losses([LATER], [late], [PICTURE], older=older)


@pytest.mark.parametrize(
    ("created", "word"), [(7, "stream_behind"), (8, "stream_incomplete"), (0, "stream_incomplete")]
)
def test_a_loss_that_only_the_timeline_shows(created, word):
    """It fails a repair only if the stream came back empty. A recreation can have been accepted long ago."""
    emptied, at = State("APP", "S", created=created), "2026-11-27T00:00:00Z"
    newest = Earlier(emptied, 3000.0, "/r/APP/20261128T000000Z/S")
    before = Earlier(now(created=7), 1000.0, BACKUP.path, evidence=Evidence(known=Kind.RECREATED), recovery_point=at)
    (found,) = find_losses([emptied], [newest, before], [])
    assert (found.id, found.backup) == (word, BACKUP.path)
    assert f"restore_before={at}" in found.remedy


PLAIN = traits_of({"name": "S"})
PURGED = now(messages=10, first_seq=41, first_ts=190 * SECOND, traits=PLAIN)


@pytest.mark.parametrize(
    ("accepted", "is_quiet"),
    [
        (Accepted("APP", "S"), True),
        (Accepted("APP", "S", purges=True), True),
        (Accepted("APP", "S", until=1500.0, purges=True), True),
        (Accepted("APP", "S", until=500.0, purges=True), False),
        (Accepted("APP", "S", 50, until=1500.0), False),
        (Accepted("APP", "S", until=1500.0, in_set=True, spared=BACKUP.path), False),
    ],
)
def test_what_accepts_a_purge(accepted, is_quiet):
    found = find_losses([PURGED], [dataclasses.replace(BACKUP, state=now(traits=PLAIN))], [], accepted=[accepted])
    assert words(*found) == ([] if is_quiet else ["stream_purged"])


def test_a_saved_state_cannot_tell_compaction_from_a_purge():
    bucket = now(stream="KV_b", subjects=50, traits=traits_of({"max_msgs_per_subject": 1}))
    found = losses.find_losses([dataclasses.replace(bucket, messages=5, subjects=5)], [], [Earlier(bucket, 2000.0)])
    assert found == ([], {("APP", "KV_b"): "overwrites"}, {})


def test_accepted_purges_cover_no_other_loss():
    for until in (None, 1500.0):
        assert words(*find_losses([], [BACKUP], [], accepted=[Accepted("APP", "S", None, until, True)])) == [
            "stream_lost"
        ]


def test_a_backup_is_advised_although_the_saved_state_begins_later():
    trimmed = Earlier(dataclasses.replace(LATER, messages=20, first_seq=41, first_ts=180 * SECOND), 2000.0, proves=True)
    (found,) = find_losses([], [BACKUP], [trimmed])
    assert found.backup == BACKUP.path


def test_consumers() -> None:
    before = Earlier(now(consumers={"a": 10, "b": 20, "c": 0}), 1000.0, BACKUP.path)
    (found,) = find_losses([now(consumers={"a": 12, "b": 19})], [before], [])
    assert (found.id, found.severity) == ("consumer_position_lost", "warning")
    assert found.objects == ("APP > S > b", "APP > S > c")
    assert found.detail == Mentions("b", "ack floor 19", "20")
    assert not find_losses([now(consumers={"a": 10, "b": 20, "c": 1})], [before], [])


def test_lost_positions_name_the_backup_that_has_them() -> None:
    older = Earlier(now(consumers={"a": 20, "b": 40, "c": 5}), 1000.0, BACKUP.path)
    saved = Earlier(now(consumers={"a": 25, "b": 30, "c": 9, "d": 7}), 2000.0, proves=True)
    newest = Earlier(live := now(consumers={"a": 2, "b": 3, "c": 6}), 3000.0, "/r/APP/20261128T000000Z/S")
    found = find_losses([live], [newest], [saved], older=lambda _key, test: older if test(older) else None)
    # b was rewound on purpose after the older backup, and c is past it.
    assert {one.backup: [name[-1] for name in one.objects] for one in found} == {
        BACKUP.path: ["a"],
        "": ["b", "c", "d"],
    }
    assert found[0].remedy == Mentions("restore_set=20261127T000000Z", "restore_consumers=a", "assess_given_up")
    assert "restore_consumers" not in found[1].remedy


@pytest.mark.parametrize(
    ("live", "last_seq", "until", "is_reported"),
    [
        ({"a": 5}, 6, 1500.0, False),
        ({"a": 4}, 6, 1500.0, True),
        ({}, 1, 1500.0, True),
        ({}, 0, 1500.0, False),
        ({}, None, None, False),
        ({"a": 5}, 6, 500.0, True),
    ],
)
def test_an_accepted_position_covers_no_further_loss(live, last_seq, until, is_reported) -> None:
    before = Earlier(now(consumers={"a": 20}), 1000.0, BACKUP.path)
    accepted = [Accepted("APP > S", "a", last_seq, until)]
    assert bool(find_losses([now(consumers=live)], [before], [], accepted=accepted)) is is_reported


DRAINED, EMPTY = now(messages=0, first_seq=51, first_ts=0, created=7), State("APP", "S", created=7)
AGED, RING = {"max_age": 800 * SECOND}, {"max_msgs": 50}


@pytest.mark.parametrize(
    ("then", "later", "lost"),
    [
        (AGED, AGED, False),
        ({"max_age": 801 * SECOND}, AGED, True),
        (AGED, {"name": "S"}, True),
        ({}, AGED, True),
        ({**AGED, "allow_msg_ttl": True}, AGED, True),
        (RING, RING, False),
        ({"max_msgs": 51}, RING, True),
        (RING, {**RING, "discard": "new"}, True),
        (RING, {**RING, "retention": "workqueue"}, True),
    ],
)
def test_retention_excuses_a_loss_only_if_it_is_certain(then, later, lost):
    backup = dataclasses.replace(BACKUP, state=now(traits=traits_of(then)))
    live = now(first_ts=900 * SECOND, last_ts=950 * SECOND, traits=traits_of(later))
    found = find_losses([live], [backup], [], at_ns=1000 * SECOND)
    assert words(*found) == ["stream_recreated" if lost else "stream_reset"]


def test_older_evidence_does_not_count_once_a_backup_shows_the_queue_drained():
    busy, drained = Earlier(now(created=7), 500.0, BACKUP.path), Earlier(DRAINED, 1000.0, BACKUP.path)

    def older(_key, test):
        return next((one for one in (drained, busy) if test(one)), None)

    saved = Earlier(busy.state, 400.0, proves=True)
    assert words(*find_losses([EMPTY], [drained], [saved], older=older)) == ["stream_reset"]


def test_a_saved_state_does_not_hide_what_the_next_backup_reports():
    (found,) = find_losses([EMPTY], [BACKUP], [Earlier(DRAINED, 2000.0, proves=True)])
    assert (found.id, found.backup) == ("stream_behind", BACKUP.path)


def test_an_empty_backup_is_not_advised_for_later_messages():
    later = Earlier(now(messages=3, first_seq=51, last_seq=53, first_ts=1500 * SECOND, last_ts=1600 * SECOND), 2000.0)
    (found,) = find_losses([EMPTY], [Earlier(DRAINED, 1000.0, BACKUP.path)], [later])
    assert (found.id, found.backup) == ("stream_behind", "")
    assert "3 messages" in found.detail
