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
from . import jwts, logins
from .errors import AuthenticationError, ConnectError, ConnectionLimitError, NatsError, TlsError
from .model import Json
from .options import Options, without_secrets

_SECOND_CONNECTION = "A run needs two connections when it uses lock: kv or works across sites (see docs/limits.md)"
# Texts that a server sends before it closes the connection, in lower case, with class, cause and remedy.
_SAYINGS: tuple[tuple[str, type[NatsError], str, str], ...] = (
    ("leaf node port", ConnectError, "this is the leafnode port", "Use the client port"),
    (
        "maximum account active connections",
        ConnectionLimitError,
        "the account has reached its connection limit",
        f"Close other connections, or raise the account's conn or max_connections limit. {_SECOND_CONNECTION}",
    ),
    (
        "maximum connections exceeded",
        ConnectionLimitError,
        "the server has reached its connection limit",
        f"Close other connections, or raise max_connections. {_SECOND_CONNECTION}",
    ),
    ("account authentication expired", AuthenticationError, "the account JWT expired", "Renew the JWT"),
    ("authentication expired", AuthenticationError, "the user JWT expired", "Renew the JWT"),
    ("authentication revoked", AuthenticationError, "the user was revoked", "Use valid credentials"),
    (
        "tls required",
        TlsError,
        "the server requires TLS but did not advertise it",
        "Use a tls:// URL, and set ca_cert if the server uses a private CA",
    ),
)
_REFUSED = ("authorization", "authentication")
_SYSTEM = {
    errno.ECONNREFUSED: "Check that nats-server is running and listening on that port",
    errno.ENETUNREACH: "Check the URL and this host's network routes",
    errno.EHOSTUNREACH: "Check that the URL is correct, the host is up, and no firewall blocks the port",
    errno.ECONNRESET: "The server or a device in between closed the connection. Check the server log",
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


GREETS_FIRST = Trouble(TlsError, "the server does not use a TLS-first handshake", "Remove tls_first, or set it to auto")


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
        return Trouble(ConnectError, "cannot resolve the host name", "Check the name and this host's DNS configuration")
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
        return Trouble(TlsError, "the server requires a client certificate", "Set client_cert and client_key")
    if attempt.info.get("tls_verify") or _alert(cause):
        what = f"the server rejected the client certificate {options.client_cert or ''}".rstrip()
        return Trouble(
            TlsError,
            f"{what} ({_alert(cause) or text})",
            "Check the server log, and that the server trusts the issuing CA",
        )
    found = await kind_of(attempt.server, options.connect_timeout)
    if found == CLOSES:
        remedy = "If this is a load balancer or port-forward, check that a nats-server is ready behind it"
        return Trouble(ConnectError, "the connection was accepted and immediately closed", remedy, away=True)
    # The address can have gone or come back between the attempt and the look at it.
    changed = found == NOBODY or (found in (NATS, TLS_FIRST) and not attempt.info)
    away = changed and not isinstance(cause, asyncio.TimeoutError)
    return _by_peer(attempt, found) or dataclasses.replace(_else(cause, text, found), away=away)


def _else(cause: BaseException | None, text: str, found: str) -> Trouble:
    if isinstance(cause, ssl.SSLError):
        return Trouble(
            TlsError,
            f"the TLS handshake failed: {cause.reason or cause}",
            "Check the server log and the ca_cert, client_cert and validate_certs options",
        )
    remedy = "Check the servers option and that nats-server is running"
    if found == NOBODY:
        remedy = "Check that the URL is correct, the host is up, and no firewall blocks the port"
    if found == SILENT:
        remedy = (
            "The port accepts connections but sends nothing. Check for a frozen server or another service on that port"
        )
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
    what = "the server rejected the credentials"
    claims = jwts.parse(attempt.jwt) if attempt.jwt else None
    whose = f" ({options.credentials})" if options.credentials else ""
    secret = " and ".join(name for name in ("user", "password", "token") if getattr(options, name))
    if claims is not None and attempt.info and not given and not secret:
        remedy = "The server does not accept JWTs or NKeys. Set user and password, set token, or use another server"
    elif claims is not None and (given or not attempt.info):
        found = logins.why_refused(claims, websocket=attempt.websocket)
        if found:
            return Trouble(AuthenticationError, found[0] + whose, found[1])
        until = f"until {logins.shown(claims.expires)}" if claims.expires else "indefinitely"
        remedy = (
            f"The user JWT{whose} is valid {until}, so the user was revoked, or its account is expired or "
            "unknown. Check the server log. If the server uses auth callout, "
        )
        remedy += (
            f"check {secret}, and that the callout service is running"
            if secret
            else "also set token, or user and password"
        )
    elif options.nkey_seed and not secret:
        remedy = (
            f"The server does not recognize the NKey in {options.nkey_seed}, or does not use NKeys. Add the "
            "public key to the server configuration"
        )
    elif options.user is None and options.token is None:
        what = "the server requires credentials, but none are set"
        remedy = "Set user and password, token, credentials or nkey_seed"
    else:
        remedy = "Check the token" if options.token is not None else "Check the user and password"
        if any(one and one != one.strip() for one in (options.user, options.password, options.token)):
            remedy += ". A supplied value has leading or trailing whitespace"
        remedy += (
            ". The server also supports NKeys or JWTs, so it may require the credentials or nkey_seed option"
            if given
            else ""
        )
    if (claims is not None or options.nkey_seed) and jwts.is_post_quantum(str(attempt.info.get("server_id"))):
        remedy += ". If the server sets allowed_algorithms, that list must include ed25519, which this user's key uses"
    return Trouble(AuthenticationError, what, remedy)


def _by_peer(attempt: Attempt, found: str) -> Trouble | None:
    """Check what answers at the address, and explain what is wrong with the address or with tls_first."""
    scheme = attempt.server.partition("://")[0]
    address = attempt.server.partition("://")[2]
    plain = scheme in ("nats", "tls")
    if found == TLS_FIRST and plain and not attempt.options.tls_first:
        return Trouble(TlsError, "the server requires a TLS-first handshake", "Set tls_first")
    if found == NATS and attempt.options.tls_first and plain:
        return GREETS_FIRST
    if found in (NATS, TLS_FIRST) and not plain:
        return Trouble(
            ConnectError,
            "this is the NATS client port, not the WebSocket port",
            f"Use nats://{address}, or specify the WebSocket port",
        )
    if found == TLS and scheme in ("nats", "tls", "ws"):
        return Trouble(
            TlsError if plain else ConnectError,
            "this port expects a TLS handshake first",
            f"Set tls_first if it is a NATS client port, or use wss://{address} if it is a WebSocket port",
        )
    if found == HTTP and scheme != "ws":
        return Trouble(
            ConnectError if plain else TlsError,
            "this port serves HTTP without TLS",
            f"Use the client port (4222 by default), or ws://{address} if it is a WebSocket port",
        )
    if found == HTTP:
        return Trouble(
            ConnectError,
            "this port serves HTTP but does not accept WebSocket connections",
            "Use the nats-server WebSocket port",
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
