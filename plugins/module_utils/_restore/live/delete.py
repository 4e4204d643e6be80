# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Sends STREAM.DELETE, and removes the streams that this collection has created: probes and failed restores.

Only `ReplacedStream.delete` may delete a user's stream. `tests/unit/test_contract.py` lists who calls what.
"""

from __future__ import annotations

import contextlib

from ..._base.changes import tracker
from ..._base.paths import is_probe
from ..._base.waiting import Deadline
from ..._nats.api import JetStream
from ..._nats.errors import STREAM_OFFLINE, ApiError, NatsError, PermissionDeniedError, RequestTimeoutError, or_none
from ..._nats.model import Json, StreamInfo
from ..._repository.errors import ConflictError, LockedError
from ..errors import OccupiedError
from .marker import RestoreLock, marker_of, seconds_until_dropped

_CLEAN_UP = 20.0


async def delete_if_there(js: JetStream, name: str, seen: StreamInfo | None = None) -> None:
    """Delete a stream without any safeguard. With `seen`, a timeout is an error only if that stream still exists."""
    try:
        await or_none(js.delete_stream(name), "stream_not_found")
    except RequestTimeoutError:
        # A cluster may not answer if somebody creates the stream again at once.
        if seen is None or ((now := await js.find_stream(name)) is not None and now.is_same(seen)):
            raise


async def delete_probe(js: JetStream, name: str) -> None:
    """Delete a trial stream or a reservation, if it exists."""
    if not is_probe(name):
        raise ValueError(f"{name} is not a probe stream")
    await or_none(js.delete_stream(name), "stream_not_found")


async def discard_probe(js: JetStream, name: str) -> None:
    """Delete a trial stream, and never fail. If it stays, the next restore of its stream removes it."""
    for _attempt in range(2):
        with contextlib.suppress(NatsError):
            await delete_probe(js, name)
            return


async def delete_leftover(js: JetStream, leftover: StreamInfo, *, is_change: bool = True) -> None:
    """Delete what an interrupted restore left. Raises OccupiedError if another client has taken it over.

    Without `is_change`, this run has created it, as a probe.
    """
    now = await js.find_stream(leftover.name)
    if now is None:
        return
    if not (marker_of(now) and now.is_same(leftover)):
        raise OccupiedError(f"Another client changed stream {now.name}.")
    await delete_if_there(js, now.name, now)
    if is_change:
        tracker.record()


async def clear_hidden_stream(js: JetStream, config: Json, presence: RestoreLock, *, replace: bool) -> None:
    """The server says that the name in `config` is taken, but shows no such stream. Return when the name is free.

    In a cluster, an aborted restore can leave such a hidden stream. If one creates a stream with exactly the
    configuration of that restore, the hidden stream appears, empty. Any other configuration is refused. That way, this
    run recognizes what an earlier run left. It leaves the restore of somebody else alone, and raises ConflictError,
    unless `replace` is set. Raises LockedError while another run is at work.
    """
    name = config["name"]
    deadline = Deadline(seconds_until_dropped(js))
    while deadline.left:
        if await js.find_stream(name) is not None:
            return
        if await presence.others():
            raise LockedError(f"Another run is restoring stream {name}. Wait for it to finish, then run again.")
        await deadline.pause(0.5)
    try:
        await js.create_stream(config)
    except (ApiError, RequestTimeoutError):
        pass  # older versions create it, and still report an error
    found = await js.find_stream(name)
    if (found is not None and marker_of(found) == presence.marker and not found.state.messages) or (
        found is None and replace
    ):
        await delete_if_there(js, name)
    elif found is None:
        raise ConflictError(
            f"Cannot restore stream {name}: another client has an unfinished restore of it, so the server does not "
            "list it yet. Wait for that restore to finish. If it was aborted, delete the stream (nats stream rm) or "
            "set on_conflict to replace. Then run again."
        )


async def _find_if_led(js: JetStream, name: str) -> StreamInfo | None:
    """A stream on a crashed server times out at first. Minutes later, the cluster reports it as offline."""
    with contextlib.suppress(RequestTimeoutError):
        return await or_none(js.find_stream(name), STREAM_OFFLINE)
    return None


async def remove_failed_restore(js: JetStream, name: str, presence: RestoreLock, *, unreceived: bool = False) -> None:
    """Remove what a failed restore of this run left on the server. Gives up silently if the server does not answer.

    `unreceived`: no server has taken the snapshot, so the stream may have no leader that could respond.
    """
    deadline = Deadline(_CLEAN_UP)
    clean = 0
    while not js.connection.gone and await deadline.pause(0.5 if js.clustered else 0.2):
        try:
            if await presence.others():
                return
            # Right before the deletion, since an application can create the stream at any moment.
            found = await (_find_if_led(js, name) if unreceived else js.find_stream(name))
            if found is not None and marker_of(found) != presence.marker:
                return
            if found is not None or js.clustered:
                # In a cluster, the name can be taken although the server shows no stream.
                await delete_if_there(js, name)
                return
            clean += 1
            if clean > 3:
                return
        except PermissionDeniedError:
            return  # the rest has our marker, so a later run with more rights removes it
        except NatsError:
            pass
