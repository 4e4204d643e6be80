# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The account that each login belongs to, and its directory in the repository. No server is contacted."""

from __future__ import annotations

import contextlib
import dataclasses
import os
import time
import typing as t

from ..._base.account_directories import Directories
from ..._base.batch import WORKERS
from ..._base.files import FileError
from ..._base.lookup import is_dir, names_in
from ..._base.notes import Note
from ..._base.paths import account_directory_name, account_of, is_account_id, is_address
from ..._base.threads import overlapping
from ..._base.times import parse_ns
from ..._nats.errors import AuthenticationError, OptionsError
from ..._nats.jwts import Claims
from ..._nats.logins import user_claims
from ..._nats.options import make_options
from ..._repository.errors import BackupError
from ..._repository.local.set_file import SetFile
from ..._repository.local.sets import BackupSet, listed_sets, newest
from ..._repository.local.wrong_path import account_path
from ..._repository.remote.sets import Source, newest_readable
from ..._store.place import LOST, ignoring
from .places import account_folders, keys, store_at
from .sets import account_directories

Params = t.Mapping[str, t.Any]
_SUFFIX = ".creds"


@dataclasses.dataclass(frozen=True)
class Login:
    """`claims`: of the user JWT, if that identifies the account. `problem`: why the credentials cannot be used."""

    name: str
    path: str = ""
    claims: Claims | None = None
    problem: str = ""

    @property
    def account(self) -> str:
        """The ID; empty if only a server knows it."""
        return self.claims.account if self.claims else ""


def read_login(name: str, options: Params) -> Login:
    """The login in connection options."""
    path = str(options.get("credentials") or "")
    try:
        return Login(name, path, user_claims(make_options(options)))
    except (AuthenticationError, OptionsError) as exc:
        return Login(name, path, problem=exc.message)


def listed_logins(params: Params) -> list[Login]:
    """The logins in the option `accounts`."""
    return [read_login(one["name"], one) for one in params["accounts"] or ()]


def read_directory(path: str, others: t.Sequence[Login]) -> tuple[list[Login], list[Note]]:
    """One login for each account with a file in the directory, except for the accounts of `others`."""
    if not is_dir(path):
        raise OptionsError(f"jetstream_credentials_dir: {path} is not a directory. Create it, or correct the path.")
    names = [one for one in names_in(path) if one.lower().endswith(_SUFFIX) and not one.startswith(".")]
    files = [read_login(one[: -len(_SUFFIX)], {"credentials": os.path.join(path, one)}) for one in names]
    taken, now = {key for one in others for key in (one.account, one.path) if key}, time.time()
    groups: dict[str, list[Login]] = {}
    for one in files:
        if taken.isdisjoint((one.account, one.path)):
            groups.setdefault(one.account or one.path, []).append(one)

    def rank(login: Login) -> tuple[bool, float]:
        return (not login.claims.is_expired(now), login.claims.issued) if login.claims else (False, 0.0)

    chosen = [max(group, key=rank) for group in groups.values()]
    warnings = [
        Note("option_ambiguous", f"Ignored {one.path}, because {used.path} is for the same account.", cause="login")
        for used, group in zip(chosen, groups.values())
        for one in group
        if one is not used
    ]
    return chosen, warnings


def newest_sets(params: Params) -> dict[str, SetFile | None]:
    """The newest set of each directory in the option `repository`. An unreadable one affects only its own account."""
    path, found = params["repository"], dict[str, t.Optional[BackupSet]]()
    if is_address(path):
        store, identities = store_at(path.rstrip("/"), params), keys(params)

        def newest_of(name: str) -> tuple[str, BackupSet | None]:
            with (
                ignoring("wrong_key", "store_denied", "store_archived", "newer_version", *LOST),
                contextlib.suppress(BackupError),
            ):
                if stored := newest_readable(store, name):
                    return name, Source(store, name, stored, identities).backup_set
            return name, None

        found.update(overlapping(newest_of, account_folders(store), WORKERS))
    else:
        for directory in account_directories(path, skip_unreadable=True):
            found[os.path.basename(directory)] = None
            with contextlib.suppress(BackupError, FileError):
                found[os.path.basename(directory)] = newest(listed_sets(directory))
    return {account_of(name): one.about if one else None for name, one in found.items()}


def layout(sets: t.Mapping[str, SetFile | None], logins: t.Iterable[Login]) -> Directories:
    """The directories of operator-mode accounts."""
    known = {name: one for name, one in sets.items() if one and is_account_id(one.account)}
    by_age = sorted(known, key=lambda name: parse_ns(known[name].checked or known[name].finished_at))
    return Directories(
        {name: known[name].account for name in by_age},
        {name: {stream for stream, member in one.streams.items() if member.digest} for name, one in known.items()},
        {one.name: one.account for one in logins},
    )


def source_directory(repository: str, login: Login, directories: Directories, *, earlier: bool) -> str:
    """Where to look for the backups of a login. Empty if the directory of its name belongs to another tenant."""
    if found := directories.of(login.account, login.name, earlier=earlier):
        return found
    path = os.path.join(repository, account_directory_name(login.name))
    name = account_of(os.path.basename(path if is_address(path) else account_path(path)), [login.name])
    return "" if directories.is_foreign(name, login.account) else name


def name_accounts(files: t.Sequence[Login], listed: t.Sequence[Login], directories: Directories) -> list[str]:
    """The directory for each file: that of its account, or else the name of the file unless another account has it."""
    taken = {one.name for one in listed}
    names = ["" if (own := directories.of(one.account, one.name)) in taken else own for one in files]
    taken.update(names)
    for index, one in enumerate(files):
        if not names[index]:
            distinct = f"{one.name}-{one.account[:8]}" if one.account else os.path.basename(one.path)
            names[index] = distinct if one.name in taken or directories.is_foreign(one.name, one.account) else one.name
            taken.add(names[index])
    return names


def matched_by_name(named: t.Mapping[str, Login], directories: Directories) -> list[Note]:
    """Warnings for a deployment with all new IDs. Its backups are refused, because it may be another cluster."""
    return [
        Note(
            "cluster_differs",
            f"{one.path} is for account {one.account}, but the backups of {name} are from {owner}. No account ID "
            "matches this repository, so restores go by name. For new backups, use another repository, or rename the "
            "file.",
            cause="account_id",
            account=name,
        )
        for name, one in named.items()
        if one.account and (owner := directories.owners.get(name, one.account)) != one.account
    ]
