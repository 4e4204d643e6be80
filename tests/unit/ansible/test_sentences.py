# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The sentence at the end of a task, for many streams, one, none, and long names."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible import (
    leader_stepdown,
    meta_rescue,
    peer_evacuate,
    peer_remove,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import Outcome
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.shared import sentences
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.site_failover import (
    promoted_sentence,
    switched_sentence,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.model import StreamState
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.results import RestoreResult
from ansible_collections.natsops.jetstream.plugins.module_utils._sites.promotion.plan import Lost
from ansible_collections.natsops.jetstream.plugins.module_utils._sites.promotion.result import Promoted

MEMORY = {"status": "skipped", "error": "memory_stream_unsupported", "reason": "stream SCRATCH is kept in memory"}


def streams(number: int, status: str, **more: Any) -> list[dict[str, Any]]:
    return [{"stream": f"S{index}", "status": status, "bytes": 0, **more} for index in range(number)]


@pytest.mark.parametrize(
    ("given", "text"),
    [
        (
            [
                *streams(5, "transferred", bytes=256 << 20, messages=9_642),
                *streams(1395, "unchanged"),
                {"stream": "SCRATCH", **MEMORY},
            ],
            (
                "Backed up 5 streams (S0, S1, S2 and 2 more): 1.2 GiB, 48,210 messages (as reported by the server)"
                " in 8.0 s. 1,395 streams are unchanged."
                " Skipped 1 stream: SCRATCH (memory stream on 2.14)."
            ),
        ),
        (
            streams(1, "transferred", bytes=10, messages=1),
            "Backed up stream S0: 10 B, 1 message (as reported by the server) in 8.0 s.",
        ),
        (streams(1, "unchanged"), "Nothing to back up. Stream S0 is unchanged."),
        (streams(2, "would_transfer", bytes=1024), "Would back up 2 streams (S0, S1) with 2.0 KiB of messages."),
        ([], "No streams to back up."),
    ],
)
def test_backups(given: list[dict[str, Any]], text: str) -> None:
    assert sentences.backup_sentence(given, 8.0, "2.14") == text


def test_restores() -> None:
    state = StreamState(messages=1000, bytes=2048)
    done = [
        RestoreResult("A", "created", "", state=state),
        RestoreResult("B", "replaced", "", state=state),
        RestoreResult("C", "finished", ""),
        RestoreResult("D", "skipped", "", reason="it exists and differs: 7 messages more"),
    ]
    assert sentences.restore_sentence(done, 3.0) == (
        "Restored 2 streams (A, B): 4.0 KiB, 2,000 messages in 3.0 s. Replaced 1 existing stream."
        " Completed the restore of stream C. Skipped 1 stream: D (it exists and differs)."
    )
    planned = [RestoreResult("A", "would_create", "", backup_state=state)]
    assert sentences.restore_sentence(planned, 3.0) == "Would restore stream A: 2.0 KiB, 1,000 messages."


def test_a_sentence_stays_short() -> None:
    long = [
        {"stream": "N" * 255 + str(index), "status": status, "bytes": 1 << 50, "reason": "r" * 900}
        for index in range(500)
        for status in ("transferred", "skipped")
    ]
    assert len(sentences.backup_sentence(long, 1e6)) < 600


def test_a_hold_names_what_it_could_not_hold() -> None:
    failed = {"stream": "A", "status": "failed"}
    assert sentences.hold_sentence([]) == "No streams to put on hold."
    assert sentences.hold_sentence([failed]) == "Could not put stream A on hold."
    assert (
        sentences.hold_sentence([failed, *streams(1, "would_hold")])
        == "Would put stream S0 on hold. Could not put stream A on hold."
    )


@pytest.mark.parametrize(
    ("says", "values", "unchanged", "would", "done"),
    [
        (
            peer_remove.removal_sentence,
            {"server": "", "peer": "abc", "members": ["n1"]},
            "abc is not a member of the meta group. Nothing was removed.",
            "Would remove abc from the meta group. The group would have 1 member left.",
            "Removed abc from the meta group. The group has 1 member left.",
        ),
        (
            leader_stepdown.stepdown_sentence,
            {"previous_leader": "n1", "leader": "n2"},
            "n2 is still the leader.",
            "Would transfer leadership from n1 to n2.",
            "Transferred leadership from n1 to n2.",
        ),
        (
            meta_rescue.rescue_sentence,
            {"leader": "n1", "previous_quorum": 2, "quorum_needed": 1},
            "n1 is the meta leader. No rescue is needed.",
            "Would lower the meta group quorum from 2 to 1.",
            "Lowered the meta group quorum from 2 to 1. n1 is the meta leader.",
        ),
    ],
)
def test_check_mode_claims_no_change_of_a_cluster(
    says: Any, values: Any, unchanged: str, would: str, done: str
) -> None:
    found = [says(Outcome(changed, values), check) for changed, check in ((False, False), (True, True), (True, False))]
    assert found == [unchanged, would, done]


@pytest.mark.parametrize(
    ("values", "check", "text"),
    [
        ({}, False, "Nothing to move from n2."),
        ({"streams": ["A"]}, True, "Would move stream A from n2."),
        ({"streams": ["A"]}, False, "Started moving stream A from n2."),
        ({"streams": ["A"], "left": 0}, False, "Moved stream A from n2."),
    ],
)
def test_an_evacuation_has_moved_only_what_it_waited_for(values: dict[str, Any], check: bool, text: str) -> None:
    assert peer_evacuate.evacuation_sentence(Outcome(True, {"server": "n2", **values}), check) == text


@pytest.mark.parametrize(
    ("one", "check", "text"),
    [
        (Promoted("S", "S", "unchanged"), False, "Nothing to promote: 1 stream is already in the desired state."),
        (
            Promoted("S", "S", "unchanged", fenced=True),
            False,
            "The other site is back online. Fenced 1 stream that still accepted messages there.",
        ),
        (
            Promoted("S", "S", "promoted", lost=Lost(False, 2, since="2026-11-22T10:00:00Z")),
            True,
            (
                "Would promote 1 mirror. At least 2 messages are missing here. Messages that the other site accepted"
                " after 2026-11-22 10:00:00 UTC may be lost. Messages that it deleted after the last sync are still"
                " present. The other site is unreachable, so the failover requires confirm: A."
            ),
        ),
        (Promoted("S", "S", "promoted", lost=Lost(True)), False, "Promoted 1 mirror in 1.0 s. No messages are lost."),
    ],
)
def test_a_failover_says_what_is_lost(one: Promoted, check: bool, text: str) -> None:
    assert promoted_sentence([one], "A", check=check, took=1.0) == text


@pytest.mark.parametrize(
    ("one", "would", "done"),
    [
        (
            Promoted("S", "S", "promoted"),
            "Would switch 1 stream over to this site.",
            "Switched 1 stream over to this site in 1.0 s.",
        ),
        (
            Promoted("S", "S", "unchanged", demoted=True),
            "Would complete an earlier switchover by demoting 1 stream on the other site.",
            "Completed an earlier switchover by demoting 1 stream on the other site.",
        ),
        (Promoted("S", "S", "unchanged"), "No switchover needed", "No switchover needed"),
    ],
)
def test_a_switch_says_which_half_it_does(one: Promoted, would: str, done: str) -> None:
    assert switched_sentence([one], check=True, took=1.0).startswith(would)
    assert switched_sentence([one], check=False, took=1.0).startswith(done)


def test_a_new_key_does_not_promise_too_much() -> None:
    values = {"path": "s3://b", "sets": ["A"], "bytes": 9, "old_data_left": True}
    assert sentences.rekey_sentence(values, 1.0, check=True) == "Would re-encrypt backup set A."
    assert sentences.rekey_sentence(values, 1.0, check=False) == (
        "Re-encrypted backup set A: 9 B in 1.0 s. A copy or fetch is running, so the next run will remove the old data."
        " The old keys still decrypt any copies made earlier."
    )
    assert sentences.rekey_sentence({**values, "sets": []}, 1.0, check=False).startswith(
        "All backup sets in s3://b are already"
    )


def test_a_recovery_names_what_it_left_alone() -> None:
    found = [*streams(1, "restored"), {"stream": "BUSY", "status": "behind"}]
    assert sentences.recover_sentence(found, streams(2, "moved"), 1.0) == (
        "Restored stream S0, moved 2 consumers to the last known position in 1.0 s. Left 1 stream unchanged: BUSY."
    )
    assert sentences.recover_sentence([], [], 1.0) == "No streams to restore."
