# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The command that a runbook prints for an unreachable backup host recovers the streams from the controller."""

import json
import shutil
import subprocess

import pytest

from integration.runbook import Runbooks
from servers import oracle
from servers.binaries import age
from servers.object_store import ObjectStore
from servers.samples import make_streams
from servers.sshd import Sshd
from unit.mentions import Mentions

pytestmark = pytest.mark.slow


@pytest.fixture
def s3():
    with ObjectStore() as store:
        yield store


def vaulted(runbooks, name, file):
    command = [runbooks.python, "-m", "ansible", "vault", "encrypt_string", "--stdin-name", name]
    text = subprocess.check_output(command, input=file.read_bytes(), cwd=runbooks.home, stderr=subprocess.DEVNULL)
    (runbooks.home / "group_vars/all" / f"{name}.yml").write_bytes(text)
    return f"{{{{ {name} }}}}"


@pytest.mark.timeout(600)
@pytest.mark.parametrize("as_in_the_tutorial", [True, False], ids=["diskless", "off-site copy"])
def test_the_printed_command_recovers_the_cluster(as_in_the_tutorial, make_server, s3, tmp_path):
    server = make_server(auth="jwt")
    make_streams(server, ["PLAIN"])
    wanted = oracle.dump(server, "PLAIN")
    runbooks, disk = Runbooks(server, tmp_path), tmp_path / "disk"
    runbooks.secrets += ["NKEY SEED", "AGE-SECRET-KEY", s3.options["secret_key"]]
    for directory in (disk, tmp_path / "group_vars/all"):
        directory.mkdir(parents=True)
    (tmp_path / "password").write_text("of the vault")
    (tmp_path / "ansible.cfg").write_text("[defaults]\nvault_password_file = password\npipelining = true\n")
    key = disk / "key.txt" if as_in_the_tutorial else tmp_path / "recovery-key.txt"
    subprocess.run([age("age-keygen"), "-o", key], check=True)
    recipient = subprocess.check_output([age("age-keygen"), "-y", key], text=True).strip()
    system, app = (
        {"servers": server.urls, "credentials": shutil.copy(server.connection(user)["credentials"], str(disk))}
        for user in ("sys", "app")
    )
    store = {**s3.options, "ca_cert": shutil.copy(s3.options["ca_cert"], str(disk))}
    variables = {
        "natsops_hosts": "keeper",
        "jetstream_system": system,
        "jetstream_accounts": [{"name": "APP", **app}],
        "jetstream_repository": str(disk / "backups"),
        "jetstream_reports": str(runbooks.reports),
        "jetstream_fetch_path": str(disk / "fetched"),
        "jetstream_copies": [{"dest": "s3://backups/site-a", "recipients": [recipient], "store": store}],
        "backup_host_files": {str(one): vaulted(runbooks, f"vault_{one.stem}", one) for one in disk.iterdir()},
    }
    if as_in_the_tutorial:
        variables |= {"jetstream_repository": "s3://backups/site-a", "jetstream_identity_file": str(key)}
    runbooks.environment["ANSIBLE_SSH_ARGS"] = "-o ControlMaster=no"
    start = f"ansible-playbook -i inventory.yml {'' if as_in_the_tutorial else '--limit keeper '}natsops.jetstream."
    with Sshd(tmp_path) as sshd:
        keeper = {**sshd.variables, "ansible_python_interpreter": runbooks.python}
        inventory = {"all": {"hosts": {"keeper": keeper}, "vars": variables}}
        (tmp_path / "inventory.yml").write_text(json.dumps(inventory))
        backed_up = runbooks.paste(f"{start}backup")
        assert backed_up.code == 0, backed_up.output
    # Not even root can create the host's directories below a file.
    shutil.rmtree(disk)
    disk.touch()
    oracle.ask(server, "STREAM.DELETE.PLAIN")

    def advice(verb):
        ran = runbooks.paste(start + verb)
        print(ran.output)
        assert ran.code == 4
        return [line.removeprefix("next: ") for line in ran.output.splitlines() if line.startswith("next: ")]

    assert runbooks.paste(advice("assess")[-1]).output == Mentions("PLAIN", "natsops_hosts=localhost")
    assert runbooks.paste(advice("restore --check")[-1]).code == 0
    assert oracle.stream_names(server) == []
    recovered = runbooks.follow(advice("cluster_loss")[-1])
    assert (recovered.code, recovered.report["outcome"]) == (0, "done"), recovered.output
    assert oracle.dump(server, "PLAIN") == wanted
    left = [one for one in (tmp_path / "ansible").rglob("*") if one.is_file() and b"NKEY SEED" in one.read_bytes()]
    assert left == []

    oracle.ask(server, "STREAM.DELETE.PLAIN")
    del variables["jetstream_accounts"]
    variables["jetstream_credentials_dir"] = str(disk / "tenants")
    (tmp_path / "inventory.yml").write_text(json.dumps(inventory))
    *comments, command = advice("cluster_loss")
    assert Mentions("jetstream_credentials_dir", f"{disk}/tenants", f"{tmp_path}/tenants") in comments
    (tmp_path / "tenants").mkdir()
    shutil.copy(server.connection("app")["credentials"], tmp_path / "tenants")
    recovered = runbooks.follow(command)
    assert recovered.code == 0, recovered.output
    assert oracle.dump(server, "PLAIN") == wanted
