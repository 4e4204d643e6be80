# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The files and records that a runbook leaves for later runs, and whether it can write them."""

from __future__ import annotations

import asyncio
import errno
import json

from .._base.files import replace_files
from .._base.homes import is_last_resort, require_private, state_directory
from .._base.paths import is_address
from .._base.writable import obstacle
from .._store.place import StoreError
from .argspec import OPENS, ArgumentSpec
from .module import Context, Outcome

WRITE = ArgumentSpec(
    {
        # The contents are not secret. But they are long, and the log of the host would get them.
        "files": {"type": "dict", "no_log": True},
        "directories": {"type": "list", "elements": "str"},
        "defaults": {"type": "dict"},
        "repository": {"type": "str"},
        "records": {"type": "str", "no_log": True},
        **OPENS,
    },
    required_one_of=(("files", "directories", "defaults", "repository"),),
)


async def write(context: Context) -> Outcome:
    """The work of runbook_write."""
    params, files = context.params, context.params["files"] or {}
    if params["repository"]:
        return await asyncio.to_thread(_records, context)
    if not context.check_mode:
        replace_files(files)
    wanted = params["directories"] or ()
    found = {one: obstacle(one, probe=not context.check_mode) for one in wanted if not is_address(one)}
    unwritable = [
        {
            "directory": directory,
            "exists": one.exists,
            "cause": "full" if one.errno in (errno.ENOSPC, errno.EDQUOT) else "denied",
            "reason": one.reason,
        }
        for directory, one in found.items()
        if one
    ]
    for address in () if context.check_mode else filter(is_address, wanted):
        unwritable += await asyncio.to_thread(_probe, address, context)
    defaults = {name: _usable(name, default) for name, default in (params["defaults"] or {}).items()}
    return Outcome(bool(files), {"unwritable": unwritable, "defaults": defaults})


def _records(context: Context) -> Outcome:
    from .shared.cluster_records import ClusterRecords  # noqa: PLC0415  it loads slowly

    params = context.params
    records = ClusterRecords(params["repository"], params)
    if not params["records"]:
        return Outcome(False, {"records": records.summary()})
    if not context.check_mode:
        records.save(**json.loads(params["records"]))
    return Outcome(True, {})


def _probe(address: str, context: Context) -> list[dict[str, object]]:
    """The entry of `unwritable`, if this login cannot write a record there."""
    from .shared.repository import open_repository  # noqa: PLC0415  it loads slowly

    with open_repository(address, context.params) as repository:
        exists = bool(repository.set_names())
        try:
            repository.records.write("probe", "probe", b"probe")
            repository.records.delete("probe", "probe")
        except StoreError as exc:
            return [{"directory": address, "exists": exists, "cause": "denied", "reason": exc.message}]
    return []


def _usable(name: str, default: str) -> str:
    found = obstacle(default, probe=False)
    if not found:
        return default
    own = state_directory(name)
    # With a second repository beside an existing one, a restore would not find the newest backups.
    if name == "backups" and (found.exists or is_last_resort(own)):
        return default
    require_private(own)
    return own
