# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a server fills in: pairs of requested fields and fields of the response. Integration tests check each pair."""

from __future__ import annotations

SECOND = 10**9
STREAM_DEFAULTS = [
    ({}, {"subjects": ["S"], "duplicate_window": 120 * SECOND, "allow_rollup_hdrs": False, "storage": "file"}),
    ({"subjects": ["a"], "duplicate_window": SECOND}, {"subjects": ["a"], "duplicate_window": SECOND}),
    ({"max_age": SECOND}, {"duplicate_window": SECOND}),
    ({"max_msgs": 0, "max_bytes": 4096}, {"max_msgs": -1, "max_bytes": 4096, "max_msg_size": -1}),
    ({"subject_delete_marker_ttl": SECOND}, {"allow_rollup_hdrs": True, "allow_msg_ttl": True}),
    ({"allow_msg_schedules": True}, {"allow_rollup_hdrs": True, "allow_msg_ttl": False}),
    ({"republish": {"dest": "out.>"}}, {"republish": {"src": ">", "dest": "out.>"}}),
]
CONSUMER_DEFAULTS = [
    ({"ack_policy": "explicit"}, {"ack_wait": 30 * SECOND, "max_ack_pending": 1000, "max_waiting": 512}),
    ({"ack_policy": "none", "deliver_subject": "push"}, {"ack_wait": 0, "max_ack_pending": 0, "max_waiting": 0}),
    ({"ack_policy": "all", "ack_wait": 9 * SECOND, "backoff": [SECOND], "max_deliver": 3}, {"ack_wait": SECOND}),
    (
        {"ack_policy": "explicit", "priority_policy": "pinned_client", "priority_groups": ["g"]},
        {"priority_timeout": 120 * SECOND},
    ),
]
