# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Routine file checks that the controller can do without starting a module, if it is also the backup host.

Only the usual outcomes are decided here: a file is absent, or directories are writable. The module reports all others.
"""

from __future__ import annotations

import os
import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.writable import obstacle

from .report import Json
from .shared.modules import STAT, WRITE

MODULES = (STAT, WRITE)


def usual_result(module: str, options: Json, *, check_mode: bool) -> Json | None:
    """The result of one of MODULES, or None if it has to run."""
    if module == STAT:
        return {"changed": False, "stat": {"exists": False}} if _is_absent(options["path"]) else None
    defaults = options.get("defaults", {})
    if (
        options.keys() <= {"directories", "defaults"}
        and _are_writable(options.get("directories", ()), probe=not check_mode)
        and _are_writable(defaults.values(), probe=False)
    ):
        return {"changed": False, "unwritable": [], "defaults": defaults}
    return None


def _is_literal(path: object) -> bool:
    """Whether a path means the same here as in a module, which expands variables and has another working directory."""
    return isinstance(path, str) and path.startswith("/") and "$" not in path and "\0" not in path


def _is_absent(path: str) -> bool:
    if _is_literal(path):
        try:
            os.lstat(path)
        except OSError as exc:
            return isinstance(exc, FileNotFoundError)
    return False


def _are_writable(directories: t.Iterable[str], *, probe: bool) -> bool:
    return all(_is_literal(one) and not obstacle(one, probe=probe) for one in directories)
