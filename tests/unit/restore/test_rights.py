# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The permissions that a server reports decide what a user may publish to."""

from __future__ import annotations

import contextlib
from types import SimpleNamespace
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.errors import PermissionDeniedError
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.preflight.permissions import (
    may_publish,
    require_rights,
)


@pytest.mark.parametrize(
    ("permissions", "may"),
    [
        ({}, True),
        ({"publish": {}}, True),
        ({"publish": {"deny": ["a.>"]}}, False),
        ({"publish": {"deny": ["a.b"]}}, True),
        ({"publish": {"allow": ["a.*.c"]}}, True),
        ({"publish": {"allow": ["a.*"]}}, False),
        ({"publish": {"allow": [">"], "deny": ["a.b.c"]}}, False),
        ({"subscribe": {"deny": [">"]}}, True),
        # Anything other than a list of texts is ignored.
        ({"publish": "a.>"}, True),
        ({"publish": {"deny": {"a": 1}, "allow": None}}, True),
        ({"publish": {"deny": [1, None]}}, True),
    ],
)
def test_may_publish(permissions: dict[str, Any], may: bool) -> None:
    assert may_publish(permissions, "a.b.c") is may


@pytest.mark.parametrize(
    ("denied", "replaces", "keeps", "ending"),
    [
        ("$JS.API.STREAM.UPDATE.S", False, False, "then run again."),
        ("$JS.API.STREAM.DELETE.S", False, True, ""),
        ("$JS.API.STREAM.DELETE.S", True, True, "then run again."),
        ("$JS.API.STREAM.SNAPSHOT.S", True, False, ""),
        ("$JS.API.STREAM.SNAPSHOT.S", True, True, "without a safety backup."),
    ],
)
def test_a_restore_needs_only_the_rights_of_its_own_steps(
    denied: str, replaces: bool, keeps: bool, ending: str
) -> None:
    js: Any = SimpleNamespace(prefix="$JS.API", permissions={"publish": {"deny": [denied]}})
    with pytest.raises(PermissionDeniedError, match=f"{ending}$") if ending else contextlib.nullcontext():
        require_rights(js, "S", replaces=replaces, keeps=keeps)
