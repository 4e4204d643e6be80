# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check whether a data file belongs to the backup.json in its directory. This is for backups without a manifest.

These rules follow from how servers write a backup:

- V2: backup.json and state.json in the snapshot have the same state. Only the number of consumers can differ, because
  the snapshot counts those that it has. Tools that edit or capture backups leave counts and times out of state.json,
  and note "edit" or "source" in backup.json.
- V1: the server writes the index in the snapshot after the state in backup.json. The stream can have grown meanwhile,
  and its limits can have deleted messages. Its sequences never become lower.
- V1 with an early index: only the messages say what the state is. So the quick check cannot compare it.

Other differences (subjects, filters, missing consumers) are possible in a good backup. They are warnings.
"""

from __future__ import annotations

from typing import Any

from ..._base.times import ZERO, parse_ns
from ..._nats.subjects import overlaps
from ..._nats.unfinished import application_config
from ..report import ERROR, WARNING, Problem, SnapshotConsumer, SnapshotReport, is_count

_EXACT = ("first_seq", "last_seq", "messages", "bytes")
_TIMES = ("first_ts", "last_ts")
# Servers write into this field.
_VOLATILE = frozenset(("metadata",))
# Every tool that writes a backup.json knows these fields. Older tools may leave newer fields out.
_KNOWN_TO_ALL = frozenset(
    (
        "name",
        "description",
        "subjects",
        "retention",
        "max_consumers",
        "max_msgs",
        "max_bytes",
        "max_age",
        "max_msgs_per_subject",
        "max_msg_size",
        "discard",
        "storage",
        "num_replicas",
        "duplicate_window",
        "mirror",
        "sources",
    )
)
_MOST_NAMES = 20
# Maximum number of compared pairs of filter and subject.
_MOST_COMPARED = 1_000_000


def check_directory_consistency(report: SnapshotReport, backup_json: dict[str, Any]) -> list[Problem]:
    """Return the differences between a snapshot and its backup.json ({"config", "state"}).

    It never raises errors about their content. A report without a format gives no problem.
    """
    config, state = backup_json.get("config"), backup_json.get("state")
    problems = _shape(config, state)
    if problems or report.format is None or not isinstance(config, dict) or not isinstance(state, dict):
        return problems
    if report.format == "V1":
        problems += _v1_config(report, config)
        if report.state is not None:
            early = report.early_index
            problems += rebuilt_problems(report.state, config, state) if early else _v1_state(report.state, state)
    elif report.state is not None:
        derived = backup_json.get("edit") or backup_json.get("source")
        problems += _v2_derived(report, report.state, state) if derived else _v2_state(report.state, state)
        problems += _v2_first(report)
    if not report.problems or all(problem.severity != ERROR for problem in report.problems):
        problems += _consumers(report, config, state)
    problems += _subjects(report, config)
    return problems


def _shape(config: Any, state: Any) -> list[Problem]:
    problems = []
    if not isinstance(config, dict) or not isinstance(config.get("name"), str) or not config["name"]:
        problems.append(Problem("backup_json_invalid", "config", "backup.json has no config with a stream name"))
    if not isinstance(state, dict):
        problems.append(Problem("backup_json_invalid", "state", "backup.json has no state"))
        return problems
    for key in (*_EXACT, "consumer_count"):
        if not is_count(state.get(key, 0)):
            problems.append(Problem("backup_json_invalid", f"state.{key}", f"{key} is {state[key]!r}, not a number"))
    for key in _TIMES:
        if _time(state, key) is None:
            problems.append(Problem("backup_json_invalid", f"state.{key}", f"{key} is {state[key]!r}, not a timestamp"))
    return problems


def _time(state: dict[str, Any], key: str) -> int | None:
    try:
        return parse_ns(state.get(key, ZERO))
    except (ValueError, TypeError):
        return None


def _differs(key: str, snapshot: Any, described: Any, severity: str = ERROR) -> Problem:
    message = f"{key} is {snapshot} in the snapshot, but {described} in backup.json"
    return Problem("state_differs", f"state.{key}", message, severity)


def _v2_state(snapshot: dict[str, Any], state: dict[str, Any]) -> list[Problem]:
    problems = []
    for key in _EXACT:
        if snapshot.get(key, 0) != state.get(key, 0):
            problems.append(_differs(key, snapshot.get(key, 0), state.get(key, 0)))
    for key in _TIMES:
        if _time(snapshot, key) != _time(state, key):
            problems.append(_differs(key, snapshot.get(key), state.get(key)))
    return problems


def _v2_derived(report: SnapshotReport, snapshot: dict[str, Any], state: dict[str, Any]) -> list[Problem]:
    first, last = state.get("first_seq", 0), state.get("last_seq", 0)
    problems = []
    if snapshot["first_seq"] > first:
        problems.append(_differs("first_seq", snapshot["first_seq"], first))
    if snapshot["last_seq"] >= snapshot["first_seq"] and snapshot["last_seq"] != last:
        problems.append(_differs("last_seq", snapshot["last_seq"], last))
    message = report.first_message
    if not problems and message and message["sequence"] != first:
        problems.append(_differs("first_seq", message["sequence"], first))
    return problems


def _v2_first(report: SnapshotReport) -> list[Problem]:
    first, state = report.first_message, report.state or {}
    start = _time(state, "first_ts")
    if first is None or not start or first["sequence"] != state.get("first_seq") or first["time_ns"] == start:
        return []
    message = (
        f"the timestamp of message {first['sequence']} does not match the snapshot state ({state.get('first_ts')})"
    )
    return [Problem("state_differs", "first message", message, WARNING)]


def _v1_state(snapshot: dict[str, Any], state: dict[str, Any]) -> list[Problem]:
    problems = []
    for key in ("first_seq", "last_seq"):
        if snapshot[key] < state.get(key, 0):
            problems.append(_differs(key, snapshot[key], state.get(key, 0)))
    if problems:
        return problems
    grown = snapshot["last_seq"] - state.get("last_seq", 0)
    if snapshot["messages"] > state.get("messages", 0) + grown:
        problems.append(_differs("messages", snapshot["messages"], state.get("messages", 0)))
    same_first, same_last = snapshot["first_seq"] == state.get("first_seq", 0), not grown
    same = same_first and same_last and snapshot["messages"] == state.get("messages", 0)
    if same and snapshot["bytes"] != state.get("bytes", 0):
        problems.append(_differs("bytes", snapshot["bytes"], state.get("bytes", 0)))
    # An empty stream has no first time, and keeps its first sequence when the next message comes.
    had_first = same_first and (bool(state.get("messages")) or not grown)
    for key, comparable in (("first_ts", had_first), ("last_ts", same_last)):
        if comparable and _time(snapshot, key) != _time(state, key):
            problems.append(_differs(key, snapshot[key], state.get(key)))
    return problems


def rebuilt_problems(rebuilt: dict[str, Any], config: dict[str, Any], state: dict[str, Any]) -> list[Problem]:
    """Return the differences between the state that v1/rebuild.py found and the state in backup.json."""
    said, grown = state.get("messages", 0), rebuilt["last_seq"] - state.get("last_seq", 0)
    if grown < 0:
        return [_differs("last_seq", rebuilt["last_seq"], state.get("last_seq", 0))]
    same_first = said and rebuilt["messages"] and rebuilt["first_seq"] == state.get("first_seq")
    if same_first and _time(rebuilt, "first_ts") != _time(state, "first_ts"):
        return [_differs("first_ts", rebuilt["first_ts"], state.get("first_ts"))]
    if rebuilt["messages"] < said and not grown and not config.get("max_age"):
        return [_differs("messages", rebuilt["messages"], said)]
    if rebuilt["messages"] > said + grown:
        # A limit had deleted them, and was raised before the server wrote its index again.
        message = f"the message count is {rebuilt['messages']} in the snapshot, but was {said} in the stream"
        return [Problem("v1_count_high", "state.messages", message, WARNING)]
    return []


def _v1_config(report: SnapshotReport, config: dict[str, Any]) -> list[Problem]:
    if report.config is None:
        return []
    if report.stream != config["name"]:
        message = f"the snapshot belongs to stream {report.stream!r}, but backup.json describes {config['name']!r}"
        return [Problem("stream_differs", "config.name", message)]
    archived, config = application_config(report.config), application_config(config)
    compared = sorted({*config, *_KNOWN_TO_ALL} - _VOLATILE)
    keys = [key for key in compared if _plain(archived.get(key)) != _plain(config.get(key))]
    if not keys:
        return []
    message = f"the snapshot was taken with different settings: {', '.join(keys[:_MOST_NAMES])}"
    return [Problem("config_differs", "config", message, WARNING)]


def _plain(value: Any) -> Any:
    """Remove fields with their zero value. For a server they mean the same as missing fields."""
    if isinstance(value, dict):
        return {key: plain for key, item in value.items() if (plain := _plain(item)) is not None} or None
    return value or None


def _consumers(report: SnapshotReport, config: dict[str, Any], state: dict[str, Any]) -> list[Problem]:
    problems = []
    counted, present = state.get("consumer_count", 0), len(report.consumers)
    if present < counted:
        names = ", ".join(consumer.name for consumer in report.consumers[:_MOST_NAMES]) or "none"
        message = f"the consumer count is {counted} in backup.json, but {present} in the snapshot ({names})"
        # With these retentions and without consumers, a server deletes all messages during the restore.
        fatal = not present and config.get("retention") in ("interest", "workqueue")
        problems.append(Problem("consumers_missing", "state.consumer_count", message, ERROR if fatal else WARNING))
    elif present > counted and (report.format == "V1" or not counted):
        # In a cluster, a V2 snapshot can have more consumers than the leader counts. If the leader counts none, the
        # file probably belongs to another stream.
        message = f"the consumer count is {counted} in backup.json, but {present} in the snapshot"
        problems.append(Problem("consumers_extra", "state.consumer_count", message, WARNING))
    last = max((report.state or state).get("last_seq", 0), state.get("last_seq", 0))
    for consumer in report.consumers:
        delivered = (consumer.state or {}).get("delivered", {}).get("stream_seq", 0)
        if delivered > last:
            message = (
                f"consumer {consumer.name!r} has delivered up to sequence {delivered}, but the stream ends at {last}"
            )
            problems.append(Problem("consumer_ahead", f"consumer {consumer.name}", message, WARNING))
    return problems


def _takes_in_by_config(config: dict[str, Any]) -> list[str] | None:
    """The stream's subjects if they alone say what is stored under which subject, else None."""
    if config.get("mirror") or config.get("sources") or config.get("subject_transform"):
        return None
    subjects = config.get("subjects") or [config["name"]]
    return [subject for subject in subjects if isinstance(subject, str)] if isinstance(subjects, list) else None


def _filters(consumer: SnapshotConsumer) -> list[str]:
    several = consumer.config.get("filter_subjects")
    found = [consumer.config.get("filter_subject"), *(several if isinstance(several, list) else [])]
    return [subject for subject in found if isinstance(subject, str) and subject]


def _subjects(report: SnapshotReport, config: dict[str, Any]) -> list[Problem]:
    subjects = _takes_in_by_config(application_config(config))
    if subjects is None:
        return []
    problems = []
    left = _MOST_COMPARED
    for consumer in report.consumers:
        filters = _filters(consumer)
        left -= len(filters) * len(subjects)
        if left < 0:
            break  # This only decides about a warning.
        if filters and not any(overlaps(subject, asked) for subject in subjects for asked in filters):
            wanted = ", ".join(filters[:_MOST_NAMES])
            message = f"consumer {consumer.name!r} filters on {wanted}, which matches no stream subject"
            problems.append(Problem("consumer_filter_differs", f"consumer {consumer.name}", message, WARNING))
    known = [message["subject"] for message in (report.first_message, report.last_message) if message]
    if known and not any(overlaps(subject, stored) for subject in subjects for stored in known):
        taken_in = ", ".join(subjects[:_MOST_NAMES])
        message = (
            f"the messages were published to {' and '.join(sorted(set(known)))}, but the stream listens on {taken_in}"
        )
        problems.append(Problem("subject_differs", "config.subjects", message, WARNING))
    return problems
