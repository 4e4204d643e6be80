# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""For each field of a stream and a consumer: two values, and other fields without which a server refuses it."""

from __future__ import annotations

from collections.abc import Mapping
from types import MappingProxyType
from typing import Any, NamedTuple


class Sample(NamedTuple):
    """Declared values of a field. `more` is declared with both."""

    field: str
    one: Any
    other: Any
    more: Mapping[str, Any] = MappingProxyType({})


STREAM = (
    Sample("description", "one", "none"),
    Sample("subjects", ["{name}.>"], ["{name}.a.>", "{name}.b"]),
    Sample("retention", "limits", "interest"),
    Sample("retention", "limits", "workqueue"),
    Sample("retention", "workqueue", "interest"),
    Sample("storage", "file", "memory"),
    Sample("max_msgs", -1, 1000),
    Sample("max_msgs_per_subject", 5, 0),
    Sample("max_bytes", "10MiB", 5000000),
    Sample("max_age", "1m", "2h30m"),
    Sample("max_age", 0, 90),
    Sample("max_msg_size", "1KiB", "2K"),
    Sample("max_consumers", 3, -1),
    Sample("discard", "old", "new"),
    Sample("discard_new_per_subject", False, True, {"discard": "new", "max_msgs_per_subject": 2}),
    Sample("duplicate_window", "1m", 30),
    Sample("compression", "none", "s2"),
    Sample("allow_direct", True, False),
    Sample("allow_rollup_hdrs", False, True),
    Sample("allow_msg_ttl", False, True),
    Sample("allow_msg_ttl", True, False),
    Sample("subject_delete_marker_ttl", 0, "1m"),
    Sample("subject_delete_marker_ttl", "1m", "2m"),
    Sample("allow_msg_counter", False, True),
    Sample("allow_atomic", False, True),
    Sample("allow_msg_schedules", False, True),
    Sample("allow_msg_schedules", True, False),
    Sample("allow_batched", False, True),
    Sample("persist_mode", "default", "async"),
    Sample("deny_delete", False, True),
    Sample("deny_delete", True, False),
    Sample("deny_purge", True, False),
    Sample("no_ack", False, True),
    Sample("first_seq", 1, 100),
    Sample("mirror_direct", False, True),
    Sample("mirror", {"name": "ORIGIN"}, {}),
    Sample("mirror", {}, {"name": "ORIGIN"}),
    Sample("mirror", {"name": "ORIGIN"}, {"name": "ORIGIN", "filter_subject": "origin.a"}),
    Sample("sources", [{"name": "ORIGIN"}], [{"name": "ORIGIN", "filter_subject": "origin.a"}]),
    Sample("sources", [], [{"name": "ORIGIN", "opt_start_time": "2026-01-01T12:00:00+02:00"}]),
    Sample("subject_transform", {"src": "{name}.>", "dest": "z.>"}, {}),
    Sample("republish", {"dest": "r.>"}, {"src": "{name}.a", "dest": "r.a", "headers_only": True}),
    Sample("consumer_limits", {"inactive_threshold": "1m", "max_ack_pending": 10}, {}),
    Sample("metadata", {"owner": "billing", "_nats.ver": "1"}, {"owner": ""}),
)

_PUSH = {"deliver_subject": "{name}.out"}
CONSUMER = (
    Sample("description", "one", ""),
    Sample("deliver_policy", "all", "new"),
    Sample("opt_start_seq", 3, 5, {"deliver_policy": "by_start_sequence"}),
    Sample(
        "opt_start_time",
        "2026-01-01 12:00:00+02:00",
        "2026-01-01T11:00:00Z",
        {"deliver_policy": "by_start_time"},
    ),
    Sample("ack_policy", "explicit", "all"),
    Sample("ack_policy", "explicit", "none"),
    Sample("ack_wait", "10s", 30),
    Sample("max_deliver", -1, 4),
    Sample("backoff", ["1s", "5s"], [], {"max_deliver": 5}),
    Sample("filter_subjects", ["s.a"], ["s.b", "s.c"]),
    Sample("filter_subjects", ["s.a"], []),
    Sample("replay_policy", "instant", "original"),
    Sample("sample_freq", "50", "20%"),
    Sample("rate_limit_bps", 0, 1000, _PUSH),
    Sample("max_ack_pending", 10, -1),
    Sample("max_waiting", 512, 100),
    Sample("max_batch", 0, 10),
    Sample("max_expires", "1m", 0),
    Sample("max_bytes", 0, "1KiB"),
    Sample("headers_only", False, True),
    Sample("inactive_threshold", 0, "1h"),
    Sample("num_replicas", 0, 1),
    Sample("mem_storage", False, True),
    Sample("deliver_subject", "", "{name}.out"),
    Sample("deliver_subject", "{name}.out", ""),
    Sample("deliver_group", "", "g", _PUSH),
    Sample("flow_control", False, True, {**_PUSH, "idle_heartbeat": "5s"}),
    Sample("idle_heartbeat", 0, "5s", _PUSH),
    Sample("priority_groups", ["g"], ["h"], {"priority_policy": "overflow"}),
    Sample("priority_policy", "overflow", "pinned_client", {"priority_groups": ["g"]}),
    Sample("priority_timeout", "1m", "2m", {"priority_groups": ["g"], "priority_policy": "pinned_client"}),
    Sample("metadata", {"owner": "billing"}, {}),
)


def filled(value: Any, name: str) -> Any:
    """The value with the object's name where `{name}` stands."""
    if isinstance(value, dict):
        return {key: filled(one, name) for key, one in value.items()}
    if isinstance(value, list):
        return [filled(one, name) for one in value]
    return value.replace("{name}", name) if isinstance(value, str) else value
