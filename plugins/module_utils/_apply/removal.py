# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Deletes a stream: what speaks against it, and a backup that has everything up to the last acknowledged message."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import os
import typing as t

from .._archive.errors import ArchiveError
from .._backup.look import check_memory
from .._backup.stream import backup_stream
from .._backup.transfer import BackupOptions
from .._nats.api import JetStream
from .._nats.errors import ApiError, ConnectionLostError, NatsError, PermissionDeniedError
from .._nats.model import ConsumerInfo, Json, Listing, StreamInfo
from .._nats.session import Session
from .._repository import safety_place as safety
from .._repository.checks import compare
from .._repository.checks.inspect import Backup, inspect
from .._repository.errors import BackupError
from .._repository.safety_place import SafetyPlace
from .._repository.writer import in_thread
from .._restore.live.delete_streams import delete_if_there
from .._restore.live.reservation import Reservation, has_room, reserved_for
from .._restore.live.restore_marker import RestoreLock
from .._restore.live.stop_publishers import give_subjects_back, take_subjects, wait_until_quiet, with_own_subjects
from .._restore.recover.recreated import last_seq
from .._text.amounts import count, listing
from .model import ApplyError, Loss, Rules
from .stream_checks import refused, require_whole

_LOOKS = 3
#: The stream was deleted for good. No later run has to bring it back.
DELETED = "deleted"


def place_of(js: JetStream, account: str, name: str, root: str) -> tuple[SafetyPlace, str]:
    """Where the backups of a stream go before it is deleted, and the name of its cluster there."""
    info = js.connection.info
    return SafetyPlace(root or safety.default_root(), account, name), str(
        info.get("cluster") or info.get("server_name") or ""
    )


def check_place(root: str) -> None:
    """Refuse a directory inside a repository, where the backup would look like a part of it. Raises PathError."""
    safety.check_root(root, os.path.join(root, "none"), "backup_path")


async def check_removal(js: JetStream, live: StreamInfo, rules: Rules) -> tuple[Loss, ...]:
    """Raise ApplyError if the stream may not be deleted. Returns what goes with it."""
    messages, consumers = (int(live.state.get(key) or 0) for key in ("messages", "consumer_count"))
    if rules.backup_path and last_seq(live.state):
        check_memory(js, live)
        check_place(rules.backup_path)
    if not rules.force:
        require_whole(live)
        _need_empty(live)
        copies = await _copies(js, live.name)
        if copies:
            text = f"{listing(copies)} copy from it. Delete them first, or set force."
            raise refused(live.name, text, error="stream_in_use")
    held = f"{count(messages, 'message')} and {count(consumers, 'consumer')} would go with the stream"
    return (Loss("state", messages, exact=True, sentence=held),) if messages or consumers else ()


def _need_empty(live: StreamInfo) -> None:
    messages, consumers = (int(live.state.get(key) or 0) for key in ("messages", "consumer_count"))
    if messages or consumers:
        has = [count(messages, "message")] * bool(messages) + [count(consumers, "consumer")] * bool(consumers)
        text = f"it has {' and '.join(has)}. To delete it all the same, set force. It is backed up first if"
        raise refused(live.name, f"{text} backup_path is set.", error="stream_not_empty")


async def _copies(js: JetStream, name: str) -> list[str]:
    """The streams of the account that copy from this one."""
    try:
        streams = await js.streams()
    except PermissionDeniedError:
        return []
    return [
        info.name
        for info in streams.items
        for origin in [info.config.get("mirror") or {}, *(info.config.get("sources") or [])]
        if origin.get("name") == name and not origin.get("external")
    ]


async def remove_stream(js: JetStream, live: StreamInfo, rules: Rules) -> str:
    """Delete the stream, after a backup if the rules name a path. Returns the path of that backup."""
    async with RestoreLock(js, live.name):
        if with_own_subjects(live.config) is not None:
            await end_reservation(js, live.name)
        if rules.backup_path and last_seq(live.state):
            async with Session(js.connection.options) as session:
                return (await back_up_and_delete(session, live, rules.backup_path, DELETED)).path
        async with _without_publishers(js, live) as fenced:
            now = await wait_until_quiet(js, live.name, fenced=fenced)
            if now is not None:
                now = _same(live, now)
                if not rules.force:
                    _need_empty(now)
                await delete_if_there(js, live.name)
    return ""


def _same(live: StreamInfo, now: StreamInfo | None) -> StreamInfo:
    """The stream as it is C(now). Raises ApplyError if it is another one than C(live)."""
    if now is None or now.created != live.created:
        text = "somebody else deleted it or created it again meanwhile. Nothing was changed. Run again."
        raise refused(live.name, text, error="changed_meanwhile")
    return now


async def end_reservation(js: JetStream, name: str) -> None:
    """Free the subjects of a stream, if a run has reserved them."""
    reservation = Reservation(name)
    with contextlib.suppress(PermissionDeniedError):
        found = await js.find_stream(reservation.name)
        reservation.made = found is not None and reserved_for(found) == name
    await reservation.end(js)


async def _reserve(js: JetStream, live: StreamInfo) -> None:
    """Keep applications from creating the stream before its restore. That takes the reservation over, and ends it."""
    names = [one.name for one in (await js.streams()).items]
    reservation = Reservation(live.name)
    reservation.allowed = has_room(await js.call("INFO", what="JetStream account info"), names, [live.name])
    await reservation.make(js, live.config, live.config)


@contextlib.asynccontextmanager
async def _without_publishers(js: JetStream, live: StreamInfo, *, reserve: bool = False) -> t.AsyncIterator[bool]:
    """While the block runs, the stream takes no messages. Yields false if the server did not allow that.

    If the block fails, the stream gets its subjects back.
    """

    async def give_back() -> None:
        with contextlib.suppress(NatsError):
            if reserve and await js.find_stream(live.name):
                await end_reservation(js, live.name)
        await give_subjects_back(js, live)

    fenced = await take_subjects(js, live)
    try:
        if fenced and reserve:
            await _reserve(js, live)
        yield fenced
    except BaseException:
        if fenced:
            await asyncio.shield(give_back())
        raise


async def back_up_and_delete(session: Session, live: StreamInfo, root: str, phase: str) -> Backup:
    """Back the stream up, first while publishers go on, and again without them if it changed. Then delete it.

    C(phase): what is noted beside the backup before the deletion. Raises BackupError, ApplyError; then the stream is
    as it was. After an error of the connection, it can be deleted.
    """
    js = session.js
    place, cluster = place_of(js, session.account, live.name, root)
    backup = await _back_up(session, live, place)
    async with _without_publishers(js, live, reserve=phase == safety.DELETING) as fenced:
        for look in range(_LOOKS):
            now = _with_own_config(_same(live, await wait_until_quiet(js, live.name, fenced=fenced)))
            consumers: Listing[ConsumerInfo] = await js.consumers(live.name)
            if _holds(backup, now, consumers.items, strict=not look):
                break
            if look + 1 < _LOOKS:
                backup = await _back_up(session, now, place)
            elif not fenced and live.config.get("subjects"):
                text = "messages arrive faster than it can be backed up. Stop its publishers, then run again."
                raise refused(live.name, text, error="stream_busy")
            # Otherwise it copies from its origins, which still have these messages.
        lost: Json = {key: now.state.get(key, 0) for key in ("messages", "last_seq")}
        lost["consumers"] = [consumer.name for consumer in consumers.items]
        place.note(backup.path, phase, live.created, cluster, lost)
        try:
            await delete_if_there(js, live.name)
        except (ApiError, PermissionDeniedError):
            # Only a refusal proves that the stream is still there. Otherwise the next run needs the note.
            with contextlib.suppress(BackupError):
                place.note(backup.path, safety.KEPT, live.created, cluster, lost)
            raise
    return backup


def _holds(backup: Backup, now: StreamInfo, consumers: t.Sequence[ConsumerInfo], *, strict: bool) -> bool:
    """Whether the backup has all messages of the stream, and if C(strict) also the positions of its consumers.

    Consumers that go on get some messages again.
    """
    if not strict:
        return last_seq(now.state) <= last_seq(backup.state)
    return backup.exact and backup.manifest is not None and compare.unchanged_since(backup.manifest, now, consumers)


def _with_own_config(info: StreamInfo) -> StreamInfo:
    own = with_own_subjects(info.config)
    return info if own is None else dataclasses.replace(info, config=own)


async def _back_up(session: Session, live: StreamInfo, place: SafetyPlace) -> Backup:
    """A verified backup of the stream. Raises ApplyError; the stream is then untouched."""
    try:
        place.prepare()
        path = place.new()
        await backup_stream(session, live.name, path, BackupOptions(config=live.config), check=False)
        found = await in_thread(lambda stop: inspect(path, "digest", stop))
        found.require_valid()
    except ConnectionLostError:
        raise
    except (NatsError, ArchiveError, OSError) as exc:
        message = getattr(exc, "message", str(exc))
        raise ApplyError(
            f"stream {live.name} is not deleted, because its backup failed: {message} The stream is untouched.",
            error=getattr(exc, "error", "backup_failed"),
            err_code=getattr(exc, "err_code", None),
        ) from exc
    return found
