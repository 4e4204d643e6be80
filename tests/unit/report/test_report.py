# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Reports: one shape, the worst first, bounded output; and the variables that runbooks are given."""

from __future__ import annotations

import json
from typing import Any

import jsonschema
import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError, one_of
from ansible_collections.natsops.jetstream.plugins.module_utils._base.connection_options import CONNECTION
from ansible_collections.natsops.jetstream.plugins.module_utils._render import metrics
from ansible_collections.natsops.jetstream.plugins.module_utils._render.report import OUTCOMES, markdown
from ansible_collections.natsops.jetstream.plugins.module_utils._render.terminal import MOST_ROWS, terminal
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.report import (
    ReportError,
    make_report,
    sentence_of,
)
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared.variables import (
    check_accounts,
    check_connection,
    connection_of,
)

from tools import checkout
from tools.tables import printed_rows

SCHEMA = json.loads((checkout.ROOT / "docs" / "report.schema.json").read_text(encoding="utf-8"))
BASE = {"verb": "backup", "started_at": "2026-11-22T10:15:00Z"}
FULL: dict[str, Any] = {
    **BASE,
    "changed": True,
    "plan": [{"step": "back up", "object": "APP", "reason": "it is asked for", "effect": "a new set"}],
    "results": [
        {"step": "back up", "object": "APP > A", "status": "transferred", "seconds": 1.5},
        {"step": "back up", "object": "APP > B", "status": "failed", "detail": "no server | answers"},
    ],
    "lost": [{"account": "APP", "stream": "B", "messages": 3, "since": "2026-11-22T09:00:00Z", "reason": "R1"}],
    "evidence": ["3 of 3 servers answer."],
    "warnings": ["B is old.", "B is old."],
    "next": ["ansible-playbook natsops.jetstream.assess"],
    "streams": [{"stream": "A", "age": 3, "consumers": ["x"]}],
}


def made(**more: Any) -> dict[str, Any]:
    return make_report({**FULL, **more}, finished_at="2026-11-22T10:16:40Z")


@pytest.mark.parametrize("parts", [BASE, FULL, {**FULL, "failure": "No."}, {**BASE, "outcome": "planned"}])
def test_every_report_keeps_to_the_schema(parts: dict[str, Any]) -> None:
    jsonschema.validate(json.loads(json.dumps(make_report(parts))), SCHEMA)


def test_schema_and_code_agree() -> None:
    required = {name for one in (SCHEMA, *SCHEMA["anyOf"]) for name in one["required"]}
    assert "warning_details" not in required, "reports of earlier releases lack it"
    assert set(SCHEMA["properties"]) == {*required, "warning_details"} == set(make_report(BASE))
    assert tuple(SCHEMA["properties"]["outcome"]["enum"]) == OUTCOMES


@pytest.mark.parametrize(
    ("more", "outcome"),
    [
        ({"changed": False}, "nothing_to_do"),
        ({}, "done"),
        ({"check_mode": True}, "planned"),
        ({"check_mode": True, "changed": False}, "nothing_to_do"),
        ({"failure": "No."}, "refused"),
        ({"failure": "No.", "acted": True}, "failed"),
        ({"outcome": "planned"}, "planned"),
    ],
)
def test_outcome_follows_from_what_happened(more: dict[str, Any], outcome: str) -> None:
    report = made(**more)
    assert report["outcome"] == outcome
    assert report["duration"] == 100
    assert report["warnings"] == ["B is old."]
    assert report["sentence"] == more.get("failure", outcome.replace("_", " "))


@pytest.mark.parametrize(
    ("parts", "words"),
    [
        ({"verb": "x"}, "requires started_at"),
        ({**BASE, "colour": 1}, "no field colour"),
        ({**BASE, "plan": [{"step": "x"}]}, "must have step, object"),
        ({**BASE, "plan": [{"step": "x", "object": "y", "why": "z"}]}, "no field why"),
        ({**BASE, "outcome": "fine"}, "must be one of"),
        ({**BASE, "started_at": "today"}, "timestamps.*'today'"),
    ],
)
def test_what_is_no_report_is_refused(parts: dict[str, Any], words: str) -> None:
    with pytest.raises(ReportError, match=words):
        make_report(parts)


def test_terminal_has_the_worst_first_and_the_sentence_last() -> None:
    lines = terminal(made(sentence="Two of three."), "/r/backup.md")
    assert lines == [
        "Lost data:",
        "  STATUS  OBJECT   MESSAGES  SINCE                    REASON",
        "  LOST    APP > B         3  2026-11-22 09:00:00 UTC  R1",
        "",
        "Results:",
        "  STEP     OBJECT   STATUS        TIME  DETAIL",
        "  back up  APP > B  FAILED              no server | answers",
        "  back up  APP > A  transferred  1.5 s",
        "",
        "warning: B is old.",
        "next: ansible-playbook natsops.jetstream.assess",
        "report: /r/backup.md",
        "backup: done. Two of three.",
    ]


def test_terminal_never_has_more_lines_than_fit() -> None:
    many = [{"step": "back up", "object": f"S{number}", "status": "failed"} for number in range(60)]
    lines = terminal(made(results=many, failure="It failed.", acted=True), "/r/backup.md")
    assert len(printed_rows(lines, "Results")) == MOST_ROWS
    assert len(lines) == MOST_ROWS + 12
    assert lines[-6] == "  ... and 40 more rows in the report (failed: 40)"
    assert lines[-1] == "backup: failed. It failed."


@pytest.mark.parametrize("names", [1, 30, 3000])
def test_no_remedy_is_cut_off(names: int) -> None:
    said = f"These are lost: {', '.join(f'STREAM_{number}' for number in range(names))}. Start n3 with its disk."
    finding = {"step": "member_dead", "object": "-", "status": "critical", "detail": said}
    lines = terminal(made(results=[finding], warnings=[said], sentence=said, lost=[], next=[]))
    (row,) = printed_rows(lines, "Findings")
    lines = [" ".join(row.values()), *lines[-2:]]
    assert [line.partition(" These are lost: STREAM_0")[0] for line in lines] == [
        "CRITICAL member_dead",
        "warning:",
        "backup: done.",
    ]
    assert all(line.endswith(". Start n3 with its disk.") and len(line) < 800 for line in lines)


def test_commands_that_do_not_fit_are_counted() -> None:
    assert "next: ... and 2 more in the report" in terminal(made(next=list("abcdefghijklmn")))


@pytest.mark.parametrize(("account", "times"), [("$G", 1), ("APP", 0), ("$GOLD", 0)])
def test_the_global_account_is_explained_once(account: str, times: int) -> None:
    report = made(results=[{"step": "back up", "object": f"{account} > {name}", "status": "done"} for name in "AB"])
    for output in ("\n".join(terminal(report)), markdown(report)):
        assert output.count("$G is the account") == times


def test_markdown_shows_everything_once() -> None:
    page = markdown(made(check_mode=True))
    assert page.startswith("# backup: planned (check mode")
    assert "| APP | B | 2026-11-22T09:00:00Z | 3 | R1 |" in page
    assert "no server \\| answers" in page
    assert page.count("B is old.") == 1
    assert "| stream | age |\n|---|---:|\n| A | 3 |" in page
    assert "```sh\nansible-playbook natsops.jetstream.assess\n```" in page


@pytest.mark.parametrize(
    ("result", "sentence"),
    [
        ({"msg": "There is no room."}, "There is no room."),
        ({"results": [{"failed": False}, {"failed": True, "msg": "No."}], "msg": "One or more items failed"}, "No."),
        ({"results": [{"failed": True, "msg": "A"}, {"failed": True, "msg": "B"}]}, "A (and 1 more)"),
        ({"argument_errors": ["x is no int"], "msg": "Validation of arguments failed:\nx"}, "x is no int."),
        (
            {"msg": "Task failed: Error while resolving value: The filter plugin 'natsops.jetstream.x' failed: No y."},
            "No y.",
        ),
        ({"msg": "No y.\n\nThe error appears to be in '/x/main.yml': line 3"}, "No y."),
        ({}, "The task failed without a message."),
    ],
)
def test_sentence_of_a_failed_task(result: dict[str, Any], sentence: str) -> None:
    assert sentence_of(result) == sentence


@pytest.mark.parametrize(
    ("accounts", "words"),
    [
        ("APP", "must be a list"),
        ([{"user": "x"}], r"accounts\[0\] has no name"),
        ([{"name": "A"}, {"name": "A"}], "listed twice"),
        ([{"name": "A", "pasword": "x"}], "pasword.*servers, context"),
    ],
)
def test_wrong_accounts_are_refused(accounts: Any, words: str) -> None:
    with pytest.raises(InputError, match=words):
        check_accounts(accounts, "accounts")


def test_account_gets_its_own_options_over_the_shared_ones() -> None:
    accounts = check_accounts([{"name": "A", "user": "a"}, {"name": "B", "servers": ["x"]}], "accounts")
    assert connection_of(accounts, "A", {"servers": ["y"]}) == {"servers": ["y"], "user": "a"}
    assert connection_of(accounts, "B", {"servers": ["y"]}) == {"servers": ["x"]}
    system = {"servers": ["y"], "ca_cert": "ca.pem", "user": "sys", "password": "p", "context": "sys", "nkey_seed": "s"}
    assert connection_of(accounts, "B", system) == {"servers": ["x"], "ca_cert": "ca.pem"}
    with pytest.raises(InputError, match=r"Account C .*A, B"):
        connection_of(accounts, "C", {})
    with pytest.raises(InputError, match=r"system.* port\b"):
        check_connection({"port": 1}, "system")


def test_connection_options_are_those_of_the_modules() -> None:
    from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.argspec import CONNECTION as MODULES

    assert tuple(MODULES.argument_spec) == CONNECTION


def test_choices_are_named() -> None:
    assert one_of("n1", ["n1", "n2"], "server") == "n1"
    with pytest.raises(InputError, match=r"server is 'n3'; it must be one of: n1, n22\. Did you mean n1"):
        one_of("n3", ["n1", "n22"], "server")


def test_a_refusal_shows_its_plan_and_its_facts_on_the_terminal() -> None:
    parts = {"verb": "restore", "started_at": "2026-11-22T10:00:00Z", "failure": "No.", "evidence": ["It is full."]}
    steps = {
        "plan": [{"step": "create", "object": "A"}],
        "results": [{"step": "look", "object": "A", "status": "warning", "detail": "old"}],
    }
    assert terminal(make_report({**parts, **steps})) == [
        "Findings:",
        "  SEVERITY  CODE  OBJECT  DETAIL",
        "  warning   look  A       old",
        "",
        "Plan:",
        "  STEP    OBJECT",
        "  create  A",
        "",
        "fact: It is full.",
        "restore: refused. No.",
    ]


def test_metrics_of_a_failed_run_keep_the_last_success_and_other_runbooks() -> None:
    def run(earlier: str, verb: str, outcome: str, second: int) -> str:
        ended = {"verb": verb, "outcome": outcome, "duration": 1.0, "finished_at": f"1970-01-01T00:00:{second}Z"}
        return metrics.merged(earlier, list(metrics.of_run(ended, "/r")))

    lines = run(run(run("", "verify", "done", 10), "backup", "done", 20), "backup", "failed", 30).splitlines()
    assert [line.removeprefix("natsops_runbook_last_") for line in lines if "success" in line and line[0] != "#"] == [
        'run_success{place="/r",runbook="backup"} 0.0',
        'run_success{place="/r",runbook="verify"} 1.0',
        'success_timestamp_seconds{place="/r",runbook="backup"} 20.0',
        'success_timestamp_seconds{place="/r",runbook="verify"} 10.0',
    ]
    with pytest.raises(ValueError, match="metric node_load1"):
        run("node_load1 1\n", "backup", "done", 40)


@pytest.mark.parametrize(("behind", "success"), [(5.0, [95.0]), (None, [])])
def test_an_archive_has_no_success_while_it_lacks_a_stream(behind: float | None, success: list[float]) -> None:
    streams = [
        {"stream": name, "behind": one, "behind_messages": 0, "fallbacks": 0}
        for name, one in (("A", 2.0), ("B", behind))
    ]
    samples = metrics.of_archive("/r", "APP", streams, 100.0)
    assert [one.value for one in samples if one.name == "backup_last_success_timestamp_seconds"] == success
