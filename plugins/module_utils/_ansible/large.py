# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Writes a result into a file, and returns only its small values. Ansible takes long to pass megabytes on."""

from __future__ import annotations

import json
import os
import typing as t

from .._files.writing import replace_file
from .._nats.errors import OptionsError
from .._text import amounts
from .argspec import ArgumentSpec

#: Documented in the fragment C(result).
RESULT = ArgumentSpec({"result_file": {"type": "path"}})
_SMALL, _LARGE = 64 * 1024, 1_000_000


def check_result_file(path: str) -> None:
    """Raise OptionsError before the work, if its result could not be written."""
    parent = os.path.dirname(os.path.abspath(path))
    if os.path.isdir(path) or not os.path.isdir(parent) or not os.access(parent, os.W_OK | os.X_OK):
        raise OptionsError(
            f"result_file {path} cannot be written. Give a file in a directory that this user may write to."
        )


def into_file(values: dict[str, t.Any], path: str) -> dict[str, t.Any]:
    """Write the values as JSON; return the small ones, C(result_file) and C(omitted). Raises OSError."""
    replace_file(path, json.dumps(values).encode())
    omitted = sorted(key for key, value in values.items() if len(json.dumps(value)) > _SMALL)
    return {
        **{key: value for key, value in values.items() if key not in omitted},
        "result_file": path,
        "omitted": omitted,
    }


def size_hint(values: dict[str, t.Any]) -> dict[str, str]:
    """C(result_hint) for a large result; else nothing.

    It is not a warning, because only the action plugin knows whether a runbook asks. Runbooks need the whole result.
    """
    size = len(json.dumps(values, default=str))
    if size <= _LARGE:
        return {}
    text = f"The result has {amounts.size(size)}, and Ansible is slow with large results."
    return {"result_hint": f"{text} Set result_file to write it into a file."}
