# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Opens a repository in an object store. Runs on a directory never load this."""

from __future__ import annotations

import functools
import typing as t

from ..._base.paths import main_repository
from ..._repository.local.sets import parse_moment
from ..._repository.remote.repository import StoreRepository
from ..._repository.remote.sending import CopyOptions
from ..._store.place import StoreError
from ..._store.store import Store
from .places import account_at, keys, locks_of, login_of, newest_set, public_keys, store_at


def store_repository(address: str, params: t.Mapping[str, t.Any], *, brief: bool = False) -> StoreRepository:
    """The repository at the address of an account's sets. Raises StoreError and PathError."""
    store, account = account_at(address, params, brief=brief)
    options = copy_options(store, params) if "recipients" in params else None
    inherited = functools.partial(_inherited, address, params)
    return StoreRepository(store, account, lambda: keys(params), options, login_of(params), inherited)


def copy_options(store: Store, params: t.Mapping[str, t.Any]) -> CopyOptions:
    """How the options say to write sets. Raises StoreError and PathError."""
    if params["take_over"]:
        parse_moment(params["take_over"])  # A wrong one is refused now, and not on the day when it matters.
    return CopyOptions(
        **public_keys(params),
        parallel=params["parallel"],
        show_names=params["show_names"],
        locks=locks_of(store.place, params),
        take_over=params["take_over"],
    )


def _inherited(address: str, params: t.Mapping[str, t.Any]) -> CopyOptions:
    """How to encrypt safety backups and salvaged streams: like the backups, or without any for the key of the run."""
    above, _slash, account = address.rstrip("/").rpartition("/")
    if newest := newest_set(store_at(main_repository(above), params), account):
        return CopyOptions(recipients=newest.recipients, metadata_recipients=newest.metadata_recipients, parallel=1)
    identities = keys(params)
    if not all(hasattr(one, "to_public") for one in identities):
        text = (
            f"{main_repository(above)} has no backups yet, so its encryption recipients are unknown. Take a backup "
            "first."
        )
        raise StoreError(text, error="set_not_found")
    return CopyOptions(recipients=[str(one.to_public()) for one in identities], parallel=1)
