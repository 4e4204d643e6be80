# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Many warnings of one kind become the first one and a count. No message is edited, and no kind disappears."""

from __future__ import annotations

from ansible_collections.natsops.jetstream.plugins.module_utils._base.fold import fold
from ansible_collections.natsops.jetstream.plugins.module_utils._base.notes import Note, details


def redelivered(number: int, cause: str = "given_up", account: str = "") -> list[Note]:
    return [
        Note(
            "messages_redelivered",
            f"{account} {cause} c{n}: sequences {n} to {n + 9}.",
            cause=cause,
            account=account,
            stream="S",
            consumer=f"c{n}",
        )
        for n in range(number)
    ]


def test_a_few_are_printed_in_full() -> None:
    assert fold(details(redelivered(3) * 2)) == redelivered(3)


def test_many_become_the_first_and_a_count() -> None:
    notes = redelivered(10_000, account="APP")
    first, rest = fold(details(notes))
    assert first == notes[0]
    assert rest == (
        "APP: 9,999 more messages_redelivered (given_up) warnings for S > c1, S > c2, S > c3, S > c4, S > c5 and"
        " 9994 more. See warning_details."
    )


def test_accounts_and_causes_are_kept_apart() -> None:
    groups = [redelivered(4, cause, account) for cause in ("given_up", "recreated") for account in ("APP", "SHOP")]
    mixed = [note for row in zip(*groups) for note in row]
    assert fold(details(mixed))[::2] == [group[0] for group in groups]


def test_warnings_without_a_stream() -> None:
    notes = [Note("unknown_directory", f"/b/{number} is no backup.") for number in range(4)]
    assert fold(details(notes)) == [notes[0], "3 more unknown_directory warnings. See warning_details."]


def test_warnings_without_a_code_are_never_folded() -> None:
    texts = [f"Check server n{number}." for number in range(9)]
    assert fold(details(texts)) == texts
