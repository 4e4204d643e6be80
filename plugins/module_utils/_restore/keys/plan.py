# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Decides what becomes of each key, and refuses buckets that ordinary writes cannot restore. Pure functions."""

from __future__ import annotations

import dataclasses
import enum
import typing as t

from ..._base.notes import Critical
from ..._base.text import size
from ..._nats.kv import prefix_of, stream_of
from ..._nats.model import NO_ROOM, Json, StreamInfo, is_queue
from ..._nats.subjects import covers, overlaps
from ..._repository.errors import RestoreError
from ..._snapshot.removal import Rules
from .revisions import Key


@dataclasses.dataclass(frozen=True)
class KeyOptions:
    """`keys`: with wildcards. `moment_ns`: None for the end of the backup. Empty paths mean the default ones."""

    bucket: str
    keys: tuple[str, ...]
    moment_ns: int | None = None
    prune: bool = False
    show_values: bool = False
    safety_backup: bool = True
    safety_path: str = ""
    temp_path: str = ""
    critical: Critical = dataclasses.field(default_factory=Critical)


class Status(str, enum.Enum):
    """What becomes of a key."""

    RESTORED = "restored"
    DELETED = "deleted"
    UNCHANGED = "unchanged"
    #: The backup has no value for it, and it stays.
    KEPT = "kept"
    #: Somebody has changed it since the run began.
    CONFLICT = "conflict"
    FAILED = "failed"


WRITES = (Status.RESTORED, Status.DELETED)


def decide(key: Key, began: int, *, prune: bool) -> Status:
    """What to do with a key. `began`: the last sequence of the bucket when the run began."""
    wanted, has = (one.digest if one else b"" for one in (key.then, key.now))
    if wanted == has:
        return Status.UNCHANGED
    if not wanted and not prune:
        return Status.KEPT
    if key.revision > began:
        return Status.CONFLICT
    return Status.RESTORED if wanted else Status.DELETED


def check_bucket(info: StreamInfo | None, options: KeyOptions) -> StreamInfo:
    """Return the bucket's stream if it stores writes to these keys, under their names. Raises RestoreError."""
    bucket = options.bucket
    if info is None:
        raise RestoreError(
            f"Bucket {bucket} does not exist in this account. Set bucket to the name without the KV_ prefix. If the "
            f"bucket was deleted, restore stream {stream_of(bucket)} with jetstream_stream_restore.",
            error="stream_not_found",
        )
    refusal = _refusal(info.config, [f"{prefix_of(bucket)}.{one}" for one in options.keys])
    if refusal:
        raise RestoreError(f"Cannot restore keys in bucket {bucket}: {refusal}", error="bucket_not_writable")
    return info


def _refusal(config: Json, wanted: t.Sequence[str]) -> str:
    if config.get("sealed"):
        return "its stream is sealed and rejects writes. Replace the stream with jetstream_stream_restore."
    if config.get("mirror"):
        return (
            f"it is a mirror of {config['mirror']['name']}. Restore the keys in the origin bucket, and the mirror "
            "will copy them."
        )
    if is_queue(config) or config.get("no_ack") or config.get("allow_msg_counter"):
        return (
            "its stream has work queue or interest retention, counters or no_ack, so it is not a key-value "
            "bucket. Use jetstream_stream_restore."
        )
    listens = all(any(covers(own, one) for own in config.get("subjects") or ()) for one in wanted)
    if not listens or config.get("max_msg_size") == NO_ROOM:
        return (
            "its stream does not accept writes to these keys. If a restore or failover is blocking publishers, "
            "finish that run. If the bucket only sources these keys, restore them in the origin bucket."
        )
    transform = config.get("subject_transform") or {}
    source = transform.get("src") or ">"
    if transform.get("dest") not in (None, "", source) and any(overlaps(source, one) for one in wanted):
        return (
            f"its subject transform maps {source} to {transform['dest']}, so other keys would be overwritten. "
            "Remove the transform for this run, or use jetstream_stream_restore."
        )
    return ""


def check_room(info: StreamInfo, bucket: str, messages: int, more_bytes: int) -> None:
    """Refuse writes for which a full bucket would drop other keys. Usual buckets refuse such writes themselves."""
    rules = Rules.of(info.config)
    if not rules.drops_old:
        return
    if 0 < rules.max_bytes < info.bytes + more_bytes:
        need = f"max_bytes to {size(info.bytes + more_bytes)}"
    elif 0 < rules.max_msgs < (total := info.state.messages + messages):
        need = f"max_msgs to {total:,}"
    else:
        return
    raise RestoreError(
        f"Cannot restore keys in bucket {bucket}: it would exceed its limit and discard its oldest keys. Nothing was "
        f"changed. Raise its {need} or more, or select fewer keys.",
        error="bucket_full",
    )
