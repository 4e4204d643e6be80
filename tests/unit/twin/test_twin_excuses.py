# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A warning excuses only what both it and the judge's own observation cover."""

from __future__ import annotations

import pytest

from twin.case import Fault
from twin.excuses import Excuses, Rules

RULES = Rules()
RULES.rule("messages_redelivered", "given_up", excuses="work_again")(lambda delivered, _warning: delivered)
WARNING = {"code": "messages_redelivered", "cause": "given_up", "stream": "S", "consumer": "w", "msg": "text"}


def admitted(delivered, **fields):
    excuses = Excuses()
    excuses.admit(RULES, {"warning_details": [{**WARNING, **fields}]}, delivered)
    return excuses


@pytest.mark.parametrize(
    ("fields", "left"),
    [
        ({}, {4}),
        ({"first_seq": 2, "last_seq": 9}, {1, 4}),
        ({"messages": 3}, {4}),
        ({"messages": 2}, {1, 2, 3, 4}),
        ({"consumer": "other"}, {1, 2, 3, 4}),
        ({"stream": "other"}, {1, 2, 3, 4}),
        ({"stream": None}, {1, 2, 3, 4}),
    ],
)
def test_an_excuse_is_bounded(fields, left):
    assert admitted({1, 2, 3}, **fields).unexcused("work_again", "S", {1, 2, 3, 4}, "w") == left


def test_an_excuse_is_for_one_kind_of_fault_until_it_is_revoked():
    excuses = admitted({1})
    excuses.require("work_again", "S", {1}, "")
    with pytest.raises(Fault, match="work_lost"):
        excuses.require("work_lost", "S", {1}, "")
    excuses.revoke("work_again")
    with pytest.raises(Fault, match="work_again"):
        excuses.require("work_again", "S", {1}, "")


@pytest.mark.parametrize(("delivered", "fields"), [((), {}), ({1}, {"cause": "other"}), ({1}, {"code": "other"})])
def test_a_warning_without_a_precondition_is_a_fault(delivered, fields):
    with pytest.raises(Fault, match="needless_warning"):
        admitted(delivered, **fields)
