# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The task files of confirmed repairs load on the oldest and the newest ansible-core."""

import pytest

from integration.cluster import kit
from integration.runbook import Runbooks
from integration.runbooks.test_role_quorum_loss import back_up, stocked
from tools import cores

REPAIRS = {
    "node_loss": (4, ["n2"], {"server": "n2", "confirm_dead": "n2", "disk": "lost"}),
    "quorum_loss": (3, ["n2", "n3"], {"dead": ["n2", "n3"], "confirm_dead": ["n2", "n3"]}),
}


@pytest.mark.timeout(900)
@pytest.mark.parametrize("core", cores.OLDEST_AND_NEWEST)
@pytest.mark.parametrize("verb", REPAIRS)
def test_a_repair_restores_the_lost_stream(verb, core, make_cluster, apps, tmp_path):
    size, dead, variables = REPAIRS[verb]
    cluster = make_cluster(size=size, version="2.15.4", tags=kit.tags(size))
    app, runbooks = stocked(cluster, apps, "n2"), Runbooks(cluster, tmp_path)
    back_up(cluster, runbooks)
    for name in dead:
        cluster.node(name).kill()
    runbooks.python = str(cores.environment(core))
    done = runbooks.run(verb, **{f"{verb}_{name}": value for name, value in variables.items()})
    assert done.code == 0, done.output
    assert app.lost("ONE") == []
