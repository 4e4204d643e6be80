# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The library nats-py. It is imported here only.

nats-py imports aiohttp, which takes longer than nats-py itself. Only addresses with `ws://` need it. It also imports
its own part for JetStream, which takes half of the rest. That is imported when nats-py first uses something of it.
And it imports importlib.metadata only for its own version, which takes as long as all the rest of it.

This and the other shortcuts through private parts of nats-py are taken only with a tested release.
"""

from __future__ import annotations

import contextlib
import importlib
import importlib.util
import os
import re
import sys
import traceback
import typing as t
from importlib.machinery import ModuleSpec, PathFinder

from .._base.files import ANY, read_bytes

__all__ = ["NATS_IMPORT_ERROR", "TESTED", "UNTESTED_FROM", "VERSION", "load_websocket", "nats_client", "nats_errors"]
_WEBSOCKET = "aiohttp"
_JETSTREAM = "nats.js"
_METADATA = "importlib.metadata"
_INSTALLED, _FIELD = re.compile(r"nats_py-.*\.dist-info"), re.compile(rb"\nVersion: (\S+)")

#: Why nats-py cannot be imported. None if it is there.
NATS_IMPORT_ERROR: str | None = None


def _version() -> str:
    with contextlib.suppress(OSError, ValueError):
        spec = importlib.util.find_spec("nats")
        libraries = os.path.dirname(os.path.dirname(spec.origin)) if spec and spec.origin else ""
        (installed,) = filter(_INSTALLED.fullmatch, os.listdir(libraries))
        (version, *_rest) = _FIELD.findall(read_bytes(os.path.join(libraries, installed, "METADATA"), ANY))
        return str(version.decode())
    metadata = importlib.import_module(_METADATA)
    try:
        return str(metadata.version("nats-py"))
    except metadata.PackageNotFoundError:
        return "(unknown version)"


VERSION = _version()
UNTESTED_FROM = 18
#: Whether tests/tools/cores.py has this release series.
TESTED = VERSION.startswith(tuple(f"2.{minor}." for minor in range(8, UNTESTED_FROM)))


class _Later:
    """Finds the module nats.js, and lets it load at its first use."""

    def find_spec(self, fullname: str, path: t.Sequence[str] | None, target: t.Any = None) -> ModuleSpec | None:
        spec = PathFinder.find_spec(fullname, path, target) if TESTED and fullname == _JETSTREAM else None
        if spec is not None and spec.loader is not None:
            spec.loader = importlib.util.LazyLoader(spec.loader)
        return spec


_later = _Later()
sys.meta_path.insert(0, _later)
_hidden = [name for name in (_WEBSOCKET, _METADATA) if TESTED and name not in sys.modules]
# With None as a module, an import of this name fails at once, and nats-py goes on without it.
sys.modules.update(dict.fromkeys(_hidden, t.cast("t.Any", None)))
try:
    import nats.aio.client as nats_client
    import nats.errors as nats_errors
except ImportError:
    nats_client = nats_errors = t.cast("t.Any", None)
    NATS_IMPORT_ERROR = traceback.format_exc()
else:
    if _METADATA in _hidden:
        vars(nats_client)["__version__"] = VERSION  # servers list it with each connection
finally:
    sys.meta_path.remove(_later)
    for _name in _hidden:
        del sys.modules[_name]


def load_websocket() -> None:
    """Let nats-py use WebSocket. Raises ImportError if aiohttp is not installed."""
    library = importlib.import_module(_WEBSOCKET)
    if _WEBSOCKET in _hidden:
        vars(importlib.import_module("nats.aio.transport"))[_WEBSOCKET] = library
