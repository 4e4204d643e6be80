# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The work of jetstream_account_restore if its path is a place."""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import os
import typing as t

from ..._base.threads import in_thread
from ..._repository.local.sets import LATEST
from ..._repository.remote import merge_logs
from ..._repository.remote.download import Prefetcher, parts_of
from ..._repository.remote.marks import using
from ..._restore.account import AccountRestoreOptions
from ..._store.store import Store
from ..module import Context, Outcome
from .place_work import at_place
from .places import keys

Restore = t.Callable[[Context, AccountRestoreOptions, str], t.Awaitable[Outcome]]


async def restore_from(context: Context, options: AccountRestoreOptions, restore: Restore) -> Outcome:
    """Let `restore` work on the outline of the chosen sets. Without a choice, that is the newest one."""
    before = context.params["before"] or ""
    params = {**context.params, "set": None if before else context.params["set"] or LATEST}

    async def work(store: Store, path: str) -> Outcome:
        account = os.path.basename(path)
        with contextlib.ExitStack() as marks:

            def look(_stop: t.Callable[[], bool]) -> AccountRestoreOptions:
                wanted = (params["set"] or LATEST, before, options.streams, options.exclude)
                parts, selector = parts_of(store, account, *wanted, keys(params))
                if not context.check_mode:
                    marks.enter_context(using(store, account, required=False))
                left = frozenset(name for name in selector.names if name not in selector)
                merge_logs.download(store, account, path)
                upload = functools.partial(merge_logs.upload, store, account, path)
                stream = dataclasses.replace(options.stream, upload_log=upload)
                return dataclasses.replace(options, stream=stream, arrivals=Prefetcher(path, parts), not_fetched=left)

            supplied = await in_thread(look)
            return await restore(dataclasses.replace(context, params=params), supplied, path)

    return await at_place(context, params["temp_path"] or "", work)
