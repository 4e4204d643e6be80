# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Explain why a connection failed: turn errors of the library, the system and the server into cause and remedy."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import errno
import os
import re
import socket
import ssl
import typing as t
import urllib.parse

from .._base.tls import why_unverified
from .._base.waiting import within
from . import logins
from .errors import AuthenticationError, ConnectError, ConnectionLimitError, NatsError, TlsError
from .model import Json
from .options import Options, without_secrets

_SECOND_CONNECTION = "With lock: kv and between sites, one run needs two (see docs/limits.md)"
# Texts that a server sends before it closes the connection, in lower case, with class, cause and remedy.
_SAYINGS: tuple[tuple[str, type[NatsError], str, str], ...] = (
    ("leaf node port", ConnectError, "this is its port for leaf nodes", "Give its port for clients"),
    (
        "maximum account active connections",
        ConnectionLimitError,
        "the account has as many connections as it may have",
        f"Close some, or raise the limit conn or max_connections of the account. {_SECOND_CONNECTION}",
    ),
    (
        "maximum connections exceeded",
        ConnectionLimitError,
        "the server has as many connections as it may have",
        f"Close some, or raise max_connections. {_SECOND_CONNECTION}",
    ),
    ("account authentication expired", AuthenticationError, "the account's JWT expired", "Have it renewed"),
    ("authentication expired", AuthenticationError, "the user JWT expired", "Have it renewed"),
    ("authentication revoked", AuthenticationError, "the user was revoked", "Use credentials that hold"),
    (
        "tls required",
        TlsError,
        "it wants TLS, and said so too late",
        "Write the address as tls://, and give ca_cert where its authority is not a public one",
    ),
)
_REFUSED = ("authorization", "authentication")
_SYSTEM = {
    errno.ECONNREFUSED: "See that nats-server runs there and listens on that port",
    errno.ENETUNREACH: "This host has no route there: see its network, or the address",
    errno.EHOSTUNREACH: "See that the host is up, the address, and firewalls between",
    errno.ECONNRESET: "See the server's log: it, or something between, closed the connection",
}
NATS = "nats"
TLS_FIRST = "nats over TLS from the first byte"
TLS = "tls"
HTTP = "http"
SILENT = "silent"
NOBODY = "nobody"
CLOSES = "closes"
# A server without tls_first sends a greeting at once. This is long enough for another continent.
_GREETING = 0.8
_STEP = 2.0


@dataclasses.dataclass(frozen=True)
class Trouble:
    """Why one server could not be used: the class of the error, what happened, and what to do.

    `away`: no server behind the address takes a connection at this moment, so another try can succeed.
    """

    kind: type[NatsError]
    cause: str
    remedy: str
    away: bool = False


GREETS_FIRST = Trouble(TlsError, "it does not begin with TLS", "Leave tls_first out, or set it to auto")


@dataclasses.dataclass(frozen=True)
class Attempt:
    """One attempt to connect. `info`: the server's first INFO, or empty. `jwt`: the JWT that was sent."""

    options: Options
    server: str
    info: Json
    jwt: str = ""

    @property
    def websocket(self) -> bool:
        """Whether the attempt used a WebSocket."""
        return self.server.startswith(("ws://", "wss://"))


def unwrapped(cause: BaseException) -> BaseException:
    """Return the error of the system or of TLS that an error of a library contains."""
    for name in ("certificate_error", "os_error"):
        inner = getattr(cause, name, None)
        if isinstance(inner, BaseException):
            return inner
    return cause


async def explain(attempt: Attempt, cause: BaseException | None, text: str) -> Trouble:
    """Explain an error. If its text is not enough, check what listens at the address.

    `text` replaces the error's text.
    """
    cause = unwrapped(cause) if cause is not None else None
    options, lowered = attempt.options, text.lower()
    if isinstance(cause, (socket.gaierror, UnicodeError)) or "name or service not known" in lowered:
        return Trouble(ConnectError, "this host cannot resolve the name", "Check the name, and the host's DNS")
    if isinstance(cause, ssl.SSLCertVerificationError):
        return Trouble(TlsError, *why_unverified(cause, options.ca_cert))
    for words, kind, what, remedy in _SAYINGS:
        if words in lowered:
            # A connection that has just ended counts until every server knows that.
            return Trouble(kind, what, remedy, away=kind is ConnectionLimitError)
    if any(word in lowered for word in _REFUSED):
        return _refused(attempt)
    number = _errno(cause)
    if number in _SYSTEM and number != errno.ECONNRESET:
        return Trouble(ConnectError, os.strerror(number).lower(), _SYSTEM[number], number == errno.ECONNREFUSED)
    if attempt.info.get("tls_verify") and not options.client_cert:
        return Trouble(TlsError, "it wants a client certificate", "Give client_cert and client_key")
    if attempt.info.get("tls_verify") or _alert(cause):
        what = f"it refused the client certificate {options.client_cert or ''}".rstrip()
        return Trouble(TlsError, f"{what} ({_alert(cause) or text})", "See its log, and whether it knows its authority")
    found = await kind_of(attempt.server, options.connect_timeout)
    if found == CLOSES:
        remedy = "If it is a load balancer or a port-forward, see that a nats-server is ready behind it"
        return Trouble(ConnectError, "it takes connections and closes them at once", remedy, away=True)
    # The address can have gone or come back between the attempt and the look at it.
    changed = found == NOBODY or (found in (NATS, TLS_FIRST) and not attempt.info)
    away = changed and not isinstance(cause, asyncio.TimeoutError)
    return _by_peer(attempt, found) or dataclasses.replace(_else(cause, text, found), away=away)


def _else(cause: BaseException | None, text: str, found: str) -> Trouble:
    if isinstance(cause, ssl.SSLError):
        return Trouble(
            TlsError,
            f"the TLS handshake failed: {cause.reason or cause}",
            "See its log, and check ca_cert, client_cert and validate_certs",
        )
    remedy = "Check the servers option and that nats-server is running"
    if found == NOBODY:
        remedy = "See that the host is up, the address, and firewalls between"
    if found == SILENT:
        remedy = "Something takes connections there and says nothing: a server that is frozen, or another program"
    number = _errno(cause)
    text = os.strerror(number).lower() if number else text.replace("nats: ", "")
    return Trouble(ConnectError, text, _SYSTEM.get(number, remedy))


def _errno(cause: BaseException | None) -> int:
    """Return the system's error number. If several addresses failed, return it only if all have the same."""
    if not isinstance(cause, OSError) or isinstance(cause, ssl.SSLError):
        return 0
    found = {int(number) for number in re.findall(r"\[Errno (\d+)\]", str(cause))}
    return cause.errno if cause.errno and cause.errno > 0 else found.pop() if len(found) == 1 else 0


def _alert(cause: BaseException | None) -> str:
    """Return the server's TLS alert about our certificate, or an empty text."""
    reason = str(getattr(cause, "reason", "") or "")
    return (
        reason.replace("_", " ").lower() if "ALERT" in reason and "CERT" in reason + "CERT" * ("_CA" in reason) else ""
    )


def _refused(attempt: Attempt) -> Trouble:
    """Explain why a server may have refused the login. The server itself gives no reason."""
    options = attempt.options
    given = "nonce" in attempt.info  # A server with nkeys or JWTs sends a nonce to sign.
    what = "it refused the credentials"
    claims = logins.parse(attempt.jwt) if attempt.jwt else None
    whose = f" ({options.credentials})" if options.credentials else ""
    secret = " and ".join(name for name in ("user", "password", "token") if getattr(options, name))
    if claims is not None and attempt.info and not given and not secret:
        remedy = "It takes neither JWTs nor nkeys: give user and password, or token, or use another address"
    elif claims is not None and (given or not attempt.info):
        found = logins.why_refused(claims, websocket=attempt.websocket)
        if found:
            return Trouble(AuthenticationError, found[0] + whose, found[1])
        until = f"until {logins.shown(claims.expires)}" if claims.expires else "without end"
        remedy = (
            f"The user JWT{whose} holds {until}. So the user was revoked, or its account expired or is not known there."
            " The server's log says which. If it has an auth callout, "
        )
        remedy += f"check {secret}, and that its service runs" if secret else "also give token, or user and password"
    elif options.nkey_seed and not secret:
        remedy = f"It does not know the nkey of {options.nkey_seed}, or it takes none at all. Have its public key added"
    elif options.user is None and options.token is None:
        what = "it refused the credentials: none were given, and it wants some"
        remedy = "Give user and password, token, credentials or nkey_seed"
    else:
        remedy = "Check token" if options.token is not None else "Check user and password"
        if any(one and one != one.strip() for one in (options.user, options.password, options.token)):
            remedy += ". What was given begins or ends with a space or a line end"
        remedy += ". It knows nkeys or JWTs too: it may want credentials or nkey_seed" if given else ""
    return Trouble(AuthenticationError, what, remedy)


def _by_peer(attempt: Attempt, found: str) -> Trouble | None:
    """Check what answers at the address, and explain what is wrong with the address or with tls_first."""
    scheme = attempt.server.partition("://")[0]
    address = attempt.server.partition("://")[2]
    plain = scheme in ("nats", "tls")
    if found == TLS_FIRST and plain and not attempt.options.tls_first:
        return Trouble(TlsError, "it wants TLS from the first byte", "Set tls_first")
    if found == NATS and attempt.options.tls_first and plain:
        return GREETS_FIRST
    if found in (NATS, TLS_FIRST) and not plain:
        return Trouble(
            ConnectError,
            "this is its port for plain clients, not for WebSockets",
            f"Write the address as nats://{address}, or give its WebSocket port",
        )
    if found == TLS and scheme in ("nats", "tls", "ws"):
        return Trouble(
            TlsError if plain else ConnectError,
            "this port begins with TLS, so plain clients cannot use it",
            f"Set tls_first if it is one all the same, or write the address as wss://{address} if it is for WebSockets",
        )
    if found == HTTP and scheme != "ws":
        return Trouble(
            ConnectError if plain else TlsError,
            "what answers there speaks HTTP without TLS",
            f"Give the port for clients (4222 unless set otherwise), or ws://{address} if it is for WebSockets",
        )
    if found == HTTP:
        return Trouble(
            ConnectError,
            "what answers there speaks HTTP and takes no WebSockets",
            "Give the WebSocket port of nats-server",
        )
    return None


def connect_error(said: t.Sequence[tuple[str, Trouble]]) -> NatsError:
    """Return one error for all servers: the answer of each, and each remedy once."""
    text = "; ".join(f"{shown}: {trouble.cause}" for shown, trouble in said)
    remedies = " ".join(f"{remedy}." for remedy in dict.fromkeys(trouble.remedy for _shown, trouble in said))
    kinds = {trouble.kind for _shown, trouble in said}
    kind = next((one for one in (TlsError, ConnectionLimitError) if one in kinds), ConnectError)
    return kind(without_secrets(f"Cannot connect to NATS ({text}). {remedies}"))


# ------------------------------------------------------------
# Find out which protocol a port speaks after a connection failed. No credentials are sent.


async def kind_of(server: str, timeout: float) -> str:
    """Return what answers at an address: one of the words above."""
    parts = urllib.parse.urlsplit(server)
    host, port = parts.hostname or "", parts.port or {"ws": 80, "wss": 443}.get(parts.scheme, 4222)
    step = min(timeout, _STEP)
    try:
        greeting = await _hear(host, port, b"", None, min(step, _GREETING), step)
    except (OSError, asyncio.TimeoutError):
        return NOBODY
    except EOFError:
        return CLOSES
    if greeting.startswith(b"INFO "):
        return NATS
    with contextlib.suppress(OSError, asyncio.TimeoutError, EOFError):
        secret = await _hear(host, port, b"", _unchecked(), step, step)
        return TLS_FIRST if secret.startswith(b"INFO ") else TLS
    with contextlib.suppress(OSError, asyncio.TimeoutError, EOFError):
        answer = await _hear(host, port, b"GET / HTTP/1.0\r\n\r\n", None, step, step)
        return HTTP if answer.startswith(b"HTTP/") else SILENT
    return SILENT


def _unchecked() -> ssl.SSLContext:
    # Certificates are not checked, because nothing is sent. The only question is whether the port speaks TLS.
    context = ssl.create_default_context()
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    return context


async def _hear(host: str, port: int, say: bytes, tls: ssl.SSLContext | None, patience: float, connect: float) -> bytes:
    """Send `say` and return the first bytes of the answer, or nothing after a silence.

    Raises EOFError if the other end closes the connection without a word.
    """
    opened = asyncio.open_connection(host, port, ssl=tls, server_hostname=host if tls else None)
    reader, writer = await within(opened, connect)
    try:
        if say:
            writer.write(say)
        heard = await within(reader.read(64), patience)
    except asyncio.TimeoutError:
        return b""
    except OSError:
        heard = b""
    finally:
        writer.close()
        with contextlib.suppress(OSError, asyncio.TimeoutError):
            await within(writer.wait_closed(), 0.5)
    if not heard and tls is None:
        raise EOFError
    return heard
