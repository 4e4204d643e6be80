# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What the repairs decide if servers are inventory hosts. tests/integration/hosts has the real ones."""

import time

import pytest
from ansible_collections.natsops.jetstream.plugins.plugin_utils.delegation import Overdue, time_limit
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks import engine
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared import autostart
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared.hosts import HostError
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared.supervisors import Machines

from unit.mentions import Mentions
from unit.report.clusters import picture
from unit.report.playing import failure, play, steps, take_steps, variables
from unit.report.test_membership import GONE, MOVES, only, without_n2
from unit.report.test_repair_steps import LAST, LOST, STOPPED, WHOLE, host_with, old_cluster

pytestmark = pytest.mark.usefixtures("pauses")
REPORTING = {**WHOLE, "servers": [{**one, "store_dir": "/d/jetstream"} for one in WHOLE["servers"]]}
DISK = {"size": 0, "free": 1 << 50, "total": 1 << 50}
NO_SERVICE = failure("Could not find the requested service nats-server: host")


class Machine:
    """Gives every module the same result, and records the changes."""

    def __init__(self, name, result=None, **variables):
        self.name, self.variables, self.changes = name, variables, []
        self.result = result or {"changed": True, "store": "/d/jetstream", "target": "/d/aside", **DISK}

    def variable(self, name):
        return self.variables.get(name, "")

    def run(self, _module, options, _seconds, *, check=False):
        self.changes += [] if check else [options]
        return self.result


class Unusable(Machine):
    def variable(self, name):
        raise HostError(f"{name} of {self.name} is undefined.")


def states(machine):
    restore = autostart.command("nats-server", restore=True)
    return [one.get("state") or ("restore" if one["argv"] == restore else "disable") for one in machine.changes]


def inventory(*machines):
    return {"hosts": {one.name: one for one in machines}.get}


def test_a_command_replaces_one_operation():
    own = {**inventory(Machine("n3", jetstream_service="nats")), "commands": {"n3": {"wipe": ["true"]}}}
    report = play("replace_disks", host_with(WHOLE), servers=["n3"], **own)
    assert report["plan"][0]["effect"] == Mentions(
        "stops", "disables", "nats on n3", "wipe command", "starts", "nats on n3", "boot setting"
    )


def test_the_inventory_alone_does_not_allow_a_wipe():
    report = play("replace_disks", host_with(WHOLE), **LAST, **inventory(Machine("n3", jetstream_store_dir="/d")))
    assert report["outcome"] == "refused"
    assert report["sentence"] == Mentions("n3", "store directory")


def test_a_service_that_runs_again_is_not_wiped():
    n3 = Machine("n3")
    _taken, failed = take_steps("replace_disks", host_with(*[REPORTING] * 3, STOPPED), **LAST, **inventory(n3))
    assert failed == Mentions("n3", "not wiped", "running")
    assert states(n3) == ["disable", "stopped"]


def test_without_systemd_the_service_module_disables_the_service():
    n3 = Machine("n3")
    n3.result["rc"] = autostart.UNSUPPORTED
    Machines(host_with(WHOLE), variables("replace_disks", **inventory(n3))).stop("n3")
    assert n3.changes[1:] == [{"name": "nats-server", "enabled": False}, {"name": "nats-server", "state": "stopped"}]


def test_a_start_command_does_not_leave_the_service_disabled():
    n3 = Machine("n3")
    own = variables("replace_disks", commands={"n3": {"start": ["true"]}}, **inventory(n3))
    machines = Machines(host_with(WHOLE), own)
    machines.stop("n3")
    machines.start("n3")
    assert states(n3) == ["disable", "stopped", "restore"]


def test_only_a_dead_server_leaves_without_a_stop():
    own = {"servers": ["n3"], **inventory(Machine("n3", NO_SERVICE))}
    assert play("scale_down", host_with(WHOLE), **own)["outcome"] == "refused"
    report = play("scale_down", host_with(STOPPED), **own)
    assert report["outcome"] == "planned"
    assert "CANNOT BE FENCED" in steps(report, "plan")[0]
    assert report["sentence"] == Mentions("n3 cannot be fenced", "service nats-server")


def test_a_fence_never_stops_the_survivor():
    machines = [Machine(name, ansible_connection="local") for name in ("n1", "n2", "n3")]
    report = play("quorum_loss", host_with(picture(dead=["n2", "n3"])), **LOST, **inventory(*machines))
    assert report["outcome"] == "refused"
    assert report["sentence"] == Mentions("n2 and n1", "same service", "nats-server", "controller")


@pytest.mark.parametrize("status", ["not stopped", "unreachable"])
@pytest.mark.parametrize(
    ("verb", "state", "given"), [("quorum_loss", picture(dead=["n2", "n3"]), LOST), ("scale_down", STOPPED, LAST)]
)
def test_a_fence_that_the_plan_could_not_check_is_not_tried(verb, state, given, status):
    """The inventory entry of n3 leads to the service of n1, which is alive."""
    n3 = Machine("n3", ansible_host="n1")
    if status == "unreachable":
        n3.result = failure("No route to host", error="host_unreachable")
    host, own = host_with(state), variables(verb, **given, **inventory(Unusable("n1"), n3))
    decision = engine.plan(verb, own, host, check_mode=False)["decision"]
    n3.result = {"changed": True}
    done, failed = engine.act({**own, "verb": verb}, host, decision, print)
    assert (n3.changes, failed) == ([], "")
    (planned,), (result,) = (
        [one for one in part if one["step"] == "fence"] for part in (decision["plan"], done["steps"])
    )
    assert result["status"] == status
    assert planned["effect"] == f"CANNOT BE FENCED: {result['detail']}"


def test_without_working_hosts_quorum_loss_prints_the_steps():
    machines = [Machine(name, NO_SERVICE) for name in ("n1", "n2", "n3")]
    report = play(
        "quorum_loss", host_with(picture(dead=["n2", "n3"], version="2.12.15")), **LOST, **inventory(*machines)
    )
    assert report["details"]["action"] == "manual"
    assert report["warnings"][0] == Mentions("copy", "store", "n1")
    assert Mentions("n2 manually", "service nats-server") in report["warnings"]


def test_a_call_on_a_host_has_a_time_limit():
    with pytest.raises(Overdue), time_limit(0.01):
        time.sleep(600)


@pytest.mark.parametrize(
    ("survivor", "address", "problem"),
    [
        (Machine, "n2", None),
        (Machine, "n1", Mentions("n2 and n1", "same service")),
        (Unusable, "n1", Mentions("of n1 is undefined")),
    ],
    ids=["own service", "survivor's service", "unknown"],
)
def test_a_server_with_too_few_routes_is_stopped_only_through_its_own_service(survivor, address, problem):
    """With a start command, the plan does not inspect the host of n2."""
    n2 = Machine("n2", ansible_host=address)
    host = host_with(*[old_cluster("n2", "n3")] * 2, old_cluster("n3", empty=["n2"], meta_size=2))
    commands = {name: {"start": ["true"]} for name in LOST["dead"]}
    own = variables("quorum_loss", commands=commands, **LOST, **inventory(survivor("n1"), n2))
    plan = engine.plan("quorum_loss", own, host, check_mode=False)
    done, failed = engine.act({**own, "verb": "quorum_loss"}, host, plan["decision"], print)
    assert states(n2) == ([] if problem else ["disable", "stopped"])

    known = {**plan, "done": {"runner": done}, "failure": failed, "check_mode": False}
    report = engine.finish("quorum_loss", own, host, {**known, "started_at": "2026-11-22T10:00:00Z"})[0]
    assert (report["outcome"], report["sentence"]) == ("failed", Mentions("cluster.routes", "stop and wipe n2"))
    assert steps(report) == ["start n2 | done", Mentions("stop n2", "not stopped" if problem else "done")]
    assert not problem or problem in report["warnings"]
    assert "Nothing was changed" not in str(report)


@pytest.mark.parametrize("status", ["done", "not started", "unreachable"])
def test_a_start_is_tried_only_if_the_plan_allows_it(status):
    problems = {"not started": NO_SERVICE, "unreachable": failure("No route to host", error="host_unreachable")}
    n2 = Machine("n2", problems.get(status))
    host = without_n2(only("ONE"), peer_evacuate=MOVES)
    own = variables("node_loss", **{**GONE, "disk": "intact"}, **inventory(n2))
    decision = engine.plan("node_loss", own, host, check_mode=False)["decision"]
    n2.result = {"changed": True}
    done, failed = engine.act({**own, "verb": "node_loss"}, host, decision, print)
    assert states(n2) == ([] if status in problems else ["restore", "started"])
    (planned,), (result,) = [one for one in decision["plan"] if one["step"] == "start"], done["steps"]
    assert (result["status"], failed) == (status, "")
    assert (planned["effect"] == f"CANNOT BE STARTED: {result['detail']}") == (status in problems)
