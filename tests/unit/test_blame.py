# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A red seed names the product, the test or the server."""

from __future__ import annotations

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.v2.reader import json_object

from servers.oracle import OracleError
from tools.blame import blame
from twin.case import Fault, Void


@pytest.mark.parametrize(
    ("error", "known", "wanted"),
    [
        (Fault("work_lost", "A"), {}, "product"),
        (OracleError("stream not found"), {}, "product"),
        (OracleError("no response"), {"touched": False}, "server"),
        (Void("the twins differ"), {"touched": False}, "server"),
        (OracleError("no response"), {"log": "[INF] ready\npanic: runtime error\n"}, "server"),
        (OracleError("no response"), {"log": "[WRN] stream 'panic: 1'\n"}, "product"),
        (KeyError("streams"), {}, "test"),
        (KeyError("streams"), {"touched": False}, "test"),
    ],
)
def test_the_kind_of_error_and_the_servers_history_decide(error, known, wanted):
    assert blame(error, **known) == wanted


def test_any_error_from_the_collection_is_its_own():
    with pytest.raises(ValueError, match="JSON") as caught:
        json_object(b"[]")
    assert blame(caught.value) == "product"
