# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Hooks are checked before a runbook begins, and have their place in its course."""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.engine import needless_parts
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.hooks import (
    read_hooks,
    run_hooks,
    steps,
    task_files,
)

from unit.mentions import Mentions

GOOD = {"name": "mine", "at": "before_backup", "command": "true"}


def test_a_good_hook_gets_its_time_limit() -> None:
    assert read_hooks([GOOD]) == ([{**GOOD, "timeout": 60, "tasks": None}], "")
    assert read_hooks(None) == ([], "")


@pytest.mark.parametrize(
    ("wrong", "words"),
    [
        ([{**GOOD, "at": "before_bakup"}], Mentions("value of at must be one of: before_archive")),
        ([{"name": "mine", "at": "before_backup"}], Mentions("mine", "command", "tasks")),
        ([{**GOOD, "tasks": "mine.yml"}], Mentions("mine", "command", "tasks")),
        ([{**GOOD, "timeout": 0}], Mentions("mine", "timeout", "0")),
        ([{**GOOD, "when": "x"}], Mentions("when")),
        ("rm -rf", Mentions("jetstream_hooks")),
    ],
)
def test_a_wrong_hook_is_named(wrong: Any, words: Mentions) -> None:
    assert read_hooks(wrong)[1] == words


def test_task_files_run_before_the_commands_of_their_place() -> None:
    given = [{"name": "mine", "at": at, "tasks": "/t.yml"} for at in ("before_backup", "after_copy", "before_restore")]
    hooks = read_hooks([GOOD, *given])[0]
    files, wrong = task_files("backup", hooks, lambda _path: [{"name": "a task"}])
    assert (list(files), wrong) == (["before_backup/1", "after_copy/2"], "")
    course = ["before_backup/1", "before_backup", "act", "copy", "after_copy/2"]
    assert steps("backup", hooks, ["prune"], files) == course
    assert task_files("backup", hooks, lambda _path: [{"hosts": "all"}])[1] == Mentions("mine", "/t.yml")


def test_the_course_has_only_the_places_that_are_used() -> None:
    hooks = [{"at": place} for place in ("before_backup", "after_copy", "before_prune", "after_backup")]
    assert steps("backup", [], []) == ["act", "copy", "prune"]
    assert steps("backup", hooks, []) == ["before_backup", "act", "copy", "after_copy", "before_prune", "prune"]
    assert steps("backup", hooks, ["copy", "prune"]) == ["before_backup", "act"]
    assert steps("restore", hooks, []) == ["act"]
    assert needless_parts("backup", {"facts": {"places": ["s3://b"]}, "decision": {"keep": {}}}) == ["prune"]


def test_the_output_is_bounded_and_cannot_control_the_terminal() -> None:
    def run(**_given: Any) -> dict[str, Any]:
        return {"rc": 0, "stdout": "x" * 5000 + "\x1b[2J"}

    ((said, trouble),) = run_hooks(run, "before_backup", read_hooks([GOOD])[0], {}, {})
    assert (len(said), trouble) == (len("mine: ...") + 400, "")
    assert said.endswith("x\\x1b[2J")
