# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Durations without a unit, and JSON of the `nats` CLI that cannot be used. Integration tests use its real output."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._declared.account import parse_account
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.errors import OptionsError

SECOND = 10**9
CONFIG = {"durable_name": "c", "ack_policy": "explicit", "deliver_policy": "all", "replay_policy": "instant"}
INFO = {"stream_name": "S", "name": "c", "config": CONFIG, "created": "2026-01-01T00:00:00Z"}


def consumer(**fields: Any) -> dict[str, Any]:
    stream = parse_account([("", {"streams": [{"name": "S", "consumers": [{"name": "c", **fields}]}]})]).streams["S"]
    return (stream.consumers or {})["c"].declared


@pytest.mark.parametrize("seconds", [30, 1_000_000, 31_536_000, 315_360_000, 999_999_999, 2**31 - 1, 3_153_600_000])
def test_seconds_stay_seconds(seconds: int) -> None:
    assert consumer(ack_wait=seconds, inactive_threshold=seconds) == {
        "ack_wait": seconds * SECOND,
        "inactive_threshold": seconds * SECOND,
    }


@pytest.mark.parametrize("number", [100_000_000, 5 * SECOND, 30 * SECOND, 30 * SECOND + 1])
def test_nanoseconds(number: int) -> None:
    assert consumer(ack_wait=number, backoff=[str(number)]) == {"ack_wait": number, "backoff": [number]}


def test_seconds_that_were_added_to_a_pasted_configuration() -> None:
    found = consumer(durable_name="c", ack_wait=30, max_expires=20_000_000, inactive_threshold=5 * SECOND)
    assert found == {"ack_wait": 30 * SECOND, "max_expires": 20_000_000, "inactive_threshold": 5 * SECOND}


@pytest.mark.parametrize(
    "account",
    [
        {"streams": [{"name": "S", "max_age": SECOND}]},
        {"streams": [{"name": "S", "subject_delete_marker_ttl": SECOND}]},
        {"streams": [{"name": "S", "consumer_limits": {"inactive_threshold": SECOND}}]},
        {"streams": [{"name": "S", "consumers": [{"name": "c", "inactive_threshold": SECOND}]}]},
        {"kv_buckets": [{"bucket": "b", "ttl": SECOND}]},
        {"kv_buckets": [{"bucket": "b", "limit_marker_ttl": SECOND}]},
        {"object_buckets": [{"bucket": "b", "ttl": SECOND}]},
    ],
)
def test_an_ambiguous_retention_time_is_named(account: dict[str, Any]) -> None:
    (warning,) = parse_account([("", account)]).warnings
    assert (warning.kind, "1000000000s, or 1s" in warning) == ("option_ambiguous", True)


@pytest.mark.parametrize(
    ("documents", "words"),
    [
        ([INFO], r"0: .*stream S\b.*not declared"),
        ([CONFIG], r"0: .*stream_name"),
        ([{"streams": [{"name": "S"}]}, INFO, INFO], r"2: consumer S > c .*twice"),
    ],
)
def test_a_file_of_a_consumer_that_cannot_be_used(documents: list[Any], words: str) -> None:
    with pytest.raises(OptionsError, match=words):
        parse_account([(str(number), one) for number, one in enumerate(documents)])


def test_a_wrong_consumer_field_is_reported_once():
    with pytest.raises(OptionsError) as caught:
        consumer(inactive_threshold="soon")
    assert caught.value.message.count("inactive_threshold") == 1
