# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Opens a repository in an object store. Runs on a directory never load this."""

from __future__ import annotations

import contextlib
import typing as t

from ..._repository.local.sets import parse_moment
from ..._repository.remote.outline import scratch_account
from ..._repository.remote.repository import StoreRepository
from ..._repository.remote.upload import CopyOptions
from .places import account_at, keys, locks_of, login_of, public_keys


@contextlib.contextmanager
def store_repository(
    address: str, params: t.Mapping[str, t.Any], *, brief: bool = False
) -> t.Iterator[StoreRepository]:
    """The repository at the address of an account's sets. Raises StoreError and PathError."""
    store, account = account_at(address, params, brief=brief)
    options = None
    if "recipients" in params:
        if params["take_over"]:
            parse_moment(params["take_over"])  # A wrong one is refused now, and not on the day when it matters.
        options = CopyOptions(
            **public_keys(params),
            parallel=params["parallel"],
            show_names=params["show_names"],
            locks=locks_of(store.place, params),
            take_over=params["take_over"],
        )
    with scratch_account(params.get("temp_path") or "", account) as path:
        yield StoreRepository(store, path, lambda: keys(params), options, login_of(params))
