# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Remembers that people know of a unit's failure, so that its runbook and its ExecStopPost do not both tell them."""

from __future__ import annotations

import contextlib
import os
import time

from ansible_collections.natsops.jetstream.plugins.module_utils._base.files import replace_file

#: The units of a backup host name their marker file in this environment variable. Other runs have none.
VARIABLE = "NATSOPS_NOTIFIED_FILE"
# Seconds until a continuous backup that keeps failing says so again.
_REPEAT_AFTER = 3600


def recently() -> bool:
    """Whether the current failure is already known."""
    with contextlib.suppress(KeyError, OSError):
        return 0 <= time.time() - os.stat(os.environ[VARIABLE]).st_mtime < _REPEAT_AFTER
    return False


def record() -> None:
    """Note a delivered notification. On a full disk, people get two."""
    with contextlib.suppress(KeyError, OSError):
        replace_file(os.environ[VARIABLE], b"")


def clear() -> None:
    """Let the next failure notify again."""
    with contextlib.suppress(KeyError, OSError):
        os.unlink(os.environ[VARIABLE])
