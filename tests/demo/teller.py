# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs playbooks, and tells what they say."""

from __future__ import annotations

import textwrap
import time
from typing import Any

from demo.runs import Playbooks


class DemoError(Exception):
    """Something was not as it should be."""


def expect(truth: bool, otherwise: str) -> None:
    """Raise DemoError unless `truth`."""
    if not truth:
        raise DemoError(otherwise)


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
        self.tell(f"natsops.jetstream.{verb} says: {report['sentence']}")
        return report
