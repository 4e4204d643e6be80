# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What an update can do, and what it may cost. tests/integration/state holds the same rules against real servers."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.fields import CONSUMER_FIELDS, STREAM_FIELDS
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.normal import changes, declared_words
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.release_lines import Line

OLD, NEW = "2.10.29", "2.15.3"
A, B = {"name": "A"}, {"name": "B"}
MINUTE = 60 * 10**9


@pytest.mark.parametrize(
    ("name", "before", "after", "version", "refusal", "loses"),
    [
        ("description", "a", "b", OLD, "", False),
        ("of_a_newer_server", 2, 1, NEW, "", False),
        ("storage", "file", "memory", NEW, "from 'file'", False),
        ("deny_purge", False, True, NEW, "", False),
        ("deny_purge", True, False, NEW, "disabled", False),
        ("retention", "limits", "interest", NEW, "", True),
        ("retention", "interest", "limits", NEW, "", False),
        ("retention", "limits", "workqueue", NEW, "to 'workqueue'", False),
        ("mirror", A, None, NEW, "", False),
        ("mirror", A, None, OLD, "Newer versions", False),
        ("mirror", None, A, OLD, "become a mirror", False),
        ("mirror", A, B, NEW, "mirror configuration", False),
        ("max_consumers", 1, 2, OLD, "Newer versions", False),
        ("first_seq", 0, 5, NEW, "created", False),
        ("max_msgs", 10, 9, NEW, "", True),
        ("max_msgs", 10, 11, NEW, "", False),
        ("max_msgs", 10, -1, NEW, "", False),
        ("max_age", 0, MINUTE, NEW, "", True),
        ("max_age", MINUTE, 0, NEW, "", False),
    ],
)
def test_one_change(name: str, before: Any, after: Any, version: str, refusal: str, loses: bool) -> None:
    (change,) = changes({name: before}, {name: after}, STREAM_FIELDS)
    said = change.refusal(Line.of(version))
    assert (bool(said), refusal in said, change.can_lose) == (bool(refusal), True, loses)


@pytest.mark.parametrize(("mirror", "count"), [(A, 0), ({**A, "external": {"api": "x"}}, 1)])
def test_a_mirror_takes_mirror_direct_from_an_origin_that_it_sees(mirror: Any, count: int) -> None:
    assert len(changes({"mirror": mirror}, {"mirror": mirror, "mirror_direct": True}, STREAM_FIELDS)) == count


def test_defaults_are_left_out() -> None:
    assert declared_words({"max_age": MINUTE, "max_msgs": -1}, STREAM_FIELDS, {"max_msgs": -1}) == {"max_age": "1m"}


@pytest.mark.parametrize(
    ("name", "declared", "kept"),
    [
        ("description", "1m", "1m"),
        ("max_bytes", "1KiB", 1024),
        ("backoff", ["1m", "2m"], [MINUTE, 2 * MINUTE]),
        ("consumer_limits", {"inactive_threshold": "1m", "new": 1}, {"inactive_threshold": MINUTE, "new": 1}),
        ("sources", [A], [A]),
        ("metadata", {"a": "1"}, {"a": "1"}),
    ],
)
def test_values_there_and_back(name: str, declared: Any, kept: Any) -> None:
    field = next(one for one in (*STREAM_FIELDS, *CONSUMER_FIELDS) if one.name == name)
    assert (field.parsed(declared), field.shown(kept)) == (kept, declared)


def test_a_switch_is_off_unless_it_is_declared() -> None:
    """Some can never be switched off again, and a sealed stream takes no message."""
    assert [one.name for one in (*STREAM_FIELDS, *CONSUMER_FIELDS) if one.kind == "flag" and one.default] == []


def test_an_ambiguous_number_is_seconds_only_if_the_duration_deletes_data():
    fields = {one.name: one for one in STREAM_FIELDS}
    assert fields["duplicate_window"].parsed(500_000_000) == 500_000_000
    assert fields["max_age"].parsed(500_000_000) == 500_000_000 * 10**9
