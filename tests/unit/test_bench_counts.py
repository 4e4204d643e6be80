# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The comparison of `make bench-check`."""

from __future__ import annotations

from bench.counts import grown


def test_an_operation_without_recorded_counts_fails_beside_the_others() -> None:
    unknown, larger = grown({"old": {"requests": 10}}, {"old": {"requests": 20}, "new": {"requests": 1}})
    assert unknown.startswith("new: counts.json has no counts")
    assert "--record" in unknown
    assert larger.startswith("old: 20 requests")
