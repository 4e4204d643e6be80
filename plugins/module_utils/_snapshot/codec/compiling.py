# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compiles loops with numba, which keeps the machine code for later runs.

A loop takes numbers and addresses, returns a number and raises nothing. Other threads go on while it runs.

numba keeps code beside the source file of a function. But Ansible sends the source in a zip file, and each task has it
at another path. So the function is given a copy of its source in the user's cache as its file.
"""

from __future__ import annotations

import contextlib
import ctypes
import importlib
import inspect
import sys
import types
import typing as t

from ..._base.cache import cached_source, record_checksum

#: A compiled loop. For an address it takes bytes, or the result of address().
Loop = t.Callable[..., int]
# The machine code lives as long as these objects.
_built: list[t.Any] = []
_registered: set[t.Any] = set()


def u64(value: t.Any) -> t.Any:
    """In a compiled loop: the value as a number of 64 bits without a sign."""
    raise NotImplementedError(f"{value} can only be converted in compiled code")


def address(buffer: t.Any) -> t.Any:
    """Return the address of a bytearray or an array for a loop. The buffer cannot change its size meanwhile."""
    return (ctypes.c_char * 0).from_buffer(buffer)


def compiled(function: t.Callable[..., int], arguments: str, *modules: types.ModuleType) -> Loop | None:
    """Return the compiled form of a function; None if numba is missing or does not work.

    - arguments: a letter for each. n is a number. B, q and Q are addresses of arrays with these type codes.
    - modules: all whose code it uses. Their HELPERS list the functions that it may call.

    If the cache is damaged, full or not safe, the function is compiled again.
    """
    try:
        # The import also fails where the system lets no memory become code, as under MemoryDenyWriteExecute.
        numba: t.Any = importlib.import_module("numba")
        _register(numba, modules)
        arrays = {"B": numba.uint8, "q": numba.int64, "Q": numba.uint64}
        kinds = [numba.int64 if letter == "n" else numba.types.CPointer(arrays[letter]) for letter in arguments]
        signature = numba.int64(*kinds)
        built = _cached(numba, function, signature, modules) or numba.cfunc(signature, error_model="numpy")(function)
    except Exception:  # numba that does not fit to Python or numpy raises any error; plain Python does the same work
        return None
    _built.append(built)
    # Unlike numba's own prototype, this one takes bytes for an address.
    kinds = [ctypes.c_int64 if letter == "n" else ctypes.c_void_p for letter in arguments]
    return t.cast("Loop", ctypes.CFUNCTYPE(ctypes.c_int64, *kinds)(built.address))


def _register(numba: t.Any, modules: t.Iterable[types.ModuleType]) -> None:
    """Let compiled code call u64 and the helpers of these modules."""

    def cast(value: t.Any) -> t.Any:
        return numba.uint64(value)

    if u64 not in _registered:
        numba.extending.overload(u64, strict=False)(lambda value: cast)  # noqa: ARG005  numba compares the names
        _registered.add(u64)
    for helper in {one for module in modules for one in module.HELPERS} - _registered:
        numba.extending.register_jitable(error_model="numpy")(helper)
        _registered.add(helper)


def _cached(numba: t.Any, function: t.Any, signature: t.Any, modules: t.Iterable[types.ModuleType]) -> t.Any:
    """Load a function from numba's cache, or compile it into the cache. Return None if the cache is of no use."""
    # The user's own settings for numba could name a directory that others may write to.
    numba.config.CACHE_DIR, numba.config.CACHE_LOCATOR_CLASSES = "", "InTreeCacheLocator"
    with contextlib.suppress(Exception):  # numba passes on every error of the disk and of pickle
        source = "".join(inspect.getsource(one) for one in (*modules, sys.modules[__name__]))
        path = cached_source(function.__name__, source.encode())
        moved = types.FunctionType(function.__code__.replace(co_filename=path), function.__globals__)
        built = numba.cfunc(signature, error_model="numpy", cache=True)(moved)
        if not built.cache_hits:
            record_checksum(path)
        return built
    return None
