# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The playbook backup_host, over SSH with sudo, on hosts with and without a running systemd."""

import functools
import hashlib
import http.server
import json
import re
import shlex
import shutil
import subprocess
import sys
import tarfile
import threading
from pathlib import Path

import pyrage
import pytest
import yaml
from ansible.parsing.vault import VaultLib, VaultSecret

from integration import rounds
from integration.archive.kit import archived, wait_archived
from integration.hosts.kit import Controller
from releases import backup_host
from servers import PASSWORD, Options, Server, nats_server, wait_for
from servers.ansible import playbook_environment
from servers.host import Host
from servers.receivers import Webhook, receiver
from tools import checkout, cores

pytestmark = pytest.mark.timeout(1800)

UNITS, REPOSITORY, RUN = "/etc/systemd/system", "/var/backups/nats", "/opt/natsops/bin/natsops-run"
VENV_PYTHON = "/opt/natsops/venv/bin/python"
TOKEN = "t0ken{{ 7 * 7 }}{# %n $HOME '\"\\"


def vaulted(text):
    return "!vault " + json.dumps(VaultLib().encrypt(text, VaultSecret(b"open")).decode())


def fill(server):
    rounds.create_stream(server, "ORDERS")
    rounds.publish(server, "ORDERS.a", b"1", b"2")
    return server


def units(host):
    return sorted(path.name for path in host.path(UNITS).glob("natsops-*"))


def show(host, unit, name):
    return host.run("systemctl", "show", "--value", "-p", name, unit).stdout.strip()


def outcomes(host, runbook):
    return [json.loads(one.read_text())["outcome"] for one in host.path("/var/log/natsops").glob(f"{runbook}-*.json")]


def assert_untouched(host):
    assert host.run("id", "natsops", check=False).returncode
    assert not host.run("find", "/opt", "/etc", "/var/lib", "-maxdepth", "3", "-name", "natsops*").stdout


@pytest.fixture
def server(make_server):
    return fill(make_server())


@pytest.fixture
def host():
    with Host("keeper") as started:
        started.write("/etc/sudoers", started.path("/etc/sudoers").read_text() + "Defaults umask=0077\n", 0o440)
        yield started


@pytest.fixture
def hook():
    with receiver(Webhook) as started:
        yield started


@pytest.fixture
def download(tmp_path):
    """The variables for a release archive on loopback."""
    file = tmp_path / "nats-server-linux.tar.gz"
    with tarfile.open(file, "w:gz", compresslevel=1) as archive:
        archive.add(nats_server().resolve(), "nats-server-linux/nats-server")
    handler = functools.partial(http.server.SimpleHTTPRequestHandler, directory=tmp_path)
    with http.server.HTTPServer(("127.0.0.1", 0), handler) as web:
        threading.Thread(target=web.serve_forever, daemon=True).start()
        yield {
            "backup_host_server_url": f"http://user:t0ken@127.0.0.1:{web.server_port}/{file.name}?key=t0ken",
            "backup_host_server_checksum": f"sha256:{hashlib.sha256(file.read_bytes()).hexdigest()}",
        }
        web.shutdown()


def test_from_a_bare_host_to_its_removal(host, download, tmp_path):
    """With credentials files, an encrypted object store, and the metrics directory of Debian."""
    with Server(Options(auth="jwt")) as server:
        controller, key = Controller(tmp_path, fill(server), host), pyrage.x25519.Identity.generate()
        system, app = (Path(server.connection(user)["credentials"]).read_text() for user in ("sys", "app"))
        host.write("/etc/nats/sys.creds", system, 0o600)
        host.write("/etc/nats/backup.key", str(key), 0o600)
        host.write("/srv/metrics/apt.prom", "")
        host.run("chmod", "755", "/srv/metrics")
        controller.hosts["keeper"]["ansible_python_interpreter"] = VENV_PYTHON
        controller.secrets = f"vault_app: {vaulted(app)}\n"
        controller.variables |= download | {
            "jetstream_system": {"servers": server.urls, "credentials": "/etc/nats/sys.creds"},
            "jetstream_accounts": [{"name": "APP", "servers": server.urls, "credentials": "/etc/app/app.creds"}],
            "backup_host_files": {"/etc/app/app.creds": "{{ vault_app }}"},
            "jetstream_repository": "file:///srv/store/nats",
            "jetstream_copies": [{"dest": "file:///srv/store/nats", "recipients": [str(key.to_public())]}],
            "jetstream_identity_file": "/etc/nats/backup.key",
            "jetstream_metrics": {"dest": "/srv/metrics/nats.prom"},
        }
        assert controller.changes("--check")
        assert_untouched(host)
        assert "did not match" in controller.run("-e", f"backup_host_server_checksum=sha256:{'0' * 64}", code=2).output
        assert not units(host)
        assert not host.path("/etc/natsops-backup/jobs/inventory.yml").exists()

        controller.run()
        assert (controller.changes(), controller.changes("--check")) == (0, 0)
        assert not host.run("systemd-analyze", "verify", *units(host)).stderr
        assert outcomes(host, "backup") == ["done"]
        assert "natsops_backup_last_success" in host.run("cat", "/srv/metrics/nats.prom", user="nobody").stdout
        secret = host.run("grep", "-rlE", "NKEY SEED|AGE-SECRET", "/etc/app", "/etc/natsops-backup").stdout.split()
        assert host.run("stat", "-c%U:%a", *secret).stdout.split() == ["natsops:600"] * 3

        rounds.publish(server, "ORDERS.a", b"3")
        manual = controller.run("--become", playbook="backup")
        assert "has no variable" not in manual.output
        assert not host.run("find", "/srv/store/nats", "/var/log/natsops", "-user", "root").stdout
        expired = ["assess-20200101T000000Z.json", "assess-20200101T000000Z.md"]
        kept = ["assess-notes.md", "node_loss-20200101T000000Z.md"]
        host.run("env", "-C", "/var/log/natsops", "touch", "-d", "32 days ago", *expired, *kept)
        for runbook in ("verify", "drill", "assess", "backup"):
            assert show(host, f"natsops-{runbook}.timer", "SubState") in ("waiting", "running")
            host.run("systemctl", "start", f"natsops-{runbook}.service")
            assert outcomes(host, runbook)
        assert [name for name in expired + kept if host.path(f"/var/log/natsops/{name}").exists()] == kept
        assert "Invoked with" not in host.run("journalctl", "-u", "natsops-backup").stdout
        assert "restore: nothing to do" in host.run(RUN, "ansible-playbook", "natsops.jetstream.restore").stdout

    controller.secrets, controller.variables["backup_host_state"] = "", "absent"
    backups = host.run("find", "/srv/store").stdout
    assert controller.changes("--check")
    assert controller.changes()
    assert not controller.changes()
    assert not host.run("find", UNITS, "/opt", "-maxdepth", "2", "-name", "natsops*").stdout
    assert not host.run("systemctl", "list-units", "--all", "--no-legend", "natsops*").stdout
    assert host.run("find", "/srv/store").stdout == backups
    left = host.run("find", "/etc/app", "/etc/nats", "/etc/natsops-backup", "-type", "f").stdout.split()
    assert sorted(host.path(one).read_text() for one in left) == sorted([system, str(key), str(key)])


@pytest.mark.parametrize("release", backup_host.RELEASES)
def test_the_installation_of_a_release_is_upgraded_and_removed(release, host, server, tmp_path):
    backup_host.install(release, host)
    (old_code,) = host.path("/opt/natsops/releases").glob("[!.]*")
    (old_set,) = host.path(f"{REPOSITORY}/APP").glob("2*Z")
    assert "natsops-archive@APP.service" in units(host)
    controller = Controller(tmp_path, server, host)
    controller.run()
    assert not old_code.exists()
    host.run(RUN, "python", "-c", "import cramjam, numba, re2")
    assert "natsops-archive@APP.service" not in units(host)
    assert outcomes(host, "backup") == ["done", "done"]
    rounds.delete_all(server)
    host.run(RUN, "ansible-playbook", "natsops.jetstream.restore", "-e", f"restore_set={old_set.name}")
    assert rounds.messages(server, "ORDERS") == len(backup_host.PAYLOADS)

    controller.run("-e", "backup_host_state=absent")
    assert old_set.is_dir()
    if release != "1.2.0":
        upgrade_and_remove_the_named_instance(host, server, tmp_path / "named")
    assert not host.run("find", "/etc", "/opt", "-name", "natsops*").stdout


def upgrade_and_remove_the_named_instance(host, server, home):
    name = f"natsops-{backup_host.INSTANCE}"
    (old_code,) = host.path(f"/opt/{name}/releases").glob("[!.]*")
    (old_set,) = host.path(f"{REPOSITORY}-{backup_host.INSTANCE}/APP").glob("2*Z")
    assert f"{name}-archive@APP.service" in units(host)
    rounds.publish(server, "ORDERS.a", b"3", b"4")
    controller = Controller(home, server, host)
    controller.variables["backup_host_instance"] = backup_host.INSTANCE
    controller.run()
    assert not old_code.exists()
    assert f"{name}-archive@APP.service" not in units(host)
    host.run("systemctl", "is-active", f"{name}-backup.timer")
    assert len(list(old_set.parent.glob("2*Z"))) == 2
    rounds.delete_all(server)
    restore = ("ansible-playbook", "natsops.jetstream.restore", "-e", f"restore_set={old_set.name}")
    host.run(f"/opt/{name}/bin/natsops-run", *restore)
    assert rounds.messages(server, "ORDERS") == len(backup_host.INSTANCE_PAYLOADS)
    controller.run("-e", "backup_host_state=absent")
    assert old_set.is_dir()


def test_each_failure_notifies_once(host, server, hook, tmp_path):
    controller = Controller(tmp_path, server, host)
    controller.variables |= {
        "jetstream_notifications": {"webhook": f"{hook.url}/200"},
        "jetstream_hooks": [{"name": "gate", "at": "before_backup", "command": "sh /srv/gate"}],
    }

    def notification():
        ((_header, content),) = hook.taken
        hook.taken.clear()
        return content["report"]["sentence"]

    host.write("/srv/gate", "echo frozen; exit 1")
    for _run in range(2):
        assert "code 1: frozen" in controller.run(code=2).output.rpartition("the first backup failed")[2]
        assert "frozen" in notification()
    host.write("/srv/gate", "")
    assert "drill is not scheduled" in controller.run().output.rpartition("TASK [")[2]
    assert not hook.taken

    host.write("/srv/gate", "sleep 60")
    for setting, result in (
        ("TimeoutStartSec=3", "timeout"),
        ("ExecStart=\nExecStart=/missing", "status 203"),
        ("ExecStartPre=/bin/sh -c 'echo [ >/etc/natsops-backup/jobs/inventory.yml'\nProtectSystem=no", "exit-code"),
    ):
        host.write(f"{UNITS}/natsops-backup.service.d/test.conf", f"[Service]\n{setting}\n")
        host.run("systemctl", "daemon-reload")
        assert host.run("systemctl", "start", "natsops-backup", check=False).returncode
        assert result in notification()


def test_the_continuous_backup_through_a_stop_a_kill_and_an_upgrade(host, server, hook, tmp_path):
    controller, unit = Controller(tmp_path, server, host), "natsops-archive@APP.service"
    collection = tmp_path / "collections/ansible_collections/natsops/jetstream"
    for part in ("meta", "playbooks", "plugins", "roles"):
        shutil.copytree(checkout.ROOT / part, collection / part)
    (collection / "plugins/plugin_utils/obsolete.py").touch()
    controller.environment["ANSIBLE_COLLECTIONS_PATH"] = str(tmp_path / "collections")
    controller.variables |= {
        "jetstream_notifications": {"webhook": f"{hook.url}/200"},
        "backup_host_continuous": ["APP"],
        "archive_interval": 3000,
    }
    account = host.path(REPOSITORY) / "APP"
    controller.run()
    host.run("systemctl", "stop", unit)
    rounds.publish(server, "ORDERS.a", b"3")
    host.run("systemctl", "start", unit)
    wait_archived(account, "ORDERS", 3)
    rounds.publish(server, "ORDERS.a", b"4")
    host.run("systemctl", "stop", unit)
    assert (archived(account, "ORDERS"), show(host, unit, "Result"), hook.taken) == (4, "success", [])

    host.run("systemctl", "start", unit)
    for restarts in "12":
        host.run("systemctl", "kill", "--kill-who=main", "--signal=KILL", unit)
        wait_for(lambda wanted=restarts: show(host, unit, "NRestarts") == wanted, 120, "a restart")
    assert ["KILL" in content["text"] for _header, content in hook.taken] == [True]

    before = show(host, unit, "InvocationID")
    host.run("systemd-run", "--unit=job", RUN, "sleep", "1000")
    (collection / "plugins/plugin_utils/obsolete.py").unlink()
    controller.run()
    assert show(host, unit, "InvocationID") not in ("", before)
    assert host.run("find", "/opt/natsops/releases", "-name", "obsolete.py").stdout, "the job still uses it"

    host.run("systemctl", "stop", "job")
    controller.variables |= {"backup_host_continuous": [], "backup_host_verify_schedule": ""}
    controller.run()
    assert units(host) == ["natsops-backup.service", "natsops-backup.timer"]
    assert show(host, unit, "ActiveState") == "inactive"
    assert not host.run("find", "/opt/natsops/releases", "/etc", "-name", "obsolete.py", "-o", "-name", "*@APP*").stdout


@pytest.mark.parametrize("core", cores.OLDEST_AND_NEWEST)
def test_without_a_running_systemd(core, server, hook, tmp_path):
    """With awkward secrets, a login in the environment, a hook's task file, and sets that root owns."""
    with Host("image", systemd=False) as host:
        controller = Controller(tmp_path, server, host)
        controller.python = str(cores.environment(core))
        controller.secrets = f"unsafe: !unsafe {json.dumps(TOKEN)}\nvault_password: {vaulted(PASSWORD)}\n"
        write = {"ansible.builtin.copy": {"content": "{{ unsafe }}", "dest": "/tmp/hook", "mode": "0600"}}
        (tmp_path / "hook.yml").write_text(yaml.safe_dump([write]))
        login = {"NATS_URL": server.url, "NATS_USER": "app", "NATS_PASSWORD": "{{ vault_password }}"}
        controller.variables = {
            "natsops_hosts": "image",
            "backup_host_environment": {**login, "ODD": "{{ unsafe }}"},
            "backup_host_continuous": ["$G"],
            "jetstream_notifications": {
                "webhook": f"{hook.url}/200",
                "webhook_token": "{{ unsafe }}",
                "outcomes": ["done"],
            },
            "jetstream_hooks": [
                {"name": "tasks", "at": "after_backup", "tasks": "hook.yml"},
                {"name": "other", "at": "before_restore", "command": "echo needless"},
            ],
            "jetstream_site": {"password": "needless"},
            "jetstream_server_binary": str(nats_server().resolve()),
        }
        assert controller.changes("--check")
        assert "NO TIMER IS RUNNING" in controller.run().output
        assert not controller.changes()
        assert host.path("/tmp/hook").read_text() == host.run(RUN, "printenv", "ODD").stdout[:-1] == TOKEN
        assert [header for header, _content in hook.taken] == [f"Bearer {TOKEN}"]
        assert not host.run("grep", "-r", "needless", "/etc/natsops-backup", check=False).stdout
        assert len(list(host.path(UNITS).glob("*.wants/natsops-*"))) == 4
        assert not host.run("systemd-analyze", "verify", *units(host)).stderr

        host.run("chown", "-R", "root:", REPOSITORY, "/var/log/natsops")
        controller.run()
        assert not host.run("find", REPOSITORY, "/var/log/natsops", "-user", "root").stdout
        command = host.path(f"{UNITS}/natsops-drill.service").read_text().partition("ExecStart=")[2].splitlines()[0]
        assert "drill: done" in host.run("env", "-i", *shlex.split(command), user="natsops").stdout
        controller.run("-e", "backup_host_state=absent")
        assert not host.run("find", UNITS, "-name", "natsops-*").stdout


def test_the_timers_of_shards_name_the_same_run(host, server, tmp_path):
    with Host("second") as second:
        controller = Controller(tmp_path, server, host, second)
        rounds.create_stream(server, "EVENTS")
        controller.variables |= {
            "backup_shard_hosts": ["keeper", "second"],
            "jetstream_copies": [{"dest": "/srv/copy"}],
        }
        controller.run()
        parts = [one.path(f"/srv/copy/APP/parts/{one.name}.json").read_text() for one in (host, second)]
        assert len({json.loads(part)["run"] for part in parts}) == 1


def test_refusals(host, server, tmp_path):
    controller = Controller(tmp_path, server, host)
    host.write("/srv/own/venv/file", "")
    for variables, pattern in (
        ({"backup_host_drill_schedule": "0 4 * * 0"}, "calendar expression"),
        ({"backup_host_backup_schedule": "2020-01-01"}, "in the future"),
        ({"backup_host_continuous": ["AP"]}, "backup_host_continuous"),
        ({"backup_host_stat": "absent"}, r"backup_host_stat\b.*backup_host_state\?"),
        ({"backup_host_server_url": "http://127.0.0.1/nats-server"}, "requires backup_host_server_checksum"),
        ({"backup_host_path": "/srv/own"}, "did not create /srv/own/venv"),
        ({"backup_host_python": "/bin/false"}, "Python 3.10"),
        ({"backup_kep": {"last": 1}}, r"backup_kep\b.*backup_keep\?"),
        ({"backup_keep": {"dayly": 7}}, "backup_keep .*dayly.*daily"),
        ({"backup_keep_by_account": {"AP": {"last": 1}}}, r"backup_keep_by_account.*\bAP\b.*: APP"),
        ({"backup_shard_hosts": ["other"]}, r"keeper.*backup_shard_hosts \(other\)"),
        ({"backup_host_files": {"/etc/app.creds": None}}, "no content for /etc/app.creds"),
        ({"backup_host_user": None}, "backup_host_user .*user name"),
        ({"jetstream_accounts": []}, "backup_host_environment"),
        ({"jetstream_system": {"password": "{{ vault_gone }}"}}, "'vault_gone' is undefined"),
        ({"jetstream_system": {"password": TOKEN}}, "!unsafe"),
        ({"jetstream_system": {"credentials": "/etc/gone.creds"}}, "jetstream_system.credentials .*/etc/gone.creds"),
        ({"jetstream_repository": "backups"}, "absolute path"),
        ({"jetstream_repository": "/opt/natsops/releases/backups"}, "/opt/natsops/releases/backups .*replaces"),
    ):
        (tmp_path / "wrong.json").write_text(json.dumps(variables))
        assert re.search(pattern, controller.run("-e", "@wrong.json", code=2).output.rpartition("TASK [")[2])
    assert not controller.changes("-e", "backup_host_state=absent backup_host_path=/srv/own")
    assert_untouched(host)

    assert "cannot write to /srv/own" in controller.run("-e", "jetstream_repository=/srv/own", code=2).output
    assert not host.run("find", "/srv/own", "-user", "natsops").stdout
    assert "cannot run /srv/gone" in controller.run("-e", "jetstream_server_binary=/srv/gone", code=2).output


def test_the_operator_mode_example_writes_its_credentials_on_the_backup_host(host, tmp_path):
    example = shutil.copytree(checkout.ROOT / "examples/operator-mode", tmp_path / "example")
    settings, directory = example / "group_vars/all/nats.yml", tmp_path / "nats"
    settings.write_text(settings.read_text().replace("/etc/nats", str(directory)) + "natsops_hosts: keeper\n")
    (example / "keeper.json").write_text(json.dumps({"all": {"hosts": {"keeper": host.variables}}}))
    command = [sys.executable, "-m", "ansible", "playbook", "-iinventory.yml", "-ikeeper.json", "-b", "credentials.yml"]
    subprocess.run(command, cwd=example, env=playbook_environment(tmp_path), input=b"", check=True)
    assert host.run("stat", "-c%a", f"{directory}/app.creds").stdout == "600\n"
    assert not directory.exists()
