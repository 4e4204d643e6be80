# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""How the judge compares what two consumers deliver."""

from __future__ import annotations

import pytest

from twin.case import Fault
from twin.picture import Message
from twin.twins import require_work


def messages(*sequences, data=b"job"):
    return [Message(seq, "", "S.a", (), data) for seq in sequences]


def test_a_wrong_payload_is_shown():
    with pytest.raises(Fault, match=r"work_differs: S > w .*'jab'.*'job'"):
        require_work("S", "w", messages(4), messages(4, data=b"jab"), had=set())


def test_only_redeliveries_may_come_in_any_order():
    require_work("S", "w", messages(1, 2, 3), messages(2, 1, 3), had={1, 2})
    with pytest.raises(Fault, match="work_reordered"):
        require_work("S", "w", messages(1, 2, 3), messages(1, 3, 2), had={1})
