# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The fields of a stream's configuration, measured on nats-server 2.10 to 2.15.

docs/state.md shows this table. A test holds it against real servers of every release line.
"""

from __future__ import annotations

from .field import Field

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
