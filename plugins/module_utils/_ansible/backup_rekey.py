# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The module that encrypts copies again, for other recipients."""

from __future__ import annotations

import asyncio

from .._nats.model import Json
from .._repository.remote.prune import remove_for_others
from .._repository.remote.rekey import rekey
from .._store.place import StoreError
from .argspec import OPENS, PROGRESS, ArgumentSpec
from .module import Context, Outcome
from .shared.places import account_at, keys, parallel_of, public_keys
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
        raise StoreError("recipients is empty. Give at least one public key, better two.", error="invalid_options")
    path = params["path"].rstrip("/")
    store, account = account_at(path, params)
    recipients = public_keys(params)
    done = rekey(
        store, account, **recipients, identities=keys(params), parallel=parallel_of(params), check=context.check_mode
    )
    removed, postponed = 0, False
    if not context.check_mode:
        # A brief store, because a removal must not take long.
        brief, _account = account_at(path, params, brief=True)
        removed, postponed = remove_for_others(brief, account, **recipients)
    values: Json = {"path": path, "sets": list(done.sets), "objects": done.objects, "bytes": done.size}
    values["old_data_left"] = postponed
    sentence = rekey_sentence(values, context.took, check=context.check_mode)
    return Outcome(bool(done.sets or removed), values, sentence=sentence, failure=done.failure)
