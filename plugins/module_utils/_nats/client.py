# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Subclasses of nats-py's client. They override private methods.

Two hooks are needed with every release, because the public interface has neither the server's INFO nor the exact bytes
of headers. A release without them is refused. A third is needed only to send several logins at once. All other
overrides apply only to tested releases.
"""

from __future__ import annotations

import asyncio
import inspect
import json
import re
import ssl
import typing as t

from .._base.tls import client_context
from .._base.waiting import within
from .connection import TOO_MANY_SUBSCRIPTIONS, Connection, Take
from .errors import MissingLibraryError, NatsError
from .library import TESTED, UNTESTED_FROM, VERSION, nats_client
from .model import Json

_READ_SIZE = 1 << 20
_STATUS_LINE = re.compile(rb"NATS/1\.0 (\d{3})(?: ([ -~]+))?\r\n")
#: The methods that `_Hooks` overrides, with their first parameters.
_HOOKS = {"_process_msg": ["self", "sid", "subject", "reply", "data", "headers"], "_process_info": ["self", "info"]}
_CONNECT_HOOK = {"_connect_command": ["self"]}


def make_client(tls: ssl.SSLContext | None, greeted: t.Callable[[Json], None], logins: Json) -> t.Any:
    """Return a client that is not connected yet. Raises NatsError if nats-py lacks a hook.

    `greeted` gets the server's first INFO before anything is sent. It may change that, or raise an error.
    `logins`: fields that are added to CONNECT.
    """
    if TESTED:
        # The library reads 32 KiB at a time. Larger reads are faster for snapshots.
        nats_client.DEFAULT_BUFFER_SIZE = _READ_SIZE
    else:
        _require_hooks({**_HOOKS, **(_CONNECT_HOOK if logins else {})})
    overrides = (_Cancellable, _Uncopied, _StatusLines, _Probing) if TESTED else (_PubliclyCancellable,)
    return type("Client", (_Hooks, *overrides, nats_client.Client), {})(tls, greeted, logins)


def _require_hooks(hooks: t.Mapping[str, list[str]]) -> None:
    for name, wanted in hooks.items():
        method = getattr(nats_client.Client, name, None)
        if method is None or list(inspect.signature(method).parameters)[: len(wanted)] != wanted:
            raise NatsError(
                f"nats-py {VERSION} is incompatible with this collection release. Upgrade the collection, or install "
                f"a tested version: pip install 'nats-py<2.{UNTESTED_FROM}'.",
                error=MissingLibraryError.error,
            )


class _Hooks:
    """Uses the last INFO of the server. After the login, INFO has the limits of the account.

    `raw`: by the number of a subscription, who gets its messages as they came. `owner`: the connection that uses it.
    """

    def __init__(self, tls: ssl.SSLContext | None, greeted: t.Callable[[Json], None], logins: Json) -> None:
        super().__init__()
        self._own_tls, self._greeted, self._logins = tls, greeted, logins
        self.first_info: Json | None = None
        self.owner: Connection | None = None
        self.raw: dict[int, Take] = {}
        #: See `deliveries.deliver_in_batches`.
        self.batched: dict[int, t.Any] = {}

    @property
    def ssl_context(self) -> ssl.SSLContext:
        """Also for a server that demands TLS although no option does."""
        return self._own_tls or client_context(None)

    def _connect_command(self) -> bytes:
        command: bytes = super()._connect_command()  # type: ignore[misc]
        if not self._logins:
            return command
        verb, _space, fields = command.partition(b" ")
        return b"%s %s\r\n" % (verb, json.dumps({**json.loads(fields), **self._logins}).encode())

    async def _process_msg(self, sid: int, subject: bytes, reply: bytes, data: bytes, headers: t.Any) -> None:
        take = self.raw.get(sid)
        if take is None:
            await super()._process_msg(sid, subject, reply, data, headers)  # type: ignore[misc]
            return
        pause = take(subject, reply, headers or b"", data)
        if pause is not None:
            await pause

    # Not async: the library awaits the result only from 2.10 on.
    def _process_info(self: t.Any, info: Json, *args: t.Any, **kwargs: t.Any) -> t.Any:
        if self.first_info is None:
            self._greeted(info)
            self.first_info = dict(info)
        self._server_info = {**(getattr(self, "_server_info", None) or {}), **info}
        if info.get("max_payload"):
            self._max_payload = int(info["max_payload"])
        return super()._process_info(info, *args, **kwargs)  # type: ignore[misc]


class _PubliclyCancellable:
    """The slower form of `_Cancellable`, with a task for each message."""

    async def publish(self, subject: str, payload: bytes | memoryview, **more: t.Any) -> None:
        await within(super().publish(subject, bytes(payload), **more), None)  # type: ignore[misc]


class _Cancellable:
    """Mends what the library's client does if a task is cancelled while it waits for the server."""

    async def _flush_pending(self: t.Any, force_flush: bool = False) -> t.Any:
        # Where it waits, the library drops the cancellation.
        work = super()._flush_pending(force_flush)  # type: ignore[misc]
        return await (within(work, None) if force_flush or self._flush_queue.full() else work)

    async def _process_pong(self: t.Any) -> None:
        # The library stops reading for good if nobody waits for this answer any more.
        if self._pongs and self._pongs[0].done():
            self._pongs[0] = asyncio.get_running_loop().create_future()
        await super()._process_pong()  # type: ignore[misc]


class _Uncopied:
    """Sends the chunks of a restore as they are. The library would copy each twice, to put it behind its line."""

    async def _send_publish(self: t.Any, subject: str, reply: str, payload: t.Any, size: int, headers: t.Any) -> None:
        # A WebSocket makes a frame of each piece.
        if not isinstance(payload, memoryview) or headers or not hasattr(self._transport, "_io_writer"):
            await super()._send_publish(subject, reply, bytes(payload), size, headers)  # type: ignore[misc]
            return
        line = f"PUB {subject} {reply} {size}\r\n".encode()
        self._pending += (line, payload)
        self._pending_data_size += len(line) + size
        await self._send_command(b"\r\n")
        if self._flush_queue.empty():
            await self._flush_pending()


class _StatusLines:
    """Parses status lines. The library would import all of `nats.js` for two constants: see library.py."""

    async def _process_headers(self, headers: bytes | None) -> t.Any:
        line = _STATUS_LINE.match(headers) if headers else None
        if line is None:
            return await super()._process_headers(headers)  # type: ignore[misc]
        found = {name: text.decode() for name, text in zip(("Status", "Description"), line.groups()) if text}
        others = await super()._process_headers(b"NATS/1.0\r\n" + line.string[line.end() :])  # type: ignore[misc]
        return {**found, **(others or {})}


class _Probing:
    """Finds the limit of subscriptions. A server only refuses the one too many, but the library would close."""

    _spare = 0

    async def _process_err(self, err_msg: str) -> None:
        if self._spare and TOO_MANY_SUBSCRIPTIONS in err_msg.lower():
            self._spare -= 1
        else:
            await super()._process_err(err_msg)  # type: ignore[misc]

    async def allowed_subscriptions(self: t.Any, subject: str, wanted: int, timeout: float) -> int:
        """Return how many of `wanted` subscriptions the server allows, including those that are open.

        All trial subscriptions have one subject, so other servers hear of one. They are written at once with their
        ends, so no real one can come between them.
        """
        real = len(self._subs)
        ids = [f"p{number}" for number in range(wanted - real)]
        lines = [*(f"SUB {subject} {one}\r\n" for one in ids), *(f"UNSUB {one}\r\n" for one in ids)]
        self._spare = len(ids)
        try:
            await self._send_command("".join(lines).encode())
            # The library writes a PING ahead of what it has buffered.
            await self._flush_pending(force_flush=True)
            await self.flush(timeout)
            return int(real + self._spare)
        finally:
            self._spare = 0
