# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Streams that their account lists and no server has, in a cluster that is otherwise healthy."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

import pytest

from integration.advice import Operator, commands
from integration.cluster import kit
from integration.runbook import Runbooks
from integration.runbooks.test_losses import lost


def missing(info: dict[str, Any]) -> dict[str, dict[str, Any]]:
    """The findings about streams without a copy, by stream."""
    return {one["objects"][0]: one for one in info["findings"] if one["id"] == "stream_missing"}


@pytest.mark.slow
@pytest.mark.timeout(600)
def test_the_last_server_of_a_stream_is_removed(make_cluster: Any, apps: list[kit.App], tmp_path: Path) -> None:
    """Critical without a backup or an earlier picture; what the finding says heals it."""
    cluster = make_cluster(size=4, tags=kit.tags(4))
    app = kit.client(apps, cluster)
    for name in ("ONE", "UNUSED"):
        app.stream(name, 1, on="n4")
        kit.until_placed(cluster, name, 1)
        app.fill(name, 5)
    kit.not_leader(cluster, "n4")
    runbooks = Runbooks(cluster, tmp_path, assess_sample_interval=1.0)
    accounts = {"accounts": kit.accounts(cluster)}
    assert kit.run("account_backup", cluster, "app", path=str(runbooks.repository / "APP"), sets=True)["changed"]
    assert missing(kit.run("cluster_info", cluster, **accounts)) == {}
    cluster.node("n4").kill()
    removed = kit.run("peer_remove", cluster, peer="n4", accept_data_loss=True, **accounts)
    assert removed["changed"] is True, removed

    seen = kit.run("cluster_info", cluster, **accounts, sample_interval=0)
    assert (seen["status"], set(missing(seen))) == ("critical", {"APP > ONE", "APP > UNUSED"}), seen["findings"]
    assert "5 messages" not in str(missing(seen))
    said = runbooks.run("assess")
    assert said.report["details"]["status"] == "critical", said.output
    assert "5 messages" in missing(said.report["details"])["APP > ONE"]["detail"]
    assert "placement of APP > ONE" in str(said.report["next"])
    assert not (runbooks.reports / "latest-picture.json").exists()

    # The plan says what is in the way, and the run does not end green over them.
    planned = runbooks.run("quorum_loss", quorum_loss_dead=["n4"])
    assert "placement (tag only:n4)" in planned.report["plan"][0]["reason"], planned.output
    idle = runbooks.run("quorum_loss", quorum_loss_dead=["n4"], quorum_loss_confirm_dead=["n4"])
    assert idle.code != 0, idle.output
    assert {(one["stream"], one["messages"]) for one in idle.report["lost"]} == {("ONE", 5), ("UNUSED", 5)}
    assert re.search(r"Start a (matching server|server.*placement)", idle.report["sentence"])

    # Both get a server, and come back there without their messages. One is not needed.
    cluster.setup.options.tags["n5"] = ["only:n4"]
    cluster.add_node("n5")
    for name in ("ONE", "UNUSED"):
        kit.until_placed(cluster, name, 1)
    operator, told = Operator(runbooks), missing(said.report["details"])
    operator.run(commands(told["APP > UNUSED"]["remedy"])[-1])
    assert app.api("STREAM.NAMES")["streams"] == ["ONE"]
    emptied = runbooks.run("assess", assess_given_up=["APP > UNUSED"])
    assert lost(emptied) == {"APP > ONE": "stream_behind"}, emptied.output
    operator.run(commands(told["APP > ONE"]["remedy"])[0])
    assert app.lost("ONE") == []
    (again,) = (one for one in said.report["next"] if "placement of APP > ONE" in one)
    after = operator.run(*commands(again))
    assert missing(after.report["details"]) == lost(after) == {}
