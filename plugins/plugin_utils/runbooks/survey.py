# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Answers to the surveys of a controller, as what the roles take, and as what a person has to type in."""

from __future__ import annotations

import datetime
import json
import pathlib
import typing as t

from ansible.parsing.dataloader import DataLoader
from ansible_collections.natsops.jetstream.plugins.module_utils._base.arguments import read_options
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.commands import UNSAFE

from .engine import VERBS
from .shared import restoring

#: Operators may start these runbooks only through their workflows.
_WORKFLOWS = {
    "cluster_loss": "cluster loss with approval",
    "evacuate": "evacuation with approval",
    "node_loss": "lost server",
    "quorum_loss": "lost quorum",
    "replace_disks": "new disks with approval",
    "restore": "restore with approval",
    "salvage": "salvage with approval",
    "scale_down": "scale-down with approval",
    "site_failback": "site failback with approval",
    "site_failover": "site failover with approval",
    "site_switch": "site switch with approval",
    "state": "state with approval",
}


def text(value: t.Any) -> str:
    """An answer as the text that was typed in.

    A controller writes answers as YAML under the tag `!unsafe`, and ansible-core 2.19 makes of `''` nothing, of
    `'10'` a number, and of a moment a datetime.
    """
    if value is None:
        return ""
    if isinstance(value, bool):
        return "true" if value else "false"
    if isinstance(value, datetime.datetime):
        moment = value if value.tzinfo else value.replace(tzinfo=datetime.timezone.utc)
        return moment.isoformat().replace("+00:00", "Z")
    if isinstance(value, datetime.date):
        return value.isoformat()
    return str(value).strip()


def lines(value: t.Any, default: t.Sequence[str] = ()) -> list[str]:
    """An answer with one entry per line; `default` if it is empty."""
    entries = value if isinstance(value, list) else text(value).splitlines()
    return [entry for entry in map(text, entries) if entry] or list(default)


def launch(verb: str, variables: t.Mapping[str, t.Any]) -> str:
    """What an operator launches to run a runbook with variables: the answers, and what no survey asks for."""
    what = f"workflow NATS {_WORKFLOWS[verb]}" if verb in _WORKFLOWS else f"job template NATS {verb.replace('_', ' ')}"
    answers, others = [], []
    # A workflow makes its own plan.
    variables = {name: value for name, value in variables.items() if name != f"{verb}_planned_sets"}
    unasked = ("path", "repository", "safety_path", *restoring.without_default(verb))
    for name, value in _with_lists(verb, variables).items():
        own = name.removeprefix(f"{verb}_")
        question = own.replace("_", " ").capitalize()
        if own == "repository" and verb not in _WORKFLOWS:  # a workflow ignores credentials given at launch
            others.append(f"a credential for the repository {_answer(value)}")
        elif own in unasked:
            others.append(f"the inventory variable {name}: {json.dumps(value)}")
        elif isinstance(value, list):
            answers.append(f"{question}{' (one per line)' if len(value) > 1 else ''}: {', '.join(map(_answer, value))}")
        else:
            answers.append(f"{question}: {_answer(value)}")
    return f"{what} with {'; '.join([*answers, *others])}" if variables else what


def _with_lists(verb: str, variables: t.Mapping[str, t.Any]) -> dict[str, t.Any]:
    """The variables of a command, which has each list as one text, with their entries."""
    path = pathlib.Path(__file__).parents[3] / "roles" / verb / "meta" / "argument_specs.yml"
    texts = {name: value for name, value in variables.items() if isinstance(value, str)}
    if not (texts and verb in VERBS):  # somebody else can have written the command
        return dict(variables)
    options = DataLoader().load_from_file(str(path))["argument_specs"]["main"]["options"]
    lists = {name: one for name, one in options.items() if one["type"] == "list"}
    return {**variables, **read_options(lists, texts, f"{verb}_").read}


def _answer(value: t.Any) -> str:
    return text(value[UNSAFE] if isinstance(value, dict) and UNSAFE in value else value)
