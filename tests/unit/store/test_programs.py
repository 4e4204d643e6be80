# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""No program that a module starts can prompt or hang, and its children end with it."""

from __future__ import annotations

import os
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._base import programs
from ansible_collections.natsops.jetstream.plugins.module_utils._sandbox import server
from ansible_collections.natsops.jetstream.plugins.module_utils._store import age, s3
from ansible_collections.natsops.jetstream.plugins.module_utils._store.place import Login, StoreError, parse_place

from servers.ansible import collections_path


def script(path: Path, text: str) -> str:
    path.write_text(f"#!/bin/sh\n{text}\n")
    path.chmod(0o700)
    return str(path)


def test_a_program_has_neither_input_nor_the_terminal_of_the_module() -> None:
    module = f"""
import fcntl, os, termios
from {programs.__name__} import run
fcntl.ioctl(0, termios.TIOCSCTTY, 0)
os.close(os.open("/dev/tty", os.O_RDWR))
print(run(["sh", "-c", "test -t 0 && echo input; (: </dev/tty) && echo terminal; echo $GPG_TTY"], 60, 100))
"""
    outer, inner = os.openpty()
    env = {**os.environ, "PYTHONPATH": str(collections_path()), "GPG_TTY": os.ttyname(inner)}
    try:
        printed = subprocess.check_output([sys.executable, "-c", module], stdin=inner, env=env, start_new_session=True)
    finally:
        os.close(outer)
        os.close(inner)
    assert printed == b"(0, b'\\n')\n"


def test_children_end_at_the_timeout() -> None:
    with programs.start(["sh", "-c", "sleep 600 & echo started; wait"]) as process:
        assert process.stdout.readline() == b"started\n"
        with programs.killed_after(process, 0):
            assert process.stdout.read() == b""  # the child has the pipe too


def test_a_key_arrives_although_an_agent_keeps_the_pipe_open() -> None:
    assert age.key_from("sh -c 'sleep 600 & echo key'") == "key\n"


def test_a_silent_process_is_given_up() -> None:
    with programs.start(["sleep", "600"]) as process:
        with pytest.raises(TimeoutError):
            list(programs.lines(process, 0))
        programs.kill(process)


@pytest.mark.parametrize("size", [1, 1 << 20])
def test_an_age_plugin_that_waits(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, size: int) -> None:
    script(tmp_path / "age", "sleep 600")
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    monkeypatch.setattr(age, "_SECONDS", 0.1)
    with pytest.raises(StoreError, match=r"age .*no progress") as refused:
        list(age.decrypted([b"x" * size], ["AGE-PLUGIN-YUBIKEY-1"]))
    assert refused.value.error == "invalid_options"


def test_a_slow_store_is_not_the_fault_of_age(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    script(tmp_path / "age", "exec cat")
    monkeypatch.setenv("PATH", f"{tmp_path}:{os.environ['PATH']}")
    real, late = time.monotonic, [0.0]
    monkeypatch.setattr(time, "monotonic", lambda: real() + late[0])

    def slow() -> Iterator[bytes]:
        late[0] = 3600
        time.sleep(0.3)  # nothing happens
        yield b"data"

    assert b"".join(age.through_age([], slow())) == b"data"


def test_a_server_binary_that_does_not_end(tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    monkeypatch.setattr(server, "_VERSION_TIMEOUT", 0.1)
    with pytest.raises(server.ServerError, match=r"--version .* 0\.1 s"):
        server.program_version(script(tmp_path / "nats-server", "sleep 600"))


@pytest.mark.parametrize(
    ("profile", "words"),
    [("program", "credential_process .*timed out"), ("role", "credential_process .*timed out"), ("mfa", "mfa_serial")],
)
def test_a_login_that_would_wait(tmp_path: Path, monkeypatch: pytest.MonkeyPatch, profile: str, words: str) -> None:
    role = "role_arn = arn:aws:iam::000000000000:role/any\nsource_profile = program"
    (tmp_path / "config").write_text(
        "[profile program]\ncredential_process = sleep 600\n"
        f"[profile role]\n{role}\n[profile mfa]\n{role}\nmfa_serial = 1"
    )
    monkeypatch.setenv("AWS_CONFIG_FILE", str(tmp_path / "config"))
    monkeypatch.setenv("AWS_SHARED_CREDENTIALS_FILE", os.devnull)
    monkeypatch.setenv("AWS_ENDPOINT_URL", "http://127.0.0.1:1")
    monkeypatch.setenv("AWS_EC2_METADATA_DISABLED", "true")
    monkeypatch.setattr(s3, "_SECONDS", 0.1)
    with pytest.raises(StoreError, match=words):
        s3.S3(parse_place("s3://bucket"), Login(profile=profile)).settings()
