# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs a module, and hears of each fault point that it passes."""

from __future__ import annotations

import contextlib
import re
import secrets
import signal
import socket
from collections import Counter
from collections.abc import Callable
from pathlib import Path
from typing import Any, NamedTuple

from servers.ansible import CHECKOUT, ModuleProcess

Result = dict[str, Any]
#: A module that passes no point and does not end for so many seconds hangs.
PATIENCE = 400
TRACEBACKS = {"_ansible_tracebacks_for": ["error"]}


class Point(NamedTuple):
    """kind: disk, store, request or answer. name: ends with `#` and how often the run has come here."""

    kind: str
    name: str

    @property
    def place(self) -> str:
        """The name without its number."""
        return self.name.partition("#")[0]

    @property
    def reads(self) -> bool:
        """Whether the step changes nothing."""
        return bool(re.search(r"[:.](INFO|LIST|NAMES|GET|SYS)\b", self.name))


def full_name(module: str) -> str:
    """The name that Ansible knows."""
    return module if module.startswith("runbook_") else f"jetstream_{module}"


def drive(module: str, options: Result, at: Callable[[Point, ModuleProcess], str]) -> Result | None:
    """Run a module. It waits at each point for `at`, which returns a fault of points.py, or "".

    Returns the result; None if the process was killed.
    """
    address = f"natsops-{secrets.token_hex(8)}"
    passed: Counter[str] = Counter()
    with socket.socket(socket.AF_UNIX) as listener:
        listener.bind(f"\0{address}")
        listener.listen()
        listener.settimeout(PATIENCE)
        env = {"NATSOPS_POINTS": address, "NATSOPS_PRELUDE": str(Path(__file__).with_name("points.py"))}
        running = ModuleProcess(full_name(module), {**options, **TRACEBACKS}, env=env)
        try:
            with (
                listener.accept()[0] as connection,
                connection.makefile() as lines,
                contextlib.suppress(ConnectionError),
            ):
                connection.settimeout(PATIENCE)
                for line in lines:
                    kind, place = line.split()
                    passed[place] += 1
                    connection.sendall(f"{at(Point(kind, f'{place}#{passed[place]}'), running)}\n".encode())
            return None if running.process.wait(PATIENCE) == -signal.SIGKILL else running.wait()
        finally:
            running.process.kill()


def kill_at(module: str, options: Result, *points: str) -> None:
    """Kill a module at the first point whose name ends with one of `points`. It must get there."""

    def kill(reached: Point, running: ModuleProcess) -> str:
        if reached.name.endswith(points):
            running.process.kill()
        return ""

    result = drive(module, options, kill)
    assert result is None, f"{module} ended before {points}: {result}"


def trace(module: str, options: Result) -> list[Point]:
    """The points of a run without faults. It must succeed."""
    points: list[Point] = []

    def note(point: Point, _running: ModuleProcess) -> str:
        points.append(point)
        return ""

    result = drive(module, options, note)
    assert result
    assert not result.get("failed"), result["msg"]
    return points


def require_clear(result: Result | None, *, quotes: bool = False) -> None:
    """A failure must have a documented word, and no text of Python in its sentence, unless that `quotes` a value."""
    if result and result.get("failed"):
        word, text = result.get("error"), result["msg"]
        assert word != "unexpected", f"unclear error: {text} {str(result.get('exception'))[-600:]}"
        assert f"`{word}`" in (CHECKOUT / "docs/errors.md").read_text(encoding="utf-8"), f"no such word: {word}"
        assert quotes or not re.search(r"Traceback|\[Errno|\bNone\b|[a-z]Error\b", text), f"unclear error: {text}"
