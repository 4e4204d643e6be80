# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Describes the selected part of a backup as a backup of its own: its state, its manifest and its consumers."""

from __future__ import annotations

import dataclasses
import typing as t

from .._archive.report import ArchivedConsumer, ArchiveReport
from .._files.reading import DATA, file_size
from .._nats.model import Json
from .._repository.chain import chained, manifest_of, summed
from .._repository.checks.inspect import Backup
from .._repository.manifest import ConsumerRecord
from .._repository.source_records import up_to
from .._text.note import Note

if t.TYPE_CHECKING:
    from .._archive.reader import Archive
    from .._archive.rewrite.cut import Rewritten
    from .._archive.rewrite.selection import Selection


def selected_backup(backup: Backup, archive: Archive, selection: Selection, rewritten: Rewritten, data: str) -> Backup:
    """A backup of only the selected part. C(data): its temporary archive; empty if none was written."""
    largest = rewritten.largest
    report = ArchiveReport(
        rewritten.format,
        0,
        "",
        0,
        state=rewritten.state,
        consumers=tuple(ArchivedConsumer(one.name, one.config, summed(one.state)) for one in rewritten.consumers),
        content={"largest": largest[0], "largest_seq": largest[1]} if largest else None,
    )
    return dataclasses.replace(
        backup,
        # With increments, the configuration may be that of an earlier moment.
        config=archive.config or backup.config if chained(backup) else backup.config,
        state=rewritten.state,
        manifest=manifest_of(backup.manifest, archive, rewritten) if backup.manifest else None,
        data=data or backup.data,
        size=file_size(data or backup.data, DATA),
        unwritten=None if data else (backup, selection),
        report=report,
        derived=True,
        fitted=backup.fitted if backup.manifest else _with_absent(archive, rewritten),
        copied=backup.copied if backup.manifest else up_to((), rewritten.copied, rewritten.state["last_seq"]),
    )


def _with_absent(archive: Archive, rewritten: Rewritten) -> tuple[ConsumerRecord, ...] | None:
    """All consumers if the new archive lacks some of them, so that they are created after the restore."""
    there = {*(one.name for one in rewritten.consumers), *rewritten.left_out}
    absent = [one for one in archive.consumers if one.name not in there]
    if not absent:
        return None
    archived = (*rewritten.consumers, *absent)
    records = [ConsumerRecord.archived(one.name, one.config, summed(one.state)) for one in archived]
    return tuple(dataclasses.replace(record, in_archive=record.name in there) for record in records)


def summary(archive: Archive, rewritten: Rewritten) -> Json:
    """What was selected, for results."""
    return {
        "messages": rewritten.state["messages"],
        "first_seq": rewritten.state["first_seq"],
        "last_seq": rewritten.state["last_seq"],
        "of_messages": int(archive.state.get("messages") or 0),
        "converted": rewritten.format != archive.format,
        "consumers_moved": list(rewritten.moved),
        "consumers_left_out": list(rewritten.left_out),
    }


def notes_on_moment(stream: str, lies: Json | None) -> list[Note]:
    """A warning if the wanted moment lies between two increments. C(lies): as from chain.lies_between."""
    if lies is None or lies["exact"]:
        return []
    since, until = (f"{lies[name][:19].rstrip('Z')}Z" for name in ("from", "to"))
    return [
        Note(
            "moment_between",
            f"stream {stream}: its state lies between the increments of {since} and {until}. Messages that were"
            " deleted or acknowledged between them may be there or missing. Its configuration and its consumers are"
            " as they were at the first of them. A limit is that of the second if the messages prove it.",
        )
    ]


def notes_on_consumers(stream: str, rewritten: Rewritten) -> list[Note]:
    """Warnings about consumers that were ahead of the selected part."""
    notes = []
    last = rewritten.state["last_seq"]
    if rewritten.moved:
        notes.append(
            Note(
                "consumer_changed",
                f"stream {stream}: these consumers were moved back to its new end {last}:"
                f" {', '.join(rewritten.moved)}.",
            )
        )
    if rewritten.left_out:
        notes.append(
            Note(
                "consumer_missing",
                f"stream {stream}: these consumers are ahead of its new end {last}, and were left out:"
                f" {', '.join(rewritten.left_out)}.",
            )
        )
    return notes
