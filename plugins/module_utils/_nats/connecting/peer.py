# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Find out which protocol a port speaks after a connection failed. No credentials are sent."""

from __future__ import annotations

import asyncio
import contextlib
import ssl
import urllib.parse

from ..._files.waiting import within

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
    """Send C(say) and return the first bytes of the answer, or nothing after a silence.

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
