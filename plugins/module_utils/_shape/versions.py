# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The versions of stored documents. One without a version is of version 1.

A private note has it as C(version). A document for other programs has it in C(schema), as in C(natsops.report/1).
"""

from __future__ import annotations

import re
from collections.abc import Mapping
from typing import Any

VERSION = 1


def stamped(content: Mapping[str, Any]) -> dict[str, Any]:
    """The content of a note, with its version."""
    return {"version": VERSION, **content}


def unstamped(document: Mapping[str, Any]) -> dict[str, Any]:
    """The reverse of L(stamped). Any other version stays, so that a check of the fields finds it."""
    return {name: value for name, value in document.items() if (name, value) != ("version", VERSION)}


def too_new(document: Any, place: str, key: str = "version") -> str:
    """The sentence that refuses a document of a newer version; empty for any other. C(key): where the version is."""
    value = document.get(key) if isinstance(document, Mapping) else None
    found = re.fullmatch(r"(?:natsops\.\w+/)?([0-9]{1,20})", str(value)) if isinstance(value, (int, str)) else None
    if found is None or int(found[1]) <= VERSION:
        return ""
    return (
        f"{place} has version {found[1]} of its format, and this version of the collection reads only {VERSION}. It was"
        " not changed. Upgrade the collection."
    )
