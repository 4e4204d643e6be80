# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""With -e name=value, Ansible gives a role a text. The runbook gets the type of the option."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.action import own_variables, refusal


@pytest.mark.parametrize(
    ("kind", "given", "taken"),
    [
        ("bool", "false", False),
        ("bool", True, True),
        ("float", "5", 5.0),
        ("list", "ORDERS,EVENTS", ["ORDERS", "EVENTS"]),
        ("list", "", ""),
        ("dict", "daily=7", {"daily": "7"}),
        ("path", "~/backups", "~/backups"),
        ("str", "false", "false"),
    ],
)
def test_a_text_becomes_what_its_option_is(kind: str, given: Any, taken: Any) -> None:
    assert own_variables("backup", {"backup_x": given}, {"backup_x": {"type": kind}}) == {"x": taken}


@pytest.mark.parametrize("kind", ["bool", "int", "float", "dict"])
def test_a_text_that_is_none_of_it_is_refused(kind: str) -> None:
    given, options = {"backup_x": "perhaps"}, {"backup_x": {"type": kind}}
    assert own_variables("backup", given, options) == {"x": "perhaps"}
    assert "backup_x" in refusal("backup", given, options)
