# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Asks whether the servers have unreserved space for a stream. Changes nothing.

No response shows a server's limits to an ordinary account. But a server checks them before it finds that a request
is impossible for another reason, and its error says which check has failed.
"""

from __future__ import annotations

from ..._nats.account_limits import reserved_by
from ..._nats.api import JetStream
from ..._nats.errors import ApiError, PermissionDeniedError
from ..._nats.hops import is_far
from ..._nats.model import Json, StreamInfo, replicas_of
from ..._nats.space import FULL, NO_PEERS
from ..._nats.subjects import may_publish
from ..live.configuration import before_sealing
from .trial import NOWHERE, ask_restore

_INVALID_CONFIG = 10052


def is_single(js: JetStream) -> bool:
    """Whether the JetStream is known to be one server."""
    return len(js.servers.found) == 1 if js.linked else not (js.clustered or is_far(js))


def is_on_every_server(js: JetStream, config: Json) -> bool:
    """Whether a stream is known to have a replica on each server, so that its placement has no choice."""
    return is_single(js) or 1 < len(js.servers.fitting({})) <= replicas_of(config)


async def can_reserve(
    js: JetStream, config: Json, more: int, existing: StreamInfo | None, *, single: bool = False
) -> bool | None:
    """Whether the servers of a stream can reserve `more` bytes than they do now; `None` if they do not say.

    `existing`: the stream of that name, if the account would allow it to reserve that much more.
    `single`: the caller knows that the JetStream is one server.
    """
    if more <= 0:
        return True
    if single or is_single(js):
        return await _ask_single(js, config, more, existing)
    clustered = len(js.servers.fitting({})) > 1 or (existing is not None and replicas_of(existing.config) > 1)
    if existing is None or not clustered or existing.config.get("storage") != config.get("storage"):
        return None
    # Only the meta leader answers, about its own space. It may hold no replica of the stream.
    found = await _ask_meta_leader(js, existing, more)
    return found if found or is_on_every_server(js, config) else None


async def _ask_single(js: JetStream, config: Json, more: int, existing: StreamInfo | None) -> bool | None:
    name = config["name"]
    request = {"name": name, "storage": config.get("storage") or "file", "max_bytes": more}
    found = await _refused_with(js, f"STREAM.CREATE.{name}", {**request, "duplicate_window": -1}, _INVALID_CONFIG)
    if found is not None or existing is None:
        return found
    try:
        await ask_restore(js, {**request, "subjects": existing.config.get("subjects")})
    except ApiError as exc:
        return False if exc.err_code in FULL else None
    return True


async def _ask_meta_leader(js: JetStream, existing: StreamInfo, more: int) -> bool | None:
    larger = {**before_sealing(existing.config), "max_bytes": reserved_by(existing.config) + more, "placement": NOWHERE}
    return await _refused_with(js, f"STREAM.UPDATE.{existing.name}", larger, NO_PEERS)


async def _refused_with(js: JetStream, subject: str, request: Json, expected: int) -> bool | None:
    """Send an impossible request. Returns true for the `expected` error, false for a lack of space, else `None`."""
    try:
        if may_publish(js.permissions, f"{js.prefix}.{subject}"):
            await js.call(subject, request, what=f"free space check for stream {request['name']}")
    except PermissionDeniedError:
        pass
    except ApiError as exc:
        return True if exc.err_code == expected else False if exc.err_code in FULL else None
    return None
