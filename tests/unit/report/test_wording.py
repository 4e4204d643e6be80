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
    "pattern", [wording._ASKED.pattern, *(one.pattern for one, _instead in wording._PASSAGES), *wording._MODULES]
)
def test_each_pattern_matches_a_module_message(pattern):
    assert any(map(re.compile(pattern).search, messages(MODULE_UTILS)))


def test_the_advice_to_merge_names_the_runbook_variable():
    advice = [
        wording.in_runbook("cluster_loss", {"on_conflict"}, one)
        for one in messages(MODULE_UTILS)
        if "on_conflict" in one
    ]
    assert any("cluster_loss_on_conflict to merge" in one for one in advice)


#: No runbook does what the messages with these names advise, or no runbook prints them.
WITHOUT_RUNBOOK = {
    *("jetstream_account_backup", "jetstream_account_export", "jetstream_account_restore", "jetstream_backup_copy"),
    *("jetstream_backup_fetch", "jetstream_backup_info", "jetstream_backup_merge", "jetstream_backup_prune"),
    *("jetstream_stream", "jetstream_stream_backup", "jetstream_stream_restore", "jetstream_salvage"),
}


def test_advice_names_no_module_whose_work_a_runbook_does():
    modules = {path.stem for path in (PLUGINS / "modules").glob("jetstream_*.py")} - WITHOUT_RUNBOOK
    reworded = wording.in_runbook("assess", (), [*messages(MODULE_UTILS), *messages(PLUGINS / "plugin_utils")])
    assert [one for one in reworded if re.search(r"\b[Rr]un\b", one) and modules & {*re.findall(r"\w+", one)}] == []


@pytest.mark.parametrize(
    ("message", "reworded"),
    [
        ("Exclude them with exclude_subjects or until.", "Exclude them with restore_exclude_subjects or until."),
        ("Restore it with on_conflict: replace.", "Restore it with restore_on_conflict: replace."),
        ("Merge with redeliver: true, add since: 1.", "Merge with restore_redeliver: true, add restore_since: 1."),
        ("Set restore_on_conflict to merge.", None),
        ("The backup set since 10:00 is in /srv/temp_path now.", None),
        ("run it with -e restore_streams=temp_path", None),
        ("safety_backup", None),
    ],
)
def test_only_options_become_variables(message, reworded):
    assert wording.in_runbook("restore", {"safety_backup"}, message) == (reworded or message)


def test_the_kubernetes_pattern_matches_all_advice_to_add_a_server():
    advice = [one for one in messages(PLUGINS / "plugin_utils/runbooks") if "a new name" in one]
    assert advice
    assert [one for one in wording.on_kubernetes(advice) if "a new name" in one] == []
