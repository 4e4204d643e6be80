# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Bugs that the judge must find. Each is planted in the process of a module."""

from __future__ import annotations

import pkgutil
from collections.abc import Callable
from typing import Any

_WRITES = 300
PLUGINS = "ansible_collections.natsops.jetstream.plugins"


def product(name: str) -> Any:
    """A module or class of the collection under test, by its name below `module_utils`."""
    return pkgutil.resolve_name(f"{PLUGINS}.module_utils.{name}")


def wrap(owner: Any, name: str, wrapper: Callable[..., Any]) -> None:
    """Replace a function. `wrapper` gets the real one, then its arguments."""
    real = getattr(owner, name)
    setattr(owner, name, lambda *args, **more: wrapper(real, *args, **more))


def garbles_increments() -> None:
    """All checksums fit, so only a comparison of the messages shows it."""

    def messages(real: Any, self: Any, given: Any) -> None:
        real(self, [one._replace(payload=one.payload[::-1]) for one in given])

    wrap(product("_snapshot.increments.writer.TailWriter"), "messages", messages)


def commits_twice() -> None:
    """A set's object is first written in part. Only a kill shows it."""

    def create(real: Any, self: Any, key: str, content: bytes) -> bool:
        if "/sets/" not in key:
            return real(self, key, content)
        if created := real(self, key, content[:10]):
            # A kill falls on a random write, so most writes of a run must be these.
            for _write in range(_WRITES):
                self.put(key, [content[:10]], 10)
            self.put(key, [content], len(content))
        return created

    wrap(product("_store.cloud.CloudStore"), "create", create)


def trusts_lost_objects() -> None:
    """New sets and increments build on data that the store has damaged."""
    stored = product("_repository.remote.listing.StoredData")
    wrap(stored, "_judge", lambda real, self, about, file, _tag: real(self, about, file, ""))


def leaks_data() -> None:
    """A prune deletes backup sets, but not their data."""
    store = product("_store.cloud.CloudStore")
    wrap(store, "delete", lambda real, self, keys: real(self, [key for key in keys if "/data/" not in key]))


PLANTED = {one.__name__: one for one in (garbles_increments, commits_twice, trusts_lost_objects, leaks_data)}
