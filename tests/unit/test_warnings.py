# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Warnings are data: each has what its message names, and keeps that on its way into results and reports."""

from __future__ import annotations

import ast
import collections
import copy
import json
import re
from collections.abc import Iterator
from pathlib import Path

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.argspec import critical
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.masking import Secrets
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.result_file import bounded
from ansible_collections.natsops.jetstream.plugins.module_utils._base.notes import KINDS, NOTICES, Note, details, kinds
from ansible_collections.natsops.jetstream.plugins.module_utils._render.report import markdown
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.report import (
    add_warnings,
    make_report,
    module_warnings,
    now,
)

from tools.imports import PLUGINS

NOTE = Note("messages_redelivered", "Again.", cause="given_up", stream="S", consumer="c", sequences=(4, 9), messages=2)
#: A message that matches needs the field.
NEEDS = {
    "stream": r"""['"](stream|bucket|consumer) \{""",
    "consumer": r"""['"]consumer \{[^}]+\} > \{|: consumer \{""",
    "sequences": r"([Mm]essages|sequences) \{[^}]+\} to \{",
}


def notes_in(source: str) -> Iterator[tuple[ast.Call, str]]:
    """Each `Note(...)` with a literal code, and the source of its message, with that of the variables in it."""
    for function in ast.walk(ast.parse(source)):
        nodes = list(ast.walk(function)) if isinstance(function, (ast.FunctionDef, ast.AsyncFunctionDef)) else []
        assignments = sorted((one for one in nodes if isinstance(one, ast.Assign)), key=lambda one: one.lineno)
        for call in nodes:
            if isinstance(call, ast.Call) and len(call.args) == 2 and re.match(r"Note\('", ast.unparse(call)):
                values = {ast.unparse(one.targets[0]): one.value for one in assignments if one.lineno < call.lineno}
                names = {one.id for one in ast.walk(call.args[1]) if isinstance(one, ast.Name)} & values.keys()
                yield call, " ".join(map(ast.unparse, [call.args[1], *(values[name] for name in names)]))


def lacking(call: ast.Call, message: str) -> list[str]:
    given = {one.arg for one in call.keywords}
    return [name for name, pattern in NEEDS.items() if re.search(pattern, message) and not given & {name, None}]


@pytest.fixture(scope="module")
def calls() -> dict[str, tuple[ast.Call, str]]:
    sources = {path.relative_to(PLUGINS): path.read_text(encoding="utf-8") for path in PLUGINS.rglob("*.py")}
    return {
        f"{path}:{call.lineno}": (call, message)
        for path, source in sources.items()
        if "Note(" in source
        for call, message in notes_in(source)
    }


def test_missing_data_is_seen() -> None:
    source = 'def f():\n text = f"consumer {s} > {c}: messages {a} to {b}"\n return Note("resumed", text)'
    assert [lacking(*one) for one in notes_in(source)] == [list(NEEDS)]


def test_a_warning_has_the_data_that_its_message_names(calls: dict[str, tuple[ast.Call, str]]) -> None:
    assert {place: lacking(*one) for place, one in calls.items() if lacking(*one)} == {}


def test_different_warnings_of_one_code_have_causes(calls: dict[str, tuple[ast.Call, str]]) -> None:
    """Otherwise folding would hide one behind the other."""
    without = collections.defaultdict(list)
    for place, (call, _message) in calls.items():
        if not any(one.arg == "cause" for one in call.keywords):
            without[ast.unparse(call.args[0])].append(place)
    assert {code: places for code, places in without.items() if len(places) > 1} == {}


def test_every_module_documents_the_result() -> None:
    modules = PLUGINS.glob("modules/jetstream_*.py")
    assert [one.stem for one in modules if "\nwarning_details:\n" not in one.read_text(encoding="utf-8")] == []


def test_notices_never_count_as_errors() -> None:
    notices = [Note(code, "Look.") for code in NOTICES]
    assert not set(NOTICES) & set(KINDS)
    assert kinds(notices) == []
    assert critical({"critical_warnings": ["all"], "accept_warnings": []}).among([*notices, NOTE]) == [NOTE]


def test_copies_keep_the_data() -> None:
    assert copy.deepcopy(NOTE).to_result() == NOTE.to_result()
    assert NOTE.reworded("New.", account="APP").to_result() == {**NOTE.to_result(), "account": "APP", "msg": "New."}


def test_a_result_file_takes_many_warnings_and_leaves_their_count(tmp_path: Path) -> None:
    many = details(Note("new_messages", "The same text.", stream=f"S{number}") for number in range(10_000))
    values, _warning = bounded({"warning_details": many}, str(tmp_path / "result"), Secrets({}, ()))
    assert len(json.dumps(values)) < 1000
    assert values["omitted"]["warning_details"]["statuses"] == {"new_messages": 10_000}


def test_a_report_has_the_data_with_the_account() -> None:
    heard = module_warnings({"warning_details": details([NOTE])}, "APP")
    report = make_report({"verb": "restore", "started_at": now(), "warnings": json.loads(json.dumps([*heard, ""]))})
    add_warnings(report, ["Late."], first=True)
    assert report["warnings"] == ["Late.", "APP: Again."]
    assert report["warning_details"][1] == {**NOTE.to_result(), "account": "APP", "msg": "APP: Again."}


def test_the_page_of_a_report_has_the_folded_warnings() -> None:
    many = [Note("new_messages", f"Warning number {number}", stream=f"S{number}") for number in range(9)]
    report = make_report({"verb": "restore", "started_at": now(), "warnings": details(many)})
    assert len(report["warnings"]) == 2
    assert all(one in markdown(report) for one in many)
