# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Deletes a stream that is about to be replaced, and removes what a failed restore left."""

from __future__ import annotations

from ..._base.waiting import Deadline
from ..._nats.api import JetStream
from ..._nats.errors import ApiError, NatsError, PermissionDeniedError, RequestTimeoutError
from ..._nats.model import Json
from ..._repository.errors import ConflictError, LockedError
from ..model import Plan
from .marker import RestoreLock, marker_of, seconds_until_dropped

_CLEAN_UP = 20.0


async def delete_if_there(js: JetStream, name: str) -> None:
    """Delete a stream, if it exists."""
    try:
        await js.delete_stream(name)
    except ApiError as exc:
        if exc.error != "stream_not_found":
            raise


async def delete_old(js: JetStream, plan: Plan) -> None:
    """Delete the stream that the plan has seen, and no other one of its name. Raises ConflictError."""
    now = await js.find_stream(plan.name)
    if now is None:
        return
    if plan.existing is None or not now.is_same(plan.existing):
        raise ConflictError(
            f"Cannot replace stream {plan.name}: another client deleted and recreated it during this run. The new "
            "stream is unchanged. Inspect it, then run again."
        )
    try:
        await delete_if_there(js, plan.name)
    except RequestTimeoutError:
        # A cluster may not answer if somebody creates the stream again at once.
        then = await js.find_stream(plan.name)
        if then is not None and then.is_same(now):
            raise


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


async def remove_failed_restore(js: JetStream, name: str, presence: RestoreLock) -> None:
    """Remove what a failed restore of this run left on the server. Gives up silently if the server does not answer."""
    deadline = Deadline(_CLEAN_UP)
    clean = 0
    while not js.connection.gone and await deadline.pause(0.5 if js.clustered else 0.2):
        try:
            if await presence.others():
                return
            # Right before the deletion, since an application can create the stream at any moment.
            found = await js.find_stream(name)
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
