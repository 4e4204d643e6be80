# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Only `_snapshot/verdict.py` decides what a stream has lost."""

import ast

import pytest

from tools import checkout

PLUGINS = checkout.ROOT / "plugins"
FIELDS = {"first_seq", "last_seq", "first_ts", "last_ts", "created"}


def comparisons(source):
    """The functions that compare a sequence or a time of one state with that of another."""

    def owners(node):
        return {
            ast.unparse(one.value) for one in ast.walk(node) if isinstance(one, ast.Attribute) and one.attr in FIELDS
        }

    functions = (one for one in ast.walk(ast.parse(source)) if isinstance(one, (ast.FunctionDef, ast.AsyncFunctionDef)))
    return {
        function.name
        for function in functions
        for node in ast.walk(function)
        if isinstance(node, ast.Compare) and len(owners(node)) > 1
    }


#: Where a backup, a saved cluster state or a live stream meets an earlier state.
SCOPE = (
    *("module_utils/_backup/**/*.py", "module_utils/_repository/**/*.py", "module_utils/_restore/recover/*.py"),
    *("module_utils/_cluster/findings/losses.py", "module_utils/_restore/merge/history.py"),
    *("module_utils/_ansible/**/*.py", "module_utils/_snapshot/**/*.py", "plugin_utils/**/*.py"),
)
#: The comparisons in that scope besides the verdict. None of them can say that nothing was lost.
OTHER_QUESTIONS = {
    "what a mirror has beyond its origin or the origin's backup": "mirrors._after_backup mirrors._after_origin",
    "finds evidence": "continuity._overlap evidence.restores_since merge_log.in_effect",
    "skips an unchanged stream": "compare.unchanged_since pool.continues tracks.is_doubtful tracks.is_rewritten",
    "checks one snapshot": "full.judge_completeness suspect.kept_all",
    "orders the streams of a consistent backup": "order._lacks order._overtaken order.has_more order.positions",
    "chooses a backup or a remedy": "as_of._consider plan._compared sets._has_same_history states.on_conflict_for",
    "applies an accepted loss or ranks sources": "losses._is_certain losses._is_outdated",
    "describes a verdict": "events._add_consumers events._purge_text cluster_loss._lost_of",
    "finds where a merge renumbers": "history._compare",
    "ends an incremental backup": "read.check_identity",
}


def test_nothing_else_compares_two_states():
    """To find out what a stream has lost, call `judge`. Do not extend the list for that."""
    paths = {path for pattern in SCOPE for path in PLUGINS.glob(pattern) if path.stem not in ("verdict", "purges")}
    found = {f"{path.stem}.{name}" for path in paths for name in comparisons(path.read_text(encoding="utf-8"))}
    assert found == {name for names in OTHER_QUESTIONS.values() for name in names.split()}


def test_a_new_comparison_is_noticed():
    assert comparisons("def lost(a, b):\n    return a.state.last_seq < b.last_seq") == {"lost"}


def calls(path):
    nodes = ast.walk(ast.parse(path.read_text(encoding="utf-8")))
    return {ast.unparse(one.func) for one in nodes if isinstance(one, ast.Call)}


@pytest.mark.parametrize(
    "name",
    [
        "module_utils/_backup/plan.py",
        "module_utils/_backup/sets.py",
        "module_utils/_backup/continuous/interval.py",
        "module_utils/_repository/remote/inherited.py",
        "module_utils/_repository/timeline/events.py",
        "module_utils/_cluster/findings/losses.py",
        "module_utils/_restore/merge/history.py",
        "module_utils/_restore/recover/recovery.py",
        "plugin_utils/runbooks/cluster_loss.py",
        "plugin_utils/runbooks/quorum_loss.py",
    ],
)
def test_backups_retention_reports_merges_and_repairs_ask_for_the_verdict(name):
    assert calls(PLUGINS / name) & {"judge", "judge_live"}


def test_only_the_verdict_counts_removals():
    assert [path.name for path in PLUGINS.rglob("*.py") if "removal" in calls(path)] == ["verdict.py"]
