# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Libraries that are missing in the interpreter that runs the module: which one, where, and the command for it."""

from __future__ import annotations

import os
import platform
import sys
import sysconfig

#: A shorter run gets no hint about its speed. In seconds.
_LONG = 10.0
_FASTER = "google-crc32c"
_PLACE = "/opt/natsops"


def _install(package: str) -> str:
    managed = os.path.exists(os.path.join(sysconfig.get_path("stdlib"), "EXTERNALLY-MANAGED"))
    if managed and sys.prefix == sys.base_prefix:
        # pip refuses to change the Python of such a system.
        return (
            f"Install it in an environment of its own: {sys.executable} -m venv {_PLACE} && {_PLACE}/bin/pip install"
            f" 'nats-py[nkeys]' {_FASTER}. Then set ansible_python_interpreter to {_PLACE}/bin/python."
        )
    command = f"{sys.executable} -m pip install '{package}'"
    return f"Install it: {command}. Or set ansible_python_interpreter to another Python."


def missing(library: str) -> str:
    """The sentence for a library that the module needs."""
    package = "nats-py[nkeys]" if library in ("nats-py", "nkeys") else library
    return (
        f"The Python library {library} is missing in {sys.executable}, which Ansible uses on {platform.node()}."
        f" {_install(package)}"
    )


def slow(seconds: float) -> str:
    """A hint if a long run computed its checksums in plain Python; else empty."""
    checksums = sys.modules.get(f"{__package__.rpartition('.')[0]}._archive.codec.crc32c")
    if seconds < _LONG or getattr(checksums, "ENGINE", _FASTER) == _FASTER:
        return ""
    return f"Checksums took longer than necessary: {_FASTER} is missing in {sys.executable}. {_install(_FASTER)}"
