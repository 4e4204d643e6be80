# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The two sites of a file's tests."""

from __future__ import annotations

from collections.abc import Iterator

import pytest

from servers.sites import Sites


@pytest.fixture(scope="module")
def sites(server_version: str) -> Iterator[Sites]:
    """Two sites without streams, joined by a leafnode that can be cut."""
    with Sites(server_version) as running:
        yield running
