# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compiles the kernels into an object file. It runs in a child process, because numba needs about 200 MiB."""

from __future__ import annotations

import importlib
import json
import sys
import typing as t

from . import highway_kernel, json_kernel, kernels

MODULES = (kernels, highway_kernel, json_kernel)
#: The arguments of each kernel: n is an integer; B, q and Q are pointers to arrays with these type codes.
SIGNATURES = {kernel: letters for module in MODULES for kernel, letters in module.KERNELS.items()}

#: The processors to compile for, each with the features that it needs, the best one first. The code in an image must
#: also run on other hosts than the one that built it.
_X86 = {"x86-64-v3": "avx avx2 bmi bmi2 cx16 f16c fma lzcnt movbe popcnt sahf sse4.2 xsave", "x86-64": ""}


def processors(llvm: t.Any) -> dict[str, str]:
    """Those of this architecture."""
    return _X86 if llvm.get_process_triple().startswith("x86_64") else {"generic": ""}


def target(llvm: t.Any) -> str:
    """The best of the `processors` whose code this host can run."""
    try:
        features = llvm.get_host_cpu_features()
    except RuntimeError:
        features = {}
    return next(name for name, needs in processors(llvm).items() if all(map(features.get, needs.split())))


def machine(llvm: t.Any, processor: str) -> t.Any:
    """A target machine for code that is loaded into memory."""
    llvm.initialize_native_target()
    llvm.initialize_native_asmprinter()
    return llvm.Target.from_triple(llvm.get_process_triple()).create_target_machine(jit=True, cpu=processor)


def _register(numba: t.Any) -> None:
    """Make the helpers callable from compiled code."""
    extending, cgutils = numba.extending, importlib.import_module("numba.core.cgutils")

    def generate(_context: t.Any, builder: t.Any, signature: t.Any, values: t.Any) -> None:
        source, start, out, at, length = values
        size = signature.args[0].dtype.bitwidth // 8
        cgutils.raw_memmove(builder, builder.gep(out, [at]), builder.gep(source, [start]), length, size)

    def typed(_context: t.Any, source: t.Any, _start: t.Any, out: t.Any, _at: t.Any, _length: t.Any) -> t.Any:
        return numba.void(source, numba.int64, out, numba.int64, numba.int64), generate

    # numba resolves a kernel's globals when it compiles, and this process never runs the Python versions.
    for module in MODULES:
        vars(module).update(copy=extending.intrinsic(typed), u64=numba.uint64)
        for helper in module.HELPERS:
            extending.register_jitable(error_model="numpy", no_cfunc_wrapper=True)(helper)


def main() -> None:
    """Print one JSON line with the exported and the imported symbols, then the object file for NUMBA_CPU_NAME."""
    numba: t.Any = importlib.import_module("numba")
    llvm: t.Any = importlib.import_module("llvmlite.binding")
    _register(numba)
    arrays = {"B": numba.uint8, "q": numba.int64, "Q": numba.uint64}
    exports, modules = {}, []
    for kernel, letters in SIGNATURES.items():
        kinds = [numba.int64 if letter == "n" else numba.types.CPointer(arrays[letter]) for letter in letters]
        built = numba.cfunc(numba.int64(*kinds), error_model="numpy")(kernel)
        exports[kernel.__name__] = built.native_name
        modules.append(llvm.parse_assembly(built.inspect_llvm()))
    linked = modules.pop()
    for other in modules:
        linked.link_in(other)
    symbols = (*linked.functions, *linked.global_variables)
    imports = [one.name for one in symbols if one.is_declaration and not one.name.startswith("llvm.")]
    code = machine(llvm, numba.config.CPU_NAME).emit_object(linked)
    sys.stdout.buffer.write(json.dumps([exports, imports]).encode() + b"\n" + code)
