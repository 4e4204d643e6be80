# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runbooks rewrite phrases of other messages. Rewording such a message must not silently disable its rule."""

from __future__ import annotations

import ast
import functools
import re

import pytest
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks import wording

from tools.imports import MODULE_UTILS, PLUGINS


def strings(node):
    """The string literals in a syntax tree, except docstrings. Each f-string field becomes X."""
    if isinstance(node, ast.JoinedStr):
        yield "".join(one.value if isinstance(one, ast.Constant) else "X" for one in node.values)
    elif isinstance(node, ast.Constant):
        yield str(node.value)
    elif not (isinstance(node, ast.Expr) and isinstance(node.value, ast.Constant)):
        for child in ast.iter_child_nodes(node):
            yield from strings(child)


@functools.cache
def messages(directory):
    trees = (ast.parse(path.read_bytes()) for path in directory.rglob("*.py") if path.name != "wording.py")
    return [one for tree in trees for one in strings(tree) if " " in one]


@pytest.mark.parametrize(
    "pattern", [wording._ASKED.pattern, *(one.pattern for one, _instead in wording._WITHOUT), *wording._MODULES]
)
def test_each_pattern_matches_a_module_message(pattern):
    assert any(map(re.compile(pattern).search, messages(MODULE_UTILS)))


def test_the_advice_to_merge_names_the_runbook_variable():
    advice = [wording.in_runbook("cluster_loss", one) for one in messages(MODULE_UTILS) if "on_conflict" in one]
    assert any("cluster_loss_on_conflict to merge" in one for one in advice)


def test_the_kubernetes_pattern_matches_all_advice_to_add_a_server():
    advice = [one for one in messages(PLUGINS / "plugin_utils/runbooks") if "a new name" in one]
    assert advice
    assert [one for one in wording.on_kubernetes(advice) if "a new name" in one] == []
