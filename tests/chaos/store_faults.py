# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs before a module, in its process: kills it at a write to the store, or plants a bug to test the judge.

NATSOPS_KILL_AT counts the points before and after each write. NATSOPS_PLANT is a key of `PLANTED`.
"""

import importlib
import itertools
import os
import signal

UTILS = "ansible_collections.natsops.jetstream.plugins.module_utils."


def wrap(module, kind, method, wrapper):
    """Replace a method. `wrapper` gets the real one, then its arguments."""
    owner = getattr(importlib.import_module(UTILS + module), kind)
    real = getattr(owner, method)
    setattr(owner, method, lambda *args, **more: wrapper(real, *args, **more))


def kill_at(number):
    points = itertools.count()

    def point():
        if next(points) == number:
            os.kill(os.getpid(), signal.SIGKILL)

    def write(real, *args):
        point()
        result = real(*args)
        point()
        return result

    for method in ("put", "create", "delete"):
        wrap("_store.cloud", "CloudStore", method, write)


def garbles_increments():
    """All checksums fit, so only a comparison of the messages shows it."""

    def messages(real, self, given):
        real(self, [one._replace(payload=one.payload[::-1]) for one in given])

    wrap("_snapshot.increments.writer", "TailWriter", "messages", messages)


def commits_twice():
    """A set's object is first written in part. Only a kill shows it."""

    def create(real, self, key, content):
        if "/sets/" not in key:
            return real(self, key, content)
        created = real(self, key, content[:10])
        self.put(key, [content], len(content))
        return created

    wrap("_store.cloud", "CloudStore", "create", create)


def trusts_lost_objects():
    """New sets and increments build on data that the store has damaged."""
    wrap(
        "_repository.remote.listing",
        "StoredData",
        "_judge",
        lambda real, self, about, file, _tag: real(self, about, file, ""),
    )


PLANTED = {one.__name__: one for one in (garbles_increments, commits_twice, trusts_lost_objects)}

if __name__ == "__main__":
    if "NATSOPS_KILL_AT" in os.environ:
        kill_at(int(os.environ["NATSOPS_KILL_AT"]))
    if os.environ.get("NATSOPS_PLANT"):
        PLANTED[os.environ["NATSOPS_PLANT"]]()
