# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Run a private nats-server on loopback during a block of code."""

from __future__ import annotations

import contextlib
import ctypes
import dataclasses
import json
import os
import re
import secrets
import shutil
import signal
import stat
import subprocess
import typing as t

from .._base import programs
from .._base.directories import lacking_room, remove_path, temporary_directory
from .._base.files import (
    LOG_FILE,
    SMALL,
    closing,
    create,
    open_existing_lock,
    open_lock,
    read_bytes,
    read_end,
    read_text,
    replace_file,
    scratch_directory,
    take_lock,
    write_new,
)
from .._base.lookup import exists
from .._base.waiting import until
from .._nats.model import Json
from .._nats.subjects import overlaps

GLOBAL_ACCOUNT = "$G"
SYSTEM_ACCOUNT = "NATSOPS_SYSTEM"
_MIB = 1024 * 1024
#: Bytes that must stay free in addition to `need`.
_RESERVE = 64 * _MIB
_LAST_LINES = 8
_VERSION_TIMEOUT = 20.0
_END_OF_LOG = 256 * 1024
_PR_SET_PDEATHSIG = 1
_OWN_TRAFFIC = ("$JS.>", "$SYS.>", "_INBOX.>")
# Loaded here: between fork and exec of a process with threads nothing may be imported.
_prctl: t.Callable[..., int] | None
# Reads until the writing end closes, which the system does when this process is gone.
_WATCH = 'read -r line; kill -9 "$1" 2>/dev/null'
PREFIX = "natsops-private-"
# A directory without a lock of this name is not ours, whatever it is called.
_LOCK = "natsops.lock"
_PID = "pid"


@dataclasses.dataclass(frozen=True)
class Login:
    """A user of one account of the private server."""

    user: str
    password: str = dataclasses.field(repr=False)


class LocalServer:
    """A nats-server with JetStream that only this process can log in to. Use as an async context manager.

    - binary: a path, or a name to find in PATH.
    - store_dir: an existing store, the directory that holds `jetstream/`. The server writes into it, and it is never
      removed. By default the store is temporary.
    - accounts: their names. `$G`, the account of servers without accounts, excludes others.
    - need: bytes that must be free for the store.
    - max_payload: maximum size of a message in bytes.
    - parent: directory for temporary files. By default the system's.
    - start_timeout: seconds until the server must answer.
    - options: these replace keys of the server's configuration. `jetstream` is merged into that block.

    The server listens on a random port of 127.0.0.1 only. At the end of the block it is killed and its temporary
    directory removed, also after an error. If this process is killed, the server ends too, and the next LocalServer
    with the same parent removes the directory. Start it in the main thread.
    """

    def __init__(
        self,
        binary: str = "nats-server",
        store_dir: str | None = None,
        accounts: t.Sequence[str] = ("APP",),
        *,
        need: int = 0,
        max_payload: int = 8 * _MIB,
        parent: str | None = None,
        start_timeout: float = 30.0,
        options: t.Mapping[str, t.Any] | None = None,
    ) -> None:
        if not accounts or (GLOBAL_ACCOUNT in accounts and len(accounts) > 1):
            raise ValueError(
                f"accounts must be non-empty and must not combine {GLOBAL_ACCOUNT} with other accounts: {accounts}"
            )
        self._binary = binary
        self._store_dir = store_dir
        self._accounts = {name: Login(f"user{index}", secrets.token_hex(16)) for index, name in enumerate(accounts)}
        self._system = Login("system", secrets.token_hex(16))
        self._need = need
        self._max_payload = max_payload
        self._parent = parent or temporary_directory()
        self._start_timeout = start_timeout
        self._options = dict(options or {})
        self._scratch: Scratch | None = None
        self._child: Child | None = None
        self.port = 0
        self.version = ""
        #: Directories of killed runs that this run removed.
        self.cleared: list[str] = []

    async def __aenter__(self) -> LocalServer:
        self.cleared = clear(self._parent)
        program = find_program(self._binary)
        self.version = program_version(program)
        self._check_room()
        try:
            self._start(program)
            await self._ready()
        except BaseException:
            self.close()
            raise
        return self

    async def __aexit__(self, *exc_info: object) -> None:
        self.close()

    @property
    def url(self) -> str:
        """The server's address, without credentials."""
        return f"nats://127.0.0.1:{self.port}"

    @property
    def pid(self) -> int:
        """The number of the server's process, or 0."""
        return self._child.pid if self._child else 0

    @property
    def directory(self) -> str:
        """The temporary directory, with configuration, log and the temporary store."""
        return self._scratch.path if self._scratch else ""

    @property
    def store(self) -> str:
        """The store directory, as the server's configuration names it."""
        return self._store_dir or os.path.join(self.directory, "store")

    def connection(self, account: str | None = None) -> dict[str, t.Any]:
        """Return `servers`, `user` and `password` for an account. Without a name, use the system account."""
        login = self._system if account is None else self._accounts[account]
        return {"servers": [self.url], "user": login.user, "password": login.password}

    def log(self, lines: int = _LAST_LINES) -> str:
        """Return the end of the log as one line, or an empty text."""
        try:
            end = read_end(os.path.join(self.directory, "log"), LOG_FILE, _END_OF_LOG)
            found = end.decode(errors="replace").splitlines()
        except OSError:
            return ""
        # [4711] 2026/11/22 10:15:00.123456 [INF] text
        return "; ".join(re.sub(r"^\[\d+\] \S+ \S+ ", "", line) for line in found[-lines:])

    def check(self) -> None:
        """Raise ServerError with the end of the log if the server is not running."""
        if self._child is None or self._child.code is not None:
            code = self._child.code if self._child else None
            raise ServerError(
                f"The temporary nats-server {self.version} exited unexpectedly (exit code {code}). Server log: "
                f"{self.log()}"
            )

    def close(self) -> None:
        """Kill the server and remove its temporary directory. Repeated calls do nothing."""
        if self._child is not None:
            self._child.kill()
            self._child = None
        if self._scratch is not None:
            self._scratch.remove()
            self._scratch = None

    def _check_room(self) -> None:
        place = self._store_dir or self._parent
        try:
            lacking = lacking_room(place, self._need + _RESERVE)
        except OSError as exc:
            raise ServerError(
                f"Cannot use directory {place} for the temporary nats-server: {exc.strerror}. Specify another "
                "directory.",
                error="server_directory",
            ) from exc
        if lacking:
            raise ServerError(
                f"Cannot start the temporary nats-server: {lacking} Free up space, or specify another directory.",
                error="server_no_space",
            )

    def _start(self, program: str) -> None:
        try:
            self._scratch = Scratch(self._parent)
            config = os.path.join(self.directory, "server.json")
            write_new(config, json.dumps(self._config()).encode())
            with closing(create(os.path.join(self.directory, "log"), append=True)) as log:
                self._child = Child([program, "-c", config], log)
            self._scratch.note_child(self._child.pid)
        except OSError as exc:
            raise ServerError(
                f"Cannot start the temporary nats-server in {self._parent}: {exc.strerror or exc}. Specify another "
                "directory.",
                error="server_directory",
            ) from exc

    def _config(self) -> dict[str, t.Any]:
        users = {name: [{"user": login.user, "password": login.password}] for name, login in self._accounts.items()}
        system = {"users": [{"user": self._system.user, "password": self._system.password}]}
        config: dict[str, t.Any] = {
            "server_name": os.path.basename(self.directory),
            "listen": "127.0.0.1:-1",
            "ports_file_dir": self.directory,
            "max_payload": self._max_payload,
            "jetstream": {"store_dir": self.store},
            "accounts": {SYSTEM_ACCOUNT: system},
            "system_account": SYSTEM_ACCOUNT,
        }
        if GLOBAL_ACCOUNT in users:
            config["authorization"] = {"users": users[GLOBAL_ACCOUNT]}
        else:
            config["accounts"].update({name: {"jetstream": "enabled", "users": each} for name, each in users.items()})
        own = {**config["jetstream"], **(self._options.get("jetstream") or {})}
        return {**config, **self._options, "jetstream": own}

    async def _ready(self) -> None:
        """Wait until the server accepts clients. At that moment it has loaded its streams."""

        async def port() -> int:
            self.check()
            return self._reported_port()

        found = await until(port, bool, self._start_timeout, pause=0.02)
        if not found:
            raise ServerError(
                f"The temporary nats-server {self.version} was not ready after {self._start_timeout:g} s. Server log: "
                f"{self.log()}"
            )
        self.port = found

    def _reported_port(self) -> int:
        for entry in os.listdir(self.directory):
            if entry.endswith(".ports"):
                text = read_text(os.path.join(self.directory, entry), SMALL)
                found = re.search(r'"nats://127\.0\.0\.1:(\d+)"', text)
                return int(found[1]) if found else 0
        return 0


# ------------------------------------------------------------
# Run a child process that always ends with this process.

try:
    _prctl = ctypes.CDLL(None, use_errno=True).prctl
except (OSError, AttributeError):
    _prctl = None


class Child:
    """A program that runs until `kill`, or until this process ends.

    Start it in the main thread. On Linux the kernel ends the child together with the thread that started it. On other
    systems a small shell process watches it.
    """

    def __init__(self, command: list[str], log: int, *, kernel: bool = True) -> None:
        self._watch: subprocess.Popen[bytes] | None = None
        prctl = _prctl if kernel else None
        parent = os.getpid()

        def bind() -> None:
            if prctl is not None:
                prctl(_PR_SET_PDEATHSIG, signal.SIGKILL)
                if os.getppid() != parent:
                    os._exit(1)

        self._process = programs.start(
            command,
            stdout=log,
            stderr=subprocess.STDOUT,
            cwd="/",
            preexec_fn=bind,  # it only calls prctl, loaded beforehand
        )
        if prctl is None:
            watch = ["/bin/sh", "-c", _WATCH, "sh", str(self.pid)]
            self._watch = programs.start(watch, stdin=subprocess.PIPE, stdout=subprocess.DEVNULL)

    @property
    def pid(self) -> int:
        return self._process.pid

    @property
    def code(self) -> int | None:
        """The exit code, negative for a signal. `None` while it runs."""
        return self._process.poll()

    def kill(self) -> None:
        """End the program at once. If it has already ended, do nothing."""
        if self._watch is not None:
            # End the shell first. Otherwise it could kill a new process with the same number.
            with contextlib.suppress(ProcessLookupError):
                self._watch.kill()
            self._watch.communicate()
            self._watch = None
        if self._process.poll() is None:
            programs.kill(self._process)


# ------------------------------------------------------------
# Find a nats-server on this host and read its version.


def find_program(binary: str) -> str:
    """Return the absolute path of a program, given its path or name. Raises ServerError if it cannot be run."""
    found = shutil.which(os.path.expanduser(binary))
    if found is None:
        raise ServerError(
            f"{binary} was not found or is not executable. Install nats-server on the managed node, or specify the "
            "path to the binary.",
            error="server_binary",
        )
    return os.path.abspath(found)


def program_version(program: str) -> str:
    """Return the version of a nats-server, for example `2.15.2`. Raises ServerError for other programs."""
    try:
        _code, printed = programs.run([program, "--version"], _VERSION_TIMEOUT, _END_OF_LOG, errors=True)
        said = printed.decode(errors="replace").strip()
    except TimeoutError:
        text = (
            f"{program} --version did not exit within {_VERSION_TIMEOUT:g} s. Specify the path to a nats-server binary."
        )
        raise ServerError(text, error="server_binary") from None
    except OSError as exc:
        said = str(exc)
    found = re.match(r"nats-server: v(\d+\.\d+\.\d+\S*)", said)
    if found is None:
        raise ServerError(
            f"{program} is not a nats-server binary: --version returned {said[:200]!r}.", error="server_binary"
        )
    return found[1]


# ------------------------------------------------------------
# Temporary directories that a later run removes if their owner was killed.


class Scratch:
    """A directory of mode 0700 below `parent`. This process holds its lock until `remove`."""

    def __init__(self, parent: str) -> None:
        self.path = ""
        self._lock: int | None = None
        path = scratch_directory(parent, PREFIX)
        try:
            lock = open_lock(os.path.join(path, _LOCK), new=True)
            take_lock(lock)
        except BaseException:
            _remove(path)
            raise
        self.path, self._lock = path, lock
        self.note_child(0)

    def note_child(self, pid: int) -> None:
        """Note a child process, so that the next run can end it if this process is killed."""
        replace_file(os.path.join(self.path, _PID), str(pid).encode())

    def remove(self) -> None:
        """Remove the directory and everything in it. A missing directory is fine."""
        if self._lock is None:
            return
        _remove(self.path)
        os.close(self._lock)
        self._lock = None


def _remove(path: str) -> None:
    """Remove the marks last. If this process is killed meanwhile, they let the next run remove the rest."""
    with contextlib.suppress(OSError):
        for name in set(os.listdir(path)) - {_LOCK, _PID}:
            remove_path(os.path.join(path, name))
        remove_path(path)


def clear(parent: str) -> list[str]:
    """Remove the directories of this user's killed runs below `parent`, and end their servers. Return the paths.

    Links, and directories of running processes or other users, stay as they are.
    """
    cleared = []
    with contextlib.suppress(OSError):
        for name in os.listdir(parent):
            path = os.path.join(parent, name)
            if name.startswith(PREFIX) and _was_debris(path):
                cleared.append(path)
    return cleared


def _was_debris(path: str) -> bool:
    """If a dead run left `path` behind, remove it and return true."""
    try:
        found = os.lstat(path)
        if not stat.S_ISDIR(found.st_mode) or found.st_uid != os.geteuid() or found.st_mode & 0o077:
            return False
        with closing(open_existing_lock(os.path.join(path, _LOCK))) as lock:
            take_lock(lock)
            if not exists(os.path.join(path, _PID)):
                return False  # Its owner is about to take the lock.
            _end_child(path)
            _remove(path)
    except OSError:
        return False  # Its owner lives, it is not ours, or it is gone.
    return True


def _end_child(path: str) -> None:
    """Kill the noted child. The process must have the directory in its command line, because numbers are reused."""
    with contextlib.suppress(OSError, ValueError):
        pid = int(read_bytes(os.path.join(path, _PID), SMALL))
        words = read_bytes(f"/proc/{pid}/cmdline", SMALL).split(b"\0")
        if pid > 1 and any(word.startswith(os.fsencode(path) + b"/") for word in words):
            os.kill(pid, signal.SIGKILL)


# ------------------------------------------------------------
# Errors of the private server. Each has a stable word, see docs/errors.md.


class ServerError(Exception):
    """The private server could not be started or used. `str(error)` is a sentence, `error` the stable word."""

    error = "server_failed"

    def __init__(self, message: str, *, error: str | None = None) -> None:
        super().__init__(message)
        self.message = message
        if error is not None:
            self.error = error


def captures_own_traffic(config: Json, consumers: t.Iterable[Json]) -> bool:
    """Whether a stream would store what a private server and its client publish: advisories, or its own deliveries."""
    traffic = (*_OWN_TRAFFIC, *(one["deliver_subject"] for one in consumers if one.get("deliver_subject")))
    return any(overlaps(one, own) for one in config.get("subjects") or () for own in traffic)
