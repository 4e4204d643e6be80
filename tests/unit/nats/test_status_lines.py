# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Our client parses status lines as nats-py does, but without its JetStream package."""

import nats
import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.client import make_client


@pytest.mark.parametrize("line", [b"", b" 204", b" 503", b" 408 No Interest", b" 100 Idle Heartbeat"])
@pytest.mark.parametrize("fields", [b"", b"Nats-Subject: $JS.API.INFO\r\n", b"A: 1\r\nB: 2\r\n"])
async def test_status_and_fields(line, fields, monkeypatch):
    library = nats.NATS()
    status = await library._process_headers(b"NATS/1.0%s\r\n\r\n" % line) or {}
    others = await library._process_headers(b"NATS/1.0\r\n%s\r\n" % fields) or {}
    client = make_client(None, print, {})
    monkeypatch.delattr(nats, "js")
    assert await client._process_headers(b"NATS/1.0%s\r\n%s\r\n" % (line, fields)) == (status | others or None)
