# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Starts a module from the installed collection, in the Python that the user chose.

installed.py sends this file to that Python, with a call of `main` behind it.
"""

from __future__ import annotations

import contextlib
import gc
import importlib
import marshal
import os
import sys
import types
import typing as t
from importlib.machinery import SOURCE_SUFFIXES, FileFinder, SourceFileLoader
from importlib.util import source_hash

_HASH = 8


class CachedLoader(SourceFileLoader):
    """Keeps bytecode in `caches`, since an installed collection may be read-only. It goes by content, not by times.

    It writes only to the last one.
    """

    caches: t.Sequence[str] = ()

    @classmethod
    def use(cls, directories: t.Iterable[str]) -> None:
        """Set `caches` to the parts of these directories that are for this Python."""
        cls.caches = [
            os.path.join(one, "bytecode", f"{sys.implementation.cache_tag}-{sys.flags.optimize}") for one in directories
        ]

    def get_code(self, fullname: str) -> types.CodeType:
        """The code of a file, which is compiled only if no cache has any for exactly this source."""
        source = self.get_data(self.path)
        for cache in self.caches:
            kept = os.path.join(cache, fullname)
            with contextlib.suppress(OSError):
                content = self.get_data(kept)
                if content[:_HASH] == source_hash(source + content[_HASH:]):
                    found: types.CodeType = marshal.loads(content[_HASH:])  # noqa: S302  only root or this user wrote it
                    return found
        # Tracebacks find a relative name on Python's path.
        code = compile(source, f"{fullname.replace('.', os.sep)}.py", "exec", dont_inherit=True)
        content = marshal.dumps(code)
        self.set_data(kept, source_hash(source + content) + content)  # in one step, and only if it is possible
        return code


def main(ticket: str, caches: list[str], name: str, arguments: bytes, secrets: list[str]) -> None:
    """Run the module `name`, if the file `ticket` can be deleted. Its directory stands in for Ansible's archive."""
    files = os.path.dirname(ticket)

    def finder(path: str) -> FileFinder:
        if not path.startswith(files):
            raise ImportError(path)
        return FileFinder(path, (CachedLoader, SOURCE_SUFFIXES))

    gc.set_threshold(20_000)  # imports leave no garbage
    CachedLoader.use(caches)
    sys.path_hooks.insert(0, finder)
    sys.path.insert(0, files)
    # Otherwise Python could find another copy of the collection, or none.
    os.stat(os.path.join(files, *name.split(".")) + ".py")
    basic = importlib.import_module("ansible.module_utils.basic")
    vars(basic).update(_ANSIBLE_ARGS=arguments, _ANSIBLE_PROFILE="legacy")
    if secrets:
        importlib.import_module("ansible.module_utils.secrets").register_secrets(secrets)
    os.unlink(ticket)
    importlib.import_module(name).main()
