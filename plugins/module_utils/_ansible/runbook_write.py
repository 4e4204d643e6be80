# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The files that a runbook leaves on its host, and the directories in which it can leave them."""

from __future__ import annotations

import errno

from .._base.files import replace_files
from .._base.homes import is_last_resort, require_private, state_directory
from .._base.writable import obstacle
from .argspec import ArgumentSpec
from .module import Context, Outcome

WRITE = ArgumentSpec(
    {
        # The contents are not secret. But they are long, and the log of the host would get them.
        "files": {"type": "dict", "no_log": True},
        "directories": {"type": "list", "elements": "str"},
        "defaults": {"type": "dict"},
    },
    required_one_of=(("files", "directories", "defaults"),),
)


async def write(context: Context) -> Outcome:
    """The work of runbook_write."""
    params, files = context.params, context.params["files"] or {}
    if not context.check_mode:
        replace_files(files)
    found = {one: obstacle(one, probe=not context.check_mode) for one in params["directories"] or ()}
    unwritable = [
        {
            "directory": directory,
            "exists": one.exists,
            "cause": "full" if one.errno in (errno.ENOSPC, errno.EDQUOT) else "denied",
            "reason": one.reason,
        }
        for directory, one in found.items()
        if one
    ]
    defaults = {name: _usable(name, default) for name, default in (params["defaults"] or {}).items()}
    return Outcome(bool(files), {"unwritable": unwritable, "defaults": defaults})


def _usable(name: str, default: str) -> str:
    found = obstacle(default, probe=False)
    if not found:
        return default
    own = state_directory(name)
    # With a second repository beside an existing one, a restore would not find the newest backups.
    if name == "backups" and (found.exists or is_last_resort(own)):
        return default
    require_private(own)
    return own
