# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Recognizes a path that is a level too high or too low in a repository, and names the right directory."""

from __future__ import annotations

import contextlib
import os
import typing as t

from ..._base.files import UnreadableError
from ..._base.lookup import exists, is_dir, is_link, is_regular, names_in, subdirectories
from ..._base.paths import account_of, is_account_id
from ..errors import PathError
from .directory import looks_like_backup, normal_path
from .sets import LATEST, is_set_name, listed_sets, newest

T = t.TypeVar("T")
STREAM = "a stream backup"
STREAMS = "an account backup"
SETS = "an account's directory of backup sets"
REPOSITORY = "a multi-account repository"
ABOVE = "a parent directory of a repository"
OTHER = ""
# How many levels to look, and how many directories on each. A path can be the root of a file system.
_DEPTH = 3
_MOST = 200
_NAMED = 4


def kind(path: str, depth: int = _DEPTH) -> str:
    """What a directory is, by its content: one of the words above.

    Raises UnreadableError if it shows nothing, and a part of it cannot be read.
    """
    if looks_like_backup(path):
        return STREAM
    if has_sets(path):
        return SETS
    if is_set_name(os.path.basename(path)) and is_regular(f"{path}.json"):
        return STREAMS
    if not depth:
        return OTHER
    found, unreadable = set(), None
    for child in _children(path):
        try:
            found.add(kind(child, depth - 1))
        except UnreadableError as exc:
            unreadable = exc
    for inner, outer in ((STREAM, STREAMS), (SETS, REPOSITORY), (STREAMS, REPOSITORY), (REPOSITORY, ABOVE)):
        if inner in found:
            return outer
    if unreadable:
        raise unreadable
    return OTHER


def has_sets(path: str) -> bool:
    """Whether a directory has sets of an account. Opens no set."""
    names = names_in(path)
    return is_link(os.path.join(path, LATEST)) or any(
        is_set_name(name.removesuffix(".json")) and exists(os.path.join(path, name)) for name in names
    )


def below(path: str, without: t.Container[str] = ()) -> t.Iterator[str]:
    """Directories of streams in the backup of an account, or in a repository of such sets."""
    for directory in subdirectories(path):
        if directory in without or (os.path.basename(directory) == LATEST and has_sets(path)):  # the copy of a link
            continue
        try:
            inner = not looks_like_backup(directory) and names_in(directory)
        except UnreadableError:
            inner = False  # Its check says so.
        yield from below(directory) if inner else (directory,)


def _children(path: str) -> list[str]:
    return subdirectories(path)[:_MOST]


def _hint(inspect: t.Callable[[str], T], path: str) -> T | None:
    """For the search for a better path. Directories that the user did not name may belong to anybody."""
    with contextlib.suppress(UnreadableError):
        return inspect(path)
    return None


def candidates(path: str, wanted: t.Collection[str]) -> list[str]:
    """Directories of a wanted kind: the nearest below `path`, else the nearest above it or beside it."""
    level = [path]
    for _step in range(_DEPTH):
        level = [child for one in level for child in _hint(_children, one) or ()][:_MOST]
        found = [one for one in level if _hint(kind, one) in wanted]
        if found:
            return found
    above, mistyped = path, not is_dir(path) and os.path.basename(path) != LATEST
    for step in range(_DEPTH):
        above = os.path.dirname(above)
        if os.path.dirname(above) == above:
            break
        if is_dir(above):
            # Directories beside a higher one belong to something else.
            beside = [one for one in _hint(_children, above) or () if _hint(kind, one) in wanted] if not step else []
            if beside and mistyped:
                return beside
            if _hint(kind, above) in wanted:
                return [above]
            if beside:
                return beside
    return []


def wrong_path_error(path: str, wanted: t.Sequence[str], what: str, *, then: str = "") -> PathError:
    """The error for a path of another kind than `wanted`, which `what` names. `then`: what else to set with it."""
    there = is_dir(path)
    found = kind(path) if there else OTHER
    if not there:
        text = f"path {path} is not a directory"
        if os.path.basename(path) == LATEST and is_dir(os.path.dirname(path)):
            text = f"path {path} does not point to a backup set"
    elif found:
        text = f"path {path} is {found}, not {what}"
    else:
        text = f"path {path} does not contain a backup"
    right = candidates(path, wanted)
    if right:
        more = f" ({len(right)} directories qualify)" if len(right) > _NAMED else ""
        remedy = f"Specify {' or '.join(right[:_NAMED])}{more}"
        if then and kind(right[0]) == SETS:
            remedy += f", {then}"
    else:
        remedy = f"Specify {what}"
    return PathError(f"{text}. {remedy}.", error="path_not_backup" if there else "path_not_found")


def no_sets(path: str) -> PathError:
    """The error for a path in which no set can be chosen."""
    if is_dir(path) and kind(path) == REPOSITORY:
        text = (
            "Omit the set and before options. Runbooks require backup sets, which the backup playbook or sets: "
            "true creates."
        )
        return PathError(f"path {path} contains backups, but no backup sets. {text}", error="path_not_backup")
    return wrong_path_error(path, (SETS, REPOSITORY), "a repository or an account's directory of backup sets")


def no_account(path: str) -> PathError:
    """The error for a path that is not the backup of an account."""
    which = "with the option set (latest or a set name) or before (a point in time)"
    return wrong_path_error(path, (STREAMS, SETS), "an account backup", then=which)


def account_path(path: str) -> str:
    """`path` if it exists, else the directory beside it that has the sets of the same account.

    In operator mode, an account has a name and an id, and its directory can be named after either. Directories with
    other names are ignored: a person chose them, for example for a second copy.
    """
    if exists(path):
        return path
    parent, own = os.path.split(path)
    # Of two names for one account, exactly one is its ID. So most repositories have no directory to open.
    is_id, found = is_account_id(own), []
    for name in [one for one in _hint(names_in, parent) or () if is_account_id(one) != is_id]:
        directory = os.path.join(parent, name)
        first = not name.startswith(".") and is_dir(directory, follow=False) and newest(listed_sets(directory))
        if first and first.about and first.about.of(account_of(own)) and first.about.of(account_of(name)):
            found.append(directory)
    return found[0] if len(found) == 1 else path


def check_account(path: str, *, sets: bool) -> None:
    """Refuse a directory above accounts; with `sets`, also one without sets. Raises PathError."""
    if sets and not has_sets(path):
        raise wrong_path_error(path, (SETS,), "an account's directory of backup sets")
    if not is_dir(path) or kind(path) in (REPOSITORY, ABOVE):
        raise no_account(path)


def check_backup_path(path: str, *, sets: bool) -> None:
    """Refuse to back up an account into a directory above accounts, or into a finished set. Raises PathError."""
    real = os.path.realpath(path)
    inside = is_set_name(os.path.basename(real)) and has_sets(os.path.dirname(real))
    if inside:
        raise PathError(
            f"path {path} is a finished backup set, which is immutable. Specify {os.path.dirname(real)} with sets: "
            "true.",
            error="path_not_backup",
        )
    if has_sets(path):
        if not sets:
            raise PathError(
                f"path {path} contains an account's backup sets. Use sets: true, or specify another directory.",
                error="path_not_backup",
            )
        return
    found = kind(path) if is_dir(path) else OTHER
    if found in (REPOSITORY, ABOVE):
        right = candidates(path, (SETS, STREAMS))
        raise PathError(
            f"path {path} is {found}, not an account directory. Specify {' or '.join(right[:_NAMED])}, or a new "
            "subdirectory for a new account.",
            error="path_not_backup",
        )


def backup_directory(given: str, *, sets: bool = True) -> str:
    """The directory that a user has named for the backups of an account. Raises PathError."""
    path = account_path(normal_path(given)) if sets else normal_path(given)
    check_backup_path(path, sets=sets)
    return path
