# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Under Mitogen, locally and over SSH, each module runs once and shows its progress."""

from __future__ import annotations

import re
import subprocess
from collections.abc import Callable, Iterator
from pathlib import Path

import pytest

from integration.expect import account, delete_stream, make_stream
from integration.modules import test_progress as progress
from integration.modules.test_progress import release, stocked  # noqa: F401  fixtures  # pylint: disable=unused-import
from integration.versions.controller import Controller, Json, task
from servers import PASSWORD, Server
from servers.sshd import Sshd
from tools import cores, requirements

pytestmark = pytest.mark.timeout(900)


@pytest.fixture
def mitogen(tmp_path: Path) -> Controller:
    python = cores.environment(cores.OLDEST_AND_NEWEST[1], requirements.LOCKS / "mitogen.txt")
    find = [python, "-c", "import ansible_mitogen; print(*ansible_mitogen.__path__)"]
    package = subprocess.run(find, capture_output=True, text=True, check=True).stdout.strip()
    strategy = {"ANSIBLE_STRATEGY": "mitogen_linear", "ANSIBLE_STRATEGY_PLUGINS": f"{package}/plugins/strategy"}
    return Controller(python, tmp_path, {**strategy, **progress.SETTINGS})


@pytest.fixture(params=["local", "ssh"])
def host(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Json]:
    if request.param == "local":
        yield {"ansible_connection": "local"}
        return
    with Sshd(tmp_path) as sshd:
        yield {**sshd.variables, "ansible_host_key_checking": False}


def test_the_result_is_that_of_the_first_run(mitogen: Controller, host: Json) -> None:
    with Server() as server:
        create = task("stream", **server.connection(), name="NEW")
        refused = task("info", servers=server.urls, user="app", password="{{ wrong }}")
        played = mitogen.play([create, create, refused], {**host, "wrong": "wr0ng-5f1c0a9e"}, "-vvvv")
    assert [one["changed"] for one in played.results] == [True, False, False]
    assert played.results[2]["error"] == "authentication_failed"
    assert "AnsiballZ" not in played.output, "Mitogen ran the modules"
    assert "wr0ng-5f1c0a9e" not in played.output


def test_a_restore_reports_what_it_restored(mitogen: Controller, host: Json) -> None:
    with Server() as server:
        make_stream(server, "ONE")
        variables = {
            **host,
            "jetstream_accounts": [{"name": "APP", **server.connection()}],
            "jetstream_repository": str(mitogen.home / "backups"),
            "jetstream_reports": str(mitogen.home / "reports"),
        }
        code, output = mitogen.run("natsops.jetstream.backup", variables, NATS_URL=server.url)
        assert (code, "backup: done." in output) == (0, True), output
        delete_stream(server, "ONE")
        code, output = mitogen.run("natsops.jetstream.restore", variables, NATS_URL=server.url)
        assert (code, bool(re.search(r"restore: done\. Restored\D+1 stream", output))) == (0, True), output
        assert account(server)["ONE"]["state"]["messages"] == 3
    assert PASSWORD not in output
    assert len(list((mitogen.home / "reports").glob("restore-2*.json"))) == 1


def test_progress_is_shown_while_the_module_runs(
    mitogen: Controller,
    host: Json,
    stocked: Server,  # noqa: F811
    release: Callable[[], None],  # noqa: F811
) -> None:
    hosts = {"n1": {**host, "ansible_python_interpreter": str(mitogen.python)}}
    _program, *words = progress.playbook(mitogen.home, stocked, hosts)
    run = progress.Run([str(mitogen.python.with_name("ansible-playbook")), *words], mitogen.home, **mitogen.environment)
    assert progress.WAITING in run.until(lambda output: progress.WAITING in output)
    release()
    assert "changed: [n1]" in run.end()
