# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A failed or killed run of the role backup_host leaves the working installation and its alerts."""

import concurrent.futures
import json
from pathlib import Path

import pytest

from integration import rounds
from integration.hosts.kit import Controller, installation
from servers import PASSWORD, Options, Server, wait_for
from servers.host import Host
from servers.receivers import Webhook, receiver

pytestmark = [pytest.mark.slow, pytest.mark.timeout(1800)]


def test_backups_and_alerts_outlast_failed_runs(tmp_path):
    """With a private CA, and a password that only a `systemctl edit` override supplies."""
    with Server(Options(tls="server")) as server, Host("keeper") as host, receiver(Webhook) as hook:
        rounds.create_stream(server, "ORDERS")
        controller, ca = Controller(tmp_path, server, host), "/etc/nats/our ca.pem"
        (tmp_path / "ca.pem").write_text(Path(server.connection()["ca_cert"]).read_text())
        host.write(
            "/etc/systemd/system/natsops-backup.service.d/a.conf", f"[Service]\nEnvironment=NATS_PASSWORD={PASSWORD}"
        )
        system = {"servers": server.urls, "ca_cert": ca, "user": "sys", "password": PASSWORD}
        account = {"name": "APP", "servers": server.urls, "ca_cert": ca, "user": "app"}
        notifications = {"webhook": f"{hook.url}/200"}
        controller.variables |= {
            "jetstream_system": system,
            "jetstream_accounts": [account],
            "jetstream_notifications": notifications,
            "backup_host_files": {ca: "{{ lookup('file', inventory_dir ~ '/ca.pem') }}"},
            "backup_host_assess_schedule": "",
            "backup_host_verify_schedule": "",
        }
        controller.run()
        before = installation(host)

        def fail(variables, code=2):
            (tmp_path / "wrong.json").write_text(json.dumps(variables))
            return controller.run("-e", "@wrong.json", code=code).output.rpartition("\nfatal: ")[2]

        for variables, message in (
            ({"backup_host_files": {ca: "{{ lookup('file', 'ca.pem') }}"}}, "cannot read ca.pem on the controller"),
            ({"jetstream_notifications": notifications | {"webhook_fromat": "chat"}}, "mean webhook_format?"),
            ({"jetstream_accounts": [account | {"password": "mistyped"}]}, "APP: "),
            ({"jetstream_system": system | {"password": "mistyped"}}, "was not installed"),
            ({"backup_host_files": {ca: "no certificate", "/etc/nats/new": "1"}}, "our ca.pem cannot be read"),
            ({"backup_host_requirements": ["--no-index"]}, "No matching distribution"),
        ):
            assert message in fail(variables)
            assert installation(host) == before
        assert len(list(host.path("/var/log/natsops").glob("backup-*.json"))) == 1

        gate = {"name": "gate", "at": "before_backup", "command": "touch /tmp/testing; sleep 600"}
        with concurrent.futures.ThreadPoolExecutor() as pool:
            run = pool.submit(fail, {"jetstream_hooks": [gate]}, 4)
            wait_for(lambda: run.done() or host.path("/tmp/testing").exists(), 600, "the trial")
            host.power_off()
            run.result()
        host.power_on()
        assert installation(host) == before
        host.run("systemctl", "start", "natsops-backup")
        assert not hook.taken

        host.run("rm", "-r", "/opt/natsops/releases", "/opt/natsops/bin/natsops-run")
        assert host.run("systemctl", "start", "natsops-backup", check=False).returncode
        ((_header, alert),) = hook.taken
        assert "Sent from keeper, instance default." in alert["text"]

        controller.run()
        host.run("systemctl", "start", "natsops-backup")
        assert installation(host) == before
