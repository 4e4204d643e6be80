# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A failed demo keeps what explains the failure."""

from __future__ import annotations

import json
import tempfile

import pytest

from demo.teller import DemoError, keeping_evidence
from integration import rounds


def test_a_failure_keeps_the_logs_and_the_state(make_server, tmp_path, monkeypatch):
    server = make_server()
    rounds.create_stream(server, "ORDERS")
    monkeypatch.setattr(tempfile, "tempdir", str(tmp_path))
    with pytest.raises(DemoError) as caught, keeping_evidence(lambda: [server], tmp_path):
        raise DemoError("not settled")
    server.close()
    (kept,) = tmp_path.iterdir()
    assert str(kept) in caught.value.__notes__[-1]
    assert "Server is ready" in (kept / "n1.log").read_text()
    assert list(json.loads((kept / "n1.json").read_text())) == ["ORDERS"]
