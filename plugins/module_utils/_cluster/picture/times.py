# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Times and durations as servers write them."""

from __future__ import annotations

import re

from ..._text.times import SECOND, parse_ns


def skew(now: str, at: float) -> float:
    """How many seconds a server's clock is ahead of this host's."""
    try:
        return round(parse_ns(now) / SECOND - at, 3) if now.endswith("Z") else 0.0
    except ValueError:
        return 0.0


def seconds(uptime: str) -> float | None:
    """The seconds of a duration such as C(1d2h3m4s)."""
    units = {"y": 31536000, "d": 86400, "h": 3600, "m": 60, "s": 1}
    parts = re.findall(r"(\d+)([ydhms])", uptime)
    return float(sum(int(number) * units[unit] for number, unit in parts)) if parts else None
