# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Writes a result into the file that a task names, and keeps its small values. Ansible is slow with megabytes."""

from __future__ import annotations

import collections
import json
import os
import typing as t

from .._base.cache import keep_result
from .._base.files import replace_file
from .._base.notes import Note
from .._nats.errors import OptionsError
from .._nats.model import Json
from .argspec import ArgumentSpec
from .masking import Secrets

#: Documented in the fragment `result`.
RESULT = ArgumentSpec({"result_file": {"type": "path"}})
_NO_FILE = "none"
#: Bytes of JSON: of a field of an entry that failed, of a value that stays, and of a result that needs no file.
_FIELD, _SMALL, _LARGE = 2048, 64 * 1024, 1_000_000
_MOST_FAILED = 20
#: The fields that say how an entry ended, and the words in them that mean trouble.
_VERDICTS = ("status", "action", "state", "severity", "effect", "code")
_BAD = frozenset(
    "critical different diverged error failed invalid loses_data loses_quorum lost missing refused silent split stalled"
    " unreachable".split()
)
#: Each entry of these lists is trouble.
_TROUBLE = ("degraded", "failures", "lost", "missing", "only_on_dead", "refusals", "refused", "unanswered")


def check_result_file(path: str) -> None:
    """Raise OptionsError before the work, if its result could not be written."""
    parent = os.path.dirname(os.path.abspath(path))
    if path != _NO_FILE and (
        os.path.isdir(path) or not os.path.isdir(parent) or not os.access(parent, os.W_OK | os.X_OK)
    ):
        raise OptionsError(
            f"Cannot write result_file {path}. Specify a file in a directory that is writable by this user."
        )


def bounded(values: Json, path: str | None, secrets: Secrets) -> tuple[Json, str]:
    """What the task returns of these values, and a warning, which may be empty. `path`: the option result_file."""
    if path == _NO_FILE or (not path and _size(values) <= _LARGE):
        return values, ""
    content = json.dumps(secrets.masked_for_storage(values), default=str).encode()
    try:
        if path:
            replace_file(path, content)
        file = path or keep_result(content)
    except OSError as exc:
        text = f"Could not write the result file, so the task returns the full result. {exc}"
        return values, Note("result_not_saved", text)
    omitted = {key: _instead(key, value) for key, value in sorted(values.items()) if _size(value) > _SMALL}
    # Without a path, the file and omitted are there for playbooks that were written for 1.0.0.
    kept = {key: value for key, value in values.items() if not (path and key in omitted)}
    return {**kept, "result_file": file, "omitted": omitted}, ""


def _size(value: t.Any) -> int:
    return len(json.dumps(value, default=str))


def _instead(name: str, value: t.Any) -> Json:
    """What the task says of a value that it does not return. Of a dictionary, what it says of the large parts."""
    if isinstance(value, dict):
        return {key: _instead(key, one) for key, one in value.items() if _size(one) > _SMALL}
    if not isinstance(value, list):
        return {}
    failed = value if name in _TROUBLE else [one for one in value if _has_failed(one)]
    return {
        "count": len(value),
        "statuses": dict(collections.Counter(filter(None, map(_verdict, value)))),
        "failed_count": len(failed),
        "first_failed": [_short(one) for one in failed[:_MOST_FAILED]],
    }


def _verdict(entry: t.Any) -> str:
    found = (entry.get(name) for name in _VERDICTS) if isinstance(entry, dict) else ()
    return next((one for one in found if isinstance(one, str)), "")


def _has_failed(entry: t.Any) -> bool:
    return isinstance(entry, dict) and (
        _verdict(entry) in _BAD or bool(entry.get("error")) or entry.get("valid") is False
    )


def _short(entry: t.Any) -> t.Any:
    if isinstance(entry, dict):
        return {key: value for key, value in entry.items() if _size(value) <= _FIELD}
    return entry if _size(entry) <= _FIELD else f"{str(entry)[:_FIELD]} ..."
