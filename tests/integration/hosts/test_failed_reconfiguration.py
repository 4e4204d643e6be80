# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The role backup_host installs a configuration before it tests it."""

import pytest

from integration import rounds
from integration.hosts.kit import Controller
from servers.host import Host
from servers.server import ServerError


@pytest.fixture
def host_after_a_failed_run(make_server, tmp_path):
    server = make_server()
    rounds.create_stream(server, "ORDERS")
    with Host("keeper") as host:
        controller = Controller(tmp_path, server, host)
        controller.run()
        controller.variables["jetstream_accounts"][0]["password"] = "mistyped"
        controller.run(code=2)
        yield host


@pytest.mark.slow
@pytest.mark.timeout(1800)
@pytest.mark.xfail(
    strict=True, raises=ServerError, reason="A failed `backup_host` run can replace a working configuration."
)
def test_backups_go_on_after_a_run_with_a_wrong_password(host_after_a_failed_run):
    assert host_after_a_failed_run.run("systemctl", "start", "natsops-backup").returncode == 0
