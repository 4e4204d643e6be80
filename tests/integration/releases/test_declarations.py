# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Declarations that worked with 1.1.0, before the JSON of the `nats` CLI could be pasted."""

import json

from integration import rounds
from integration.expect import works
from servers import oracle

DAYS_5000 = 432_000_000


def test_a_long_retention_time_is_seconds(make_server):
    server = make_server()
    for module, options in (
        ("stream", {"name": "S", "max_age": DAYS_5000}),
        ("kv_bucket", {"bucket": "b", "ttl": DAYS_5000}),
        ("consumer", {"stream": "S", "name": "c", "inactive_threshold": DAYS_5000}),
    ):
        assert rounds.warned(works(f"jetstream_{module}", {**server.connection(), **options}), "option_ambiguous")
    found = [oracle.stream_info(server, name)["config"]["max_age"] for name in ("S", "KV_b")]
    assert {*found, oracle.consumers(server, "S")["c"]["config"]["inactive_threshold"]} == {DAYS_5000 * 10**9}
    again = works("jetstream_stream", {**server.connection(), "name": "S", "max_age": f"{DAYS_5000}s"})
    assert (again["changed"], again["warning_details"]) == (False, [])


def test_saved_cli_output_beside_a_declaration(make_server, tmp_path):
    server = make_server()
    for stream in ("S", "PASTED", "OTHER"):
        rounds.create_stream(server, stream)
        rounds.create_consumers(server, stream, ["c"])
    for subject in (
        "STREAM.INFO.S",
        "STREAM.INFO.PASTED",
        *(f"CONSUMER.INFO.{one}.c" for one in ("S", "PASTED", "OTHER")),
    ):
        (tmp_path / f"{subject}.json").write_text(json.dumps(oracle.ask(server, subject)))
    (tmp_path / "state.yml").write_text("streams: [{name: S, max_msgs: 5, consumers: [{name: c}]}]")
    rounds.delete_all(server)
    (warning,) = rounds.warned(rounds.module("account_apply", server, tmp_path), "declaration_ignored")
    assert [name in warning for name in ("INFO.S.json", "S.c.json", "OTHER", "PASTED")] == [True, True, True, False]
    found = {name: (one["config"]["max_msgs"], [*one["consumers"]]) for name, one in oracle.picture(server).items()}
    assert found == {"S": (5, ["c"]), "PASTED": (-1, ["c"])}
