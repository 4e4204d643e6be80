# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""docs/automation.md shows the workflows that there are."""

from __future__ import annotations

from tools.awx import load, page, surveys
from tools.awx.content import templates

CONTENT = load.content()
PAGE = page.PAGE.read_text(encoding="utf-8")


def test_every_workflow_is_listed_as_it_is() -> None:
    assert page.written(PAGE, CONTENT) == PAGE, "run make generate"
    assert "| NATS lost server | assess → plan (always) → approval → **node loss** → assess |" in PAGE


def test_a_changed_workflow_makes_another_table() -> None:
    first, *others = CONTENT["controller_workflows"]
    edited = {**first, "workflow_nodes": first["workflow_nodes"][1:]}
    assert page.written(PAGE, {**CONTENT, "controller_workflows": [edited, *others]}) != PAGE


def test_no_survey_asks_for_a_secret() -> None:
    for template in templates():
        for question in surveys.survey(template.role):
            assert question.item["type"] != "password"
            assert not question.option.endswith(("_key", "_password", "_token", "_seed")), question.option
