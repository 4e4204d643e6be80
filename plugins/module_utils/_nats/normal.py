# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The normal form of a configuration, and the one comparison of two."""

from __future__ import annotations

import contextlib
import dataclasses
import json
import time
import typing as t

from .._base.times import ZERO, parse_ns
from .errors import OptionsError
from .fields import CONSUMER_FIELDS, STREAM_FIELDS, Field
from .known_fields import says_nothing
from .metadata import NOTES, declared_start, notes_of_work
from .model import Json
from .release_lines import Line

#: Values that mean the same as a missing field.
EMPTY: tuple[t.Any, ...] = (None, False, 0, "", [], {})
#: What a server fills in, unless it or the account has a lower limit.
WINDOW, ACK_PENDING = 120_000_000_000, 1000
_ACK_WAIT = 30_000_000_000
_PINNED = 120_000_000_000
#: Written by servers, or without a meaning.
_NOT_DECLARED = frozenset({"name", "template_owner", "durable_name", "direct", "sourcing"})
_ORDER = ("limits", "interest")


# ------------------------------------------------------------
# The normal form: what a server makes of a configuration, measured on nats-server 2.10 to 2.15.
#
# Two configurations have the same normal form if a server treats them alike. Values that a server fills in are there;
# what only the server writes is not.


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

    `limits`: the stream's `consumer_limits`, which give defaults. A pause that is over is none. Raises nothing.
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
    with contextlib.suppress(ValueError):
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
    if field.kind == "mappings" and isinstance(value or [], list):
        return sorted((_mapping(field, one) for one in value or []), key=lambda one: json.dumps(one, sort_keys=True))
    if field.kind == "time":
        with contextlib.suppress(OptionsError):
            return None if value in (*EMPTY, ZERO) else field.parsed(value)
    return value or field.default


def _mapping(field: Field, value: t.Any) -> t.Any:
    """What a mapping says. An empty one is the same as none."""
    if not isinstance(value, dict):
        return value
    known = {one.name: one for one in field.fields}
    found = {name: _value(known[name], one) if name in known else one for name, one in value.items()}
    return {name: one for name, one in found.items() if one not in EMPTY}


# ------------------------------------------------------------
# The differences between a live configuration and the wanted one, and what an update can do about each.


@dataclasses.dataclass(frozen=True)
class Change:
    """A field that has to change. The values are those of the normal form. `field` is `None` for an unknown one."""

    name: str
    before: t.Any
    after: t.Any
    field: Field | None

    @property
    def shown(self) -> tuple[t.Any, t.Any]:
        """Both values as people declare them."""
        if self.field is None:
            return self.before, self.after
        return self.field.shown(self.before), self.field.shown(self.after)

    def refusal(self, line: Line) -> str:
        """Why no update can do it, as a sentence. Empty if one can."""
        rule = self.field.update if self.field else "free"
        before, after = self.shown
        if line.never_updates(self.name) and not (rule == "remove" and self.after):
            return (
                f"{self.name} cannot be changed from {before!r} to {after!r} on nats-server {line}. Newer versions "
                "allow it."
            )
        if rule == "fixed":
            return f"{self.name} cannot be changed from {before!r} to {after!r} after creation."
        if rule == "on" and self.before:
            return f"{self.name} cannot be disabled once it is enabled."
        if rule == "retention" and not {self.before, self.after} <= set(_ORDER):
            return f"retention cannot be changed from {before!r} to {after!r}."
        if rule == "remove" and self.after:
            what = "become a mirror" if not self.before else "change its mirror configuration"
            return f"mirror: an existing stream cannot {what}."
        if rule == "birth" and self.after:
            return f"{self.name} applies only when the stream is created. Changing it now would have no effect."
        return ""

    @property
    def can_lose(self) -> bool:
        """Whether the server deletes what no longer fits."""
        if self.field is None or not self.field.loses:
            return False
        if self.name == "retention":
            return bool(self.after == "interest")
        return bool(self.after > 0 and (self.before <= 0 or self.after < self.before))


def changes(live: Json, wanted: Json, fields: t.Sequence[Field]) -> list[Change]:
    """The fields in which two normal forms differ, in the order of the table."""
    known = {field.name: field for field in fields}
    names = [*known, *sorted({*live, *wanted} - known.keys() - {"name"})]
    # The server takes this field from the origin, whatever is declared, unless it cannot see the origin.
    taken = {"mirror_direct"} if wanted.get("mirror") and not wanted["mirror"].get("external") else set()
    if wanted.get("mirror") and live.get("mirror") and not live.get("duplicate_window"):
        taken.add("duplicate_window")  # servers drop the window of a mirror: a cluster at once, others at a restart
    if {live.get("first_seq"), wanted.get("first_seq")} == {0, 1}:
        taken.add("first_seq")
    # A newer server fills in fields that the table does not know.
    taken.update(name for name in live.keys() - wanted.keys() - known.keys() if _is_unset(live[name]))
    return [
        Change(name, live.get(name), wanted.get(name), known.get(name))
        for name in names
        if name not in taken and live.get(name) != wanted.get(name)
    ]


def _is_unset(value: t.Any) -> bool:
    return value == -1 or says_nothing(value)


def stream_changes(live: Json, wanted: Json) -> list[Change]:
    """`changes` for two configurations in the server's form, such as that of a stream and that of its backup.

    Unlike a declaration, these can have notes of unfinished work, which count as metadata.
    """
    if live == wanted:
        return []
    # The server that has written `live` decides what is filled in. Those of 2.10 do not name their version.
    line = Line.of(str((live.get("metadata") or {}).get("_nats.ver") or "2.10"))
    before, after = (_with_notes(normal_stream(one, line), one) for one in (live, wanted))
    return changes(before, after, STREAM_FIELDS)


def consumer_changes(live: Json, wanted: Json) -> list[Change]:
    """The same for a consumer. Declared consumers are durable; these need not be."""
    if live == wanted:
        return []
    before, after = (
        {**_with_notes(normal_consumer(one), one), "durable_name": one.get("durable_name") or ""}
        for one in (live, wanted)
    )
    return changes(before, after, CONSUMER_FIELDS)


def _with_notes(normal: Json, config: Json) -> Json:
    return {**normal, "metadata": {**normal["metadata"], **notes_of_work(config)}}


def difference(found: t.Sequence[Change]) -> Json:
    """`before` and `after` for Ansible's diff, in the declared words."""
    sides: Json = {"before": {}, "after": {}}
    for one in found:
        sides["before"][one.name], sides["after"][one.name] = one.shown
    return sides


def declared_words(normal: Json, fields: t.Sequence[Field], defaults: Json) -> Json:
    """A normal form as people declare it, in the order of the table. `defaults`, another normal form, is left out."""
    found = {}
    for field in fields:
        value = normal.get(field.name)
        if value is not None and value != defaults.get(field.name):
            found[field.name] = field.shown(value)
    return found
