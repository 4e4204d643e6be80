# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""People hear of a failed backup, whatever else has failed with it."""

import json
import re
import shutil

import pytest

from integration.runbook import Runbooks
from servers import process
from servers.receivers import Webhook, receiver
from servers.samples import make_streams
from servers.sshd import Sshd
from tools import checkout


@pytest.fixture
def hook():
    with receiver(Webhook) as server:
        yield server


@pytest.fixture
def runbooks(make_server, hook, tmp_path):
    server = make_server()
    make_streams(server, ["PLAIN"])
    accounts = [{"name": "APP", **server.connection("app")}]
    return Runbooks(
        server, tmp_path, jetstream_accounts=accounts, jetstream_notifications={"webhook": f"{hook.url}/200"}
    )


def alert(hook):
    """The message of the only report that was sent."""
    ((_header, content),) = hook.taken
    assert content["report"]["verb"] == "backup"
    assert content["report"]["outcome"] in ("failed", "refused")
    return content["report"]["sentence"]


def on_host(runbooks, variables):
    inventory = runbooks.home / "hosts.yml"
    inventory.write_text(json.dumps({"all": {"hosts": {"keeper": variables}}}))
    return "-i", str(inventory), "-e", "natsops_hosts=keeper"


def test_a_rejected_argument_without_a_place_for_the_report(runbooks, hook):
    (runbooks.home / "file").touch()
    account = {"name": "APP", **runbooks.cluster.connection("app"), "validate_certs": "perhaps"}
    ran = runbooks.run("backup", jetstream_accounts=[account], jetstream_reports=str(runbooks.home / "file/reports"))
    assert ran.code == 2, ran.output
    assert "validate_certs" in alert(hook)
    assert f"written to {runbooks.home}/file/reports" in alert(hook)


def test_an_undefined_variable(runbooks, hook):
    ran = runbooks.run("backup", backup_streams=["{{ no_such_variable }}"])
    assert ran.code == 2, ran.output
    assert "no_such_variable" in alert(hook)


def test_a_host_without_its_python(runbooks, hook):
    ran = runbooks.run("backup", ansible_python_interpreter=str(runbooks.home / "no-python"))
    assert ran.code == 2, ran.output
    assert "no-python" in alert(hook)


def test_an_unreachable_host(runbooks, hook, tmp_path):
    variables = {**Sshd(tmp_path).variables, "ansible_port": process.free_ports(1)[0]}
    ran = runbooks.run("backup", *on_host(runbooks, variables))
    assert (ran.code, ran.recap["unreachable"]) == (4, 1), ran.output
    assert re.search(r"\bkeeper\b.*unreachable", alert(hook))


def test_a_host_that_goes_away_after_the_plan(runbooks, hook, tmp_path):
    with Sshd(tmp_path) as sshd:
        runbooks.environment["ANSIBLE_SSH_ARGS"] = "-o ControlMaster=no"
        hooks = [{"name": "lock out", "at": "before_copy", "command": f"rm {tmp_path}/user.pub"}]
        copies = [{"dest": f"file://{tmp_path}/nas"}]
        ran = runbooks.run("backup", *on_host(runbooks, sshd.variables), jetstream_hooks=hooks, jetstream_copies=copies)
    assert (ran.code, ran.recap["unreachable"]) == (4, 1), ran.output
    assert re.search(r"\bkeeper\b.*unreachable", alert(hook))


def test_notifications_that_can_never_be_sent_fail_the_run(runbooks, hook):
    ran = runbooks.run("backup", jetstream_notifications={"webhook": f"{hook.url}/200", "webhook_format": "xml"})
    assert (ran.code, ran.report["outcome"]) == (2, "failed"), ran.output
    assert "webhook_format" in ran.report["sentence"]
    assert (runbooks.repository / "APP/latest/PLAIN").is_dir()


@pytest.mark.parametrize("example", ["three-nodes", "operator-mode"])
def test_the_nightly_example_backs_up_although_assess_fails(example, runbooks):
    shutil.copy(checkout.ROOT / "examples" / example / "nightly.yml", runbooks.home)
    (runbooks.home / "vars.json").write_text(json.dumps({**runbooks.variables(), "assess_fail_on": "nonsense"}))
    ran = runbooks.paste("ansible-playbook nightly.yml -e @vars.json")
    assert (ran.code, ran.report["verb"]) == (2, "assess"), ran.output
    assert (runbooks.repository / "APP/latest/PLAIN").is_dir()
