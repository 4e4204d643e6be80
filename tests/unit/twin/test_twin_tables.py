# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The planted bugs still apply, and the judge names exactly the server bugs that have a reproduction."""

from __future__ import annotations

import ast
import re
from pathlib import Path

import pytest

import twin
from servers.ansible import CHECKOUT
from twin.planted import PLANTED
from twin.server_bugs import BUGS


@pytest.mark.parametrize("name", PLANTED)
def test_a_planted_bug_applies(name):
    assert ast.parse(PLANTED[name].applied(CHECKOUT)).body


def test_each_server_bug_has_a_reproduction_and_a_use():
    paths = [one for one in Path(twin.__file__).parent.rglob("*.py") if one.name != "server_bugs.py"]
    text = "".join(one.read_text(encoding="utf-8") for one in paths)
    assert set(re.findall(r"[Ss]erver[\s#]+bug[\s#]+`(\w+)`", text)) == set(BUGS)
