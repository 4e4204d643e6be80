# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Deletes a stream after a backup of it, or creates it again with a configuration that no update can give it."""

from __future__ import annotations

import contextlib
import dataclasses
import os

from ..._backup.preflight import check_memory
from ..._base.lookup import is_dir
from ..._base.text import count, listing
from ..._base.times import ZERO, parse_ns
from ..._nats.api import JetStream
from ..._nats.errors import ApiError, PermissionDeniedError
from ..._nats.metadata import with_notes
from ..._nats.model import Json, Listing, StreamInfo, StreamState
from ..._nats.normal import Change, normal_consumer
from ..._nats.session import Session
from ..._nats.subscriptions import TO_CHANGE_STREAMS
from ..._nats.unfinished import accepts_publishers, unfenced
from ..._repository.checks.backup import Backup
from ..._repository.errors import BackupError
from ..._repository.local import safety
from ..._restore.live.delete import delete_leftover
from ..._restore.live.marker import RestoreLock, marker_of
from ..._restore.live.reservation import end_reservation
from ..._restore.model import Choice, RestoreOptions, Target
from ..._restore.plan import look_at_target
from ..._restore.preflight import checks
from ..._restore.preflight.capacity import Capacity, NoSpaceError
from ..._restore.preflight.consumers import ConsumerLimitError
from ..._restore.preflight.permissions import require_rights
from ..._restore.preflight.sizing import Consumers
from ..._restore.preflight.trial import ask_once, try_with_probe
from ..._restore.rollback import create_empty, rolling_back
from ..._restore.safety_backup import ReplacedStream
from ..._restore.safety_root import SafetyRoot, fetched
from ..._restore.stream import restore_stream
from ..declaration import request
from .consumer_checks import check_consumer
from .model import Applied, ApplyError, Loss, Rules, StreamPlan
from .stream_checks import refused, require_whole

#: Fields that servers accept only together.
_TOGETHER = frozenset(("discard", "discard_new_per_subject", "max_msgs_per_subject"))


# ------------------------------------------------------------
# Creates a stream again with a configuration that no update can give it: back up, delete, restore.
#
# A note beside the backup says that the stream was deleted. The restore looks for this note, as after a killed run: it
# puts the old stream back if the new one fails. So a run that is killed after the deletion is simply continued.


async def unfinished(js: JetStream, name: str, root: SafetyRoot) -> Backup | None:
    """The backup of a stream that a killed run deleted and did not create again."""
    if root.repository is None and not is_dir(root.path or safety.default_root()):
        return None  # most accounts need no further request
    old = await ReplacedStream.saved_in(root, await Session.over(js), RestoreOptions(name))
    note = old.unfinished(js)
    return await fetched(old.directory, note.path, "digest") if note else None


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
    restored = None if changes is None else _laid_over(live.config, wanted, changes)
    await _plan_rollback(Capacity(js, await look_at_target(js), live), live, consumers, restored)


async def _plan_rollback(capacity: Capacity, live: StreamInfo, consumers: Consumers, restored: Json | None) -> Choice:
    """How the stream would be rolled back. Raises ApplyError unless that fits the quotas, and `restored` does too."""
    try:
        if restored is not None:
            await capacity.way_back(live, consumers, restored)
        return await capacity.way_back(live, consumers, live.config)
    except (NoSpaceError, ConsumerLimitError) as exc:
        text = f"cannot recreate it, because the restore would fail: {exc.reason}."
        remedy = f"Raise {exc.shortage} for the duration of this run."
        raise refused(live.name, f"{text} {remedy}", error=exc.error) from exc


async def recreate(js: JetStream, plan: StreamPlan, rules: Rules) -> Applied:
    """Carry out a plan with the action `recreate`. Returns the backup, if one was needed, and what the restore says.

    Limits that delete messages are still the old ones afterwards. So the stream can be compared with its backup.
    """
    if plan.wanted is None:
        raise ApplyError(f"stream {plan.name}: cannot recreate a stream that is declared absent.")
    session, live = await Session.over(js), plan.live
    # The plan has not checked that messages could return to a stream that had none.
    empty = live is not None and not live.last_seq
    options = RestoreOptions(plan.name, safety_backup=True, replace_up_to=0 if empty else None)
    old = await ReplacedStream.saved_in(rules.safety, session, options)
    if live is None and not old.find_unfinished(js, None):
        raise refused(plan.name, "another run has restored it meanwhile. Run this again.", error="changed_meanwhile")
    async with rolling_back(lambda: old):
        if live is not None:
            async with RestoreLock(js, plan.name):
                await _delete(old, live, plan.wanted, plan, rules.safety)
        saved = old.saved
        if saved is None or not plan.brings_back:
            await _begin_empty(old, request(plan.wanted))
            return Applied(None, old.address, tuple(old.notes))
        config = _laid_over(saved.config, plan.wanted, plan.changes)
        options = dataclasses.replace(old.options, on_conflict="replace_empty", config=config)
        result = await restore_stream(session, saved, options, deleted=old)
    # The plan has said already that an earlier run deleted the stream.
    notes = tuple(note for note in result.warnings if note.kind != "resumed")
    return Applied(None, old.directory.address(saved.path), notes)


async def _delete(old: ReplacedStream, live: StreamInfo, wanted: Json, plan: StreamPlan, root: SafetyRoot) -> None:
    """Let the server try an empty stream with the new configuration, then delete the old one."""
    js, target = old.session.js, Target({}, Listing(()))
    await end_reservation(js, live.name)  # that of a killed run can have the name of the trial stream
    await try_with_probe(js, (), request(wanted), live)
    await old.back_up(js, live)
    if old.saved is None and (old.consumers or root.path or root.repository):
        # Only a killed run needs this backup, and an empty stream requires no permission or directory for one.
        with contextlib.suppress(BackupError):
            check_safety_root(root)
            await old.save(live)
    with contextlib.suppress(*(() if live.last_seq else (PermissionDeniedError,))):
        target = await look_at_target(js)

    async def fits(fenced: StreamInfo) -> Choice:
        now = dataclasses.replace(live, state=fenced.state)
        restored = _laid_over(live.config, wanted, plan.changes) if plan.brings_back else None
        return await _plan_rollback(Capacity(js, target, now), now, old.consumers, restored)

    await old.delete(js, live.config, fits if live.last_seq else None, may_reserve=target.may_reserve)
    if not old.gone:
        text = "another client deleted it during this run. Nothing was changed. Run this again."
        raise refused(live.name, text, error="changed_meanwhile")


async def _begin_empty(old: ReplacedStream, config: Json) -> None:
    """Create the new stream without messages. If the old one never had any, its consumers come along."""
    js = old.session.js
    consumers: Consumers = (
        () if old.lost.get("last_seq") else old.consumers or (old.saved.consumers if old.saved else ())
    )
    async with RestoreLock(js, old.stream):
        if not old.deleting:
            old.reservation.adopt()
        if (found := await js.find_stream(old.stream)) is not None and marker_of(found):
            await delete_leftover(js, found)
        await create_empty(old, {**config, "sealed": False}, consumers)
    await old.note_end(js, safety.REPLACED)


def _laid_over(old: Json, wanted: Json, changes: tuple[Change, ...]) -> Json:
    """What to change in the configuration of a backup so that it becomes the wanted one, but with the old limits."""
    changed = {change.name for change in changes}
    later = {change.name for change in changes if change.can_lose and change.before != "workqueue"}
    if changed & _TOGETHER:
        later |= _TOGETHER
    kept = {name: old.get(name) for name in later}
    return {**dict.fromkeys(old), **with_notes(request(wanted), old), **kept, "name": wanted["name"]}


# ------------------------------------------------------------
# Deletes a stream: what speaks against it, and a backup that has everything up to the last acknowledged message.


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


async def remove_stream(js: JetStream, live: StreamInfo, rules: Rules) -> Applied:
    """Delete the stream, after a backup if the rules name a path."""
    options = RestoreOptions(live.name, "replace" if rules.force else "fail", safety_backup=rules.saves_deleted)
    old = await ReplacedStream.saved_in(rules.safety, await Session.over(js), options)

    async def unused(fenced: StreamInfo) -> None:
        _need_empty(fenced)

    async with rolling_back(lambda: old), RestoreLock(js, live.name):
        if not accepts_publishers(live.config):
            await end_reservation(js, live.name)
        own = dataclasses.replace(live, config=unfenced(live.config))
        await old.back_up(js, own, None if rules.saves_deleted else ())
        await old.delete(js, None, None if rules.force else unused, may_reserve=not options.discards)
    await old.reservation.end(js)  # a failure must not pass silently, because no restore follows
    old.directory.release()
    return Applied(None, old.address, tuple(old.notes))
