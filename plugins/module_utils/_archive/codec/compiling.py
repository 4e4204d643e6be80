# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compiles loops with numba, once for each machine and user.

The import of numba takes longer than the check of 300 MB. So the machine code is kept in the user's cache, and later
runs load it with llvmlite alone. Such code cannot call Python or numba's library. A loop takes numbers and addresses,
returns a number, raises nothing and allocates nothing. Other threads go on while it runs.
"""

from __future__ import annotations

import contextlib
import ctypes
import hashlib
import importlib
import importlib.util
import os
import re
import types
import typing as t

from ..._files.cache import cache_directory
from ..._files.reading import SIDE_FILE, read_bytes
from ..._files.writing import replace_file

#: A compiled loop. For an address it takes bytes, or what L(address) returns.
Loop = t.Callable[..., int]
_DIGEST = 32
# numba wraps each function in one that reports errors to Python. Only the inner one is kept.
_WRAPPER = re.compile(r'^define [^\n]*@"?cfunc\..*?^}', re.MULTILINE | re.DOTALL)
# The machine code lives as long as these objects.
_engines: list[t.Any] = []
_registered: set[t.Any] = set()


def u64(value: t.Any) -> t.Any:
    """In a compiled loop: the value as a number of 64 bits without a sign."""
    raise NotImplementedError(f"{value} can only be converted in compiled code")


def address(buffer: t.Any) -> t.Any:
    """Return the address of a bytearray or an array for a loop. The buffer cannot change its size meanwhile."""
    return (ctypes.c_char * 0).from_buffer(buffer)


def compiled(function: t.Callable[..., int], arguments: str, *modules: types.ModuleType) -> Loop | None:
    """Return the compiled form of a function; None if numba is missing or does not work.

    - arguments: a letter for each. C(n) is a number. C(B), C(q) and C(Q) are addresses of such arrays.
    - modules: all whose code it uses. Their C(HELPERS) list the functions that it may call.

    If the cache is damaged or full, the function is compiled again.
    """
    if importlib.util.find_spec("numba") is None:
        return None
    name = f"natsops_{function.__name__}"
    try:
        llvm: t.Any = importlib.import_module("llvmlite.binding")
        llvm.initialize_native_target()
        llvm.initialize_native_asmprinter()
        target = (llvm.get_process_triple(), llvm.get_host_cpu_name(), llvm.get_host_cpu_features().flatten())
        machine = llvm.Target.from_triple(target[0]).create_target_machine(*target[1:], opt=3, jit=True)
        sources = [t.cast("t.Any", one.__spec__).loader.get_source(one.__name__) for one in modules]
        key = hashlib.sha256(repr((name, arguments, sources, target, llvm.llvm_version_info)).encode()).hexdigest()
        cache = cache_directory()
        path = cache and os.path.join(cache, f"{function.__name__}-{key[:32]}")
        code = _kept(path)
        if not code:
            code = _compile(llvm, machine, function, arguments, modules)
            if path:
                with contextlib.suppress(OSError):
                    replace_file(path, hashlib.sha256(code).digest() + code)
        engine = llvm.create_mcjit_compiler(llvm.parse_assembly(""), machine)
        engine.add_object_file(llvm.ObjectFileRef.from_data(code))
        engine.finalize_object()
        start = engine.get_function_address(name)
    except Exception:  # numba that does not fit to Python or numpy raises any error; plain Python does the same work
        return None
    _engines.append(engine)
    return _callable(start, arguments) if start else None


def _callable(start: int, arguments: str) -> Loop:
    """Call machine code as numba does: places for the result and for an error come first, and it returns a status."""
    kinds = [ctypes.c_int64 if letter == "n" else ctypes.c_void_p for letter in f"qq{arguments}"]
    native = ctypes.CFUNCTYPE(ctypes.c_int32, *kinds)(start)

    def loop(*values: t.Any) -> int:
        result = ctypes.c_int64()
        if native(ctypes.byref(result), ctypes.byref(ctypes.c_void_p()), *values):
            raise RuntimeError("a compiled loop raised an error")
        return result.value

    return loop


def _kept(path: str) -> bytes:
    """Return the machine code in a file; empty if there is none, or if it is damaged."""
    try:
        content = read_bytes(path, SIDE_FILE)
    except OSError:
        return b""
    return content[_DIGEST:] if hashlib.sha256(content[_DIGEST:]).digest() == content[:_DIGEST] else b""


def _compile(llvm: t.Any, machine: t.Any, function: t.Any, arguments: str, modules: t.Iterable[t.Any]) -> bytes:
    """Return the machine code of a function. Raises ValueError if it needs other code, and the errors of numba."""
    numba: t.Any = importlib.import_module("numba")

    def cast(value: t.Any) -> t.Any:
        return numba.uint64(value)

    if u64 not in _registered:
        numba.extending.overload(u64, strict=False)(lambda value: cast)  # noqa: ARG005  numba compares the names
        _registered.add(u64)
    for helper in {one for module in modules for one in module.HELPERS} - _registered:
        numba.extending.register_jitable(error_model="numpy")(helper)
        _registered.add(helper)
    arrays = {"B": numba.uint8, "q": numba.int64, "Q": numba.uint64}
    kinds = [numba.int64 if letter == "n" else numba.types.CPointer(arrays[letter]) for letter in arguments]
    built = numba.cfunc(numba.int64(*kinds), error_model="numpy")(function)
    module = llvm.parse_assembly(_WRAPPER.sub("", built.inspect_llvm()))
    inner = module.get_function(built.native_name.removeprefix("cfunc."))
    if len(list(inner.arguments)) != len(arguments) + 2:
        raise ValueError(f"numba calls {function.__name__} in an unknown way")
    inner.name = f"natsops_{function.__name__}"
    code: bytes = machine.emit_object(module)
    # LLVM ends the whole process if it cannot find a name when it loads the code.
    names = (one.name for one in (*module.functions, *module.global_variables) if one.is_declaration)
    foreign = [name for name in names if name.encode() in code]
    if foreign:
        raise ValueError(f"{function.__name__} needs {foreign}")
    return code
