# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What became of streams that were backed up or restored, and how modules return it."""

from __future__ import annotations

import dataclasses
import enum
import typing as t

from .._base.notes import Note, kinds, stream_details
from .._base.text import and_more, count
from .._base.times import format_time, with_both_names
from .._nats.model import Json, StreamState
from .manifest import Manifest


@dataclasses.dataclass(frozen=True)
class StreamResult:
    """What became of one stream.

    `status`: `transferred`, `unchanged`, `skipped`, `failed`, and in check mode `would_transfer`.
    `new_messages`: the number of messages in an increment; `None` if the whole stream was transferred.
    `full_reason`: why an earlier backup got no increment, although the mode allows one.
    `torn`: why a snapshot with held positions could not be brought to one moment; empty if it was, or need not be.
    `listed`: the increment ends where the list of streams showed the stream, and not later.
    `unproven`: the ordinary removal that can hide a purge since the previous backup, or `no_cache`.
    """

    stream: str
    status: str
    path: str = ""
    manifest: Manifest | None = None
    bytes: int = 0
    reason: str = ""
    warnings: tuple[Note, ...] = ()
    failure: Exception | None = None
    new_messages: int | None = None
    full_reason: str = ""
    torn: str = ""
    listed: bool = False
    unproven: str = ""

    @property
    def changed(self) -> bool:
        """Whether data was, or in check mode would be, transferred."""
        return self.status in ("transferred", "would_transfer")


class SkipCause(enum.Enum):
    """Why a restore left a stream out, for programs."""

    NOT_BACKED_UP = "not_backed_up"


@dataclasses.dataclass(frozen=True)
class RestoreResult:
    """What became of one stream.

    `status`: `created`, `replaced`, `merged`, `finished`, `reset`, `unchanged`, `skipped`, `failed`; in check mode
    `would_create`, `would_replace`, `would_merge`, `would_finish`, `would_reset`.
    `before` and `after` are configurations, for the diff.
    `state` is that of the stream, `backup_state` that in the backup. `ends_at`: the last sequence of what
    was, or would be, restored. `merge`: what a merge does, as modules return it.
    """

    stream: str
    status: str
    path: str
    reason: str = ""
    state: StreamState = dataclasses.field(default_factory=StreamState)
    backup_state: StreamState = dataclasses.field(default_factory=StreamState)
    consumers: int = 0
    consumers_created: tuple[str, ...] = ()
    would_lose: Json | None = None
    safety_backup: Json | None = None
    now: str = ""
    #: The predicted warnings about live sourcing streams that get opt_start_seq.
    pinned: tuple[Note, ...] = ()
    relaxed: tuple[Json, ...] = ()
    selected: Json | None = None
    #: The filters of the selection that match none of its messages.
    unmatched: frozenset[str] = frozenset()
    before: Json = dataclasses.field(default_factory=dict)
    after: Json = dataclasses.field(default_factory=dict)
    warnings: tuple[Note, ...] = ()
    failure: Exception | None = None
    ends_at: int | None = None
    cause: SkipCause | None = None
    merge: Json | None = None
    #: The consumers that `reset_consumers` selects, as modules return them.
    consumers_reset: tuple[Json, ...] = ()
    #: The time that a point-in-time restore has reached.
    recovery_point: str = ""
    #: The fields about expired messages, as modules return them.
    expiry: Json = dataclasses.field(default_factory=dict)
    #: On this host's clock: when the stream got its subjects, and when all its replicas were seen current. 0: never.
    available_ns: int = 0
    replicated_ns: int = 0

    @property
    def changed(self) -> bool:
        """Whether the stream was, or in check mode would be, created or changed."""
        return self.status.startswith("would_") or self.status in ("created", "replaced", "merged", "finished", "reset")


def failed(stream: str, path: str, failure: Exception) -> StreamResult:
    """The result of a stream that could not be backed up."""
    return StreamResult(stream, "failed", path, reason=str(failure), failure=failure)


def failure_json(failure: Exception | None) -> Json:
    """`error` and `err_code` of a failure; empty without one."""
    if failure is None:
        return {}
    answer: Json = {"error": getattr(failure, "error", "unexpected")}
    if getattr(failure, "err_code", None) is not None:
        answer["err_code"] = failure.err_code  # type: ignore[attr-defined]
    return answer


def summary_of_failures(results: t.Sequence[StreamResult | RestoreResult], done: str) -> tuple[str, str]:
    """A sentence about the failed streams, and their error word if they share one. Empty if none has failed."""
    bad = [result for result in results if result.status == "failed"]
    if not bad:
        return "", ""
    words = {getattr(result.failure, "error", "unexpected") for result in bad}
    text = " ".join(result.reason for result in bad[:5]) + and_more(len(bad) - 5)
    word = words.pop() if len(words) == 1 else ""
    if len(bad) == len(results):
        return f"{count(len(bad), 'stream')} could not be {done}. {text}", word
    return f"{len(bad)} of {len(results)} streams could not be {done}; the rest had no errors. {text}", word


def _warnings_json(notes: t.Sequence[Note]) -> Json:
    found = {"warnings": list(notes), "warning_kinds": kinds(notes), "warning_details": stream_details(notes)}
    return found if notes else {}


def result_json(result: StreamResult) -> Json:
    """A backed-up stream's result as modules return it."""
    answer: Json = {"stream": result.stream, "status": result.status, "path": result.path, "bytes": result.bytes}
    if result.new_messages is not None:
        answer["new_messages"] = result.new_messages
    if result.full_reason:
        answer["full_reason"] = result.full_reason
    if result.unproven:
        answer["unproven"] = result.unproven
    if result.reason:
        answer["reason"] = result.reason
    answer.update(_warnings_json(result.warnings))
    answer.update(failure_json(result.failure))
    if result.manifest is not None:
        answer.update(manifest_json(result.manifest))
        if result.manifest.suspect:
            answer["suspect"] = {**result.manifest.suspect.dump(), "text": result.manifest.suspect.text}
    return answer


def manifest_json(manifest: Manifest) -> Json:
    """What modules return of a manifest."""
    return {
        "format": manifest.format,
        "messages": manifest.state.messages,
        "first_seq": manifest.state.first_seq,
        "last_seq": manifest.state.last_seq,
        "consumers": len(manifest.consumers),
        **with_both_names({"started_at": manifest.started_at, "finished_at": manifest.finished_at}),
        "verified": manifest.verified,
    }


def all_warnings(results: t.Iterable[StreamResult]) -> tuple[Note, ...]:
    """The warnings of all results, in order."""
    return tuple(warning for result in results for warning in result.warnings)


def recovery_times(results: t.Iterable[RestoreResult]) -> Json:
    """When the last of the restored streams took messages again, and when all of them were fully replicated."""
    restored = [one for one in results if one.available_ns]
    if not restored:
        return {}
    times = {"available_at": max(one.available_ns for one in restored)}
    fewer = any(field["field"] == "num_replicas" for one in restored for field in one.relaxed)
    if all(one.replicated_ns for one in restored) and not fewer:
        times["replicated_at"] = max(one.replicated_ns for one in restored)
    return {name: format_time(at, 6) for name, at in times.items()}


def restore_json(result: RestoreResult) -> Json:
    """A restored stream's result as modules return it."""
    answer: Json = {
        "stream": result.stream,
        "status": result.status,
        "path": result.path,
        "messages": result.state.messages,
        "first_seq": result.state.first_seq,
        "last_seq": result.state.last_seq,
        "consumers": result.consumers,
        "consumers_created": list(result.consumers_created),
        **({"recovery_point": result.recovery_point} if result.recovery_point else {}),
        **recovery_times([result]),
        **result.expiry,
    }
    if result.reason:
        answer["reason"] = result.reason
    if result.cause:
        answer["cause"] = result.cause.value
    if result.would_lose is not None:
        answer["lost"] = result.would_lose
    if result.safety_backup:
        answer["safety_backup"] = result.safety_backup
    if result.now:
        answer["now"] = result.now
    if result.relaxed:
        answer["relaxed"] = list(result.relaxed)
    if result.merge is not None:
        answer["merge"] = result.merge
    if result.consumers_reset:
        answer["consumers_reset"] = list(result.consumers_reset)
    if result.selected is not None:
        answer["selected"] = result.selected
    answer.update(_warnings_json(result.warnings))
    values = getattr(result.failure, "values", {}) or {}
    kept = ("differences", "now", "lost", "safety_backup", "put_back_warnings", "merge", "consumers_reset")
    answer.update({key: values[key] for key in kept if values.get(key)})
    answer.update(failure_json(result.failure))
    return answer
