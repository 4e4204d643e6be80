# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""docs/state.md shows every field as the code knows it."""

from __future__ import annotations

import re

from tools import state_fields


def test_the_tables_are_those_of_the_code() -> None:
    text = state_fields.PAGE.read_text(encoding="utf-8")
    assert state_fields.drawn(text) == text, "run `make generate`"
    rules = dict(re.findall(r"^\| (.+) \| (`.+) \|$", text.partition("<!-- fields: consumer -->")[0], re.MULTILINE))
    assert "`allow_msg_ttl` (2.11)" in rules["only from `false` to `true`"]
    assert "`storage`," in rules["no"]
    assert rules["yes, since 2.12"] == "`max_consumers`"
    assert "`history` (`max_msgs_per_subject`)" in text
