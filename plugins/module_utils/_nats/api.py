# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A typed client of the JetStream API of one account."""

from __future__ import annotations

import asyncio
import contextlib
import copy
import dataclasses
import functools
import json
import re
import time
import typing as t

from .._base.times import clock_offset
from .._base.waiting import retried
from .connection import Connection
from .errors import (
    CONSUMER_NOT_FOUND,
    NO_ACCOUNT,
    NOT_ENABLED_FOR_ACCOUNT,
    PEER_OFFLINE,
    AnswerLostError,
    ApiError,
    ConnectionLostError,
    JetStreamUnavailableError,
    MisdirectedError,
    NatsError,
    NoRespondersError,
    PermissionDeniedError,
    ProtocolError,
    RequestTimeoutError,
    SystemAccountError,
    or_none,
)
from .leafnodes import Link
from .model import ELECTION_ROUND, ConsumerInfo, Json, Listing, StoredMessage, StreamInfo
from .own_subjects import OwnSubjects
from .pages import read_pages
from .release_lines import Line
from .servers import PING, Survey
from .shapes import USER, decoded, read_answer, shape_of
from .space import STALE_STATS, is_stale
from .subjects import check_stream_name, may_publish

# In a cluster, a list waits 4 s for silent servers. Then it names what is missing.
LIST_TIMEOUT = 6.0
# A group without a leader drops requests. Requests that change nothing are sent again, after an election.
_ASK_AGAIN = 2.5
_READS = re.compile(r"INFO|(STREAM|CONSUMER)\.(INFO|LIST|NAMES)\..*|STREAM\.(LIST|NAMES|MSG\.GET\..*)")
# Changes that name the state that they want. If their answer is lost with the connection, they are sent again.
_SETTINGS = re.compile(r"(STREAM\.(CREATE|UPDATE)|CONSUMER\.(CREATE|DURABLE\.CREATE|PAUSE|RESET))\..*")
# Seconds to wait for the answer to a reset before it is sent again.
_RESET_AGAIN = (0.25, 1.0)
# These begin a transfer, which ends with its connection.
_TRANSFERS = ("STREAM.SNAPSHOT.", "STREAM.RESTORE.")
# Seconds to wait for a new leader after the loss of a server. Without its vote, a round ends in a tie more often.
_ELECTION = 3 * ELECTION_ROUND + 3
_CATCH_UP = 180.0
_SERVER_DOWN = " A server seems to be down. Start it, or remove it with the node_loss runbook."
# How often the server is asked whose user this is. With busy processors, a leaf node is faster in one of ten times.
_USER_ASKS = 20
# Seconds after which an error is believed that a lagging server would also give. See `_may_lag`.
_LAG = 2.0
_NOT_READY = (RequestTimeoutError, JetStreamUnavailableError, ApiError)


class JetStream:
    """The JetStream API over a connection. Every method raises the errors of `errors.py`."""

    def __init__(self, connection: Connection) -> None:
        self.connection = connection
        options = connection.options
        if options.api_prefix:
            self.prefix = options.api_prefix.rstrip(".")
        else:
            self.prefix = f"$JS.{options.domain}.API" if options.domain else "$JS.API"
        self.servers = Survey(connection)
        #: Where the streams go that this API creates. See `placed`.
        self.placement: Json = {}
        self._losses = connection.losses
        self._led = self._surveyed = self._asked_user = False
        # The API level of the meta leader.
        self._level: int | None = None
        # When each stream was created, as last seen.
        self._created: dict[str, str] = {}
        #: On the monotonic clock: when this client was made, and when each of its restores had sent all data.
        self.began = time.monotonic()
        self.restored: dict[str, float] = {}
        #: The stream of each transfer that it has begun for a restore, whether that ended well or not.
        self.transfers: list[str] = []
        #: Seconds to repeat a request that is rejected for lack of a leader.
        self.election_timeout = 0.0
        #: When this run last left a hidden consumer for the server to delete, on the monotonic clock.
        self.abandoned_at = 0.0
        self.domain = ""
        self.permissions: Json = {}
        self.knows_user = False
        self._clock_offset = 0
        self.link = Link(self)
        self.own_subjects = OwnSubjects()

    @property
    def line(self) -> Line:
        """What all servers accept that may do the work. For work on an existing stream, ask `line_of`."""
        return self.servers.line(self.placement)

    def line_of(self, info: StreamInfo) -> Line:
        """The version of the server that leads a stream."""
        return self.servers.line_of(info)

    async def ask_leaders(self, streams: t.Iterable[StreamInfo]) -> None:
        """Prepare `line_of` for listed streams. That needs requests only where the servers could not be surveyed."""
        for one in self.servers.with_unknown_leaders(streams):
            # The work on that stream reports the same error.
            with contextlib.suppress(ApiError, PermissionDeniedError, RequestTimeoutError):
                self.servers.note_leader(await self.stream_info(one.name))

    async def placed(self, placement: Json | None) -> JetStream:
        """The same API, whose `line` is that of the servers which fit a placement."""
        placement = placement if isinstance(placement, dict) else {}
        if placement == self.placement or not self.servers.found:
            return self
        await self.servers.widen(placement)
        view = copy.copy(self)
        view.placement = placement
        return view

    @property
    def clustered(self) -> bool:
        """Whether the connected server is part of a cluster. A single leafnode calls itself one, with its own name."""
        info = self.connection.info
        return bool(info.get("cluster")) and (info["cluster"] != info.get("server_name") or "connect_urls" in info)

    @property
    def has_peers(self) -> bool:
        """Whether JetStream is proven to be clustered. A standalone server can have a cluster name too."""
        clusters = [one.cluster for one in self.servers.found.values() if one.cluster]
        routed = not self.linked and "connect_urls" in self.connection.info
        return self.clustered and (routed or len(set(clusters)) < len(clusters))

    @property
    def imported(self) -> bool:
        """Whether the API has its own prefix, because it is imported from another account."""
        return not re.fullmatch(r"\$JS(?:\.[^.]+)*\.API", self.prefix)

    @property
    def linked(self) -> bool:
        """Whether answers can cross a leafnode: they come from another domain, or this server has no JetStream."""
        info = self.connection.info
        named = "" if self.imported else self.prefix[len("$JS.") : -len(".API")]
        own = str(info.get("domain") or "")
        return (self.domain or named or own) != own or not info.get("jetstream")

    @property
    def own_domain(self) -> str:
        """The domain of this API. Until a response has named it, that of the connected server."""
        return self.domain or str(self.connection.info.get("domain") or "")

    def at(self, prefix: str) -> JetStream:
        """The API of another domain or account, over the same connection."""
        other = JetStream(self.connection)
        other.prefix = prefix.rstrip(".")
        return other

    async def call(
        self, subject: str, request: Json | None = None, *, timeout: float | None = None, what: str = ""
    ) -> Json:
        """Send one API request. `subject` is without the prefix. `what` is the beginning of error messages.

        If the connection is lost meanwhile, a request is sent again only if that does no harm. Others raise
        AnswerLostError once the connection is back.
        """
        *preferred, last = self.own_subjects.alternatives(subject, request)
        for one in preferred:
            if (answer := await or_none(self._call(subject, one, timeout, what), "subject_overlap")) is not None:
                return answer
        return await self._call(subject, last, timeout, what)

    async def _call(self, subject: str, request: Json | None, timeout: float | None, what: str) -> Json:
        sent = 0

        async def send() -> Json:
            nonlocal sent
            await self.resume()
            sent += 1
            return await self._send_when_ready(subject, request, timeout, what)

        purges_to = subject.startswith("STREAM.PURGE.") and "seq" in (request or {})
        try:
            if _READS.fullmatch(subject) or _SETTINGS.fullmatch(subject) or purges_to:
                return await self.connection.repeated(send)
            return await send()
        except ApiError as exc:
            # The first update can be why the second is refused: it has sealed the stream, or begun to move it.
            if sent > 1 and subject.startswith("STREAM.UPDATE."):
                raise AnswerLostError(what or subject) from exc
            raise
        except ConnectionLostError as exc:
            if sent != 1 or subject.startswith(_TRANSFERS):
                raise
            await self.resume()
            raise AnswerLostError(what or subject) from exc

    async def resume(self) -> None:
        """After a loss of the connection: connect again, and wait until JetStream answers as it did before.

        The lost server may have been the meta leader. Raises ConnectionLostError.
        """
        await self.connection.reopen()
        losses = self.connection.losses
        if self._losses == losses:
            return
        info: Json = {}
        if self._led:
            # If it stays silent, the request that follows says so.
            with contextlib.suppress(*_NOT_READY):
                info = await retried(
                    lambda: self._send("INFO", None, None, ""),
                    lambda exc: isinstance(exc, _NOT_READY),
                    _ELECTION,
                    pause=0.5,
                )
        self._losses = losses
        if self._surveyed:
            await self.survey(info)  # the connection may have been lost to an upgrade

    async def survey(self, account: Json | None = None) -> None:
        """Find out the versions of the servers. Without `start`, give the response to INFO as `account`."""
        self._note_account(account or {})
        if (self.clustered or self.linked) and not self._asked_user:
            await self.user_info()  # a request without permission would be logged as a violation
        may_ask, self._surveyed = may_publish(self.permissions, PING), True
        await self.servers.take(self.domain, self._level, clustered=self.clustered, linked=self.linked, may_ask=may_ask)

    def _note_account(self, info: Json) -> None:
        if info:
            self.domain, self._level = str(info.get("domain") or ""), int((info.get("api") or {}).get("level") or 0)

    async def _send_when_ready(self, subject: str, request: Json | None, timeout: float | None, what: str) -> Json:
        began = time.monotonic()
        while True:
            try:
                return await self._send(subject, request, timeout, what)
            except ApiError as exc:
                waited = time.monotonic() - began
                if exc.error != "no_quorum":
                    if waited >= _LAG or not self._may_lag(subject, exc):
                        raise
                elif waited >= max(self.election_timeout, self._catch_up_time(subject)):
                    self.election_timeout = 0  # it is an outage, so other requests need not wait
                    raise
            await asyncio.sleep(0.2)

    def _catch_up_time(self, subject: str) -> float:
        """Seconds for which a stream that this run has restored can be without a leader.

        With one server down, its quorum needs the other follower, which can be too busy copying the restored data.
        """
        return _CATCH_UP if self.servers.degraded and not self.restored.keys().isdisjoint(subject.split(".")) else 0

    def _may_lag(self, subject: str, error: ApiError) -> bool:
        """Whether a server may have rejected a request only because it has yet to catch up."""
        if error.err_code in (NO_ACCOUNT, NOT_ENABLED_FOR_ACCOUNT):
            # In operator mode, each server loads an account on first use.
            return bool(self.connection.options.credentials or self.connection.options.user_jwt)
        if PEER_OFFLINE in error.description:
            return True  # a server that has just connected gets no replica until it has reported its resources
        # A restore can end before a busy meta leader has applied its assignment.
        ended = [self.restored[token] for token in subject.split(".") if token in self.restored]
        recent = any(time.monotonic() - at < _LAG for at in ended)
        return recent and self.clustered and error.error == "stream_not_found"

    async def _send(self, subject: str, request: Json | None, timeout: float | None, what: str) -> Json:
        payload = b"" if request is None else json.dumps(request).encode()
        again = None
        if _READS.fullmatch(subject):
            again = (
                LIST_TIMEOUT if "LIST" in subject.split(".")[:2] or "subjects_filter" in (request or ()) else _ASK_AGAIN
            )
        elif subject.startswith("STREAM."):
            self.link.forget()
        if self.servers.degraded and timeout is None:
            # A new Raft group needs an election if the cluster has chosen the dead server to lead it.
            least = _ELECTION if _SETTINGS.fullmatch(subject) else self._catch_up_time(subject) if again else 0
            timeout = max(least, self.connection.options.request_timeout)
        try:
            message = await self.connection.request(f"{self.prefix}.{subject}", payload, timeout=timeout, again=again)
        except NoRespondersError as exc:
            raise JetStreamUnavailableError(
                f"{what or subject}: JetStream does not respond on {self.prefix}. Check that it is enabled for the "
                "server and the account, and that the domain option is correct."
            ) from exc
        except RequestTimeoutError as exc:
            cause = _SERVER_DOWN if self.servers.degraded and again else ""
            raise RequestTimeoutError(f"{what or subject}: {exc.message}{cause}") from exc
        answer = read_answer(message.data, what or subject, f"{self.prefix}.{subject}", shape_of(subject))
        self.own_subjects.normalize(subject, answer)
        return answer

    async def start(self, *, leaderless: bool = False) -> Json:
        """Check that this account has JetStream, and return its INFO. Raises SystemAccountError and others.

        `leaderless`: without a meta leader, return an empty result.
        """
        what = "JetStream account info"
        try:
            info = await self.call("INFO", what=what)
        except JetStreamUnavailableError:
            if await self._is_system_account():
                raise self._system_account() from None
            raise
        except ApiError as exc:
            if leaderless and exc.error == "no_quorum":
                return {}
            if exc.error == "jetstream_not_enabled" and await self._is_system_account():
                raise self._system_account() from None
            if exc.error == "jetstream_not_enabled":
                raise JetStreamUnavailableError(
                    f"JetStream is not enabled for this account ({exc.description}). Enable it in the account "
                    "configuration, or use credentials for a JetStream-enabled account.",
                    err_code=exc.err_code,
                ) from exc
            raise
        self._led = not leaderless
        self._note_account(info)
        return info

    @staticmethod
    def _system_account() -> SystemAccountError:
        return SystemAccountError(
            "These credentials belong to the system account, which has no streams. Use credentials for the account "
            "that owns the stream."
        )

    async def user_info(self) -> Json:
        """Return `user`, `account` and `permissions`. Empty if the server does not report them.

        Servers behind leaf nodes answer too, about the user of their link. One of them can push out the answer of the
        connected server, which then gets the question back over the link of the system account, and answers about that
        link. So only an answer that is its own and also the first counts.
        """
        subject, self._asked_user = "$SYS.REQ.USER.INFO", True

        async def ask() -> Json:
            for _time in range(_USER_ASKS):
                sent = time.monotonic_ns()
                message = await self.connection.request(subject, timeout=2.0)
                answer = read_answer(message.data, "user info", subject, USER)
                sender, own = answer.get("server") or {}, self.connection.info.get("server_id")
                if not (sender.get("id") and own) or sender["id"] == own:
                    with contextlib.suppress(ValueError):
                        self._clock_offset = clock_offset(str(sender.get("time")), sent, time.monotonic_ns())
                    return answer.get("data") or {}
            return {}

        try:
            data = await self.connection.repeated(ask)
        except NatsError:
            return {}
        self.permissions, self.knows_user = data.get("permissions") or {}, bool(data)
        return data

    def clock_offset(self, streams: t.Iterable[StreamInfo]) -> int:
        """Nanoseconds that the servers' clock is ahead, by an online stream or else by `user_info`."""
        return next((one.clock_offset() for one in streams if one.answered_at), self._clock_offset)

    async def _is_system_account(self) -> bool:
        account = str((await self.user_info()).get("account", ""))
        if account in ("$SYS", "SYS"):
            return True
        try:
            # Only the system account gets this answer.
            await self.connection.request("$SYS.REQ.SERVER.PING", timeout=1.0)
        except NatsError:
            return False
        return True

    async def stream_info(self, name: str, *, deleted: bool = False) -> StreamInfo:
        """Return one stream, on request with `deleted` and `lost` messages.

        Raises ApiError `stream_not_found`, and TooLargeError. A list too long for a link comes without `lost`.
        """
        check_stream_name(name)
        counted = await self.link.deleted(name) if deleted else None
        if counted is not None:
            info, gone = counted
            return dataclasses.replace(info, state=info.state.replace(deleted=gone.tolist()))
        request, sent = {"deleted_details": True} if deleted else None, time.monotonic_ns()
        info = StreamInfo.parse(await self.call(f"STREAM.INFO.{name}", request, what=f"stream {name}"), sent)
        self._created[name] = info.created
        # After a purge across a corrupt message, a server can list a sequence twice.
        once = list(dict.fromkeys(info.state.deleted or ()))
        return dataclasses.replace(info, state=info.state.replace(deleted=once)) if deleted else info

    async def find_stream(self, name: str) -> StreamInfo | None:
        """Return one stream, or `None` if it does not exist."""
        return await or_none(self.stream_info(name), "stream_not_found")

    async def _pages(self, subject: str, key: str, what: str) -> tuple[list[Json], list[str], dict[str, str]]:
        each = await self.link.entries(subject, key, what)
        if each is not None:
            return each
        timeout = max(LIST_TIMEOUT, self.connection.options.request_timeout)

        async def ask(request: Json) -> Json:
            return await self.call(subject, request, timeout=timeout, what=what)

        def name_of(item: Json) -> str:
            return str(item["name"] if key == "consumers" else item["config"]["name"])

        return await read_pages(ask, key, f"{self.prefix}.{subject}", what, name_of)

    async def streams(self) -> Listing[StreamInfo]:
        """All streams of the account, all pages."""
        sent = time.monotonic_ns()
        items, missing, offline = await self._pages("STREAM.LIST", "streams", "list streams")
        return Listing(tuple(StreamInfo.parse(item, sent) for item in items), tuple(missing), offline)

    async def consumers(self, stream: str) -> Listing[ConsumerInfo]:
        """All consumers of a stream, all pages."""
        items, missing, offline = await self._pages(
            f"CONSUMER.LIST.{stream}", "consumers", f"list consumers of {stream}"
        )
        return Listing(tuple(ConsumerInfo.parse(item) for item in items), tuple(missing), offline)

    async def create_stream(self, config: Json, wait: float = STALE_STATS) -> StreamInfo:
        """Create a stream as `config` says.

        `wait`: seconds for a cluster without free space to notice that another stream was deleted.
        """
        name = config["name"]
        # One replica needs no election, so a longer wait would not help.
        timeout = self.connection.options.request_timeout if self.servers.may_go_to_crashed(config) else None
        subject, what = f"STREAM.CREATE.{name}", f"create stream {name}"
        create = functools.partial(self.call, subject, config, timeout=timeout, what=what)
        info = StreamInfo.parse(await retried(create, is_stale, wait, pause=1.0))
        self._created[name] = info.created
        return info

    async def update_stream(self, config: Json) -> StreamInfo:
        """Update a stream. `config` must be complete."""
        name = config["name"]
        return StreamInfo.parse(await self.call(f"STREAM.UPDATE.{name}", config, what=f"update stream {name}"))

    async def delete_stream(self, name: str) -> None:
        """Delete a stream and everything in it. After a lost answer, only the stream that was seen before."""
        subject, what, seen = f"STREAM.DELETE.{name}", f"delete stream {name}", self._created.pop(name, None)
        try:
            await self.call(subject, what=what)
        except AnswerLostError:
            now = await self.find_stream(name)
            if now is not None and now.created != seen:
                raise
            if now is not None:
                await self.call(subject, what=what)
        self.restored.pop(name, None)

    async def delete_message(self, stream: str, sequence: int) -> None:
        """Delete one message without overwriting it."""
        request = {"seq": sequence, "no_erase": True}
        await self.call(f"STREAM.MSG.DELETE.{stream}", request, what=f"delete message {sequence} of {stream}")

    async def create_consumer(self, stream: str, config: Json, *, timeout: float | None = None) -> ConsumerInfo:
        """Create a consumer as `config` says; its name is `durable_name` or `name`."""
        name = config.get("durable_name") or config.get("name")
        request = {"stream_name": stream, "config": config}
        verb = "DURABLE.CREATE" if config.get("durable_name") else "CREATE"
        subject, what = f"CONSUMER.{verb}.{stream}.{name}", f"create consumer {stream} > {name}"
        return ConsumerInfo.parse(await self.call(subject, request, timeout=timeout, what=what))

    async def consumer_info(self, stream: str, name: str) -> ConsumerInfo:
        """Return one consumer."""
        return ConsumerInfo.parse(await self.call(f"CONSUMER.INFO.{stream}.{name}", what=f"consumer {stream} > {name}"))

    async def reset_consumer(self, stream: str, name: str, sequence: int, *, new: bool = False) -> ConsumerInfo:
        """Make a consumer deliver from a sequence on (2.14).

        `new`: it was just created. In a cluster, nobody answers until its leader listens, so the request is repeated.
        """
        subject, what = f"CONSUMER.RESET.{stream}.{name}", f"reset consumer {stream} > {name}"
        for timeout in _RESET_AGAIN if new and self.clustered else ():
            with contextlib.suppress(RequestTimeoutError):
                return ConsumerInfo.parse(await self.call(subject, {"seq": sequence}, timeout=timeout, what=what))
        return ConsumerInfo.parse(await self.call(subject, {"seq": sequence}, what=what))

    async def delete_consumer(self, stream: str, name: str, *, timeout: float | None = None) -> None:
        """Delete a consumer."""
        subject, what = f"CONSUMER.DELETE.{stream}.{name}", f"delete consumer {stream} > {name}"
        try:
            await self.call(subject, timeout=timeout, what=what)
        except AnswerLostError:
            await or_none(self.call(subject, timeout=timeout, what=what), CONSUMER_NOT_FOUND)

    async def message(
        self, stream: str, sequence: int = 0, *, last_of: str = "", next_of: str = "", payload: bool = True
    ) -> StoredMessage | None:
        """Return the message of a sequence, the last of a subject, or its next one from the sequence on; or `None`.

        Without `payload`, its `data` is empty. Raises TooLargeError if a leafnode on the way might not carry it.
        """
        if self.linked:
            found = await self.link.message(stream, sequence, last_of, next_of, payload=payload)
        else:
            found = await self.ask_message(stream, sequence, last_of, next_of)
        return found if payload or found is None else dataclasses.replace(found, data=b"")

    async def ask_message(self, stream: str, sequence: int, last_of: str, next_of: str) -> StoredMessage | None:
        """Send `STREAM.MSG.GET`, whatever the size of its answer. Only for `message` and `link.Link`."""
        request: Json = {"last_by_subj": last_of} if last_of else {"seq": sequence}
        if next_of:
            request["next_by_subj"] = next_of
        what = f"message {last_of or sequence} of {stream}"
        answer = await or_none(self.call(f"STREAM.MSG.GET.{stream}", request, what=what), 10037)
        if answer is None:
            return None
        raw = answer["message"]
        return StoredMessage(
            sequence=int(raw["seq"]),
            subject=raw["subject"],
            headers=decoded(raw, "hdrs"),
            data=decoded(raw, "data"),
            time=raw["time"],
        )

    async def snapshot(self, stream: str, request: Json, *, timeout: float) -> Json:
        """Start a snapshot; returns `{"config", "state"}`. The chunks come to `request["deliver_subject"]`."""
        subject, what = f"STREAM.SNAPSHOT.{stream}", f"snapshot of {stream}"
        answer = await self.call(subject, request, timeout=timeout, what=what)
        name = answer["config"]["name"]
        if name != stream:
            raise ProtocolError(what, f"{self.prefix}.{subject}", f"it refers to stream {name!r:.80}")
        return answer

    async def restore(self, stream: str, request: Json, *, timeout: float) -> str:
        """Start a restore; returns the subject that takes the chunks."""
        subject, what = f"STREAM.RESTORE.{stream}", f"restore of {stream}"
        if (config := request.get("config")) and not config.get("max_consumers"):
            # A 2.10 cluster does not fill in this default, and then rejects every update as a change of the limit.
            request = {**request, "config": {**config, "max_consumers": -1}}
        answer = await self.call(subject, request, timeout=timeout, what=what)
        target = answer.get("deliver_subject")
        if not target:
            text = "the cluster created an empty stream instead of accepting the snapshot"
            raise MisdirectedError(f"{what}: {text}", err_code=10130, code=500, description=text)
        own, _dot, token = target.rpartition(".")
        if own != f"$JS.SNAPSHOT.RESTORE.{stream}" or re.fullmatch(r"[A-Za-z0-9_-]+", token) is None:
            # Everyone who listens on this subject would receive the whole stream.
            detail = f"deliver_subject is {target!r:.120}, not a subject under $JS.SNAPSHOT.RESTORE.{stream}"
            raise ProtocolError(what, f"{self.prefix}.{subject}", detail)
        return str(target)

    async def abort_restore(self, subject: str) -> None:
        """Make the server drop a restore at once, by a chunk without a reply subject. Otherwise it times out."""
        with contextlib.suppress(NatsError):
            await self.connection.publish(subject, b"-")
