# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The role backup_host downloads through the jobs' proxy, and does not wait for ever."""

import base64
import hashlib
import socket

import pytest

from integration import rounds
from integration.hosts.kit import Controller, installation
from servers import nats_server, wait_for
from servers.host import PYTHON, Host
from servers.receivers import RefusingProxy, receiver

pytestmark = [pytest.mark.slow, pytest.mark.timeout(1800)]

STAGING = "/opt/natsops/.staged"


class Proxy(RefusingProxy):
    """With the status 200, it has nats-server for every plain request."""

    def do_GET(self):  # noqa: N802
        if self.server.status != 200:
            super().do_GET()
            return
        self.send_response(200)
        self.end_headers()
        self.wfile.write(nats_server().read_bytes())

    def do_CONNECT(self):  # noqa: N802
        self.server.status = 407
        super().do_GET()


def test_downloads_use_the_proxy_of_the_jobs(make_server, tmp_path):
    """The controller checks that no output has the password."""
    with Host("keeper") as host, receiver(Proxy) as proxy, socket.socket() as closed:
        closed.bind(("127.0.0.1", 0))
        outside, address = f"127.0.0.1:{closed.getsockname()[1]}", proxy.url.removeprefix("http://")
        controller = Controller(tmp_path, make_server(), host)
        controller.variables |= {
            "backup_host_environment": dict.fromkeys(("http_proxy", "HTTPS_PROXY"), f"http://user:t0ken@{address}"),
            "backup_host_server_url": f"http://{outside}/nats-server",
            "backup_host_server_checksum": f"sha256:{hashlib.sha256(nats_server().read_bytes()).hexdigest()}",
            "backup_host_requirements": [f"--index-url https://{outside}/simple"],
        }
        for proxy.status, failed in ((407, "The download failed"), (200, "No matching distribution")):
            # An extra variable overrides every interpreter that a task sets.
            output = controller.run("-e", f"ansible_python_interpreter={PYTHON}", code=2).output
            failure = output.rpartition("\nfatal: ")[2]
            assert all(word in failure for word in (failed, f"the proxy {address}", "407")), failure
        login = f"Basic {base64.b64encode(b'user:t0ken').decode()}"
        assert set(proxy.taken) == {(f"http://{outside}/nats-server", login), (outside, login)}
        assert not host.run("grep", "-rl", "t0ken", "/opt", "/etc/natsops-backup", check=False).stdout


def test_each_wait_ends(make_server, tmp_path):
    server = make_server()
    rounds.create_stream(server, "ORDERS")
    with Host("keeper") as host:
        controller = Controller(tmp_path, server, host)
        gate = "if [ -e /tmp/slow ]; then touch /tmp/running; sleep 600; fi"
        controller.variables["jetstream_hooks"] = [
            {"name": "gate", "at": "before_backup", "command": gate, "timeout": 900}
        ]
        controller.run()
        before = installation(host)

        def failure():
            output = controller.run("-e", "__backup_host_patience=1", "-e", "backup_mode=incremental", code=2).output
            assert installation(host) == before
            return output.rpartition("\nfatal: ")[2]

        host.run("touch", "/tmp/slow")
        host.run("systemctl", "start", "--no-block", "natsops-backup")
        wait_for(host.path("/tmp/running").exists, 120, "the backup")
        assert "natsops-backup.service was still running" in failure()

        host.write(f"{STAGING}/other", "")
        host.run("systemd-run", "flock", STAGING, "sh", "-c", "touch /tmp/locked; sleep 600")
        wait_for(host.path("/tmp/locked").exists, 60, "the lock")
        assert f"locked {STAGING}" in failure()
        assert host.path(f"{STAGING}/other").exists()
