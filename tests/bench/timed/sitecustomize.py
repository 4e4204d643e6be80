# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Python imports this file at its start, because `playbook.py` puts its folder on the path. It measures CPU time.

Each process adds lines to the file $NATSOPS_TIMED: a part, its seconds, and the bytes that were packed.
"""

from __future__ import annotations

import atexit
import builtins
import os
import sys
import time
import zipimport
from collections.abc import Callable
from typing import Any

PLACE = os.environ.get("NATSOPS_TIMED", "")
_spent = {"compile": 0.0, "import": 0.0}


def note(part: str, seconds: float, size: int = 0) -> None:
    """Add a line."""
    with open(PLACE, "a", encoding="utf-8") as file:
        print(part, seconds, size, file=file)


def summed(part: str, function: Callable[..., Any]) -> Callable[..., Any]:
    """The function, with the time of its outermost calls added to `part`."""
    depth = 0

    def timed(*args: Any, **options: Any) -> Any:
        nonlocal depth
        depth, started = depth + 1, time.thread_time()
        try:
            return function(*args, **options)
        finally:
            depth -= 1
            if not depth:
                _spent[part] += time.thread_time() - started

    return timed


def module_ends() -> None:
    """Note the parts of a module's process."""
    note("compile", _spent["compile"])
    note("import", _spent["import"] - _spent["compile"])
    note("work", time.process_time() - _spent["import"])


def time_packing() -> None:
    """Note what Ansible needs to find, read and zip the files of each module."""
    packer: Any = sys.modules["ansible.executor.module_common"]
    find = packer.recursive_finder

    def timed(name: str, full_name: str, source: bytes, archive: Any, *more: Any) -> Any:
        started = time.process_time()
        found = find(name, full_name, source, archive, *more)
        note("pack", time.process_time() - started, sum(one.file_size for one in archive.infolist()))
        return found

    packer.recursive_finder = timed


if PLACE:
    if "playbook" in sys.orig_argv:
        os.register_at_fork(after_in_child=time_packing)
    else:
        zipimport._compile_source = summed("compile", zipimport._compile_source)  # type: ignore[attr-defined]
        builtins.__import__ = summed("import", builtins.__import__)
        atexit.register(module_ends)
