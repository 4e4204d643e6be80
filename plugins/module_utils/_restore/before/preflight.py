# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds what makes a restore impossible before anything is changed."""

from __future__ import annotations

import asyncio
import dataclasses
import functools
import typing as t

from ..._archive.subjects import overlaps
from ..._archive.v1.blocks import files_size
from ..._archive.v2.walk import walk
from ..._nats import known_fields
from ..._nats.account_limits import Allowance, Need
from ..._nats.api import JetStream
from ..._nats.hops import far
from ..._nats.model import Json, Listing, StreamInfo
from ..._repository.checks.inspect import Backup
from ..._repository.errors import RestoreError
from ..._repository.manifest import ConsumerRecord
from ..._shape.jetstream import wrong_in_config
from ..._text.note import Note
from .fitting_servers import Servers

# What a file's name can have.
_LONGEST_NAME = 255
# About the size of a configuration with its checksum.
_META_SIZE = 4096
# All streams of a run share one count.
_servers_of = functools.lru_cache(maxsize=2)(Servers)


def check_shape(config: Json) -> None:
    """Refuse a configuration with invalid fields. Raises RestoreError that names the field."""
    wrong = wrong_in_config(config)
    if wrong:
        raise RestoreError(
            f"stream {config['name']}: the configuration is invalid: {wrong}. Correct the option config.",
            error="invalid_config",
        )


def supported_config(
    config: Json, consumers: t.Iterable[ConsumerRecord], js: JetStream, drop: bool
) -> tuple[Json, list[Note]]:
    """The configuration without fields that this server version does not know, and a warning that names them.

    Without C(drop), raises RestoreError that names these fields.
    """
    config = known_fields.without_unused(config, js.line)
    unknown = known_fields.unsupported_stream_fields(config, js.line)
    of_consumers = [
        field for record in consumers for field in known_fields.unsupported_consumer_fields(record.config, js.line)
    ]
    if not unknown and not of_consumers:
        return config, []
    names = ", ".join(str(field) for field in (*unknown, *of_consumers))
    if not drop:
        raise RestoreError(
            f"stream {config['name']}: nats-server {js.line} does not know these fields: {names}. Restore the stream on"
            " a newer server. Or leave the fields out: set drop_unsupported, or set them to null in config.",
            error="unsupported_by_server",
        )
    whole = {field.path for field in unknown}
    kept = {key: value for key, value in config.items() if key not in whole}
    for field in unknown:
        place, _dot, name = field.path.partition(".")
        if name:
            kept[place.partition("[")[0]] = _without(kept[place.partition("[")[0]], name)
    return kept, [
        Note(
            "configuration_changed",
            f"stream {config['name']}: nats-server {js.line} does not know these fields, so they were left out:"
            f" {names}.",
        )
    ]


def _without(entries: t.Any, name: str) -> t.Any:
    if isinstance(entries, list):
        return [_without(entry, name) for entry in entries]
    return {key: value for key, value in entries.items() if key != name}


def check_storage(config: Json, js: JetStream) -> None:
    """Refuse storage in memory before 2.15. Raises RestoreError."""
    if config.get("storage") == "memory" and not js.line.writes_v2:
        raise RestoreError(
            f"stream {config['name']}: nats-server {js.line} can restore streams only to file storage. In memory, the"
            " stream would be empty. Set storage to file, or restore on 2.15 or newer.",
            error="storage_unsupported",
        )


async def check_replicas(config: Json, js: JetStream) -> None:
    """Refuse more replicas than there are servers. Raises RestoreError."""
    name, replicas = config["name"], int(config.get("num_replicas") or 1)
    info, options = js.connection.info, js.connection.options
    if not 1 <= replicas <= 5:
        raise RestoreError(
            f"stream {name}: it cannot have {replicas} replicas. Set replicas to a number from 1 to 5.",
            error="replicas_unsupported",
        )
    if options.domain or options.api_prefix:
        return  # other servers hold the stream than those we are connected to
    if replicas > 1 and not js.clustered:
        raise RestoreError(
            f"stream {name} needs {replicas} replicas, but this is a single server. Set replicas to 1.",
            error="replicas_unsupported",
        )
    placement = (config.get("placement") or {}).get("cluster")
    if placement not in (None, "", info.get("cluster")) or not 0 < len(info.get("connect_urls") or ()) < replicas:
        return
    # Too few addresses prove nothing: servers behind a load balancer all advertise the same one.
    servers = await fitting({"cluster": info.get("cluster")}, replicas, js)
    if servers and servers < replicas:
        raise RestoreError(
            f"stream {name} needs {replicas} replicas, but the cluster {info.get('cluster')} has only {servers}"
            f" servers that answer. Set replicas to {servers} or less, or start more servers.",
            error="replicas_unsupported",
        )


async def fitting(placement: Json, replicas: int, js: JetStream) -> int | None:
    """How many live servers fit a placement, counted up to C(replicas) at least. C(None) if that cannot be known."""
    return await _servers_of(js).count(placement, replicas)


def check_subjects(config: Json, others: t.Iterable[StreamInfo]) -> None:
    """Refuse subjects that another stream already has. Raises RestoreError that names both."""
    for info in others:
        if info.name == config["name"]:
            continue
        for one in config.get("subjects") or []:
            for other in info.config.get("subjects") or []:
                if overlaps(one, other):
                    raise RestoreError(
                        f"stream {config['name']}: its subject {one} overlaps with the subject {other} of the stream"
                        f" {info.name}. Change its subjects, or delete the stream {info.name}.",
                        error="subject_overlap",
                    )


async def need_of(backup: Backup, allow: Allowance) -> Need:
    """The storage that the archive needs. The files of a V1 archive are measured only if the account has a limit."""
    need = Need(backup.format, int(backup.state.get("bytes") or 0))
    if backup.format != "V1" or allow.left() is None:
        return need
    if backup.derived or not backup.data:
        return dataclasses.replace(need, tar=need.bytes + _META_SIZE * (1 + len(backup.consumers)))
    size = await asyncio.get_running_loop().run_in_executor(None, files_size, backup.data)
    return dataclasses.replace(need, tar=size)


def check_limits(config: Json, allow: Allowance, need: Need, streams: Listing[StreamInfo]) -> list[Note]:
    """Refuse a stream that the account's limits do not allow; returns warnings. Raises RestoreError."""
    unknown = {*streams.missing, *streams.offline} - {config["name"]}
    refusal = allow.refusal(need, offline=len(unknown))
    if refusal is not None:
        raise RestoreError(
            f"stream {config['name']}: {refusal.reason}. {refusal.remedy}{' in config' if refusal.in_config else ''}.",
            error=refusal.error,
            err_code=refusal.err_code,
        )
    left, wanted = allow.left(), need.bytes * allow.replicas
    if left is None or wanted <= left:
        return []
    return [_over(config["name"], allow.kind, wanted, max(left, 0))]


def _over(name: str, kind: str, wanted: int, left: int) -> Note:
    return Note(
        "limit_exceeded",
        f"stream {name}: it needs {wanted} bytes of {kind}, but the account's limit leaves only {left}. Servers restore"
        " the stream, and then refuse new messages. Raise the limit.",
    )


async def check_message_size(backup: Backup, js: JetStream) -> None:
    """Refuse a backup with a message that is larger than the server's max_payload. Raises RestoreError.

    The archive is read to find its largest message only if the stream's total size and the max_payload during the
    backup leave that possible.
    """
    if far(js):
        return  # another server stores the stream than the one we are connected to
    limit = js.connection.server_max_payload
    stored = backup.manifest.max_payload if backup.manifest else 0
    bounds = [int(backup.state.get("bytes") or 0), stored or limit + 1]
    # A plan has no data of a backup at a place. The restore itself looks before it changes anything.
    if backup.format != "V2" or min(bounds) <= limit or not backup.data:
        return

    content = (backup.report.content if backup.report else None) or {}

    def largest() -> tuple[int, int]:
        if content:
            return content["largest"], content["largest_seq"]
        return max(
            ((m.payload_size + len(m.header), m.sequence) for m in walk(backup.data, payloads=False)), default=(0, 0)
        )

    size, sequence = await asyncio.get_running_loop().run_in_executor(None, largest)
    if size > limit:
        raise RestoreError(
            f"stream {backup.stream}: message {sequence} has {size} bytes, more than the server's max_payload of"
            f" {limit}. Raise max_payload in the server's configuration.",
            error="message_too_large",
        )


def check_name(backup: Backup, existing: StreamInfo | None, js: JetStream) -> None:
    """Refuse to replace a stream with the longest possible name. Raises RestoreError."""
    if existing is not None and backup.format == "V2":
        require_removable(existing, js)


def require_removable(existing: StreamInfo, js: JetStream) -> None:
    """Refuse a stream whose files a server cannot remove, because its name is too long. Raises RestoreError."""
    name = existing.name
    if js.line.writes_v2 and existing.config.get("storage") != "memory" and len(name.encode()) >= _LONGEST_NAME:
        raise RestoreError(
            f"stream {name}: its name has {_LONGEST_NAME} bytes, and with such a long name a server cannot remove the"
            " stream's files. So it cannot be replaced. Restore it under another name with the option stream.",
            error="invalid_stream_name",
        )


def check_interest(config: Json, backup: Backup) -> None:
    """Refuse a stream with interest retention and no consumers: servers drop its messages. Raises RestoreError."""
    messages = int(backup.state.get("messages") or 0)
    if config.get("retention") == "interest" and messages and not backup.consumers:
        raise RestoreError(
            f"stream {config['name']} has interest retention, but the backup {backup.path} has no consumers. The server"
            f" would drop all {messages} messages. To keep them, set retention to limits in config.",
            error="consumers_missing",
        )
