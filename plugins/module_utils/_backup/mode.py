# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Decides between a full backup, an increment and a merge."""

from __future__ import annotations

import dataclasses
import typing as t

from .._repository.checks.inspect import Backup
from .._repository.checks.last_check import last_check
from .._repository.manifest import Manifest, tails_of
from .._repository.results import StreamResult
from .._text.note import Note
from .look import Source
from .previous import Cause, Reason

#: The mode in which a repository goes on as it began: C(auto) if its newest set has increments, else C(full).
AS_BEFORE = "as_before"
#: A snapshot of a smaller stream costs no more than an increment.
SMALL = 1 << 20
#: Smaller increments are not merged because of their size.
LARGE = 64 << 20
#: With more increments than this, or with increments larger than this share of the stream, a full backup is better.
MOST_MOMENTS = 10_000
MOST_SHARE = 0.5


def why_full(source: Source, before: Backup | None, why: Reason, mode: str) -> str:
    """Why a stream is transferred completely; empty if an increment is possible, and worth it.

    C(why): why it needs a new backup at all. C(mode): C(incremental) takes an increment wherever that is possible,
    C(auto) only where it is cheaper.
    """
    manifest = before.manifest if before else None
    if mode == "full":
        return "mode is full"
    if manifest is None or why.cause is not Cause.CHANGED:
        return "increments need a good backup before them"
    if manifest.suspect is not None:
        return "the earlier backup may lack messages"
    checked = last_check(before) if before else None
    if checked is not None and not checked.valid:
        return f"a full check on {checked.time} found that the earlier backup is damaged"
    if manifest.with_consumers != (source.consumers is not None):
        return "the earlier backup was made with another value of consumers"
    if manifest.chain and manifest.chain["moments"] >= MOST_MOMENTS:
        return f"there are {manifest.chain['moments']} increments"
    if mode == "incremental":
        return ""
    info = source.info
    if info.bytes < SMALL:
        return "the stream is small"
    if _new(source, manifest) > MOST_SHARE * int(info.state.get("messages") or 0):
        return "more than half of its messages are new"
    return ""


def with_full_reason(result: StreamResult, why: Reason, full: str) -> StreamResult:
    """The result of a full backup in place of an increment. C(why) and C(full): as in L(why_full), and its answer."""
    reason = (full if why.cause is Cause.CHANGED else str(why)).rstrip(".")
    text = f"stream {result.stream}: all its messages were transferred: {reason}."
    notes = (Note(full.kind, text),) if isinstance(full, Note) else ()
    return dataclasses.replace(result, full_reason=reason, warnings=(*result.warnings, *notes))


def needs_merge(manifest: Manifest, chain_max: int, chain_bytes: int) -> bool:
    """Whether the increments of a backup are too many, or too large. C(chain_max) 0: never merge.

    Without C(chain_bytes), they may be as large as the full backup before them.
    """
    if manifest.chain is None or not chain_max:
        return False
    tails = set(tails_of(manifest))
    new = sum(file.size for file in manifest.files if file.name in tails)
    base = sum(file.size for file in manifest.files if file.name not in tails)
    return bool(manifest.chain["moments"] > chain_max or new > (chain_bytes or max(base, LARGE)))


def expected_size(source: Source, before: Backup) -> int:
    """About how many bytes of messages came into a stream since its backup."""
    new = _new(source, t.cast("Manifest", before.manifest))
    messages = max(1, int(source.info.state.get("messages") or 0))
    return source.info.bytes * max(0, min(new, messages)) // messages


def _new(source: Source, before: Manifest) -> int:
    """How many sequences came into a stream since its backup."""
    return int(source.info.state.get("last_seq") or 0) - int(before.state.get("last_seq") or 0)
