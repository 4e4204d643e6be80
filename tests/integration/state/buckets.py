# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the tests of both kinds of buckets share."""

from __future__ import annotations

from typing import Any

from integration.expect import run_here
from servers import Server, oracle

STREAMS = {"kv": "KV_", "object": "OBJ_"}


def bucket(server: Server, kind: str, name: str, *, check: bool = False, **options: Any) -> dict[str, Any]:
    args = {**server.connection("app"), "bucket": name, "_ansible_diff": True, **options}
    return run_here(f"jetstream_{kind}_bucket", args, check=check)


def config(server: Server, stream: str) -> dict[str, Any]:
    found: dict[str, Any] = oracle.stream_info(server, stream)["config"]
    # An older server keeps the empty placement that the command line sends.
    return {name: value for name, value in found.items() if value != {}}


def same_as_the_command_line(server: Server, cli: oracle.Cli, kind: str, words: str, options: dict[str, Any]) -> None:
    """The module and `nats kv add` or `nats object add` make the same stream, and the module leaves that one alone."""
    stream = f"{STREAMS[kind]}SAME"
    made = bucket(server, kind, "SAME", **options)
    assert made["status"] == "created", made
    ours = config(server, stream)
    cli.run(server, kind, "del", "SAME", "--force")
    cli.run(server, kind, "add", "SAME", *words.split())
    assert config(server, stream) == ours
    again = bucket(server, kind, "SAME", **options, purge_unset=True)
    assert (again["status"], again["changed"]) == ("unchanged", False), again
    assert again["config"] == made["config"]
    cli.run(server, kind, "del", "SAME", "--force")
