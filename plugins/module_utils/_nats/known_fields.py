# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Which fields of configurations each release line of nats-server knows, measured on 2.10 to 2.15."""

from __future__ import annotations

import dataclasses
import typing as t

from .._base.times import ZERO
from .release_lines import Line, Version

_STREAM_FIELDS: dict[str, Version] = {
    "allow_msg_ttl": (2, 11, 0),
    "subject_delete_marker_ttl": (2, 11, 0),
    "allow_msg_counter": (2, 12, 0),
    "allow_atomic": (2, 12, 0),
    "allow_msg_schedules": (2, 12, 0),
    "persist_mode": (2, 12, 0),
    "allow_batched": (2, 14, 0),
    "compression": (2, 10, 0),
    "first_seq": (2, 10, 0),
    "subject_transform": (2, 10, 0),
    "consumer_limits": (2, 10, 0),
    "metadata": (2, 10, 0),
}
_STREAM_KNOWN = frozenset(
    "name description subjects retention max_consumers max_msgs max_bytes max_age max_msgs_per_subject max_msg_size"
    " discard storage num_replicas no_ack template_owner duplicate_window placement mirror sources republish"
    " allow_direct mirror_direct discard_new_per_subject sealed deny_delete deny_purge allow_rollup_hdrs".split()
)
_SOURCE_FIELDS: dict[str, Version] = {"consumer": (2, 14, 0), "subject_transforms": (2, 10, 0)}
_CONSUMER_FIELDS: dict[str, Version] = {
    "pause_until": (2, 11, 0),
    "priority_groups": (2, 11, 0),
    "priority_policy": (2, 11, 0),
    "priority_timeout": (2, 11, 0),
    "sourcing": (2, 14, 0),
}
_CONSUMER_VALUES: dict[tuple[str, str], Version] = {
    ("ack_policy", "flow_control"): (2, 14, 0),
    ("priority_policy", "prioritized"): (2, 12, 0),
}
# Values that mean the same as a missing field: Go's zero values, its zero time, and named defaults.
_NOTHING = (None, False, 0, "", "none", "default", ZERO)
_NEWEST_KNOWN: Version = (2, 15, 999)


@dataclasses.dataclass(frozen=True)
class UnsupportedField:
    """A configuration field that a release line does not know. `since` is `None` if no known release line has it."""

    path: str
    since: Version | None
    consumer: str = ""

    def __str__(self) -> str:
        since = (
            f"requires nats-server {self.since[0]}.{self.since[1]}"
            if self.since
            else "unknown to nats-server 2.15 and earlier"
        )
        owner = f"consumer {self.consumer}: " if self.consumer else ""
        return f"{owner}{self.path} ({since})"


def says_nothing(value: t.Any) -> bool:
    """Return whether a field has no effect: its value is zero, or contains only such values.

    Metadata that servers write also has no effect.
    """
    if isinstance(value, dict):
        return all(says_nothing(inner) or str(name).startswith("_nats.") for name, inner in value.items())
    if isinstance(value, list):
        return all(says_nothing(inner) for inner in value)
    return value in _NOTHING


def unsupported_stream_fields(config: t.Mapping[str, t.Any], line: Line) -> list[UnsupportedField]:
    """Return the fields of a stream configuration that `line` would refuse or ignore."""
    found = []
    for name, value in config.items():
        if says_nothing(value):
            continue
        since = _STREAM_FIELDS.get(name)
        if since is None and name not in _STREAM_KNOWN:
            if line.version <= _NEWEST_KNOWN:
                found.append(UnsupportedField(name, None))
        elif since is not None and line.version < since:
            found.append(UnsupportedField(name, since))
    for part in ("mirror", "sources"):
        entries = config.get(part) or []
        for index, source in enumerate(entries if isinstance(entries, list) else [entries]):
            prefix = part if isinstance(entries, dict) else f"{part}[{index}]"
            found.extend(
                UnsupportedField(f"{prefix}.{name}", since)
                for name, since in _SOURCE_FIELDS.items()
                if not says_nothing(source.get(name)) and line.version < since
            )
    return found


def without_unused(config: t.Mapping[str, t.Any], line: Line) -> dict[str, t.Any]:
    """Return a stream configuration without unknown fields that have no effect. `line` may refuse them."""

    def known(name: str, value: t.Any) -> bool:
        since = _STREAM_FIELDS.get(name)
        new = line.version < since if since else name not in _STREAM_KNOWN
        return not (new and says_nothing(value))

    return {name: value for name, value in config.items() if known(name, value)}


def unsupported_consumer_fields(config: t.Mapping[str, t.Any], line: Line) -> list[UnsupportedField]:
    """Return the fields of a consumer configuration that `line` does not know."""
    return [
        UnsupportedField(name, since, str(config.get("durable_name") or config.get("name")))
        for name, since in _CONSUMER_FIELDS.items()
        if not says_nothing(config.get(name)) and line.version < since
    ]


def unsupported_consumer_values(
    config: t.Mapping[str, t.Any], known: t.Collection[str], line: Line
) -> list[UnsupportedField]:
    """Return the values that `line` does not know, and the fields that are not `known`. Old servers ignore those."""
    newer = [
        UnsupportedField(f"{name}: {value}", since)
        for (name, value), since in _CONSUMER_VALUES.items()
        if config.get(name) == value and line.version < since
    ]
    unknown = [name for name in config if name not in known and line.version <= _NEWEST_KNOWN]
    return [*newer, *(UnsupportedField(name, None) for name in unknown)]


def supported_consumer_config(config: t.Mapping[str, t.Any], line: Line) -> dict[str, t.Any]:
    """Return a consumer configuration without the fields that `line` does not know."""
    unknown = {name for name, since in _CONSUMER_FIELDS.items() if line.version < since}
    return {name: value for name, value in config.items() if name not in unknown}
