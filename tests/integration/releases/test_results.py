# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The program that ran with each release runs today, and finds all that it found in results and reports."""

from __future__ import annotations

import json

import pytest
import yaml

from releases import HERE, RELEASES
from releases.program import PARTS, Program, shape
from servers.ansible import collections_path

WRONG = yaml.safe_load((HERE / "accepted.yml").read_text(encoding="utf-8"))["results"]
_SLOW = ("sets in V1", "sites", "cluster")


def kept(version, name):
    return json.loads((HERE / version / name).read_text(encoding="utf-8"))


def test_a_shape_has_fields_types_and_verdicts():
    whole = shape({"streams": [{"status": "done", "messages": 1}]})
    assert whole <= shape({"streams": [{"status": "done", "messages": 2.5, "new": None}]})
    assert whole - shape({"streams": [{"status": "ok", "messages": "1"}]}) == {
        'streams[].status is "done"',
        "streams[].messages is a number",
    }


@pytest.mark.timeout(900)
@pytest.mark.parametrize("part", [pytest.param(one, marks=[pytest.mark.slow] * (one in _SLOW)) for one in PARTS])
def test_results_have_all_that_they_had(part, tmp_path):
    program = Program(collections_path(), kept(RELEASES[-1], "interface.json"), tmp_path)
    PARTS[part](program)
    assert program.shapes
    lacking = {}
    for version in RELEASES:
        for name, fields in kept(version, "results.json").items():
            own, _colon, step = name.partition(": ")
            wrong = tuple(WRONG.get(version, {}).get(step, ()))
            promised = {one for one in fields if own == part and not one.startswith(wrong)}
            if gone := sorted(promised - set(program.shapes.get(step, ()))):
                lacking[version, step] = gone
    assert lacking == {}
