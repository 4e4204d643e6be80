# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A runbook looks, decides, and reports, and a refusal leads on."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks import engine

from unit.mentions import Mentions

OWN: dict[str, Any] = {
    "accounts": [],
    "repository": "/r",
    "set": "",
    "before": "",
    "streams": ["*"],
    "exclude": [],
    "sample": "",
}
OWN |= {"rto": 0, "rpo": 0, "page": "", "temp_path": ""}
BACKUPS = {"path": "/r", "backups": [{"path": f"/r/APP/{name}"} for name in ("ORDERS", "EVENTS")], "sets": []}


def run(answer: dict[str, Any], **own: Any) -> dict[str, Any]:
    """The report of a drill that starts no server. `answer`: what the repository has."""

    def ask(module: str, options: Any, login: Any = None, *, check: bool = False, real: bool = False) -> dict[str, Any]:
        assert (module, check, real) == ("jetstream_backup_info", False, False)
        return answer

    plan = engine.plan("drill", {**OWN, **own}, ask, check_mode=True)
    assert plan["act"] is False
    known = {**plan, "done": {}, "failure": "", "started_at": "2026-11-22T10:00:00Z", "check_mode": True}
    return engine.finish("drill", {**OWN, **own}, ask, known)[0]


def test_the_plan_is_reported() -> None:
    report = run(BACKUPS)
    assert (report["outcome"], report["next"]) == ("planned", [])
    assert report["sentence"] == Mentions("Would", "2 backups", "No server")


def test_a_module_that_fails_is_a_refusal_with_its_sentence() -> None:
    report = run({"failed": True, "msg": "There is no /r."})
    assert (report["outcome"], report["sentence"]) == ("refused", "There is no /r.")


@pytest.mark.parametrize(
    ("corrected", "commands"),
    [
        ({}, []),
        (
            {"restore_streams": ("ORDRS", "ORDERS")},
            ["ansible-playbook natsops.jetstream.restore -e 'restore_streams=ORDERS,E*'"],
        ),
        ({"restore_account": ("AP", "APP")}, ["ansible-playbook natsops.jetstream.restore -e restore_account=APP"]),
        (
            {"restore_streams": (["ORDRS", "E*"], ["ORDERS"])},
            ["ansible-playbook natsops.jetstream.restore -e restore_streams=ORDERS"],
        ),
        # What was confirmed for a misspelt name has to be confirmed again.
        ({"restore_replace_confirm": ("APP > X", "APP > Y")}, []),
    ],
)
def test_a_refused_command_is_offered_only_corrected(corrected: dict[str, Any], commands: list[str]) -> None:
    own = {"streams": ["ORDRS", "E*"], "account": "AP", "replace_confirm": ["APP > X"]}
    decision = engine.refused("It is wrong.", corrected)
    known = {"facts": {}, "decision": decision, "done": {}, "failure": "", "check_mode": False}
    report, _stats = engine.finish("restore", own, lambda: None, {**known, "started_at": "2026-11-22T10:00:00Z"})  # type: ignore[arg-type]
    assert (report["outcome"], report["next"]) == ("refused", commands)
