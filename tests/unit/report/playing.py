# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Plays a runbook with the defaults of its role against made-up results of modules."""

from __future__ import annotations

from collections.abc import Mapping
from typing import Any

import yaml
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks import engine

from tools import checkout

Json = dict[str, Any]
PLAYBOOK = "ansible-playbook natsops.jetstream."
#: In place of the templates among the defaults. The others become empty.
INVENTORY: Json = {"repository": "/r", "reports": "/l", "accounts": [{"name": "APP"}], "commands": {}, "system": {}}


def failure(msg: str, **more: Any) -> Json:
    """The result of a module that failed."""
    return {"failed": True, "msg": msg, **more}


class Host:
    """Answers for modules, by their short names. A list has one answer for each call, and its last one stays.

    A function gets the options of the call, and returns the answer.
    """

    def __init__(self, **answers: Any) -> None:
        empty = {"find": {"files": [], "matched": 0}, "stat": {"stat": {"exists": False}}, "backup_info": {}}
        empty |= {"runbook_write": {"unwritable": [], "records": {}}, "site_info": {}}
        self._answers = {**empty, **answers}
        self._asked: list[tuple[str, Json]] = []

    def __call__(
        self,
        module: str,
        options: Mapping[str, Any],
        login: Json | None = None,
        *,
        check: bool = False,
        real: bool = False,
    ) -> Json:
        name = module.removeprefix("jetstream_").rpartition(".")[2]
        answer, before = self._answers[name], len(self.asked(name))
        self._asked.append((name, dict(options)))
        if callable(answer):
            return dict(answer(options))
        return dict(answer[min(before, len(answer) - 1)] if isinstance(answer, list) else answer)

    def asked(self, name: str) -> list[Json]:
        """The options of each call of a module."""
        return [options for module, options in self._asked if module == name]


def variables(verb: str, **own: Any) -> Json:
    """The variables of a role, without its name before them."""
    defaults = yaml.safe_load((checkout.ROOT / "roles" / verb / "defaults/main.yml").read_text(encoding="utf-8"))
    found = {name.removeprefix(f"{verb}_"): value for name, value in defaults.items()}
    found["hosts"] = {}.get
    return {**{name: INVENTORY.get(name, "") if "{{" in str(one) else one for name, one in found.items()}, **own}


def play(verb: str, host: Host, done: Json | None = None, *, check: bool = False, **own: Any) -> Json:
    """The report. `done`: what the tasks of the role register, if the plan lets them run."""
    own = variables(verb, **own)
    plan = engine.plan(verb, own, host, check_mode=check)
    known = {**plan, "done": done if plan["act"] else {}, "failure": "", "check_mode": check}
    assert known["done"] is not None, "the runbook must not act"
    return engine.finish(verb, own, host, {**known, "started_at": "2026-11-22T10:00:00Z"})[0]


def steps(report: Json, part: str = "results") -> list[str]:
    """The results or the plan of a report, one line for each entry."""
    keys = ("status", "detail") if part == "results" else ("reason", "effect")
    return [
        " | ".join([f"{one['step']} {one['object']}", *(one[key] for key in keys if one[key])]) for one in report[part]
    ]


def take_steps(verb: str, host: Host, **own: Any) -> tuple[str, str]:
    """Carry out a confirmed plan. Returns the steps that were done or tried, in their order, and the failure."""
    own = variables(verb, **own)
    plan = engine.plan(verb, own, host, check_mode=False)
    assert plan["act"], plan["decision"]
    done, failed = engine.act({**own, "verb": verb}, host, plan["decision"], print)
    return ", ".join(f"{one['step']} {one['object']}" for one in done["steps"]), failed
