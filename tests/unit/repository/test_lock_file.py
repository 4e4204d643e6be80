# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Who waits for the lock of a directory, and how it works on shares with other locks or none."""

from __future__ import annotations

import errno
import fcntl
import os
import subprocess
import sys
import time
from types import SimpleNamespace

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._base.locks import locked_directory
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.errors import LockedError, PathError
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local import lock_file
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.directory import Staging, os_errors

from servers.share import refuse, without_locks

HOLDER = """
import sys, pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.directory import Staging
from servers.share import without_locks
without_locks(pytest.MonkeyPatch())
with Staging(sys.argv[1]):
    print("locked", flush=True)
    sys.stdin.read()
"""


@pytest.fixture
def path(tmp_path):
    return str(tmp_path / "APP")


@pytest.fixture
def file(tmp_path):
    return tmp_path / ".APP.natsops-lock"


@pytest.fixture
def holder(path):
    """Another process that has the lock on a file system without locks."""
    env = {**os.environ, "PYTHONPATH": os.pathsep.join(sys.path)}
    pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
    with subprocess.Popen([sys.executable, "-c", HOLDER, path], env=env, **pipes) as process:
        assert process.stdout.readline() == b"locked\n"
        yield process


@pytest.fixture
def steps(monkeypatch):
    """What happens during each pause of a waiting run. A pause takes two seconds."""
    planned, clock = [], [0.0]

    def sleep(_seconds):
        clock[0] += 2
        if planned:
            planned.pop(0)()

    monkeypatch.setattr(lock_file, "time", SimpleNamespace(monotonic=lambda: clock[0], sleep=sleep))
    return planned


def locked(file, text):
    opened = file.open("w", encoding="utf-8")
    fcntl.flock(opened, fcntl.LOCK_EX)
    print(text, end="", file=opened, flush=True)
    return opened


def refusal(path):
    with pytest.raises(LockedError) as caught, Staging(path):
        pass
    return caught.value.message


def test_a_long_wait_outlasts_an_interval_that_has_not_signed_yet(path, file, steps):
    with locked(file, "archive process 1\n") as lock:
        steps += [time.time] * 5 + [lambda: lock.truncate(0), lock.close]
        with Staging(path):
            assert not steps


def test_the_text_of_a_killed_run_is_not_that_of_the_next_owner(path, file, steps):
    with subprocess.Popen(["true"]) as ended:
        pass
    with locked(file, f"process {ended.pid} on {os.uname().nodename} since 2026-01-01T00:00:00Z\n") as lock:
        steps.append(lock.close)
        with Staging(path):
            assert not steps


def test_smb_denies_access_to_a_locked_file(path, file, steps):
    file.touch()
    with pytest.MonkeyPatch.context() as held:
        for module, name in ((fcntl, "flock"), (os, "pread"), (os, "read")):
            refuse(held, module, name, errno.EACCES)
        assert "Another run" in refusal(path)
        steps += [time.time] * 5 + [held.undo]
        with Staging(path):
            assert not steps


@pytest.mark.parametrize("number", [errno.ENOLCK, errno.ENOSYS, errno.EOPNOTSUPP, errno.EINVAL])
def test_runs_exclude_each_other_without_locks(path, tmp_path, monkeypatch, number):
    without_locks(monkeypatch, number)
    for _run in range(2):
        with Staging(path) as first:
            assert f"process {os.getpid()}" in refusal(path)
            assert os.path.isdir(first.stage)
    assert os.listdir(tmp_path) == []


@pytest.mark.parametrize("has_locks", [False, True])
def test_a_claim_ends_with_its_process(path, tmp_path, holder, monkeypatch, has_locks):
    if not has_locks:
        without_locks(monkeypatch)
    assert f"process {holder.pid}" in refusal(path)
    holder.kill()
    holder.wait()
    with Staging(path):
        assert f"process {os.getpid()}" in refusal(path)
    assert os.listdir(tmp_path) == []


def test_a_run_without_locks_respects_one_with_them(path, monkeypatch):
    with Staging(path):
        without_locks(monkeypatch)
        assert f"process {os.getpid()}" in refusal(path)


@pytest.mark.parametrize("other", ["host", "container"])
def test_a_claim_from_elsewhere_stays_until_it_is_removed(path, file, holder, monkeypatch, other):
    holder.kill()
    holder.wait()
    own = f" on {os.uname().nodename} " if other == "host" else f" {os.stat('/proc/self/ns/pid').st_ino} "
    file.write_text(file.read_text().replace(own, " on elsewhere " if other == "host" else " 1 "))
    without_locks(monkeypatch)
    message = refusal(path)
    assert all(word in message for word in ("does not support locks", f"remove {file}", "rpc.statd"))
    file.unlink()
    with Staging(path):
        pass


def test_a_claim_ends_with_a_restart_although_its_process_id_is_in_use(path, file, holder, monkeypatch):
    with open("/proc/sys/kernel/random/boot_id", encoding="utf-8") as boot:
        file.write_text(file.read_text().replace(boot.read().strip(), "an-earlier-boot"))
    without_locks(monkeypatch)
    with Staging(path):
        assert holder.poll() is None


def test_of_two_runs_that_find_a_killed_one_the_first_wins(path, file, holder, monkeypatch):
    claim, write_all = file.read_bytes(), lock_file.write_all
    file.write_bytes(claim.replace(b" without locks ", b" without locks earlier-"))

    def overtaken(descriptor, content):
        with file.open("ab") as other:
            other.write(claim)
        write_all(descriptor, content)

    without_locks(monkeypatch)
    monkeypatch.setattr(lock_file, "write_all", overtaken)
    assert f"process {holder.pid}" in refusal(path)
    monkeypatch.setattr(lock_file, "write_all", write_all)
    holder.kill()
    holder.wait()
    with Staging(path):  # its own lost claim is no obstacle
        pass


def test_an_empty_lock_file_is_free_after_a_while(path, file, steps, monkeypatch):
    file.touch()
    without_locks(monkeypatch)
    steps += [time.time] * 3
    with Staging(path):
        assert not steps


def test_a_directory_without_locks_names_the_cause(tmp_path, monkeypatch):
    refuse(monkeypatch, fcntl, "flock", errno.ENOSYS)
    with pytest.raises(PathError) as caught, os_errors(str(tmp_path)), locked_directory(tmp_path, 0):
        pass
    assert all(word in caught.value.message for word in (str(tmp_path), "does not support locks", "Enable locks"))
