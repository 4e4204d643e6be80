# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Warnings: a message for people, and a stable code with data for programs."""

from __future__ import annotations

import dataclasses
import typing as t

from .text import and_more, listing

#: The codes for `warning_kinds` and `critical_warnings`. docs/errors.md says what each one means, and what to do.
Kind = t.Literal[
    "backup_suspect",
    "clients_must_move",
    "cluster_differs",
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
    "increment_failed",
    "jobs_at_risk",
    "key_changed",
    "key_unmatched",
    "lifetime_renewed",
    "limit_exceeded",
    "messages_expired",
    "messages_gone",
    "messages_redelivered",
    "messages_skipped",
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
    "reads_unreliable",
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
    "stream_fenced",
    "stream_skipped",
    "stream_went_back",
    "unknown_directory",
]
KINDS: tuple[str, ...] = t.get_args(Kind)
#: A stream got a full backup because an incremental one was impossible.
FALLBACKS = ("continuity_broken", "increment_denied", "increment_failed")
#: The codes that never count as errors, not even with `critical_warnings: all`.
Notice = t.Literal[
    "check_not_saved",
    "clock_skew",
    "cluster_unknown",
    "consumer_idle",
    "context_overridden",
    "data_lost",
    "declaration_ignored",
    "expires_soon",
    "fence_unproven",
    "finding",
    "keys_hidden",
    "leader_differs",
    "membership",
    "merge_not_logged",
    "no_backup",
    "not_delivered",
    "option_ambiguous",
    "option_unmatched",
    "other",
    "replicas_missing",
    "repository_not_written",
    "result_not_saved",
    "slow_checksums",
    "source_may_skip",
    "stream_purged",
]
NOTICES: tuple[str, ...] = t.get_args(Notice)


class Detail(t.TypedDict):
    """An entry of `warning_details`. What does not apply is null."""

    code: Kind | Notice
    cause: str | None
    account: str | None
    stream: str | None
    consumer: str | None
    origin: str | None
    first_seq: int | None
    last_seq: int | None
    messages: int | None
    msg: str


class Note(str):
    """A warning: its message, and the data on which programs decide.

    `cause` distinguishes the warnings of one kind. `origin`: the stream that `stream` mirrors or sources. `sequences`:
    the first and the last affected one, in `origin` if that is set; the last is `None` if it is not known.
    `messages`: at most so many are affected. `account`: only where a run spans several.
    """

    kind: Kind | Notice
    cause: str
    account: str
    stream: str
    consumer: str
    origin: str
    sequences: tuple[int, int | None] | None
    messages: int | None

    def __new__(
        cls,
        kind: Kind | Notice,
        text: str,
        *,
        cause: str = "",
        account: str = "",
        stream: str = "",
        consumer: str = "",
        origin: str = "",
        sequences: tuple[int, int | None] | None = None,
        messages: int | None = None,
    ) -> Note:
        """A warning of this kind."""
        made = super().__new__(cls, text)
        made.kind, made.cause = kind, cause
        made.account, made.stream, made.consumer, made.origin = account, stream, consumer, origin
        empty = sequences is not None and sequences[1] is not None and sequences[1] < sequences[0]
        made.sequences, made.messages = (None, 0) if empty else (sequences, messages)
        return made

    def __getnewargs__(self) -> tuple[str, str]:  # type: ignore[override]
        """For `copy`, which `dataclasses.asdict` uses."""
        return self.kind, str(self)

    def reworded(self, text: str, *, account: str = "") -> Note:
        """The same data with another message, and with the account if one is given."""
        made = Note(self.kind, text)
        vars(made).update(vars(self), account=account or self.account)
        return made

    def to_result(self) -> Detail:
        """Its entry of `warning_details`."""
        first, last = self.sequences or (None, None)
        return {
            "code": self.kind,
            "cause": self.cause or None,
            "account": self.account or None,
            "stream": self.stream or None,
            "consumer": self.consumer or None,
            "origin": self.origin or None,
            "first_seq": first,
            "last_seq": last,
            "messages": self.messages,
            "msg": str(self),
        }


class Location(t.TypedDict, total=False):
    account: str
    stream: str
    consumer: str


def located(label: str) -> Location:
    """The names in `ACCOUNT > STREAM` or `ACCOUNT > STREAM > CONSUMER`, as arguments of a Note."""
    names = label.split(" > ")
    return t.cast("Location", dict(zip(("account", "stream", "consumer"), names))) if len(names) > 1 else {}


def details(warnings: t.Iterable[str | Detail]) -> list[Detail]:
    """The result `warning_details`: each of these warnings once. A plain string gets the code `other`."""
    found = (_detail(one) for one in warnings if one)
    return list({tuple(sorted(one.items())): one for one in found}.values())


def _detail(warning: str | Detail) -> Detail:
    if isinstance(warning, str):
        return (warning if isinstance(warning, Note) else Note("other", warning.strip())).to_result()
    return warning


def stream_details(notes: t.Iterable[Note]) -> list[dict[str, object]]:
    """`warning_details` of one stream's result. That has the messages already, in the same order."""
    return [{key: value for key, value in note.to_result().items() if key != "msg"} for note in notes]


def kinds(notes: t.Iterable[str]) -> list[str]:
    """The result `warning_kinds`: each code once, in alphabetical order, without the notices."""
    return sorted({note.kind for note in notes if isinstance(note, Note) and note.kind in KINDS})


@dataclasses.dataclass(frozen=True)
class Critical:
    """The kinds of warnings that count as errors."""

    kinds: frozenset[str] = frozenset()

    def among(self, notes: t.Iterable[str]) -> list[Note]:
        """Those of these warnings that count as errors."""
        return [note for note in notes if isinstance(note, Note) and note.kind in self.kinds]

    def reason(self, notes: t.Iterable[str]) -> str:
        """The first of these warnings that count as errors, with what to do; empty if there is none."""
        found = self.among(notes)
        if not found:
            return ""
        words, text = ", ".join(kinds(found)), f"{found[0]}{and_more(len(found) - 1)}"
        if others := sorted({note.stream for note in found} - {"", found[0].stream}):
            text += f" Also affected: {listing(others, 5)}."
        return f"{text} This warning is treated as an error. To accept it, add {words} to accept_warnings."
