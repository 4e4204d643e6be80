# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The module that encrypts copies again, for other recipients."""

from __future__ import annotations

import asyncio
import typing as t

from .._nats.model import Json
from .._repository.account_records import KINDS, AccountRecords
from .._repository.remote.prune import remove_for_others
from .._repository.remote.rekey import Rekeyed, rekey
from .._repository.remote.safety import safety_prefixes
from .._store.place import StoreError, ignoring
from .argspec import OPENS, PROGRESS, ArgumentSpec
from .module import Context, Outcome
from .shared.places import account_at, keys, parallel_of, public_keys, salvage_prefixes
from .shared.sentences import rekey_sentence

BACKUP_REKEY = ArgumentSpec(
    {
        "path": {"type": "str", "required": True},
        "recipients": {"type": "list", "elements": "str", "required": True, "no_log": False},
        "metadata_recipients": {"type": "list", "elements": "str", "default": [], "no_log": False},
        "parallel": {"type": "int", "default": 4},
        **OPENS,
        **PROGRESS,
    }
)


async def backup_rekey(context: Context) -> Outcome:
    """The work of jetstream_backup_rekey."""
    return await asyncio.get_running_loop().run_in_executor(None, _rekey, context)


def _rekey(context: Context) -> Outcome:
    params = context.params
    if not params["recipients"]:
        raise StoreError("recipients is empty. List at least one public key, preferably two.", error="invalid_options")
    path = params["path"].rstrip("/")
    store, account = account_at(path, params)
    recipients, identities, check = public_keys(params), keys(params), context.check_mode
    removals: list[tuple[int, bool]] = []

    def rekey_sets(prefix: str, **public: t.Any) -> Rekeyed:
        done = rekey(store, prefix, **public, identities=identities, parallel=parallel_of(params), check=check)
        if not check:
            # A brief store, because a removal must not take long.
            removals.append(remove_for_others(account_at(path, params, brief=True)[0], prefix, **public))
        return done

    done = [rekey_sets(account, **recipients)]
    for prefix in sorted(safety_prefixes(store, account) | salvage_prefixes(store, account)):
        try:
            done.append(rekey_sets(prefix, recipients=recipients["recipients"]))
        except StoreError as exc:
            text = f"The backups in {store.place}/{prefix} are still encrypted with the old keys. {exc.message}"
            done.append(Rekeyed((), 0, 0, StoreError(text, error=exc.error)))
    removed, postponed = any(one[0] for one in removals), any(one[1] for one in removals)
    every = [key for each in recipients.values() for key in each]
    for kind in KINDS:
        with ignoring("store_denied"):  # a user can be confined to one account
            removed |= bool(AccountRecords(store, kind, lambda: identities, every).rekey(check=check))
    values: Json = {"path": path, "sets": list(done[0].sets)}
    values.update(objects=sum(one.objects for one in done), bytes=sum(one.size for one in done))
    values["old_data_left"] = postponed
    sentence = rekey_sentence(values, context.took, check=context.check_mode)
    failure = next((one.failure for one in done if one.failure), None)
    return Outcome(removed or any(one.sets or one.records for one in done), values, sentence=sentence, failure=failure)
