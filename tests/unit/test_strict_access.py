# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Modules inspect files, create them and start programs only through the helpers of _base.

The standard library takes an unreadable file for a missing one, gives root's files to root, and lets a program prompt.
"""

from __future__ import annotations

import ast
import re
from collections.abc import Iterator

import pytest

from tools.imports import MODULE_UTILS

LENIENT = re.compile(
    r"os\.path\.(l?exists|isdir|isfile|islink)|os\.f?walk|glob\.i?glob|.*\.r?glob|(?!entry\.|one\.).*\.(exists|is_dir|is_file)"
)
CREATES = re.compile(r"os\.(mkdir|makedirs|symlink)|.*\.mkdir")
STARTS = re.compile(
    r"subprocess\.(Popen|run|call|check_\w+)|os\.(system|popen|fork|exec\w+|\w*spawn\w*)|.*create_subprocess.*"
)
#: Where the repository is read. Elsewhere, an OSError is mostly one of the network.
STORAGE = ("_repository/", "_backup/", "_restore/recover/", "_sandbox/salvage", "_sandbox/drill", "_ansible/shared/")
#: Files and functions that may ignore an error, by the reason.
ALLOWED = {
    "It only words a message, or decides what to hide.": (
        "_ansible/masking.py:_is_context",
        "_ansible/module.py:",
        "_nats/options.py:",
        "_base/owners.py:who_denies",
        "_restore/recover/hold.py:_expiry",
        "_store/place.py:doubts",
    ),
    "Using the path then fails, or is refused.": (
        "_ansible/result_file.py:",
        "_base/files.py:make_directories",
        "_base/paths.py:path_of_url",
        "_base/writable.py:",
    ),
    "It asks what the system can do.": (
        "_base/files.py:plain_path",
        "_base/files.py:scratch_file",
        "_base/paths.py:tells_case",
        "_repository/local/open_data.py:lasting_path",
    ),
    "It is a shortcut. In doubt, the strict check follows.": (
        "_repository/local/continuous.py:unchanged",
        "_repository/local/directory.py:latest_set",
        "_repository/local/previous.py:_intact",
        "_repository/local/previous.py:described",
        "_repository/local/previous.py:glance",
    ),
    "It writes a note that is not essential. In doubt, the set stays.": (
        "_repository/local/continuous.py:_has_own_notes",
        "_repository/local/continuous.py:take_over",
        "_repository/checks/records.py:_sharing",
        "_repository/checks/records.py:write_note",
        "_repository/remote/last_copy.py:_change",
    ),
    "It is a cache. After a miss, the server is asked.": ("_backup/tail/cache.py:",),
    "It cleans up after this run.": (
        "_backup/continuous/follow.py:_close",
        "_repository/local/directory.py:__exit__",
        "_repository/records.py:delete",
        "_repository/local/lock_file.py:release",
    ),
}


def calls(source: str, pattern: re.Pattern[str]) -> Iterator[str]:
    """The functions that make such a call."""
    for function, node in nodes(source) if any(map(pattern.fullmatch, re.findall(r"([\w.]+)\(", source))) else ():
        if isinstance(node, ast.Call) and pattern.fullmatch(ast.unparse(node.func)):
            yield function


def nodes(source: str) -> Iterator[tuple[str, ast.AST]]:
    for top in ast.parse(source).body:
        for function in top.body if isinstance(top, ast.ClassDef) else [top]:
            yield from ((getattr(function, "name", ""), node) for node in ast.walk(function))


def swallowing(source: str) -> Iterator[str]:
    """The functions that drop an OSError unseen, without having dealt with an UnreadableError first."""
    for function, node in nodes(source) if "OSError" in source else ():
        if isinstance(node, ast.Call) and re.match(r"contextlib\.suppress\(.*\bOSError", ast.unparse(node)):
            yield function
        for handler in node.handlers if isinstance(node, ast.Try) else ():
            caught = ast.unparse(handler.type) if handler.type else ""
            if "UnreadableError" in caught:
                break
            if "OSError" in caught and not handler.name and not isinstance(handler.body[-1], ast.Raise):
                yield function


def sources(*beginnings: str) -> dict[str, str]:
    found = {path.relative_to(MODULE_UTILS).as_posix(): path for path in MODULE_UTILS.rglob("*.py")}
    return {name: path.read_text(encoding="utf-8") for name, path in found.items() if name.startswith(beginnings)}


@pytest.mark.parametrize(
    ("body", "count"),
    [
        ("os.path.isdir(path)", 1),
        ("Path(path).exists()", 1),
        ("entry.is_dir()", 0),
        ("with contextlib.suppress(ValueError, OSError): pass", 1),
        ("try: read()\n except OSError: return None", 1),
        ("try: read()\n except UnreadableError: raise\n except OSError: return None", 0),
    ],
)
def test_a_lenient_call_is_seen(body: str, count: int) -> None:
    source = f"def f():\n {body}"
    assert len([*calls(source, LENIENT), *swallowing(source)]) == count


def test_unreadable_is_not_absent() -> None:
    found = {f"{name}:{one}" for name, text in sources("").items() for one in calls(text, LENIENT)}
    found |= {f"{name}:{one}" for name, text in sources(*STORAGE).items() for one in swallowing(text)}
    allowed = tuple(one for some in ALLOWED.values() for one in some)
    assert sorted(one for one in found if not one.startswith(allowed)) == []


@pytest.mark.parametrize(
    ("pattern", "only"),
    [(CREATES, {"_base/files.py", "_base/cache.py", "_base/writable.py"}), (STARTS, {"_base/programs.py"})],
)
def test_only_the_helpers_create_and_start(pattern: re.Pattern[str], only: set[str]) -> None:
    assert {name for name, text in sources("").items() if any(calls(text, pattern))} <= only
