# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs each module in a process of its own, forked from one that has imported the collection."""

from __future__ import annotations

import collections
import dataclasses
import json
import multiprocessing
import signal
from collections.abc import Callable
from multiprocessing.connection import Connection
from pathlib import Path
from typing import Any

from .clock import Clock

Result = dict[str, Any]
#: Called when a continuous backup pauses, with whether its interval succeeded. Returns whether the next is the last.
Pause = Callable[[bool], bool]
_TIMEOUT = 300


class KilledError(Exception):
    """The injected kill has ended the job."""


@dataclasses.dataclass(frozen=True)
class Fault:
    """`at`: how many points for this kind of fault the module passes before it."""

    kind: str
    at: int


@dataclasses.dataclass(frozen=True)
class Call:
    module: str
    arguments: dict[str, Any]
    clock: Clock
    home: Path
    fault: Fault | None = None
    plant: str = ""


def run(call: Call, pause: Pause | None = None) -> tuple[Result, collections.Counter[str]]:
    """The module's result, and what `instrument` has counted. Raises KilledError."""
    context = multiprocessing.get_context("forkserver")
    context.set_forkserver_preload(["lifetime.instrument"])
    ours, theirs = context.Pipe()
    process = context.Process(target=_child, args=(call, theirs))
    process.start()
    theirs.close()
    try:
        while ours.poll(_TIMEOUT):
            message = ours.recv()
            if not isinstance(message, bool):
                return json.loads(message[0]), message[1]
            assert pause
            ours.send((pause(message), call.clock))
        raise TimeoutError(f"{call.module} did not respond within {_TIMEOUT} s")
    except (EOFError, ConnectionError):
        process.join()
        if call.fault and process.exitcode == -signal.SIGKILL:
            raise KilledError from None
        raise
    finally:
        ours.close()
        process.kill()
        process.join()


def _child(call: Call, parent: Connection) -> None:
    from . import instrument  # importing it changes the collection's clock

    instrument.run(call, parent)
