# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs modules as an ordinary user: under a second uid if the tests run as root, else as the user who runs them."""

from __future__ import annotations

import contextlib
import json
import os
import subprocess
import sys
import tempfile
from collections.abc import Iterator
from pathlib import Path
from typing import Any

from servers.ansible import collections_path

USER = os.geteuid() or 54321
# Python and the checkout can be below a directory that the user may not enter. A directory that is already open needs
# no way through its parents.
_AS_USER = f"""
import os, runpy, sys
sys.path[:] = [f"/proc/self/fd/{{os.open(path, os.O_RDONLY)}}" for path in sys.path if os.path.isdir(path)]
for name, loaded in list(sys.modules.items()):
    if hasattr(loaded, "__path__"):
        loaded.__path__ = [os.path.join(path, *name.split(".")) for path in sys.path]
if os.geteuid() == 0:
    os.setgroups([])
    os.setgid({USER})
    os.setuid({USER})
runpy.run_module("ansible_collections.natsops.jetstream.plugins.modules." + sys.argv.pop(), run_name="__main__")
"""


def run_as_user(module: str, args: dict[str, Any], **env: str) -> dict[str, Any]:
    """The result of a module, failed or not."""
    done = subprocess.run(
        [sys.executable, "-c", _AS_USER, module],
        input=json.dumps({"ANSIBLE_MODULE_ARGS": args}),
        env={**os.environ, "PYTHONPATH": str(collections_path()), **env},
        cwd="/",
        capture_output=True,
        text=True,
        timeout=120,
        check=False,
    )
    assert done.stdout, done.stderr
    result: dict[str, Any] = json.loads(done.stdout)
    return result


def give_to_user(path: Path) -> None:
    """Make the user the owner of a tree."""
    for one in (path, *path.rglob("*")):
        os.chown(one, USER, -1, follow_symlinks=False)


@contextlib.contextmanager
def home_of_user() -> Iterator[Path]:
    """A directory of the user. Those of pytest are below one that only the user who runs the tests may enter."""
    with tempfile.TemporaryDirectory() as path:
        give_to_user(Path(path))
        yield Path(path)


@contextlib.contextmanager
def denied(*paths: Path) -> Iterator[None]:
    """During a block, the user may not read these files or directories. If possible, they belong to root."""
    modes = {path: path.stat().st_mode for path in paths}
    for path in paths:
        os.chown(path, os.geteuid(), -1)
        path.chmod(0 if os.geteuid() else modes[path] & 0o700)
    try:
        yield
    finally:
        for path, mode in modes.items():
            os.chown(path, USER, -1)
            path.chmod(mode)
