# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A sample of `make conditions`, and cases that it has found."""

from __future__ import annotations

import pytest

from integration.conditions import jobs
from integration.conditions.draws import Case, draw
from servers.binaries import DEFAULT_SERVER

pytestmark = pytest.mark.timeout(900)


@pytest.mark.parametrize("seed", [2, 11, 13, 18, 20])
def test_drawn_cases(tmp_path, seed):
    assert jobs.play(draw(seed, versions=(DEFAULT_SERVER,)), tmp_path) == "succeeded"


@pytest.mark.lines
@pytest.mark.parametrize(("spare", "operation"), [(0, "replace"), (1, "merge")])
def test_a_cluster_at_max_ha_assets(tmp_path, spare, operation):
    settings = (("jetstream.limits.max_ha_assets", 12),)
    case = Case((DEFAULT_SERVER,) * 3, settings, spare_assets=spare, replicas=3, operation=operation)
    assert jobs.play(case, tmp_path) == "succeeded"


def test_the_judge_reports_a_refusal_where_the_cli_succeeds(tmp_path, monkeypatch):
    run_module = jobs.run_module

    def refusing(name, options, **more):
        refusal = {"failed": True, "error": "restore_failed", "msg": "Refused."}
        return refusal if name.endswith("_restore") else run_module(name, options, **more)

    monkeypatch.setattr(jobs, "run_module", refusing)
    with pytest.raises(AssertionError, match=r"stream create: only the CLI succeeds\. Refused\.\naccount create: only"):
        jobs.play(Case(), tmp_path)
