# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A password or a name that looks like a template reaches the server as it is, on old and new versions of Ansible."""

import json
import re
import subprocess

import pytest

from servers import Options, Server, User, oracle
from servers.ansible import playbook_environment
from tools import cores

SECRET = "pw{#7c1e{{ 6 * 7 }}{%"
STREAM = "{{6+7}}"
INVENTORY = """
all:
  hosts:
    localhost: {ansible_connection: local, ansible_python_interpreter: "{{ ansible_playbook_python }}"}
  vars:
    jetstream_repository: %(home)s/backups
    jetstream_reports: %(home)s/reports
    jetstream_safety_path: %(home)s/safety
    assess_sample_interval: 0
    secret: %(secret)s
    jetstream_system: {servers: ["%(url)s"], user: odd-sys, password: "{{ secret }}"}
    jetstream_accounts:
      - {name: APP, servers: "{{ jetstream_system.servers }}", user: odd, password: "{{ secret }}"}
"""


def ansible(python, home, *words):
    done = subprocess.run(
        [python, "-m", "ansible", *words],
        cwd=home,
        env=playbook_environment(
            home, ANSIBLE_VAULT_PASSWORD_FILE=str(home / "key"), ODD=SECRET, NATS_URL="127.0.0.1:1"
        ),
        stdin=subprocess.DEVNULL,
        capture_output=True,
        text=True,
        check=False,
    )
    return done.returncode, done.stdout + done.stderr


def written(form, python, home):
    """The password as an inventory has it."""
    if form == "vault":
        ansible(python, home, "vault", "encrypt_string", "--output", "encrypted", SECRET)
        return (home / "encrypted").read_text()
    return {"unsafe": f"!unsafe {json.dumps(SECRET)}", "lookup": "\"{{ lookup('env', 'ODD') }}\""}.get(
        form, f"'{SECRET}'"
    )


def prepare(line, form, server, home):
    python = cores.environment(line)
    (home / "key").write_text("key")
    values = {"home": home, "url": server.url, "secret": written(form, python, home)}
    (home / "inventory.yml").write_text(INVENTORY % values)
    return lambda verb, *words: ansible(
        python, home, "playbook", "-i", "inventory.yml", f"natsops.jetstream.{verb}", *words
    )


def reports(home):
    return "".join(path.read_text() for path in (home / "reports").iterdir())


@pytest.fixture
def server():
    users = (User("odd", password=SECRET), User("odd-sys", "SYS", password=SECRET))
    with Server(Options(users=users)) as running:
        yield running


@pytest.mark.timeout(900)
@pytest.mark.parametrize("form", ["unsafe", "vault", "lookup"])
@pytest.mark.parametrize("line", [cores.OLDEST_AND_NEWEST[0], "2.18", cores.OLDEST_AND_NEWEST[1]])
def test_backup_restore_and_assess(line, form, server, tmp_path):
    oracle.ask(server, f"STREAM.CREATE.{STREAM}", {"name": STREAM, "subjects": ["odd"]})
    play = prepare(line, form, server, tmp_path)
    for verb in ("backup", "restore", "assess"):
        code, output = play(verb, "-v")
        assert code == 0, output
        assert "7c1e" not in output + reports(tmp_path)
        if verb == "backup":
            oracle.ask(server, f"STREAM.DELETE.{STREAM}")
    assert oracle.stream_names(server) == [STREAM]
    assert not re.search(r"not compare|Not checked", reports(tmp_path))


@pytest.mark.timeout(900)
@pytest.mark.parametrize("line", ["2.18", cores.OLDEST_AND_NEWEST[1]])
def test_a_password_that_lacks_its_tag_stays_out_of_the_report(line, server, tmp_path):
    code, output = prepare(line, "plain", server, tmp_path)("backup")
    assert code == 2, output
    assert "7c1e" not in reports(tmp_path)
    assert "template" in reports(tmp_path)
