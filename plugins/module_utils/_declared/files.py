# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds the files of a declared account, and reads them. A file that does not count is named."""

from __future__ import annotations

import dataclasses
import os
import typing as t

from .._base.files import Kind, read_text, unreadable
from .._base.lookup import is_dir
from .._base.notes import Note
from .._base.text import listing
from .._nats.errors import OptionsError
from .account import DeclaredAccount, declares, parse_account, unused_output
from .documents import documents

FILE = Kind("declared account", 64 << 20, follow=True)
SUFFIXES = (".yml", ".yaml", ".json")


def read_account(path: str) -> DeclaredAccount:
    """The account in a file, or in the files of a directory. Raises OptionsError."""
    if not is_dir(path):
        return parse_account(_documents(path))
    found: list[tuple[str, t.Any]] = []
    left_out = []
    for name in sorted(os.listdir(path)):
        file, fits = os.path.join(path, name), name.lower().endswith(SUFFIXES)
        if name.startswith(".") and not fits:
            continue  # of version control, an editor, or a mount of Kubernetes
        own = _documents(file) if fits and not name.startswith(".") and not is_dir(file) else []
        # Other tools keep their settings in JSON.
        if own and (not name.lower().endswith(".json") or any(declares(one) for _location, one in own)):
            found += own
        else:
            left_out.append(name)
    rule = "Only declarations in .yml, .yaml and .json files are read; hidden files and subdirectories are skipped."
    if not found:
        has = f" Found: {listing(left_out)}." if left_out else ""
        raise OptionsError(f"path {path} contains no declaration.{has} {rule} Specify a file or another directory.")
    text = f"Skipped in {path}: {listing(left_out, 20)}. {rule}"
    warnings: tuple[Note, ...] = (Note("declaration_ignored", text, cause="file_not_read"),) if left_out else ()
    if unused := unused_output(found):
        text = f"Skipped {listing(unused, 20)}: another file declares the same object, or the stream is not declared."
        warnings += (Note("declaration_ignored", text, cause="file_not_read"),)
    account = parse_account([one for one in found if one[0] not in unused])
    return dataclasses.replace(account, warnings=(*warnings, *account.warnings))


def _documents(path: str) -> list[tuple[str, t.Any]]:
    """Each document of a file, with its name for messages."""
    try:
        found = documents(read_text(path, FILE), path)
    except FileNotFoundError:
        raise OptionsError(
            f"path {path} does not exist. Correct it, or create a declaration with jetstream_account_export."
        ) from None
    except OSError as exc:
        raise OptionsError(f"path {path} {unreadable(exc)}") from None
    if len(found) > 1:
        return [(f"{path} (document {number})", one) for number, one in enumerate(found, 1)]
    # An empty file is refused later. It may have lost its content, and with prune its streams would go.
    return [(path, found[0] if found else None)]
