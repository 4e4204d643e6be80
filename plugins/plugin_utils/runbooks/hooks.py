# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Hooks: commands and task files of the user that run before and after the parts of a runbook."""

from __future__ import annotations

import contextlib
import os
import re
import typing as t

from ansible.errors import AnsibleError
from ansible.module_utils.common.arg_spec import ArgumentSpecValidator
from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import shown, without_secrets

from . import engine
from .report import Json, plain, sentence_of
from .shared.commands import TIMED_OUT, unattended
from .shared.facts import BaseFacts
from .shared.variables import BaseVariables

NAME = "jetstream_hooks"
#: Parts of a runbook with hooks of their own. Each has its tasks in a file of this name; the main one is in act.yml.
_PARTS = {"backup": ("copy", "prune")}
_PLACES = [f"{when}_{name}" for name in (*engine.VERBS, *_PARTS["backup"]) for when in ("before", "after")]
_FIELDS: Json = {
    "name": {"type": "str", "required": True},
    "at": {"type": "str", "required": True, "choices": _PLACES},
    "command": {"type": "str"},
    "tasks": {"type": "path"},
    "timeout": {"type": "int", "default": 60},
}
_SPEC: Json = {NAME: {"type": "list", "elements": "dict", "options": _FIELDS}}
# The end of a hook's output says why it failed.
_LONGEST = 400


class Hook(t.TypedDict):
    """An entry of jetstream_hooks. It has either a `command` or `tasks`."""

    name: str
    at: str
    command: str | None
    tasks: str | None
    timeout: int


def read_hooks(given: t.Any) -> tuple[list[Hook], str]:
    """The hooks with their defaults, and what is wrong with them; empty if nothing is."""
    found = ArgumentSpecValidator(_SPEC).validate({NAME: plain(given or [])})
    hooks: list[Hook] = list(found.validated_parameters[NAME] or ())
    errors = [f"{error.rstrip('.')}." for error in found.error_messages]
    if not errors:
        errors = [
            f"{NAME}: hook {one['name']} has a timeout of {one['timeout']}. Use 1 second or more."
            for one in hooks
            if one["timeout"] < 1
        ]
        errors += [
            f"{NAME}: hook {one['name']} must have either command or tasks, but not both."
            for one in hooks
            if bool(one["command"]) == bool(one["tasks"])
        ]
    return hooks, " ".join(errors)


def points_of(verb: str) -> list[str]:
    """The values of `at` that belong to a runbook."""
    return [f"{when}_{name}" for name in (verb, *_PARTS.get(verb, ())) for when in ("before", "after")]


def task_files(verb: str, hooks: t.Iterable[Hook], load: t.Callable[[str], t.Any]) -> tuple[dict[str, Json], str]:
    """The runbook's hooks with task files, by the names of their steps, and what is wrong with the files.

    Ansible would notice a wrong file only in the middle of the runbook. `load` parses a file.
    """
    found, wrong = {}, []
    for index, one in enumerate(hooks):
        if not one["tasks"] or one["at"] not in points_of(verb):
            continue
        # Ansible would look for a relative path in this collection.
        path = os.path.abspath(one["tasks"])
        try:
            tasks = load(path)
        except (AnsibleError, OSError):
            tasks = None
        if not isinstance(tasks, list) or not all(isinstance(task, dict) and "hosts" not in task for task in tasks):
            wrong.append(f"{NAME}: cannot load hook {one['name']}: {path} is missing or is not a YAML list of tasks.")
            continue
        found[f"{one['at']}/{index}"] = {"name": one["name"], "at": one["at"], "tasks": path, "timeout": one["timeout"]}
    return found, " ".join(wrong)


def words_in_task_files(hooks: t.Iterable[Hook], load: t.Callable[[str], t.Any]) -> set[str]:
    """The words in the task files of all runbooks, among them the variables that they use."""
    found: set[str] = set()
    for path in (one["tasks"] for one in hooks if one["tasks"]):
        with contextlib.suppress(AnsibleError, OSError):  # its own runbook reports that
            found.update(re.findall(r"\w+", str(load(os.path.abspath(path)))))
    return found


def steps(verb: str, hooks: t.Iterable[Hook], needless: t.Container[str], files: t.Collection[str] = ()) -> list[str]:
    """The parts of a runbook in their order. Between them: the steps of `files`, and the places with commands."""
    points = {one["at"] for one in hooks if not one.get("tasks")}
    found = [f"before_{verb}", "act"]
    for part in _PARTS.get(verb, ()):
        if part not in needless:
            found += [f"before_{part}", part, f"after_{part}"]
    chosen = []
    for one in found:
        chosen += [step for step in files if step.startswith(f"{one}/")]
        chosen += [one] if one not in _PLACES or one in points else []
    return chosen


def environment(verb: str, facts: BaseFacts, own: BaseVariables) -> dict[str, str]:
    """What a hook learns of the run."""
    return {
        "NATSOPS_RUNBOOK": verb,
        "NATSOPS_REPOSITORY": str(own.get("repository") or ""),
        "NATSOPS_ACCOUNTS": ",".join(map(str, facts.get("accounts") or ())),
    }


class Runner(t.Protocol):
    """Runs ansible.builtin.command on the host."""

    def __call__(self, *, options: Json, task_vars: t.Any) -> Json:
        """Return its result."""


def run_hooks(
    run: Runner, at: str, hooks: t.Iterable[Hook], known: t.Mapping[str, str], task_vars: t.Any
) -> t.Iterator[tuple[str, str]]:
    """Run the commands of a place. Yields for each the end of its output, and why it failed; empty if it did not."""
    for hook in hooks:
        if hook["at"] != at or not hook["command"]:
            continue
        argv = unattended(["/bin/sh", "-c", hook["command"]], hook["timeout"], {**known, "NATSOPS_HOOK": at})
        done = run(options={"argv": argv, "expand_argument_vars": False}, task_vars=task_vars)
        output = _end_of(done.get("stderr") or done.get("stdout"))
        name = f"Hook {hook['name']} ({at})"
        if not done.get("failed") and not done.get("rc"):
            yield f"{hook['name']}: {_end_of(done.get('stdout')) or 'done'}", ""
        elif done.get("rc") in TIMED_OUT:
            yield output, f"{name} timed out after {hook['timeout']} s."
        elif done.get("error"):
            yield output, f"{name} could not be started: {sentence_of(done)}"
        else:
            yield output, f"{name} failed with exit code {done['rc']}{f': {output}' if output else '.'}"


def _end_of(output: t.Any) -> str:
    text = shown(without_secrets(str(output or "").strip()))
    return text if len(text) <= _LONGEST else f"...{text[-_LONGEST:]}"
