# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""How tests get their tier, and how the full tier resumes."""

from __future__ import annotations

import re
import subprocess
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
    for part in full.parts("1", checkout.CACHE).values():
        if part.command[0] == "make":
            recipe = recipes.split(f"\n{part.command[1]}:")[1].partition("\n\n")[0]
            paths.update(recipe.partition("-m pytest")[2].split()[:1])
        elif "lines" not in part.command:
            paths.add(part.command[-1])
    files = [path.relative_to(checkout.ROOT) for path in checkout.ROOT.glob("tests/**/test_*.py")]
    assert [file for file in files if not any(file.is_relative_to(path) for path in paths)] == []


def test_a_resumed_run_keeps_its_seed_and_its_failures(tmp_path, monkeypatch, capsys):
    monkeypatch.delenv("NATSOPS_SEED", raising=False)
    ran = tmp_path / "ran"

    def part(name, code):
        return full.Part(["sh", "-c", f"echo {name} $NATSOPS_SEED >> {ran}; exit {code}"])

    first, chosen = full.Run(tmp_path / "run"), {"a": part("a", 1), "b": part("b", 0)}
    first.play({"a": chosen["a"]})
    assert first.report(chosen) == 1
    assert "| b | unfinished |" in capsys.readouterr().out
    second = full.Run(tmp_path / "run")
    second.play({**chosen, "a": part("a", 0)})
    assert second.report(chosen) == 1
    assert ran.read_text() == f"a {first.seed}\nb {first.seed}\n"
    assert re.findall(r"\| (\w) \| (\w+)", capsys.readouterr().out)[-2:] == [("a", "FAILED"), ("b", "passed")]


def test_a_killed_run_of_pytest_continues_and_keeps_its_failure(tmp_path):
    (tmp_path / "test_three.py").write_text(
        "import os, pathlib, pytest\n"
        "@pytest.mark.parametrize('name', 'abc')\n"
        "def test(name):\n"
        "    ran = pathlib.Path('ran')\n"
        "    ran.write_text(ran.read_text() + name)\n"
        "    if ran.read_text() == 'ab':\n"
        "        os._exit(9)\n"
        "    assert name != 'a'\n"
    )
    (tmp_path / "ran").touch()
    command = [sys.executable, "-m", "pytest", "-p", "tiers.ledger", "--ledger=ledger"]
    environment = checkout.environment(PYTEST_DISABLE_PLUGIN_AUTOLOAD="1", PYTEST_PLUGINS="", NATSOPS_PACED="")
    runs = [subprocess.run(command, cwd=tmp_path, env=environment, capture_output=True, check=False) for _run in "123"]
    assert ([one.returncode for one in runs], (tmp_path / "ran").read_text()) == ([9, 1, 1], "abbc")
    assert steps.last_word(runs[-1].stdout.decode()) == "2 passed, 1 failed"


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
