# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""jetstream_account_export: a whole account becomes files, and comes back from them as it was."""

from __future__ import annotations

import os
import re
import stat
from pathlib import Path
from typing import Any

import pytest
import yaml

from integration.expect import run_here
from integration.state import accounts
from servers import Server, oracle
from servers.ansible import CHECKOUT, play
from servers.config import User
from servers.fixtures import MakeCluster, MakeServer
from servers.server import Endpoint


def export(server: Endpoint, path: Path | None = None, check: bool = False, **options: Any) -> dict[str, Any]:
    place = {"path": str(path)} if path else {}
    return run_here("jetstream_account_export", {**server.connection("app"), **place, **options}, check=check)


@pytest.mark.lines
def test_an_account_with_every_field_comes_back_as_it_was(empty: Server, tmp_path: Path) -> None:
    assert accounts.fill(empty) > 200
    before, path = accounts.configurations(empty), tmp_path / "app.yml"
    assert export(empty, path)["changed"]
    accounts.wipe(empty)
    options = {**empty.connection("app"), "path": str(path)}
    planned = run_here("jetstream_account_apply", options, check=True)
    assert (planned["changed"], oracle.stream_names(empty)) == (True, [])
    applied = run_here("jetstream_account_apply", options)
    assert (applied["changed"], applied["summary"]) == (True, planned["summary"]), applied["msg"]
    assert oracle.compare(before, accounts.configurations(empty)) == []
    # Everything says now that there is nothing to do.
    assert run_here("jetstream_account_apply", options)["changed"] is False
    assert export(empty, path)["changed"] is False
    assert run_here("jetstream_account_diff", {**options, "fail_on": ["missing", "extra", "drifted"]})["as_declared"]


def test_one_file_for_each_stream(empty: Server, tmp_path: Path) -> None:
    for name in ("ORDERS", "-rf", "Straße"):
        oracle.ask(empty, f"STREAM.CREATE.{name}", {"name": name, "description": "{{ x }}: - no"})
    (tmp_path / "notes.yml").write_text("# mine\n", encoding="utf-8")
    done = export(empty, tmp_path, layout="streams")
    assert [Path(one).name for one in done["files"]] == ["-rf.yml", "ORDERS.yml", "Straße.yml"]
    assert stat.S_IMODE(os.stat(tmp_path / "ORDERS.yml").st_mode) == 0o644
    # Not Ansible's loader: a process that has imported it prints the warnings of modules instead of returning them.
    written = yaml.load((tmp_path / "ORDERS.yml").read_text("utf-8"), yaml.BaseLoader)
    assert written["streams"] == [{"name": "ORDERS", "description": "{{ x }}: - no"}]
    oracle.ask(empty, "STREAM.DELETE.-rf")
    assert export(empty, tmp_path, layout="streams", check=True)["removed"] == [str(tmp_path / "-rf.yml")]
    assert (tmp_path / "-rf.yml").exists()
    # Only some streams: the files of the others stay.
    assert export(empty, tmp_path, layout="streams", streams=["ORDERS"])["changed"] is False
    assert export(empty, tmp_path, layout="streams")["changed"]
    assert sorted(one.name for one in tmp_path.iterdir()) == ["ORDERS.yml", "Straße.yml", "notes.yml"]
    (tmp_path / "notes.yml").unlink()
    assert run_here("jetstream_account_diff", {**empty.connection("app"), "path": str(tmp_path)})["as_declared"]


@pytest.mark.slow
def test_texts_stay_texts_when_ansible_loads_the_export(empty: Server, tmp_path: Path) -> None:
    lookup, path = f"{{{{ lookup('pipe', 'touch {tmp_path}/ran') }}}}", tmp_path / "app.yml"
    metadata = {lookup: "{% if 1 %}a{% endif %}", "b": "{# b #}", "c": "#jinja2:variable_start_string:'['\n[7*7}}"}
    oracle.ask(empty, "STREAM.CREATE.{{7+7}}", {"name": "{{7+7}}", "description": lookup, "metadata": metadata})
    before = accounts.configurations(empty)
    export(empty, path)
    accounts.wipe(empty)
    tasks = [
        {"ansible.builtin.include_vars": {"file": str(path), "name": "account"}},
        {"natsops.jetstream.jetstream_account_apply": {"declared": "{{ account }}"}},
    ]
    assert play(tasks, defaults=empty.connection("app")).results[1]["changed"]
    assert oracle.compare(before, accounts.configurations(empty)) == []
    assert not (tmp_path / "ran").exists()


def test_what_clients_and_servers_make_is_left_out_and_counted(empty: Server) -> None:
    oracle.ask(empty, "STREAM.CREATE.ORDERS", {"name": "ORDERS", "subjects": ["orders.>"]})
    oracle.ask(empty, "STREAM.CREATE.COPY", {"name": "COPY", "sources": [{"name": "ORDERS"}]})
    for name, config in (("kept", {"durable_name": "kept"}), ("gone", {"name": "gone", "inactive_threshold": 10**12})):
        body = {"stream_name": "ORDERS", "config": {"ack_policy": "explicit", **config}}
        oracle.ask(empty, f"CONSUMER.CREATE.ORDERS.{name}", body)
    done = export(empty)
    assert (done["files"], done["changed"]) == ([], False)
    assert done["summary"] == {"streams": 2, "consumers": 1, "consumers_left_out": 1}
    assert done["declared"]["streams"][1]["consumers"] == [{"name": "kept"}]


def test_buckets_are_buckets(empty: Server) -> None:
    cli = oracle.Cli()
    cli.run(empty, "kv", "add", "settings", "--history", "5", "--ttl", "1h")
    cli.run(empty, "object", "add", "files")
    cli.close()
    oracle.ask(empty, "STREAM.CREATE.KV_odd", {"name": "KV_odd", "subjects": ["$KV.odd.>"]})
    declared = export(empty)["declared"]
    assert declared["kv_buckets"] == [{"bucket": "settings", "history": 5, "ttl": "1h"}]
    assert declared["object_buckets"] == [{"bucket": "files"}]
    assert [one["name"] for one in declared["streams"]] == ["KV_odd"]


def test_the_documented_permissions_are_enough(make_server: MakeServer) -> None:
    text = (CHECKOUT / "docs" / "permissions.md").read_text(encoding="utf-8")
    section = text.partition("## Declared accounts")[2].partition("\n#")[0]
    rows = re.findall(r"^\| `(\$JS\S+)` \|", section, re.MULTILINE)
    limited = User("reader", permissions={"publish": rows, "subscribe": ["_INBOX.>"]})
    server = make_server(users=(limited,))
    config = {"durable_name": "c", "ack_policy": "explicit"}
    oracle.ask(server, "STREAM.CREATE.ORDERS", {"name": "ORDERS"})
    oracle.ask(server, "CONSUMER.DURABLE.CREATE.ORDERS.c", {"stream_name": "ORDERS", "config": config})
    login = server.connection("reader")
    assert run_here("jetstream_account_export", login)["summary"] == {
        "streams": 1,
        "consumers": 1,
        "consumers_left_out": 0,
    }
    pruned = run_here("jetstream_account_apply", {**login, "declared": {"streams": []}, "prune": True})
    assert (pruned["error"], "$SYS.REQ.USER.INFO" in pruned["msg"]) == ("permission_denied", True)


def test_a_stream_that_does_not_answer_is_not_left_out(make_cluster: MakeCluster, tmp_path: Path) -> None:
    cluster = make_cluster(tags={f"n{number}": [f"n{number}"] for number in (1, 2, 3)})
    for node in cluster.nodes[:2]:
        name = f"ON_{node.name}"
        config = {"name": name, "num_replicas": 1, "placement": {"tags": [node.name]}}
        oracle.ask(cluster, f"STREAM.CREATE.{name}", config)
    cluster.nodes[0].kill()
    lost = f"ON_{cluster.nodes[0].name}"
    done = export(cluster, tmp_path / "app.yml", request_timeout=20.0)
    assert done["error"] == "stream_unreachable", done["msg"]
    assert lost in done["msg"]
    assert not (tmp_path / "app.yml").exists()
    rest = export(cluster, tmp_path / "app.yml", exclude=[lost], request_timeout=20.0)
    assert rest["summary"]["streams"] == 1, rest["msg"]


def test_the_streams_of_the_collection_do_not_count(empty: Server, tmp_path: Path) -> None:
    """A killed restore can leave a trial stream. One that only has a similar name is the user's."""
    for name in ("natsops_probe_0123456789abcdef", "natsops_probe_mine"):
        oracle.ask(empty, f"STREAM.CREATE.{name}", {"name": name})
    declared = export(empty)["declared"]
    assert [one["name"] for one in declared["streams"]] == ["natsops_probe_mine"]
    pruned = run_here("jetstream_account_apply", {**empty.connection("app"), "declared": declared, "prune": True})
    assert (pruned["changed"], pruned["not_declared"]) == (False, [])
    saved = run_here("jetstream_account_backup", {**empty.connection("app"), "path": str(tmp_path), "lock": "kv"})
    assert [one["stream"] for one in saved["streams"]] == ["natsops_probe_mine"]
