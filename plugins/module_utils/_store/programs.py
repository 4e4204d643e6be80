# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Runs programs that handle keys: commands that print one, and C(age) for what the library pyrage cannot do.

Secret keys never go through a file or a command line, and no error shows what a command printed.
"""

from __future__ import annotations

import contextlib
import os
import shlex
import shutil
import signal
import subprocess
import threading
import typing as t

from .errors import StoreError

#: A key is much smaller. So much fits into a pipe that nobody reads yet.
MOST_KEY = 60_000
_SECONDS = 60.0
_READ = 1 << 20


class AgeError(Exception):
    """What C(age) says about a failure."""


def key_from(command: str) -> str:
    """What a command prints. Raises StoreError after a minute, or if it prints too much."""
    late = threading.Event()

    def end() -> None:
        late.set()
        _kill(process)

    try:
        process: t.Any = subprocess.Popen(
            shlex.split(command),
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            start_new_session=True,
        )
    except (OSError, ValueError, IndexError) as exc:
        reason = exc.strerror if isinstance(exc, OSError) else exc
        raise _refused(f"cannot be started ({reason}). Give a program and its arguments") from None
    timer = threading.Timer(_SECONDS, end)
    timer.start()
    try:
        with process.stdout as output:
            content = output.read(MOST_KEY + 1)
        if len(content) > MOST_KEY:
            raise _refused(f"printed more than {MOST_KEY} bytes. It must print the key only")
        code = process.wait()
    finally:
        timer.cancel()
        _kill(process)
    if late.is_set():
        raise _refused(f"did not end within {_SECONDS:.0f} s. It gets no input, so it must not ask for any")
    if code:
        raise _refused(f"failed with exit code {code}. Run it on this host, as the same user, to see the reason")
    return str(content, "utf-8", "replace")


def _refused(text: str) -> StoreError:
    return StoreError(f"identity_command {text}.", error="invalid_options")


def _kill(process: subprocess.Popen[bytes]) -> None:
    """End a program together with what it has started."""
    with contextlib.suppress(ProcessLookupError, PermissionError):
        os.killpg(process.pid, signal.SIGKILL)
    process.wait()


def has_age() -> bool:
    """Whether the program C(age) is installed."""
    return shutil.which("age") is not None


def through_age(
    arguments: t.Sequence[str], chunks: t.Iterable[bytes], secrets: t.Sequence[str] = ()
) -> t.Iterator[bytes]:
    """What C(age) makes of the chunks. It reads each of the C(secrets) from a pipe. Raises AgeError."""
    pipes = [_filled(secret) for secret in secrets]
    try:
        process: t.Any = subprocess.Popen(
            ["age", *arguments, *(word for pipe in pipes for word in ("-i", f"/dev/fd/{pipe}"))],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            pass_fds=pipes,
            start_new_session=True,  # so that it cannot ask for a passphrase
        )
    finally:
        for pipe in pipes:
            os.close(pipe)
    failed: list[BaseException] = []

    def feed() -> None:
        try:
            with process.stdin as into:
                for chunk in chunks:
                    into.write(chunk)
        except BrokenPipeError:
            pass  # It has ended, and its exit code says why.
        except BaseException as exc:  # it is raised in the thread that reads
            failed.append(exc)

    feeder = threading.Thread(target=feed, daemon=True)
    feeder.start()
    with process.stdout as output, process.stderr as errors:
        try:
            while part := output.read(_READ):
                yield part
            feeder.join()
            if failed:
                raise failed[0]
            said = errors.read(_READ).decode("utf-8", "replace")
            if process.wait():
                raise AgeError(said.partition("\n")[0].removeprefix("age: error: ")[:300])
        finally:
            _kill(process)


def _filled(text: str) -> int:
    reading, writing = os.pipe()
    os.write(writing, text.encode())
    os.close(writing)
    return reading
