# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The installed collection in the hands of a user who is not root, on the newest ansible-core."""

import json
import os
import re
import shlex
import shutil
import subprocess
from pathlib import Path

import pytest

from integration import rounds
from integration.runbooks import test_outages as outages
from integration.users import denied
from servers import PASSWORD, bulk, oracle
from servers.samples import make_streams
from servers.sshd import Sshd
from servers.tenants import Deployment
from servers.user import ACCOUNT, ROOT, ordinary_user

pytestmark = pytest.mark.timeout(900)


@pytest.fixture(scope="module")
def user():
    with ordinary_user() as made:
        yield made


@pytest.fixture
def work(user, tmp_path):
    """The directory in which the user runs the commands."""
    return user.directory(user.home / tmp_path.name)


@pytest.fixture
def stocked(make_server):
    server = make_server()
    make_streams(server, ["PLAIN"])
    return server


def login(server):
    return {"NATS_URL": server.url, "NATS_USER": "app", "NATS_PASSWORD": PASSWORD}


def play(user, work, verb, *variables, **environment):
    words = [word for one in variables for word in ("-e", one)]
    done = user.run("playbook", f"natsops.jetstream.{verb}", *words, cwd=work, **environment)
    assert done.returncode == 0, done.stdout
    return done.stdout


def test_backups_with_relative_paths_outlive_an_upgrade(user, work, make_server):
    server = make_server(auth="jwt")
    make_streams(server, ["PLAIN"])
    before = oracle.picture(server)
    (work / "app.creds").write_text(Path(server.connection("app")["credentials"]).read_text())
    accounts = json.dumps(
        {"jetstream_accounts": [{"name": "APP", "servers": [server.url], "credentials": "app.creds"}]}
    )
    hook = json.dumps({"jetstream_hooks": [{"name": "mine", "at": "after_backup", "command": "touch hooked"}]})

    output = play(user, work, "backup", "backup_path=./nats-backup", accounts, hook)
    assert f"report: {work}/nats-backup/.reports/backup-" in output
    assert (work / "nats-backup/APP/latest/PLAIN/backup.json").stat().st_uid == ACCOUNT.pw_uid != 0
    assert (work / "hooked").exists()
    assert "DEPRECATION" not in output

    user.install()
    oracle.ask(server, "STREAM.DELETE.PLAIN")
    output = play(user, work, "restore", "restore_path=nats-backup", "restore_account=APP", accounts)
    assert re.search(r"restore: done\. .*\b1 stream\b", output), output
    assert oracle.compare(before, oracle.picture(server)) == []


def test_a_path_in_the_environment_is_relative_too(user, work, make_server):
    server = make_server(auth="jwt")
    make_streams(server, ["PLAIN"])
    (work / "app.creds").write_text(Path(server.connection("app")["credentials"]).read_text())
    play(user, work, "account_backup", "natsops_path=flat", NATS_URL=server.url, NATS_CREDS="app.creds")
    assert (work / "flat/PLAIN/backup.json").exists()


def test_the_users_own_playbook_keeps_the_convention_of_ansible(user, work, stocked):
    plays = user.directory(work / "plays")
    role = {"hosts": "localhost", "gather_facts": False, "roles": ["natsops.jetstream.backup"]}
    imported = {"import_playbook": "natsops.jetstream.backup", "vars": {"backup_path": "imported"}}
    (plays / "own.yml").write_text(json.dumps([{**role, "vars": {"backup_path": "own"}}, imported]))
    done = user.run("playbook", "plays/own.yml", cwd=work, **login(stocked))
    assert done.returncode == 0, done.stdout
    found = {str(path.parents[1].relative_to(work)) for path in work.rglob("latest")}
    assert found == {"plays/own", "imported"}


def test_backups_inside_the_collection_are_found_and_can_be_moved(user, work, stocked):
    old, before = user.collection / "playbooks" / "left", oracle.picture(stocked)
    play(user, work, "backup", f"backup_path={old}", **login(stocked))
    (first,) = [path.name for path in (old / "APP").glob("2*Z")]
    oracle.ask(stocked, "STREAM.DELETE.PLAIN")
    output = play(user, work, "restore", "restore_path=left", **login(stocked))
    assert re.search(rf"installed collection.* {re.escape(str(old))}\b", output), output
    assert oracle.compare(before, oracle.picture(stocked)) == []

    # A new backup never goes there. The old set is still found by its name.
    make_streams(stocked, ["EMPTY"])
    output = play(user, work, "backup", "backup_path=left", **login(stocked))
    assert [path.name for path in (old / "APP").glob("2*Z")] == [first]
    assert (work / "left/APP/latest/EMPTY").is_dir()
    assert "restore: nothing to do." in play(
        user, work, "restore", "restore_path=left", f"restore_set={first}", **login(stocked)
    )

    (command,) = re.findall(r"mkdir -p .*", output)
    subprocess.run(command, shell=True, check=True)
    shutil.rmtree(old)
    output = play(user, work, "restore", "restore_path=left", f"restore_set={first}", **login(stocked))
    assert "installed collection" not in output
    assert (work / "left/APP/latest/EMPTY").is_dir()


def test_the_defaults_need_no_root(user, work, stocked):
    assert not os.path.exists("/var/backups/nats"), "this machine has a repository, and the test must not read it"
    state = user.home / ".local/state/natsops"
    assert f"report: {state}/reports/backup-" in play(user, work, "backup", **login(stocked))
    assert (state / "backups/APP/latest/PLAIN").is_dir()
    oracle.ask(stocked, "STREAM.DELETE.PLAIN")
    assert re.search(r"restore: done\. .*\b1 stream\b", play(user, work, "restore", **login(stocked)))
    play(user, work, "report")
    assert "PLAIN" in (state / "reports/backups.html").read_text()
    play(user, work, "report", f"jetstream_repository={state}/backups", "report_page=page.html")
    assert "PLAIN" in (work / "page.html").read_text()


def with_inventory(work, server):
    """Write an inventory, and return the environment that selects it."""
    logins = {"jetstream_system": server.connection("sys"), "jetstream_repository": "backups"}
    logins["jetstream_reports"] = "reports"  # the user's other tests must not see this server's saved state
    logins["jetstream_accounts"] = [{"name": "APP", **server.connection("app")}]
    (work / "inventory.yml").write_text(json.dumps({"all": {"vars": logins}}))
    return {"ANSIBLE_INVENTORY": "inventory.yml", **login(server)}


@pytest.mark.slow
def test_the_printed_commands_recover_from_a_mirror_and_restore_a_position(user, work, make_server):
    server = outages.with_orders(make_server())
    environment = with_inventory(work, server)

    def follow(printed):
        for command in re.findall(r"(?m)^next: ansible-(playbook .*)", printed):
            done = user.run(*shlex.split(command), cwd=work, **environment)
            assert done.returncode == 0, done.stdout
            follow(done.stdout if "restore: planned." in done.stdout else "")

    outages.create(server, "COPY", mirror={"name": "ORDERS"})
    outages.add_consumer(server, "COPY", "reader")
    play(user, work, "backup", **environment)
    outages.publish(server, range(10, 20))
    outages.caught_up(server)
    before = outages.contents(server)
    oracle.ask(server, "STREAM.DELETE.ORDERS")
    oracle.ask(server, "CONSUMER.DELETE.COPY.reader")
    follow(play(user, work, "assess", **environment))
    assert outages.contents(server) == before
    assert list(oracle.consumers(server, "COPY")) == ["reader"]
    assert "Found no problems" in play(user, work, "assess", **environment)


@pytest.mark.parametrize("has_later_backup", [False, True])
def test_a_purge_is_reported_and_the_printed_command_undoes_it(user, work, stocked, has_later_backup):
    before, environment = oracle.dump(stocked, "PLAIN"), with_inventory(work, stocked)
    play(user, work, "backup", **environment)
    oracle.ask(stocked, "STREAM.PURGE.PLAIN")
    if has_later_backup:
        assert "Messages were purged from APP > PLAIN" in play(user, work, "backup", **environment)
    assert "1 open loss in APP > PLAIN" in play(user, work, "history", **environment)
    (command,) = re.findall(r"(?m)^next: ansible-(playbook \S+restore .*)", play(user, work, "assess", **environment))
    done = user.run(*shlex.split(command), cwd=work, **environment)
    assert done.returncode == 0, done.stdout
    assert oracle.compare(before, oracle.dump(stocked, "PLAIN")) == []
    assert "no open loss" in play(user, work, "history", **environment)
    assert "Found no problems" in play(user, work, "assess", **environment)


@pytest.mark.min_server("2.12")
def test_a_restore_with_a_server_down_and_synced_writes(user, work, make_cluster):
    cluster = make_cluster(extra={"jetstream": {"sync_interval": "always"}})
    for name, replicas, messages in (("ONE", 1, 2000), ("THREE", 3, 20)):
        rounds.create_stream(cluster, name, num_replicas=replicas)
        bulk.publish(cluster, [f"{name}.a"] * messages, bulk.event)
    cluster.settle()
    before, (first, *_others, down) = oracle.picture(cluster), cluster.nodes
    play(user, work, "backup", "backup_path=backups", **login(first))
    rounds.delete_all(cluster)
    down.stop()
    output = play(user, work, "restore", "restore_path=backups", **login(first))
    assert f"{down.name} is offline" in output
    assert rounds.differences(before, oracle.picture(cluster)) == []


def test_tenants_and_their_jwts_are_recovered(user, work, make_server):
    site = Deployment(make_server(auth="jwt", start=False), work)
    shop = site.add("shop")
    shutil.copy(site.system.client, work / "sys.creds")
    for path in (work / "sys.creds", site.file("shop")):
        os.chown(path, ACCOUNT.pw_uid, ACCOUNT.pw_gid)
    deployment = {
        "jetstream_system": {"servers": [site.servers.url], "credentials": "sys.creds"},
        "jetstream_credentials_dir": "tenants",
        "jetstream_repository": "nats-backup",
    }
    play(user, work, "backup", json.dumps(deployment))

    site.rebuild()
    assert site.admitted(shop.client) == 0
    play(user, work, "cluster_loss", json.dumps(deployment), f"cluster_loss_confirm={site.servers.name}")
    assert site.stored(shop) == [shop.jwt]
    assert site.messages(shop) == shop.sent


def test_over_ssh_with_become(user, work, stocked, tmp_path):
    """Relative paths start in the home of the SSH user. The pasted command runs as the same user."""
    before = oracle.picture(stocked)
    if ROOT:
        method, become = "su", {"ansible_become_flags": "-s /bin/sh"}
    else:
        # Only root becomes another user without a password.
        (tmp_path / "sudo").write_text('#!/bin/sh\nwhile [ "$1" != /bin/sh ]; do shift; done\nexec "$@"\n')
        (tmp_path / "sudo").chmod(0o700)
        method, become = "sudo", {"ansible_become_exe": str(tmp_path / "sudo")}
    (tmp_path / "ansible-playbook").write_text(f'#!/bin/sh\nexec {user.python} -m ansible playbook "$@"\n')
    (tmp_path / "ansible-playbook").chmod(0o700)

    def run(command):
        settings = {"ANSIBLE_BECOME_ALLOW_SAME_USER": "true", "ANSIBLE_HOME": str(tmp_path / "ansible")}
        settings |= {"ANSIBLE_COLLECTIONS_PATH": str(user.collection.parents[2]), "PYTHONDONTWRITEBYTECODE": "1"}
        settings |= {"ANSIBLE_REMOTE_TMP": str(work / "tmp"), "PATH": f"{tmp_path}:{os.defpath}"}
        env = user.environment(**settings)
        done = subprocess.run(command, shell=True, cwd=tmp_path, env=env, capture_output=True, text=True, check=False)
        assert done.returncode == 0, done.stdout + done.stderr
        return done.stdout

    user.directory(work / "tmp")
    with Sshd(work) as sshd:
        variables = {
            "natsops_hosts": "keeper",
            "jetstream_accounts": [{"name": "APP", **stocked.connection("app")}],
            "jetstream_repository": "backups",
            "jetstream_reports": "reports",
            "jetstream_safety_path": "safety",
        }
        host = {**sshd.variables, **become, "ansible_python_interpreter": str(user.python)}
        (tmp_path / "hosts.yml").write_text(json.dumps({"all": {"hosts": {"keeper": host}, "vars": variables}}))
        options = shlex.join(["-i", "hosts.yml", "-b", "--become-user", ACCOUNT.pw_name, "--become-method", method])
        run(f"ansible-playbook natsops.jetstream.backup {options}")
        oracle.ask(stocked, "STREAM.PURGE.PLAIN")
        planned = run(f"ansible-playbook natsops.jetstream.restore {options} -e restore_on_conflict=replace")
        (command,) = [line.removeprefix("next: ") for line in planned.splitlines() if line.startswith("next: ")]
        assert "restore: done." in run(command)
    assert oracle.compare(before, oracle.picture(stocked)) == []
    written = [path for name in ("backups", "reports", "safety") for path in (work / name).rglob("*")]
    assert {path.lstat().st_uid for path in written} == {ACCOUNT.pw_uid}
    assert list((work / "safety").rglob("backup.json"))


def test_a_relative_path_in_a_directory_that_the_user_cannot_read(user, work, stocked):
    """Ansible then runs the module in a temporary directory, and deletes that."""
    task = {"natsops.jetstream.jetstream_account_backup": {"path": "backups"}}
    closed = user.directory(work / "closed")
    (closed / "own.yml").write_text(json.dumps([{"hosts": "localhost", "gather_facts": False, "tasks": [task]}]))
    closed.chmod(0o300)
    done = user.run("playbook", "closed/own.yml", cwd=work, **login(stocked))
    closed.chmod(0o700)
    assert done.returncode == 2, done.stdout
    assert re.search(rf"{re.escape(str(closed))}\b.*absolute path", done.stdout), done.stdout


def test_an_unreadable_set_is_not_taken_for_none(user, work, stocked):
    play(user, work, "backup", "backup_path=backups", **login(stocked))
    newest = (work / "backups/APP/latest").resolve()
    with denied(newest):
        seen = play(user, work, "assess", "assess_path=backups", "assess_sample_interval=0", **login(stocked))
        refused = user.run(
            "playbook", "natsops.jetstream.restore", "-erestore_path=backups", cwd=work, **login(stocked)
        )
    assert re.search(r"^(?:CRITICAL|WARNING): .*", seen, re.MULTILINE)[0].endswith("(the backups) [not_checked]")
    assert "natsops.jetstream.backup" not in seen
    assert refused.returncode == 2, refused.stdout
    assert f"{newest}" in refused.stdout
    assert re.search(r"owned by \S+ with mode 0\d{3}", refused.stdout), refused.stdout
