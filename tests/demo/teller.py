# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs playbooks, and tells what they say."""

from __future__ import annotations

import contextlib
import json
import shutil
import tempfile
import textwrap
import time
from collections.abc import Callable, Iterator
from pathlib import Path
from typing import Any

from demo.runs import Playbooks
from servers import Server


class DemoError(Exception):
    """Something was not as it should be."""


def expect(truth: bool, otherwise: str) -> None:
    """Raise DemoError unless `truth`."""
    if not truth:
        raise DemoError(otherwise)


@contextlib.contextmanager
def keeping_evidence(servers: Callable[[], list[Server]], work: Path) -> Iterator[None]:
    """After a failure, keep the reports below `work` and each server's log and state. The error gets a note of it."""
    try:
        yield
    except Exception as error:
        kept = Path(tempfile.mkdtemp(prefix="natsops-demo-failed-"))
        for server in servers():
            (kept / f"{server.name}.log").write_text(server.log(), encoding="utf-8")
            (kept / f"{server.name}.json").write_text(json.dumps(server.streams(), indent=1), encoding="utf-8")
            error.add_note(f"{server.name}: {server.monitor('/healthz') if server.running else 'not running'}")
        if (work / "reports").is_dir():
            shutil.copytree(work / "reports", kept / "reports")
        error.add_note(f"Server logs, stream states and reports are in {kept}")
        raise


class Teller:
    """The sentences of a demonstration, each with the time that it took."""

    def __init__(self, playbooks: Playbooks) -> None:
        self.playbooks = playbooks
        self._since = time.monotonic()

    def tell(self, sentence: str) -> None:
        """Print a sentence."""
        now = time.monotonic()
        text = f"{sentence} ({now - self._since:.1f} s)"
        print("\n".join(textwrap.wrap(text, 116, initial_indent=" -  ", subsequent_indent="    ")), flush=True)
        self._since = now

    def play(self, verb: str, outcomes: str, **own: Any) -> dict[str, Any]:
        """Run a playbook that may end so, tell the last word of its report, and return that."""
        report = self.playbooks.run(verb, outcomes, **own)
        self.tell(f"natsops.jetstream.{verb}: {report['sentence']}")
        return report
