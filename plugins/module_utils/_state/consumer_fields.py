# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The fields of a consumer's configuration, measured on nats-server 2.10 to 2.15.

docs/state.md shows this table. A test holds it against real servers of every release line.
"""

from __future__ import annotations

from .field import Field

_DELIVER = ("all", "last", "new", "by_start_sequence", "by_start_time", "last_per_subject")
_PRIORITY = ("none", "overflow", "pinned_client", "prioritized")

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
