# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The module that shows the server, the account, the streams and the consumers of a connection."""

from __future__ import annotations

import dataclasses

from .._base.notes import Note
from .._base.text import count, size
from .._declared.export import stream_options
from .._nats.api import JetStream
from .._nats.connect import connect
from .._nats.listing import with_consumers
from .._nats.model import ConsumerInfo, Json, Listing, StreamInfo
from .._repository.selection import Selector
from .argspec import ArgumentSpec
from .module import Context, Outcome

INFO = ArgumentSpec(
    {
        "streams": {"type": "list", "elements": "str", "default": ["*"]},
        "consumers": {"type": "bool", "default": True},
    }
)
_USAGE = ("streams", "consumers", "storage", "memory")


async def info(context: Context) -> Outcome:
    """The work of jetstream_info."""
    connection = await connect(context.connection)
    try:
        api = JetStream(connection)
        account = await api.start()
        user = await api.user_info()
        await api.survey()
        streams, unanswered, idle = await _streams(api, context.params)
    finally:
        await connection.close()
    ident = str(user.get("account") or "")
    values: Json = {
        "account": str(user.get("account_name") or ident),
        "account_id": ident,
        "user": str(user.get("user") or ""),
        "server": {
            "name": str(connection.info.get("server_name") or ""),
            "version": str(connection.info.get("version") or ""),
            "cluster": str(connection.info.get("cluster") or ""),
            "domain": api.domain,
        },
        "usage": {name: int(account.get(name) or 0) for name in _USAGE},
        "limits": account.get("limits") or {},
        "streams": streams,
        "unanswered": unanswered,
    }
    usage = values["usage"]
    stored = f"{count(usage['streams'], 'stream')}, {count(usage['consumers'], 'consumer')}, {size(usage['storage'])}"
    server = f"{values['server']['name']} (nats-server {values['server']['version']})"
    sentence = f"Account {values['account']} on {server}: {stored} on disk."
    return Outcome(False, values, warnings=(*idle, *map(_warning, unanswered)), sentence=sentence)


async def _streams(api: JetStream, params: Json) -> tuple[list[Json], list[Json], tuple[Note, ...]]:
    """The chosen streams, those streams and consumers that exist but did not answer, and warnings about the choice."""
    globs = params["streams"]
    if not globs:
        return [], [], ()
    found = await api.streams()
    selector = Selector(found.names, globs)
    chosen = sorted((one for one in found.items if one.name in selector), key=lambda one: one.name)
    listed: list[tuple[StreamInfo, Listing[ConsumerInfo]]] = [(one, Listing(())) for one in chosen]
    if params["consumers"]:
        listed = await with_consumers(api, chosen)
    silent = [one for one in _silent(found) if one["stream"] in selector]
    for stream, consumers in listed:
        silent += [{**one, "stream": stream.name, "consumer": one["stream"]} for one in _silent(consumers)]
    return [_stream(stream, consumers, api, params) for stream, consumers in listed], silent, selector.warnings()


def _silent(found: Listing[StreamInfo] | Listing[ConsumerInfo]) -> list[Json]:
    reasons = {**dict.fromkeys(found.missing, ""), **found.offline}
    return [{"stream": name, "consumer": None, "reason": reason} for name, reason in sorted(reasons.items())]


def _stream(stream: StreamInfo, consumers: Listing[ConsumerInfo], api: JetStream, params: Json) -> Json:
    fields = ("name", "config", "state", "created", "cluster", "mirror")
    found = {name: getattr(stream, name) for name in fields}
    found["sources"] = list(stream.sources)
    found["declared"] = stream_options(stream.config, api.line)
    if params["consumers"]:
        found["consumers"] = [dataclasses.asdict(one) for one in sorted(consumers.items, key=lambda one: one.name)]
    return found


def _warning(silent: Json) -> Note:
    stream, consumer = silent["stream"], silent["consumer"] or ""
    name = f"{stream} > {consumer}" if consumer else stream
    text = f"No server that hosts {name} responds, so its details are missing from the result."
    return Note("not_compared", text, cause="no_answer", stream=stream, consumer=consumer)
