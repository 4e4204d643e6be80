# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Find a nats-server on this host and read its version."""

from __future__ import annotations

import os
import re
import shutil
import subprocess

from .errors import ServerError


def find_program(binary: str) -> str:
    """Return the absolute path of a program, given its path or name. Raises ServerError if it cannot be run."""
    found = shutil.which(os.path.expanduser(binary))
    if found is None:
        raise ServerError(
            f"The program {binary} was not found, or cannot be run. Install nats-server on the host that runs the"
            " module, or give its path.",
            error="server_binary",
        )
    return os.path.abspath(found)


def program_version(program: str) -> str:
    """Return the version of a nats-server, for example C(2.15.2). Raises ServerError for other programs."""
    try:
        done = subprocess.run([program, "--version"], capture_output=True, text=True, timeout=20, check=False)
        said = (done.stdout + done.stderr).strip()
    except (OSError, subprocess.SubprocessError) as exc:
        said = str(exc)
    found = re.match(r"nats-server: v(\d+\.\d+\.\d+\S*)", said)
    if found is None:
        raise ServerError(f"{program} is not a nats-server: it says {said[:200]!r}.", error="server_binary")
    return found[1]
