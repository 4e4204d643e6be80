# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""docs/state.md shows every field as the code knows it."""

from __future__ import annotations

from tools import state_fields


def test_the_tables_are_those_of_the_code() -> None:
    text = state_fields.PAGE.read_text(encoding="utf-8")
    assert state_fields.drawn(text) == text, "run `make generate`"
    for row in (
        "| `allow_msg_ttl` | `true` or `false` | 2.11 | only from `false` to `true` |",
        "| `storage` | `file`, `memory` | 2.10 | no |",
        "| `max_consumers` | number, `-1` for no limit | 2.10 | yes, since 2.12 |",
        "| `history` | `max_msgs_per_subject` | number |",
    ):
        assert row in text
