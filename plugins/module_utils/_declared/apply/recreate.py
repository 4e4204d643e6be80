# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Deletes a stream after a backup of it, or creates it again with a configuration that no update can give it."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import os
import typing as t

from ..._backup.options import BackupOptions
from ..._backup.preflight import check_memory
from ..._backup.stream import backup_stream
from ..._base.lookup import is_dir
from ..._base.text import count, listing
from ..._base.threads import in_thread
from ..._base.times import ZERO, parse_ns
from ..._nats.api import JetStream
from ..._nats.errors import ApiError, ConnectionLostError, NatsError, PermissionDeniedError
from ..._nats.metadata import with_notes
from ..._nats.model import ConsumerInfo, Json, Listing, StreamInfo, StreamState
from ..._nats.normal import Change, normal_consumer
from ..._nats.session import Session
from ..._nats.subscriptions import TO_CHANGE_STREAMS
from ..._nats.unfinished import with_own_subjects
from ..._repository.checks import compare
from ..._repository.checks.backup import Backup, inspect
from ..._repository.errors import BackupError
from ..._repository.local import safety
from ..._repository.local.safety import SafetyDirectory
from ..._repository.results import RestoreResult
from ..._restore.live.delete import delete_if_there
from ..._restore.live.fence import give_subjects_back, take_subjects, wait_until_quiet
from ..._restore.live.marker import RestoreLock
from ..._restore.live.reservation import Reservation, has_room, reserved_for
from ..._restore.model import RestoreOptions
from ..._restore.plan import look_at_target
from ..._restore.preflight import checks
from ..._restore.preflight.capacity import Capacity, NoSpaceError
from ..._restore.preflight.permissions import require_rights
from ..._restore.preflight.trial import ask_once, try_with_probe
from ..._restore.safety_root import SafetyRoot, fetched
from ..._restore.stream import restore_stream
from ..._snapshot.errors import FormatError
from ..declaration import request
from .consumer_checks import check_consumer
from .model import Applied, ApplyError, Loss, Rules, StreamPlan
from .stream_checks import refused, require_whole

#: Fields that servers accept only together.
_TOGETHER = frozenset(("discard", "discard_new_per_subject", "max_msgs_per_subject"))
_LOOKS = 3
#: The stream was deleted for good. No later run has to bring it back.
DELETED = "deleted"


# ------------------------------------------------------------
# Creates a stream again with a configuration that no update can give it: back up, delete, restore.
#
# A note beside the backup says that the stream was deleted. The restore looks for this note, as after a killed run: it
# puts the old stream back if the new one fails. So a run that is killed after the deletion is simply continued.


async def unfinished(js: JetStream, name: str, root: SafetyRoot) -> Backup | None:
    """The backup of a stream that a killed run deleted and did not create again."""
    if root.repository is None and not is_dir(root.path or safety.default_root()):
        return None  # most accounts need no further request
    account = str((await js.user_info()).get("account", ""))
    directory, cluster = await safety_directory(js, account, name, root)
    note = directory.unfinished(cluster)
    return await fetched(directory, note.path, "digest") if note else None


async def brings_back(js: JetStream, state: StreamState, wanted: Json, changes: tuple[Change, ...]) -> bool:
    """Whether the new stream can have the messages of the old one. If it cannot, it begins empty.

    A mirror needs the messages of its origin at the same sequences. Raises ApplyError if they cannot be compared.
    """
    changed, last = {change.name for change in changes}, state.last_seq
    if not last:
        return False
    if "first_seq" in changed:
        text = "cannot change first_seq after the stream has stored a message."
        raise ApplyError(f"stream {wanted['name']}: {text} Leave first_seq unchanged.")
    mirror = wanted.get("mirror") or {}
    if not mirror or "mirror" not in changed:
        return True
    if mirror.get("external") or mirror.get("filter_subject") or mirror.get("subject_transforms"):
        return False
    try:
        found = await js.message(mirror["name"], last, payload=False)
    except ApiError as exc:
        if exc.error != "stream_not_found":
            raise
        return False
    return found is not None and parse_ns(found.time) == parse_ns(state.last_ts or ZERO)


def _waits_for_none(live: StreamInfo) -> bool:
    return bool(live.state.messages) and not live.state.consumer_count


async def check_recreation(
    js: JetStream, live: StreamInfo, wanted: Json, changes: tuple[Change, ...] | None, root: SafetyRoot
) -> None:
    """Refuse what would fail after the old stream is deleted. Changes nothing. Raises RestoreError, BackupError.

    `changes`: `None` if the new stream begins empty.
    """
    await js.connection.subscriptions.require(TO_CHANGE_STREAMS)
    check_memory(js, live)
    check_safety_root(root)
    checks.check_storage(wanted, js)
    checks.require_removable(live, js)
    require_rights(js, live.name, replaces=True, keeps=True)
    if wanted["retention"] == "interest" and live.config.get("retention") == "workqueue" and _waits_for_none(live):
        text = "it has no consumer, so interest retention would delete all its messages."
        raise ApplyError(f"stream {live.name}: {text} Create its consumers first.", error="consumers_missing")
    consumers = (await js.consumers(live.name)).items if live.state.consumer_count else ()
    if wanted["retention"] == "workqueue":
        # Its consumers come back too, and a work queue does not take all kinds.
        queue = dataclasses.replace(live, config={**live.config, "retention": "workqueue"}, created="")
        for consumer in consumers:
            if not consumer.config.get("sourcing"):
                config = {**normal_consumer(consumer.config), "name": consumer.name}
                await check_consumer(js, queue, config, partitions=True)
    await ask_once(js, request(wanted), live)
    # The messages must fit the quotas with the old configuration too, for a rollback.
    capacity = Capacity(js, await look_at_target(js), live)
    for config in (live.config, *([] if changes is None else [_laid_over(live.config, wanted, changes)])):
        try:
            await capacity.way_back(live, consumers, config)
        except NoSpaceError as exc:
            text = f"cannot recreate it, because the restore would fail: {exc.refusal.reason}."
            remedy = f"Raise {exc.refusal.shortage} for the duration of this run."
            raise refused(live.name, f"{text} {remedy}", error=exc.error) from exc


async def recreate(js: JetStream, plan: StreamPlan, rules: Rules) -> Applied:
    """Carry out a plan with the action `recreate`. Returns the backup, if one was needed, and what the restore says.

    Limits that delete messages are still the old ones afterwards. So the stream can be compared with its backup.
    """
    if plan.wanted is None:
        raise ApplyError(f"stream {plan.name}: cannot recreate a stream that is declared absent.")
    if plan.live is not None and not plan.live.state.last_seq:
        await _replace_empty(js, plan.live, request(plan.wanted))
        return Applied(None)
    session = await Session.over(js)
    if plan.live is None:
        backup = await in_thread(lambda stop: inspect(plan.resumes, "digest", stop))
        backup.require_valid()
    else:
        async with RestoreLock(js, plan.name):
            backup = await _delete(session, plan.live, plan.wanted, rules.safety)
    if not plan.brings_back:
        await _begin_empty(session, backup, plan.wanted, rules)
        return Applied(None, backup.path)
    result = await _restore(session, backup, rules, _laid_over(backup.config, plan.wanted, plan.changes))
    # This run deleted the old stream, or has said already that an earlier one did.
    notes = tuple(note for note in result.warnings if note.kind != "resumed")
    return Applied(None, backup.path, notes)


async def _restore(session: Session, backup: Backup, rules: Rules, config: Json) -> RestoreResult:
    """Restore the deleted stream. If that fails, it comes back as it was."""
    options = RestoreOptions(
        stream=backup.stream,
        on_conflict="replace_empty",
        config=config,
        safety_path=rules.safety.path,
        repository=rules.safety.repository,
    )
    return await restore_stream(session, backup, options)


async def _begin_empty(session: Session, backup: Backup, wanted: Json, rules: Rules) -> None:
    """Create the new stream without the messages of the old one. If that fails, the old one comes back."""
    js = session.js
    try:
        await js.create_stream(request(wanted))
    except BaseException:
        await asyncio.shield(_restore(session, backup, rules, {}))
        raise
    await end_reservation(js, backup.stream)
    directory, cluster = await safety_directory(js, session.account, backup.stream, rules.safety)
    await asyncio.to_thread(directory.note, backup.path, safety.REPLACED, "", cluster, {})


async def _delete(session: Session, live: StreamInfo, wanted: Json, root: SafetyRoot) -> Backup:
    """Let the server try an empty stream with the new configuration, then delete the old one."""
    await end_reservation(session.js, live.name)  # that of a killed run can have the name of the trial stream
    await try_with_probe(session.js, (), request(wanted), live)
    return await back_up_and_delete(session, live, root, safety.DELETING)


def _laid_over(old: Json, wanted: Json, changes: tuple[Change, ...]) -> Json:
    """What to change in the configuration of a backup so that it becomes the wanted one, but with the old limits."""
    changed = {change.name for change in changes}
    later = {change.name for change in changes if change.can_lose and change.before != "workqueue"}
    if changed & _TOGETHER:
        later |= _TOGETHER
    kept = {name: old.get(name) for name in later}
    return {**dict.fromkeys(old), **with_notes(request(wanted), old), **kept, "name": wanted["name"]}


async def _replace_empty(js: JetStream, live: StreamInfo, config: Json) -> None:
    """Create a stream again that never had a message, with its consumers."""
    consumers = (await js.consumers(live.name)).items if live.state.consumer_count else ()
    await try_with_probe(js, (), config, live)
    async with RestoreLock(js, live.name):
        now = await js.find_stream(live.name)
        if now is None or now.created != live.created or now.state.last_seq:
            text = "another client modified it during this run. Nothing was changed. Run this again."
            raise ApplyError(f"stream {live.name}: {text}", error="changed_meanwhile")
        await js.delete_stream(live.name)
        try:
            await js.create_stream(config)
        except BaseException:
            await asyncio.shield(js.create_stream(live.config))
            raise
        finally:
            for consumer in consumers:
                if not consumer.config.get("sourcing") and not consumer.config.get("direct"):
                    await js.create_consumer(live.name, {**consumer.config, "name": consumer.name})


# ------------------------------------------------------------
# Deletes a stream: what speaks against it, and a backup that has everything up to the last acknowledged message.


async def safety_directory(js: JetStream, account: str, name: str, root: SafetyRoot) -> tuple[SafetyDirectory, str]:
    """Where the backups of a stream go before it is deleted, and the name of its cluster there."""
    info = js.connection.info
    return await root.directory(account, name), str(info.get("cluster") or info.get("server_name") or "")


def check_safety_root(root: SafetyRoot) -> None:
    """Refuse a directory inside a repository, where the backup would look like a part of it. Raises PathError."""
    if root.repository is None:
        path = root.path or safety.default_root()
        safety.check_root(path, os.path.join(path, "none"), "backup_path")


async def check_removal(js: JetStream, live: StreamInfo, rules: Rules) -> tuple[Loss, ...]:
    """Raise ApplyError if the stream may not be deleted. Returns what goes with it."""
    messages, consumers = live.state.messages, live.state.consumer_count
    if rules.saves_deleted and live.state.last_seq:
        check_memory(js, live)
        check_safety_root(rules.safety)
    if not rules.force:
        require_whole(live)
        _need_empty(live)
        copies = await _copies(js, live.name)
        if copies:
            text = f"it is mirrored or sourced by {listing(copies)}. Delete each dependent stream first, or set force."
            raise refused(live.name, text, error="stream_in_use")
    held = f"{count(messages, 'message')} and {count(consumers, 'consumer')} would be deleted with the stream"
    return (Loss("state", messages, exact=True, sentence=held),) if messages or consumers else ()


def _need_empty(live: StreamInfo) -> None:
    messages, consumers = live.state.messages, live.state.consumer_count
    if messages or consumers:
        has = [count(messages, "message")] * bool(messages) + [count(consumers, "consumer")] * bool(consumers)
        text = f"it has {' and '.join(has)}. To delete it anyway, set force. It is backed up first if"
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
        if rules.saves_deleted and live.state.last_seq:
            return (await back_up_and_delete(await Session.over(js), live, rules.safety, DELETED)).path
        async with _without_publishers(js, live) as fenced:
            now = await wait_until_quiet(js, live.name, fenced=fenced)
            if now is not None:
                now = _same(live, now)
                if not rules.force:
                    _need_empty(now)
                await delete_if_there(js, live.name)
    return ""


def _same(live: StreamInfo, now: StreamInfo | None) -> StreamInfo:
    """The stream as it is `now`. Raises ApplyError if it is another one than `live`."""
    if now is None or now.created != live.created:
        text = "another client deleted or recreated it during this run. Nothing was changed. Run this again."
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


async def back_up_and_delete(session: Session, live: StreamInfo, root: SafetyRoot, phase: str) -> Backup:
    """Back the stream up, first while publishers go on, and again without them if it changed. Then delete it.

    `phase`: what is noted beside the backup before the deletion. Raises BackupError, ApplyError; then the stream is
    as it was. After an error of the connection, it can be deleted.
    """
    js = session.js
    directory, cluster = await safety_directory(js, session.account, live.name, root)
    backup = await _back_up(session, live, directory)
    async with _without_publishers(js, live, reserve=phase == safety.DELETING) as fenced:
        for look in range(_LOOKS):
            now = _with_own_config(_same(live, await wait_until_quiet(js, live.name, fenced=fenced)))
            consumers: Listing[ConsumerInfo] = await js.consumers(live.name)
            if _holds(backup, now, consumers.items, strict=not look):
                break
            if look + 1 < _LOOKS:
                backup = await _back_up(session, now, directory)
            elif not fenced and live.config.get("subjects"):
                text = "messages arrive faster than they can be backed up. Stop the publishers, then run this again."
                raise refused(live.name, text, error="stream_busy")
            # Otherwise it copies from its origins, which still have these messages.
        lost: Json = {"messages": now.state.messages, "last_seq": now.last_seq}
        lost["consumers"] = [consumer.name for consumer in consumers.items]
        await asyncio.to_thread(directory.note, backup.path, phase, live.created, cluster, lost)
        try:
            await delete_if_there(js, live.name)
        except (ApiError, PermissionDeniedError):
            # Only a refusal proves that the stream is still there. Otherwise the next run needs the note.
            with contextlib.suppress(BackupError):
                await asyncio.to_thread(directory.note, backup.path, safety.KEPT, live.created, cluster, lost)
            raise
    if phase == DELETED:
        directory.release()
    return backup


def _holds(backup: Backup, now: StreamInfo, consumers: t.Sequence[ConsumerInfo], *, strict: bool) -> bool:
    """Whether the backup has all messages of the stream, and if `strict` also the positions of its consumers.

    Consumers that go on get some messages again.
    """
    if not strict:
        return now.state.last_seq <= backup.state.last_seq
    return backup.exact and backup.manifest is not None and compare.unchanged_since(backup.manifest, now, consumers)


def _with_own_config(info: StreamInfo) -> StreamInfo:
    own = with_own_subjects(info.config)
    return info if own is None else dataclasses.replace(info, config=own)


async def _back_up(session: Session, live: StreamInfo, directory: SafetyDirectory) -> Backup:
    """A verified backup of the stream. Raises ApplyError; the stream is then untouched."""
    try:
        await asyncio.to_thread(directory.prepare)
        path = directory.new()
        await backup_stream(session, live.name, path, BackupOptions(config=live.config), check=False)
        found = await in_thread(lambda stop: inspect(path, "digest", stop))
        found.require_valid()
        await asyncio.to_thread(directory.save, path)
    except ConnectionLostError:
        raise
    except (NatsError, FormatError, OSError) as exc:
        message = getattr(exc, "message", str(exc))
        raise ApplyError(
            f"stream {live.name} was not deleted, because its safety backup failed: {message} The stream is unchanged.",
            error=getattr(exc, "error", "backup_failed"),
            err_code=getattr(exc, "err_code", None),
        ) from exc
    return found
