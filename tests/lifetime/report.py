# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The log, the findings and the costs of one life."""

from __future__ import annotations

import collections
import statistics
import time
from collections.abc import Iterable
from pathlib import Path

from .judge import Finding
from .truth import rfc3339

_COLUMNS = 5


class Report:
    def __init__(self, path: Path) -> None:
        self.path, self.title, self.day = path, "", 0
        #: By kind and circumstances, the first day of each text.
        self.findings = collections.defaultdict[str, dict[str, int]](dict)
        #: Each cost, by day.
        self.costs = collections.defaultdict[str, list[tuple[int, int]]](list)
        self.events = collections.Counter[str]()
        self.checks = collections.Counter[str]()
        self.cpu = collections.Counter[str]()
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(b"")

    def log(self, text: str) -> None:
        with self.path.open("a", encoding="utf-8") as file:
            print(f"{rfc3339(time.time_ns())[11:23]} day {self.day} {text}", file=file)

    def add(self, findings: Iterable[Finding], circumstances: Iterable[str] = ()) -> None:
        suffix = "".join(f" +{one}" for one in circumstances)
        for kind, text in findings:
            if not any(text in texts for label, texts in self.findings.items() if label.split()[0] == kind):
                self.findings[kind + suffix][text] = self.day
                self.log(f"FINDING {kind}{suffix}: {text}")

    def measure(self, name: str, value: int) -> None:
        self.costs[name].append((self.day, value))

    def __str__(self) -> str:
        width = -(-max(self.day, 1) // _COLUMNS)
        ends = range(width, self.day + width, width)
        lines = [
            self.title,
            "  " + ", ".join(f"{name} {count}" for name, count in sorted((self.events + self.checks).items())),
        ]
        lines.append(f"  {'median up to day':32}" + "".join(f"{min(end, self.day):>11}" for end in ends))
        for name, samples in sorted(self.costs.items()):
            columns = ([value for day, value in samples if end - width < day <= end] for end in ends)
            if any(value for _day, value in samples):
                lines.append(
                    f"  {name:32}" + "".join(f"{statistics.median(one):11,.0f}" if one else " " * 11 for one in columns)
                )
        for label, texts in sorted(self.findings.items()):
            text, day = next(iter(texts.items()))
            lines.append(f"  FINDING {label} ({len(texts)}), first on day {day}: {text[:600]}")
        return "\n".join(lines)
