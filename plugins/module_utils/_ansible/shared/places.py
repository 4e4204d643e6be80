# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Object stores, as the options of modules name them."""

from __future__ import annotations

import contextlib
import dataclasses
import typing as t

from ..._base.batch import WORKERS
from ..._base.paths import SALVAGED, is_address, wrong_in_name
from ..._base.threads import overlapping
from ..._repository.errors import PathError
from ..._repository.local.sets import parse_moment
from ..._repository.remote.layout import SetHead, StoredSet
from ..._repository.remote.sets import newest_readable, set_heads
from ..._store.age import identities_of, one_key_each, recipients_of
from ..._store.opening import fallback_logins, open_store
from ..._store.place import Login, MissingObjectError, Place, StoreError, ignoring
from ..._store.store import Store
from ..._store.versions import Locks, Past

# A lock for longer than a store keeps anything is a slip. With compliance, nobody could correct it.
_LONGEST_LOCK = 3650


def login_of(params: t.Mapping[str, t.Any]) -> Login:
    """The option `store`."""
    given = {name: value for name, value in (params["store"] or {}).items() if value is not None}
    own = {field.name for field in dataclasses.fields(Login)} & given.keys()
    return Login(**{name: given.pop(name) for name in own}, nats=given)


def account_at(address: str, params: t.Mapping[str, t.Any], *, brief: bool = False) -> tuple[Store, str]:
    """The place and the account in an address of an account's sets, `s3://bucket/prefix/APP`. Raises StoreError."""
    above, _slash, account = address.rstrip("/").rpartition("/")
    if not is_address(above) or wrong_in_name(account):
        raise StoreError(
            "The URL must end with the account directory, as in s3://bucket/prefix/APP.",
            error="invalid_options",
        )
    return store_at(above, params, brief=brief, account=account), account


def store_at(address: str, params: t.Mapping[str, t.Any], *, brief: bool = False, account: str = "") -> Store:
    """The store at an address. With the option `as_of`, as it was at that moment. `account`: the only one in use."""

    def opened(login: Login, *, brief: bool) -> Store:
        store = open_store(address, login, brief=brief)
        return Past(store.place, login, parse_moment(params["as_of"])) if params.get("as_of") else store

    def can_read(login: Login) -> bool:
        try:
            store = opened(login, brief=True)
            # A key for copies can list everything, and read the set files.
            private = (one.key for one in store.list(account) if {"data", "records"} & {*one.key.split("/")[:-1]})
            with contextlib.suppress(StopIteration, MissingObjectError):
                store.size(next(private))
        except StoreError:
            return False
        return True

    login = login_of(params)
    if fallbacks := fallback_logins(address, login):
        login = next(filter(can_read, (login, *fallbacks)), login)
    store = opened(login, brief=brief)
    store.temp_path = params.get("temp_path") or store.temp_path
    return store


def account_folders(store: Store) -> list[str]:
    """Runbooks make directories with these names. Whoever can write there could choose a name such as ".."."""
    return sorted(one for one in store.folders() if not wrong_in_name(one))


def accounts_at(address: str, params: t.Mapping[str, t.Any]) -> tuple[Store, list[tuple[str, list[SetHead]]]]:
    """The accounts at an address, with their sets. It may also be the address of one account. Raises PathError."""
    address = address.rstrip("/")
    store = store_at(address, params)
    folders = account_folders(store)
    above, _slash, name = address.rpartition("/")
    if "sets" in folders:
        store, folders = store_at(above, params), [name]
    found = overlapping(lambda one: (one, set_heads(store, one)), folders, WORKERS)
    accounts = [one for one in found if one[1]]
    if not accounts:
        raise PathError(
            f"No backup sets found in {address}. Check the URL, or copy backups there first.", error="set_not_found"
        )
    return store, accounts


def newest_set(store: Store, account: str = "") -> StoredSet | None:
    """The set that shows how to encrypt: the account's newest, or else that of any, preferably an encrypted one."""
    if account and (own := newest_readable(store, account)):
        return own
    newest = (newest_readable(store, one) for one in account_folders(store))
    return max(filter(None, newest), key=lambda one: (bool(one.recipients), one.name), default=None)


def salvage_prefixes(store: Store, account: str) -> set[str]:
    """Where the sets with an account's salvaged streams are."""
    parts = []
    with ignoring("store_denied"):  # a user can be confined to one account
        parts = [one.key.split("/") for one in store.list(SALVAGED)]
    return {"/".join(one[:3]) for one in parts if one[2:4] == [account, "sets"]}


def keys(params: t.Mapping[str, t.Any]) -> list[t.Any]:
    """The secret keys that the options name; none if there are none. Raises StoreError."""
    return identities_of(params["identity_file"], params["identity_command"])


def public_keys(params: t.Mapping[str, t.Any]) -> dict[str, t.Any]:
    """The options `recipients` and `metadata_recipients`, with one key in each entry. Raises StoreError."""
    recipients, given = one_key_each(params["recipients"]), params.get("metadata_recipients") or ()
    if given and not recipients:
        raise StoreError(
            "metadata_recipients requires recipients, without which nothing is encrypted. Set both or neither.",
            error="invalid_options",
        )
    recipients_of(recipients)
    try:
        further = one_key_each(given)
        recipients_of([*recipients, *further])
    except StoreError as exc:
        raise StoreError(exc.message.replace("recipients", "metadata_recipients", 1), error=exc.error) from None
    return {"recipients": recipients, "metadata_recipients": further}


def parallel_of(params: t.Mapping[str, t.Any]) -> int:
    """The option `parallel`. Raises StoreError."""
    if not 1 <= params["parallel"] <= 32:
        raise StoreError(f"parallel must be between 1 and 32, not {params['parallel']}.", error="invalid_options")
    return int(params["parallel"])


def locks_of(place: Place, params: t.Mapping[str, t.Any]) -> Locks | None:
    """The options `lock_days` and `lock_mode`. Raises StoreError."""
    days = params["lock_days"]
    if days is None:
        return None
    if not 0 < days <= _LONGEST_LOCK:
        raise StoreError(
            f"lock_days must be greater than 0 and at most {_LONGEST_LOCK:,}, not {days}.", error="invalid_options"
        )
    return Locks(place, login_of(params), days=days, compliance=params["lock_mode"] == "compliance")
