# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The directory for compiled code, large results and indexes. Whoever can write there can run code as this user."""

from __future__ import annotations

import contextlib
import errno
import hashlib
import os
import re
import secrets
import stat
import sys
import time

from .files import SIDE_FILE, FileError, read_bytes, replace_file, write_new
from .homes import last_resort, usable_home
from .lookup import exists

_IN_HOME = ".cache/natsops"
#: A job in a container starts with an empty cache. So `plugin_utils/precompile.py` fills this when the image is built.
SHIPPED = os.path.join(sys.prefix, "share", "natsops")
#: Older results go after so many seconds, or if all results together have more bytes.
_RESULTS_AGE, _RESULTS_SIZE = 86400, 500_000_000
_RESULT = re.compile(r"result-[0-9a-f]{16}\.json")


def cache_directory() -> str:
    """Create the directory, and return its real path; empty if that fails, or if it is not safe.

    It is `natsops` in the user's cache, or NATSOPS_CACHE_PATH. If that variable is empty, there is none.
    """
    wanted, base = os.environ.get("NATSOPS_CACHE_PATH"), os.environ.get("XDG_CACHE_HOME")
    if wanted is None and base:
        wanted = os.path.join(base, "natsops")
    if wanted is not None:
        return _private_directory(os.path.realpath(wanted)) if os.path.isabs(wanted) else ""
    # The home is group-writable in every execution environment.
    in_home = _private_directory(os.path.realpath(usable_home(_IN_HOME)))
    return in_home or _private_directory(os.path.join(last_resort(), _IN_HOME))


def shipped_directory() -> str:
    """The compiled code that came with an image, for all its users; empty if there is none, or if it is not safe."""
    found = _trusted(os.path.realpath(SHIPPED), create=False)
    return os.path.realpath(SHIPPED) if found and not found.st_mode & 0o022 else ""


def _private_directory(wanted: str) -> str:
    """Create and return a directory; empty if it is not safe, or if another user could read it."""
    found = _trusted(wanted, create=True)
    return wanted if found and found.st_uid == os.geteuid() and not found.st_mode & 0o077 else ""


def _trusted(wanted: str, *, create: bool) -> os.stat_result | None:
    """The status of a directory, unless its path has a symbolic link, or another user than root could modify it."""
    path = os.sep
    try:
        for name in wanted.split(os.sep):
            path = os.path.join(path, name)
            if create and not exists(path):
                os.mkdir(path, 0o700)
            found = os.lstat(path)
            # In a sticky directory, such as /tmp, others cannot replace our entries.
            shared = found.st_mode & 0o022 and not found.st_mode & stat.S_ISVTX
            if shared or found.st_uid not in (0, os.geteuid()) or not stat.S_ISDIR(found.st_mode):
                return None
    except OSError:
        return None
    return found


def _required_directory() -> str:
    directory = cache_directory()
    if not directory:
        reason = "it is missing or accessible to another user"
        raise FileError(errno.EACCES, reason, "Cache directory", "Set NATSOPS_CACHE_PATH or result_file")
    return directory


def _code_name(key: bytes) -> str:
    return f"kernels-{hashlib.sha256(key).hexdigest()[:32]}.bin"


def cached_code(key: bytes) -> bytes:
    """Return the machine code for a key; empty if it is missing or damaged, or if the cache is not safe."""
    for directory in filter(None, (shipped_directory(), cache_directory())):
        with contextlib.suppress(OSError):
            content = read_bytes(os.path.join(directory, _code_name(key)), SIDE_FILE)
            if hashlib.sha256(content[32:]).digest() == content[:32]:
                return content[32:]
    return b""


def keep_code(key: bytes, code: bytes, directory: str = "") -> None:
    """Store machine code with its checksum, by default in the cache. Raises OSError."""
    replace_file(
        os.path.join(directory or _required_directory(), _code_name(key)), hashlib.sha256(code).digest() + code
    )


def keep_result(content: bytes) -> str:
    """Write a new file into the cache, and return its path. Removes old ones. Raises OSError."""
    directory = _required_directory()
    evict(directory, _RESULT, _RESULTS_SIZE - len(content), _RESULTS_AGE)
    path = os.path.join(directory, f"result-{secrets.token_hex(8)}.json")
    try:
        write_new(path, content)
    except OSError:
        with contextlib.suppress(OSError):
            os.unlink(path)
        raise
    return path


def evict(directory: str, names: re.Pattern[str], room: int, age: float) -> None:
    """Keep the newest files of one kind that fit into `room` bytes. Another run may remove them at the same time."""
    found = {}
    for name in os.listdir(directory):
        if names.fullmatch(name):
            with contextlib.suppress(OSError):
                found[name] = os.lstat(os.path.join(directory, name))
    for name, about in sorted(found.items(), key=lambda one: -one[1].st_mtime):
        room -= about.st_size
        if room < 0 or time.time() - about.st_mtime > age:
            with contextlib.suppress(OSError):
                os.unlink(os.path.join(directory, name))
