# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Checks the consumers of a backup against the limits of the target, and lowers their replicas."""

from __future__ import annotations

import contextlib
import dataclasses
import re
import typing as t
import uuid

from ..._base.notes import Note
from ..._base.text import count
from ..._nats.account_limits import Allowance, replicas_of
from ..._nats.api import JetStream
from ..._nats.errors import ApiError, NatsError
from ..._nats.model import ConsumerInfo, Json, StreamInfo
from ..._nats.release_lines import CONSUMER_LIMIT
from ..._repository.checks.backup import Backup
from ..._repository.errors import RestoreError
from ..._repository.manifest import ConsumerRecord

_PENDING, _BATCH = 10121, 10125
_HIGH = (1 << 31) - 1
# With these retentions, consumers must have exactly as many replicas as the stream.
_EXACT = ("interest", "workqueue")


# ------------------------------------------------------------
# Checks the consumers of a backup against the limits of the server, the account and the stream.


@dataclasses.dataclass(frozen=True)
class ServerLimits:
    """The server's limits for each consumer. 0: no limit, or unknown."""

    max_ack_pending: int = 0
    max_batch: int = 0


async def ask_limits(js: JetStream, streams: t.Iterable[StreamInfo]) -> ServerLimits:
    """Find out the server's limits. It refuses too large values for a consumer, and its error names the limit."""
    if js.line.version < (2, 10, 0):
        return ServerLimits()  # these versions would create the consumer
    free = (one.name for one in streams if not (one.config.get("consumer_limits") or {}).get("max_ack_pending"))
    stream = next(free, None)
    if stream is None:
        return ServerLimits()
    found: dict[int, int] = {}
    wish = {"max_batch": _HIGH, "max_ack_pending": _HIGH}
    for code, field in ((_BATCH, "max_batch"), (_PENDING, "max_ack_pending")):
        with contextlib.suppress(NatsError):
            found[code] = await _asked(js, stream, wish, code)
        wish.pop(field)
    return ServerLimits(found.get(_PENDING, 0), found.get(_BATCH, 0))


async def _asked(js: JetStream, stream: str, wish: Json, code: int) -> int:
    name = f"natsops_{uuid.uuid4().hex}"
    # Durable, so that it counts in the tier of its stream, and not in R1.
    config = {"durable_name": name, "ack_policy": "explicit", "inactive_threshold": 1_000_000_000, **wish}
    request = {"stream_name": stream, "config": config, "action": "update"}
    try:
        await js.call(f"CONSUMER.CREATE.{stream}.{name}", request)
    except ApiError as exc:
        number = re.search(CONSUMER_LIMIT, exc.description)
        return int(number[1]) if exc.err_code == code and number else 0
    await js.delete_consumer(stream, name)
    return 0


def of_clients(consumers: t.Iterable[ConsumerInfo | ConsumerRecord]) -> list[tuple[str, Json]]:
    """Name and configuration of each consumer that a client created."""
    return [(one.name, one.config) for one in consumers if not (one.config.get("sourcing") or one.config.get("direct"))]


class ConsumerCheck:
    """Compares consumers with the limits of the account (`allow`), the stream (`config`) and the server."""

    def __init__(self, config: Json, allow: Allowance, server: ServerLimits, *, counted: bool) -> None:
        self._stream = config["name"]
        self._limits = config.get("consumer_limits") or {}
        self._allow = allow
        self._server = server
        self._counted = counted

    def check(self, consumers: t.Sequence[tuple[str, Json]]) -> None:
        """Raise RestoreError that names the first consumer that the server would refuse."""
        most = int(self._allow.limits.get("max_consumers") or -1)
        if self._counted and 0 < most < len(consumers):
            raise RestoreError(
                f"Cannot restore stream {self._stream}: the backup has {len(consumers)} consumers, but the account "
                f"allows only {most} per stream. Raise the account's max_consumers limit.",
                error="maximum_consumers_limit",
                err_code=10026,
            )
        for name, config in consumers:
            self._one(name, config)

    def _one(self, name: str, config: Json) -> None:
        pending = int(config.get("max_ack_pending") or 0)
        own = int(self._limits.get("max_ack_pending") or 0)
        allowed = int(self._allow.limits.get("max_ack_pending") or 0)
        for whose, limit in (
            ("the server", self._server.max_ack_pending),
            ("the account", allowed),
            ("the stream configuration", own),
        ):
            if 0 < limit < pending:
                self._refuse(name, f"its max_ack_pending is {pending}, but {whose} allows {limit}", _PENDING)
        batch, most = int(config.get("max_batch") or 0), self._server.max_batch
        if not config.get("deliver_subject") and 0 < most < batch:
            self._refuse(name, f"its max_batch is {batch}, but the server allows {most}", _BATCH)
        idle, longest = (int(one.get("inactive_threshold") or 0) for one in (config, self._limits))
        if 0 < longest < idle:
            self._refuse(
                name, f"its inactive_threshold is {idle} ns, but the stream configuration allows {longest} ns", 10153
            )

    def _refuse(self, name: str, reason: str, code: int) -> None:
        raise RestoreError(
            f"stream {self._stream}: the server would reject consumer {name}, because {reason}. Raise the limit.",
            error="consumer_refused",
            err_code=code,
        )


# ------------------------------------------------------------
# Lowers the replicas of consumers, because no consumer may have more replicas than its stream.


def with_fitting_replicas(backup: Backup, config: Json, tiers: t.Collection[int] = ()) -> tuple[Backup, list[Note]]:
    """The backup with consumers that a stream with `config` can have, and a warning for each changed one.

    `tiers`: the numbers of replicas that the account allows, if it does not allow all.
    """
    replicas, exact = replicas_of(config), config.get("retention") in _EXACT
    records, changed = [], []
    for record in backup.consumers:
        own = int(record.config.get("num_replicas") or 0)
        if own > replicas or (own not in (0, replicas) and (exact or (tiers and own not in tiers))):
            record = _with(record, replicas)
            changed.append(record.name)
        records.append(record)
    if not changed:
        return backup, []
    notes = [
        Note(
            "consumer_changed",
            f"consumer {config['name']} > {name} will have {count(replicas, 'replica')}, like the stream. The server "
            "rejects the original replica count, including when an application declares it.",
            cause="declaration_fails",
            stream=config["name"],
            consumer=name,
        )
        for name in changed
    ]
    return dataclasses.replace(backup, fitted=tuple(records)), notes


def _with(record: ConsumerRecord, replicas: int) -> ConsumerRecord:
    return dataclasses.replace(record, config={**record.config, "num_replicas": replicas})
