# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs a runbook without ansible-playbook, which takes seconds to start.

The plan, the role's defaults and tasks, and the report all come from the collection under test.
"""

from __future__ import annotations

import functools
import importlib
import itertools
import json
import uuid
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

import jinja2
import jinja2.meta
import yaml
from ansible.plugins.filter.core import FilterModule
from ansible.plugins.test.core import TestModule

from .planted import PLUGINS
from .processes import Result

RunModule = Callable[[str, dict[str, Any]], Result]
_COLLECTION = "natsops.jetstream."
_OMIT = "__omit__"
_KEYWORDS = {
    "name",
    "register",
    "loop",
    "loop_control",
    "vars",
    "module_defaults",
    "when",
    "failed_when",
    "changed_when",
    "diff",
}
_GROUP = f"group/{_COLLECTION}jetstream"


def _plugin(name: str) -> Any:
    return importlib.import_module(f"{PLUGINS}.{name}")


@functools.cache
def role_file(role: str, name: str) -> Any:
    root = Path(_plugin("filter.runbooks").__file__).parents[2]
    return yaml.safe_load((root / "roles" / role / f"{name}.yml").read_text(encoding="utf-8"))


@functools.cache
def _jinja() -> jinja2.Environment:
    jinja = jinja2.Environment(undefined=jinja2.ChainableUndefined)
    own = {_COLLECTION + name: one for name, one in _plugin("filter.runbooks").FilterModule().filters().items()}
    jinja.filters = {**FilterModule().filters(), **jinja.filters, **own, "product": itertools.product, "zip": zip}
    jinja.tests = {**TestModule().tests(), **jinja.tests}
    return jinja


@functools.cache
def _compiled(text: str) -> tuple[Callable[..., Any], set[str]]:
    """A function that renders a template, and the variables that it reads. A lone expression keeps its type."""
    jinja = _jinja()
    lone = text.rfind("{{") == 0 and text.endswith("}}")
    render = jinja.compile_expression(text[2:-2], undefined_to_none=False) if lone else jinja.from_string(text).render
    return render, jinja2.meta.find_undeclared_variables(jinja.parse(text))


def _render(value: Any, templates: dict[str, Any], facts: dict[str, Any]) -> Any:
    """As in Ansible, the variables in `templates` are rendered when they are read, and `facts` never."""
    if isinstance(value, dict):
        rendered = {name: _render(one, templates, facts) for name, one in value.items()}
        return {name: one for name, one in rendered.items() if one != _OMIT}
    if isinstance(value, list):
        return [_render(one, templates, facts) for one in value]
    if not isinstance(value, str) or "{{" not in value:
        return value
    render, names = _compiled(value.strip())
    lazy = {name: _render(templates[name], templates, facts) for name in names & templates.keys() - facts.keys()}
    found = render(**lazy, **facts)
    return list(found) if hasattr(found, "__next__") else found


def _tasks(role: str, name: str) -> Iterator[dict[str, Any]]:
    """The tasks of a file, with those that it imports from another role."""
    for task in role_file(role, f"tasks/{name}"):
        if imported := task.get("ansible.builtin.import_role"):
            for one in _tasks(imported["name"].removeprefix(_COLLECTION), imported["tasks_from"]):
                yield {**one, "vars": {**task.get("vars", {}), **one.get("vars", {})}}
        else:
            yield task


def _run_task(task: dict[str, Any], facts: dict[str, Any], run_module: RunModule) -> Result:
    (module,) = task.keys() - _KEYWORDS
    templates, when = task.get("vars", {}), task.get("when", [])
    conditions = when if isinstance(when, list) else [when]

    def once(item: dict[str, Any]) -> Result:
        known = {**facts, **item}
        if not all(_render(f"{{{{ {one} }}}}", templates, known) for one in conditions):
            return {"skipped": True, **item}
        defaults = _render(task.get("module_defaults", {}), templates, known)
        options = {**defaults.get(_GROUP, {}), **defaults.get(module, {}), **_render(task[module], templates, known)}
        result = run_module(module.removeprefix(_COLLECTION), options)
        return {**result, **item, "failed": task.get("failed_when", result.get("failed", False))}

    if "loop" not in task:
        return once({})
    return {
        "results": [once({task["loop_control"]["loop_var"]: one}) for one in _render(task["loop"], templates, facts)]
    }


def run(
    role: str, inventory: dict[str, Any], run_module: RunModule, *, check_mode: bool = False, saves: bool = False
) -> Result:
    """Run the steps of the role `common`. Returns the report. `saves`: write it, and the files that later runs read."""
    engine, action, hooks, report = (
        _plugin(f"plugin_utils.runbooks.{name}") for name in ("engine", "action", "hooks", "report")
    )

    def ask(
        module: str, options: Any, login: Result | None = None, *, check: bool = False, real: bool = False
    ) -> Result:
        if isinstance(options, list):
            return {"results": [ask(module, one.options, one.login, check=check) for one in options]}
        if module == "runbook_act":
            shared = {"check_mode": check_mode, "all_accounts": options.get("all_accounts", []), "credentials_dir": ""}
            planned = {**plan["facts"], "decision": plan["decision"]}
            return {"done": engine.run_part(options["part"], own | shared, ask, planned, options.get("earlier", ()))}
        given = {name: value for name, value in options.items() if value is not None}
        if (
            login is None
            and not module.startswith("ansible.")
            and not (_COLLECTION + module).startswith(action._OFFLINE)
        ):
            login = _render(main.get("module_defaults", {}), {}, facts).get(_GROUP)
        return run_module(
            str(module), {**(login or {}), **given, "_ansible_check_mode": (check or check_mode) and not real}
        )

    defaults, main = role_file(role, "defaults/main"), role_file(role, "tasks/main")[0]
    options = role_file(role, "meta/argument_specs")["argument_specs"]["main"]["options"]
    facts = {**inventory, "omit": _OMIT, "inventory_hostname": "localhost", "ansible_check_mode": check_mode}
    facts = {**_render(defaults, defaults, facts), **facts}
    own = action.own_variables(role, {name: facts[name] for name in options if name in facts}, options)
    own.update(verb=role, kubernetes={}, run=uuid.uuid4().hex)
    plan = engine.plan(role, own, ask, check_mode=check_mode)
    steps = hooks.steps(role, [], engine.needless_parts(role, plan)) if plan["act"] else []
    facts["__common_plan"] = {**plan, "steps": steps, "paths": own, "seconds": own}
    facts["common_accounts"] = facts.get(f"{role}_accounts") or []
    failure = ""
    for task in (task for step in steps for task in _tasks(role, step)):
        result = facts[task.get("register", "_")] = _run_task(task, facts, ask)
        if result.get("failed"):
            failure = result["msg"]
            break
    done = _render(main["vars"]["common_done"], {}, facts) if steps else {}
    known = {**plan, "done": done, "failure": failure, "started_at": report.now(), "check_mode": check_mode}
    found = engine.finish(role, own, ask, known)[0]
    if saves and not check_mode:
        stamp = found["finished_at"].replace("-", "").replace(":", "")
        files = engine.files_to_keep(role, plan["facts"], plan["decision"])
        run_module("runbook_write", {"files": {**files, f"{own['reports']}/{role}-{stamp}.json": json.dumps(found)}})
    return found
