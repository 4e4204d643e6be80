# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Opens the accounts at a store address for info, drills, reports and metrics."""

from __future__ import annotations

import typing as t

from ..._base.threads import once
from ..._repository.checks.reader import Query
from ..._repository.remote.check import StoreReader
from ..._repository.remote.repository import StoreRepository
from .places import accounts_at, keys


def store_readers(params: t.Mapping[str, t.Any], query: Query) -> list[StoreReader]:
    """A reader for each account in the option `path`. Raises PathError and StoreError."""
    store, accounts = accounts_at(params["path"], params)
    identities = once(lambda: keys(params))
    query = query._replace(write=query.write and not params.get("as_of"))
    return [StoreReader(StoreRepository(store, account, identities), query, heads) for account, heads in accounts]
