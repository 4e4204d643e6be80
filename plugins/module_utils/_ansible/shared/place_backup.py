# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The work of jetstream_account_backup if its path is a place."""

from __future__ import annotations

import typing as t

from ..._backup.account import AccountBackup, AccountOptions
from ..._backup.remote import PlaceBackup
from ..._nats.errors import OptionsError
from ..._nats.session import Session
from ..._repository.local.sets import parse_moment
from ..._repository.remote.inherited import Heir
from ..._repository.remote.upload import CopyOptions
from ..._store.age import one_key_each
from ..._store.store import Store
from ..module import Context, Outcome
from .place_work import at_place
from .places import keys, locks_of

BackUp = t.Callable[[Context, str, t.Callable[[Session], AccountBackup]], t.Awaitable[Outcome]]


async def back_up_into(context: Context, options: AccountOptions, back_up: BackUp) -> Outcome:
    """Let `back_up` do a run into the place. Raises OptionsError."""
    params = context.params
    if not params["sets"]:
        raise OptionsError("path is the address of a place, and a place has only sets. Set sets to true.")
    if options.shard or params["mode"] == "incremental":
        name = "shard_hosts" if options.shard else "mode incremental"
        raise OptionsError(f"{name} needs a directory that lasts, and path is the address of a place. Leave it out.")
    if params["take_over"]:
        parse_moment(params["take_over"])  # A wrong one is refused now, and not on the day when it matters.
    heir = Heir(lambda: keys(params), tuple(params["given_up"]))

    async def work(store: Store, path: str) -> Outcome:
        copies = CopyOptions(
            recipients=one_key_each(params["recipients"]),
            parallel=options.parallel,
            check=context.check_mode,
            show_names=params["show_names"],
            locks=locks_of(store.place, params),
            take_over=params["take_over"],
        )

        def make(session: Session) -> AccountBackup:
            return PlaceBackup(session, path, options, store, copies, heir, allow_empty=params["allow_empty"])

        return await back_up(context, path, make)

    return await at_place(context, "", work)
