# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The data of warnings reaches results and reports: in check mode, through loops, and after a failure."""

from __future__ import annotations

import re

from integration import rounds
from integration.runbook import Runbooks


def ranges(result):
    found = [one for one in result["warning_details"] if one["cause"] == "sequence_went_back"]
    return sorted((one["account"], one["stream"], one["first_seq"], one["last_seq"]) for one in found)


def test_each_stream_keeps_its_own_range(make_server, tmp_path):
    server = make_server()
    runbooks, new = Runbooks(server, tmp_path), {f"S{number}": number for number in range(1, 6)}
    for name in new:
        rounds.create_stream(server, name)
        rounds.publish(server, f"{name}.a", b"old")
    assert runbooks.run("backup").report["warning_details"] == []
    for name, number in new.items():
        rounds.publish(server, f"{name}.a", *[b"new"] * number)
    expected = [(name, 2, 1 + number) for name, number in new.items()]

    path, options = runbooks.repository / "APP", {"set": "latest", "on_conflict": "replace", "exclude": ["TYPO"]}
    planned = rounds.restore_account(server, path, check=True, **options)
    refused = rounds.restore_account(server, path, critical_warnings=["restart_needed"], ok=False, **options)
    assert ranges(planned) == ranges(refused) == [(None, *one) for one in expected]
    assert ranges(rounds.of(planned, "S2")) == [(None, "S2", 2, 3)]
    assert "option_unmatched" in {one["code"] for one in planned["warning_details"]} - set(planned["warning_kinds"])

    for outcome, confirmed in (("planned", []), ("done", [f"APP > {name}" for name in new])):
        ran = runbooks.run(
            "restore", restore_account="APP", restore_on_conflict="replace", restore_replace_confirm=confirmed
        )
        assert ran.report["outcome"] == outcome, ran.output
        assert ranges(ran.report) == [("APP", *one) for one in expected]
        assert re.search(r"APP: 4 more .*restart_needed \(sequence_went_back\).* S\d", ran.output), ran.output
