# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The normal form: what a server makes of a configuration, measured on nats-server 2.10 to 2.15.

Two configurations have the same normal form if a server treats them alike. Values that a server fills in are there;
what only the server writes is not.
"""

from __future__ import annotations

import json
import time
import typing as t

from .._nats.model import Json
from .._nats.release_lines import Line
from .._text.times import ZERO, parse_ns
from .consumer_fields import CONSUMER_FIELDS
from .field import Field
from .notes import NOTES, declared_start
from .stream_fields import STREAM_FIELDS

#: Values that mean the same as a missing field.
EMPTY: tuple[t.Any, ...] = (None, False, 0, "", [], {})
#: What a server fills in, unless it or the account has a lower limit.
WINDOW, ACK_PENDING = 120_000_000_000, 1000
_ACK_WAIT = 30_000_000_000
_PINNED = 120_000_000_000
#: Written by servers, or without a meaning.
_NOT_DECLARED = frozenset({"name", "template_owner", "durable_name", "direct", "sourcing"})


def normal_stream(config: Json, line: Line) -> Json:
    """Every field of a stream's configuration as the server understands it, without its name.

    Fields that the table does not know are there if they say something.
    """
    found = _normal(config, STREAM_FIELDS)
    if found["allow_msg_schedules"] or found["subject_delete_marker_ttl"]:
        found["allow_rollup_hdrs"] = True
    if found["subject_delete_marker_ttl"]:
        found["allow_msg_ttl"] = True
    if found["sealed"]:
        found.update(deny_delete=True, deny_purge=True, discard="new", max_age=0, allow_rollup_hdrs=False)
    if found["republish"]:
        found["republish"] = {"src": ">", **found["republish"]}
    if not found["subjects"] and not found["mirror"] and not found["sources"]:
        found["subjects"] = [config["name"]] if config.get("name") else []
    if not found["duplicate_window"]:
        found["duplicate_window"] = _window(found, line)
    return found


def _window(config: Json, line: Line) -> int:
    """The de-duplication window that a server gives a stream without one."""
    copies = config["mirror"] or (config["sources"] and not line.copies_have_windows)
    return 0 if copies else min(WINDOW, config["max_age"] or WINDOW)


def normal_consumer(config: Json, limits: Json | None = None) -> Json:
    """Every field of a consumer's configuration as the server understands it, without its name.

    C(limits): the stream's C(consumer_limits), which give defaults. A pause that is over is none. Raises nothing.
    """
    config, limits = dict(declared_start(config)), limits or {}
    one = config.pop("filter_subject", None)
    if one:
        config["filter_subjects"] = [one]
    found = _normal(config, CONSUMER_FIELDS)
    pull, usual = not found["deliver_subject"], _ACK_WAIT if found["ack_policy"] in ("explicit", "all") else 0
    found["ack_wait"] = (found["backoff"] or [found["ack_wait"]])[0] or usual
    if found["ack_policy"] != "none":
        found["max_ack_pending"] = found["max_ack_pending"] or limits.get("max_ack_pending") or ACK_PENDING
    found["max_ack_pending"] = found["max_ack_pending"] or 0
    found["inactive_threshold"] = found["inactive_threshold"] or limits.get("inactive_threshold") or 0
    found["max_waiting"] = (found["max_waiting"] or 512) if pull else 0
    found["sample_freq"] = str(found["sample_freq"])
    if found["priority_policy"] == "pinned_client":
        found["priority_timeout"] = found["priority_timeout"] or _PINNED
    if found["pause_until"] and parse_ns(found["pause_until"]) <= time.time_ns():
        found["pause_until"] = None
    return found


def as_declared(declared: Json, fields: t.Sequence[Field]) -> Json:
    """The declared fields in the normal form, but each on its own: nothing is filled in or replaced."""
    return {field.name: _value(field, declared[field.name]) for field in fields if field.name in declared}


def _normal(config: Json, fields: t.Sequence[Field]) -> Json:
    known = {field.name for field in fields}
    found = {field.name: _value(field, config.get(field.name)) for field in fields}
    for name, value in config.items():
        if name not in known and name not in _NOT_DECLARED and value not in EMPTY:
            found[name] = value
    return found


def _value(field: Field, value: t.Any) -> t.Any:
    if field.kind in ("limit", "size"):
        least = field.default if field.default is not None else 0
        return value if value is not None and value > 0 else least
    if field.kind == "labels":
        return {key: one for key, one in (value or {}).items() if not key.startswith(NOTES)}
    if field.kind == "texts":
        return sorted(value or [])
    if field.kind == "mapping":
        return _mapping(field, value or {})
    if field.kind == "mappings":
        return sorted((_mapping(field, one) for one in value or []), key=lambda one: json.dumps(one, sort_keys=True))
    if field.kind == "time":
        return None if value in (*EMPTY, ZERO) else field.parsed(value)
    return value or field.default


def _mapping(field: Field, value: Json) -> Json:
    """What a mapping says. An empty one is the same as none."""
    known = {one.name: one for one in field.fields}
    found = {name: _value(known[name], one) if name in known else one for name, one in value.items()}
    return {name: one for name, one in found.items() if one not in EMPTY}
