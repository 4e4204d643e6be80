# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs warn if the inventory or the environment does not have the effect that its author expects."""

import json

import pytest

from integration.runbook import Runbooks
from servers import PASSWORD, oracle
from servers.ansible import run_module
from servers.samples import make_streams
from unit.mentions import Mentions

pytestmark = pytest.mark.slow


def test_only_the_unused_variable_causes_a_warning(make_server, tmp_path):
    server = make_server()
    make_streams(server, ["PLAIN"])
    runbooks = Runbooks(server, tmp_path, jetstream_accounts=[{"name": "APP", **server.connection("app")}])
    runbooks.hosts = {"n1": {"ansible_connection": "local", "max_memory": "{{ jetstream_max_memory }}"}}
    (tmp_path / "hook.yml").write_text(json.dumps([{"ansible.builtin.debug": {}, "when": "jetstream_frozen"}]))
    ran = runbooks.run(
        "backup",
        jetstream_hooks=[{"name": "freeze", "at": "before_restore", "tasks": "hook.yml"}],
        jetstream_frozen=False,
        jetstream_max_memory=1,
        jetstream_copy=[{"dest": f"file://{tmp_path}/nas"}],
    )
    assert (ran.code, ran.report["warnings"]) == (0, [Mentions("jetstream_copy", "jetstream_copies")]), ran.output


def context(tmp_path, server, user="app"):
    path = tmp_path / f"{user}-context.json"
    path.write_text(json.dumps({"url": server.url, "user": user, "password": PASSWORD}))
    return str(path)


def overrides(result):
    return [one["msg"] for one in result["warning_details"] if one["code"] == "context_overridden"]


def test_a_module_names_both_servers(make_server, tmp_path):
    production, staging = make_server(), make_server()
    make_streams(production, ["PLAIN"])
    options = {"context": context(tmp_path, staging), "path": str(tmp_path / "backup"), "critical_warnings": ["all"]}
    shell = {"NATS_URL": production.url.replace("//", f"//app:{PASSWORD}@")}
    done = run_module("jetstream_stream_backup", {**options, "stream": "PLAIN"}, env=shell)
    assert done["changed"]
    assert not done.get("failed"), done
    failed = run_module(
        "jetstream_account_backup", {**options, "path": str(tmp_path / "b"), "streams": ["X"]}, env=shell
    )
    assert failed["msg"] == Mentions(production.url)
    assert overrides(done) == overrides(failed) == [Mentions("NATS_URL", production.url, staging.url)]
    assert PASSWORD not in json.dumps([done, failed])

    cleared = dict.fromkeys(("NATS_URL", "NATS_USER", "NATS_PASSWORD", "NATS_CREDS", "NATS_INBOX_PREFIX"), "")
    missing = run_module("jetstream_stream_backup", {**options, "stream": "PLAIN"}, env=cleared)
    assert (missing["error"], missing["msg"], overrides(missing)) == ("stream_not_found", Mentions(staging.url), [])


def test_plans_and_reports_name_both_servers_once(make_server, tmp_path):
    production, staging = make_server(), make_server()
    make_streams(production, ["PLAIN"])
    app, system = ({"context": context(tmp_path, staging, user)} for user in ("app", "sys"))
    runbooks = Runbooks(staging, tmp_path, jetstream_system=system, jetstream_accounts=[{"name": "APP", **app}])
    runbooks.environment["NATS_URL"] = production.url
    of_app, of_system = (Mentions("NATS_URL", one["context"], production.url, staging.url) for one in (app, system))
    assert of_app in runbooks.run("backup", "--check").output.splitlines()
    assert overrides(runbooks.run("backup").report) == [of_system, of_app]
    assert of_system in overrides(runbooks.run("assess").report)
    assert overrides(runbooks.run("site_status", jetstream_site=app).report) == [of_app]

    oracle.ask(production, "STREAM.PURGE.PLAIN")
    refused = runbooks.run("restore").report
    assert (refused["outcome"], refused["sentence"]) == ("refused", Mentions(production.url))
    assert overrides(refused).count(of_app) == 1

    oracle.ask(production, "STREAM.DELETE.PLAIN")
    assert of_app in runbooks.run("restore", "--check").output.splitlines()
    planned = runbooks.run("cluster_loss").report
    assert (planned["outcome"], overrides(planned)) == ("planned", [of_system, of_app])
