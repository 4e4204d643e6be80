# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The fields of a configuration: their kinds, their defaults, and what an update may do to them."""

from __future__ import annotations

import dataclasses
import typing as t

from .._base.notes import Note
from . import units

Kind = t.Literal[
    "text",
    "flag",
    "number",
    "limit",
    "size",
    "duration",
    "durations",
    "texts",
    "choice",
    "mapping",
    "mappings",
    "labels",
    "time",
]
#: What an update may do to a field.
Update = t.Literal[
    "free",  # it changes in place
    "fixed",  # it never changes
    "on",  # it can be switched on, and never off
    "retention",  # it changes between limits and interest only
    "remove",  # it can be removed, and neither set nor changed
    "birth",  # it counts when the object is created, and never again
]
_DELIVER = ("all", "last", "new", "by_start_sequence", "by_start_time", "last_per_subject")
#: Durations after which a server deletes messages, markers or a consumer.
_DELETES = ("max_age", "ttl", "subject_delete_marker_ttl", "limit_marker_ttl", "inactive_threshold")
_PRIORITY = ("none", "overflow", "pinned_client", "prioritized")


# ------------------------------------------------------------
# What is known of one field of a configuration: its kind, its default, and what an update may do to it.
#
# The tables `stream_fields` and `consumer_fields` are made of these. The options of the modules, the comparison, the
# plan, the documentation and the tests come from the tables.


@dataclasses.dataclass(frozen=True)
class Field:
    """A field of a configuration. The option has the same name.

    `kind`: `limit` is a number and `size` are bytes, both with -1 for none. `duration` is in nanoseconds at the
    server. `texts` are a list whose order means nothing. `labels` are free names and values. `time` is RFC 3339.
    `default`: what a field that is left out means. `loses`: a smaller value can delete messages.
    """

    name: str
    kind: Kind
    default: t.Any = None
    update: Update = "free"
    choices: tuple[str, ...] = ()
    fields: tuple[Field, ...] = ()
    loses: bool = False

    def parsed(self, value: t.Any, where: str = "") -> t.Any:
        """A declared value as the server keeps it. Raises OptionsError."""
        name = f"{where}{self.name}"
        if self.kind == "duration":
            return units.duration(value, name, deletes=self.name in _DELETES)
        if self.kind == "durations":
            return [units.duration(one, name) for one in value]
        if self.kind == "size":
            return units.size(value, name)
        if self.kind == "time":
            return units.instant(value, name)
        if self.kind == "mapping":
            return self._parsed_mapping(value, name)
        if self.kind == "mappings":
            return [self._parsed_mapping(one, f"{name}[{index}]") for index, one in enumerate(value)]
        if self.kind == "labels":
            return {str(key): str(one) for key, one in value.items()}
        return value

    def _parsed_mapping(self, value: t.Mapping[str, t.Any], name: str) -> dict[str, t.Any]:
        known = {one.name: one for one in self.fields}
        return {
            key: known[key].parsed(one, f"{name}.") if key in known else one
            for key, one in value.items()
            if one is not None
        }

    def shown(self, value: t.Any) -> t.Any:
        """A value of the server as people declare it. `parsed` reads it back."""
        if value is None:
            return None
        if self.kind == "duration":
            return units.as_duration(value)
        if self.kind == "durations":
            return [units.as_duration(one) for one in value]
        if self.kind == "size":
            return units.as_size(value)
        if self.kind == "mapping":
            return self._shown_mapping(value)
        if self.kind == "mappings":
            return [self._shown_mapping(one) for one in value]
        if self.kind == "labels":
            return dict(sorted(value.items()))
        return value

    def _shown_mapping(self, value: t.Mapping[str, t.Any]) -> dict[str, t.Any]:
        found = {one.name: one.shown(value[one.name]) for one in self.fields if one.name in value}
        return {**found, **{key: value[key] for key in sorted(value.keys() - found.keys())}}


# ------------------------------------------------------------
# The fields of a stream's configuration, measured on nats-server 2.10 to 2.15.
#
# The module documents this table. A test holds it against real servers of every release line.

_TRANSFORM = (Field("src", "text"), Field("dest", "text"))
_EXTERNAL = (Field("api", "text"), Field("deliver", "text"))
_ORIGIN = (
    Field("name", "text"),
    Field("opt_start_seq", "number"),
    Field("opt_start_time", "time"),
    Field("filter_subject", "text"),
    Field("subject_transforms", "mappings", fields=_TRANSFORM),
    Field("external", "mapping", fields=_EXTERNAL),
    Field("consumer", "mapping"),
)
_PLACEMENT = (Field("cluster", "text"), Field("tags", "texts"))
_REPUBLISH = (*_TRANSFORM, Field("headers_only", "flag"))
_CONSUMER_LIMITS = (Field("inactive_threshold", "duration"), Field("max_ack_pending", "number"))
#: In the order in which people declare them.
STREAM_FIELDS = (
    Field("description", "text", ""),
    Field("subjects", "texts"),
    Field("retention", "choice", "limits", "retention", choices=("limits", "interest", "workqueue"), loses=True),
    Field("storage", "choice", "file", "fixed", choices=("file", "memory")),
    Field("num_replicas", "number", 1),
    Field("placement", "mapping", fields=_PLACEMENT),
    Field("max_msgs", "limit", -1, loses=True),
    Field("max_msgs_per_subject", "limit", -1, loses=True),
    Field("max_bytes", "size", -1, loses=True),
    Field("max_age", "duration", 0, loses=True),
    Field("max_msg_size", "size", -1),
    Field("max_consumers", "limit", -1),
    Field("discard", "choice", "old", choices=("old", "new")),
    Field("discard_new_per_subject", "flag", False),
    Field("duplicate_window", "duration"),
    Field("compression", "choice", "none", choices=("none", "s2")),
    Field("allow_direct", "flag", False),
    Field("allow_rollup_hdrs", "flag", False),
    Field("allow_msg_ttl", "flag", False, "on"),
    Field("subject_delete_marker_ttl", "duration", 0),
    Field("allow_msg_counter", "flag", False, "fixed"),
    Field("allow_atomic", "flag", False),
    Field("allow_msg_schedules", "flag", False, "on"),
    Field("allow_batched", "flag", False),
    Field("persist_mode", "choice", "default", "fixed", choices=("default", "async")),
    Field("deny_delete", "flag", False, "on"),
    Field("deny_purge", "flag", False, "on"),
    Field("sealed", "flag", False, "on"),
    Field("no_ack", "flag", False),
    Field("first_seq", "number", 0, "birth"),
    Field("mirror", "mapping", None, "remove", fields=_ORIGIN),
    Field("mirror_direct", "flag", False),
    Field("sources", "mappings", fields=_ORIGIN),
    Field("subject_transform", "mapping", fields=_TRANSFORM),
    Field("republish", "mapping", fields=_REPUBLISH),
    Field("consumer_limits", "mapping", fields=_CONSUMER_LIMITS),
    Field("metadata", "labels"),
)


# ------------------------------------------------------------
# The fields of a consumer's configuration, measured on nats-server 2.10 to 2.15.
#
# The module documents this table. A test holds it against real servers of every release line.

#: In the order in which people declare them. A consumer with another fixed field is created again at its position.
CONSUMER_FIELDS = (
    Field("description", "text", ""),
    Field("deliver_policy", "choice", "all", "fixed", choices=_DELIVER),
    Field("opt_start_seq", "number", 0, "fixed"),
    Field("opt_start_time", "time", None, "fixed"),
    # The server's own default is none. Clients and the command line create consumers with explicit.
    Field("ack_policy", "choice", "explicit", "fixed", choices=("explicit", "all", "none", "flow_control")),
    Field("ack_wait", "duration"),
    Field("max_deliver", "limit", -1),
    Field("backoff", "durations"),
    Field("filter_subjects", "texts"),
    Field("replay_policy", "choice", "instant", "fixed", choices=("instant", "original")),
    Field("sample_freq", "text", ""),
    Field("rate_limit_bps", "number", 0),
    Field("max_ack_pending", "number"),
    Field("max_waiting", "number", None, "fixed"),
    Field("max_batch", "number", 0),
    Field("max_expires", "duration", 0),
    Field("max_bytes", "size", 0),
    Field("headers_only", "flag", False),
    Field("inactive_threshold", "duration", 0),
    Field("num_replicas", "number", 0),
    Field("mem_storage", "flag", False, "fixed"),
    Field("deliver_subject", "text", "", "fixed"),
    Field("deliver_group", "text", ""),
    Field("flow_control", "flag", False, "fixed"),
    Field("idle_heartbeat", "duration", 0, "fixed"),
    Field("pause_until", "time"),
    Field("priority_groups", "texts"),
    Field("priority_policy", "choice", "none", choices=_PRIORITY),
    Field("priority_timeout", "duration"),
    Field("metadata", "labels"),
)


def ambiguous_durations(options: t.Mapping[str, t.Any], owner: str = "") -> t.Iterator[Note]:
    """A warning for each declared number that is read as seconds, although it may be nanoseconds."""
    for name, value in {**options, **(options.get("consumer_limits") or {})}.items():
        if name in _DELETES and units.is_ambiguous(value):
            text = f"{name}: {value} is read as seconds. Add a unit: {value}s, or {units.as_duration(int(value))} if"
            yield Note("option_ambiguous", f"{owner}{owner and ': '}{text} you meant nanoseconds.", cause="duration")
