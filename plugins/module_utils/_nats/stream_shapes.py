# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Check that a configuration or state of JetStream has the types that servers use."""

from __future__ import annotations

import re
import typing as t

from .._base.shapes import moment_or_nothing
from .fields import CONSUMER_FIELDS, STREAM_FIELDS

_CHOICES = ("retention", "discard", "storage", "compression")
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
_BY_KIND: dict[str, _Rule] = {
    **dict.fromkeys(("number", "limit", "size", "duration"), _NUMBER),
    **dict.fromkeys(("text", "choice", "time"), _TEXT),
    "flag": _FLAG,
    "texts": (None, _texts, "a list of strings"),
    "durations": (None, lambda value: isinstance(value, list) and all(map(_whole, value)), "a list of integers"),
    "mapping": (dict, _mapping, "a mapping"),
    "labels": (None, _metadata, "a mapping of strings"),
}
_STREAM: dict[str, _Rule] = {
    **{field.name: _BY_KIND[field.kind] for field in STREAM_FIELDS if field.kind in _BY_KIND},
    **{
        field.name: (None, field.choices.__contains__, f"one of {', '.join(field.choices)}")
        for field in STREAM_FIELDS
        if field.name in _CHOICES
    },
    **dict.fromkeys(("name", "template_owner"), _TEXT),
    "subjects": (None, _subjects, "a list of valid subjects"),
    "sources": (None, _origins, "a list of stream sources, each with a name"),
    "mirror": (None, _origin, "a stream source with a name"),
    "placement": (None, _placement, "a mapping with cluster and tags"),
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


_CONSUMER: dict[str, _Rule] = {
    **{field.name: _BY_KIND[field.kind] for field in CONSUMER_FIELDS},
    **dict.fromkeys(("name", "durable_name", "filter_subject"), _TEXT),
    "direct": _FLAG,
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
