# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""mypy holds the runbooks against their types. These tests hold the types against the modules and the roles."""

from __future__ import annotations

import ast
import functools
import importlib
import re
import subprocess
import sys
import typing as t
from pathlib import Path

import pytest
import yaml
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.picture.result import picture_values
from ansible_collections.natsops.jetstream.plugins.plugin_utils.aside import BULKY_FACTS
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks import engine
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared import modules, results, variables

from tools import checkout, imports
from tools.imports import MODULE_UTILS, PLUGINS
from unit.cluster import pictures
from unit.test_contract import documentation
from unit.test_payloads import packed

#: The modules that are internal or that only tasks call, and the types as which the reports read their results.
OF_TASKS = {
    "jetstream_account_archive": results.Archive,
    "jetstream_account_backup": results.AccountBackup,
    "jetstream_backup_copy": results.Copy,
    "jetstream_backup_drill": results.Drill,
    "jetstream_backup_prune": results.Prune,
    "jetstream_leader_stepdown": results.StepDown,
    "jetstream_stream_backup": results.StreamBackup,
    "runbook_accounts": results.Accounts,
}
OF_ANSIBLE = {"Result", "Command", "FileState", "Find", "FoundFile", "Slurp", "Stat"}
KINDS = {str: "str", int: "int", float: "float", bool: "bool", list: "list", dict: "dict"}
CLASSES = {
    node.name: node
    for node in ast.parse(Path(results.__file__).read_text(encoding="utf-8")).body
    if isinstance(node, ast.ClassDef)
}
each_runbook = pytest.mark.parametrize("verb", engine.VERBS)


def result_types() -> dict[str, t.Any]:
    """The type of each module of the collection that a runbook uses."""
    source = Path(modules.__file__).read_text(encoding="utf-8")
    asked = re.findall(r'Module\[results\.(\w+)\]\("(jetstream_\w+)"\)', source)
    assert len(asked) == source.count('("jetstream_')
    return {**{name: getattr(results, kind) for kind, name in asked}, **OF_TASKS}


def without_none(hint: t.Any) -> t.Any:
    return t.get_args(hint)[0] if type(None) in t.get_args(hint) else hint


def kind_of(hint: t.Any) -> str | None:
    """A type as Ansible's documentation names it."""
    if t.get_origin(hint) is t.Literal:
        return "str"
    return "dict" if t.is_typeddict(hint) else KINDS.get(t.get_origin(hint) or hint)


@functools.cache
def written_in(name: str) -> set[str]:
    """Each key of a dict, and each field of a class, in a file of module_utils."""
    found = set()
    for node in ast.walk(ast.parse((MODULE_UTILS / f"{name.replace('.', '/')}.py").read_text(encoding="utf-8"))):
        if isinstance(node, ast.Dict):
            found |= {key.value for key in node.keys if isinstance(key, ast.Constant)}
        elif isinstance(node, ast.ClassDef):
            found |= {ast.unparse(line.target) for line in node.body if isinstance(line, ast.AnnAssign)}
        elif isinstance(node, ast.Subscript) and isinstance(node.ctx, ast.Store):
            found.add(getattr(node.slice, "value", None))
    return found


def fields(kind: t.Any, described: dict[str, t.Any] | None, written: set[str]) -> t.Iterator[tuple[t.Any, str]]:
    """Each type and key, at any depth, that the module has. Where its RETURN lists no keys, its code must have them."""
    for key, hint in t.get_type_hints(kind).items():
        if key not in (written if described is None else described):
            continue
        hint, entry = without_none(hint), {} if described is None else described[key]
        if entry and hint is not object:
            assert kind_of(hint) == entry["type"], f"{kind.__name__}.{key}"
        yield kind, key
        inner = (t.get_args(hint) or [hint])[-1]
        if t.is_typeddict(inner):
            yield from fields(inner, entry.get("contains"), written)


def test_modules_return_each_key_of_their_types(monkeypatch: pytest.MonkeyPatch) -> None:
    # The modules share most of their files.
    imported_by = imports.imported_by
    monkeypatch.setattr(imports, "imported_by", functools.cache(lambda path: list(imported_by(path))))
    found: set[tuple[t.Any, str]] = set()
    for module, kind in result_types().items():
        described = yaml.safe_load(documentation(PLUGINS / "modules" / f"{module}.py", "RETURN"))
        written = set().union(*map(written_in, packed(module.removeprefix("jetstream_"))))
        found.update(fields(kind, described, written))
    # Some types serve several modules, so a key needs one module that has it.
    known = {(name, key) for kind, key in found for name in with_bases(kind.__name__)}
    declared = {
        (name, line.target.id)
        for name in CLASSES.keys() - OF_ANSIBLE
        for line in CLASSES[name].body
        if isinstance(line, ast.AnnAssign)
    }
    assert len(found) > 300
    assert sorted(declared - known) == []
    assert {key for kind, key in found if kind is results.Moment} == set(results.Moment.__annotations__)


def with_bases(name: str) -> list[str]:
    """A type and those that it extends. Before Python 3.12, a TypedDict forgets its bases."""
    bases = map(ast.unparse, CLASSES[name].bases) if name in CLASSES else ()
    return [name, *(one for base in bases for one in with_bases(base))]


def test_the_picture_has_each_key_of_its_types() -> None:
    """RETURN does not list these, and removals depend on them."""
    alive = pictures.ids("n1", "n2")
    copies = pictures.group(3, "n1", "n2", "n3", alive=alive)
    seen = picture_values(pictures.picture(("n1", "n2", "n3"), alive, (pictures.stream("A", copies, copies),)))
    (stream,) = seen["streams"]
    parts = {
        results.Meta: seen["meta"],
        results.Member: seen["meta"]["members"][0],
        results.Server: seen["servers"][0],
        results.Stream: stream,
        results.Consumer: stream["consumers"][0],
        results.Replica: stream["replicas"][0],
    }
    assert [
        (kind.__name__, key) for kind, part in parts.items() for key in kind.__annotations__ if key not in part
    ] == []


def test_a_key_before_in_belongs_to_a_type() -> None:
    """mypy does not check `"key" in facts`."""
    files = Path(engine.__file__).parent.rglob("*.py")
    text = "".join(path.read_text(encoding="utf-8") for path in files)
    asked = set(
        re.findall(r'"(\w+)" (?:not )?in (?:facts|decision|own|picture|after|result|found|evacuated)\b(?!\[)', text)
    )
    assert len(asked) > 5
    assert asked - set(re.findall(r"^    (\w+): ", text, re.MULTILINE)) == set()


def keys_of(function: t.Callable[..., t.Any], name: str) -> set[str]:
    """The keys of the type of an argument."""
    home = importlib.import_module(function.__module__)
    return set(getattr(home, function.__annotations__[name]).__annotations__)


def options_of(verb: str) -> set[str]:
    specs = yaml.safe_load((checkout.ROOT / "roles" / verb / "meta/argument_specs.yml").read_text(encoding="utf-8"))
    return {name.removeprefix(f"{verb}_") for name in specs["argument_specs"]["main"]["options"]}


def test_roles_have_each_variable_of_their_types() -> None:
    options = {verb: options_of(verb) for verb in engine.VERBS}
    shared = set(variables.ClusterVariables.__annotations__)
    of_actions = {"verb", "kubernetes", "hosts", "run", "check_mode", "credentials_dir", "discovered", "all_accounts"}
    assert shared - set().union(*options.values()) == of_actions
    unknown = {verb: keys_of(engine.runbook_of(verb).look, "own") - shared - options[verb] for verb in options}
    # These two get their types from site_status and restore, and ask for these keys with get().
    assert {verb: keys for verb, keys in unknown.items() if keys} == {
        "assess": {"options"},
        "cluster_loss": {"stream_name"},
    }


@each_runbook
def test_tasks_of_a_role_use_only_keys_of_its_types(verb: str) -> None:
    runbook = engine.runbook_of(verb)
    known = {"facts": keys_of(runbook.look, "facts"), "decision": keys_of(runbook.look, "return")}
    tasks = checkout.ROOT / "roles" / verb / "tasks"
    text = "".join(path.read_text(encoding="utf-8") for path in tasks.glob("*.yml"))
    read = re.findall(r"__common_plan\.(facts|decision)\.(\w+)", text)
    assert [(part, key) for part, key in read if key not in known[part]] == []
    assert [key for part, key in read if part == "facts" and key in BULKY_FACTS] == []

    (task,) = [one for one in yaml.safe_load((tasks / "main.yml").read_text(encoding="utf-8")) if "vars" in one]
    registered = set(task["vars"].get("common_done") or ())
    if runbook.act:
        registered = registered - {"runner"} | {"steps"}
    if runbook.parts:
        assert set(re.findall(r"part: (\w+)", text)) == set(runbook.parts)
        registered = (registered - {"parts"}).union(*(keys_of(part, "return") for part in runbook.parts.values()))
    taken = keys_of(runbook.take_results, "done") if runbook.take_results else set()
    assert registered <= known["facts"] | taken


def test_each_runbook_has_its_role_and_each_role_its_runbook() -> None:
    roles = [path for path in checkout.ROOT.glob("roles/*/tasks/main.yml") if "common_verb:" in path.read_text("utf-8")]
    assert sorted(path.parts[-3] for path in roles) == sorted(engine.VERBS)


def test_mypy_refuses_a_misspelt_key_however_it_is_read(tmp_path: Path) -> None:
    lines = ['facts["{}"]', 'facts.get("{}")', '(outer.get("facts") or {{}}).get("{}")']
    head = [
        "import typing as t",
        'Facts = t.TypedDict("Facts", {"confirm": str}, total=False)',
        'Outer = t.TypedDict("Outer", {"facts": Facts}, total=False)',
        "def decide(facts: Facts, outer: Outer) -> None:",
    ]
    body = [f"    print({line.format(key)})" for key in ("confirm", "confrim") for line in lines]
    (tmp_path / "planted.py").write_text("\n".join([*head, *body]), encoding="utf-8")
    command = [sys.executable, "-m", "mypy", "--cache-dir", str(tmp_path / "cache"), str(tmp_path / "planted.py")]
    done = subprocess.run(command, cwd=checkout.ROOT, capture_output=True, text=True, timeout=200, check=False)
    refused = {int(line) for line in re.findall(r':(\d+): error: .* has no key "confrim"', done.stdout)}
    assert (sorted(refused), done.stdout.count(": error:")) == ([8, 9, 10], 3), done.stdout
