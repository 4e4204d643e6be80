# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What the modules share that hold and recover streams."""

from __future__ import annotations

import typing as t

from ..._base.lookup import is_dir
from ..._base.paths import is_address
from ..._base.threads import in_thread
from ..._nats.definition import Definition
from ..._nats.model import Json
from ..._nats.session import Session
from ..._repository.local import sets
from ..._repository.local.directory import normal_path
from ..._repository.local.held import Record, base_of
from ..._repository.local.wrong_path import (
    ABOVE,
    REPOSITORY,
    SETS,
    STREAM,
    STREAMS,
    account_path,
    kind,
    wrong_path_error,
)
from ..._repository.repository import Repository
from ..._restore.recover.newest import Newest, newest, require_backups
from ..argspec import OPENS, PLACEMENT, PROGRESS, named
from ..module import Context, Outcome
from .inventory import read_last_picture
from .restore_source import restoring

COMMON: dict[str, t.Any] = {
    **PROGRESS,
    **OPENS,
    "last_picture": {"type": "path"},
    "temp_path": {"type": "path"},
    "path": {"type": "path", "required": True},
    "streams": {"type": "list", "elements": "str", "default": ["*"]},
    "placement": PLACEMENT,
}


Work = t.Callable[[Context, Session, Newest, Record], t.Awaitable[Outcome]]


async def with_backups(context: Context, work: Work) -> Outcome:
    """Do `work` with the newest backups of the selected streams, and the records of the held ones."""
    address, directory = _repository(context.params["path"])

    async def opened(repository: Repository) -> Outcome:
        backup = await in_thread(lambda _stop: newest(repository, directory, named(context.params)))
        async with Session(context.connection) as session:
            info = session.js.connection.info
            cluster = str(info.get("cluster") or info.get("server_name") or "")
            record = Record(repository, session.account, cluster, backup.selector.streams)
            await in_thread(lambda _stop: require_backups(backup, record))
            return await work(context, session, backup, record)

    return await restoring(context, address, opened)


def _repository(path: str) -> tuple[str, str]:
    """The repository that `path` means, and `path` itself if it is one set, or has no sets. Raises PathError."""
    if is_address(path):
        return path, ""
    path = account_path(normal_path(path))
    if not is_dir(path) or kind(path) in (STREAM, REPOSITORY, ABOVE):
        raise wrong_path_error(path, (STREAMS, SETS), "an account backup")
    return base_of(path), "" if sets.newest(sets.listed_sets(path)) else path


async def saved_definitions(context: Context, account: str) -> dict[str, Definition]:
    """The streams of an account in `last_picture`. Raises LastPictureError."""
    last = await in_thread(lambda _stop: read_last_picture(context))
    if last is None:
        return {}
    name = last.account_ids.get(account, account)
    return {stream: one for (owner, stream), one in last.definitions.items() if owner == name}


def placement_of(params: t.Mapping[str, t.Any]) -> Json | None:
    """The option placement, without what was left out; `None` where nothing was given."""
    return {key: value for key, value in (params["placement"] or {}).items() if value} or None
