# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A case is plain data, so that it can be printed, shrunk and played again."""

from __future__ import annotations

import json
from dataclasses import asdict, dataclass, field

#: The lists of a case that hold steps.
PHASES = ("early", "middle", "late", "losses", "away", "after")


class Fault(AssertionError):
    """The judge objects. Shrinking keeps the `kind`."""

    def __init__(self, kind, text):
        super().__init__(f"{kind}: {text}")
        self.kind = kind


class Void(AssertionError):
    """A twin has failed that the collection has not touched, so the case says nothing about the collection."""


@dataclass(frozen=True)
class Case:
    """`streams` are configurations, origins first. A step, a loss and the verb are `{"do": name, **arguments}`.

    Both twins play `early`, `middle` and `after`. Only the second plays `late`, which no restore is asked to bring
    back, and suffers the `losses`. Both play `away` between the two moves of a failback.

    `traffic` seeds what the application does during module runs; with 0 it is idle. `repository` is a `directory`, an
    object `store`, or a directory with an off-site `copy`. `converts`: restores send V1 wherever they would for large
    streams.
    """

    version: str
    servers: int
    streams: list
    early: list
    middle: list
    late: list
    losses: list
    verb: dict
    after: list
    family: str = "backups"
    away: list = field(default_factory=list)
    traffic: int = 0
    repository: str = "directory"
    converts: bool = False

    @classmethod
    def load(cls, path, **changes):
        return cls(**json.loads(path.read_text(encoding="utf-8")) | changes)

    def __str__(self):
        """JSON with one stream or step a line."""
        parts = []
        for name, value in asdict(self).items():
            text = json.dumps(value)
            if isinstance(value, list) and value:
                text = "[\n" + ",\n".join(f"    {json.dumps(one)}" for one in value) + "\n  ]"
            parts.append(f'  "{name}": {text}')
        return "{\n" + ",\n".join(parts) + "\n}"


def arguments(step):
    return {key: value for key, value in step.items() if key != "do"}


def line_of(version):
    return tuple(int(part) for part in version.split(".")[:2])
