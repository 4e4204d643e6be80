# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The draws of the family `sites`, and how it translates sequences."""

from __future__ import annotations

from twin.case import PHASES
from twin.families import FAMILIES, draw
from twin.sites.numbering import Numbering
from twin.sites.twins import OPERATOR
from twin.sites.verbs import VERBS
from twin.steps import STEPS


def test_every_step_and_verb_is_drawn():
    cases = [draw(seed, family="sites") for seed in range(500)]
    assert {step["do"] for case in cases for phase in PHASES for step in getattr(case, phase)} == {*STEPS, *OPERATOR}
    for name, (_function, _weight, choices) in VERBS.items():
        for option, values in choices.items():
            assert {case.verb[option] for case in cases if case.verb["do"] == name} == set(values)
    assert {case.servers for case in cases} == {1, 3}


def test_seeds_choose_every_family():
    assert {draw(seed).family for seed in range(30)} == set(FAMILIES)


def test_messages_behind_a_deleted_tail_have_the_sequences_of_the_first_twin():
    numbering = Numbering()
    assert not numbering
    numbering.cut(3, 5)
    assert numbering
    assert [numbering.first(seq) for seq in (3, 4, 5)] == [3, 6, 7]
    assert [numbering.end(last) for last in (3, 4)] == [5, 6]
    assert [numbering.second(seq) for seq in (3, 4, 6, 7)] == [3, 4, 4, 5]


def test_a_second_move_can_cut_behind_the_first_or_before_it():
    behind, before = Numbering(), Numbering()
    for numbering, last in ((behind, 4), (before, 2)):
        numbering.cut(3, 5)
        numbering.cut(last, 6)
    assert [behind.first(seq) for seq in (3, 4, 5)] == [3, 6, 9]
    assert [before.first(seq) for seq in (2, 3, 4)] == [2, 9, 10]
