# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The errors of a restore that restored nothing, or that has to start over."""

from __future__ import annotations

import typing as t

from .._base.lookup import entries
from .._base.text import and_more, count, listing
from .._nats.model import Json
from .._repository.errors import PathError, RestoreError
from .._repository.local.directory import looks_like_backup
from .._repository.local.set_file import SetFile
from .._repository.local.wrong_path import no_account
from .._repository.results import RestoreResult
from .._snapshot.rewrite.selection import Selection


class OccupiedError(RestoreError):
    """Somebody created or changed the stream after this attempt had looked at it. The next attempt starts over."""


class UnconvertedError(RestoreError):
    """A snapshot that was being sent as V1 has to be sent as it is."""


class ChunksLostError(RestoreError):
    """A part of the snapshot has not reached the server. A smaller window can help."""

    error = "chunks_lost"

    def __init__(self, stream: str) -> None:
        super().__init__(
            f"Cannot restore stream {stream}: data was lost on its way to the server that stores it. Servers drop data "
            "that approaches max_pending if they have no_fast_producer_stall. Check their logs, and run again with "
            "in_flight set to 1."
        )


class AbortedError(RestoreError):
    """The server has silently ended a restore, usually for lack of data. Smaller chunks can help."""

    error = "restore_dropped"

    def __init__(self, stream: str, hint: str, *, error: str | None = None) -> None:
        super().__init__(
            f"The server aborted the restore of stream {stream}: it got no chunk for 5 s, or has restarted. Check the "
            f"backup disk and the routes to that server, or connect to it directly, then run again.{hint}",
            error=error,
        )


def nothing_done(results: t.Sequence[RestoreResult], selection: Selection) -> RestoreError | None:
    """The error of a run over an account that restored no stream, or no message that the options select."""
    return _nothing_restored(results) or _nothing_selected(results, selection)


def _nothing_restored(results: t.Sequence[RestoreResult]) -> RestoreError | None:
    """The error if every stream was left out. A stream that exists, and that the options skip, does not count."""
    left_out = [result for result in results if result.status == "skipped" and not result.state]
    if not results or len(left_out) < len(results):
        return None
    reasons = " ".join(f"stream {result.stream}: {result.reason.rstrip('.')}." for result in left_out[:5])
    more = and_more(len(left_out) - 5)
    return RestoreError(
        f"Nothing was restored: no selected stream has a usable backup. {reasons}{more} Use an earlier backup or "
        "backup set.",
        error="nothing_restored",
    )


def _nothing_selected(results: t.Sequence[RestoreResult], selection: Selection) -> RestoreError | None:
    """The error if the options select no message of any stream, although the backups have some."""
    parts = [result.selected for result in results if result.selected is not None]
    if not parts or any(part["messages"] for part in parts) or not any(part["of_messages"] for part in parts):
        return None
    if not selection.is_partial:
        return None
    total = sum(part["of_messages"] for part in parts)
    remedy = "Every restored stream is empty. Correct these options, and set on_conflict to replace."
    if any(result.merge is not None for result in results):
        remedy = "The live messages are unchanged. Correct these options."
    return RestoreError(
        f"No messages were restored: {_options_of(selection)} and until match nothing in the backups "
        f"({count(total, 'message')}). {remedy}",
        error="nothing_selected",
    )


def require_selected(stream: str, selection: Selection, summary: Json) -> None:
    """Refuse options that select no message of the backup. Raises RestoreError."""
    if summary["messages"] or not summary["of_messages"] or not selection.is_partial:
        return
    raise RestoreError(
        f"Cannot restore stream {stream}: {_options_of(selection)} and until match nothing in the backup "
        f"({count(summary['of_messages'], 'message')}). Nothing was restored. Correct these options.",
        error="nothing_selected",
    )


def _options_of(selection: Selection) -> str:
    return ", ".join(("subjects, exclude_subjects", *dict.fromkeys(one.option for one in selection.content), "since"))


def no_backup_there(path: str, address: str, described: SetFile | None) -> PathError:
    """The error if `path` has no backup of a selected stream."""
    there = [entry.name for entry in entries(path) if looks_like_backup(entry.path)]
    if there:
        names = listing(there, 10)
        return PathError(
            f"{address} contains no backup of a selected stream, only of {names}. Correct the streams or exclude "
            "option.",
            error="path_not_backup",
        )
    if described is not None and not described.streams:
        return PathError(
            f"Backup {address} is empty because the account had no streams at backup time ({described.finished_at}). "
            "Use an earlier backup set.",
            error="nothing_restored",
        )
    return no_account(path)
