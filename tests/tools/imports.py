# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the files of the collection import: for the rules about layers, and for the diagram of them."""

from __future__ import annotations

import ast
import re
from pathlib import Path

from tools import checkout

PLUGINS = checkout.ROOT / "plugins"
MODULE_UTILS = PLUGINS / "module_utils"
PACKAGE = "ansible_collections.natsops.jetstream.plugins"


def imported(source: str, package: str, *, unconditional: bool = False) -> set[str]:
    """Return the absolute names a file of `package` imports: anywhere, or only in statements at its top level."""
    names: set[str] = set()
    tree = ast.parse(source)
    for node in tree.body if unconditional else ast.walk(tree):
        if isinstance(node, ast.Import):
            names |= {alias.name for alias in node.names}
        elif isinstance(node, ast.ImportFrom):
            parent = package.rsplit(".", node.level - 1)[0] if node.level else ""
            base = ".".join(part for part in (parent, node.module) if part)
            names |= {f"{base}.{alias.name}" for alias in node.names}
    return names


def ring_of(name: str) -> str | None:
    """Return the ring (or `modules`) that an absolute name belongs to; None for what is not ours."""
    match = re.match(rf"{re.escape(PACKAGE)}\.(?:module_utils\.(\w+)|(modules))(?:\.|$)", name)
    return (match[1] or match[2]) if match else None


def package_of(path: Path) -> str:
    """Return the package that a file below plugins/ is in."""
    return ".".join([PACKAGE, *path.relative_to(PLUGINS).parent.parts])


def imported_by(path: Path) -> set[str]:
    """Return the absolute names that a file below plugins/ imports."""
    return imported(path.read_text(encoding="utf-8"), package_of(path))


def loaded_by_others() -> list[Path]:
    """Return the files of module_utils that a module or another such file imports whenever it is imported itself."""
    files = sorted(MODULE_UTILS.rglob("*.py"))
    names: set[str] = set()
    for path in [*files, *PLUGINS.glob("modules/*.py")]:
        names |= imported(path.read_text(encoding="utf-8"), package_of(path), unconditional=True)
    names |= {name.rpartition(".")[0] for name in names}
    return [path for path in files if f"{package_of(path)}.{path.stem}" in names]
