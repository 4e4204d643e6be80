# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Loads the compiled kernels from an image or the user's cache, and has them compiled if they are not there.

Loading needs only llvmlite, which comes with numba: 0.1 s and 45 MiB. numba's own cache takes ten times as long, which
is more than a million small messages take.
"""

from __future__ import annotations

import contextlib
import ctypes
import importlib
import importlib.util
import inspect
import json
import sys
import typing as t

from ..._base import programs
from ..._base.cache import cached_code, keep_code
from . import compiler, highway

#: The compiled kernels by name. A pointer argument is bytes or an address. They release the GIL.
Kernels = t.Mapping[str, t.Callable[..., int]]
# numba's C wrapper calls these only to report an exception, and kernels raise none.
_UNREACHABLE = frozenset(
    (
        "numba_gil_ensure",
        "numba_gil_release",
        "numba_unpickle",
        "numba_do_raise",
        "numba_runtime_build_excinfo_struct",
        "NRT_Free",
    )
)
_TIMEOUT, _MAX_OUTPUT = 300.0, 16 << 20
# The machine code lives as long as these objects.
_loaded: list[t.Any] = []


def load(*, may_compile: bool) -> Kernels | None:
    """Return the kernels, or None if numba is missing or does not work, or if they would have to be compiled."""
    try:
        if importlib.util.find_spec("numba") is None or sys.byteorder != "little":
            return None
        llvm: t.Any = importlib.import_module("llvmlite.binding")
        # Without this test, running the code would crash under systemd's MemoryDenyWriteExecute.
        llvm.check_jit_execution()
        key = _key(llvm, compiler.target(llvm))
        code = cached_code(key)
        if not code and may_compile and (code := _compile(compiler.target(llvm))):
            with contextlib.suppress(OSError):
                keep_code(key, code)
        return _link(llvm, code) if code else None
    except Exception:  # an incompatible installation can raise anything, and plain Python does the same work
        return None


def ship(directory: str) -> list[str]:
    """Compile for each processor of this architecture into a directory. Returns those for which that has worked."""
    if importlib.util.find_spec("numba") is None:
        return []
    llvm: t.Any = importlib.import_module("llvmlite.binding")
    compiled = {processor: code for processor in compiler.processors(llvm) if (code := _compile(processor))}
    for processor, code in compiled.items():
        keep_code(_key(llvm, processor), code, directory)
    return list(compiled)


def _key(llvm: t.Any, processor: str) -> bytes:
    numba = t.cast("importlib.machinery.ModuleSpec", importlib.util.find_spec("numba"))
    sources = [inspect.getsource(one) for one in (compiler, highway, *compiler.MODULES)]
    return json.dumps([numba.origin, llvm.llvm_version_info, llvm.get_process_triple(), processor, sources]).encode()


def _compile(processor: str) -> bytes:
    command, env = programs.python(f"from {compiler.__name__} import main; main()")
    # The user's settings could disable the compiler, or print debug output.
    env = {name: value for name, value in env.items() if not name.startswith("NUMBA_")}
    env.update(NUMBA_CPU_NAME=processor, NUMBA_CPU_FEATURES="")
    status, code = programs.run(command, _TIMEOUT, _MAX_OUTPUT, env=env)
    return b"" if status else code


def _link(llvm: t.Any, code: bytes) -> Kernels | None:
    head, _newline, content = code.partition(b"\n")
    exports, imports = json.loads(head)
    process = ctypes.CDLL(None)
    for name in imports:
        # An unknown symbol raises AttributeError here. LLVM would abort the process.
        symbol = process["abort" if name in _UNREACHABLE else name]
        if not llvm.address_of_symbol(name):
            llvm.add_symbol(name, ctypes.cast(symbol, ctypes.c_void_p).value)
    engine = llvm.create_mcjit_compiler(llvm.parse_assembly(""), compiler.machine(llvm, compiler.target(llvm)))
    engine.add_object_file(llvm.ObjectFileRef.from_data(content))
    engine.finalize_object()
    _loaded.append(engine)
    found = {}
    for kernel, letters in compiler.SIGNATURES.items():
        kinds = [ctypes.c_int64 if letter == "n" else ctypes.c_void_p for letter in letters]
        pointer = engine.get_function_address(exports[kernel.__name__])
        if not pointer:
            return None
        found[kernel.__name__] = ctypes.CFUNCTYPE(ctypes.c_int64, *kinds)(pointer)
    return found
