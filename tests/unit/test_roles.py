# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What holds for every role: its options are described once, its playbook is short, its runbook is there."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

import pytest
import yaml
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks import hooks
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared import restoring

from tools import checkout, role_readmes

ROOT = checkout.ROOT
ROLES = sorted(path for path in (ROOT / "roles").iterdir() if path.is_dir())
#: No runbooks: what all share, what puts them into a controller or on a host, and what sends messages.
SHARED, CONTROLLER, HOST, NOTIFY = "common", "controller_content", "backup_host", "notify"
VERBS = [path for path in ROLES if path.name not in (SHARED, CONTROLLER, HOST, NOTIFY)]
PLAYBOOKS = sorted((ROOT / "playbooks").glob("*.yml"))
SCENARIOS = sorted(path.parent for path in (ROOT / "extensions" / "molecule").glob("*/molecule.yml"))

each_role = pytest.mark.parametrize("role", ROLES, ids=lambda path: path.name)
each_verb = pytest.mark.parametrize("role", VERBS, ids=lambda path: path.name)


def load(path: Path) -> Any:
    return yaml.safe_load(path.read_text(encoding="utf-8"))


def task_files(role: Path) -> list[Path]:
    return sorted((role / "tasks").glob("*.yml"))


def tasks_in(content: Any) -> list[dict[str, Any]]:
    """All tasks of a list, those in blocks included."""
    found = []
    for task in content or ():
        found.append(task)
        for part in ("block", "rescue", "always"):
            found += tasks_in(task.get(part))
    return found


@each_role
def test_defaults_are_those_of_the_specification(role: Path) -> None:
    specs = load(role / "meta" / "argument_specs.yml")["argument_specs"]
    options = {name: option for spec in specs.values() for name, option in (spec.get("options") or {}).items()}
    described = {name: option["default"] for name, option in options.items() if "default" in option}
    defaults = load(role / "defaults" / "main.yml") or {}
    # These are no options: they make the shared variables from the credentials of a controller.
    shared = ("jetstream_", "common_credential_") if role.name == SHARED else ()
    assert {name: value for name, value in defaults.items() if not name.startswith(shared)} == described
    for name, option in options.items():
        assert option.get("description"), name
        passed_on = name.removeprefix(f"{role.name}_") in restoring.without_default(role.name)
        assert ("default" in option) + bool(option.get("required")) + passed_on == 1, name


@each_role
def test_readme_is_made_from_the_specification(role: Path) -> None:
    text = (role / "README.md").read_text(encoding="utf-8")
    assert text == role_readmes.readme(role), "run `make generate`"


@each_verb
def test_readme_has_every_step_that_a_plan_can_take(role: Path) -> None:
    assert list(role_readmes.PARTS.get(role.name, ["act"])) == hooks.steps(role.name, [], ())
    listed = (role / "README.md").read_text(encoding="utf-8").partition("\n## Steps\n")[2].partition("\n## ")[0]
    for path in task_files(role):
        for task in tasks_in(load(path)):
            if not any(re.search(r"\.(import_|include_|set_fact)", key) for key in task):
                assert f". {task['name']}" in listed, path.name


@each_role
def test_of_a_loop_only_its_results_are_handed_on(role: Path) -> None:
    """A loop over nothing has a key that ansible-core 2.21 warns of, whoever copies the whole."""
    tasks = [task for path in task_files(role) for task in tasks_in(load(path))]
    loops = {task["register"] for task in tasks if "register" in task and "loop" in task}
    text = "\n".join(path.read_text(encoding="utf-8") for path in task_files(role))
    for name in loops:
        whole = re.findall(rf"^.*\b{name}\b(?!\.|:).*$", text, re.MULTILINE)
        assert [line.strip() for line in whole if f"register: {name}" not in line] == []


@each_role
def test_every_variable_carries_the_name_of_the_role(role: Path) -> None:
    specs = load(role / "meta" / "argument_specs.yml")["argument_specs"]
    names = {name for spec in specs.values() for name in (spec.get("options") or {})}
    assert all(name.startswith(f"{role.name}_") for name in names)
    text = "\n".join(path.read_text(encoding="utf-8") for path in task_files(role))
    set_here = set(re.findall(r"^\s+register: (\w+)", text, re.MULTILINE))
    for path in task_files(role):
        for task in tasks_in(load(path)):
            set_here |= set(task.get("ansible.builtin.set_fact") or {}) - {"cacheable"}
    # In the job of a controller, the shared role sets options of the runbook.
    set_here -= {"{{ common_name }}", "{{ common_verb }}_identity_file"}
    assert all(name.startswith((f"__{role.name}_", f"__{SHARED}_")) for name in set_here), set_here
    used = set(re.findall(rf"(?<!_)\b{role.name}_\w+", text))
    inner = {name for path in task_files(role) for task in tasks_in(load(path)) for name in task.get("vars") or {}}
    inner |= {
        (task.get("loop_control") or {}).get("loop_var", "") for p in task_files(role) for task in tasks_in(load(p))
    }
    assert used <= names | inner, f"not described: {sorted(used - names - inner)}"


@each_role
def test_no_message_depends_on_the_display_of_ok_tasks(role: Path) -> None:
    """The manual recommends display_ok_hosts=false, which hides the message of a debug task."""
    assert not any("ansible.builtin.debug" in task for path in task_files(role) for task in tasks_in(load(path)))


@each_role
def test_nothing_waits_for_a_key(role: Path) -> None:
    for path in task_files(role):
        for task in tasks_in(load(path)):
            assert "ansible.builtin.pause" not in task
            assert not task.get("ignore_errors"), f"{path.name}: {task.get('name')}"


@each_verb
def test_every_runbook_has_the_same_course(role: Path) -> None:
    """The plan, the report and what happens after a failure are written once. A role has only the tasks of its own."""
    (whole,) = load(role / "tasks" / "main.yml")
    called = {"name": f"natsops.jetstream.{SHARED}", "tasks_from": "runbook", "rolespec_validate": False}
    assert whole["ansible.builtin.import_role"] == called
    assert whole["vars"]["common_verb"] == role.name
    # These only look.
    assert (role / "tasks" / "act.yml").is_file() == (role.name not in ("assess", "history", "site_status"))


@each_verb
def test_role_has_a_playbook_and_a_runbook(role: Path) -> None:
    _inventory, play = load(ROOT / "playbooks" / f"{role.name}.yml")
    # Validated by the role itself: what Ansible does before a role begins ends without a report.
    called = [task["ansible.builtin.import_role"] for task in play["tasks"]]
    assert called == [{"name": f"natsops.jetstream.{role.name}", "rolespec_validate": False}]
    assert f"natsops.jetstream.{role.name}" in guide_of(role)


def guide_of(role):
    return (ROOT / role_readmes.guide(role.name).partition("#")[0]).read_text(encoding="utf-8")


@each_verb
def test_runbook_names_every_option(role: Path) -> None:
    """Or it links to the role's README, which is made from the options."""
    page = guide_of(role)
    options = load(role / "meta" / "argument_specs.yml")["argument_specs"]["main"]["options"]
    link = f"roles/{role.name}/README.md"
    table = (ROOT / link).read_text(encoding="utf-8") if f"{link})" in page else page
    assert [name for name in options if f"`{name}`" not in table] == []
    named = set(re.findall(rf"`({role.name}_\w+)", page))
    assert named <= set(options)


def test_every_playbook_is_of_a_role() -> None:
    assert {path.stem for path in PLAYBOOKS} <= {role.name for role in VERBS} | {
        CONTROLLER,
        HOST,
        NOTIFY,
        "report",
        "workflow_failed",
        "account_backup",
        "account_restore",
    }


def looks(scenario: Path) -> list[dict[str, Any]]:
    """What a scenario says each time that it has assess run, in the order of the run."""
    shared = (load(scenario / "molecule.yml") or {}).get("provisioner", {}).get("playbooks", {})
    steps = [scenario / shared.get(name, f"{name}.yml") for name in ("prepare", "converge", "verify")]
    tasks = [task for step in steps for play in load(step) for task in tasks_in(play["tasks"])]
    return [
        task.get("vars") or {}
        for task in tasks
        if str(task.get("ansible.builtin.include_tasks")).endswith("/shared/tasks/assess.yml")
    ]


@pytest.mark.parametrize("scenario", [one for one in SCENARIOS if one.name != HOST], ids=lambda path: path.name)
def test_every_scenario_assesses_the_fault_a_wrong_repair_and_the_full_one(scenario: Path) -> None:
    said = looks(scenario)
    assert [bool(one.get("wrong")) for one in said][-3:] == [True, True, False]
    assert said[-1]["messages"], "a plain client must count every message in the end"


@each_verb
def test_tasks_convert_numbers_and_flags_before_they_use_them(role: Path) -> None:
    """`-e name=60` gives a text. A module converts an option, but an expression does not."""
    options = load(role / "meta" / "argument_specs.yml")["argument_specs"]["main"]["options"]
    text = "".join(path.read_text(encoding="utf-8") for path in task_files(role))
    for name, option in options.items():
        if option.get("type") in ("bool", "int", "float"):
            for line in re.findall(rf".*\b{name}\b.*", text):
                assert f': "{{{{ {name} }}}}"' in line or f"{name} | {option['type']}" in line, line
