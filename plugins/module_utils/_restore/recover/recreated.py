# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Recognizes recreated streams: a cluster lost their only copy, and created them again, empty. Pure functions.

If a removed server had the only copy of a stream, the cluster creates the stream again, with the same name and creation
time. The last sequence of a stream never falls by itself. So if a stream has the creation time of its backup, but a
lower last sequence, it was recreated, or an outdated survivor set it back.
"""

from __future__ import annotations

import json

from ..._base.times import parse_ns
from ..._nats.metadata import merged_at
from ..._nats.model import ConsumerInfo, Json, StreamInfo
from ..._nats.unfinished import HELD_SOURCES, HOLD, without_hold
from ..._repository.checks.compare import HELD
from ..._repository.manifest import ConsumerRecord, Manifest
from ..._snapshot.verdict import Verdict

#: A stream since its backup. RECREATED: created again, and still empty. BEHIND: recreated or set back, and written to
#: since. INTACT: not behind its backup. OTHER: another stream of that name. ABSENT: it does not exist.
RECREATED, BEHIND, INTACT, OTHER, ABSENT = "recreated", "behind", "intact", "other", "absent"


def same_birth(left: str, right: str) -> bool:
    """Whether two RFC 3339 times are the same moment. An unknown time is never the same."""
    try:
        return bool(left and right) and parse_ns(left) == parse_ns(right)
    except ValueError:
        return False


def status_of(verdict: Verdict, manifest: Manifest, live: StreamInfo, *, has_merges: bool) -> str:
    """A verdict as one of the words above. `has_merges`: a merge has created the stream."""
    if verdict.merged and not verdict.protects:
        return INTACT
    # The time of creation does not outlast a merge, and earlier releases noted theirs in the stream.
    has_merges |= merged_at(live.config) >= max(merged_at(manifest.config), 1)
    if not (has_merges or same_birth(manifest.created, live.created)):
        return OTHER
    if not (verdict.behind or verdict.is_certain):
        return INTACT
    return BEHIND if live.state.last_seq else RECREATED


def consumer_went_back(record: ConsumerRecord, live: ConsumerInfo) -> bool:
    """Whether a consumer was recreated: it has delivered less than in the backup."""
    delivered = int(live.delivered.get("stream_seq") or 0)
    return same_birth(record.created, live.created) and delivered < int(record.delivered["stream_seq"])


def held_config(config: Json) -> Json:
    """The configuration of a held stream: nobody can publish, and the metadata have its own subjects."""
    return HOLD.close(config)


def suspended_config(config: Json) -> Json:
    """`held_config` until the restore. Its sources would fill the empty stream too."""
    if not config.get("sources"):
        return held_config(config)
    # Without sources, the server gives the stream its default window.
    taken = {"sources": config["sources"], "duplicate_window": config.get("duplicate_window") or 0}
    return held_config(HELD_SOURCES.noted({key: value for key, value in config.items() if key != "sources"}, taken))


def replacement_config(config: Json, placement: Json | None) -> Json:
    """The configuration of the empty stream that keeps a deleted one's name. No stream can be created sealed."""
    return {**suspended_config(config), "sealed": False, **({"placement": placement} if placement else {})}


def released_config(config: Json) -> Json | None:
    """The configuration with its own subjects, or None if the stream is not held."""
    text = (config.get("metadata") or {}).get(HELD)
    # A damaged note raises: the stream must not count as free.
    return without_hold(config, json.loads(text)) if text else None
