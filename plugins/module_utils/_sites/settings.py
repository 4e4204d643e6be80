# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Says for each setting of an origin when its mirror gets it. This table is the only place that decides it."""

from __future__ import annotations

import typing as t

from .._nats.model import Json, is_queue

#: `always`: when the mirror is created, and again at its promotion. `created`: only when it is created, because a
#: later change could delete messages, or is impossible. `promoted`: only at its promotion. `restored`: only when a
#: restore promotes it. `site`: the site of the mirror decides. `never`: it has no meaning there.
When = t.Literal["always", "created", "promoted", "restored", "site", "never"]

SETTINGS: dict[str, When] = {
    "name": "site",
    "placement": "site",
    "num_replicas": "site",
    "mirror": "never",
    "mirror_direct": "never",
    "first_seq": "never",
    "template_owner": "never",
    # They delete the same messages on both sites. Without them, a mirror would have messages that are long gone.
    "max_age": "created",
    "max_msgs_per_subject": "created",
    "storage": "created",
    "retention": "created",
    "max_consumers": "created",
    "persist_mode": "created",
    # Without these flags, a mirror stops at the first message with such a header.
    "allow_msg_ttl": "created",
    "allow_rollup_hdrs": "always",
    "allow_direct": "always",
    "description": "always",
    "compression": "always",
    "metadata": "always",
    # A mirror also has what was deleted one by one at its origin. With these limits, it would drop what is still there.
    "max_msgs": "promoted",
    "max_bytes": "promoted",
    # The origin can have older messages that are larger. A mirror would stop there for ever.
    "max_msg_size": "promoted",
    # A full mirror would stop to copy.
    "discard": "promoted",
    "discard_new_per_subject": "promoted",
    # Limits refuse the consumer with which another site copies from this one.
    "consumer_limits": "promoted",
    # These act on publishers, or would act a second time.
    "subjects": "promoted",
    "sources": "promoted",
    "subject_transform": "promoted",
    "republish": "promoted",
    "duplicate_window": "promoted",
    "no_ack": "promoted",
    "sealed": "promoted",
    "deny_delete": "promoted",
    "deny_purge": "promoted",
    "allow_atomic": "promoted",
    "allow_batched": "promoted",
    "allow_msg_schedules": "promoted",
    "subject_delete_marker_ttl": "promoted",
    "allow_msg_counter": "restored",
}
#: A site can force other values than the application has declared.
OF_THE_SITE = ("name", "placement", "num_replicas", "storage")
#: At a promotion these are as large as at the origin, or as large as the mirror is. So they delete nothing.
SIZES = {"max_msgs": "messages", "max_bytes": "bytes"}
#: The mirror of a queue also has the finished jobs. So it gets this limit only at its promotion.
PER_SUBJECT = "max_msgs_per_subject"


def settings(*when: When, origin: Json | None = None) -> frozenset[str]:
    """The names of the settings that a mirror gets at these moments. `origin`: its configuration."""
    table = {**SETTINGS, PER_SUBJECT: "promoted"} if origin and is_queue(origin) else SETTINGS
    return frozenset(name for name, moment in table.items() if moment in when)
