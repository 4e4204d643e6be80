# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""When message counts prove that a snapshot lacks messages, and when they do not."""

from __future__ import annotations

import dataclasses
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.model import StreamState
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.checks import suspect
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.ranges import Ranges
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.report import SnapshotReport

from unit.mentions import Mentions

BEFORE = StreamState({"messages": 300, "first_seq": 1, "last_seq": 300, "first_ts": "2026-11-27T10:00:00Z"})
NOW = 1795777200.0  # 2026-11-27T11:00:00Z
COUNTED = SnapshotReport("V2", 1, "", 1, complete=True, messages=298)


@pytest.mark.parametrize(
    ("config", "after", "proven"),
    [
        ({}, {}, True),
        ({"retention": "limits"}, {"messages": 305, "last_seq": 305}, True),
        # One was deleted, and one came.
        ({}, {"last_seq": 301}, False),
        # The oldest went as a new one came.
        ({"max_msgs": 300}, {"first_seq": 2, "last_seq": 301}, False),
        ({}, {"messages": 299}, False),
        # Another leader, that is behind.
        ({}, {"messages": 290, "last_seq": 290}, False),
        ({"retention": "interest"}, {}, False),
        ({"retention": "workqueue"}, {}, False),
        ({"allow_msg_ttl": True}, {}, False),
        ({"max_age": 3600 * 10**9}, {}, False),
        ({"max_age": 3600 * 24 * 10**9}, {}, True),
    ],
)
def test_what_proves_that_none_went(config: dict[str, Any], after: dict[str, Any], proven: bool) -> None:
    assert suspect.kept_all(config, BEFORE, StreamState({**BEFORE, **after}), NOW) is proven


def test_kinds() -> None:
    found = suspect.find_suspicion({}, BEFORE, COUNTED, kept=True, missing=Ranges.of([7, 9]))
    assert found == suspect.Suspicion("missing", 2, 300, ("7", "9"))
    assert found.sentence("ONE") == Mentions("missing", "2 of 300 messages", "sequences 7, 9")
    assert suspect.find_suspicion({}, BEFORE, COUNTED, kept=False) is None
    whole = dataclasses.replace(COUNTED, messages=300)
    assert suspect.find_suspicion({}, BEFORE, whole, kept=True) is None
    lost = {"msgs": [4, 5, 6], "bytes": 100}
    assert suspect.find_suspicion({}, BEFORE, whole, kept=True, lost=lost) == suspect.Suspicion(
        "lost", 3, 300, ("4-6",)
    )
    assert suspect.find_suspicion({"num_replicas": 3}, BEFORE, whole, kept=True, lost=lost) is None
    high = StreamState({**BEFORE, "last_seq": 1 << 62})
    assert (suspect.find_suspicion({}, high, whole, kept=False) or found).kind == "sequences"
    for one in (found, suspect.Suspicion("lost")):
        assert suspect.Suspicion.load(one.dump()) == one


def test_what_is_absent() -> None:
    state = StreamState({"messages": 3, "first_seq": 2, "last_seq": 6})
    assert suspect.listed_sequences(state, [(3, 4)]) == Ranges.of([2, 5, 6])
    assert suspect.listed_sequences(state, None) is None
    assert suspect.as_ranges([1, 4, 5, 6, 8]) == ("1", "4-6", "8")


def test_wrong_checksums_make_a_backup_suspect() -> None:
    found = suspect.find_suspicion({}, BEFORE, dataclasses.replace(COUNTED, damaged=(7, 8)), kept=False)
    assert found is not None
    assert found.text == Mentions("checksum", "2 of 300 messages", "disk", "sequences 7-8")


@pytest.mark.parametrize(
    ("kind", "told"),
    [
        ("lost", Mentions("lost", "earlier backups", "compare")),
        ("sequences", Mentions("restart", "restore", "new stream")),
    ],
)
def test_no_new_backup_mends_what_the_server_has_lost(kind: str, told: Mentions) -> None:
    assert (suspect.Suspicion(kind).retry, suspect.Suspicion(kind).sentence("S")) == (False, told)
