# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reports are held to what the backups and the last picture know."""

from __future__ import annotations

import base64
import json
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared import comparison, given_up

from tools import printed
from unit.mentions import Mentions

AGAIN = {"node_loss_server": "n3"}
LOST = {
    "id": "stream_lost",
    "objects": ["APP > S"],
    "detail": "No live server has it.",
    "remedy": "Restore it.",
    "backup": "/r/APP/20261127T000000Z/S",
}
AWAY = {**LOST, "id": "stream_only_on_dead_server", "objects": ["APP > T"], "backup": ""}


def held(outcome: str, *findings: dict[str, Any], sources: bool = True, **look: Any) -> dict[str, Any]:
    report = {"verb": "node_loss", "outcome": outcome, "sentence": "Said."}
    compared = {"sources": sources, "look": {"findings": list(findings), **look}}
    return comparison.add_to_report({"compared": compared}, report, AGAIN)


@pytest.mark.parametrize("outcome", ["done", "nothing_to_do"])
def test_a_claim_fails_while_messages_are_missing(outcome: str) -> None:
    report = held(outcome, LOST)
    assert (report["outcome"], report["details"]["missing"]) == ("failed", ["APP > S"])
    assert report["sentence"] == Mentions("Said.", "missing", "APP > S")
    restore, again, given_up = report["next"]
    assert "natsops.jetstream.restore -e" in restore
    assert again == "ansible-playbook natsops.jetstream.node_loss -e node_loss_server=n3"
    assert given_up == Mentions("# ", "accept", f"{again} -e ")
    assert printed.variables(given_up) == {"node_loss_server": "n3", "node_loss_given_up": ["APP > S"]}


def test_a_loss_that_outlasted_all_retries_is_a_loss() -> None:
    # Ansible marks such a task as failed although failed_when says that it is not.
    assert held("done", LOST, exception="(traceback unavailable)", msg="")["details"]["missing"] == ["APP > S"]


def test_without_findings_a_claim_stands() -> None:
    assert held("done", {**LOST, "id": "stream_no_leader"})["outcome"] == "done"
    assert comparison.add_to_report({}, {"verb": "node_loss", "outcome": "done"}, AGAIN)["outcome"] == "done"


def test_a_plan_names_what_is_missing() -> None:
    report = held("planned", LOST, AWAY)
    assert report["outcome"] == "planned"
    told = "No live server has it. Restore it."
    assert [one["msg"] for one in report["warnings"]] == [f"APP > S: {told}", f"APP > T: {told}"]
    # What the plan is about is not told twice.
    compared = {"sources": True, "look": {"findings": [AWAY]}}
    own = {"verb": "node_loss", "outcome": "planned", "plan": [{"step": "restore", "object": "APP > T"}]}
    assert comparison.add_to_report({"compared": compared}, own, AGAIN)["warnings"] == []


def test_a_stream_that_only_a_dead_server_has() -> None:
    report = held("done", AWAY, only_on_dead=[{"name": "APP > T", "servers": ["n4"]}])
    assert report["outcome"] == "failed"
    assert Mentions("# Start n4", "disk") in report["next"]
    assert not any("natsops.jetstream.restore" in one for one in report["next"])


def test_what_cannot_be_compared_is_not_claimed() -> None:
    look = {"error": "invalid_picture", "msg": "last_picture is damaged."}
    report = {"verb": "node_loss", "outcome": "nothing_to_do"}
    report = comparison.add_to_report({"compared": {"sources": True, "look": look}}, report, AGAIN)
    assert report["outcome"] == "failed"
    assert report["sentence"] == Mentions("missing", "last_picture is damaged.")
    assert held("done", sources=False)["warnings"][0] == Mentions("no backup", "no saved cluster state")


def test_what_was_restored_has_the_time_of_its_report() -> None:
    text = json.dumps({"finished_at": "2026-11-22T10:15:00Z", "details": {"restored": ["APP > S @ 7"]}})
    files = [{"content": base64.b64encode(text.encode()).decode()}, {"content": "no report"}, {}]
    recovered = [{"item": "APP", "streams": [{"stream": "T", "status": "restored", "last_seq": 9}]}]
    found = given_up.restored_now({"results": recovered}) + given_up.restored_by(files)
    assert found == ["APP > T @ 9", "APP > S @ 7 @ 2026-11-22T10:15:00Z"]


@pytest.mark.parametrize(
    ("planned", "acted", "waits"), [("APP > S", False, 0), ("APP > T", False, 1), ("APP > S", True, 6)]
)
def test_nobody_waits_for_a_stream_that_is_yet_to_be_restored(
    pauses: list[float], planned: str, acted: bool, waits: int
) -> None:
    def ask(module: str, options: Any, login: Any = None, *, check: bool = False, real: bool = False) -> dict[str, Any]:
        return {"files": [], "findings": [LOST]}

    facts: dict[str, Any] = {"acted": acted, "decision": {"plan": [{"object": planned}]}}
    comparison.compare(ask, {"reports": "/l", "repository": "/r", "given_up": [], "accounts": []}, facts)
    assert len(pauses) == waits
    assert comparison.missing(facts) == [LOST]
