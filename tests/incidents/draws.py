# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What a seed draws: a stream, the operator's habits, and the steps. No draw depends on what a server does."""

from __future__ import annotations

import dataclasses
import random
from typing import Any, TypeVar

_T = TypeVar("_T")
KINDS = {
    "limits": 3,
    "max_msgs": 1.5,
    "max_age": 1,
    "bucket": 3,
    "history_bucket": 1.5,
    "aged_bucket": 2.5,
    "objects": 1.5,
    "work_queue": 2,
    "interest": 1.5,
}
BUCKETS = ("bucket", "history_bucket", "aged_bucket")
QUEUES = ("work_queue", "interest")
_INCIDENTS = {
    "purge": 3,
    "purge_subject": 2,
    "purge_oldest": 1,
    "delete_message": 1,
    "delete_stream": 3,
    "lose_disk": 3,
    "roll_back_disk": 3,
    "kill": 1,
    "empty_meta_file": 1.5,
    "flip_bit": 1.5,
    "replace": 1.5,
}
_EMPTYING = ("delete_stream", "lose_disk")
_RESPONSES = {"undo": 5, "accept": 1.5, "restore": 2, "": 2}
#: The chances of a backup before an incident, and between it and the response.
_HABITS = {(1, 0): 3, (1, 1): 2, (0, 1): 2, (0.5, 0.5): 3, (0, 0): 0.5}


@dataclasses.dataclass(frozen=True)
class Step:
    name: str
    options: dict[str, Any] = dataclasses.field(default_factory=dict)

    def __str__(self) -> str:
        return " ".join([self.name, *(f"{name}={value}" for name, value in self.options.items())])


@dataclasses.dataclass(frozen=True)
class Case:
    """`replicas`: 0 on a single server. `sourced`: another stream copies one of its keys.

    Without `saves_state` and `records_verify`, assess and verify run in check mode. Otherwise their records would
    always be there, as evidence and to keep the last verified set from a prune.
    """

    kind: str
    replicas: int
    sourced: bool
    mode: str
    prunes: bool
    saves_state: bool
    records_verify: bool
    steps: tuple[Step, ...] = dataclasses.field(default=(), repr=False)


def _pick(rng: random.Random, weights: dict[_T, float]) -> _T:
    return rng.choices(list(weights), list(weights.values()))[0]


def _traffic(rng: random.Random, kind: str) -> Step:
    """Harmless. The larger counts take a recreated stream past its old last sequence."""
    weights = {"write": 5.0, "restart": 0.7}
    if kind in (*BUCKETS, "objects"):
        weights |= {"delete_keys": 2, "compact": 0 if kind == "objects" else 2}
    weights |= {"acknowledge": 5 if kind in QUEUES else 0, "expire": 2 if kind == "max_age" else 0}
    name = _pick(rng, weights)
    if name == "write":
        return Step(name, {"count": rng.choice((1, 5, 50, 150)), "hot": rng.random() < 0.5})
    if name == "acknowledge":
        return Step(name, {"count": rng.choice((3, 15, 200)), "skips": rng.random() < 0.3})
    return Step(name)


def _incidents(rng: random.Random, kind: str, replicas: int) -> dict[str, float]:
    """A seed has few kinds of incidents, so that it also repeats one."""
    weights = dict(_INCIDENTS)
    if kind in (*BUCKETS, "objects"):
        del weights["delete_message"]  # buckets deny it
    if kind in ("bucket", "history_bucket"):
        weights["lose_disk"] = 12  # overwrites soon hide it
    if kind == "aged_bucket":
        weights["purge_subject"] = 50  # what leaves it aged
    if replicas:
        del weights["empty_meta_file"], weights["flip_bit"]  # the replica that a client reads would decide
    return {_pick(rng, weights): 1 for _ in range(rng.choice((1, 2, 4)))}


def _response(rng: random.Random, aged: bool) -> list[Step]:
    name = _pick(rng, _RESPONSES | {"undo": 15} if aged else _RESPONSES)
    if name == "undo":
        return [Step(name, {"first": rng.choice(("assess", "history", "restore", "backup"))})]
    if name == "restore":
        return [Step(name, {"part": rng.choice(("", "since", "until")), "copy": rng.random() < 0.4})]
    return [Step(name)] if name else []


def draw(seed: int) -> Case:
    rng = random.Random(seed)
    kind = _pick(rng, KINDS)
    aged = kind == "aged_bucket"
    replicas = _pick(rng, {0: 40 if aged else 14, 1: 1, 3: 1})
    incidents = _incidents(rng, kind, replicas)
    # Without a backup between a response and the next incident, their changes can cancel out in the counts.
    before, between = _pick(rng, _HABITS | {(0, 1): 12} if aged else _HABITS)
    busy = rng.choice((0.2, 0.5, 0.9))

    def perhaps(chance: float, *steps: Step) -> list[Step]:
        return list(steps) if rng.random() < chance else []

    backup = Step("backup")
    steps = [*perhaps(0.5, _traffic(rng, kind)), *perhaps(0.6 if "flip_bit" in incidents else 0.9, backup)]
    for _round in range(rng.choice((1, 2, 2) if replicas else (2, 2, 3))):
        incident = _pick(rng, incidents)
        steps += perhaps(incident == "roll_back_disk", Step("copy_disk"), Step("write", {"count": 10, "hot": False}))
        steps += [*perhaps(busy, _traffic(rng, kind)), *perhaps(busy / 2, _traffic(rng, kind))]
        steps += perhaps(before * (steps[-1:] != [backup]), backup)
        if incident == "empty_meta_file":
            steps += [Step(incident), *perhaps(between, backup), Step("mend_meta_file")]
            continue
        # Nobody may look before the application has carried on.
        writes = rng.choice((5, 50, 150, 150)) if rng.random() < (0.7 if incident in _EMPTYING else busy) else 0
        steps.append(Step(incident, {"writes": writes, "hot": rng.random() < 0.75}))
        steps += [*perhaps(busy / 3, _traffic(rng, kind)), *perhaps(between, backup), *_response(rng, aged)]
    steps += perhaps(steps[-1] != backup, backup)
    mode = "incremental" if rng.random() < (0.9 if aged else 0.7 if "flip_bit" in incidents else 0.4) else "full"
    prunes, saves_state, records_verify = (rng.random() < one for one in (0.15 if aged else 0.6, 0.6, 0.3))
    # From 2.15, a merge keeps the creation time only of an origin. Other incidents would also hit the sourcing stream.
    sourced = kind in BUCKETS and all(one.startswith("purge") for one in incidents) and rng.random() < 0.8
    return Case(kind, replicas, sourced, mode, prunes, saves_state, records_verify, tuple(steps))
