# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The closing message names what is still broken or was not checked, on real servers."""

from __future__ import annotations

import json
import re

import pytest

from integration import rounds
from integration.cluster import kit
from integration.runbook import Runbooks
from servers import oracle, wait_for
from servers.binaries import nats_server


def test_assess_names_what_it_could_not_check(make_cluster, apps, tmp_path):
    cluster = make_cluster(size=3)
    app = kit.client(apps, cluster)
    app.stream("A", 3)
    app.fill("A", 3)
    runbooks = Runbooks(cluster, tmp_path)
    assert kit.run("account_backup", cluster, "app", path=str(runbooks.repository / "APP"), sets=True)["changed"]
    good, other = runbooks.variables()["jetstream_accounts"]
    accounts = [good, {**other, "password": "an-outdated-one"}]
    runbooks.secrets.append("an-outdated-one")
    kit.found_by_each(cluster, "account_not_checked", accounts=accounts)
    ran = runbooks.run("assess", jetstream_accounts=accounts)
    assert ran.code == 0, ran.output
    assert re.match(r"1 critical finding\.[^.]*account not checked \(OTHER\)", ran.report["sentence"]), ran.output


def test_a_damaged_newest_set_is_named(make_server, server_version, tmp_path):
    server = make_server()
    runbooks = Runbooks(server, tmp_path, jetstream_accounts=[{"name": "APP", **server.connection("app")}])
    rounds.create_stream(server, "ORDERS", subjects=["orders"])
    for _set in range(2):
        rounds.publish(server, "orders", *[b"order"] * 10)
        newest = rounds.backup_account(server, runbooks.repository / "APP", sets=True)["set"]
    (runbooks.repository / "APP" / f"{newest}.json").write_text("{")
    oracle.ask(server, "STREAM.DELETE.ORDERS")
    for verb, code in (("verify", 2), ("drill", 2), ("restore", 0)):
        ran = runbooks.run(verb, drill_server_binary=str(nats_server(server_version)))
        assert ran.code == code, ran.output
        assert ran.names(newest, "account APP", "unusable"), ran.output
    assert rounds.messages(server, "ORDERS") == 10


@pytest.mark.slow
@pytest.mark.timeout(1200)
def test_node_loss_fails_until_the_second_dead_server_is_removed(make_cluster, apps, tmp_path):
    """Before 2.15, the first removal already gives the stream its quorum back."""
    tags = {name: ["doomed"] if name in ("n3", "n4", "n5") else [] for name in ("n1", "n2", "n3", "n4", "n5")}
    cluster = make_cluster(size=5, version="2.15.4", tags=tags)
    app = kit.client(apps, cluster)
    app.stream("A", 3, placement={"tags": ["doomed"]})
    kit.until_placed(cluster, "A", 3)
    app.consumer("A", "reader")
    app.fill("A", 20)
    config = app.api("STREAM.INFO.A")["config"]
    assert "error" not in app.api("STREAM.UPDATE.A", {**config, "placement": None})
    runbooks = Runbooks(cluster, tmp_path)
    assert kit.run("account_backup", cluster, "app", path=str(runbooks.repository / "APP"), sets=True)["changed"]
    kit.not_leader(cluster, "n4", "n5")
    assert kit.server_of(cluster, "A") == ["n3", "n4", "n5"]
    for name in ("n4", "n5"):
        cluster.node(name).kill()
    own = {"node_loss_server": "n4", "node_loss_disk": "lost", "node_loss_confirm_dead": "n4"}
    checked = runbooks.run("node_loss", "--check", **own)
    assert "Still broken: stream quorum lost (APP > A); member dead (n5)" in checked.output
    for _run in ("first", "again"):
        ran = runbooks.run("node_loss", **own)
        assert (ran.code, ran.report["outcome"]) == (2, "failed"), ran.output
        assert "APP > A" in ran.report["sentence"]
        assert "n5" in ran.report["sentence"]
    assert "n4" not in kit.members(cluster)
    # The commands read this file again, which stands for the inventory.
    (tmp_path / "node_loss.json").write_text(json.dumps(runbooks.variables()), encoding="utf-8")
    plan = runbooks.paste(next(one for one in ran.report["next"] if not one.startswith("#")))
    assert (plan.report["outcome"], plan.report["details"]["server"]) == ("planned", "n5"), plan.output
    done = runbooks.paste(plan.report["next"][0])
    assert (done.code, done.report["outcome"]) == (0, "done"), done.output
    wait_for(lambda: kit.server_of(cluster, "A") == ["n1", "n2", "n3"], 60, "A to have its replicas")
    app.fill("A", 5)
    assert app.lost("A") == []
    again = runbooks.run("node_loss", **own)
    assert (again.code, again.report["outcome"]) == (0, "nothing_to_do"), again.output
    assert "Still broken" not in again.report["sentence"]
