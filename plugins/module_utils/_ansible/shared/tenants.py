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

from ..._base.files import FileError
from ..._base.lookup import is_dir, names_in
from ..._base.notes import Note
from ..._base.paths import account_directory_name, account_of, is_address
from ..._nats.errors import AuthenticationError, OptionsError
from ..._nats.jwts import Claims
from ..._nats.logins import kind_of_key, user_claims
from ..._nats.options import make_options
from ..._repository.errors import BackupError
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


def directory_owners(params: Params) -> dict[str, str]:
    """The account ID for each directory in the option `repository`, the least recently used first.

    It is empty if the newest backup set cannot be read: that fails only the runs for this account.
    """
    path, found = params["repository"], dict[str, t.Optional[BackupSet]]()
    if is_address(path):
        store, identities = store_at(path.rstrip("/"), params), keys(params)
        for name in account_folders(store):
            found[name] = None
            with (
                ignoring("wrong_key", "store_denied", "store_archived", "newer_version", *LOST),
                contextlib.suppress(BackupError),
            ):
                if stored := newest_readable(store, name):
                    found[name] = Source(store, name, stored, identities).backup_set
    else:
        for directory in account_directories(path, skip_unreadable=True):
            found[os.path.basename(directory)] = None
            with contextlib.suppress(BackupError, FileError):
                found[os.path.basename(directory)] = newest(listed_sets(directory))
    by_age = sorted(found.items(), key=lambda pair: pair[1].name if pair[1] else "")
    return {account_of(name): one.about.account if one and one.about else "" for name, one in by_age}


def own_directory(login: Login, owners: t.Mapping[str, str]) -> str:
    """The directory with the backups of a login's account ID, preferably the one with its name; empty if none."""
    own = [name for name, owner in owners.items() if owner and owner == login.account]
    return login.name if login.name in own else own[-1] if own else ""


def other_spelling(repository: str, name: str) -> str:
    """The directory that is named after an account's ID instead of its `name`, or the reverse; empty if none."""
    path = os.path.join(repository, account_directory_name(name))
    return "" if is_address(path) or (found := account_path(path)) == path else account_of(os.path.basename(found))


def name_accounts(files: t.Sequence[Login], listed: t.Sequence[Login], owners: t.Mapping[str, str]) -> list[str]:
    """The directory for each file: that of its account, or else the name of the file unless another account has it."""
    taken = {one.name for one in listed}
    names = [own_directory(one, {name: owners[name] for name in owners if name not in taken}) for one in files]
    # If no ID is known, the deployment was rebuilt with new keys, and only the names link it to its backups.
    same_deployment = any(own_directory(one, owners) for one in (*files, *listed))
    taken.update(names)
    for index, one in enumerate(files):
        if not names[index]:
            foreign = same_deployment and one.account and kind_of_key(owners.get(one.name, ""))
            distinct = f"{one.name}-{one.account[:8]}" if one.account else os.path.basename(one.path)
            names[index] = distinct if foreign or one.name in taken else one.name
            taken.add(names[index])
    return names
