# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""On every ansible-core, a runbook shows the warnings that it has chosen, and none of its internal module calls."""

import pytest

from integration.cluster import kit
from integration.runbook import Runbooks
from integration.versions.controller import Controller, task
from servers.process import free_ports
from tools import cores

pytestmark = [pytest.mark.timeout(900), pytest.mark.parametrize("core", cores.CORES)]


def test_only_real_warnings_are_shown_and_only_once(core, make_supervised, tmp_path):
    cluster = make_supervised()
    runbooks = Runbooks(cluster, tmp_path, jetstream_commands=cluster.commands())
    runbooks.python = str(cores.environment(core))
    done = runbooks.run("replace_disks", replace_disks_servers=["n2"], replace_disks_confirm=["n2"])
    assert (done.code, cores.COMPLAINT.findall(done.output)) == (0, []), done.output

    closed = {"webhook": f"http://127.0.0.1:{free_ports(1)[0]}/"}
    planned = runbooks.run("scale_down", scale_down_servers=["n3"], jetstream_notifications=closed)
    assert (planned.code, planned.output.count("Only 2 servers")) == (0, 1), planned.output
    assert ["webhook" in one for one in cores.COMPLAINT.findall(planned.output)] == [True], planned.output

    own = task("peer_evacuate", **cluster.connection("sys"), peer="n2", accounts=kit.accounts(cluster))
    played = Controller(runbooks.python, tmp_path).play([{**own, "check_mode": True}], {})
    assert ["!jetstream" in one for one in cores.COMPLAINT.findall(played.output)] == [True], played.output
