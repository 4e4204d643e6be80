# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A confirmed restore uses the backups that its plan showed, although later backups have run."""

import pytest

from integration import rounds
from integration.archive import kit
from integration.runbook import Runbooks
from servers import oracle


@pytest.fixture
def server(make_server):
    server = make_server()
    rounds.create_stream(server, "ORDERS")
    rounds.publish(server, "ORDERS.a", b"1", b"2", b"3")
    return server


@pytest.mark.parametrize(("verb", "scheme"), [("restore", ""), ("cluster_loss", "file://")])
def test_a_backup_between_plan_and_confirmation(verb, scheme, server, tmp_path):
    repository = f"{scheme}{tmp_path}/backups"
    runbooks, expected = Runbooks(server, tmp_path, jetstream_repository=repository), oracle.dump(server, "ORDERS")
    oracle.ask(server, "STREAM.CREATE.LOGS", {"name": "LOGS"}, "other")
    assert runbooks.run("backup").code == 0
    # Now the accounts have different set names.
    rounds.create_stream(server, "EVENTS")
    rounds.backup_account(server, f"{repository}/APP", sets=True)
    rounds.delete(server, ["ORDERS"])
    rounds.create_stream(server, "ORDERS")
    planned = runbooks.run(verb, restore_on_conflict="replace", cluster_loss_on_conflict="replace_empty")
    assert planned.report["outcome"] == "planned", planned.output
    rounds.backup_account(server, f"{repository}/APP", sets=True)
    done = runbooks.paste(planned.report["next"][0])
    assert oracle.dump(server, "ORDERS") == expected, done.output
    assert done.report["details"]["sources"] == planned.report["details"]["sources"]


def test_a_continuous_backup_supersedes_the_planned_set(server, tmp_path):
    runbooks = Runbooks(server, tmp_path)
    account = runbooks.repository / "APP"

    def follow(intervals):
        job = kit.Following(server, account)
        try:
            for _interval in range(intervals):
                rounds.publish(server, "ORDERS.a", b"more")
                kit.wait_archived(account, "ORDERS", oracle.dump(server, "ORDERS")[-1].seq)
        finally:
            job.end()

    follow(2)
    expected = oracle.dump(server, "ORDERS")
    oracle.ask(server, "STREAM.PURGE.ORDERS")
    rounds.publish(server, "ORDERS.a", b"after the purge")
    planned = runbooks.run("restore", restore_account="APP", restore_on_conflict="replace")
    follow(6)
    assert planned.report["details"]["sources"][0]["set"] not in kit.sets(account)
    done = runbooks.paste(planned.report["next"][0])
    assert (done.code, oracle.dump(server, "ORDERS")) == (0, expected), done.output
