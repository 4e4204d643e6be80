# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""jetstream_backup_prune: removes old sets."""

from __future__ import annotations

import asyncio
import math
import typing as t

from ansible.module_utils.common.arg_spec import ArgumentSpecValidator

from .._base.arguments import read_options
from .._base.notes import Note
from .._base.text import count, listing, size, time_ranges, window_change
from .._base.times import with_both_names
from .._nats.errors import OptionsError
from .._nats.model import Json
from .._repository.local.directory import normal_path
from .._repository.local.retention import Keep
from .._repository.local.sets import check_repository
from .._repository.local.wrong_path import SETS, account_path, has_sets, wrong_path_error
from .._repository.prune import Freed, Pruned
from .._repository.window import continuous_history
from .._store.place import parse_place
from .argspec import PROGRESS, STORE, ArgumentSpec
from .module import Context, Outcome
from .shared.repository import open_repository, parse_address
from .shared.sentences import prune_sentence

_COUNTS = ("last", "hourly", "daily", "weekly", "monthly", "yearly")
_RULES = ("keep_days", "keep_within", "keep_recovery_window", *(f"keep_{name}" for name in _COUNTS))
BACKUP_PRUNE = ArgumentSpec(
    {
        "path": {"type": "path", "required": True},
        "copies": {"type": "list", "elements": "str", "default": []},
        "keep_days": {"type": "float"},
        **PROGRESS,
        **STORE,
        "keep_within": {"type": "str"},
        "keep_recovery_window": {"type": "str", "aliases": ["recovery_window"]},
        **{f"keep_{name}": {"type": "int"} for name in _COUNTS},
    },
    required_one_of=(_RULES,),
)


async def backup_prune(context: Context) -> Outcome:
    """The work of jetstream_backup_prune."""
    return await asyncio.get_running_loop().run_in_executor(None, _prune, context)


def _keep(params: t.Mapping[str, t.Any]) -> Keep:
    """The retention rules in a module's options. Raises OptionsError."""
    for name in _COUNTS:
        value = params[f"keep_{name}"]
        if value is not None and value < 1:
            raise OptionsError(f"keep_{name} must be at least 1, not {value}. Omit the option to disable this rule.")
    days = params["keep_days"]
    if days is not None and not 0 <= days < math.inf:
        raise OptionsError(f"keep_days must be a finite number of at least 0, not {days}.")
    return Keep(**{name.removeprefix("keep_"): params[name] for name in _RULES})


def keep_of(rules: t.Mapping[str, object]) -> Keep:
    """The retention rules in a dictionary such as `backup_keep`. Raises OptionsError."""
    spec = {name: BACKUP_PRUNE.argument_spec[name] for name in _RULES}
    given = read_options(spec, {f"keep_{name}": value for name, value in rules.items()})
    checked = ArgumentSpecValidator(spec).validate(given.read)
    if errors := given.errors or checked.error_messages or ([] if rules else ["keep is empty."]):
        raise OptionsError(" ".join(errors))
    return _keep(checked.validated_parameters)


def sets_directory(given: str) -> str:
    """The directory of an account's sets. Raises PathError that names the right one."""
    path = account_path(normal_path(given))
    if not has_sets(path):
        raise wrong_path_error(path, (SETS,), "an account directory with backup sets")
    check_repository(path)
    return path


def _prune(context: Context) -> Outcome:
    params, keep = context.params, _keep(context.params)
    path = parse_address(params["path"], sets_directory)
    with open_repository(path, params, brief=True) as repository:
        newest = {one.place: one.newest for one in repository.copies()} if params["copies"] else {}
        copies = {place: newest.get(place, "") for place in map(str, map(parse_place, params["copies"]))}
        plan = repository.retention.prune(keep, check=context.check_mode, copies=copies)
    done = plan.freed or Freed()
    window = {
        "before": [one.dump() for one in continuous_history(one.set for one in plan.decisions)],
        "after": [one.dump() for one in continuous_history(one for one, _reason in plan.kept)],
    }
    values: Json = {
        "path": path,
        "removed": [one.name for one in plan.removed],
        "kept": [
            with_both_names({"set": one.name, "finished_at": one.finished_at, "reason": reason})
            for one, reason in plan.kept
        ],
        "not_copied": _not_copied(plan),
        "damaged": list(plan.damaged),
        "recovery_window": window,
    }
    if plan.freed is not None:
        values["bytes"] = done.size
    sentence = prune_sentence(values["removed"], len(plan.kept), check=context.check_mode)
    table = _table(plan)
    if window["before"]:
        sentence += f" Recovery window: {window_change(window)}."
        table += "".join(f"recovery window {side + ':':<8}{time_ranges(ranges)}\n" for side, ranges in window.items())
    for one in values["not_copied"]:
        sentence += f" Kept {count(len(one['sets']), 'old backup set')} not yet copied to {one['dest']}."
    if done.size:
        sentence += f" {'Would remove' if context.check_mode else 'Removed'} {size(done.size)} of unreferenced data."
    if done.postponed:
        sentence += (
            " A copy or fetch is running or was recently killed, so a later run will remove the unreferenced data."
        )
    lost = (
        f"Backup data of {listing(plan.damaged, 5)} is missing from {path}. Retention keeps intact backup sets "
        "instead. Take a new backup, or repair an off-site copy with sets: all."
    )
    warnings = (Note("repository_damaged", lost, cause="data_missing"),) if plan.damaged else ()
    changed = bool(plan.removed or done.size)
    return Outcome(changed, values, diff={"prepared": table}, warnings=warnings, sentence=sentence)


def _not_copied(done: Pruned) -> list[Json]:
    """The places for which old sets stay, each with these sets."""
    places = sorted({place for one in done.decisions for place in one.waits_for})
    return [
        {"dest": place, "sets": [one.set.name for one in done.decisions if place in one.waits_for]} for place in places
    ]


def _table(done: Pruned) -> str:
    """One line for each set, the newest first: what happens to it, and why."""
    lines = [f"{one.set.name:<18}{'keep' if one.kept else 'remove':<8}{one.reason}" for one in reversed(done.decisions)]
    return "\n".join([f"{'set':<18}{'action':<8}rule", *lines, ""])
