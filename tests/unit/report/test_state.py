# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The runbook state: what may be changed with which confirmation, and when a run fails."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.report import make_report
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.state import conclude, decide

from unit.mentions import Mentions
from unit.report.playing import Host, failure, play


def account(name: str, *actions: str, extra: int = 0) -> dict[str, Any]:
    """What the modules say about an account: one difference for each step, and others that no step mends."""
    kinds: dict[str, str] = {"create": "missing", "update": "drifted", "delete": "extra"}
    steps: list[dict[str, Any]] = [
        {"action": action, "object": f"stream S{number}", "there": {"max_age": "1d"}, "declared": {"max_age": "7d"}}
        for number, action in enumerate(actions)
    ]
    found = [{"kind": kinds[one["action"]], "object": one["object"]} for one in steps]
    found += [{"kind": "extra", "object": f"stream X{number}"} for number in range(extra)]
    deleted = actions.count("delete")
    return {
        "account": name,
        "found": {"differences": found, "msg": f"{len(found)} differences"},
        "planned": {
            "steps": [{**one, "losses": [], "status": "planned"} for one in steps],
            "confirm": f"{name} {deleted}" if deleted else "",
            "plan_ids": [one["object"] for one in steps],
        },
        "options": {"path": f"/etc/natsops/{name}.yml"},
    }


def report(seen: list[dict[str, Any]], confirm: list[str], **more: Any) -> dict[str, Any]:
    facts = {"accounts": [one["account"] for one in seen], "seen": seen, "confirm": confirm, "fail_on": [], **more}
    decision = decide(facts)
    runs = []
    for one in decision["applies"]:
        steps = next(each["planned"]["steps"] for each in seen if each["account"] == one["account"])
        result = {"changed": True, "steps": [{**step, "status": "done"} for step in steps]}
        runs.append({"account": one["account"], "result": result})
    told = conclude({**facts, "decision": decision, "runs": runs})
    return make_report({"started_at": "2026-12-01T00:00:00Z", **told})


def test_nothing_changes_without_a_confirmation() -> None:
    found = report([account("APP", "update"), account("B", "delete", "create")], [])
    assert (found["outcome"], found["changed"]) == ("planned", False)
    assert found["plan"][0]["effect"] == "max_age: 1d → 7d"
    assert found["next"] == ["""ansible-playbook natsops.jetstream.state -e 'state_confirm="APP,B 1"'"""]


@pytest.mark.parametrize(
    ("confirm", "changed", "missing"),
    [
        (["APP"], ["APP"], ["B 1"]),
        (["B 1"], ["B"], ["APP"]),
        (["B"], [], ["APP", "B 1"]),
        (["APP 0", "B  1"], ["APP", "B"], []),
        (["OTHER"], [], ["APP", "B 1"]),
    ],
)
def test_a_deletion_needs_its_number(confirm: list[str], changed: list[str], missing: list[str]) -> None:
    decision = decide({"seen": [account("APP", "update"), account("B", "delete")], "confirm": confirm})
    assert [one["account"] for one in decision["applies"]] == changed
    assert decision["missing"] == missing
    for one in decision["applies"]:
        assert one["options"]["prune_confirm"] == ("B 1" if one["account"] == "B" else None)


def test_a_wrong_number_and_an_impossible_change_are_refused() -> None:
    with pytest.raises(InputError, match=r"'B 2'.*'B 1'"):
        decide({"seen": [account("B", "delete")], "confirm": ["B 2"]})
    impossible = {**account("A", "update"), "planned": {"failed": True, "msg": "storage is 'file' for good."}}
    with pytest.raises(InputError, match="A: storage is 'file' for good"):
        decide({"seen": [impossible], "confirm": ["A"]})
    assert report([impossible], [])["warnings"] == ["A: storage is 'file' for good."]


def test_a_run_fails_if_a_difference_is_left() -> None:
    seen = [account("APP", "update", extra=1)]
    assert report(seen, [], fail_on=["drifted"])["outcome"] == "failed"
    assert report(seen, ["APP"], fail_on=["drifted"])["outcome"] == "done"
    assert report(seen, ["APP"], fail_on=["extra"])["outcome"] == "failed"
    assert report([account("APP")], [], fail_on=["extra"])["outcome"] == "nothing_to_do"


def declared(*names: str, **answers: Any) -> Host:
    """A host whose directory /d has these entries, if any. The account has one stream too many."""
    found = {**account("APP", "delete")["found"], "as_declared": False}
    there = {"stat": {"exists": bool(names), "isdir": bool(names)}}
    return Host(stat=there, find={"files": [{"path": f"/d/{name}"} for name in names]}, account_diff=found, **answers)


@pytest.mark.parametrize(
    ("names", "accounts", "read", "named"),
    [
        (["APP.YML", "B.yaml"], ["APP", "B"], "/d/APP.YML", None),
        (["APP.json", "B.yml"], ["APP", "B"], "/d/APP.json", None),
        (["APP", "APP.yml"], ["APP"], "/d/APP.yml", Mentions("APP", "ignored /d/APP ", "/d/APP.yml")),
        (["APP.yml", "NEW.YML", "README.md"], ["APP"], "/d/APP.yml", Mentions(": NEW.YML.")),
        (["ORDERS.yml", "APP.yaml"], ["APP"], "/d", None),
    ],
)
def test_a_declaration_is_read_or_named(
    names: list[str], accounts: list[str], read: str, named: Mentions | None
) -> None:
    host, every = declared(*names), [{"name": name} for name in accounts]
    told = play("state", host, declared="/d", accounts=every, account="APP", against="backup")
    assert [one["path"] for one in host.asked("account_diff")] == [read]
    assert told["warnings"] == ([named] if named else [])


def test_an_account_does_not_get_the_declaration_of_another() -> None:
    told = play("state", declared("B.yml"), declared="/d", accounts=[{"name": "APP"}, {"name": "B"}], account="APP")
    assert (told["outcome"], told["sentence"]) == ("refused", Mentions("APP", "no declaration"))


def test_an_account_without_a_declaration_is_refused() -> None:
    told = play("state", declared(), declared="/d")
    assert told["outcome"] == "refused"
    assert told["sentence"] == Mentions("/d/APP.yml", "/d/APP", "state_declared")


def test_a_declaration_is_compared_with_a_backup() -> None:
    host = declared("APP")
    assert play("state", host, declared="/d", account="APP", against="backup")["plan"] == []
    assert [(one["path"], one["backup"]) for one in host.asked("account_diff")] == [("/d/APP", "/r/APP")]


def test_a_deletion_that_the_module_wants_confirmed_is_a_plan() -> None:
    refusal = failure("Confirm it.", error="prune_not_confirmed", **account("APP", "delete")["planned"])
    told = play("state", declared("APP.yml", account_apply=refusal), declared="/d", prune=True)
    assert [one["step"] for one in told["plan"]] == ["delete"]
    assert "APP 1" in told["next"][0]
