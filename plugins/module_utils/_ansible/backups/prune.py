# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The modules that remove old sets, and that pin sets so that they are not removed."""

from __future__ import annotations

import asyncio
import datetime
import math
import typing as t

from ..._files.names import is_address
from ..._nats.errors import OptionsError
from ..._nats.model import Json
from ..._repository.directory import normal_path
from ..._repository.places.last_copy import newest_copy
from ..._repository.places.prune import PrunedPlace, prune_place
from ..._repository.sets.pins import Pin, pin, pin_of, unpin
from ..._repository.sets.prune import Pruned, prune
from ..._repository.sets.retention import Keep, parse_within
from ..._repository.sets.sets import check_repository, choose, parse_moment, sets_of
from ..._repository.wrong_path import SETS, account_place, has_sets, wrong_place
from ..._shape.time_names import with_both_names
from ..._store.place import parse_place
from ..._store.versions import Locks
from ..._text.amounts import count, listing, size
from ..._text.note import Note
from ..argspec import PROGRESS, STORE, ArgumentSpec
from ..module import Context, Outcome
from ..sentences import pruned
from .places import account_at, login_of

_COUNTS = ("last", "hourly", "daily", "weekly", "monthly", "yearly")
_RULES = ("keep_days", "keep_within", *(f"keep_{name}" for name in _COUNTS))
BACKUP_PRUNE = ArgumentSpec(
    {
        "path": {"type": "path", "required": True},
        "copies": {"type": "list", "elements": "str", "default": []},
        "keep_days": {"type": "float"},
        **PROGRESS,
        **STORE,
        "keep_within": {"type": "str"},
        **{f"keep_{name}": {"type": "int"} for name in _COUNTS},
    },
    required_one_of=(_RULES,),
)
BACKUP_PIN = ArgumentSpec(
    {
        "path": {"type": "path", "required": True},
        "set": {"type": "str", "default": "latest"},
        "reason": {"type": "str"},
        "until": {"type": "str"},
        "state": {"type": "str", "default": "present", "choices": ["present", "absent"]},
    },
    required_if=(("state", "present", ("reason",)),),
)


async def backup_prune(context: Context) -> Outcome:
    """The work of jetstream_backup_prune."""
    return await asyncio.get_running_loop().run_in_executor(None, _prune, context)


async def backup_pin(context: Context) -> Outcome:
    """The work of jetstream_backup_pin."""
    return await asyncio.get_running_loop().run_in_executor(None, _pin, context)


def _keep(params: t.Mapping[str, t.Any]) -> Keep:
    """The retention rules in a module's options. Raises OptionsError."""
    for name in _COUNTS:
        value = params[f"keep_{name}"]
        if value is not None and value < 1:
            raise OptionsError(f"keep_{name} must be 1 or more, not {value}. Leave it out if it should keep nothing.")
    days = params["keep_days"]
    if days is not None and not 0 <= days < math.inf:
        raise OptionsError(f"keep_days must be 0 or more and finite, not {days}.")
    if params["keep_within"] is not None:
        parse_within(params["keep_within"])
    return Keep(**{name.removeprefix("keep_"): params[name] for name in _RULES})


def account_directory(given: str) -> str:
    """The directory of an account's sets. Raises PathError that names the right one."""
    path = account_place(normal_path(given))
    if not has_sets(path):
        raise wrong_place(path, (SETS,), "the directory of an account's sets")
    check_repository(path)
    return path


def _prune(context: Context) -> Outcome:
    params, keep = context.params, _keep(context.params)
    if is_address(params["path"]):
        if params["copies"]:
            raise OptionsError("copies is only for a directory. Nothing is copied from a place, so leave it out.")
        path = params["path"].rstrip("/")
        store, account = account_at(path, params, brief=True)
        done = prune_place(store, account, keep, lambda: Locks(store.place, login_of(params)), check=context.check_mode)
    else:
        path = account_directory(params["path"])
        places = [str(parse_place(one)) for one in params["copies"]]
        copies = {place: newest_copy(path, place) for place in places}
        done = PrunedPlace(prune(path, keep, check=context.check_mode, copies=copies))
    plan = done.plan
    values: Json = {
        "path": path,
        "removed": [one.name for one in plan.removed],
        "kept": [
            with_both_names({"set": one.name, "finished_at": one.finished_at, "reason": reason})
            for one, reason in plan.kept
        ],
        "not_copied": _not_copied(plan),
    }
    if is_address(params["path"]):
        values.update(bytes=done.size, damaged=list(done.damaged))
    sentence = pruned(values["removed"], len(plan.kept), check=context.check_mode)
    for one in values["not_copied"]:
        sentence += f" Kept {count(len(one['sets']), 'old set')} for {one['dest']}, which is behind."
    if done.size:
        sentence += f" Removed {size(done.size)} of data that no set needs."
    if done.postponed:
        sentence += " A copy or a fetch is at work there, or was killed just now, so a later run removes the data."
    lost = f"{path} has lost data of {listing(done.damaged, 5)}. Whole sets are kept instead. Copy with sets: all."
    warnings = (Note("repository_damaged", lost),) if done.damaged else ()
    changed = bool(plan.removed or done.size)
    return Outcome(changed, values, diff={"prepared": _table(plan)}, warnings=warnings, sentence=sentence)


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


def _pin(context: Context) -> Outcome:
    params = context.params
    path = account_directory(params["path"])
    one = choose(sets_of(path), path, params["set"])
    before = pin_of(one)
    if params["state"] == "absent":
        if before is not None and not context.check_mode:
            unpin(one.path)
        return _pinned(path, one.name, before.text if before else None, None)
    reason, until = params["reason"].strip(), (params["until"] or "").strip()
    if not reason:
        raise OptionsError("reason is empty. Say why the set must stay: whoever cleans up later reads it.")
    if until and parse_moment(until) <= datetime.datetime.now(datetime.timezone.utc):
        raise OptionsError(f"until is {until}, which has passed. Give a moment in the future, or leave it out.")
    if before is not None and (before.reason, before.until) == (reason, until):
        return _pinned(path, one.name, before.text, before.text)
    if not context.check_mode:
        pin(one, reason, until)
    return _pinned(path, one.name, before.text if before else None, Pin(reason, until, "").text)


def _pinned(path: str, name: str, before: str | None, after: str | None) -> Outcome:
    values: Json = {"path": path, "set": name, "pinned": after is not None}
    diff = {"before": f"{before or 'not pinned'}\n", "after": f"{after or 'not pinned'}\n", "before_header": name}
    return Outcome(before != after, values, diff=diff, sentence=f"Set {name}: {after or 'not pinned'}.")
