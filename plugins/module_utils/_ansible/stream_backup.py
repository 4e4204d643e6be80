# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""jetstream_stream_backup: its options, and what it returns."""

from __future__ import annotations

from .._backup.stream import backup_stream
from .._nats.session import Session
from .._repository.local.directory import normal_path
from .._repository.results import result_json
from .argspec import ArgumentSpec
from .module import Context, Outcome
from .shared.backup import TRANSFER, backup_options
from .shared.sentences import backup_sentence

STREAM_BACKUP = ArgumentSpec(
    {
        "stream": {"type": "str", "required": True, "aliases": ["name"]},
        "path": {"type": "path", "required": True},
        **TRANSFER,
    }
)


async def stream_backup(context: Context) -> Outcome:
    """The work of jetstream_stream_backup."""
    params = context.params
    options = backup_options(params)
    async with Session(context.connection, leaderless=True) as session:
        path = normal_path(params["path"])
        result = await backup_stream(session, params["stream"], path, options, check=context.check_mode)
    values = result_json(result)
    values.pop("warnings", None)
    return Outcome(result.changed, values, warnings=result.warnings, sentence=backup_sentence([values], context.took))
