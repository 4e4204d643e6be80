# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""words.yml has every finding and error word of the cluster side, each with a test in which it fires."""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml

from tools import checkout
from unit.test_errors import MODULE_UTILS, WORD, texts, words_in

LISTED = yaml.safe_load(Path(__file__).with_name("words.yml").read_text(encoding="utf-8"))
FINDINGS, ERRORS = LISTED["findings"], LISTED["errors"]
INTEGRATION = checkout.ROOT / "tests" / "integration"
_MODULES = "cluster_info leader_stepdown meta_rescue peer_evacuate peer_remove"
_SHARED = "cluster inventory losses membership place_streams strays"
FILES = [
    *MODULE_UTILS.glob("_cluster/**/*.py"),
    *(MODULE_UTILS / "_ansible" / f"{name}.py" for name in _MODULES.split()),
    *(MODULE_UTILS / "_ansible" / "shared" / f"{name}.py" for name in _SHARED.split()),
]
HOW = """
Add a line to words.yml: the word, and the test of tests/integration in which it fires on a real cluster. Connect to
each live server there, as tests/integration/findings/test_words_through_each.py does by kit.found_by_each."""


def finding_words(source: str) -> set[str]:
    """The ids of findings: what `Finding` and `_Named` are called with; `{kind}` is a stream or a consumer."""
    found: set[str] = set()
    for node in ast.walk(ast.parse(source)):
        if isinstance(node, ast.Call) and ast.unparse(node.func) in ("Finding", "_Named"):
            first = node.args[0]
            if isinstance(first, ast.JoinedStr):
                end = "".join(str(part.value) for part in first.values if isinstance(part, ast.Constant))
                found |= {kind + end for kind in ("stream", "consumer")}
            else:
                words = set(texts(first))
                # What a loss is called is passed on from where it was found.
                assert words or ast.unparse(first) in ("certain.id", "possible.id"), (
                    f"cannot tell the word: {ast.unparse(node)}"
                )
                found |= words
    return found


def _tests() -> Iterator[tuple[str, str]]:
    """Each integration test with its own source, its decorators and the constants of its file."""
    for path in INTEGRATION.rglob("test_*.py"):
        text = path.read_text(encoding="utf-8")
        body = ast.parse(text).body
        constants = [ast.unparse(node) for node in body if isinstance(node, (ast.Assign, ast.AnnAssign))]
        for node in body:
            if isinstance(node, ast.FunctionDef) and node.name.startswith("test_"):
                first = min([node.lineno, *(one.lineno for one in node.decorator_list)])
                own = text.splitlines()[first - 1 : node.end_lineno]
                yield f"{path.name}::{node.name}", "\n".join([*own, *constants])


TESTS = dict(_tests())


@pytest.mark.parametrize(("kind", "listed"), [("findings", FINDINGS), ("errors", ERRORS)])
def test_every_word_of_the_code_is_listed_and_no_other(kind: str, listed: dict[str, str]) -> None:
    words_of = finding_words if kind == "findings" else words_in
    words = {word for path in FILES for word in words_of(path.read_text(encoding="utf-8")) if WORD.fullmatch(word)}
    assert words - set(listed) == set(), f"no test is named for these {kind}.{HOW}"
    assert set(listed) - words == set(), f"words.yml lists {kind} that the code does not have"


@pytest.mark.parametrize(("word", "test"), sorted({*FINDINGS.items(), *ERRORS.items()}))
def test_the_test_of_a_word_exists_and_names_it(word: str, test: str) -> None:
    assert test in TESTS, f"words.yml names {test} for {word}: there is no such test.{HOW}"
    assert re.search(rf"\b{word}\b", TESTS[test]), f"{test} does not name {word}.{HOW}"


def test_the_module_documents_every_finding() -> None:
    module = (checkout.ROOT / "plugins" / "modules" / "jetstream_cluster_info.py").read_text(encoding="utf-8")
    listed = module.partition("\n    id:\n")[2].partition("type: str")[0]
    assert set(re.findall(r"V\((\w+)\)", listed)) == set(FINDINGS)


def test_a_word_made_of_a_kind_is_seen() -> None:
    assert finding_words('Finding(f"{kind}_lost", X)\nFinding("a" if b else "c", X)') == {
        "stream_lost",
        "consumer_lost",
        "a",
        "c",
    }
