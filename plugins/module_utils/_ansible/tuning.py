# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Settings for the short life of a module's process. They change only its speed and memory.

The importer, the lazy imports and the lazy methods shorten the start. The memory settings matter most in a full
verification.
"""

from __future__ import annotations

import atexit
import contextlib
import ctypes
import dataclasses
import functools
import gc
import importlib
import os
import sys
import typing as t
import zipimport

_UTILS = os.path.dirname(os.path.dirname(__file__))
_PACKAGE = __name__.rsplit(".", 2)[0]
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


class _LazyMethod:
    """A generated method of a dataclass. It is compiled at its first use, and then replaces this object."""

    def __init__(self, name: str, create: t.Callable[[], t.Any]) -> None:
        self.__name__ = self.__qualname__ = name
        self._create = create
        self._function: t.Any = None

    def _compiled(self) -> t.Any:
        self._function = self._function or self._create()
        return self._function

    def __call__(self, *arguments: t.Any) -> t.Any:
        """`__repr__` is called through a wrapper, so it is never looked up in the class."""
        return self._compiled()(*arguments)

    def __get__(self, instance: object, owner: type) -> t.Any:
        function = self._compiled()
        for base in owner.__mro__:
            if vars(base).get(self.__name__) is self:
                function.__qualname__ = f"{base.__qualname__}.{self.__name__}"
                setattr(base, self.__name__, function)
        return function.__get__(instance, owner)


def _defer_dataclass_methods() -> None:
    """Python compiles six methods for each frozen dataclass. That is a third of a module's start, and few are used.

    This wraps a private function, which is the same from Python 3.9 to 3.12. Later versions compile once per class.
    """
    create = vars(dataclasses).get("_create_fn")
    if create is None or sys.version_info >= (3, 13):
        return

    def deferred(name: str, *arguments: t.Any, **options: t.Any) -> t.Any:
        later = functools.partial(create, name, *arguments, **options)
        is_ours = (options.get("globals") or {}).get("__name__", "").startswith(_PACKAGE)
        return _LazyMethod(name, later) if is_ours else later()

    vars(dataclasses)["_create_fn"] = deferred


def _defer_imports() -> None:
    """A run uses only a part of the code that its module can reach. From Python 3.15 on, it loads only that part.

    This is for the collection's own files, whose imports have no side effects. Libraries load as always.
    """
    if sys.version_info >= (3, 15) and sys.get_lazy_imports() == "normal" and not sys.get_lazy_imports_filter():

        def is_ours(importer: str | None, imported: str, _names: object) -> bool:
            return (importer or "").startswith(_PACKAGE) and imported.startswith(_PACKAGE)

        sys.set_lazy_imports_filter(is_ours)
        sys.set_lazy_imports("all")


def load_deferred() -> None:
    """Import the rest. A long run calls this, so that an upgrade of the collection meanwhile mixes no versions."""
    tried = set[str]()
    while names := {one for one in tuple(getattr(sys, "lazy_modules", ())) if one.startswith(_PACKAGE)} - tried:
        tried |= names
        for name in names:
            # The names include imported functions. A file that cannot be loaded raises its error where it is used.
            with contextlib.suppress(Exception):
                importlib.import_module(name)


def tune() -> None:
    """Apply the settings. Call it before the other imports."""
    if isinstance(sys.path_importer_cache.get(_UTILS), zipimport.zipimporter):
        sys.path_hooks.insert(0, _Packed)
        for path in [one for one in sys.path_importer_cache if one.startswith(_UTILS)]:
            del sys.path_importer_cache[path]
    _defer_dataclass_methods()
    _defer_imports()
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
