# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""jetstream_stream_backup: its options, and what it returns."""

from __future__ import annotations

import asyncio

from .._backup.stream import backup_stream
from .._base.paths import is_address
from .._nats.session import Session
from .._repository.errors import PathError
from .._repository.local.directory import normal_path
from .._repository.repository import Repository
from .._repository.results import result_json
from .argspec import OPENS, ArgumentSpec
from .module import Context, Outcome
from .shared.backup import TRANSFER, backup_options
from .shared.repository import in_repository
from .shared.sentences import backup_sentence

STREAM_BACKUP = ArgumentSpec(
    {
        "stream": {"type": "str", "required": True, "aliases": ["name"]},
        "path": {"type": "path", "required": True},
        **OPENS,
        **TRANSFER,
    }
)


async def stream_backup(context: Context) -> Outcome:
    """The work of jetstream_stream_backup."""
    path = context.params["path"]
    if not is_address(path):
        return await _back_up(context, None)
    address, _slash, name = path.rstrip("/").rpartition("/")
    if name != "safety":
        raise PathError(
            "path is in an object store, which holds backup sets of accounts. Use jetstream_account_backup with the "
            "streams option. For a safety backup, set path to <repository>/<account>/safety.",
            error="path_invalid",
        )
    return await in_repository(address, context.params, lambda repository: _back_up(context, repository))


async def _back_up(context: Context, repository: Repository | None) -> Outcome:
    params, safety = context.params, None
    options = backup_options(params)
    async with Session(context.connection, leaderless=True) as session:
        if repository:
            safety = await asyncio.to_thread(repository.safety, "", session.account, params["stream"])
            if not context.check_mode:
                await asyncio.to_thread(safety.prepare)
            if safety.warnings:
                raise PathError(
                    f"Cannot write to {params['path']}. Use object store credentials with write permission.",
                    error="store_denied",
                )
        path = safety.new() if safety else normal_path(params["path"])
        result = await backup_stream(session, params["stream"], path, options, check=context.check_mode)
    if safety and result.changed and not context.check_mode:
        await asyncio.to_thread(safety.save, path)
    values = {**result_json(result), "path": safety.address(path) if safety else result.path}
    values.pop("warnings", None)
    return Outcome(result.changed, values, warnings=result.warnings, sentence=backup_sentence([values], context.took))
