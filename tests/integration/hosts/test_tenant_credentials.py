# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The role backup_host with jetstream_credentials_dir, and without jetstream_accounts."""

import json
import shutil
import subprocess
import sys
from pathlib import Path

import pytest

from integration import rounds
from integration.hosts.kit import Controller
from servers import Options, Server
from servers.ansible import playbook_environment
from servers.host import Host
from tools import checkout

pytestmark = [pytest.mark.slow, pytest.mark.timeout(1800)]

TENANTS = "/etc/nats/tenants"


@pytest.fixture(scope="module")
def server():
    with Server(Options(auth="jwt")) as started:
        rounds.create_stream(started, "ORDERS")
        yield started


@pytest.mark.parametrize(
    ("scheme", "fault"),
    [("", None), ("file://", None), ("", "destination"), ("", "listed account"), ("", "all tenants")],
)
def test_the_trial_accepts_only_a_bad_tenant(scheme, fault, server, tmp_path):
    (tmp_path / "bad.creds").write_text("truncated")
    (tmp_path / "copy").touch() if fault == "destination" else (tmp_path / "copy").mkdir()
    (tmp_path / "repository").mkdir()
    if fault != "all tenants":
        shutil.copy(server.connection("app")["credentials"], tmp_path / "app.creds")
    variables = {
        "jetstream_system": server.connection("sys"),
        "jetstream_accounts": [{"name": "LISTED", "servers": server.urls}] if fault == "listed account" else [],
        "jetstream_credentials_dir": str(tmp_path),
        "jetstream_repository": f"{scheme}{tmp_path}/repository",
        "jetstream_copies": [{"dest": f"file://{tmp_path}/copy", "keep": {"last": 3}}],
        "jetstream_reports": f"{tmp_path}/reports",
        "backup_keep": {"last": 3},
    }
    command = [sys.executable, "-m", "ansible", "playbook", checkout.ROOT / "roles/backup_host/files/trial.yml"]
    for words in [[]] if fault else [["--check"], []]:
        done = subprocess.run(
            [*command, "-e", json.dumps(variables), *words],
            env=playbook_environment(tmp_path, NATS_URL=server.url),
            input="",
            capture_output=True,
            text=True,
            check=False,
        )
        assert done.returncode == (2 if fault else 0), done.stdout
        assert "next: ansible-playbook natsops.jetstream.backup " in done.stdout
        # A refused backup suggests its own command only after the correction.
        assert ("next: # Fix the cause" in done.stdout) == (fault == "all tenants")
        assert "bad.creds" in done.stdout.rpartition("fatal: ")[2]


def test_the_jobs_read_the_directory_and_the_role_leaves_it(server, tmp_path):
    system, app, other = (Path(server.connection(user)["credentials"]).read_text() for user in ("sys", "app", "other"))
    with Host("keeper") as host:
        controller = Controller(tmp_path, server, host)
        controller.variables = {
            "natsops_hosts": "all",
            "jetstream_system": {"servers": server.urls, "credentials": "/etc/nats/sys.creds"},
            "jetstream_credentials_dir": TENANTS,
            "backup_host_files": {"/etc/nats/sys.creds": system, f"{TENANTS}/app.creds": app},
            "backup_host_environment": {"NATS_URL": server.url},
            "backup_keep_by_account": {"app": {"last": 3}},
        }
        host.write(f"{TENANTS}/bad.creds", "truncated")
        host.run("chmod", "744", TENANTS)
        assert "natsops cannot read jetstream_credentials_dir" in controller.run(code=2).output
        host.run("chmod", "755", TENANTS)
        for ignored in ([], ["SCRATCH"]):
            controller.variables["jetstream_ignore_accounts"] = ignored
            assert "bad.creds" in controller.run().output.partition("SOME ACCOUNTS ARE NOT BACKED UP")[2]
        assert "SCRATCH" in host.path("/etc/natsops-backup/jobs/inventory.yml").read_text()

        host.run("rm", f"{TENANTS}/bad.creds")
        host.write(f"{TENANTS}/other.creds", other)
        assert "other" in host.run("sh", "-c", "systemctl start natsops-backup && ls /var/backups/nats").stdout.split()
        controller.run("-e", "backup_host_state=absent")
        assert host.run("ls", TENANTS).stdout.split() == ["app.creds", "other.creds"]
