# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Warnings of the modules that back up and restore: a sentence for people, and a stable word for playbooks."""

from __future__ import annotations

import dataclasses
import typing as t

from .text import and_more

#: Every word. docs/errors.md says what each one means, and what to do.
Kind = t.Literal[
    "backup_suspect",
    "clients_must_move",
    "configuration_changed",
    "consumer_changed",
    "consumer_missing",
    "consumer_not_archived",
    "consumer_went_back",
    "consumers_included",
    "continuity_broken",
    "created_meanwhile",
    "deleted_messages_back",
    "duplicates_possible",
    "increment_denied",
    "jobs_at_risk",
    "key_changed",
    "key_unmatched",
    "lifetime_renewed",
    "limit_exceeded",
    "messages_gone",
    "messages_redelivered",
    "moment_between",
    "new_messages",
    "not_compared",
    "not_consistent",
    "older_backup",
    "origin_differs",
    "origin_elsewhere",
    "origin_unreachable",
    "origin_went_back",
    "position_unproven",
    "replicas_behind",
    "replicas_may_differ",
    "repository_damaged",
    "restart_needed",
    "resumed",
    "room_unproven",
    "safety_backup_behind",
    "seed_unused",
    "sites_diverged",
    "stream_deleted",
    "stream_skipped",
    "stream_went_back",
    "unknown_directory",
]
KINDS: tuple[str, ...] = t.get_args(Kind)


class Note(str):
    """A warning: its message, and the data on which programs decide.

    `cause` distinguishes the warnings of one kind. `origin`: the stream that `stream` mirrors or sources. `sequences`:
    the first and the last affected one, in `origin` if that is set; the last is `None` if it is not known.
    `messages`: at most so many are affected.
    """

    kind: Kind
    cause: str
    stream: str
    consumer: str
    origin: str
    sequences: tuple[int, int | None] | None
    messages: int | None

    def __new__(
        cls,
        kind: Kind,
        text: str,
        *,
        cause: str = "",
        stream: str = "",
        consumer: str = "",
        origin: str = "",
        sequences: tuple[int, int | None] | None = None,
        messages: int | None = None,
    ) -> Note:
        """A warning of this kind."""
        made = super().__new__(cls, text)
        made.kind, made.cause, made.stream, made.consumer, made.origin = kind, cause, stream, consumer, origin
        empty = sequences is not None and sequences[1] is not None and sequences[1] < sequences[0]
        made.sequences, made.messages = (None, 0) if empty else (sequences, messages)
        return made

    def to_result(self) -> dict[str, t.Any]:
        """An entry of `warning_details`. What does not apply is null."""
        first, last = self.sequences or (None, None)
        names = {name: getattr(self, name) or None for name in ("cause", "stream", "consumer", "origin")}
        figures = {"first_seq": first, "last_seq": last, "messages": self.messages}
        return {"code": self.kind, **names, **figures, "msg": str(self)}


def details(notes: t.Iterable[str]) -> list[dict[str, t.Any]]:
    """The result `warning_details`: each of these warnings once."""
    return [note.to_result() for note in dict.fromkeys(notes) if isinstance(note, Note)]


def kinds(notes: t.Iterable[str]) -> list[str]:
    """The words of these warnings, each once, in alphabetical order."""
    return sorted({note.kind for note in notes if isinstance(note, Note)})


@dataclasses.dataclass(frozen=True)
class Critical:
    """The kinds of warnings that count as errors."""

    kinds: frozenset[str] = frozenset()

    def reason(self, notes: t.Iterable[str]) -> str:
        """The first of these warnings that count as errors, with what to do; empty if there is none."""
        found = [note for note in notes if isinstance(note, Note) and note.kind in self.kinds]
        if not found:
            return ""
        words, text = ", ".join(kinds(found)), f"{found[0]}{and_more(len(found) - 1)}"
        return f"{text} This warning counts as an error. To accept it, add {words} to accept_warnings."
