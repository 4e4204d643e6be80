# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The work of the event source `advisories`: from messages of the servers to events for rules."""

from __future__ import annotations

import asyncio
import collections
import contextlib
import dataclasses
import json
import logging
import time
import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.argspec import ArgumentSpec
from ansible_collections.natsops.jetstream.plugins.module_utils._base.shapes import parse_json
from ansible_collections.natsops.jetstream.plugins.module_utils._base.waiting import within
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.api import JetStream
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.connect import connect_once
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.connection import Connection, Subscription
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.errors import (
    NO_CONSUMER,
    ApiError,
    NatsError,
    OptionsError,
    PermissionDeniedError,
    RequestTimeoutError,
    SubscriptionLimitError,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.options import Options, split_servers
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.selection import selected

from .events import HOPELESS, Json, Pauses, Queue, harmless, read_arguments

LOGGER = logging.getLogger(__name__)
SPEC = ArgumentSpec(
    {
        "events": {"type": "list", "elements": "str", "default": ["*"]},
        "streams": {"type": "list", "elements": "str", "default": ["*"]},
        "repeat_after": {"type": "float", "default": 60.0},
        "buffer": {"type": "int", "default": 1000},
        "stream": {"type": "str"},
        "durable": {"type": "str", "default": "ansible-rulebook"},
    }
)
_ADVISORY = "$JS.EVENT.ADVISORY."
#: Without `API`: that one reports every request.
SUBJECTS = (
    *(f"{_ADVISORY}{what}.>" for what in ("STREAM", "CONSUMER", "SERVER", "DOMAIN")),
    "$SYS.SERVER.*.SHUTDOWN",
    "$SYS.SERVER.*.LAMEDUCK",
    "$SYS.SERVER.*.CLIENT.AUTH.ERR",
    "$SYS.ACCOUNT.*.DISCONNECT",
)
_KINDS = {"SHUTDOWN": "server_shutdown", "LAMEDUCK": "server_lame_duck", "ERR": "login_refused"}
#: These clients ended by themselves, or with their server.
_NORMAL = ("Client Closed", "Server Shutdown", "Connection Closed", "Unknown")
_REMEMBERED = 10_000
_PULL, _LOOK = 5.0, 1.0


def make_event(subject: str, payload: bytes) -> Json:
    """The event that a message of a server is; empty for a client that ended without an error."""
    try:
        data = parse_json(payload)
    except ValueError as exc:
        LOGGER.warning("%s: the message is not JSON: %s", harmless(subject), harmless(str(exc)))
        data = None
    data = data if isinstance(data, dict) else {}
    event: Json = {"source": "advisories", "kind": "", "time": data.get("timestamp")}
    if "type" in data:
        event["id"] = data.get("id")  # else it is the id of a server
    if subject.startswith(_ADVISORY):
        # STREAM.LEADER_ELECTED.<stream>, CONSUMER.MAX_DELIVERIES.<stream>.<consumer>
        about, what, *names = subject[len(_ADVISORY) :].split(".")
        event["kind"] = f"{about}_{what}".lower()
        if about in ("STREAM", "CONSUMER"):
            event.update(zip(("stream", "consumer"), names))
        event["account"], event["server"] = data.get("account"), data.get("server") or _leader(data)
    else:
        event["kind"] = _KINDS.get(subject.rpartition(".")[2], "client_error")
        if event["kind"] == "client_error" and data.get("reason", _NORMAL[0]) in _NORMAL:
            return {}
        server, client = _part(data, "server") or data, _part(data, "client")
        event["server"], event["time"] = server.get("name"), event["time"] or server.get("time")
        event["account"], event["reason"] = client.get("acc"), data.get("reason")
    event = {key: value for key, value in event.items() if value is not None}
    return t.cast("Json", harmless({**event, "data": data}))


def _part(data: Json, name: str) -> Json:
    part = data.get(name)
    return part if isinstance(part, dict) else {}


def _leader(data: Json) -> t.Any:
    """The name of the new leader. The meta group calls it by its peer id."""
    leader, replicas = data.get("leader"), data.get("replicas")
    peers = [one for one in replicas if isinstance(one, dict)] if isinstance(replicas, list) else []
    return next((one.get("name") for one in peers if one.get("peer") == leader), leader)


class Wanted:
    """Which events go to the rules: those that the arguments name, each message once, and no repetition."""

    def __init__(self, params: Json, clock: t.Callable[[], float] = time.monotonic) -> None:
        self._params, self._clock = params, clock
        self._ids: collections.OrderedDict[str, None] = collections.OrderedDict()
        self._last: collections.OrderedDict[tuple[str, ...], tuple[float, int]] = collections.OrderedDict()

    def take(self, event: Json) -> Json | None:
        """The event, with `repeated`, how many like it were left out since the last one; else nothing."""
        if not event or not selected(event["kind"], self._params["events"]):
            return None
        if "stream" in event and not selected(event["stream"], self._params["streams"]):
            return None
        ident = str(event.get("id") or "")
        if ident and ident in self._ids:
            return None
        self._ids[ident] = None
        about = tuple(
            str(event.get(key) or "") for key in ("kind", "account", "stream", "consumer", "server", "reason")
        )
        now = self._clock()
        since, left_out = self._last.get(about, (-self._params["repeat_after"], 0))
        fresh = now - since >= self._params["repeat_after"]
        self._last[about] = (now, 0) if fresh else (since, left_out + 1)
        self._last.move_to_end(about)
        for known in (self._ids, self._last):
            if len(known) > _REMEMBERED:
                known.popitem(last=False)
        return {**event, "repeated": left_out} if fresh else None


async def run(queue: Queue, args: t.Mapping[str, t.Any]) -> None:
    """Hand events to the rules until it is cancelled. Raises NatsError for what no new try can mend."""
    params, options = read_arguments("advisories", args, SPEC)
    if params["buffer"] < 1:
        raise OptionsError("advisories: buffer must be at least 1.")
    wanted, pauses = Wanted(params), Pauses()
    follow = _follow_stream if params["stream"] else _listen
    lost_at = 0.0
    while True:
        connection = None
        try:
            connection = await connect_once(options)
            if lost_at and not params["stream"]:
                missed = round(time.monotonic() - lost_at, 1)
                await queue.put({"source": "advisories", "kind": "events_missed", "seconds": missed, "data": {}})
            lost_at = 0.0
            LOGGER.info("Connected to %s.", connection.info.get("server_name"))
            await follow(connection, params, wanted, queue, pauses)
        except (*HOPELESS, SubscriptionLimitError):
            raise
        except NatsError as exc:
            lost_at = lost_at or time.monotonic()
            if connection is not None:
                options = _with_neighbours(options, connection)
            await pauses.wait(LOGGER.warning, exc)
        finally:
            if connection is not None:
                await connection.close()


def _with_neighbours(options: Options, connection: Connection) -> Options:
    """The options with the addresses of the whole cluster, since the lost server may stay away."""
    known = split_servers(connection.info.get("connect_urls") or ())
    return dataclasses.replace(options, servers=tuple(dict.fromkeys((*options.servers, *known))))


async def _listen(connection: Connection, params: Json, wanted: Wanted, queue: Queue, pauses: Pauses) -> None:
    """Hear what the servers say now. What the rules cannot take in time is counted, so that memory stays bounded."""
    buffer: asyncio.Queue[Json] = asyncio.Queue(params["buffer"])
    dropped = 0

    async def take(message: t.Any) -> None:
        nonlocal dropped
        event = wanted.take(make_event(message.subject, message.data))
        if event is None:
            return
        if buffer.full():
            dropped += 1
        else:
            buffer.put_nowait(event)

    def refused(error: NatsError) -> None:
        if isinstance(error, PermissionDeniedError):
            LOGGER.warning("%s Events on that subject are not received.", error)

    await connection.subscriptions.require(1 + len(SUBJECTS))
    connection.watch(refused)
    for subject in SUBJECTS:
        await connection.subscribe(subject, take)
    await connection.flush()
    pauses.reset()
    while connection.lost is None or not buffer.empty():
        try:
            await queue.put(await within(buffer.get(), _LOOK))
        except asyncio.TimeoutError:
            continue
        if dropped and buffer.empty():
            LOGGER.warning("The event buffer overflowed (events dropped: %d). Increase buffer, or set stream.", dropped)
            await queue.put({"source": "advisories", "kind": "events_dropped", "count": dropped, "data": {}})
            dropped = 0
    raise connection.lost


async def _follow_stream(connection: Connection, params: Json, wanted: Wanted, queue: Queue, pauses: Pauses) -> None:
    """Read the events that a stream keeps. The consumer in the cluster knows the place, also over a restart."""
    api = JetStream(connection)
    await api.start()
    stream, durable = params["stream"], params["durable"]
    config = {"durable_name": durable, "ack_policy": "explicit", "deliver_policy": "new", "ack_wait": 60 * 10**9}
    try:
        if durable not in {one.name for one in (await api.consumers(stream)).items}:
            await api.create_consumer(stream, config)
    except ApiError as exc:
        if exc.err_code in NO_CONSUMER:
            remedy = "Raise max_consumers for the stream or account, or set durable to an existing consumer"
            raise OptionsError(f"advisories: {exc.message}. {remedy}.") from exc
        if exc.error != "stream_not_found":
            raise
        raise OptionsError(f"advisories: stream {stream} does not exist in this account. Create it first.") from exc
    request = json.dumps({"batch": 1, "expires": int(_PULL * 1e9)}).encode()
    subject = f"{api.prefix}.CONSUMER.MSG.NEXT.{stream}.{durable}"
    # Not Connection.request: what a stream delivers has the subject of the event, and not that of the inbox.
    arrived: asyncio.Queue[t.Any] = asyncio.Queue()
    inbox = connection.new_inbox()
    unacknowledged: set[str] = set()

    async def receive(message: t.Any) -> None:
        if message.reply:
            unacknowledged.add(message.reply)
        arrived.put_nowait(message)

    subscription = await connection.subscribe(inbox, receive)
    pauses.reset()
    try:
        while True:
            await connection.publish(subject, request, reply=inbox)
            message = await _next(arrived, connection, _PULL + connection.options.request_timeout)
            status = str((message.headers or {}).get("Status") or "")
            if status in ("404", "408"):
                continue
            if status:
                lead = f"Stream {stream}, consumer {durable}"
                raise NatsError(f"{lead}: the server ended the request with status {status}.")
            event = wanted.take(make_event(message.subject, message.data))
            if event is not None:
                await queue.put(event)
            await connection.publish(message.reply, b"+ACK")
            unacknowledged.discard(message.reply)
    finally:
        await _stop_pulling(connection, subscription, unacknowledged)


async def _stop_pulling(connection: Connection, subscription: Subscription, unacknowledged: set[str]) -> None:
    """End the open pull request, and return what it has delivered. Otherwise that waits for the consumer's ack_wait."""
    with contextlib.suppress(NatsError):
        await connection.unsubscribe(subscription)
        for reply in tuple(unacknowledged):
            await connection.request(reply, b"-NAK", timeout=_LOOK)
        await connection.flush(_LOOK)


async def _next(arrived: asyncio.Queue[t.Any], connection: Connection, timeout: float) -> t.Any:
    end = time.monotonic() + timeout
    while connection.lost is None:
        try:
            return await within(arrived.get(), _LOOK)
        except asyncio.TimeoutError:
            if time.monotonic() > end:
                raise RequestTimeoutError(f"The stream did not respond within {timeout:g} s.") from None
    raise connection.lost
