# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Mutation tests of the code that decides: ``python -m tools.mutants [part of a file's name ...]``.

Each mutant has one wrong comparison, operator or condition. It is killed if a unit test fails. Each survivor needs a
reason in survivors.yml. No file is changed: a forked process gets the mutant in place of the real code. The usual tools
cannot import a collection by its real name.
"""

from __future__ import annotations

import ast
import gc
import importlib
import os
import signal
import sys
import tempfile
import time
from collections import Counter
from collections.abc import Callable, Iterator
from functools import partial
from importlib.machinery import SourceFileLoader
from pathlib import Path
from types import CodeType, FrameType, FunctionType
from typing import IO, Any

import hypothesis
import pytest
import yaml

from tools import checkout

PLANS = "cluster/test_plans.py cluster/test_advice.py cluster/test_quorum.py cluster/test_room.py"
SETS = "repository/test_many_sets.py repository/test_sets.py repository/test_vanished.py repository/test_prune_plan.py"
FIELDS = "state/test_changes.py state/test_normal.py state/test_tables.py"
JUDGES = {
    "_cluster/changes/plan.py": PLANS,
    "_cluster/changes/removal.py": PLANS,
    "_cluster/changes/evacuation.py": f"{PLANS} cluster/test_move.py cluster/test_proof.py cluster/test_several.py",
    "_cluster/changes/rescue.py": PLANS,
    "_cluster/quorum.py": PLANS,
    "_restore/preflight/checks.py": "restore/test_preflight.py restore/test_placement.py",
    "_restore/verify/counts.py": "restore/test_compare_state.py",
    "_restore/verify/reasons.py": "restore/test_reasons.py restore/test_later_messages.py",
    "_repository/local/retention.py": "repository/test_retention.py",
    "_repository/prune.py": SETS,
    "_nats/normal.py": FIELDS,
    "_nats/fields.py": FIELDS,
}
REASONS = Path(__file__).with_name("survivors.yml")
PAIRS = [(ast.Lt, ast.LtE), (ast.Gt, ast.GtE), (ast.Eq, ast.NotEq), (ast.In, ast.NotIn), (ast.Is, ast.IsNot)]
OTHER: dict[type, type] = {
    one: other
    for pair in (*PAIRS, (ast.And, ast.Or), (ast.Add, ast.Sub), (ast.BitAnd, ast.BitOr))
    for one, other in (pair, pair[::-1])
}
GOAL = 0.85
TIMEOUT = 60


def _nodes(parent: ast.AST, place: str = "") -> Iterator[tuple[ast.AST, ast.AST, str]]:
    """Each node that has an effect, with its parent and the name of its function or class."""
    types = [getattr(parent, key, None) for key in ("annotation", "returns")]
    for node in ast.iter_child_nodes(parent):
        if node not in types:
            yield node, parent, place
            named = isinstance(node, (ast.FunctionDef, ast.AsyncFunctionDef, ast.ClassDef))
            yield from _nodes(node, f"{place}.{getattr(node, 'name', '')}".lstrip(".") if named else place)


def mutants(path: Path) -> dict[str, CodeType]:
    """The mutants of a file. A name has the function and the changed text, and no line: it stays if lines move."""
    tree = ast.parse(path.read_text(encoding="utf-8"))
    found, seen = {}, Counter[str]()
    for node, parent, place in list(_nodes(tree)):
        change: tuple[str, Any]
        shown = node
        if isinstance(node, ast.Compare):
            change = "ops", [OTHER[type(node.ops[0])](), *node.ops[1:]]
        elif isinstance(node, (ast.BoolOp, ast.BinOp)) and type(node.op) in OTHER:
            change = "op", OTHER[type(node.op)]()
        elif isinstance(node, (ast.If, ast.IfExp)) and not isinstance(node.test, ast.Compare):
            change = "test", ast.copy_location(ast.UnaryOp(ast.Not(), node.test), node.test)
        elif isinstance(node, ast.Constant) and isinstance(node.value, bool):
            change, shown = ("value", not node.value), parent
        else:
            continue
        before = getattr(node, change[0])
        setattr(node, *change)
        name = f"{place or 'module'}: {ast.unparse(shown).splitlines()[0]}"
        seen[name] += 1
        found[name if seen[name] == 1 else f"{name} ({seen[name]})"] = compile(tree, path, "exec", dont_inherit=True)
        setattr(node, change[0], before)
    return found


def _codes(code: CodeType) -> Iterator[CodeType]:
    """A module's code, and that of all its classes and functions."""
    yield code
    for inner in code.co_consts:
        if isinstance(inner, CodeType):
            yield from _codes(inner)


def _forked(work: Callable[[], int]) -> bool:
    """Whether the work returns 0 in a process of its own."""
    child = os.fork()
    if not child:
        code = 1
        try:
            code = work()
        finally:
            os._exit(code)
    return not os.waitpid(child, 0)[1]


class Steady:
    """A plugin of pytest: hypothesis draws the same examples in each run, and does not shrink a failure."""

    def pytest_sessionstart(self) -> None:
        """Load the settings before the tests are imported."""
        phases = [hypothesis.Phase.explicit, hypothesis.Phase.generate]
        hypothesis.settings.register_profile("steady", deadline=None, derandomize=True, database=None, phases=phases)
        hypothesis.settings.load_profile("steady")


class Swapping:
    """A plugin of pytest: it tries all mutants of functions in one session, because a start costs more than the tests.

    It writes a line for each of them: 1 if it survived or else 0, and its name.
    """

    def __init__(self, path: Path, found: dict[str, CodeType], verdicts: IO[str]) -> None:
        self.real = list(_codes(compile(path.read_text(encoding="utf-8"), path, "exec", dont_inherit=True)))
        self.found = found
        self.verdicts = verdicts

    def pytest_runtestloop(self, session: pytest.Session) -> bool:
        """Run each test once. Then run each mutant with the tests that call its function, the quickest first."""
        calls = {item: self._calls(item) for item in session.items}
        items = sorted(calls, key=lambda item: calls[item][0])
        functions = [one for one in gc.get_objects() if isinstance(one, FunctionType) and one.__code__ in self.real]
        gc.freeze()
        assert _forked(partial(self._run, items, [], {})), "the tests must pass twice without a mutant"
        for name, code in self.found.items():
            codes = list(_codes(code))
            if len(codes) != len(self.real):
                continue  # the compiler has dropped a function as unreachable, so this mutant needs an import
            changed = {old: new for old, new in zip(self.real, codes, strict=True) if old != new}
            if any(one.__code__ in changed for one in functions):
                callers = [item for item in items if not calls[item][1].isdisjoint(changed)]
                print(
                    int(_forked(partial(self._run, callers, functions, changed))), name, file=self.verdicts, flush=True
                )
        return True

    def _calls(self, item: pytest.Item) -> tuple[float, set[CodeType]]:
        """Run a test. Return its time, and the functions of the file that it called."""
        called: set[CodeType] = set()
        name, start = os.path.basename(self.real[0].co_filename), time.process_time()

        def note(frame: FrameType, _event: str, _argument: object) -> None:
            if frame.f_code.co_filename.endswith(name):
                called.add(frame.f_code)

        sys.settrace(note)
        self._run([item], [], {})
        sys.settrace(None)
        return time.process_time() - start, called

    @staticmethod
    def _run(items: list[pytest.Item], functions: list[FunctionType], changed: dict[CodeType, CodeType]) -> int:
        """Give the functions their changed code, and run the tests until one fails."""
        for one in functions:
            one.__code__ = changed.get(one.__code__, one.__code__)
        for item in items:
            # SIGPROF ends the process. pytest's timeout interrupts only one of several tasks in an endless loop.
            signal.setitimer(signal.ITIMER_PROF, TIMEOUT)
            item.ihook.pytest_runtest_protocol(item=item, nextitem=None)
            signal.setitimer(signal.ITIMER_PROF, 0)
            if item.session.testsfailed:
                return 1
        return 0


def _pytest(judges: str, *plugins: object) -> int:
    os.dup2(os.open(os.devnull, os.O_WRONLY), 1)
    os.environ["PYTEST_DISABLE_PLUGIN_AUTOLOAD"] = "1"
    words = ["-xq", "--tb=no", f"--timeout={TIMEOUT}", "-p", "pytest_timeout", "-p", "pytest_asyncio.plugin"]
    with tempfile.TemporaryDirectory() as scratch:
        files = [f"tests/unit/{name}" for name in judges.split()]
        return pytest.main([*words, f"--basetemp={scratch}", *files], [Steady(), *plugins])


def _imported(path: Path, code: CodeType, judges: str) -> int:
    """Run the tests with this code in place of the file. A mutant of a table or a default needs a new import."""
    real = SourceFileLoader.get_code

    def get_code(self: SourceFileLoader, name: str) -> Any:
        return code if self.path.endswith(path.name) and path.samefile(self.path) else real(self, name)

    SourceFileLoader.get_code = get_code  # type: ignore[method-assign,assignment]
    return _pytest(judges)


def survived(path: Path, judges: str) -> dict[str, bool]:
    """Whether each mutant of a file passes the tests."""
    found = mutants(path)
    with tempfile.TemporaryFile("w+", encoding="utf-8") as verdicts:
        passed = _forked(partial(_pytest, judges, Swapping(path, found, verdicts)))
        assert passed, f"{judges} must pass without a mutant"
        verdicts.seek(0)
        known = {line[2:-1]: line[0] == "1" for line in verdicts}
    return {
        name: known[name] if name in known else _forked(partial(_imported, path, code, judges))
        for name, code in found.items()
    }


def main(wanted: list[str]) -> bool:
    """Print each survivor without a reason, each reason without a survivor, and the share of the killed mutants."""
    checkout.link_collection()
    sys.dont_write_bytecode = False
    for slow in ("conftest", "ansible.module_utils.basic"):
        importlib.import_module(slow)
    reasons = yaml.safe_load(REASONS.read_text(encoding="utf-8"))
    faults = [f"{name} has no mutants. Take it out of {REASONS.name}." for name in reasons.keys() - JUDGES.keys()]
    killed = count = 0
    for name, judges in JUDGES.items():
        if wanted and not any(part in name for part in wanted):
            continue
        verdicts = survived(checkout.ROOT / "plugins/module_utils" / name, judges)
        alive = [mutant for mutant, lives in verdicts.items() if lives]
        explained = [one["mutant"] for one in reasons.get(name, []) if one["reason"]]
        faults += [f"A survivor has no reason: {name}: {one}" for one in alive if one not in explained]
        faults += [f"A reason has no survivor: {name}: {one}" for one in explained if one not in alive]
        killed, count = killed + len(verdicts) - len(alive), count + len(verdicts)
        print(f"{name}: {len(verdicts) - len(alive)} of {len(verdicts)} killed", flush=True)
    print(f"{killed} of {count} mutants were killed: {killed / count:.0%}. The goal is {GOAL:.0%}.")
    if faults:
        print(
            *faults, f"Kill a survivor with a test, or explain it in {REASONS.name}. Delete a spare reason.", sep="\n"
        )
    return bool(faults) or killed < GOAL * count


if __name__ == "__main__":
    sys.exit(main(sys.argv[1:]))
