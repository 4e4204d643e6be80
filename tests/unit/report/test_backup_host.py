# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the role backup_host derives from a configuration, and when its units notify."""

import base64
import fcntl
import io
import json
import os
import re
import socket
import subprocess
import sys
import tarfile

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.plugin_utils.backup_host import (
    instances,
    needs,
    notified,
    payload,
    stopped,
    switch,
)
from ansible_collections.natsops.jetstream.plugins.plugin_utils.backup_host.pitfalls import pitfalls
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks import notifications

from servers.receivers import Mail, Webhook, mail_options, receiver

JOB = {"repository": "/backups", "reports": "/reports", "identity_file": "", "identity_command": ""}
ENCRYPTED = {"dest": "s3://b/", "recipients": ["age1"]}


@pytest.mark.parametrize(
    ("job", "variables", "optional"),
    [
        ({}, {}, set()),
        ({"repository": "s3://bucket/nats"}, {}, {"obstore", "boto3"}),
        ({"copies": [{"dest": "/mnt/copy", "recipients": ["age1"]}]}, {}, {"obstore", "pyrage"}),
        ({"repository": "nats-object://bucket", "identity_command": "key"}, {}, {"pyrage"}),
        ({}, {"NATS_URL": "wss://n1", "jetstream_metrics": {"dest": "/a.prom"}}, {"aiohttp", "prometheus-client"}),
    ],
)
def test_libraries(job, variables, optional):
    names = {re.match(r"[\w-]+", line)[0] for line in needs.requirements({"backup": JOB | job}, variables)}
    assert names == {"ansible-core", "nats-py", "google-crc32c", *optional}


@pytest.mark.parametrize(
    ("backup", "verify_key", "notice"),
    [
        ({}, "/key", ""),
        ({}, "", "verify_identity_file"),
        ({"copies": [ENCRYPTED | {"metadata_recipients": ["age2"]}]}, "/key", "verify_identity_file"),
        ({"copies": [ENCRYPTED | {"metadata_recipients": ["age2"]}]}, "/other", ""),
        ({"copies": []}, "/key", "jetstream_copies"),
        ({"repository": "/backups"}, "/key", ""),
        ({"emptied": ["APP"]}, "/key", "backup_emptied"),
    ],
)
def test_pitfalls(backup, verify_key, notice):
    job = JOB | {"repository": "s3://b", "identity_file": "/key", "copies": [ENCRYPTED], "emptied": [], "given_up": []}
    found = pitfalls({"backup": job | backup, "verify": job | {"identity_file": verify_key}})
    assert [notice in one for one in found] == ([True] if notice else [])


def test_only_local_directories_are_created():
    job = JOB | {"repository": "s3://bucket", "fetch_path": "/fetched", "copies": [{"dest": "file:///a%20b/"}]}
    found = needs.directories({"backup": job}, "/metrics/nats.prom")
    assert found == {"/metrics": "public", "/reports": "private", "/fetched": "private", "/a b": "private"}


def test_a_secret_in_place_of_a_path_is_not_shown():
    with pytest.raises(InputError, match=r"^accounts\[0\]\.nkey_seed must be an absolute path") as raised:
        needs.with_files({"accounts": [{"nkey_seed": "SUASECRET"}]}, lambda _name, path: path)
    assert "SUASECRET" not in str(raised.value)


def test_the_archive_depends_only_on_the_code(tmp_path):
    for name in ("plugins/a.py", "plugins/__pycache__/a.pyc", ".cache/b.py", "playbooks/backups/backup.json"):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text("1")
    digest, packed = payload.pack(tmp_path)
    with tarfile.open(fileobj=io.BytesIO(packed)) as archive:
        assert [one.name for one in archive if one.isfile()] == ["ansible_collections/natsops/jetstream/plugins/a.py"]
    os.utime(tmp_path / "plugins/a.py", (0, 0))
    assert payload.pack(tmp_path)[0] == digest
    (tmp_path / "plugins/a.py").write_text("2")
    assert payload.pack(tmp_path)[0] != digest


@pytest.mark.parametrize(
    ("runbook", "results", "messages"),
    [
        ("backup", ["success"], 0),
        ("backup", ["timeout", "signal"], 2),
        ("archive", ["signal", "signal"], 1),
        ("archive", ["signal", "success", "signal"], 2),
    ],
)
def test_notifications_after_a_unit(runbook, results, messages, tmp_path, monkeypatch):
    monkeypatch.setenv(notified.VARIABLE, str(tmp_path / "notified"))
    monkeypatch.setattr(stopped, "_RETRY_PAUSE", 0)
    with receiver(Webhook) as hook:
        (tmp_path / "options").write_text(json.dumps({"webhook": f"{hook.url}/200"}))
        for result in results:
            monkeypatch.setenv("SERVICE_RESULT", result)
            stopped.main("natsops-test.service", runbook, str(tmp_path / "options"))
    assert [content["title"] for _header, content in hook.taken] == [f"{runbook}: failed"] * messages


def test_alerts_need_only_the_standard_library(tmp_path):
    (tmp_path / "alerts.pyz").write_bytes(payload.pack_alerts())
    with receiver(Webhook) as hook, receiver(Mail) as mail:
        (tmp_path / "options").write_text(json.dumps({"webhook": f"{hook.url}/200", **mail_options(mail)}))
        command = [sys.executable, "-IS", "alerts.pyz", "natsops-eu-backup.service", "backup", "options"]
        subprocess.run(command, cwd=tmp_path, env={"SERVICE_RESULT": "signal", "NATSOPS_INSTANCE": "eu"}, check=True)
    for text in (hook.taken[0][1]["text"], mail.taken[0].get_content()):
        assert f"Sent from {socket.gethostname()}, instance eu." in text


@pytest.mark.parametrize(
    ("options", "message"),
    [
        ({"webhook_fromat": "s3cret"}, "webhook_fromat is unknown. Did you mean webhook_format"),
        ({"webhook_format": "s3cret"}, "check webhook_format"),
        ({"webhook": "s3cret"}, "must be a URL"),
        ({"mail_password": "s3cret"}, "check mail_user, mail_password"),
        ({"mail_to": "ops@example.net"}, "requires mail_from"),
    ],
)
def test_invalid_notification_options_are_named_without_their_values(options, message):
    with pytest.raises(InputError, match=message) as raised:
        notifications.check({"webhook": "http://127.0.0.1/s3cret", **options})
    assert "s3cret" not in str(raised.value)


def instance(name="default", url="nats://app:s3cret@n1,n2", **variables):
    shared = {f"jetstream_{key}": one for key, one in {"reports": f"/log/{name}", **variables}.items()}
    files = {"inventory.yml": json.dumps({"all": {"vars": shared}}), "environment": f"export NATS_URL='{url}'"}
    encoded = " ".join(f"{file}:{base64.b64encode(text.encode()).decode()}" for file, text in files.items())
    return instances.installed([f"{name} /opt/{name} /etc/{name} {encoded}"])[0]


@pytest.mark.parametrize(
    ("change", "notices"),
    [
        ({"url": "tls://N2:4222,n3", "repository": "file:///var/backups/nats/"}, 0),
        ({"url": "n3"}, 1),
        ({"repository": "s3://b"}, 1),
    ],
)
def test_an_instance_may_change_its_servers_or_its_repository(change, notices):
    assert len(instances.check_successor(instance(**change), instance(), replace=False)) == notices


@pytest.mark.parametrize(
    "change",
    [
        {"url": "n1:4223", "repository": "/other"},
        {"accounts": [{"name": "APP", "domain": "leaf"}], "repository": "/other"},
        {"system": {"servers": ["n3"]}, "copies": [{"dest": "s3://b/staging"}]},
    ],
)
def test_a_change_of_both_needs_consent(change):
    old, new = instance(copies=[{"dest": "s3://b/production"}]), instance(**change)
    with pytest.raises(InputError, match=r"backup_host_instance.*backup_host_replace") as raised:
        instances.check_successor(new, old, replace=False)
    assert "s3cret" not in str(raised.value)
    assert instances.check_successor(new, old, replace=True)


def test_a_damaged_configuration_can_be_replaced():
    (old,) = instances.installed(["default /opt/a /etc/a inventory.yml:Ww== environment:"])
    assert instances.check_successor(instance(), old, replace=False) == []


@pytest.mark.parametrize(
    "shared",
    [
        {"repository": "/var/backups"},
        {"repository": "s3://b/a/eu"},
        {"copies": [{"dest": "s3://b/a/"}]},
        {"reports": "/log/default/"},
    ],
)
def test_instances_share_no_location(shared):
    others = [instance(copies=[{"dest": "s3://b/a"}])]
    own = {"repository": "/var/backups/nats-eu", "copies": [{"dest": "s3://b/a", "store": {"endpoint": "http://eu"}}]}
    instances.check_separate(instance("eu", **own), others)
    with pytest.raises(InputError, match=f"Set jetstream_{next(iter(shared))} "):
        instances.check_separate(instance("eu", **own | shared), others)


def test_the_switch_gives_up_on_a_locked_staging_directory(tmp_path, monkeypatch, capsys):
    lists = {name: [] for name in ("files", "units", "keys", "trials")}
    request = {"paths": {"staging": str(tmp_path)}, "venv": "", "service": "", "patience": "0", **lists}
    monkeypatch.setattr(sys, "stdin", io.StringIO(json.dumps(request)))
    monkeypatch.setattr(switch.signal, "signal", lambda *_args: None)
    other = os.open(tmp_path, os.O_RDONLY)
    fcntl.flock(other, fcntl.LOCK_EX)
    switch.main()
    os.close(other)
    assert str(tmp_path) in json.loads(capsys.readouterr().out)["timeout"]


def test_a_command_of_the_switch_times_out():
    with pytest.raises(switch.TrialError, match="sleep 3600 timed out"):
        switch._run("sleep", "3600", seconds=0.1)
