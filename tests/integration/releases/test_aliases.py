# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Filters, playbooks and a variable of 0.1.0, as its programs use them."""

from __future__ import annotations

import re

import pytest

from integration import rounds
from integration.cluster import kit
from integration.runbook import Runbooks
from releases.program import fill
from servers import oracle
from servers.ansible import play

ACCOUNTS = "[{'name': 'APP', 'user': 'app'}]"
REPORT = "{'verb': 'backup', 'started': '2026-11-22T10:15:00Z', 'sentence': 'Done.'} | @report('2026-11-22T10:16:00Z')"
FILTERS = {
    "10 | @answer": "10",
    "'a\nb' | @answers(['*'])": ["a", "b"],
    "true | @one_of([true, false], 'flag')": "True",
    "{'msg': 'No.'} | @failure": "No.",
    f"{ACCOUNTS} | @accounts('mine')": ["APP"],
    "[] | @accounts(needed=false)": [],
    "{'user': 'app'} | @connection": {"user": "app"},
    f"({REPORT}).finished": "2026-11-22T10:16:00Z",
    f"({REPORT}).duration": 60.0,
    f"{REPORT} | @report_lines('/r.md')": ["report: /r.md", "backup: nothing to do. Done."],
    f"'Started 2026-11-22T10:15:00Z' in {REPORT} | @report_markdown": True,
}
REFUSED = {
    "[] | @accounts('mine')": "mine .*empty",
    "{'usr': 'app'} | @connection('mine')": r"mine .*\busr\b",
    "{'verb': 'backup'} | @report": "started_at",
    **{f"{{}} | @{name}('backup')": "private facts" for name in ("prepare", "decide", "conclude", "summarize")},
}


def test_filters():
    expressions = [one.replace("@", "natsops.jetstream.") for one in (*FILTERS, *REFUSED)]
    played = play([{"ansible.builtin.debug": {"msg": f"{{{{ {one} }}}}"}} for one in expressions])
    assert [one["msg"] for one in played.results[: len(FILTERS)]] == list(FILTERS.values())
    for result, pattern in zip(played.results[len(FILTERS) :], REFUSED.values()):
        assert result["failed"], result
        assert re.search(pattern, result["msg"])
    assert "DEPRECATION" not in played.output


def test_playbooks(make_server, tmp_path):
    server = make_server()
    fill(server)
    own = {"natsops_connection": server.connection(), "natsops_path": str(tmp_path / "APP")}
    runbooks = Runbooks(server, tmp_path, **own)
    # With the newest cryptography, ansible-core 2.22.1 prints this on every start, before it loads a collection.
    runbooks.environment["PYTHONWARNINGS"] = "ignore:DSA is deprecated::ansible._internal._ssh._ssh_agent"
    before = oracle.picture(server, ["JOBS", "ORDERS"])
    ran = runbooks.run("account_backup", natsops_exclude=["KV_*"])
    assert (ran.code, ran.recap["changed"], "deprecated" in ran.output) == (0, 1, False), ran.output
    assert sorted(path.name for path in (tmp_path / "APP").iterdir()) == ["COPY", "GONE", "JOBS", "NEWS", "ORDERS"]
    rounds.delete(server, ["KV_settings", "COPY", "GONE", "JOBS", "NEWS"])
    rounds.publish(server, "ORDERS.new", b"since")
    ran = runbooks.run("account_restore", natsops_streams=["JOBS", "ORDERS"], natsops_on_conflict="replace")
    assert ran.code == 0, ran.output
    assert rounds.differences(before, oracle.picture(server)) == []


@pytest.mark.slow
def test_a_removal_without_a_spare_server_is_refused_if_asked(make_cluster, tmp_path):
    cluster = make_cluster()
    rounds.create_stream(cluster, "THREE", num_replicas=3)
    cluster.settle("THREE")
    kit.not_leader(cluster, "n3")
    cluster.node("n3").kill()
    dead = {"node_loss_server": "n3", "node_loss_confirm_dead": "n3", "node_loss_disk": "lost"}
    ran = Runbooks(cluster, tmp_path, **dead).run("node_loss", "-e", "node_loss_accept_no_spare=false")
    assert (ran.code, ran.report["outcome"]) == (2, "refused"), ran.output
    assert ran.names("APP > THREE", "node_loss_accept_no_spare"), ran.output
    assert "n3" in kit.members(cluster)
