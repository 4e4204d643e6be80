# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Python imports this file at its start, because `playbook_environment` puts its folder on the path.

Every playbook parses Ansible's routing table, compiles the collection's plugins, and packs each module with all that it
imports. Every run of a module compiles that anew. This takes more time than the modules do, so the processes of one
test run share these results.
"""

from __future__ import annotations

import _imp
import contextlib
import gc
import marshal
import os
import sys
import tempfile
import zipimport
from collections.abc import Callable
from types import CodeType
from typing import Any

import isolation

PLACE = os.environ.get("NATSOPS_KEPT", "")
_make_directory: Any = tempfile.mkdtemp
_set_file_name: Any = getattr(_imp, "_fix_co_filename")  # noqa: B009  mypy does not know it
_compile: Any = getattr(zipimport, "_compile_source", None)


def cached(kind: str, source: bytes, convert: Callable[[], Any]) -> Any:
    """What `convert` returns, or what it has returned for the same source."""
    name = f"{sys.implementation.cache_tag}-{_imp.source_hash(len(source), source).hex()}"
    kept = os.path.join(PLACE, kind, name)
    with contextlib.suppress(OSError), open(kept, "rb") as file:
        return marshal.loads(file.read())
    result = convert()
    # Another user may not write there.
    with contextlib.suppress(OSError):
        os.makedirs(os.path.dirname(kept), exist_ok=True)
        with open(f"{kept}.{os.getpid()}", "wb") as new:
            new.write(marshal.dumps(result))
        os.replace(new.name, kept)
    return result


def compile_source(path: str, source: bytes, *module: str) -> CodeType:
    """Compile a file of an archive. Python 3.15 also passes `module`."""
    code: CodeType = cached("compiled", source, lambda: _compile(path, source, *module))
    _set_file_name(code, path)
    return code


def compile_plugin(source: bytes | str, filename: str, **options: Any) -> CodeType:
    """Compile a file of a collection. Ansible's loader keeps no bytecode."""
    code: CodeType = cached("compiled", os.fsencode(source), lambda: compile(source, filename, **options))
    _set_file_name(code, filename)
    return code


def share_controller_work(directory: str) -> None:
    """Connect a starting controller, whose temporary directory this is, to the caches."""
    from ansible.utils.collection_loader import _collection_finder, _collection_meta

    gc.set_threshold(50_000)  # it mostly imports, which leaves no garbage
    # Each ansible-core packs in its own way.
    packed = os.path.join(PLACE, "packed", sys.prefix.strip(os.sep).replace(os.sep, "-"))
    os.makedirs(packed, exist_ok=True)
    os.symlink(packed, os.path.join(directory, "ansiballz_cache"))
    parse = _collection_meta._meta_yml_to_dict
    vars(_collection_finder).update(
        compile=compile_plugin,
        _meta_yml_to_dict=lambda text, name: cached("routing", os.fsencode(text), lambda: parse(text, name)),
    )


def share_coverage_work() -> None:
    """To measure branches, coverage.py tokenizes each source file in each process."""
    from coverage import collector, sysmon

    # It also notes its caller's stack, for an error message. That inspects all modules, and so loads the lazy ones.
    vars(collector).update(short_stack=str)
    tokenize = sysmon.compute_multiline_map

    def statements(path: str) -> Any:
        with contextlib.suppress(OSError), open(path, "rb") as file:
            return cached("statements", file.read(), lambda: tokenize(path))
        return tokenize(path)

    vars(sysmon).update(compute_multiline_map=statements)


def make_directory(suffix: Any = None, prefix: Any = None, dir: Any = None) -> Any:
    """Make a temporary directory. A controller does that before it loads any collection."""
    made = _make_directory(suffix, prefix, dir)
    if str(prefix).startswith("ansible-local-"):
        share_controller_work(made)
    return made


if PLACE:
    sys.addaudithook(isolation.guard)
    tempfile.mkdtemp = make_directory
    if "coverage" in sys.modules:
        share_coverage_work()
    if _compile is not None:
        zipimport._compile_source = compile_source  # type: ignore[attr-defined]
