# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What Ansible's output is shown on."""

from __future__ import annotations

import io
import os
import sys

from ansible.utils import color
from ansible.utils.display import Display
from ansible_collections.natsops.jetstream.plugins.module_utils._render.table import WIDTH

# Longer lines are hard to read.
_WIDEST = 160


def on_terminal() -> bool:
    """Whether a person watches. A worker process has no terminal, but it knows whether Ansible found one."""
    in_controller = any(name in os.environ for name in ("CI", "JOB_ID", "AWX_ISOLATED_DATA_DIR"))
    return bool(color.ANSIBLE_COLOR) and not in_controller


def flush_each_line() -> None:
    """Let a pipe get each line at once. Ansible writes what a task displays in its main process, and never flushes."""
    if isinstance(sys.stdout, io.TextIOWrapper) and not sys.stdout.closed:
        sys.stdout.reconfigure(line_buffering=True)


def table_width() -> int:
    """The width for tables: that of the terminal, or a fixed one for logs."""
    return min(int(Display().columns), _WIDEST) if on_terminal() else WIDTH
