# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Times and durations as servers write them."""

from __future__ import annotations

import datetime
import re


def epoch(text: str) -> float | None:
    """Seconds since the epoch of an RFC 3339 time as Go writes it (UTC); C(None) if it is not one."""
    match = re.match(r"(\d{4}-\d\d-\d\dT\d\d:\d\d:\d\d)(\.\d+)?Z$", text)
    if not match:
        return None
    whole = datetime.datetime.strptime(match[1] + "+0000", "%Y-%m-%dT%H:%M:%S%z").timestamp()
    return whole + float(match[2] or 0)


def skew(now: str, at: float) -> float:
    """How many seconds a server's clock is ahead of this host's."""
    there = epoch(now)
    return 0.0 if there is None else round(there - at, 3)


def seconds(uptime: str) -> float | None:
    """The seconds of a duration such as C(1d2h3m4s)."""
    units = {"y": 31536000, "d": 86400, "h": 3600, "m": 60, "s": 1}
    parts = re.findall(r"(\d+)([ydhms])", uptime)
    return float(sum(int(number) * units[unit] for number, unit in parts)) if parts else None
