# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Tests the staged files of the role backup_host, then installs them. Runs on the host as root.

One process does both, so a lost controller cannot leave half of a configuration.
"""

from __future__ import annotations

import contextlib
import dataclasses
import hashlib
import json
import os
import pathlib
import shlex
import signal
import stat
import subprocess
import sys
import time
import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.files import (
    closing,
    make_link,
    open_directory,
    read_bytes,
    read_text,
    write_new,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._base.locks import locked_directory

from .payload import SOURCE, pack_alerts

_RUNTIME_UNITS = pathlib.Path("/run/systemd/system")
_BIND = 'while [ "$1" != -- ]; do mount --bind "$1" "$2"; shift 2; done; shift; exec "$@"'
# Seconds for a backup, as TimeoutStartSec in its unit, and for any other command. A unit can take five minutes to stop.
_BACKUP, _COMMAND = 23 * 3600, 900


class BusyError(Exception):
    """Another run did not end in time. The message says which, and what to do."""


class TrialError(Exception):
    """The staged configuration does not work. The message is the output of the failed command."""


@dataclasses.dataclass(frozen=True)
class File:
    """The content and permissions of a file."""

    content: bytes = dataclasses.field(repr=False)
    mode: int
    owner: tuple[int, int]


@dataclasses.dataclass(frozen=True)
class Request:
    """The input from the role."""

    #: As in `plan.layout`.
    paths: dict[str, str]
    venv: str
    #: The destinations of the staged files, in the order of their installation.
    files: list[str]
    units: list[str]
    #: Files whose previous content is kept, because older backups may need it.
    keys: list[str]
    #: The backup's unit file.
    service: str
    #: The arguments for the launcher that test the configuration. Empty if there is no installation to protect.
    trials: list[list[str]]
    #: Seconds to wait for another run.
    patience: str | int

    def staged(self, path: str) -> str:
        """Where the role has staged a file."""
        return os.path.join(self.paths["staging"], hashlib.sha256(path.encode()).hexdigest())


def switch(request: Request) -> dict[str, t.Any]:
    """Return the `changed` paths, and after a trial its tolerated error as `output`.

    Raises BusyError, TrialError and OSError.
    """
    alerts = request.staged(request.paths["alerts"])
    write_new(alerts, pack_alerts(), mode=0o644)
    _run(sys.executable, "-ISc", "import runpy, sys; runpy.run_path(sys.argv[1])", alerts)

    staged = {path: _read(request.staged(path)) for path in (request.paths["alerts"], *request.files, *request.units)}
    changed = {path: file for path, file in staged.items() if not os.path.exists(path) or file != _read(path)}
    result: dict[str, t.Any] = {"changed": list(changed)}
    if request.trials and any(not path.endswith(".timer") for path in changed):
        output = _trial(request, {path: file for path, file in changed.items() if path not in request.units})
        result["output"] = _last_error(output.rpartition("PLAY [")[2])  # without the run in check mode

    for number in (signal.SIGHUP, signal.SIGINT, signal.SIGTERM):
        signal.signal(number, signal.SIG_IGN)
    for path in filter(os.path.exists, changed.keys() & request.keys):
        _install({f"{path}.{os.getpid()}.{time.strftime('%Y-%m-%d@%H:%M:%S')}~": _read(path)})
    _install(changed)
    if _link(request.paths["venv"], request.venv):
        result["changed"].append(request.paths["venv"])
    if changed and _RUNTIME_UNITS.is_dir():
        with contextlib.suppress(TrialError):  # the role repeats it, and reports a failure
            _run("systemctl", "daemon-reload")
    return result


def _last_error(output: str) -> str:
    return next((line for line in reversed(output.splitlines()) if line.startswith("fatal: ")), "")


def _read(path: str) -> File:
    status = os.stat(path)
    return File(read_bytes(path, SOURCE), stat.S_IMODE(status.st_mode), (status.st_uid, status.st_gid))


def _install(files: t.Mapping[str, File]) -> None:
    """Write all files before the first rename, so that a full disk changes nothing."""
    pending = {path: pathlib.Path(path).with_name(f".{os.path.basename(path)}.natsops-new") for path in files}
    try:
        for path, file in files.items():
            pending[path].unlink(missing_ok=True)
            write_new(pending[path], file.content, sync=True, mode=file.mode)
            os.lchown(pending[path], *file.owner)
        for path, temporary in pending.items():
            temporary.replace(path)
    finally:
        for temporary in pending.values():
            temporary.unlink(missing_ok=True)


def _link(link: str, venv: str) -> bool:
    """Point the documented path at the current virtual environment. Returns whether that changed it."""
    if os.path.realpath(link) == os.path.realpath(venv):
        return False
    temporary = pathlib.Path(f"{venv}.link")
    temporary.unlink(missing_ok=True)
    with closing(open_directory(temporary.parent)) as parent:
        make_link(os.path.relpath(venv, os.path.dirname(link)), temporary.name, parent)
    if os.path.isdir(link) and not os.path.islink(link):
        # The environment of release 1.2.0. mv can also move a directory out of an image layer.
        subprocess.run(["mv", link, f"{venv}.{os.getpid()}"], check=True, timeout=_COMMAND)
    temporary.replace(link)
    return True


def _trial(request: Request, changed: t.Mapping[str, File]) -> str:
    """Run the trials with the staged files mounted over the installed ones, which the scheduled jobs still see.

    The paths stay the same, because hooks, contexts and profiles can name any file of backup_host_files.
    """
    with contextlib.ExitStack() as undo:
        added = {path: file for path, file in changed.items() if not os.path.exists(path)}
        _install(added)
        for path in added:
            undo.callback(os.unlink, path)
        mounts = {path: request.staged(path) for path in changed if path not in added}
        try:
            _run("unshare", "--mount", "true")
        except TrialError:  # an unprivileged container
            undo.callback(_install, {path: _read(path) for path in mounts})
            _install({path: changed[path] for path in mounts})
            mounts = {}
        commands = [["/bin/sh", request.paths["launcher"], *arguments] for arguments in request.trials]
        if _RUNTIME_UNITS.is_dir():
            return _run_as_unit(request, commands, mounts)
        pairs = [word for path, staged in mounts.items() for word in (staged, path)]
        prefix = ["unshare", "--mount", "sh", "-ec", _BIND, "sh", *pairs, "--"] if mounts else []
        return "".join(_run(*prefix, "env", "-i", *command, seconds=_BACKUP) for command in commands)


def _run_as_unit(request: Request, commands: list[list[str]], mounts: t.Mapping[str, str]) -> str:
    """Use the sandbox and the `systemctl edit` overrides of the backup's unit."""
    backup = os.path.basename(request.service)
    unit = _RUNTIME_UNITS / f"{backup.removesuffix('backup.service')}trial.service"
    overrides = _run("systemctl", "show", "--value", "--property=DropInPaths", backup).split()
    lines = [
        *(read_text(path, SOURCE) for path in (request.staged(request.service), *filter(os.path.isfile, overrides))),
        # A timer that elapses during the trial waits, instead of failing at the repository's lock.
        f"[Unit]\nBefore={backup}\n[Service]\nRestart=no\nExecStopPost=\nExecStart=",
        *(f"ExecStart={' '.join(map(_quoted, command))}" for command in commands),
        *(f"BindReadOnlyPaths={staged}:{_quoted(path)}" for path, staged in mounts.items()),
    ]
    try:
        _install({str(unit): File("\n".join([*lines, ""]).encode(), 0o600, (0, 0))})
        _run("systemctl", "daemon-reload")
        _run("systemctl", "stop", unit.name)  # the trial of a killed run
        _wait_for(backup, int(request.patience))
        since = f"--since=@{time.time():.6f}"
        try:
            output, failed = _run("systemctl", "start", unit.name, seconds=_BACKUP + _COMMAND), False
        except TrialError as exc:
            output, failed = str(exc), True
        with contextlib.suppress(TrialError):
            _run("journalctl", "--sync")
            output += _run("journalctl", "--all", "--quiet", "--output=cat", since, f"--unit={unit.name}")
        if failed:
            raise TrialError(output)
        return output
    finally:
        for verb in ("stop", "reset-failed"):
            with contextlib.suppress(TrialError):
                _run("systemctl", verb, unit.name)
        unit.unlink(missing_ok=True)


def _wait_for(backup: str, seconds: int) -> None:
    end = time.monotonic() + seconds
    while _run("systemctl", "show", "--value", "--property=ActiveState", backup).strip() == "activating":
        if time.monotonic() >= end:
            raise BusyError(
                f"{backup} was still running after {seconds} s. Run this playbook again when it has ended, or stop "
                f"it first with systemctl stop {backup}."
            )
        time.sleep(1)


def _quoted(word: str) -> str:
    return json.dumps(word, ensure_ascii=False).replace("%", "%%")


def _run(*command: str, seconds: float = _COMMAND) -> str:
    try:
        done = subprocess.run(
            command, input=b"", stdout=subprocess.PIPE, stderr=subprocess.STDOUT, check=False, timeout=seconds
        )
    except subprocess.TimeoutExpired:
        raise TrialError(f"The command {shlex.join(command)} timed out after {seconds:g} s.") from None
    output = done.stdout.decode(errors="replace")
    if done.returncode:
        raise TrialError(output)
    return output


def main() -> None:
    """Read the request from standard input, and print the result as JSON."""
    request = Request(**json.loads(sys.stdin.read()))
    for number in (signal.SIGHUP, signal.SIGTERM):
        signal.signal(number, signal.default_int_handler)
    staging = request.paths["staging"]
    # If the controller is lost, its next run must not restage the files during this trial.
    with locked_directory(staging, int(request.patience)) as locked:
        busy = (
            f"Another run of this role has locked {staging} for {request.patience} s. Find its process with lslocks, "
            "wait for it or stop it, then run this playbook again."
        )
        try:
            result = switch(request) if locked else {"changed": [], "timeout": busy}
        except BusyError as exc:
            result = {"changed": [], "timeout": str(exc)}
        except TrialError as exc:
            result = {"changed": [], "failed": True, "output": _last_error(str(exc)) or str(exc)}
    json.dump(result, sys.stdout)


if __name__ == "__main__":
    main()
