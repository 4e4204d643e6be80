# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which expiry is routine, and which gets a warning."""

from __future__ import annotations

import dataclasses
import time
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._base.times import format_ns
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.model import StreamState
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.expiry import Expiry
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.manifest import ConsumerRecord

MINUTE = 60 * 10**9
DAY = 1440


def expiry(oldest: int, newest: int, **config: Any) -> Expiry:
    """Of 100 messages with these ages in minutes."""
    first, last = (format_ns(time.time_ns() - age * MINUTE) for age in (oldest, newest))
    return Expiry.of_state({"name": "S", **config}, StreamState(messages=100, first_ts=first, last_ts=last))


@pytest.mark.parametrize(
    ("max_age", "oldest", "newest", "expired", "codes", "deadline"),
    [
        (0, 40 * DAY, 30 * DAY, 0, [], False),
        (7 * DAY, 8 * DAY, DAY, 15, [], False),
        (30, 2, 1, 0, [], True),
        (7 * DAY, 7 * DAY - 100, 7 * DAY - 200, 0, ["expires_soon"], True),
        (365 * DAY, 361 * DAY, 360 * DAY, 0, [], False),
        (7 * DAY, 37 * DAY, 30 * DAY, 100, ["messages_expired"], False),
    ],
)
def test_messages(max_age: int, oldest: int, newest: int, expired: int, codes: list[str], deadline: bool) -> None:
    found = expiry(oldest, newest, max_age=max_age * MINUTE)
    assert (found.expired, found.estimated) == (expired, 0 < expired < 100)
    assert ([one.kind for one in found.notes()], "expires_at" in found.values()) == (codes, deadline)


@pytest.mark.parametrize("config", [{"name": "KV_S"}, {"storage": "memory"}])
@pytest.mark.parametrize(("max_age", "warns"), [(5, False), (7 * DAY, True)])
def test_only_a_short_lifetime_makes_a_cache(config: dict[str, Any], max_age: int, warns: bool) -> None:
    found = expiry(31 * DAY, 30 * DAY, max_age=max_age * MINUTE, **config)
    assert (found.expired, bool(found.notes())) == (100, warns)


@pytest.mark.parametrize(
    ("retention", "minutes", "config", "warns"),
    [
        ("interest", 600, {"durable_name": "c"}, True),
        ("interest", 1, {"ack_policy": "explicit"}, True),
        ("interest", 7 * DAY, {"durable_name": "c"}, False),
        ("interest", 5, {"durable_name": "c", "sourcing": True}, False),
        ("workqueue", 2, {"durable_name": "c"}, True),
        ("limits", 600, {"durable_name": "c"}, False),
        ("limits", 1, {"ack_policy": "none"}, False),
    ],
)
def test_consumers(retention: str, minutes: int, config: dict[str, Any], warns: bool) -> None:
    found = expiry(2, 1, retention=retention, consumer_limits={"inactive_threshold": minutes * MINUTE})
    found = dataclasses.replace(found, consumers=(ConsumerRecord.archived("c", config, {}),))
    assert [one.consumer for one in found.notes()] == ["c"] * warns
