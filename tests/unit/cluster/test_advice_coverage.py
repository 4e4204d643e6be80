# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""advice.yml has every command that a finding can print, each with the test that runs it.

The commands are read from the source: from each remedy, and from the names and functions that it is built from.
"""

from __future__ import annotations

import ast
import functools
import re
from pathlib import Path

import yaml
from ansible_collections.natsops.jetstream.plugins.module_utils._sites.mirrors import lag
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks import assess, site_status
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared.strays import STRAYS

from tools import checkout

LISTED = yaml.safe_load(Path(__file__).with_name("advice.yml").read_text(encoding="utf-8"))
SOURCES = (
    "module_utils/_cluster/findings/*.py",
    "module_utils/_cluster/commands.py",
    "module_utils/_cluster/release_lines.py",
    "module_utils/_sites/mirrors/*.py",
    "module_utils/_ansible/cluster_info.py",
    "plugin_utils/runbooks/assess.py",
    "plugin_utils/runbooks/shared/cluster.py",
    "plugin_utils/runbooks/shared/strays.py",
)
#: The ids that the source does not spell out where it builds the finding.
COMPUTED = {
    "certain.id": ["stream_lost", "stream_recreated", "stream_behind"],
    "possible.id": ["stream_purged", "stream_incomplete", "loss_unproven"],
    "f'mirror_{lag.state}'": [],  # see of_mirror_states
}
#: This function only quotes the remedy of writes_refused or jetstream_disabled, which is reported too.
QUOTING = "hindrance"
COMMAND = re.compile(
    r"\b(?:run|module)\('(\w+)'|PLAYBOOK\}(\w+)|(step-down)|(nats (?:stream|consumer|server|kv) (?!cluster)\w+)|(df) -h"
    r"|(accept_loss)\("
)


class Source:
    """Python files by their names."""

    def __init__(self, files):
        self.trees = [(name, ast.parse(text)) for name, text in files]
        self.defined = {}
        for name, tree in self.trees:
            for node in tree.body:
                for defined in [node.name] if isinstance(node, ast.FunctionDef) else assigned(node):
                    self.defined[name, defined] = (name, node)
        for name, tree in self.trees:
            for node in (one for one in tree.body if isinstance(one, ast.ImportFrom) and one.module):
                for one in node.names:
                    if found := self.defined.get((node.module.rpartition(".")[2], one.name)):
                        self.defined[name, one.name] = found

    def commands(self, file, node, local=()):
        """The commands that can get into a value. `local`: the assignments before it."""
        found, seen, todo = set(), set(), [(file, node, local)]
        while todo:
            file, node, local = todo.pop()
            if node in seen:
                continue
            seen.add(node)
            found |= {"".join(one) for one in COMMAND.findall(ast.unparse(node))}
            for part in ast.walk(node):
                key = None
                if isinstance(part, ast.Name):
                    key = (file, part.id)
                    todo += [(file, one, local) for one in local if part.id in assigned(one)]
                elif isinstance(part, ast.Attribute) and isinstance(part.value, ast.Name):
                    key = (part.value.id, part.attr)
                todo += [(*self.defined[key], ())] if key in self.defined and key[1] != QUOTING else []
        return found

    def of_remedies(self):
        """Each id with each command of its remedy."""
        for file, tree in self.trees:
            for function in (one for one in ast.walk(tree) if isinstance(one, ast.FunctionDef)):
                local = []
                for node in sorted(ast.walk(function), key=lambda one: getattr(one, "lineno", 0)):
                    if isinstance(node, ast.Call) and getattr(node.func, "id", "") in ("Finding", "_finding"):
                        remedy = [*node.args[4:5], *(one.value for one in node.keywords if one.arg == "remedy")]
                        commands = self.commands(file, *remedy, local) if remedy else ()
                        yield from ((code, one) for one in commands for code in ids_of(node.args[0]))
                        local = [one for one in local if assigned(one) != ["remedy"]]
                    elif assigned(node):
                        local.append(node)


def assigned(node):
    """The names that a statement assigns, or appends to."""
    if isinstance(node, ast.Expr) and isinstance(node.value, ast.Call):
        targets = [node.value.func]
    else:
        targets = getattr(node, "targets", [node.target] if isinstance(node, (ast.AugAssign, ast.AnnAssign)) else [])
    return [one.id for target in targets for one in ast.walk(target) if isinstance(one, ast.Name)]


def ids_of(node):
    if isinstance(node, ast.Constant):
        return [node.value]
    text = ast.unparse(node)
    if text in COMPUTED:
        return COMPUTED[text]
    return [re.sub(r"f'\{.*kind\}(\w+)'", rf"{kind}\1", text) for kind in ("stream", "consumer")]


@functools.cache
def source():
    paths = [path for pattern in SOURCES for path in (checkout.ROOT / "plugins").glob(pattern)]
    return Source((path.stem, path.read_text(encoding="utf-8")) for path in paths)


def of_mirror_states():
    return [(f"mirror_{state}", "".join(one)) for state, text in lag._REMEDY.items() for one in COMMAND.findall(text)]


def under_next():
    """Each id with each command that assess prints for it under next."""
    yield from {**assess._NEXT, **site_status._NEXT}.items()
    steps = source().commands(*source().defined["strays", "steps"])
    yield from {(code, one) for code in STRAYS for one in steps} - {("stream_left_over", "nats stream edit")}
    names = {"_QUORUM_LOST": "meta_quorum_lost", "left_out": "survivor_left_out", "_unfinished_runs": assess.HELD}
    for branch in (one for one in ast.walk(source().defined["assess", "_next"][1]) if isinstance(one, ast.If)):
        condition = ast.unparse(branch.test)
        ids = re.findall(r"'id'\] == '(\w+)'", condition) or [names[one] for one in names if one in condition]
        commands = {one for node in branch.body for one in source().commands("assess", node)}
        if ids == [assess.HELD]:
            commands = {"the interrupted runbook"}
        yield from ((code, one) for code in ids or [condition] for one in commands)


def test_each_command_of_a_finding_has_a_test():
    printed = {*source().of_remedies(), *of_mirror_states(), *under_next()}
    listed = {(code, command) for code, tests in LISTED.items() for command in tests}
    assert printed - listed == set(), "Run these commands in a test (integration/advice.py), and add it to advice.yml."
    assert listed - printed == set(), "advice.yml lists commands that no finding prints."


def test_each_listed_test_exists_and_runs_printed_commands():
    for code, tests in LISTED.items():
        for file, _colons, name in (one.partition("::") for one in tests.values()):
            text = (checkout.ROOT / "tests/integration" / file).read_text(encoding="utf-8")
            assert f"def {name}(" in text, f"{code}: {file} has no {name}"
            assert code in text, f"{file} does not name {code}"
            assert re.search(r"integration\.advice|\.follow\(", text), f"{file} runs no printed command"


def test_no_advice_is_already_confirmed():
    for file, tree in source().trees:
        texts = [one.value for one in ast.walk(tree) if isinstance(one, ast.Constant) and isinstance(one.value, str)]
        confirmed = re.compile(r"--force|(^| )-f\b|^\w*(_confirm\w*|accept_data_loss|backup_given_up)$")
        assert list(filter(confirmed.search, texts)) == [], file


def test_a_new_command_is_noticed():
    code = """
def _how(name):
    return f"nats stream seal {name}"
def find(kind):
    remedy = f"Run {_how('S')}."
    yield Finding(f"{kind}_open", INFO, (), "", remedy)
    remedy = "Wait."
    yield Finding("slow", INFO, (), "", remedy)
"""
    found = set(Source([("new", code)]).of_remedies())
    assert found == {("stream_open", "nats stream seal"), ("consumer_open", "nats stream seal")}
