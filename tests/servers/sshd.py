# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A real sshd on loopback, for tests that need a remote host."""

from __future__ import annotations

import os
import pwd
import socket
import subprocess
import time
from pathlib import Path

from . import packages, process


def _program(name: str) -> str:
    return str(packages.program(name, "openssh", "10.5p1"))


class Sshd:
    """A running sshd that lets this user in with a key of its own. Use as a context manager."""

    def __init__(self, directory: Path) -> None:
        self._directory = directory
        self.port = process.free_ports(1)[0]

    def configure(self, **more: str) -> list[str]:
        """Write the keys and the configuration, and return the command that runs sshd."""
        for name in ("host", "user"):
            command = [_program("ssh-keygen"), "-q", "-t", "ed25519", "-N", "", "-f", str(self._directory / name)]
            subprocess.run(command, check=True, timeout=60)
        settings = {
            "ListenAddress": f"127.0.0.1:{self.port}",
            "HostKey": self._directory / "host",
            "AuthorizedKeysFile": self._directory / "user.pub",
            "PidFile": "none",
            "PermitRootLogin": "prohibit-password",
            "PasswordAuthentication": "no",
            "StrictModes": "no",
            "UsePAM": "no",
            "Subsystem": "sftp internal-sftp",
            **more,
        }
        config = self._directory / "sshd_config"
        config.write_text("".join(f"{key} {value}\n" for key, value in settings.items()), encoding="utf-8")
        return [_program("sshd"), "-D", "-e", "-f", str(config)]

    def __enter__(self) -> Sshd:
        command = self.configure()
        if os.geteuid() == 0:
            # As root, sshd confines itself to an empty directory: Debian's to the first, conda-forge's to the second.
            Path("/run/sshd" if command[0].startswith("/usr/") else "/var/empty").mkdir(mode=0o755, exist_ok=True)
        log = self._directory / "sshd.log"
        self._process = process.spawn(command, log, self._environment())
        end = time.monotonic() + 30
        while not self.listens():
            if self._process.poll() is not None or time.monotonic() > end:
                raise RuntimeError(f"sshd does not listen: {log.read_text(encoding='utf-8')}")
            time.sleep(0.05)
        return self

    def listens(self) -> bool:
        """Whether it accepts connections."""
        with socket.socket() as probe:
            return probe.connect_ex(("127.0.0.1", self.port)) == 0

    def _environment(self) -> dict[str, str]:
        """Let this sshd read a list of users of its own.

        The account of a build often has no home and no shell, and a machine without sshd lacks the user of that name.
        """
        user = pwd.getpwuid(os.getuid())
        passwd, group = self._directory / "passwd", self._directory / "group"
        own = f"{user.pw_name}:x:{user.pw_uid}:{os.getgid()}::{self._directory}:/bin/sh\n"
        passwd.write_text(f"{own}sshd:x:65533:65533::/var/empty:/bin/false\n", "utf-8")
        group.write_text(f"{user.pw_name}:x:{os.getgid()}:\n", "utf-8")
        library = packages.from_conda("nss_wrapper", "1.1.16", "lib/libnss_wrapper.so")
        return {"LD_PRELOAD": str(library), "NSS_WRAPPER_PASSWD": str(passwd), "NSS_WRAPPER_GROUP": str(group)}

    def __exit__(self, *_exc_info: object) -> None:
        process.kill(self._process)

    @property
    def variables(self) -> dict[str, object]:
        """What an inventory says about a host that is reached through this sshd."""
        return {
            "ansible_connection": "ssh",
            "ansible_host": "127.0.0.1",
            "ansible_port": self.port,
            "ansible_user": pwd.getpwuid(os.getuid()).pw_name,
            "ansible_ssh_executable": _program("ssh"),
            "ansible_sftp_executable": _program("sftp"),
            "ansible_ssh_private_key_file": str(self._directory / "user"),
            "ansible_ssh_common_args": "-o StrictHostKeyChecking=no -o UserKnownHostsFile=/dev/null",
        }
