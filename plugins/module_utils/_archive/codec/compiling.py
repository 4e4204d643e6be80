# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compiles loops with numba, once for each machine and user.

numba keeps its work beside the source file. Ansible unpacks modules into another place each time, so the source is
copied into the user's cache first.
"""

from __future__ import annotations

import contextlib
import hashlib
import importlib
import importlib.util
import inspect
import os
import sys
import types
import typing as t

from ..._files.cache import cache_directory
from ..._files.trees import remove_path
from ..._files.writing import replace_file

T = t.TypeVar("T")
#: Returns the compiled form of the function with this name. Its first call compiles it, or loads it from the cache.
Compile = t.Callable[[str], t.Any]


def compiled(module: types.ModuleType, make: t.Callable[[Compile], T]) -> T | None:
    """Return what C(make) builds from the functions of a module; None if numba is missing or does not work.

    C(make) has to call each function once. If the cache is damaged or full, the functions are compiled without it.
    """
    try:
        numba: t.Any = importlib.import_module("numba")
    except (ImportError, SystemError):
        return None

    def build(source: types.ModuleType) -> T:
        for helper in getattr(source, "HELPERS", ()):
            numba.extending.register_jitable(helper)
        return make(lambda name: numba.njit(nogil=True, cache=source is not module)(getattr(source, name)))

    # With NUMBA_CACHE_DIR, numba would load code from a directory that nobody has checked.
    cache = "" if numba.config.CACHE_DIR else cache_directory()
    if cache:
        text = inspect.getsource(module).encode()
        place = os.path.join(cache, f"loops_{hashlib.sha256(text).hexdigest()[:16]}")
        try:
            return build(_copy(text, place))
        except Exception:  # a damaged file can raise any error while it is loaded
            with contextlib.suppress(OSError):
                remove_path(place)
    try:
        return build(module)
    except numba.core.errors.NumbaError:
        return None


def _copy(text: bytes, place: str) -> types.ModuleType:
    """Import the copy of a file of this package from the directory C(place)."""
    path = os.path.join(place, "loops.py")
    if not os.path.exists(path):
        os.makedirs(place, 0o700, exist_ok=True)
        replace_file(path, text)
    spec: t.Any = importlib.util.spec_from_file_location(f"{__package__}.{os.path.basename(place)}", path)
    sys.modules[spec.name] = module = importlib.util.module_from_spec(spec)
    spec.loader.exec_module(module)
    return module
