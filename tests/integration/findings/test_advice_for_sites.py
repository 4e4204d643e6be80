# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each command that assess prints for a standby site ends its finding, and keeps the other messages."""

from __future__ import annotations

import re

import pytest

from integration.advice import Operator, commands, in_terminal
from integration.runbook import Runbooks
from integration.site import mirror_kit as kit
from integration.site import promotion_kit
from integration.site.test_queues import held, put_worker, queue, settle, work
from servers import oracle
from servers.sites import Sites

pytestmark = pytest.mark.timeout(900)


@pytest.fixture
def sites(server_version):
    with Sites(server_version) as running:
        yield running


@pytest.fixture
def operator(sites, tmp_path):
    both = {"jetstream_site": sites.standby.connection(), "jetstream_origin": sites.origin.connection()}
    own = {"jetstream_origin_domain": "A", "jetstream_safety_path": str(tmp_path / "safety")}
    return Operator(Runbooks(sites.standby, tmp_path, assess_sample_interval=0, **both, **own))


def mirrored(sites, name):
    kit.create(sites.origin, name)
    kit.publish(sites.origin, f"{name.lower()}.x", 5)
    assert kit.mirror(sites)["changed"]
    kit.wait_copied(sites, name)
    promotion_kit.remember(sites)


def test_the_setup_repairs_the_mirrors(sites, operator):
    mirrored(sites, "DELETED")
    oracle.ask(sites.standby, "STREAM.DELETE.DELETED")
    kit.create(sites.origin, "NEW")
    promotion_kit.make(sites, "JOBS", retention="workqueue", max_msgs_per_subject=5)
    for subject in ("new.x", "jobs.x"):
        kit.publish(sites.origin, subject, 5)
    ids = {"mirror_limited", "stream_not_mirrored"}
    assert {one["id"] for one in operator.findings(*ids)} == ids
    operator.run_next("site_setup")
    assert operator.findings(*ids) == []
    for name in ("DELETED", "NEW", "JOBS"):
        promotion_kit.wait_equal(sites.origin, sites.standby, name)
        assert held(sites.origin, name) == [1, 2, 3, 4, 5]


def test_the_mirror_of_a_deleted_origin(sites, operator, tmp_path):
    mirrored(sites, "S")
    oracle.ask(sites.origin, "STREAM.DELETE.S")
    (finding,) = operator.findings("mirror_missing")
    assert "site_setup" not in str(operator.next)
    in_terminal(sites.standby, *commands(finding["remedy"]), tmp_path, answer="n")
    assert held(sites.standby, "S") == [1, 2, 3, 4, 5]
    operator.run(*commands(finding["remedy"]))
    assert operator.findings("mirror_missing") == []


@pytest.mark.parametrize("finding", ["standby_missing", "mirror_split"])
def test_a_failover_and_the_way_back(sites, operator, finding):
    mirrored(sites, "S")
    sites.origin.kill()
    assert operator.findings("mirror_silent")
    operator.run_next("site_failover")
    kit.publish(sites.standby, "s.x", 2)
    ids, messages = ("mirror_silent", "standby_missing", "mirror_split"), oracle.dump(sites.standby, "S")
    assert ([one["id"] for one in operator.findings(*ids)], len(messages)) == (["standby_missing"], 7)
    promotion_kit.restart(sites.origin, sites)
    if finding == "mirror_split":
        assert operator.findings(finding)
    operator.run_next("site_failback")
    assert operator.findings(*ids) == []
    assert oracle.compare(oracle.dump(sites.origin, "S"), messages) == []


def test_messages_that_the_origin_deleted(sites, operator):
    mirrored(sites, "S")
    oracle.ask(sites.origin, "STREAM.PURGE.S", {"seq": 3})
    oracle.ask(sites.origin, "STREAM.MSG.DELETE.S", {"seq": 4})
    (finding,) = operator.findings("mirror_purged")
    for command, sequence in zip(commands(finding["remedy"]), "34", strict=True):
        operator.run(command.replace("SEQUENCE", sequence))
    assert operator.findings("mirror_purged") == []
    assert held(sites.standby, "S") == held(sites.origin, "S") == [3, 5]


@pytest.mark.parametrize("earlier", [0, 1], ids=["purge", "rmm"])
@pytest.mark.parametrize("code", ["mirror_stranded", "mirror_purged"])
def test_jobs_that_only_the_mirror_has(sites, operator, tmp_path, code, earlier):
    """With an `earlier` open job, a purge would delete too much."""
    origin, left = sites.origin, [1] * earlier
    queue(sites, "Q", subjects=["q.x", "q.y"], worker={"filter_subjects": ["q.x", "q.y"]})
    promotion_kit.remember(sites)
    kit.publish(origin, "q.x", earlier)
    if code == "mirror_stranded":
        put_worker(sites, "Q", filter_subjects=["q.x"])
    kit.publish(origin, "q.y", 2)
    kit.wait_copied(sites, "Q")
    if code == "mirror_purged":
        oracle.ask(origin, "STREAM.PURGE.Q", {"filter": "q.y"})
    kit.publish(origin, "q.x", 1)
    left.append(earlier + 3)
    settle(sites, "Q", left)
    promotion_kit.remember(sites)

    (finding,) = operator.findings(code)
    sequences = re.search(r"sequences (\d+) to (\d+)", finding["detail"]).groups()
    for command in commands(finding["remedy"]):
        for line in dict.fromkeys(command.replace("SEQUENCE", one) for one in sequences):
            output = in_terminal(sites.standby, line, tmp_path)
            assert " get " not in line or "q.y" in output
    assert operator.findings(code) == []
    assert held(sites.standby, "Q") == work(origin, "Q") == left
