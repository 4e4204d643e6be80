# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Makes every file system of this process respond like a network share that lacks features."""

from __future__ import annotations

import errno
import fcntl
import os
import stat
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._base import directories


def refuse(patch: pytest.MonkeyPatch, module: Any, name: str, number: int, kind: Any = None) -> None:
    """Let a system call fail; with `kind`, such as `stat.S_ISDIR`, only for those descriptors."""
    real = getattr(module, name)

    def call(*args: Any, **more: Any) -> Any:
        if kind and not kind(os.fstat(args[0]).st_mode):
            return real(*args, **more)
        raise OSError(number, os.strerror(number))

    patch.setattr(module, name, call)


def without_links(patch: pytest.MonkeyPatch, number: int = errno.EOPNOTSUPP) -> None:
    """No links, modes, owners, exchange of names, copies by the server, or sync of directories."""
    for name in ("link", "symlink", "fchmod", "fchown"):
        refuse(patch, os, name, number)
    if hasattr(os, "copy_file_range"):  # portable builds of Python lack it
        refuse(patch, os, "copy_file_range", number)
    refuse(patch, os, "fsync", errno.EINVAL, stat.S_ISDIR)
    patch.setattr(directories._libc, "renameat2", lambda *_args: -1)


def without_locks(patch: pytest.MonkeyPatch, number: int = errno.ENOLCK) -> None:
    """As NFS without its lock service. Linux locks the directories of such a mount by itself."""
    refuse(patch, fcntl, "flock", number, stat.S_ISREG)
