# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Mutation tests of the code that decides: ``python -m tools.mutants [part of a file's name ...]``.

Each mutant has one wrong comparison, operator or condition. It is killed if a unit test fails. No file is changed: a
forked process imports the mutant in place of the file. The usual tools cannot import a collection by its real name.
"""

from __future__ import annotations

import ast
import importlib
import os
import sys
from collections.abc import Iterator
from importlib.machinery import SourceFileLoader
from pathlib import Path
from typing import Any

import pytest

from tools import checkout

PLANS = "cluster/test_plans.py cluster/test_advice.py cluster/test_quorum.py"
JUDGES = {
    "_cluster/changes/refusals.py": PLANS,
    "_cluster/changes/removal.py": PLANS,
    "_cluster/picture/quorum.py": PLANS,
    "_restore/before/preflight.py": "restore/test_preflight.py",
    "_restore/verify/compare_state.py": "restore/test_compare_state.py",
    "_repository/sets/retention.py": "repository/test_retention.py",
    "_repository/sets/prune.py": "repository/test_many_sets.py repository/test_sets.py repository/test_vanished.py",
    "_state/compare.py": "state/test_changes.py",
    "_state/field.py": "state/test_changes.py",
}
PAIRS = [(ast.Lt, ast.LtE), (ast.Gt, ast.GtE), (ast.Eq, ast.NotEq), (ast.In, ast.NotIn), (ast.Is, ast.IsNot)]
OTHER: dict[type, type] = {
    one: other
    for pair in (*PAIRS, (ast.And, ast.Or), (ast.Add, ast.Sub), (ast.BitAnd, ast.BitOr))
    for one, other in (pair, pair[::-1])
}
GOAL = 0.85


def mutants(tree: ast.Module) -> Iterator[str]:
    """Change the tree, yield a description, and change it back; once for each mutant."""
    types = [getattr(node, key, None) for node in ast.walk(tree) for key in ("annotation", "returns")]
    without_effect = {inner for one in types if one for inner in ast.walk(one)}
    for node in [one for one in ast.walk(tree) if one not in without_effect]:
        change: tuple[str, Any]
        if isinstance(node, ast.Compare):
            change = "ops", [OTHER[type(node.ops[0])](), *node.ops[1:]]
        elif isinstance(node, (ast.BoolOp, ast.BinOp)) and type(node.op) in OTHER:
            change = "op", OTHER[type(node.op)]()
        elif isinstance(node, (ast.If, ast.IfExp)) and not isinstance(node.test, ast.Compare):
            change = "test", ast.copy_location(ast.UnaryOp(ast.Not(), node.test), node.test)
        elif isinstance(node, ast.Constant) and isinstance(node.value, bool):
            change = "value", not node.value
        else:
            continue
        before = getattr(node, change[0])
        setattr(node, *change)
        yield f"{node.lineno}: {ast.unparse(node).splitlines()[0][:110]}"
        setattr(node, change[0], before)


def passes(path: Path, tree: ast.Module, judges: str) -> bool:
    """Whether the tests pass with this tree in place of the file."""
    child = os.fork()
    if child:
        return not os.waitpid(child, 0)[1]
    real = SourceFileLoader.get_code

    def get_code(self: SourceFileLoader, name: str) -> Any:
        ours = self.path.endswith(path.name) and path.samefile(self.path)
        return compile(tree, self.path, "exec") if ours else real(self, name)

    SourceFileLoader.get_code = get_code  # type: ignore[method-assign,assignment]
    os.dup2(os.open(os.devnull, os.O_WRONLY), 1)
    os.environ["PYTEST_DISABLE_PLUGIN_AUTOLOAD"] = "1"
    words = ["-xq", "--tb=no", "--timeout=60", "-p", "pytest_timeout", "-p", "pytest_asyncio.plugin"]
    os._exit(pytest.main([*words, *(f"tests/unit/{name}" for name in judges.split())]))


def main(wanted: list[str]) -> bool:
    """Print each survivor, and the share of the killed ones."""
    checkout.link_collection()
    for slow in ("conftest", "ansible.module_utils.basic"):
        importlib.import_module(slow)
    killed: list[bool] = []
    for name, judges in JUDGES.items():
        if wanted and not any(part in name for part in wanted):
            continue
        path, before = checkout.ROOT / "plugins/module_utils" / name, len(killed)
        tree = ast.parse(path.read_text(encoding="utf-8"))
        assert passes(path, tree, judges), f"{judges} must pass without a mutant"
        for mutant in mutants(tree):
            killed.append(not passes(path, tree, judges))
            if not killed[-1]:
                print(f"  survived: {path.name}:{mutant}", flush=True)
        print(f"{name}: {sum(killed[before:])} of {len(killed) - before} killed", flush=True)
    print(
        f"{sum(killed)} of {len(killed)} mutants were killed: {sum(killed) / len(killed):.0%}. The goal is {GOAL:.0%}."
    )
    return sum(killed) < GOAL * len(killed)


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
