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
        ({}, "none were given, and it wants some. Give user and password"),
        ({"options": Options(token="t"), "info": NONCE}, "Check token. It knows nkeys or JWTs too"),
        ({"options": Options(nkey_seed="/k.nk")}, "It does not know the nkey of /k.nk"),
        ({"jwt": jwt(), "info": {"version": "2"}}, "It takes neither JWTs nor nkeys"),
        ({"jwt": jwt(exp=60), "info": NONCE}, "the user JWT expired at 1970-01-01T00:01:00Z"),
        ({"jwt": jwt(nbf=1 << 36), "info": NONCE}, "the user JWT holds only from 4147-"),
        ({"jwt": jwt({"allowed_connection_types": ["MQTT"]})}, "the kinds MQTT only, and this one is STANDARD"),
        ({"jwt": jwt({"src": ["10.0.0.0/8"]})}, "allows to connect from the networks 10.0.0.0/8 only"),
        ({"jwt": jwt(), "info": NONCE}, "holds without end. So the user was revoked"),
    ],
)
async def test_a_refused_login_gets_the_reason_that_the_server_keeps(attempt: dict[str, Any], words: str) -> None:
    found = await told(None, "nats: 'Authorization Violation'", **attempt)
    assert (found.partition(":")[0], words in found) == ("authentication_failed", True)


@pytest.mark.parametrize(
    ("code", "authority", "words"),
    [
        (10, None, "its certificate has expired"),
        (9, None, "its certificate is not valid yet. Set the clock"),
        (62, None, "its certificate is for another name"),
        (20, "/ca.pem", "is not signed by the authority in /ca.pem"),
        (20, None, "this host does not know the authority"),
    ],
)
async def test_a_bad_certificate_is_found_inside_the_error_of_a_library(code: int, authority: Any, words: str) -> None:
    inner = ssl.SSLCertVerificationError()
    inner.verify_code, inner.verify_message = code, "-"
    wrapped: Any = OSError()
    wrapped.certificate_error = inner
    found = await told(wrapped, options=Options(ca_cert=authority))
    assert (found.partition(":")[0], words in found) == ("tls_failed", True)


@pytest.mark.parametrize(
    ("cause", "text", "attempt", "words"),
    [
        (socket.gaierror(), "", {}, "this host cannot resolve the name"),
        (None, "Maximum Connections Exceeded", {}, "Close some, or raise max_connections"),
        (EOFError(), "", {"info": {"tls_verify": True}}, "it wants a client certificate"),
        (
            EOFError(),
            "closed",
            {"info": {"tls_verify": True}, "options": Options(client_cert="/c.pem")},
            "it refused the client certificate /c.pem (closed)",
        ),
    ],
)
async def test_some_errors_need_no_look_at_the_port(cause: Any, text: str, attempt: dict[str, Any], words: str) -> None:
    assert words in await told(cause, text, **attempt)


@pytest.mark.parametrize(
    ("speaks", "attempt", "words"),
    [
        (connect_errors.TLS_FIRST, {}, "it wants TLS from the first byte. Set tls_first"),
        (connect_errors.NATS, {"options": Options(tls_first=True)}, "Leave tls_first out"),
        (connect_errors.NATS, {"server": "ws://h:1"}, "Write the address as nats://h:1"),
        (connect_errors.TLS, {}, "write the address as wss://h:1 if it is for WebSockets"),
        (connect_errors.HTTP, {}, "speaks HTTP without TLS. Give the port for clients"),
        (connect_errors.HTTP, {"server": "ws://h:1"}, "speaks HTTP and takes no WebSockets"),
        (connect_errors.SILENT, {}, "timeout. Something takes connections there and says nothing"),
        (connect_errors.NOBODY, {}, "timeout. See that the host is up"),
    ],
)
async def test_what_a_port_speaks_names_the_right_address(
    speaks: str, attempt: dict[str, Any], words: str, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(connect_errors, "kind_of", AsyncMock(return_value=speaks))
    assert words in await told(TimeoutError(), "nats: timeout", **attempt)


async def test_a_right_port_that_breaks_off_points_to_the_log(monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(connect_errors, "kind_of", AsyncMock(return_value=connect_errors.NATS))
    assert "connection reset by peer. See the server's log" in await told(OSError(errno.ECONNRESET, "-"))
    handshake = ssl.SSLError()
    handshake.reason = "NO_SHARED_CIPHER"
    assert "the TLS handshake failed: NO_SHARED_CIPHER. See its log" in await told(handshake)
