# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The page about a repository after a year: it stays small, and its charts hide nothing."""

from __future__ import annotations

import datetime
import re
from typing import Any

from ansible_collections.natsops.jetstream.plugins.module_utils._render import repository_page
from ansible_collections.natsops.jetstream.plugins.module_utils._render.overview import make_overview
from ansible_collections.natsops.jetstream.plugins.module_utils._render.repository_page import page

BEGIN = datetime.datetime(2026, 1, 1, 2, tzinfo=datetime.timezone.utc)
SETS, STREAMS = 365, 400


def one_set(number: int) -> dict[str, Any]:
    """A set of each day; the run of day 100 took 90 minutes instead of one."""
    begun = BEGIN + datetime.timedelta(days=number)
    finished = begun + datetime.timedelta(minutes=90 if number == 100 else 1)
    return {
        "set": begun.strftime("%Y%m%dT%H%M%SZ"),
        "whole": True,
        "complete": True,
        "newest": number == SETS - 1,
        "finished_at": finished.isoformat(),
        "checked": finished.isoformat(),
        "trouble": "",
        "size": 1 << 20,
        "oldest": begun.isoformat(),
    }


def test_a_year_of_sets_makes_a_small_page() -> None:
    sets = [one_set(number) for number in range(SETS)]
    cell = {
        "status": "new",
        "messages": 5,
        "bytes": 9,
        "size": 9,
        "problems": [],
        "drill": None,
        "backed_up": sets[-1]["finished_at"],
        "verified": {"level": "quick", "time": "", "valid": True},
    }
    cells = {one["set"]: cell for one in sets[-14:]}
    streams = [{"stream": f"S{number}", "newest": cell, "cells": cells} for number in range(STREAMS)]
    account = {"account": "APP", "named": "APP", "directory": "/b/APP", "newest": sets[-1]["set"], "sets": sets}
    made = page(make_overview("/b", [{**account, "streams": streams}], 0))
    assert len(made) < 1_000_000
    lines = re.findall(r'<polyline points="([^"]*)"', made)
    assert len(lines) == 3
    assert all(SETS / 5 < len(line.split()) <= repository_page.POINTS for line in lines)
    assert "Backup duration: latest 60 s, maximum 90 min" in made
    assert sum(point.endswith(",0.0") for point in lines[2].split()) == 1
    assert "latest 24 h 1 min, maximum 25 h 30 min" in made


def test_a_first_set_has_no_chart() -> None:
    assert repository_page.charts({"sets": [one_set(0)], "streams": []}) == ""
