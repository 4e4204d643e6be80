# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Breaks every module call of every runbook in four ways. Each time the run must fail, and name the cause.

A scene sets up real servers, and yields the variables of one run after another. Each run is recorded once, and then
replayed on one inventory host for each call and fault: see callbacks/natsops_faults.py.
"""

import contextlib
import json
import shlex
import sys
from pathlib import Path
from types import SimpleNamespace

import pytest
import yaml
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.engine import VERBS

from integration.cluster import kit
from integration.runbook import Runbooks
from integration.runbooks.test_role_quorum_loss import back_up, stocked
from integration.runbooks.test_tenants import runbooks as tenant_runbooks
from servers import oracle
from servers.receivers import Webhook, receiver
from servers.samples import make_streams
from servers.sites import Sites
from servers.tenants import Deployment
from tools import checkout

#: What the closing message must say of each fault.
CAUSES = {
    "rejected": ("no_such_option",),
    "crash": ("ZeroDivisionError",),
    "empty": ("empty result",),
    "library": ("library nats-py", "No module named 'tempfile'"),
}
#: No run may get to these after a call that was broken.
IRREVERSIBLE = ("jetstream_peer_remove", "jetstream_meta_rescue", "jetstream_site_switch", "jetstream_account_apply")


def broken_pythons(place):
    """The programs that stand in for ansible_python_interpreter."""
    python = shlex.quote(sys.executable)
    scripts = {"crash": f"exec {python} -c 1/0", "empty": "echo '{}'"}
    for name, library in (("library", "nats"), ("library_offline", "tempfile")):
        (place / f"without_{library}").mkdir()
        (place / f"without_{library}" / f"{library}.py").write_text(
            f"raise ModuleNotFoundError(\"No module named '{library}'\")"
        )
        scripts[name] = f'PYTHONPATH={place}/without_{library} exec {python} "$@"'
    for name, script in scripts.items():
        (place / name).write_text(f"#!/bin/sh\n{script}\n")
        (place / name).chmod(0o700)


def play(runbooks, place, verb, hosts, variables):
    """Run a playbook on these hosts. Returns its output, and the last message of each host; None if it succeeded."""
    inventory = place / "hosts.ini"
    inventory.write_text("".join(f"{host} ansible_connection=local\n" for host in hosts))
    before = dict(runbooks.environment)
    runbooks.environment.update(
        NATSOPS_FAULTS=str(place),
        ANSIBLE_CALLBACK_PLUGINS=str(Path(__file__).parents[1] / "callbacks"),
        ANSIBLE_CALLBACKS_ENABLED="natsops_faults",
        ANSIBLE_PIPELINING="true",
    )
    own = {**variables, "natsops_hosts": "all", "natsops_pack_modules": True}
    output, _none = runbooks.start(verb, "-i", str(inventory), "-f", "2", **own).communicate()
    runbooks.environment = before
    return output, json.loads((place / "ends.json").read_text())


def calls_of(place, host):
    return [json.loads(line) for line in (place / f"{host}.calls").read_text().splitlines()]


def break_each_call(runbooks, place, verb, variables):
    """Returns the recorded calls, and what is wrong with the replays."""
    place.mkdir()
    broken_pythons(place)
    output, ends = play(runbooks, place, verb, ["record"], variables)
    assert ends == {"record": None}, output
    calls = calls_of(place, "record")
    # A loop that polls makes the same call many times.
    numbers = [number for number, call in enumerate(calls) if call not in calls[:number]]
    hosts = {f"{fault}-{number}": (fault, number) for number in numbers for fault in CAUSES}
    output, ends = play(runbooks, place, verb, ["intact", *hosts], variables)
    assert ends["intact"] is None, output
    wrong = []
    for host, (fault, number) in hosts.items():
        if not any(cause in str(ends[host]) for cause in CAUSES[fault]):
            wrong.append((fault, calls[number], ends[host]))
        later = [one for one in calls_of(place, host)[number + 1 :] if one["task"] != calls[number]["task"]]
        wrong += [(fault, calls[number], one) for one in later if one["module"] in IRREVERSIBLE and not one["check"]]
    return calls, wrong


def tasks_with_modules(verb):
    """The names of the role's tasks that run a module of this collection."""
    files = (checkout.ROOT / "roles" / verb / "tasks").glob("*.yml")
    tasks = [task for path in files for task in yaml.safe_load(path.read_text())]
    return {task["name"] for task in tasks if any(key.startswith("natsops.jetstream.") for key in task)}


def one_server(stage, **shared):
    """A server with a stream in each account, and a backup of them."""
    server = stage.make_server()
    make_streams(server, ["PLAIN"])
    oracle.ask(server, "STREAM.CREATE.THEIRS", {"name": "THEIRS"}, "other")
    runbooks = Runbooks(server, stage.home, **shared)
    for account in ("APP", "OTHER"):
        done = kit.run("account_backup", server, account.lower(), path=str(runbooks.repository / account), sets=True)
        assert done["changed"], done
    return server, runbooks


def one_tenant(stage):
    """A server in operator mode, and a credentials directory."""
    site = Deployment(stage.make_server(auth="jwt", start=False), stage.home / "platform")
    site.add("shop")
    return site, tenant_runbooks(site)


def damaged_cluster(stage, size, version="2.15.4"):
    """A cluster in which only n2 has the stream ONE, and only n1 the stream MINE."""
    cluster = stage.make_supervised(size=size, version=version, tags=kit.tags(size))
    stocked(cluster, stage.apps, "n2")
    commands = cluster.commands()
    commands["n1"]["copy"] = commands["n2"]["fetch"] = ["true"]
    runbooks = Runbooks(cluster, stage.home / f"{size}-{version}", jetstream_commands=commands)
    runbooks.home.mkdir()
    back_up(cluster, runbooks)
    return cluster, runbooks


def two_sites(stage, *, mirrored=True):
    sites = stage.exits.enter_context(Sites(stage.version))
    oracle.ask(sites.origin, "STREAM.CREATE.ORDERS", {"name": "ORDERS", "subjects": ["orders.>"]})
    runbooks = Runbooks(
        sites.standby,
        stage.home,
        jetstream_site=sites.standby.connection(),
        jetstream_origin=sites.origin.connection(),
        jetstream_origin_domain="A",
        jetstream_safety_path=str(stage.home / "safety"),
    )
    assert not mirrored or runbooks.run("site_setup").code == 0
    return sites, runbooks


def archive(stage):
    yield one_server(stage)[1], {"archive_account": "APP", "archive_duration": 0.1}


def assess(stage):
    yield one_server(stage)[1], {"assess_sample_interval": 0}


def backup(stage):
    hook = stage.exits.enter_context(receiver(Webhook))
    yield (
        one_server(stage)[1],
        {
            "backup_keep": {"last": 1},
            "jetstream_copies": [{"dest": f"file://{stage.home}/nas", "keep": {"last": 1}}],
            "jetstream_metrics": {"dest": str(stage.home / "nats.prom")},
            "jetstream_notifications": {"webhook": f"{hook.url}/200"},
            "jetstream_hooks": [
                {"name": "mine", "at": at, "command": "true"} for at in ("before_copy", "after_backup")
            ],
        },
    )
    yield one_tenant(stage)[1], {"backup_keep": {"last": 1}}


def cluster_loss(stage):
    _server, runbooks = one_server(stage)
    runbooks.cluster = stage.make_cluster()
    planned = runbooks.run("cluster_loss")
    assert planned.report["outcome"] == "planned", planned.output
    yield runbooks, {"cluster_loss_confirm": planned.report["next"][0].rpartition("=")[2]}
    site, runbooks = one_tenant(stage)
    assert runbooks.run("backup").code == 0
    site.rebuild()
    yield runbooks, {"cluster_loss_confirm": site.servers.name}


def drill(stage):
    server, runbooks = one_server(stage)
    yield runbooks, {"drill_server_binary": str(server.program), "drill_page": str(stage.home / "page.html")}


def evacuate(stage):
    cluster, runbooks = damaged_cluster(stage, 3)
    for user, stream in (("sys", None), ("app", "A")):
        assert kit.run("leader_stepdown", cluster, user, stream=stream, preferred="n2")["leader"] == "n2"
    yield runbooks, {"evacuate_server": "n2", "evacuate_confirm": "n2"}


def node_loss(stage):
    cluster, runbooks = damaged_cluster(stage, 4)
    kit.not_leader(cluster, "n2")
    cluster.hold("n2")
    yield runbooks, {"node_loss_server": "n2", "node_loss_confirm_dead": "n2", "node_loss_disk": "intact"}
    cluster.close()
    cluster, runbooks = damaged_cluster(stage, 4, "2.14.11")
    kit.not_leader(cluster, "n2")
    cluster.hold("n2")
    yield runbooks, {"node_loss_server": "n2", "node_loss_confirm_dead": "n2", "node_loss_disk": "lost"}


def quorum_loss(stage):
    for version in ("2.15.4", "2.14.11"):
        cluster, runbooks = damaged_cluster(stage, 3, version)
        cluster.hold("n2", "n3")
        yield runbooks, {"quorum_loss_dead": ["n2", "n3"], "quorum_loss_confirm_dead": ["n2", "n3"]}
        cluster.close()


def replace_disks(stage):
    yield damaged_cluster(stage, 3)[1], {"replace_disks_servers": ["n2"], "replace_disks_confirm": ["n2"]}


def restore(stage):
    server, runbooks = one_server(stage)
    oracle.ask(server, "STREAM.DELETE.PLAIN")
    renamed = {"restore_stream_name": "COPY", "restore_options": {"config": {"subjects": ["copy"]}}}
    yield runbooks, {"restore_account": "APP", "restore_streams": ["PLAIN"], **renamed}
    yield runbooks, {}


def salvage(stage):
    cluster, runbooks = damaged_cluster(stage, 4, "2.12.15")
    node = cluster.node("n2")
    kit.not_leader(cluster, "n2")
    cluster.hold("n2")
    own = {"salvage_store": str(node.store), "salvage_server_binary": str(node.program)}
    yield runbooks, {"salvage_server": "n2", "salvage_confirm_dead": "n2", **own}


def scale_down(stage):
    yield damaged_cluster(stage, 4)[1], {"scale_down_servers": ["n4"], "scale_down_confirm": ["n4"]}


def site_failback(stage):
    _sites, runbooks = two_sites(stage)
    assert runbooks.run("site_switch", site_switch_confirm="A").code == 0
    yield runbooks, {"site_failback_confirm": "A"}


def site_failover(stage):
    sites, runbooks = two_sites(stage)
    sites.origin.kill()
    yield runbooks, {"site_failover_confirm": "A"}


def site_setup(stage):
    yield two_sites(stage, mirrored=False)[1], {}


def history(stage):
    yield one_server(stage)[1], {}


def site_status(stage):
    yield two_sites(stage)[1], {}


def site_switch(stage):
    yield two_sites(stage)[1], {"site_switch_confirm": "A"}


def site_sync(stage):
    _sites, runbooks = two_sites(stage)
    yield runbooks, {}
    assert runbooks.run("site_switch", site_switch_confirm="A").code == 0
    yield runbooks, {}


def state(stage):
    (stage.home / "APP.yml").write_text("streams: [{name: NEW}]")
    own = {"jetstream_declared": str(stage.home), "state_account": "APP", "state_confirm": ["APP"]}
    yield one_server(stage)[1], own


def verify(stage):
    yield one_server(stage)[1], {}
    _site, runbooks = one_tenant(stage)
    assert runbooks.run("backup").code == 0
    yield runbooks, {}


@pytest.fixture
def stage(make_server, make_cluster, make_supervised, apps, server_version, tmp_path):
    with contextlib.ExitStack() as exits:
        makers = {"make_server": make_server, "make_cluster": make_cluster, "make_supervised": make_supervised}
        yield SimpleNamespace(**makers, apps=apps, version=server_version, home=tmp_path, exits=exits)


@pytest.mark.slow
@pytest.mark.timeout(2400)
@pytest.mark.parametrize("verb", VERBS)
def test_a_broken_module_call_fails_the_run(stage, verb):
    ran, wrong = set(), []
    for index, (runbooks, variables) in enumerate(globals()[verb](stage)):
        calls, found = break_each_call(runbooks, stage.home / f"faults-{index}", verb, variables)
        ran |= {one["task"] for one in calls}
        wrong += found
    assert wrong == [], "\n".join(map(str, wrong))
    assert tasks_with_modules(verb) - ran == set(), "no scene gets to these tasks"
