# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""jetstream_stream_restore: what it does with its options, and what it returns."""

from __future__ import annotations

import asyncio
import dataclasses

from .._base.lookup import entries
from .._base.paths import is_address
from .._base.progress import meter
from .._nats.session import Session
from .._nats.subjects import check_stream_name
from .._nats.subscriptions import TO_CHANGE_STREAMS
from .._repository.checks.backup import Backup, inspect
from .._repository.errors import PathError
from .._repository.local.chain import without_later_damage
from .._repository.local.directory import looks_like_backup
from .._repository.local.sets import held_backup
from .._repository.local.wrong_path import STREAM, wrong_path_error
from .._repository.repository import Repository
from .._repository.results import restore_json
from .._restore.model import RestoreOptions
from .._restore.recovery_point import ends_before, with_recovery_point
from .._restore.renamed_bucket import notes_on_name
from .._restore.stream import restore_stream
from .argspec import OPENS, ArgumentSpec
from .module import Context, Outcome
from .shared.restore import RESTORE, check_chunk, restore_diff, restore_options, selection_warnings, stray_finder
from .shared.restore_source import StreamSource, local_path, restoring, stream_address
from .shared.sentences import restore_sentence

STREAM_RESTORE = ArgumentSpec(
    {"stream": {"type": "str", "aliases": ["name"]}, "as_of": {"type": "str"}, **OPENS, **RESTORE}
)


async def stream_restore(context: Context) -> Outcome:
    """The work of jetstream_stream_restore."""
    params = context.params
    options = restore_options(params)
    if options.stream:
        check_stream_name(options.stream)
    source = stream_address(params["path"]) if is_address(params["path"]) else StreamSource(local_path(params))
    if source is None:
        raise PathError(
            "path is not the URL of a stream backup. Use the form s3://bucket/prefix/APP/latest/ORDERS, with latest "
            "or a backup set name, or use jetstream_account_restore.",
            error="path_not_backup",
        )

    async def work(repository: Repository) -> Outcome:
        async with source.fetched(repository) as path:
            return await _restore(context, path, dataclasses.replace(options, repository=repository))

    return await restoring(context, source.address, work)


async def _restore(context: Context, path: str, options: RestoreOptions) -> Outcome:
    params = context.params
    backup = await asyncio.get_running_loop().run_in_executor(None, _open, path, options, context.check_mode)
    async with Session(context.connection) as session, stray_finder(context, session) as (strays, notes):
        check_chunk(session, params)
        await session.js.connection.subscriptions.require(TO_CHANGE_STREAMS)
        options = dataclasses.replace(options, strays=strays)
        with meter.stream(options.stream or backup.stream, backup.size):
            result = await restore_stream(session, backup, options, check=context.check_mode)
    until_ns = options.selection.until_ns
    result = with_recovery_point(result, until_ns, ends_before(backup, until_ns))
    plain = notes_on_name(backup.config, options.stream, options.config)
    values = restore_json(result)
    values.pop("warnings", None)
    return Outcome(
        result.changed,
        values,
        diff=restore_diff([result]),
        warnings=(*selection_warnings([result], options.selection), *result.warnings, *plain, *notes),
        sentence=restore_sentence([result], context.took),
    )


def _open(path: str, options: RestoreOptions, check: bool) -> Backup:
    path = held_backup(path)
    if not looks_like_backup(path):
        if any(looks_like_backup(entry.path) for entry in entries(path)):
            raise PathError(
                f"path {path} is an account backup, not a stream backup. Use jetstream_account_restore, or specify "
                "one of its stream directories.",
                error="path_not_backup",
            )
        raise wrong_path_error(path, (STREAM,), "a stream backup")
    address = options.repository.address_of(path) if options.repository else path
    with meter.waiting(f"Verifying backup {address}"):
        found = inspect(path, options.verify, defer_digest=not check, address=address)
        backup = without_later_damage(found, options.selection.until_ns)
    backup.require_valid()
    return backup
