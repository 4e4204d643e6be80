# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""On every ansible-core, a runbook reaches a server's host with that host's own login, and not the managed node's."""

import pytest

from integration.versions.controller import Controller
from integration.versions.test_mitogen import mitogen  # noqa: F401  a fixture  # pylint: disable=unused-import
from servers.host import LOGIN, Host
from tools import cores

pytestmark = pytest.mark.timeout(900)
SUDO = "sud0-4be1c7"
UNIT = "[Service]\nExecStart=/bin/sleep infinity\n[Install]\nWantedBy=multi-user.target\n"
SERVERS = ("prompted", "vaulted", "wrong", "mute")


@pytest.fixture
def host():
    with Host("servers") as one:
        one.run(
            "sh", "-ec", f"echo {LOGIN}:{SUDO} | chpasswd; grep -rl NOPASSWD /etc/sudoers* | xargs sed -i s/NOPASSWD://"
        )
        for name in SERVERS:
            one.write(f"/etc/systemd/system/nats-{name}.service", UNIT)
            one.run("systemctl", "enable", "--now", f"nats-{name}")
        yield one


def assert_fences(controller, host):
    shared = {
        **host.variables,
        "jetstream_service": "nats-{{ inventory_hostname }}",
        "ansible_host_key_checking": False,
    }
    del shared["ansible_connection"]
    hosts = {
        "prompted": {"ansible_python_interpreter": "auto_silent"},
        "vaulted": {"ansible_become_password": "{{ secret }}", "secret": SUDO, "ansible_pipelining": True},
        "wrong": {"ansible_become_password": "wr0ng-90ac"},
        "mute": {"ansible_python_interpreter": "/bin/true"},
    }
    inventory = controller.write("servers.yml", {"servers": {"hosts": hosts, "vars": shared}})
    fence = {
        "verb": "salvage",
        "given": {"salvage_commands": {}, "salvage_wait_timeout": 0},
        "decision": {"plan": [{"step": "fence", "object": name} for name in SERVERS]},
    }
    words = ["-i", inventory, "-c", "local", "--become-user", "nobody", "--limit", "localhost", "-vvv"]
    words += ["--become-password-file", controller.write("sudo", SUDO)]
    played = controller.play([{"natsops.jetstream.runbook_act": fence}], {}, *words)
    assert [one["status"] == "done" for one in played.results[0]["steps"]] == [True, True, False, False], played.output
    assert [bool(host.pids(f"nats-{name}")) for name in SERVERS] == [False, False, True, True]
    assert SUDO not in played.output
    return played.output


@pytest.mark.parametrize("line", cores.CORES)
def test_a_fence_uses_the_login_of_its_host(line, host, tmp_path):
    assert "WARNING" not in assert_fences(Controller(cores.environment(line), tmp_path), host)


def test_under_mitogen(mitogen, host):  # noqa: F811  the fixture
    assert_fences(mitogen, host)
