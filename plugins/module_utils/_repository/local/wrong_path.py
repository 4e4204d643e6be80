# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Recognizes a path that is a level too high or too low in a repository, and names the right directory."""

from __future__ import annotations

import os
import typing as t

from ..._base.paths import account_of
from ..errors import PathError
from .directory import looks_like_backup
from .sets import LATEST, is_set_name, newest, sets_of

STREAM = "the backup of one stream"
STREAMS = "the backup of an account"
SETS = "the directory of an account's sets"
REPOSITORY = "a repository of several accounts"
ABOVE = "above a repository"
OTHER = ""
# How many levels to look, and how many directories on each. A path can be the root of a file system.
_DEPTH = 3
_MOST = 200
_NAMED = 4


def kind(path: str, depth: int = _DEPTH) -> str:
    """What a directory is, by its content: one of the words above."""
    if looks_like_backup(path):
        return STREAM
    if has_sets(path):
        return SETS
    if is_set_name(os.path.basename(path)) and os.path.isfile(f"{path}.json"):
        return STREAMS
    if not depth:
        return OTHER
    found = {kind(child, depth - 1) for child in _children(path)}
    for inner, outer in ((STREAM, STREAMS), (SETS, REPOSITORY), (STREAMS, REPOSITORY), (REPOSITORY, ABOVE)):
        if inner in found:
            return outer
    return OTHER


def has_sets(path: str) -> bool:
    """Whether a directory has sets of an account. Opens no set."""
    try:
        names = os.listdir(path)
    except OSError:
        return False
    return os.path.islink(os.path.join(path, LATEST)) or any(
        is_set_name(name.removesuffix(".json")) and os.path.exists(os.path.join(path, name)) for name in names
    )


def _children(path: str) -> list[str]:
    try:
        with os.scandir(path) as entries:
            found = [one.path for one in entries if not one.name.startswith(".") and one.is_dir(follow_symlinks=False)]
    except OSError:
        return []
    return sorted(found)[:_MOST]


def candidates(path: str, wanted: t.Collection[str]) -> list[str]:
    """Directories of a wanted kind: the nearest below `path`, else the nearest above it or beside it."""
    level = [path]
    for _step in range(_DEPTH):
        level = [child for one in level for child in _children(one)][:_MOST]
        found = [one for one in level if kind(one) in wanted]
        if found:
            return found
    above, mistyped = path, not os.path.isdir(path) and os.path.basename(path) != LATEST
    for step in range(_DEPTH):
        above = os.path.dirname(above)
        if os.path.dirname(above) == above:
            break
        if os.path.isdir(above):
            # Directories beside a higher one belong to something else.
            beside = [one for one in _children(above) if kind(one) in wanted] if not step else []
            if beside and mistyped:
                return beside
            if kind(above) in wanted:
                return [above]
            if beside:
                return beside
    return []


def wrong_path_error(path: str, wanted: t.Sequence[str], what: str, *, then: str = "") -> PathError:
    """The error for a path of another kind than `wanted`, which `what` names. `then`: what else to set with it."""
    there = os.path.isdir(path)
    found = kind(path) if there else OTHER
    if not there:
        text = f"path {path} is not a directory"
        if os.path.basename(path) == LATEST and os.path.isdir(os.path.dirname(path)):
            text = f"path {path} does not lead to a set"
    elif found:
        text = f"path {path} is {found}, not {what}"
    else:
        text = f"path {path} does not hold a backup"
    right = candidates(path, wanted)
    if right:
        more = f" (there are {len(right)} such directories)" if len(right) > _NAMED else ""
        remedy = f"Give {' or '.join(right[:_NAMED])}{more}"
        if then and kind(right[0]) == SETS:
            remedy += f", {then}"
    else:
        remedy = f"Give {what}"
    return PathError(f"{text}. {remedy}.", error="path_not_backup" if there else "path_not_found")


def no_sets(path: str) -> PathError:
    """The error for a path in which no set can be chosen."""
    if os.path.isdir(path) and kind(path) == REPOSITORY:
        text = "Leave out set and before. For the runbooks, back up with the playbook backup, or with sets: true."
        return PathError(f"path {path} has only backups without sets. {text}", error="path_not_backup")
    return wrong_path_error(path, (SETS, REPOSITORY), "a repository, or the directory of an account's sets")


def no_account(path: str) -> PathError:
    """The error for a path that is not the backup of an account."""
    which = "with set (latest, or a name) or before (a moment)"
    return wrong_path_error(path, (STREAMS, SETS), "the backup of an account", then=which)


def account_path(path: str) -> str:
    """`path` if it exists, else the directory beside it that has the sets of the same account.

    In operator mode, an account has a name and an id, and its directory can be named after either. Directories with
    other names are ignored: a person chose them, for example for a second copy.
    """
    if os.path.lexists(path):
        return path
    account = account_of(os.path.basename(path))
    found = []
    for directory in _children(os.path.dirname(path)):
        first = newest(sets_of(directory)) if has_sets(directory) else None
        if first and first.about and all(map(first.about.of, (account, account_of(os.path.basename(directory))))):
            found.append(directory)
    return found[0] if len(found) == 1 else path


def check_account(path: str, *, sets: bool) -> None:
    """Refuse a directory above accounts; with `sets`, also one without sets. Raises PathError."""
    if sets and not has_sets(path):
        raise wrong_path_error(path, (SETS,), "the directory of an account's sets")
    if not os.path.isdir(path) or kind(path) in (REPOSITORY, ABOVE):
        raise no_account(path)


def check_backup_path(path: str, *, sets: bool) -> None:
    """Refuse to back up an account into a directory above accounts, or into a finished set. Raises PathError."""
    real = os.path.realpath(path)
    inside = is_set_name(os.path.basename(real)) and has_sets(os.path.dirname(real))
    if inside:
        raise PathError(
            f"path {path} is a finished set, and sets never change. Give {os.path.dirname(real)}, with sets.",
            error="path_not_backup",
        )
    if has_sets(path):
        if not sets:
            raise PathError(
                f"path {path} is the directory of an account's sets. Set sets, or give another directory.",
                error="path_not_backup",
            )
        return
    found = kind(path) if os.path.isdir(path) else OTHER
    if found in (REPOSITORY, ABOVE):
        right = candidates(path, (SETS, STREAMS))
        raise PathError(
            f"path {path} is {found}, not the directory of one account. Give {' or '.join(right[:_NAMED])}, or another"
            " directory in it for a new account.",
            error="path_not_backup",
        )
