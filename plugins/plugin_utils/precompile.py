# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compiles the modules and numba's kernels for all users of this Python. The execution environment's build runs it.

A job in a container starts with an empty cache, so it would spend seconds on both, every time.
"""

from __future__ import annotations

import os
import pathlib
import sys

from ansible import release
from ansible_collections.natsops.jetstream.plugins.module_utils._base.cache import SHIPPED, shipped_directory
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.codec.compiling import ship
from ansible_collections.natsops.jetstream.plugins.plugin_utils.launcher import CachedLoader


def main() -> str | None:
    """Fill the directory SHIPPED. Returns why the modules would not use it."""
    os.umask(0o022)
    os.makedirs(SHIPPED, exist_ok=True)
    if not shipped_directory():
        return f"Another user than root can modify {SHIPPED} or a directory above it, so the modules would ignore it."
    CachedLoader.use([SHIPPED])
    roots = {"ansible": release.__file__, "ansible_collections.natsops.jetstream.plugins": os.path.dirname(__file__)}
    for package, inside in roots.items():
        root = pathlib.Path(inside).parent
        for path in (*root.glob("module_utils/**/*.py"), *root.glob("modules/*.py")):
            name = ".".join((package, *path.relative_to(root).with_suffix("").parts)).removesuffix(".__init__")
            CachedLoader(name, str(path)).get_code(name)
    processors = ship(SHIPPED)
    for path in pathlib.Path(SHIPPED).glob("kernels-*"):
        path.chmod(0o644)
    kernels = " and ".join(processors) or "no processor"
    sys.stdout.write(f"Compiled the modules into {SHIPPED}, and numba's kernels for {kernels}.\n")
    return None


if __name__ == "__main__":
    raise SystemExit(main())
