# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The sentence at the end of a task, for many streams, one, none, and long names."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible import sentences
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.results import RestoreResult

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
                "Backed up 5 streams (S0, S1, S2 and 2 more): 1.2 GiB, 48,210 messages in 8.0 s. 1,395 unchanged."
                " 1 skipped: SCRATCH (memory stream on 2.14)."
            ),
        ),
        (streams(1, "transferred", bytes=10, messages=1), "Backed up stream S0: 10 B, 1 message in 8.0 s."),
        (streams(1, "unchanged"), "Nothing to back up. Stream S0 is unchanged."),
        (streams(2, "would_transfer", bytes=1024), "Would back up 2 streams (S0, S1) with 2.0 KiB of messages."),
        ([], "There is no stream to back up."),
    ],
)
def test_backups(given: list[dict[str, Any]], text: str) -> None:
    assert sentences.backed_up(given, 8.0, "2.14") == text


def test_restores() -> None:
    state = {"messages": 1000, "bytes": 2048}
    done = [
        RestoreResult("A", "created", "", state=state),
        RestoreResult("B", "replaced", "", state=state),
        RestoreResult("C", "finished", ""),
        RestoreResult("D", "skipped", "", reason="it exists and differs: 7 messages more"),
    ]
    assert sentences.restored(done, 3.0) == (
        "Restored 2 streams (A, B): 4.0 KiB, 2,000 messages in 3.0 s. 1 of them replaced an existing stream."
        " Completed stream C. 1 skipped: D (it exists and differs)."
    )
    planned = [RestoreResult("A", "would_create", "", backup_state=state)]
    assert sentences.restored(planned, 3.0) == "Would restore stream A: 2.0 KiB, 1,000 messages."


def test_a_sentence_stays_short() -> None:
    long = [
        {"stream": "N" * 255 + str(index), "status": status, "bytes": 1 << 50, "reason": "r" * 900}
        for index in range(500)
        for status in ("transferred", "skipped")
    ]
    assert len(sentences.backed_up(long, 1e6)) < 600


def test_a_hold_names_what_it_could_not_hold() -> None:
    failed = {"stream": "A", "status": "failed"}
    assert sentences.held([]) == "No stream to hold."
    assert sentences.held([failed]) == "Could not hold stream A."
    assert sentences.held([failed, *streams(1, "would_hold")]) == "Would hold stream S0. Could not hold stream A."
