# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""jetstream_backup_pin: pins sets, so that they are not removed."""

from __future__ import annotations

import asyncio
import datetime
import typing as t

from .._base import shapes
from .._base.choices import InputError
from .._base.times import format_time
from .._base.values import moment
from .._nats.errors import OptionsError
from .._nats.model import Json
from .._repository.local.sets import parse_moment
from .._repository.prune import Pin
from .argspec import OPENS, ArgumentSpec
from .backup_prune import sets_directory
from .module import Context, Outcome
from .shared.repository import open_repository, parse_address

BACKUP_PIN = ArgumentSpec(
    {
        "path": {"type": "path", "required": True},
        "set": {"type": "str", "default": "latest"},
        "reason": {"type": "str"},
        "until": {"type": "str"},
        "state": {"type": "str", "default": "present", "choices": ["present", "absent"]},
        **OPENS,
    },
    required_if=(("state", "present", ("reason",)),),
)


async def backup_pin(context: Context) -> Outcome:
    """The work of jetstream_backup_pin."""
    return await asyncio.get_running_loop().run_in_executor(None, _pin, context)


def _pin(context: Context) -> Outcome:
    params = context.params
    path, pin = parse_address(params["path"], sets_directory), _wanted(params) if params["state"] == "present" else None
    with open_repository(path, params) as repository:
        name, before = repository.retention.pin(params["set"], pin, check=context.check_mode)
    was, now = (one.text if one else "not pinned" for one in (before, pin))
    diff = {"before": f"{was}\n", "after": f"{now}\n", "before_header": name}
    values: Json = {"path": path, "set": name, "pinned": pin is not None}
    return Outcome(before != pin, values, diff=diff, sentence=f"Backup set {name}: {now}.")


def _wanted(params: t.Mapping[str, t.Any]) -> Pin:
    """Raises OptionsError."""
    reason, until = params["reason"].strip(), (params["until"] or "").strip()
    if not reason:
        raise OptionsError("reason is empty. State why the backup set must be kept, for whoever reviews the pin later.")
    until = _as_stored(until) if until else ""
    if until and parse_moment(until) <= datetime.datetime.now(datetime.timezone.utc):
        raise OptionsError(f"until is in the past ({until}). Specify a future time, or omit the option.")
    return Pin(reason, until)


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
