# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What a backup straight into a place shares with a restore straight from one: both work in a temporary directory."""

from __future__ import annotations

import dataclasses
import typing as t

from ..._base.notes import Note
from ..._base.text import each_text
from ..._base.threads import in_thread
from ..._nats.errors import NatsError
from ..._repository.remote.outline import scratch_account
from ..._store.store import Store
from ..module import Context, Outcome
from .places import account_at


async def at_place(context: Context, parent: str, work: t.Callable[[Store, str], t.Awaitable[Outcome]]) -> Outcome:
    """Do `work` with the store of the option path, and a temporary directory below `parent` for its account.

    Results and errors name the place, because that directory is gone when somebody reads them.
    """
    store, account = await in_thread(lambda _stop: account_at(context.params["path"], context.params))
    with scratch_account(parent, account) as path:

        def named(text: str) -> str:
            new = text.replace(path, f"{store.place}/{account}")
            return text.reworded(new) if isinstance(text, Note) else new

        def renamed(failure: Exception | None) -> Exception | None:
            if isinstance(failure, NatsError):
                failure.message = named(failure.message)
                failure.args = (failure.message,)
            return failure

        try:
            done = await work(store, path)
        except NatsError as exc:
            renamed(exc)
            raise
    values, warnings = each_text(done.values, named), tuple(map(named, done.warnings))
    return dataclasses.replace(done, values=values, warnings=warnings, failure=renamed(done.failure))
