# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A disposable Linux host with sshd, sudo and systemd. It needs root.

Its disk is a copy-on-write view of this machine's root file system, in memory. It has its own processes, users and
cgroup, and shares the network, so it reaches test servers on loopback. It prevents accidents, not attacks.
"""

from __future__ import annotations

import os
import shlex
import shutil
import subprocess
import tempfile
import uuid
from pathlib import Path
from typing import NoReturn

from . import packages, process
from .binaries import cache_dir, requested
from .server import ServerError, wait_for
from .sshd import Sshd

LOGIN = "deploy"
PYTHON = "/usr/bin/python3"
_SYSTEMD = "/usr/lib/systemd/systemd"
_SCRIPTS = Path(__file__).with_name("host_scripts")
_PATH = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
_NAMESPACES = ["--mount", "--pid", "--uts", "--ipc", "--cgroup"]
# The host must not change what it shares with this machine: the kernel, the clock and the network.
_CONFINE = [
    "setpriv",
    "--bounding-set=-sys_module,-sys_time,-sys_boot,-sys_rawio,-net_admin,-syslog,-audit_control,-audit_read,-mac_admin",
]
_PACKAGE_SETTINGS = ("PIP_", "SSL_CERT_", "REQUESTS_CA_BUNDLE", "HTTP_PROXY", "HTTPS_PROXY", "NO_PROXY")


def _not_tested(why: str) -> NoReturn:
    import pytest  # slow to import, and the daemon needs it for nothing else

    raise (pytest.fail if os.environ.get("CI") else pytest.skip).Exception(f"NOT TESTED: a test host needs {why}")


def _own_cgroup() -> Path:
    mounts = [line.split() for line in Path("/proc/self/mounts").read_text(encoding="utf-8").splitlines()]
    top = next((fields[1] for fields in mounts if fields[2] == "cgroup2"), None)
    if top is None:
        _not_tested("cgroup v2")
    return Path(top + Path("/proc/self/cgroup").read_text(encoding="utf-8").rpartition("0::")[2].strip())


class Host:
    """A context manager. With `systemd=False`, systemd is installed but does not run, as in a container."""

    def __init__(self, name: str = "host", *, systemd: bool = True) -> None:
        self.name = name
        self._systemd = systemd
        self._boot: subprocess.Popen[bytes] | None = None

    def __enter__(self) -> Host:
        requested.append("test host")
        if os.geteuid():
            _not_tested("root, because it has several users")
        if not all(map(os.path.exists, (_SYSTEMD, PYTHON))):
            _not_tested(f"{_SYSTEMD} and {PYTHON}")
        parent = _own_cgroup()
        self._directory = Path(tempfile.mkdtemp(prefix="natsops-host-"))
        self._root = self._directory / "disk" / "root"
        self._cgroups = parent / self._directory.name
        self._sshd = Sshd(self._directory)
        # Not process.spawn: if this process is killed, the script has to survive it to clean up.
        self._disk = subprocess.Popen(
            ["unshare", "--mount", "sh", _SCRIPTS / "disk.sh", self._directory, self._cgroups],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            umask=0o022,
            start_new_session=True,
        )
        try:
            if (answer := self._disk.stdout.readline().strip()) != "ready":
                _not_tested(f"namespaces, a cgroup and an overlay: {answer}")
            self._install()
            self.power_on()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_exc_info: object) -> None:
        self.power_off()
        self._disk.communicate(timeout=60)
        shutil.rmtree(self._directory, ignore_errors=True)
        process.release_ports(self._sshd.port)

    @property
    def variables(self) -> dict[str, object]:
        """Its inventory variables. The login user may use sudo without a password; `ansible_become` is not set."""
        return {
            **self._sshd.variables,
            "ansible_user": LOGIN,
            "ansible_python_interpreter": PYTHON,
            # Ansible's default. The environment of test playbooks names a directory of this machine.
            "ansible_remote_tmp": "~/.ansible/tmp",
            # A directory of pytest is too long for a socket.
            "ansible_control_path_dir": str(self._directory),
        }

    def path(self, path: str | Path) -> Path:
        """Where this process finds a file of the host's disk, also while the host is off.

        An absolute symbolic link leads out of the host: use `run` for such paths.
        """
        return Path(f"/proc/{self._disk.pid}/root{self._root}") / Path(path).relative_to("/")

    def write(self, path: str | Path, content: str | bytes, mode: int = 0o644) -> None:
        """Create or replace a file that belongs to root."""
        file = self.path(path)
        file.parent.mkdir(parents=True, exist_ok=True)
        file.unlink(missing_ok=True)
        file.write_bytes(content.encode() if isinstance(content, str) else content)
        file.chmod(mode)

    def run(self, *command: str, user: str = "root", check: bool = True) -> subprocess.CompletedProcess[str]:
        """Run a command on the host, without SSH and with only PATH in its environment."""
        assert self._boot, f"{self.name} is off"
        pid = self._boot.pid
        init = Path(f"/proc/{pid}/task/{pid}/children").read_text(encoding="utf-8").strip()
        switch = [] if user == "root" else ["chroot", f"--userspec={user}", "/"]
        return self._call(["nsenter", "-t", init, *_NAMESPACES, *_CONFINE, *switch, *command], check)

    def pids(self, service: str) -> list[int]:
        """The processes of a service, as this machine numbers them."""
        try:
            listed = (self._cgroup / f"system.slice/{service}.service/cgroup.procs").read_text(encoding="utf-8")
        except OSError:
            return []
        return [int(pid) for pid in listed.split()]

    def power_on(self) -> None:
        """Boot, and wait for sshd. Enabled units start."""
        assert not self._boot, f"{self.name} is on"
        self._cgroup = Path(tempfile.mkdtemp(prefix="boot-", dir=self._cgroups))
        self._cgroup.chmod(0o755)
        log = self._directory / "boot.log"
        command = [
            *("sh", "-c", 'echo $$ >"$0/cgroup.procs" && exec "$@"', self._cgroup),
            *("nsenter", "-t", self._disk.pid, "--mount", "unshare", "--fork", *_NAMESPACES),
            *("sh", _SCRIPTS / "boot.sh", self._root, self.name, (cache_dir() / "bin").resolve(), *_CONFINE),
            *([_SYSTEMD, "--unit=multi-user.target"] if self._systemd else self._sshd_command),
        ]
        boot = self._boot = process.spawn(list(map(str, command)), log, {"PATH": _PATH, "container": "other"})
        wait_for(lambda: boot.poll() is not None or self._sshd.listens(), 60, f"sshd on {self.name}", 0.02)
        if boot.poll() is not None:
            raise ServerError(f"{self.name} did not boot: {log.read_text(encoding='utf-8')}")

    def power_off(self) -> None:
        """Kill all its processes. The host is unreachable, and keeps its disk."""
        if self._boot:
            (self._cgroup / "cgroup.kill").write_text("1", encoding="utf-8")
            process.kill(self._boot)
            events = self._cgroup / "cgroup.events"
            wait_for(lambda: "populated 0" in events.read_text(encoding="utf-8"), 60, f"{self.name} is off", 0.02)
            self._boot = None

    def _call(self, command: list[str], check: bool = True) -> subprocess.CompletedProcess[str]:
        done = subprocess.run(
            command, env={"PATH": _PATH}, input="", capture_output=True, text=True, timeout=600, check=False
        )
        if check and done.returncode:
            raise ServerError(f"{self.name}: {shlex.join(command)}: exit {done.returncode}\n{done.stdout}{done.stderr}")
        return done

    def _install(self) -> None:
        # Ansible has never run on a new host.
        steps = ["rm -rf ~root/.ansible", f"useradd -m -p '*' -s /bin/sh {LOGIN}", "id sshd || useradd -r sshd"]
        if not shutil.which("sudo", path=_PATH):
            self.write("/var/cache/sudo.deb", packages.debian_archive("sudo").read_bytes())
            steps.append("dpkg-deb --fsys-tarfile /var/cache/sudo.deb | tar -x --keep-directory-symlink ./usr ./etc")
        self._call(["nsenter", f"-t{self._disk.pid}", "-m", "chroot", str(self._root), "sh", "-ec", "\n".join(steps)])

        settings = {name: value for name, value in os.environ.items() if name.upper().startswith(_PACKAGE_SETTINGS)}
        settings["LANG"] = "C.UTF-8"
        defaults = f'Defaults !fqdn, !pam_session, secure_path="{_PATH}", env_keep+="{" ".join(settings)}"'
        self.write("/etc/sudoers", f"{defaults}\nroot, {LOGIN} ALL=(ALL:ALL) NOPASSWD: ALL\n", 0o440)
        self.write("/etc/hostname", f"{self.name}\n")
        self.write("/etc/machine-id", f"{uuid.uuid4().hex}\n")
        self.write("/etc/hosts", f"{Path('/etc/hosts').read_text(encoding='utf-8')}\n127.0.0.1 {self.name}\n")
        self.write("/etc/resolv.conf", Path("/etc/resolv.conf").read_bytes())

        environment = " ".join(f'"{name}={value}"' for name, value in {**settings, "PATH": _PATH}.items())
        program, *options = self._sshd.configure(SetEnv=environment, PermitRootLogin="no")
        self._sshd_command = [os.path.realpath(program), *options]
        for name, mode in (("sshd_config", 0o600), ("host", 0o600), ("user.pub", 0o644)):
            self.write(self._directory / name, (self._directory / name).read_bytes(), mode)
        units = "/etc/systemd/system"
        self.write(f"{units}/sshd.service", f"[Service]\nExecStart={shlex.join(self._sshd_command)}\n")
        wanted = "sshd.service systemd-journald.service dbus.socket dbus.service"
        self.write(f"{units}/multi-user.target.d/host.conf", f"[Unit]\nWants={wanted}\n")
        self.write("/etc/systemd/journald.conf", "[Journal]\nStorage=volatile\nReadKMsg=no\nAudit=\n")
