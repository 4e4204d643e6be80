# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""How tests get their tier, and how the full tier resumes."""

from __future__ import annotations

import re
import sys

import pytest

from tiers.rules import Rules
from tools import checkout, full, imports, steps


@pytest.mark.parametrize(
    ("test", "slow", "tier"),
    [
        ("unit/test_new.py::test_a", False, "quick"),
        ("integration/test_new.py::test_a", False, "full"),
        ("integration/test_x.py::test_a[1]", False, "quick"),
        ("integration/test_x.py::test_a[2]", False, "ci"),
        ("integration/test_x.py::test_a[1]", True, "full"),
        ("integration/test_x.py::test_a[2]", True, "ci"),
        ("integration/test_y.py::test_a[1]", False, "ci"),
        ("integration/test_y.py::test_ab", False, "full"),
    ],
)
def test_the_most_specific_required_rule_decides(test, slow, tier, tmp_path):
    required, selected = tmp_path / "required", tmp_path / "selected"
    required.write_text("{quick: [integration/test_x.py], ci: ['integration/test_x.py::test_a[2]']}")
    selected.write_text("{ci: ['integration/test_x.py::test_a', 'integration/test_y.py::test_a']}")
    assert Rules(required, selected).tier(f"tests/{test}", slow=slow) == tier


def test_every_test_file_is_in_a_part_of_the_full_tier(monkeypatch):
    monkeypatch.delenv("PYTEST_ARGS", raising=False)
    recipes = (checkout.ROOT / "Makefile").read_text(encoding="utf-8")
    paths = set()
    for step in (step for part in full.parts("1").values() for step in part):
        if step.command[0] == "make":
            recipe = recipes.split(f"\n{step.command[1]}:")[1].partition("\n\n")[0]
            paths.update(recipe.partition("-m pytest")[2].split()[:1])
        elif "lines" not in step.command:
            paths.add(step.command[-1])
    files = [path.relative_to(checkout.ROOT) for path in checkout.ROOT.glob("tests/**/test_*.py")]
    assert [file for file in files if not any(file.is_relative_to(path) for path in paths)] == []


def test_a_failed_run_resumes_and_a_passed_run_starts_anew(tmp_path):
    def part(name, needs):
        script = f"open('ran', 'a').write({name!r}); open({needs!r})"
        return [steps.Step(name, [sys.executable, "-c", script], where=tmp_path)]

    def run():
        return full.run({"a": part("a", "fix"), "b": part("b", "ran")}, tmp_path / "passed")

    assert (run(), run()) == (1, 1)
    (tmp_path / "fix").touch()
    assert (run(), run()) == (0, 0)
    assert (tmp_path / "ran").read_text() == "ab" + "a" + "a" + "ab"


def test_only_the_part_that_runs_as_root_boots_hosts():
    tests = checkout.ROOT / "tests"
    sources = {path: path.read_text(encoding="utf-8") for path in tests.rglob("test_*.py")}
    booting = {
        path.parent for path, text in sources.items() if re.search(r"^from servers\.host(ed)? ", text, re.MULTILINE)
    }
    assert booting == {tests / "integration" / "hosts"}
    earlier = [*Rules().of("quick"), *Rules().of("ci")]
    assert not [rule for rule in earlier if rule.startswith("integration/hosts/")]


def test_fast_sanity_relies_only_on_imports_that_always_run():
    source = "from . import a\nif x: import b\ntry: import c\nexcept ImportError: pass\ndef f(): import d"
    assert imports.imported(source, "package", unconditional=True) == {"package.a"}
