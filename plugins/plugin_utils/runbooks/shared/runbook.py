# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The functions that make a runbook. engine.py says when each is called."""

from __future__ import annotations

import dataclasses
import typing as t

from ..report import Draft, Json
from .facts import BaseDecision, BaseFacts, Output
from .modules import Ask
from .steps import StepRunner
from .variables import BaseVariables

V = t.TypeVar("V", bound=BaseVariables)
F = t.TypeVar("F", bound=BaseFacts)
D = t.TypeVar("D", bound=BaseDecision)


@dataclasses.dataclass(frozen=True)
class Runbook(t.Generic[V, F, D]):
    """A runbook, with the types of its variables, its facts and its decision."""

    look: t.Callable[[Ask, V, F], D]
    conclude: t.Callable[[F], Draft]
    #: The parts with hooks of their own that a plan does without.
    needless_parts: t.Callable[[F, D], list[str]] | None = None
    #: Where a plan writes, beside the report. Modules that have checked that in the plan's check mode are left out.
    outputs: t.Callable[[V, D], t.Iterable[Output]] | None = None
    act: t.Callable[[StepRunner[t.Any, D]], None] | None = None
    #: The parts that call modules for each account, by the names of their task files. Each gets what the earlier parts
    #: have returned, and returns the results of its modules.
    parts: t.Mapping[str, t.Callable[[Ask, V, F, t.Any], t.Mapping[str, object]]] = dataclasses.field(
        default_factory=dict
    )
    #: Without it, what the tasks registered becomes facts as it is.
    take_results: t.Callable[[F, t.Any], None] | None = None
    look_again: t.Callable[[Ask, V, F], None] | None = None
    #: Files to write beside the report, by their paths.
    files: t.Callable[[F], dict[str, str]] | None = None
    #: The same for a repository in an object store, as the option `records` of runbook_write.
    records: t.Callable[[F], Json] | None = None
    #: Whether its tasks also run in check mode: they predict, or only read.
    runs_in_check_mode: bool = False
    #: Facts for the next node of a workflow, with the values that stand for nothing.
    stats: t.Mapping[str, object] = dataclasses.field(default_factory=dict)
