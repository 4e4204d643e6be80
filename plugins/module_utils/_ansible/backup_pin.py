# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""jetstream_backup_pin: pins sets, so that they are not removed."""

from __future__ import annotations

import asyncio
import datetime

from .._base import shapes
from .._base.choices import InputError
from .._base.times import format_time
from .._base.values import moment
from .._nats.errors import OptionsError
from .._nats.model import Json
from .._repository.local.prune import Pin, pin, pin_of, unpin
from .._repository.local.sets import choose, listed_sets, parse_moment
from .argspec import ArgumentSpec
from .backup_prune import sets_directory
from .module import Context, Outcome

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


async def backup_pin(context: Context) -> Outcome:
    """The work of jetstream_backup_pin."""
    return await asyncio.get_running_loop().run_in_executor(None, _pin, context)


def _pin(context: Context) -> Outcome:
    params = context.params
    path = sets_directory(params["path"])
    one = choose(listed_sets(path), path, params["set"])
    before = pin_of(one)
    if params["state"] == "absent":
        if before is not None and not context.check_mode:
            unpin(one.path)
        return _pinned(path, one.name, before.text if before else None, None)
    reason, until = params["reason"].strip(), (params["until"] or "").strip()
    if not reason:
        raise OptionsError("reason is empty. Say why the set must stay: whoever cleans up later reads it.")
    until = _as_stored(until) if until else ""
    if until and parse_moment(until) <= datetime.datetime.now(datetime.timezone.utc):
        raise OptionsError(f"until is {until}, which has passed. Give a moment in the future, or leave it out.")
    if before is not None and (before.reason, before.until) == (reason, until):
        return _pinned(path, one.name, before.text, before.text)
    if not context.check_mode:
        pin(one, reason, until)
    return _pinned(path, one.name, before.text if before else None, Pin(reason, until, "").text)


def _as_stored(until: str) -> str:
    """The file of a pin has RFC 3339. Raises OptionsError."""
    try:
        shapes.moment(until, "until")
    except ValueError:
        try:
            return format_time(moment(until, "until"))
        except InputError as exc:
            raise OptionsError(str(exc)) from None
    return until


def _pinned(path: str, name: str, before: str | None, after: str | None) -> Outcome:
    values: Json = {"path": path, "set": name, "pinned": after is not None}
    diff = {"before": f"{before or 'not pinned'}\n", "after": f"{after or 'not pinned'}\n", "before_header": name}
    return Outcome(before != after, values, diff=diff, sentence=f"Set {name}: {after or 'not pinned'}.")
