# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
from __future__ import annotations

from types import SimpleNamespace

import pytest
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared import comparison, statefulset, steps


@pytest.fixture
def pauses(monkeypatch):
    """The sleeps of a runbook. They take no time, and nothing else advances its clock, which starts in 1970."""
    slept = []
    clock = SimpleNamespace(sleep=slept.append, monotonic=lambda: sum(slept), time=lambda: sum(slept))
    for module in (comparison, statefulset, steps):
        monkeypatch.setattr(module, "time", clock)
    return slept
