# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The end of a run, when it is known which mirrors and sourcing streams stay live beside their restored origins."""

from __future__ import annotations

import asyncio
import dataclasses
import typing as t

from ..._nats.errors import NatsError
from ..._nats.metadata import STARTS, has_note
from ..._nats.session import Session
from ..._repository.results import RestoreResult
from ..model import Target
from .followers import copying_streams
from .starts import release_starts

_RESTORED = ("created", "replaced", "would_create", "would_replace")


async def conclude(
    session: Session, target: Target, results: t.Sequence[RestoreResult], timeout: float, *, check: bool
) -> list[RestoreResult]:
    """Remove temporary starts, and the warnings about followers that the run has replaced since.

    `results`: in the order of the restores.
    """
    found = {result.stream: result for result in results}
    if not check:
        live = dataclasses.replace(target, changed=frozenset(one.stream for one in results if one.changed))
        await asyncio.gather(*(_release(session, *one, found, timeout) for one in copying_streams(live)))
    later: set[str] = set()
    merged = {one.stream for one in results if one.status == "would_merge"}
    for result in reversed(list(found.values())):
        notes = (*result.warnings, *(one for one in result.pinned if check and one.stream not in merged))
        kept = tuple(one for one in notes if not (one.origin == result.stream and one.stream in later))
        found[result.stream] = dataclasses.replace(result, warnings=kept)
        later.update([result.stream] if result.status in _RESTORED else [])
    return list(found.values())


async def _release(
    session: Session, api: str, config: t.Mapping[str, t.Any], found: dict[str, RestoreResult], timeout: float
) -> None:
    """Release the starts of one stream, and add the warnings to a result in `found`."""
    name, left = config["name"], has_note(dict(config), STARTS)
    names = [*(one.get("name") for one in config.get("sources") or ()), *([name] if left else [])]
    owners = [one for one in names if one in found and (left or found[one].changed)]
    if not (owners and session.js.line.source_identity):
        return
    pinned = [note for one in dict.fromkeys(owners) for note in found[one].pinned if note.stream == name]
    refused = {note.origin for one in owners for note in found[one].warnings if note.cause == "source_update_refused"}
    started = [note.origin for note in pinned if note.origin not in refused]
    try:
        notes = await session.run(lambda js: release_starts(js, api, name, timeout, started))
    except NatsError:
        notes = pinned  # the note in its metadata stays for the next run
    for note in notes:
        result = found[note.origin if note.origin in owners else owners[0]]
        found[result.stream] = dataclasses.replace(result, warnings=(*result.warnings, note))
    if left and found[owners[0]].status == "unchanged":
        found[owners[0]] = dataclasses.replace(found[owners[0]], status="finished")
