# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Python imports this file at its start, because `playbook_environment` puts its folder on the path.

Every playbook packs each module with all that it imports, and every run of a module compiles that anew. This takes more
time than the modules do. Playbooks of one test run therefore share what they packed, and modules what they compiled.
"""

from __future__ import annotations

import _imp
import contextlib
import marshal
import os
import sys
import tempfile
import zipimport
from types import CodeType
from typing import Any

import isolation

PLACE = os.environ.get("NATSOPS_KEPT", "")
_make_directory: Any = tempfile.mkdtemp
_set_file_name: Any = getattr(_imp, "_fix_co_filename")  # noqa: B009  mypy does not know it
_compile: Any = getattr(zipimport, "_compile_source", None)


def make_directory(suffix: Any = None, prefix: Any = None, dir: Any = None) -> Any:
    """Make a temporary directory. In a playbook's, the folder of packed modules is a link to the shared one."""
    made = _make_directory(suffix, prefix, dir)
    if str(prefix).startswith("ansible-local-"):
        # Each ansible-core packs in its own way.
        packed = os.path.join(PLACE, "packed", sys.prefix.strip(os.sep).replace(os.sep, "-"))
        os.makedirs(packed, exist_ok=True)
        os.symlink(packed, os.path.join(made, "ansiballz_cache"))
    return made


def compile_source(path: str, source: bytes, *module: str) -> CodeType:
    """Compile a file of an archive, or take what was compiled from the same text. Python 3.15 also passes `module`."""
    name = f"{sys.implementation.cache_tag}-{_imp.source_hash(len(source), source).hex()}"
    kept = os.path.join(PLACE, "compiled", name)
    with contextlib.suppress(OSError), open(kept, "rb") as file:
        code: CodeType = marshal.loads(file.read())
        _set_file_name(code, path)
        return code
    code = _compile(path, source, *module)
    # Another user may not write there.
    with contextlib.suppress(OSError):
        os.makedirs(os.path.dirname(kept), exist_ok=True)
        with open(f"{kept}.{os.getpid()}", "wb") as new:
            new.write(marshal.dumps(code))
        os.replace(new.name, kept)
    return code


if PLACE:
    sys.addaudithook(isolation.guard)
    tempfile.mkdtemp = make_directory
    if _compile is not None:
        zipimport._compile_source = compile_source  # type: ignore[attr-defined]
