# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Open a connection: log in, use TLS, and try the servers one after the other, each with a time limit.

An address can be away for a moment: a port-forward starts again, or a load balancer has no server behind it.
"""

from __future__ import annotations

import asyncio
import dataclasses
import os
import ssl
import typing as t

from .._base.files import unreadable
from .._base.pem import pem_path
from .._base.progress import meter
from .._base.spellings import AUTO
from .._base.tls import client_context
from .._base.waiting import Deadline, within
from .client import make_client
from .connect_errors import GREETS_FIRST, Attempt, Trouble, connect_error, explain
from .connection import Connection, Dial, close_client
from .errors import AuthenticationError, ConnectError, MissingLibraryError, TlsError
from .library import NATS_IMPORT_ERROR, load_websocket, nats_errors
from .logins import callout_fields, login_arguments
from .model import Json
from .options import Options, connected, without_secrets

# Seconds between two tries at an address that is away.
_PAUSE = 0.2
_TLS_FILES = ("ca_cert", "client_cert", "client_key")
_OTHER_KEY = "client_key does not match the first certificate in client_cert. Use a matching certificate and key"
# By OpenSSL's reasons.
_UNUSABLE = {
    **dict.fromkeys(("KEY_VALUES_MISMATCH", "KEY_TYPE_MISMATCH", "NO_CERTIFICATE_ASSIGNED"), _OTHER_KEY),
    **dict.fromkeys(
        ("EE_KEY_TOO_SMALL", "CA_KEY_TOO_SMALL"),
        "a key is too short for this host's security policy. Generate a longer key",
    ),
    "CA_MD_TOO_WEAK": "a certificate signature is too weak for this host's security policy. Reissue the certificate",
}


def _tls_context(options: Options) -> ssl.SSLContext | None:
    wanted = options.ca_cert or options.client_cert or options.tls_first or not options.validate_certs
    if not wanted and not any(server.startswith(("tls://", "wss://")) for server in options.servers):
        return None

    def locked() -> str:
        raise TlsError(
            f"The client_key file {options.client_key} is protected with a passphrase. Create an unencrypted copy: "
            "openssl pkey -in KEY -out COPY."
        )

    try:
        context = client_context(options.ca_cert)
        if options.client_cert and options.client_key:
            context.load_cert_chain(pem_path(options.client_cert), pem_path(options.client_key, "PRIVATE KEY"), locked)
    except ssl.SSLError as exc:
        files = ", ".join(file for file in (options.ca_cert, options.client_cert, options.client_key) if file)
        cause = _UNUSABLE.get(exc.reason, "a certificate or key is damaged. Copy it again from its source")
        raise TlsError(f"Cannot load the TLS configuration from {files}: {cause}.") from None
    except OSError as exc:
        option = next((name for name in _TLS_FILES if getattr(options, name) == exc.filename), "TLS")
        raise TlsError(f"The {option} file {exc.filename} {unreadable(exc)}") from None
    if not options.validate_certs:
        context.check_hostname = False
        context.verify_mode = ssl.CERT_NONE
    return context


_NO_TLS = Trouble(
    TlsError,
    "the server does not offer TLS, but tls://, tls_first or a certificate option requires it",
    "Enable TLS on the server, or use a nats:// URL without those options",
)


class TroubleError(Exception):
    """Connecting to a server failed. `trouble` says why."""

    def __init__(self, trouble: Trouble) -> None:
        super().__init__(trouble.cause)
        self.trouble = trouble


def _insists(options: Options, server: str) -> bool:
    """Return whether this server must only be used over TLS."""
    return bool(options.ca_cert or options.client_cert or options.tls_first) or server.startswith(("tls://", "wss://"))


async def _open(options: Options, server: str, tls: ssl.SSLContext | None, login: dict[str, t.Any]) -> t.Any:
    """A client that is connected to this server. Raises TroubleError."""
    try:
        return await _attempt(options, server, tls, login)
    except TroubleError as exc:
        if options.tls_first != AUTO or exc.trouble != GREETS_FIRST:
            raise
    # The scheme keeps TLS mandatory.
    return await _attempt(
        dataclasses.replace(options, tls_first=False), f"tls://{server.partition('://')[2]}", tls, login
    )


async def _attempt(options: Options, server: str, tls: ssl.SSLContext | None, login: dict[str, t.Any]) -> t.Any:
    jwt = login["user_jwt_cb"]().decode() if "user_jwt_cb" in login else ""
    attempt = Attempt(options, server, {}, jwt)
    insists, first = _insists(options, server), bool(options.tls_first) and not attempt.websocket

    def greeted(info: Json) -> None:
        if not insists or first or server.startswith("wss://"):
            return
        if attempt.websocket or not (info.get("tls_required") or info.get("tls_available")):
            raise TroubleError(_NO_TLS)  # before anything is sent
        info["tls_required"] = True  # nats-py before 2.17 ignores a mere offer

    client = make_client(tls, greeted, callout_fields(options))
    failures: list[Exception] = []

    async def on_error(exc: Exception) -> None:
        if client.owner is None:
            failures.append(exc)
        else:
            await client.owner.on_error(exc)

    async def on_closed() -> None:
        if client.owner is not None:
            await client.owner.on_closed()

    try:
        await within(
            client.connect(
                servers=[server],
                name="natsops.jetstream",
                allow_reconnect=False,
                max_reconnect_attempts=1,
                reconnect_time_wait=0,
                connect_timeout=max(1, int(options.connect_timeout + 0.999)),
                ping_interval=10,
                max_outstanding_pings=2,
                error_cb=on_error,
                closed_cb=on_closed,
                inbox_prefix=options.inbox_prefix,
                # From nats-py 2.17 on, a context makes TLS mandatory. The client has it in any case.
                tls=tls if insists and not attempt.websocket else None,
                tls_handshake_first=first,
                **login,
            ),
            options.connect_timeout,
        )
    except asyncio.TimeoutError as exc:
        text = f"no response within {options.connect_timeout:g} s"
        raise TroubleError(await _trouble(client, attempt, failures[-1] if failures else exc, text)) from exc
    except (TroubleError, asyncio.CancelledError):
        await _dispose(client)
        raise
    except (nats_errors.Error, OSError, ValueError) as exc:
        cause = failures[-1] if failures and isinstance(exc, nats_errors.NoServersError) else exc
        if isinstance(cause, ImportError):
            raise cause from exc
        raise TroubleError(await _trouble(client, attempt, cause, _said(cause))) from exc
    return client


async def _trouble(client: t.Any, attempt: Attempt, cause: Exception, text: str) -> Trouble:
    await _dispose(client)
    return await explain(dataclasses.replace(attempt, info=getattr(client, "first_info", None) or {}), cause, text)


async def _dispose(client: t.Any) -> None:
    await close_client(client)
    # The library does not close the session of a WebSocket that failed to open.
    session = getattr(getattr(client, "_transport", None), "_client", None)
    if session is not None:
        await session.close()


def _said(cause: Exception) -> str:
    if isinstance(cause, OSError) and cause.errno and cause.errno > 0 and not isinstance(cause, ssl.SSLError):
        return os.strerror(cause.errno).lower()
    return without_secrets(str(cause)) or type(cause).__name__


async def connect(options: Options, *, waits: bool = True) -> Connection:
    """Connect to the first server of `options.servers` that answers. After a loss, the connection opens again.

    Each server gets `connect_timeout` seconds to answer. With `waits`, addresses that are away are tried for as long.

    Raises MissingLibraryError, AuthenticationError, TlsError and ConnectError. Each error names the servers and their
    answers. After AuthenticationError no other server is tried, because it would answer the same.
    """
    return await _connect(options, options.connect_timeout if waits else 0.0, _again)


async def connect_once(options: Options) -> Connection:
    """As `connect`, for callers that want to know whether a server is there now. A loss is for good."""
    return await _connect(options, 0.0, None)


async def _connect(options: Options, patience: float, dial: Dial | None) -> Connection:
    connection = Connection(await _reach(options, options.servers, patience), options, dial)
    await connection.start()
    return connection


async def _again(connection: Connection) -> None:
    """Give a lost connection a new client: at the same addresses, or at another server of its cluster."""
    options, info = connection.options, connection.info
    scheme = options.servers[0].partition("://")[0]
    known = (f"{scheme}://{address}" for address in info.get("connect_urls") or ())
    servers = tuple(dict.fromkeys((*options.servers, *known)))
    # Without a domain in the options, requests go to that of the connected server. Work must not move to another.
    domain = None if options.domain or options.api_prefix else str(info.get("domain") or "")
    with meter.waiting(f"Reconnecting to {', '.join(options.safe_servers())}"):
        client = await _reach(options, servers, options.connect_timeout, domain)
    try:
        await connection.go_on_with(client)
    except (nats_errors.Error, OSError) as exc:
        await _dispose(client)
        raise ConnectError(
            f"The connection closed immediately after reconnecting: {_said(exc)}. Check the server log."
        ) from exc


async def _reach(options: Options, servers: t.Sequence[str], patience: float, domain: str | None = None) -> t.Any:
    """A connected client. Addresses that are away are tried for `patience` seconds, and once after that."""
    if NATS_IMPORT_ERROR:
        raise MissingLibraryError("The Python library nats-py is not installed.", "nats-py")
    deadline = Deadline(patience)
    said: dict[str, Trouble] = {}
    try:
        tls, login = _tls_context(options), login_arguments(options)
        if any(server.startswith(("ws://", "wss://")) for server in servers):
            load_websocket()
        while servers:
            last = not deadline.left
            for server in servers:
                try:
                    client = await _of_domain(await _open(options, server, tls, login), domain)
                except TroubleError as exc:
                    said[server] = trouble = exc.trouble
                    if trouble.kind is AuthenticationError:
                        if (renewed := options.renewed()) != options:
                            return await _reach(renewed, servers, deadline.left, domain)
                        text = f"Cannot authenticate to {without_secrets(server)}: {trouble.cause}. {trouble.remedy}."
                        raise AuthenticationError(text) from exc
                else:
                    if patience:  # otherwise it is a probe, and the server has no part in the work
                        connected[tuple(options.servers)] = without_secrets(server)
                    return client
            servers = [server for server in servers if said[server].away and not last]
            await asyncio.sleep(_PAUSE if servers else 0)
    except ImportError as exc:
        raise MissingLibraryError(
            f"The connection options require a Python library that is not installed: {exc}.", _library(exc)
        ) from exc
    raise connect_error([(without_secrets(server), trouble) for server, trouble in said.items()])


async def _of_domain(client: t.Any, domain: str | None) -> t.Any:
    if domain is None or domain == str((client.first_info or {}).get("domain") or ""):
        return client
    await _dispose(client)
    raise TroubleError(
        Trouble(
            ConnectError,
            "the server is not in the JetStream domain of the lost connection",
            "List only servers from one domain",
        )
    )


def _library(exc: ImportError) -> str:
    return exc.name or "nats-py"
