# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Creates a stream again with a configuration that no update can give it: back up, delete, restore.

A note beside the backup says that the stream was deleted. The restore looks for this note, as after a killed run: it
puts the old stream back if the new one fails. So a run that is killed after the deletion is simply continued.
"""

from __future__ import annotations

import asyncio
import dataclasses
import os

from .._backup.look import check_memory
from .._nats.api import JetStream
from .._nats.errors import ApiError
from .._nats.model import Json, StreamInfo
from .._nats.session import Session
from .._repository import safety_place as safety
from .._repository.checks.inspect import Backup, inspect
from .._repository.results import RestoreResult
from .._repository.writer import in_thread
from .._restore.before import preflight
from .._restore.before.rights import require_rights
from .._restore.before.trial import ask_once, try_with_probe
from .._restore.live.restore_marker import RestoreLock
from .._restore.plan import RestoreOptions
from .._restore.recover.recreated import last_seq
from .._restore.replace import restore_safely
from .._state.compare import Change
from .._state.declared import request
from .._state.normal import normal_consumer
from .._state.notes import with_notes
from .._text.note import Note
from .._text.times import ZERO, parse_ns
from .consumer_checks import check_consumer
from .model import Applied, ApplyError, Rules, StreamPlan
from .removal import back_up_and_delete, check_place, end_reservation, place_of

#: Fields that servers accept only together.
_TOGETHER = frozenset(("discard", "discard_new_per_subject", "max_msgs_per_subject"))


def _exists(path: str) -> bool:
    return os.path.isdir(path)


async def unfinished(js: JetStream, name: str, root: str) -> Backup | None:
    """The backup of a stream that a killed run deleted and did not create again."""
    if not _exists(root or safety.default_root()):
        return None  # most accounts need no further request
    account = str((await js.user_info()).get("account", ""))
    place, cluster = place_of(js, account, name, root)
    note = place.unfinished(cluster)
    return await in_thread(lambda stop: inspect(note.path, "digest", stop)) if note else None


async def brings_back(js: JetStream, state: Json, wanted: Json, changes: tuple[Change, ...]) -> bool:
    """Whether the new stream can have the messages of the old one. If it cannot, it begins empty.

    A mirror needs the messages of its origin at the same sequences. Raises ApplyError if they cannot be compared.
    """
    changed, last = {change.name for change in changes}, last_seq(state)
    if not last:
        return False
    if "first_seq" in changed:
        text = "first_seq counts only for a stream that never had a message, and this one had some."
        raise ApplyError(f"stream {wanted['name']}: {text} Leave first_seq as it is.")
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
    return found is not None and parse_ns(found.time) == parse_ns(str(state.get("last_ts") or ZERO))


def _waits_for_none(live: StreamInfo) -> bool:
    return bool(live.state.get("messages")) and not live.state.get("consumer_count")


async def check_recreation(js: JetStream, live: StreamInfo, wanted: Json, root: str) -> None:
    """Refuse what would fail after the old stream is deleted. Changes nothing. Raises RestoreError, BackupError."""
    check_memory(js, live)
    check_place(root or safety.default_root())
    preflight.check_storage(wanted, js)
    preflight.require_removable(live, js)
    require_rights(js, live.name, replaces=True, keeps=True)
    if wanted["retention"] == "interest" and live.config.get("retention") == "workqueue" and _waits_for_none(live):
        text = "it has messages and no consumer. With interest retention, all of them would go."
        raise ApplyError(f"stream {live.name}: {text} Create its consumers first.", error="consumers_missing")
    if wanted["retention"] == "workqueue" and live.state.get("consumer_count"):
        # Its consumers come back too, and a work queue does not take all kinds.
        queue = dataclasses.replace(live, config={**live.config, "retention": "workqueue"}, created="")
        for consumer in (await js.consumers(live.name)).items:
            if not consumer.config.get("sourcing"):
                config = {**normal_consumer(consumer.config), "name": consumer.name}
                await check_consumer(js, queue, config, partitions=True)
    await ask_once(js, request(wanted), live)


async def recreate(js: JetStream, plan: StreamPlan, rules: Rules) -> Applied:
    """Carry out a plan with the action C(recreate). Returns the backup, if one was needed, and what the restore says.

    Limits that delete messages are still the old ones afterwards. So the stream can be compared with its backup.
    """
    if plan.wanted is None:
        raise ApplyError(f"stream {plan.name}: a stream that is to be absent cannot be created again.")
    if plan.live is not None and not last_seq(plan.live.state):
        await _replace_empty(js, plan.live, request(plan.wanted))
        return Applied(None)
    async with Session(js.connection.options) as session:
        if plan.live is None:
            backup = await in_thread(lambda stop: inspect(plan.resumes, "digest", stop))
            backup.require_valid()
        else:
            async with RestoreLock(js, plan.name):
                backup = await _delete(session, plan.live, plan.wanted, rules.backup_path)
        if not plan.brings_back:
            await _begin_empty(session, backup, plan.wanted, rules)
            return Applied(None, backup.path)
        result = await _restore(session, backup, rules, _laid_over(backup.config, plan.wanted, plan.changes))
    # This run deleted the old stream, or has said already that an earlier one did.
    notes = tuple(note for note in result.warnings if not (isinstance(note, Note) and note.kind == "resumed"))
    return Applied(None, backup.path, notes)


async def _restore(session: Session, backup: Backup, rules: Rules, config: Json) -> RestoreResult:
    """Restore the deleted stream. If that fails, it comes back as it was."""
    options = RestoreOptions(
        stream=backup.stream, on_conflict="replace_empty", config=config, safety_path=rules.backup_path
    )
    return await restore_safely(session, backup, options, asyncio.Lock(), check=False)


async def _begin_empty(session: Session, backup: Backup, wanted: Json, rules: Rules) -> None:
    """Create the new stream without the messages of the old one. If that fails, the old one comes back."""
    js = session.js
    try:
        await js.create_stream(request(wanted))
    except BaseException:
        await asyncio.shield(_restore(session, backup, rules, {}))
        raise
    await end_reservation(js, backup.stream)
    place, cluster = place_of(js, session.account, backup.stream, rules.backup_path)
    place.note(backup.path, safety.REPLACED, "", cluster, {})


async def _delete(session: Session, live: StreamInfo, wanted: Json, root: str) -> Backup:
    """Let the server try an empty stream with the new configuration, then delete the old one."""
    await end_reservation(session.js, live.name)  # that of a killed run has the name of the trial stream
    await try_with_probe(session.js, (), request(wanted), live)
    return await back_up_and_delete(session, live, root or safety.default_root(), safety.DELETING)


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
    consumers = (await js.consumers(live.name)).items if live.state.get("consumer_count") else ()
    await try_with_probe(js, (), config, live)
    async with RestoreLock(js, live.name):
        now = await js.find_stream(live.name)
        if now is None or now.created != live.created or last_seq(now.state):
            text = "it changed meanwhile. Nothing was changed. Run again."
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
