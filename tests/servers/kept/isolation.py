# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Keeps tests, modules and playbooks away from the default server address and the default directories.

On a developer's machine these can belong to a real installation. An attempt is refused, and noted in the file that
NATSOPS_VIOLATIONS names, because the code under test may handle the error.
"""

from __future__ import annotations

import errno
import os

DEFAULT_PORT = 4222
LOOPBACK = ("127.0.0.1", "::1", "localhost")
DIRECTORIES = ("/var/lib/natsops", "/var/backups/nats", "/dev/shm/natsops")


def guard(event, args):
    """An audit hook."""
    if event == "socket.connect" and args[1][1:2] == (DEFAULT_PORT,) and args[1][0] in LOOPBACK:
        _refuse("connect to the default server address")
    if event == "os.mkdir" and os.fsdecode(args[0]).startswith(DIRECTORIES):
        _refuse(f"create {args[0]}")


def _refuse(action):
    message = f"A test must not {action}."
    if path := os.environ.get("NATSOPS_VIOLATIONS"):
        with open(path, "a", encoding="utf-8") as file:
            print(message, file=file)
    raise PermissionError(errno.EACCES, message)
