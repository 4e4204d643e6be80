# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What the modules share that hold and recover streams."""

from __future__ import annotations

import typing as t

from ..._nats.model import Json
from ..._nats.session import Session
from ..._repository.local.held import Record
from ..argspec import PLACEMENT, PROGRESS

COMMON: dict[str, t.Any] = {
    **PROGRESS,
    "path": {"type": "path", "required": True},
    "streams": {"type": "list", "elements": "str", "default": ["*"]},
    "placement": PLACEMENT,
}


def open_record(session: Session, directory: str, streams: tuple[str, ...]) -> Record:
    info = session.js.connection.info
    cluster = str(info.get("cluster") or info.get("server_name") or "")
    return Record(directory, session.account, cluster, streams)


def placement_of(params: t.Mapping[str, t.Any]) -> Json | None:
    """The option placement, without what was left out; `None` where nothing was given."""
    return {key: value for key, value in (params["placement"] or {}).items() if value} or None
