# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The table of server lines."""

from __future__ import annotations

import dataclasses
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.known_fields import (
    unsupported_consumer_fields,
    unsupported_stream_fields,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.release_lines import Line, parse_version


@pytest.mark.parametrize(
    ("text", "version"),
    [("2.15.2", (2, 15, 2)), ("v2.12.15-RC.1", (2, 12, 15)), ("2.15", (2, 15, 0)), ("", (0, 0, 0)), ("x", (0, 0, 0))],
)
def test_versions(text: str, version: tuple[int, int, int]) -> None:
    assert parse_version(text) == version


@pytest.mark.parametrize(
    ("line", "facts"),
    [
        ("2.10.29", {"writes_v2": False, "memory_snapshots": False, "source_identity": False, "strict_json": False,
                     "snapshot_can_desync": True}),
        ("2.11.5", {"restore_fails_healthz": True}),
        ("2.11.6", {"restore_fails_healthz": False}),
        ("2.11.17", {"strict_json": False, "snapshot_can_desync": False}),
        ("2.12.2", {"strict_json": True, "snapshot_can_desync": True}),
        ("2.12.15", {"writes_v2": False, "snapshot_can_desync": False}),
        ("2.14.9", {"writes_v2": False, "memory_snapshots": False}),
        ("2.15.2", {"writes_v2": True, "memory_snapshots": True, "source_identity": True}),
        ("2.16.0", {"writes_v2": True, "snapshot_can_desync": False}),
    ],
)  # fmt: skip
def test_what_a_line_can_do(line: str, facts: dict[str, Any]) -> None:
    found = Line.of(line)
    assert str(found) == line
    assert {name: getattr(found, name) for name in facts} == facts


@pytest.mark.parametrize(
    ("line", "clustered", "most"),
    [
        ("2.15.2", False, 1),  # a standalone server of any line dies of parallel restores
        ("2.10.29", False, 1),
        ("2.10.29", True, 1),
        ("2.11.10", True, 1),
        ("2.11.11", True, 16),
        ("2.12.1", True, 1),
        ("2.12.2", True, 16),
        ("2.15.2", True, 16),
    ],
)
def test_parallel_restores(line: str, clustered: bool, most: int) -> None:
    assert Line.of(line).parallel_restores(clustered) == most


@pytest.mark.parametrize(
    ("config", "line", "found"),
    [
        ({"name": "A", "subjects": ["a"]}, "2.10.0", []),
        ({"name": "A", "allow_msg_ttl": True}, "2.10.29", ["allow_msg_ttl (requires nats-server 2.11)"]),
        ({"name": "A", "allow_msg_ttl": False, "allow_atomic": None}, "2.10.29", []),
        ({"name": "A", "allow_msg_ttl": True}, "2.11.0", []),
        ({"name": "A", "persist_mode": "default"}, "2.11.0", []),
        ({"name": "A", "persist_mode": "async"}, "2.11.0", ["persist_mode (requires nats-server 2.12)"]),
        ({"name": "A", "allow_batched": True, "allow_msg_counter": True}, "2.11.0",
         ["allow_batched (requires nats-server 2.14)", "allow_msg_counter (requires nats-server 2.12)"]),
        ({"name": "A", "quantum": 1}, "2.15.2", ["quantum (unknown to nats-server 2.15 and earlier)"]),
        ({"name": "A", "quantum": 1}, "2.16.0", []),
        ({"name": "A", "mirror": {"name": "B", "consumer": {"name": "c"}}}, "2.12.0",
         ["mirror.consumer (requires nats-server 2.14)"]),
        ({"name": "A", "sources": [{"name": "B"}, {"name": "C", "consumer": {"name": "c"}}]}, "2.12.0",
         ["sources[1].consumer (requires nats-server 2.14)"]),
    ],
)  # fmt: skip
def test_fields_of_a_stream(config: dict[str, Any], line: str, found: list[str]) -> None:
    assert sorted(str(field) for field in unsupported_stream_fields(config, Line.of(line))) == found


@pytest.mark.parametrize(
    ("config", "line", "found"),
    [
        ({"durable_name": "d", "ack_policy": "explicit"}, "2.10.0", []),
        ({"durable_name": "d", "pause_until": "2099-01-01T00:00:00Z"}, "2.10.29",
         ["consumer d: pause_until (requires nats-server 2.11)"]),
        ({"name": "n", "priority_policy": "none"}, "2.10.29", []),
        ({"name": "n", "priority_policy": "overflow", "priority_groups": ["g"]}, "2.10.29",
         ["consumer n: priority_groups (requires nats-server 2.11)",
          "consumer n: priority_policy (requires nats-server 2.11)"]),
    ],
)  # fmt: skip
def test_fields_of_a_consumer(config: dict[str, Any], line: str, found: list[str]) -> None:
    assert sorted(str(field) for field in unsupported_consumer_fields(config, Line.of(line))) == found


def test_a_line_is_a_value() -> None:
    assert Line.of("2.15.2") == Line((2, 15, 2))
    with pytest.raises(dataclasses.FrozenInstanceError):
        Line.of("2.15.2").version = (2, 16, 0)  # type: ignore[misc]


@pytest.mark.parametrize(
    ("version", "alike"), [("2.15.2", False), ("2.15.4", True), ("2.15.99", False), ("2.16.0", False)]
)
def test_only_compared_versions_restore_both_formats_alike(version, alike):
    assert Line.of(version).restores_formats_alike is alike
