# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Admission control for tests that run side by side.

Most tests wait for servers, and some keep a core busy for minutes. No fixed number of workers suits both: too few leave
the machine idle, and too many starve the elections of clusters. So there are many, and each waits for a free core
before its next test.
"""

from __future__ import annotations

import os
import random
import time
from pathlib import Path

#: Set by the full tier. A single run of pytest has few workers, and need not wait.
VARIABLE = "NATSOPS_PACED"
_LOAD = Path("/proc/loadavg")
# Seconds. Other programs can keep a machine busy for ever.
_LONGEST = 900


def wait_for_cpu():
    """Return when at most one task waits for a core."""
    end = time.monotonic() + _LONGEST
    while os.environ.get(VARIABLE) and _LOAD.exists() and time.monotonic() < end and _is_busy():
        time.sleep(random.SystemRandom().uniform(0.2, 1))


def _is_busy():
    for _sample in range(3):
        # The averages in this file lag by a minute. Its count of runnable tasks does not, and includes this one.
        if int(_LOAD.read_text(encoding="ascii").split()[3].partition("/")[0]) - 1 > os.cpu_count() + 1:
            return True
        time.sleep(0.01)
    return False
