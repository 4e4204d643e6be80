# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Several clusters on one backup host."""

import json

import pytest

from integration import rounds
from integration.hosts.kit import Controller, installation
from releases.add import export
from servers.host import Host
from servers.receivers import Webhook, receiver

pytestmark = [pytest.mark.slow, pytest.mark.timeout(1800)]

RELEASE = "a30007ef"


def refusal(controller, *words, **variables):
    return controller.run(*words, "-e", json.dumps(variables), code=2).output.rpartition("\nTASK [")[2]


def test_a_host_of_1_2_0_is_upgraded_and_gets_a_second_instance(make_server, tmp_path):
    """The second instance has the name of a job, and the same account, stream and metrics file."""
    first, second = make_server(), make_server()
    with Host("keeper") as host, receiver(Webhook) as hook:
        production, staging = Controller(tmp_path / "a", first, host), Controller(tmp_path / "b", second, host)
        for server, controller in ((first, production), (second, staging)):
            rounds.create_stream(server, "ORDERS")
            controller.variables |= {
                "jetstream_notifications": {"webhook": f"{hook.url}/200"},
                "jetstream_metrics": {"dest": "/srv/metrics/nats.prom"},
                "backup_host_files": {"/etc/nats/shared": "1"},
                "backup_host_environment": {"AWS_CONFIG_FILE": "/etc/nats/shared"},
            }
        export(RELEASE, tmp_path / "release")
        production.environment["ANSIBLE_COLLECTIONS_PATH"] = str(tmp_path / "release")
        production.run()
        production.environment.clear()

        before = installation(host)
        for words in (["--check"], ["-e", "backup_host_config_path=/etc/other"]):
            message = refusal(staging, *words, jetstream_repository="/srv/staging")
            assert all(one in message for one in ("backup_host_instance", "backup_host_replace", "/var/backups/nats"))
        staging.variables["backup_host_instance"] = "backup"
        assert "already uses /var/backups/nats" in refusal(staging, jetstream_repository="/var/backups/nats/staging")
        assert "the instance default uses" in refusal(staging, backup_host_files={"/etc/nats/shared": "2"})
        refusal(production, jetstream_accounts=[{"name": "APP", **first.connection("app"), "password": "mistyped"}])
        assert installation(host) == before
        host.run("systemctl", "start", "natsops-backup")

        production.run()
        upgraded = installation(host)
        staging.run()
        assert installation(host) == upgraded != before
        assert not production.changes()

        rounds.publish(first, "ORDERS.a", b"1")
        rounds.publish(second, "ORDERS.a", b"1", b"2")
        host.run("systemctl", "start", "natsops-backup", "natsops-backup-backup")
        for server in (first, second):
            rounds.delete_all(server)
        host.run("/opt/natsops/bin/natsops-run", "ansible-playbook", "natsops.jetstream.restore")
        staging.run("-b", "-e", "ansible_python_interpreter=/opt/natsops-backup/venv/bin/python", playbook="restore")
        assert [rounds.messages(server, "ORDERS") for server in (first, second)] == [1, 2]
        for suffix in ("", "-backup"):
            host.run("systemctl", "is-active", f"natsops{suffix}-backup.timer")
            assert len(list(host.path(f"/var/log/natsops{suffix}").glob("restore-*.json"))) == 1
            assert f'place="/var/backups/nats{suffix}"' in host.path("/srv/metrics/nats.prom").read_text()

        production.run("-e", "backup_host_state=absent")
        assert not host.path("/opt/natsops").exists()
        assert host.path("/etc/nats/shared").exists()
        host.run("systemctl", "is-active", "natsops-backup-backup.timer")
        host.run("systemctl", "start", "natsops-backup-backup")
        second.kill()
        host.run("systemctl", "start", "natsops-backup-backup", check=False)
        assert [(alert["host"], alert["instance"]) for _header, alert in hook.taken] == [("keeper", "backup")]
