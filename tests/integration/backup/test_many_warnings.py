# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Many streams with the same trouble: one warning, and one bounded wait for the account as a whole."""

from __future__ import annotations

import asyncio
from pathlib import Path
from typing import Any
from unittest import mock

from ansible_collections.natsops.jetstream.plugins.module_utils._restore.origins import wait

from integration import rounds
from integration.expect import works
from servers.fixtures import MakeServer

# APP may use what OTHER has: its API under a prefix, and what it delivers.
SHARED: dict[str, Any] = {
    "OTHER": {
        "exports": [
            {"service": "$JS.API.>", "response_type": "stream"},
            {"service": "$JS.FC.>"},
            {"stream": "deliver.app.>"},
        ]
    },
    "APP": {
        "imports": [
            {"service": {"account": "OTHER", "subject": "$JS.API.>"}, "to": "JS.other.API.>"},
            {"service": {"account": "OTHER", "subject": "$JS.FC.>"}},
            {"stream": {"account": "OTHER", "subject": "deliver.app.>"}},
        ]
    },
}
ELSEWHERE = {"api": "JS.other.API", "deliver": "deliver.app"}


def test_origins_that_nobody_can_reach(make_server: MakeServer, tmp_path: Path) -> None:
    """No such stream, no such stream in another account, no such domain: 5 seconds in all, four lines."""
    server = make_server(accounts=SHARED)
    rounds.ask(server, "STREAM.CREATE.ORIGIN", {"name": "ORIGIN", "subjects": ["origin.>"]}, user="other")
    made: list[dict[str, Any]] = [{"name": "REACHED", "mirror": {"name": "ORIGIN", "external": ELSEWHERE}}]
    for number in range(12):
        made += [
            {"name": f"ABSENT{number}", "mirror": {"name": "GONE"}},
            {"name": f"ELSEWHERE{number}", "sources": [{"name": f"GONE{number}", "external": ELSEWHERE}]},
            {"name": f"NOWHERE{number}", "mirror": {"name": "FAR", "external": {"api": "$JS.nowhere.API"}}},
        ]
    rounds.ask_many(server, [(f"STREAM.CREATE.{config['name']}", config) for config in made])
    rounds.backup_account(server, tmp_path / "APP")
    rounds.delete_all(server)
    result = rounds.restore_account(server, tmp_path / "APP")
    assert result["summary"]["created"] == 37
    absent, more_absent, nowhere, more_nowhere = rounds.warnings(result)
    assert rounds.warned(result, "origin_unreachable", cause="origin_missing", stream="ABSENT0") == [absent]
    assert all(value in absent for value in ("ABSENT0", "GONE"))
    assert all(value in more_absent for value in ("23 more", "origin_unreachable (origin_missing)", "ABSENT1, "))
    assert all(value in more_nowhere for value in ("11 more", "origin_unreachable (no_answer)", "NOWHERE1, "))
    (elsewhere,) = (one for one in result["warning_details"] if one["stream"] == "ELSEWHERE3")
    assert (elsewhere["cause"], elsewhere["origin"]) == ("origin_missing", "GONE3")
    assert all(value in elsewhere["msg"] for value in ("GONE3", "JS.other.API"))
    assert nowhere in rounds.warned(result, "origin_unreachable", cause="no_answer", origin="FAR")
    assert all(value in nowhere for value in ("FAR", "$JS.nowhere.API"))
    (own,) = rounds.warned(result, "origin_unreachable", cause="no_answer", stream="NOWHERE3", origin="FAR")
    assert rounds.of(result, "NOWHERE3")["warnings"][0] == own
    assert "warnings" not in rounds.of(result, "REACHED")
    # All streams share one wait of 5 seconds, whose last pause is at most 2. A busy machine only makes fewer pauses.
    rounds.delete_all(server)
    with mock.patch.object(wait, "asyncio", wraps=asyncio) as watched:
        works("jetstream_account_restore", {**server.connection(), "path": str(tmp_path / "APP")})
    assert watched.gather.called
    assert sum(call.args[0] for call in watched.sleep.call_args_list) < 5 + 2
