# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check that a configuration or state of JetStream has the types that servers use."""

from __future__ import annotations

import re
import typing as t

from .._base.shapes import moment_or_nothing

_WHOLE = (
    "max_consumers max_msgs max_bytes max_age max_msgs_per_subject max_msg_size num_replicas duplicate_window first_seq"
    " subject_delete_marker_ttl"
).split()
_FLAGS = (
    "no_ack allow_direct mirror_direct sealed deny_delete deny_purge allow_rollup_hdrs discard_new_per_subject"
    " allow_msg_ttl allow_msg_counter allow_atomic allow_msg_schedules allow_batched"
).split()
_TEXTS = ("name", "description", "template_owner", "persist_mode")
_CHOICES = {
    "retention": ("limits", "interest", "workqueue"),
    "discard": ("old", "new"),
    "storage": ("file", "memory"),
    "compression": ("none", "s2"),
}
_OBJECTS = ("republish", "subject_transform", "consumer_limits")
_COUNTS = ("messages", "bytes", "first_seq", "last_seq", "consumer_count", "num_deleted", "num_subjects")
_TIMES = ("first_ts", "last_ts")
_SPACE = re.compile(r"[\s\x00]")


def legal_subject(subject: t.Any) -> bool:
    """Say whether a stream can have this subject: tokens without white space, `>` only at the end."""
    if not isinstance(subject, str) or _SPACE.search(subject):
        return False
    *inner, last = subject.split(".")
    return bool(last) and all(inner) and ">" not in inner


def _whole(value: t.Any) -> bool:
    return isinstance(value, int) and not isinstance(value, bool) and -(1 << 63) <= value < 1 << 64


def _text(value: t.Any) -> bool:
    return isinstance(value, str)


def _texts(value: t.Any) -> bool:
    return isinstance(value, list) and all(map(_text, value))


def _mapping(value: t.Any) -> bool:
    return isinstance(value, dict)


def _origin(value: t.Any) -> bool:
    if not isinstance(value, dict) or not isinstance(value.get("name"), str) or not value["name"]:
        return False
    fields = {"external": _mapping, "opt_start_seq": _whole, "opt_start_time": _text, "filter_subject": _text}
    return all(value.get(key) is None or good(value[key]) for key, good in fields.items())


def _placement(value: t.Any) -> bool:
    fields = {"cluster": _text, "tags": _texts}
    return isinstance(value, dict) and all(value.get(key) is None or good(value[key]) for key, good in fields.items())


def _subjects(value: t.Any) -> bool:
    return isinstance(value, list) and all(map(legal_subject, value))


def _origins(value: t.Any) -> bool:
    return isinstance(value, list) and all(map(_origin, value))


def _metadata(value: t.Any) -> bool:
    return isinstance(value, dict) and all(map(_text, value.values()))


# A type whose values are all good, or None; the test of a value; what is expected.
_Rule = tuple[t.Optional[type], t.Callable[[t.Any], bool], str]
_NUMBER: _Rule = (None, _whole, "an integer (durations are in nanoseconds)")
_FLAG: _Rule = (bool, lambda value: isinstance(value, bool), "true or false")
_TEXT: _Rule = (str, _text, "a string")
_METADATA: _Rule = (None, _metadata, "a mapping of strings")
_STREAM: dict[str, _Rule] = {
    **dict.fromkeys(_WHOLE, _NUMBER),
    **dict.fromkeys(_FLAGS, _FLAG),
    **dict.fromkeys(_TEXTS, _TEXT),
    **dict.fromkeys(_OBJECTS, (dict, _mapping, "a mapping")),
    **{key: (None, words.__contains__, f"one of {', '.join(words)}") for key, words in _CHOICES.items()},
    "subjects": (None, _subjects, "a list of valid subjects"),
    "sources": (None, _origins, "a list of stream sources, each with a name"),
    "mirror": (None, _origin, "a stream source with a name"),
    "placement": (None, _placement, "a mapping with cluster and tags"),
    "metadata": _METADATA,
}
_ANY_WORDS: dict[str, _Rule] = {
    **_STREAM,
    **dict.fromkeys(_CHOICES, (str, _text, "a string or a list of strings")),
    "subjects": (None, _texts, "a string or a list of strings"),
}


def _first_wrong(config: t.Mapping[str, t.Any], rules: t.Mapping[str, _Rule]) -> str:
    for key, value in config.items():
        if value is not None and key in rules:
            plain, good, expected = rules[key]
            if value.__class__ is not plain and not good(value):
                return f"{key} is {value!r:.80}, not {expected}"
    return ""


def wrong_in_config(config: t.Mapping[str, t.Any], *, choices: bool = True) -> str:
    """Return a sentence about the first invalid field of a stream's configuration, or an empty text.

    Without `choices`, unknown words are accepted: a newer server may know them.
    """
    if choices:
        return _first_wrong(config, _STREAM)
    unset = next((key for key in _CHOICES if config.get(key, "") is None), "")
    return f"{unset} is None, not a string or a list of strings" if unset else _first_wrong(config, _ANY_WORDS)


_CONSUMER_TEXTS = (
    "name durable_name description deliver_subject deliver_group deliver_policy ack_policy replay_policy filter_subject"
    " opt_start_time sample_freq pause_until priority_policy"
).split()
_CONSUMER_WHOLE = (
    "num_replicas inactive_threshold ack_wait max_deliver max_ack_pending max_waiting opt_start_seq idle_heartbeat"
    " max_batch max_bytes max_expires rate_limit_bps priority_timeout"
).split()
_CONSUMER_FLAGS = ("flow_control", "headers_only", "mem_storage", "direct")
_CONSUMER: dict[str, _Rule] = {
    **dict.fromkeys(_CONSUMER_TEXTS, _TEXT),
    **dict.fromkeys(_CONSUMER_WHOLE, _NUMBER),
    **dict.fromkeys(_CONSUMER_FLAGS, _FLAG),
    **dict.fromkeys(("filter_subjects", "priority_groups"), (None, _texts, "a list of strings")),
    "metadata": _METADATA,
    "backoff": (None, lambda value: isinstance(value, list) and all(map(_whole, value)), "a list of integers"),
}


def wrong_in_consumer(config: t.Mapping[str, t.Any]) -> str:
    """Return a sentence about the first invalid field of a consumer's configuration, or an empty text."""
    return _first_wrong(config, _CONSUMER)


def _time(value: t.Any) -> bool:
    try:
        moment_or_nothing(value, "")
    except ValueError:
        return False
    return True


def wrong_in_state(state: t.Mapping[str, t.Any]) -> str:
    """Return a sentence about the first invalid field of a stream's state, or an empty text."""
    for key in _COUNTS:
        if key in state and not (_whole(state[key]) and state[key] >= 0):
            return f"{key} is {state[key]!r:.80}, not a non-negative integer"
    for key in _TIMES:
        if key in state and not _time(state[key]):
            return f"{key} is {state[key]!r:.80}, not a timestamp"
    return ""
