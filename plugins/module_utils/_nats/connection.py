# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""One connection to NATS with time limits.

If it is lost, whatever waits on it fails at once. The next request or subscription connects again, within a time limit.
Nothing is sent a second time, unless the caller asks for that with `Connection.repeated`.
"""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import itertools
import re
import typing as t

from .._base.waiting import within
from .direct import DirectReader, Receive, take_over
from .errors import (
    ConnectError,
    ConnectionLostError,
    NatsError,
    NoRespondersError,
    PermissionDeniedError,
    ProtocolError,
    RequestTimeoutError,
)
from .flow import MIB, MOST, USUAL, Flow
from .library import TESTED, nats_errors
from .options import Options
from .subjects import checked_as, require_sendable
from .subscriptions import RAISE_LIMIT, SubscriptionBudget

T = t.TypeVar("T")
# How often work is begun whose connection is lost each time.
_TRIES = 3
# Seconds between checks whether the client has closed.
_LOOK_EVERY = 0.5
# Bytes of transfers that have to arrive during a request's time limit, so that its answer can still be behind them.
_MOVING = 64 * 1024
# Seconds for a probe of the limit of subscriptions. Its answer can wait behind the chunks of transfers.
_PROBE = 60.0
TOO_MANY_SUBSCRIPTIONS = "maximum subscriptions exceeded"
Handler = t.Callable[[t.Any], t.Awaitable[None]]
Watcher = t.Callable[[NatsError], None]
# Gets subject, reply subject, header block and payload of a message. It must not raise. The connection waits for what
# it returns, and reads nothing meanwhile.
Take = t.Callable[[bytes, bytes, bytes, bytes], t.Optional[t.Awaitable[t.Any]]]
# Returns whether a message is the expected answer.
Accept = t.Callable[[t.Any], bool]
# Gives a lost connection a new client. Raises NatsError if no server can be reached in time.
Dial = t.Callable[["Connection"], t.Awaitable[None]]
_VIOLATION = re.compile(r"permissions violation for (publish|subscription) to \"?([^\"\s]+)", re.IGNORECASE)


def _size(announced: t.Any) -> int:
    """A max_payload of the server's INFO. Raises ProtocolError."""
    if not isinstance(announced, int) or announced <= 0:
        raise ProtocolError("", "INFO", f"max_payload is {announced!r:.40}, not a positive integer")
    return announced


@dataclasses.dataclass(eq=False)
class Subscription:
    """A subscription. `inner`: that of the library, on `client`. `counted`: it has a share of the budget."""

    subject: str
    handler: Handler | None
    client: t.Any = None
    inner: t.Any = None
    counted: bool = False

    @property
    def number(self) -> int:
        """What the server calls it."""
        return int(self.inner._id)  # noqa: SLF001  nats-py tells the number nowhere else


class Connection:
    """An open connection. Make it with `connect.connect`, close it with `close`.

    `lost`: why it is not open now. `gone`: it is lost for good. `losses`: how often it was lost.
    """

    def __init__(self, client: t.Any, options: Options, dial: Dial | None = None) -> None:
        self._client = client
        self._dial = dial
        self._why = ""
        self._dialling = asyncio.Lock()
        self._lasting: list[Subscription] = []
        self._options = options
        self._watchers: list[Watcher] = []
        self._pending: dict[str, tuple[str, asyncio.Future[t.Any], Accept | None]] = {}
        self._listeners: dict[str, Handler] = {}
        self._tokens = itertools.count(1)
        self._inbox = ""
        self._closing = False
        self._largest = 0
        self._too_large = False
        self._guard: asyncio.Task[None] | None = None
        self._direct: DirectReader | None = None
        self.flow = Flow()
        self.subscriptions = SubscriptionBudget(lambda wanted: self.repeated(lambda: self._probe(wanted)))
        self.lost: NatsError | None = None
        self.losses = 0

    @property
    def gone(self) -> bool:
        return self.lost is not None and self._dial is None

    @property
    def info(self) -> dict[str, t.Any]:
        """The last INFO of the connected server: `version`, `server_name`, `cluster`, `max_payload` and others."""
        return dict(getattr(self._client, "_server_info", None) or {})

    @property
    def max_payload(self) -> int:
        """The largest message in bytes that the server accepts from this user. An account can have its own limit."""
        return _size(self._client.max_payload)

    @property
    def server_max_payload(self) -> int:
        """The largest message in bytes that the server accepts from any user. Stored messages can have this size."""
        return _size((getattr(self._client, "first_info", None) or {}).get("max_payload") or self.max_payload)

    @property
    def options(self) -> Options:
        return self._options

    def watch(self, watcher: Watcher) -> t.Callable[[], None]:
        """Call `watcher` after every permission violation and after the loss of the connection.

        Return a function that ends this.
        """
        self._watchers.append(watcher)
        return lambda: self._watchers.remove(watcher)

    def _notify(self, error: NatsError) -> None:
        for watcher in list(self._watchers):
            watcher(error)

    async def on_error(self, exc: Exception) -> None:
        """Callback of the client. Turn permission violations into errors of the affected requests."""
        match = _VIOLATION.search(str(exc))
        if not match:
            self._too_large = self._too_large or "maximum payload" in str(exc).lower()
            return
        kind, subject = match.group(1).lower(), match.group(2)
        prefix = self._options.inbox_prefix
        if kind == "subscription" and subject.lower().startswith(f"{prefix.lower()}."):
            denied = f"{prefix}.>"
            text = f"subscribe to the reply inbox {denied}. Grant it, or set inbox_prefix to an allowed prefix"
        else:
            known = list(filter(None, (checked_as(one, subject) for one, *_rest in self._pending.values())))
            denied = known[0] if known else subject
            text = f"{'publish' if kind == 'publish' else 'subscribe'} to {denied}. Grant it"
        error = PermissionDeniedError(
            f"This user has no permission to {text} (see docs/permissions.md), then run again."
        )
        error.subject = denied.lower()
        for requested, future, _accept in list(self._pending.values()):
            # The client converts the server's text to lower case. A denied inbox affects every request.
            if (checked_as(requested, subject) or kind == "subscription") and not future.done():
                future.set_exception(error)
        self._notify(error)

    async def on_closed(self) -> None:
        """Callback of the client. Every waiting request fails at once."""
        if self._closing or self.lost is not None:
            return
        cause = "Check the server log, then run again."
        if self.flow.is_busy:
            cause += f" If it names a slow consumer, raise the server's max_pending above {2 * USUAL // MIB} MiB."
        if self._too_large:
            cause = (
                f"The server closed it because a message of {self._largest} bytes exceeds the account's "
                "max_payload. Lower chunk_size, then run again."
            )
        # A server sends this text before it closes. Only its kind matters.
        said = str(getattr(self._client, "last_error", None) or "").lower()
        if TOO_MANY_SUBSCRIPTIONS in said:
            cause = f"It reached its subscription limit. {RAISE_LIMIT}"
        if "expired" in said:
            cause = "The server closed it because the credentials expired. Renew them, then run again."
        self.losses += 1
        self.flow.forget()
        self.subscriptions.forget(refused=TOO_MANY_SUBSCRIPTIONS in said)
        self.lost = ConnectionLostError(f"{self._was_lost()} {cause}")
        for _subject, future, _accept in list(self._pending.values()):
            if not future.done():
                future.set_exception(self.lost)
        self._notify(self.lost)

    def _was_lost(self) -> str:
        return f"The connection to {', '.join(self._options.safe_servers())} was lost."

    async def reopen(self) -> None:
        """Connect again if the connection is lost. Raises ConnectionLostError; after that it is lost for good."""
        if self.lost is None:
            return
        async with self._dialling:
            if self.lost is not None and self._dial is not None:
                try:
                    await self._dial(self)
                except NatsError as exc:
                    late = f"Could not reconnect within {self._options.connect_timeout:g} s"
                    away = isinstance(exc, ConnectError)
                    self._dial, self._why = None, f"{late} (connect_timeout). {exc}" if away else exc.message
                    self.lost = ConnectionLostError(f"{self.lost.message} {self._why}")
            if self.lost is not None:
                raise self.lost

    async def reopen_after(self, lost: ConnectionLostError) -> None:
        """`reopen` after work has failed with `lost`. That error says what was under way, so it is raised first."""
        if self.gone:
            raise lost
        try:
            await self.reopen()
        except ConnectionLostError:
            raise ConnectionLostError(f"{lost.message} {self._why}".rstrip()) from lost

    async def repeated(self, work: t.Callable[[], t.Awaitable[T]], *, whole: bool = False) -> T:
        """Do `work`. If it fails because the connection is lost, connect again and repeat it, a few times.

        `whole`: also if it ends without an error, since it takes silence for an answer. Raises ConnectionLostError.
        """
        left = _TRIES
        await self.reopen()
        while True:
            left -= 1
            losses = self.losses
            try:
                result = await work()
            except ConnectionLostError as exc:
                if not left:
                    raise
                await self.reopen_after(exc)
                continue
            if not whole or losses == self.losses:
                return result
            if not left:
                raise self.lost or ConnectionLostError(f"{self._was_lost()} Check the server log, then run again.")
            await self.reopen()

    async def go_on_with(self, client: t.Any) -> None:
        """Use a client that has just connected. Raises the errors of the library."""
        for subscription in list(self._lasting):
            await self._listen(client, subscription)
        await self._close_client()
        self._client, self.lost, self._too_large, self._direct = client, None, False, None
        client.owner = self
        self._guard = asyncio.ensure_future(self._look())

    async def start(self) -> None:
        """Subscribe to the inbox for the answers of all requests."""
        self._inbox = self._client.new_inbox()
        self._client.owner = self

        async def answer(message: t.Any) -> None:
            token = message.subject.rpartition(".")[2]
            entry = self._pending.get(token)
            if entry is not None and not entry[1].done() and (entry[2] is None or entry[2](message)):
                entry[1].set_result(message)
            elif listener := self._listeners.get(token.partition("-")[0]):
                await listener(message)

        await self._open(Subscription(f"{self._inbox}.*", answer), lasting=True)
        self._guard = asyncio.ensure_future(self._look())

    async def _look(self) -> None:
        """Notice a closed client. It does not always call back (nats-py 2.16)."""
        while not self._client.is_closed:  # noqa: ASYNC110  nobody tells: that is why it is looked at
            await asyncio.sleep(_LOOK_EVERY)
        await self.on_closed()

    async def request(
        self,
        subject: str,
        payload: bytes = b"",
        *,
        timeout: float | None = None,
        again: float | None = None,
        headers: dict[str, str] | None = None,
        accept: Accept | None = None,
    ) -> t.Any:
        """Send a request, repeat it every `again` seconds, and return the first answer that `accept` takes.

        Raises NoRespondersError, RequestTimeoutError, PermissionDeniedError and ConnectionLostError.
        """
        await self.reopen()
        loop = asyncio.get_running_loop()
        token = str(next(self._tokens))
        future: asyncio.Future[t.Any] = loop.create_future()
        self._pending[token] = (subject, future, accept)
        seconds = self._options.request_timeout if timeout is None else timeout

        behind = self.flow.carried + MOST
        timer: asyncio.TimerHandle

        def expire(carried: int) -> None:
            nonlocal timer
            if carried + _MOVING <= self.flow.carried < behind:
                # The link is slow, and the answer waits behind the chunks of a transfer.
                timer = loop.call_later(seconds, expire, self.flow.carried)
            elif not future.done():
                future.set_exception(RequestTimeoutError(f"No response to {subject} within {seconds:g} s."))

        timer = loop.call_later(seconds, expire, self.flow.carried)
        try:
            reply = f"{self._inbox}.{token}"
            await self.publish(subject, payload, reply=reply, headers=headers)
            while again and not (await asyncio.wait((future,), timeout=again))[0]:
                await self.publish(subject, payload, reply=reply, headers=headers)
            message = await future
        finally:
            timer.cancel()
            del self._pending[token]
        if not message.data and message.headers and message.headers.get("Status") == "503":
            raise NoRespondersError(f"No responders on {subject}.")
        return message

    async def publish(
        self, subject: str, payload: bytes | memoryview = b"", *, reply: str = "", headers: dict[str, str] | None = None
    ) -> None:
        """Send one message. Raises ConnectionLostError, and NatsError for an invalid subject or size.

        It does not connect again: the message belongs to a transfer that has ended with the connection.
        """
        require_sendable(subject, reply)
        if self.lost is not None:
            raise self.lost
        if len(payload) > self.max_payload:
            raise NatsError(
                f"Cannot publish {len(payload)} bytes to {subject}: the server's max_payload is {self.max_payload} "
                "bytes. Raise max_payload.",
                error="message_too_large",
            )
        self._largest = max(self._largest, len(payload))
        try:
            await self._client.publish(subject, payload, reply=reply, headers=headers)
        except (nats_errors.ConnectionClosedError, nats_errors.ConnectionDrainingError, OSError) as exc:
            await self.on_closed()
            raise self.lost or ConnectionLostError(
                f"The connection was lost while sending to {subject}: {exc}."
            ) from exc

    @contextlib.contextmanager
    def replies(self, handler: Handler) -> t.Iterator[str]:
        """Yield the beginning of reply subjects whose messages go to `handler`. Append a word without dots to it.

        They share the inbox of all requests, so this never waits for a subscription. `handler` must not wait either.
        """
        token = str(next(self._tokens))
        self._listeners[token] = handler
        try:
            yield f"{self._inbox}.{token}-"
        finally:
            del self._listeners[token]

    async def subscribe(
        self,
        subject: str,
        handler: Handler | None,
        *,
        lasting: bool = False,
        check: t.Callable[[], t.Awaitable[None]] | None = None,
    ) -> Subscription:
        """Subscribe. `handler` gets all messages in order, one at a time.

        At the limit of subscriptions, this waits for another one to end. So do not subscribe while you hold one, unless
        that is `lasting`. Raises ConnectionLostError and SubscriptionLimitError.

        `lasting`: it goes on after a loss of the connection, without the messages in between. `check`: is awaited
        after the wait, right before subscribing, and may raise.
        """
        require_sendable(subject)
        await self.subscriptions.take(lasting=lasting)
        try:
            if check is not None:
                await check()
            return await self._open(Subscription(subject, handler, counted=True), lasting=lasting)
        except BaseException:
            self.subscriptions.give_back()
            raise

    async def _probe(self, wanted: int) -> int:
        """How many of `wanted` subscriptions the server allows. Raises ConnectionLostError and RequestTimeoutError."""
        if not TESTED:
            return wanted
        lost: asyncio.Future[NatsError] = asyncio.get_running_loop().create_future()
        unwatch = self.watch(lambda error: lost.set_result(error) if self.lost and not lost.done() else None)
        probe = asyncio.ensure_future(self._client.allowed_subscriptions(f"{self._inbox}.probe", wanted, _PROBE))
        try:
            await asyncio.wait((probe, lost), return_when=asyncio.FIRST_COMPLETED)
            if not probe.done():
                raise lost.result()
            return int(probe.result())
        except nats_errors.TimeoutError:
            raise RequestTimeoutError(f"The server did not respond to a PING within {_PROBE:g} s.") from None
        except (nats_errors.Error, OSError) as exc:
            await self.on_closed()
            raise self.lost or ConnectionLostError(f"The connection was lost: {exc}.") from exc
        finally:
            unwatch()
            probe.cancel()

    async def _open(self, subscription: Subscription, *, lasting: bool) -> Subscription:
        await self.reopen()
        try:
            await self._listen(self._client, subscription)
        except (nats_errors.ConnectionClosedError, nats_errors.ConnectionDrainingError, OSError) as exc:
            await self.on_closed()
            raise self.lost or ConnectionLostError(f"The connection was lost: {exc}.") from exc
        if lasting:
            self._lasting.append(subscription)
        return subscription

    @staticmethod
    async def _listen(client: t.Any, one: Subscription) -> None:
        inner = await client.subscribe(one.subject, cb=one.handler, pending_bytes_limit=0, pending_msgs_limit=0)
        one.client, one.inner = client, inner

    async def subscribe_raw(self, subject: str, take: Take) -> Subscription:
        """Subscribe. `take` gets each message as it came, at once. This is several times as fast as `subscribe`."""
        subscription = await self.subscribe(subject, None)
        subscription.client.raw[subscription.number] = take
        return subscription

    async def subscribe_direct(self, subject: str, receive: Receive, largest: int = 0) -> Subscription:
        """As `subscribe_raw`, for large messages. Where the connection allows it, their bytes are not copied.

        `largest`: their size in bytes, if they can be larger than the chunks of a snapshot.
        """
        subscription = await self.subscribe_raw(subject, receive)
        await asyncio.sleep(0)  # the library takes what has arrived
        if TESTED and (self._direct is None or not self._direct.active):
            self._direct = take_over(self._client)
        if self._direct is not None and subscription.client is self._client:
            self._direct.receivers[subscription.number] = receive
            if largest:
                self._direct.largest[subscription.number] = largest
        return subscription

    async def unsubscribe(self, subscription: Subscription) -> None:
        """End a subscription. A lost connection is fine."""
        if subscription in self._lasting:
            self._lasting.remove(subscription)
        subscription.client.raw.pop(subscription.number, None)
        subscription.client.batched.pop(subscription.number, None)
        direct = self._direct if subscription.client is self._client else None
        if direct is not None:
            direct.receivers.pop(subscription.number, None)
            if not direct.receivers:
                direct.step_aside()
        try:
            with contextlib.suppress(nats_errors.Error, OSError):
                await subscription.inner.unsubscribe()
        finally:
            if subscription.counted:
                subscription.counted = False
                self.subscriptions.give_back()

    def new_inbox(self) -> str:
        """Return a new subject for answers, below the inbox prefix."""
        return str(self._client.new_inbox())

    async def flush(self, timeout: float = 5.0) -> None:
        """Wait until the server has received everything sent so far.

        Raises RequestTimeoutError and ConnectionLostError.
        """
        try:
            await within(self._client.flush(timeout=timeout), None)
        except nats_errors.TimeoutError:
            raise RequestTimeoutError(f"The server did not respond to a PING within {timeout:g} s.") from None
        except nats_errors.ConnectionClosedError as exc:
            raise self.lost or ConnectionLostError("The connection was lost.") from exc

    async def close(self) -> None:
        """Close the connection within a time limit. A lost connection is fine."""
        self._closing, self._dial = True, None
        await self._close_client()

    async def _close_client(self) -> None:
        self._client.owner = None
        if self._guard is not None:
            self._guard.cancel()
        await close_client(self._client)


async def close_client(client: t.Any) -> None:
    """Close a client of the library within a time limit, whatever its state."""
    # AttributeError: a client of nats-py 2.8 that never reached a server cannot close itself.
    with contextlib.suppress(asyncio.TimeoutError, nats_errors.Error, OSError, AttributeError):
        await within(client.close(), 2.0)
