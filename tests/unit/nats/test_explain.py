# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Why a connection failed, and what to do. The integration tests have the failures that a real server can show."""

from __future__ import annotations

import base64
import errno
import json
import socket
import ssl
from typing import Any
from unittest.mock import AsyncMock

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats import connect_errors
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.connect_errors import Attempt, explain
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.options import Options

from unit.mentions import Mentions

NONCE = {"nonce": "n"}


async def told(cause: BaseException | None, text: str = "", **attempt: Any) -> str:
    known: dict[str, Any] = {"options": Options(), "server": "nats://h:1", "info": {}, **attempt}
    trouble = await explain(Attempt(**known), cause, text)
    return f"{trouble.kind.error}: {trouble.cause}. {trouble.remedy}"


def jwt(nats: dict[str, Any] | None = None, **claims: Any) -> str:
    body = json.dumps({**claims, "nats": {"type": "user", **(nats or {})}})
    return f"e30.{base64.urlsafe_b64encode(body.encode()).decode()}.x"


@pytest.mark.parametrize(
    ("attempt", "words"),
    [
        ({}, Mentions("none", "user and password")),
        ({"options": Options(token="t"), "info": NONCE}, Mentions("token", "NKeys", "JWTs", "nkey_seed")),
        ({"options": Options(nkey_seed="/k.nk")}, Mentions("NKey", "/k.nk")),
        ({"jwt": jwt(), "info": {"version": "2"}}, Mentions("not accept", "JWTs", "NKeys")),
        ({"jwt": jwt(exp=60), "info": NONCE}, Mentions("JWT", "expired", "1970-01-01T00:01:00Z")),
        ({"jwt": jwt(nbf=1 << 36), "info": NONCE}, Mentions("JWT", "before", "4147-08-20T07:32:16Z")),
        ({"jwt": jwt({"allowed_connection_types": ["MQTT"]})}, Mentions("MQTT", "STANDARD")),
        ({"jwt": jwt({"src": ["10.0.0.0/8"]})}, Mentions("only", "10.0.0.0/8")),
        ({"jwt": jwt(), "info": NONCE}, Mentions("indefinitely", "revoked")),
    ],
)
async def test_a_refused_login_gets_the_reason_that_the_server_keeps(attempt: dict[str, Any], words: Mentions) -> None:
    found = await told(None, "nats: 'Authorization Violation'", **attempt)
    assert (found.partition(":")[0], found) == ("authentication_failed", words)


@pytest.mark.parametrize(
    ("code", "authority", "words"),
    [
        (10, None, Mentions("expired")),
        (9, None, Mentions("not valid yet", "clocks")),
        (62, None, Mentions("host name")),
        (20, "/ca.pem", Mentions("not signed", "/ca.pem")),
        (20, None, Mentions("unknown CA", "ca_cert")),
    ],
)
async def test_a_bad_certificate_is_found_inside_the_error_of_a_library(
    code: int, authority: Any, words: Mentions
) -> None:
    inner = ssl.SSLCertVerificationError()
    inner.verify_code, inner.verify_message = code, "-"
    wrapped: Any = OSError()
    wrapped.certificate_error = inner
    found = await told(wrapped, options=Options(ca_cert=authority))
    assert (found.partition(":")[0], found) == ("tls_failed", words)


@pytest.mark.parametrize(
    ("cause", "text", "attempt", "words"),
    [
        (socket.gaierror(), "", {}, Mentions("connection_failed", "resolve")),
        (None, "Maximum Connections Exceeded", {}, Mentions("connection_failed", "max_connections")),
        (EOFError(), "", {"info": {"tls_verify": True}}, Mentions("tls_failed", "requires", "client_cert")),
        (
            EOFError(),
            "closed",
            {"info": {"tls_verify": True}, "options": Options(client_cert="/c.pem")},
            Mentions("tls_failed", "rejected", "/c.pem (closed)"),
        ),
    ],
)
async def test_some_errors_need_no_look_at_the_port(
    cause: Any, text: str, attempt: dict[str, Any], words: Mentions
) -> None:
    assert await told(cause, text, **attempt) == words


@pytest.mark.parametrize(
    ("speaks", "attempt", "words"),
    [
        (connect_errors.TLS_FIRST, {}, Mentions("tls_failed", "TLS-first", "Set tls_first")),
        (connect_errors.NATS, {"options": Options(tls_first=True)}, Mentions("tls_failed", "Remove tls_first")),
        (connect_errors.NATS, {"server": "ws://h:1"}, Mentions("connection_failed", "nats://h:1")),
        (connect_errors.TLS, {}, Mentions("tls_failed", "wss://h:1")),
        (connect_errors.HTTP, {}, Mentions("connection_failed", "HTTP without TLS", "client port")),
        (connect_errors.HTTP, {"server": "ws://h:1"}, Mentions("connection_failed", "HTTP", "not accept WebSocket")),
        (connect_errors.SILENT, {}, Mentions("connection_failed", "timeout", "frozen")),
        (connect_errors.NOBODY, {}, Mentions("connection_failed", "timeout", "firewall")),
    ],
)
async def test_what_a_port_speaks_names_the_right_address(
    speaks: str, attempt: dict[str, Any], words: Mentions, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(connect_errors, "kind_of", AsyncMock(return_value=speaks))
    assert await told(TimeoutError(), "nats: timeout", **attempt) == words


async def test_a_right_port_that_breaks_off_points_to_the_log(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(connect_errors, "kind_of", AsyncMock(return_value=connect_errors.NATS))
    assert await told(OSError(errno.ECONNRESET, "-")) == Mentions(
        "connection_failed", "connection reset by peer", "log"
    )
    handshake = ssl.SSLError()
    handshake.reason = "NO_SHARED_CIPHER"
    assert await told(handshake) == Mentions("tls_failed", "handshake", "NO_SHARED_CIPHER", "log")
