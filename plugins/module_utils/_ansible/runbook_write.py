# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The files that a runbook leaves on its host."""

from __future__ import annotations

from .._base.files import replace_files
from .argspec import ArgumentSpec
from .module import Context, Outcome

# The contents are not secret. But they are long, and the log of the host would get them.
WRITE = ArgumentSpec({"files": {"type": "dict", "required": True, "no_log": True}})


async def write(context: Context) -> Outcome:
    """The work of runbook_write."""
    files = context.params["files"]
    if not context.check_mode:
        replace_files(files)
    return Outcome(changed=bool(files))
