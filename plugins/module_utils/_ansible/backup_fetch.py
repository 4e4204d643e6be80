# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""jetstream_backup_fetch: brings a set back from an object store."""

from __future__ import annotations

import asyncio
import os

from .._base.paths import account_of, is_address
from .._nats.errors import OptionsError
from .._nats.model import Json
from .._repository.local.directory import normal_path
from .._repository.local.repository import DirectoryRepository
from .._repository.local.sets import LATEST, check_repository
from .._repository.local.wrong_path import check_backup_path
from .._repository.remote.download import Download, Wanted, size_of
from .._store.place import StoreError
from .argspec import OPENS, PROGRESS, ArgumentSpec
from .module import Context, Outcome
from .shared.places import parallel_of
from .shared.sentences import fetch_sentence
from .shared.store_repository import store_repository

BACKUP_FETCH = ArgumentSpec(
    {
        "source": {"type": "str", "required": True},
        "path": {"type": "path", "required": True},
        "set": {"type": "str", "default": "latest"},
        "before": {"type": "str"},
        "as_of": {"type": "str"},
        "streams": {"type": "list", "elements": "str", "default": ["*"]},
        "exclude": {"type": "list", "elements": "str", "default": []},
        "parallel": {"type": "int", "default": 4},
        **OPENS,
        **PROGRESS,
    }
)


async def backup_fetch(context: Context) -> Outcome:
    """The work of jetstream_backup_fetch."""
    return await asyncio.get_running_loop().run_in_executor(None, _fetch, context)


def _fetch(context: Context) -> Outcome:
    params = context.params
    if not is_address(params["source"]):
        raise StoreError(
            "source must be the URL of an account's backup sets, such as s3://bucket/prefix/APP, not "
            f"{params['source']!r}.",
            error="invalid_options",
        )
    if params["set"] != LATEST and params["before"]:
        raise OptionsError("set and before are mutually exclusive. Specify a backup set or a point in time.")
    wanted = Wanted(params["set"], params["before"] or "", params["streams"], params["exclude"])
    source, path = store_repository(params["source"], params), normal_path(params["path"])
    check_repository(path)
    check_backup_path(path, sets=True)
    done = Download(source, DirectoryRepository(path), wanted, parallel_of(params), check=context.check_mode)
    done.run()
    sets = [one.name for one, _streams in done.parts]
    backups = {name: files for _one, streams in done.parts for name, files in streams.items()}
    values: Json = {
        "path": path,
        "account": account_of(source.account),
        "set": sets[0],
        "set_path": os.path.join(path, sets[0]),
        "sets": sets,
        "streams": sorted(backups),
        "size": sum(map(size_of, backups.values())),
        "bytes": done.fetched,
    }
    sentence = fetch_sentence(values, context.took, changed=done.changed, check=context.check_mode)
    if done.new_records and not done.changed:
        sentence += f" {'Would fetch' if context.check_mode else 'Fetched'} new records."
    return Outcome(done.changed or done.new_records, values, warnings=tuple(done.warnings), sentence=sentence)
