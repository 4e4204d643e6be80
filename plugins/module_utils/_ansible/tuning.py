# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Settings for the short life of a module's process. They change only its speed and memory.

The importer saves most in a small backup, and the other two in a full check.
"""

from __future__ import annotations

import atexit
import ctypes
import gc
import os
import sys
import zipimport

_UTILS = os.path.dirname(os.path.dirname(__file__))
# Parameters of mallopt(3).
_TRIM_THRESHOLD, _MMAP_THRESHOLD, _ARENA_MAX = -1, -3, -8


class _Packed(zipimport.zipimporter):
    """Imports this collection from the archive that Ansible sends. Python would compile each file twice there."""

    def __init__(self, path: str) -> None:
        if not path.startswith(_UTILS):
            raise ImportError(path)
        super().__init__(path)

    def get_filename(self, fullname: str) -> str:
        """The name of a module's file, without compiling it. Ansible packs source files only."""
        name = os.path.join(self.archive, self.prefix, fullname.rpartition(".")[2])
        return os.path.join(name, "__init__.py") if self.is_package(fullname) else f"{name}.py"


def tune() -> None:
    """Apply the settings. Call it before the other imports."""
    if isinstance(sys.path_importer_cache.get(_UTILS), zipimport.zipimporter):
        sys.path_hooks.insert(0, _Packed)
        for path in [one for one in sys.path_importer_cache if one.startswith(_UTILS)]:
            del sys.path_importer_cache[path]
    # By default, Python looks for garbage after every 700 new objects. A module makes hardly any.
    gc.set_threshold(20_000)
    # Python would search all objects for garbage before it ends.
    atexit.register(gc.freeze)
    # The C library would give the memory of each chunk back to the system, and ask for it again for the next one.
    _mallopt(_MMAP_THRESHOLD, 8 << 20)
    _mallopt(_TRIM_THRESHOLD, 16 << 20)


def share_heap() -> None:
    """For a long run with many short threads. Each would get a heap of its own, and keep its peak size."""
    _mallopt(_ARENA_MAX, 1)


def _mallopt(parameter: int, value: int) -> None:
    mallopt = getattr(ctypes.CDLL(None), "mallopt", None)
    if mallopt is not None:
        mallopt(parameter, value)
