# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The choice between several directories of one account."""

from __future__ import annotations

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._base.account_directories import Directories


@pytest.mark.parametrize(
    ("newer", "entries", "earlier", "chosen"),
    [
        pytest.param("AB", ["own"], False, "newer", id="renamed back"),
        pytest.param("AB", ["own"], True, "own", id="point in time"),
        pytest.param("A", ["own"], False, "own", id="job for some streams"),
        pytest.param("C", ["own"], False, "own", id="job for other streams"),
        pytest.param("AB", ["own", "newer"], False, "own", id="entry for another domain"),
    ],
)
def test_a_newer_directory_is_used_unless_it_belongs_to_a_separate_job(newer, entries, earlier, chosen):
    found = Directories(
        {"own": "ID", "newer": "ID"}, {"own": set("AB"), "newer": set(newer)}, dict.fromkeys(entries, "ID")
    )
    assert found.of("ID", "own", earlier=earlier) == chosen
    assert (found.of("ID", "renamed"), found.of("OTHER", "own")) == ("newer", "")
