# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Holds streams whose only copy is lost: takes their subjects away, so that nobody publishes before the restore."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import os
import typing as t

from ..._base.changes import tracker
from ..._base.notes import Note
from ..._base.progress import meter
from ..._base.threads import to_its_end
from ..._base.waiting import retried, until
from ..._nats.api import JetStream
from ..._nats.definition import Definition
from ..._nats.errors import STREAM_OFFLINE, ApiError, NatsError, RequestTimeoutError
from ..._nats.model import Json, StreamInfo, replicas_of
from ..._nats.offline import is_generated
from ..._nats.own_subjects import spellings
from ..._repository.checks.backup import inspect
from ..._repository.errors import BackupError, ConflictError
from ..._repository.expiry import Expiry
from ..._repository.local import held
from ..._repository.local.held import Entry, Record
from ..._repository.manifest import ConsumerRecord, Manifest
from ..._snapshot.errors import FormatError
from ..expiry import expiry_of, needs_data
from ..live.delete import discard_probe
from ..live.fence import wait_until_quiet
from ..preflight.checks import Servers
from ..preflight.relax import trial_name
from ..preflight.trial import ask_once, try_with_probe
from . import definitions, recreated
from .dead_leader import ANSWERS, GONE, OFFLINE, PATIENCE, SILENT, replace_unanswered, state_of
from .redefinition import Redefinition

_PATIENCE_NEW = 15.0
# Every 90 s, servers mark those offline that have been silent for 150 s.
_OFFLINE_TIMEOUT = 250.0
# In the place of a wildcard.
_SAMPLE = "natsops-sample"
_RECREATED = "it cannot be updated, so it is deleted and recreated empty. The replica on the lost server is discarded"
_ELSEWHERE = (
    "it is deleted and recreated empty with the requested placement. The replica on the lost server is discarded"
)
_LEFT = "it was left unchanged, because a replacement stream could not be created"
_UNREAD = (
    "it was left unchanged, because it has changed since its backup, and the cluster does not list its configuration "
    "yet. Make sure that its server is stopped, then run again"
)


@dataclasses.dataclass(frozen=True)
class Held:
    """The result for one stream. `status`: `held`, `would_hold`, `failed`.

    `deleted`: it is deleted and created again. `changed`: something was done, or would be.
    `changes`: since its backup. `changes_complete`: the meta group has listed its definition.
    """

    stream: str
    status: str
    reason: str = ""
    deleted: bool = False
    placement: Json | None = None
    changed: bool = True
    changes: tuple[str, ...] = ()
    changes_complete: bool = False
    warnings: tuple[Note, ...] = ()
    expiry: Json = dataclasses.field(default_factory=dict)


async def hold(
    js: JetStream,
    path: str,
    known: t.Mapping[str, Manifest],
    record: Record,
    placement: Json | None,
    *,
    saved: t.Mapping[str, Definition],
    check: bool,
) -> list[Held]:
    """Take away the subjects of streams that have a backup and whose servers are all dead.

    The meta group carries out the update without the stream's leader. Later, when the dead server is removed, the
    cluster creates the stream again, empty. Nobody can publish to it, so a restore can replace it with the backup.
    `path`: the set with the backups. Streams that an earlier run deleted and did not create again are created now.
    `saved`: the streams in the saved cluster state.
    """
    listing = await js.streams()
    js.own_subjects.avoid(manifest.config for manifest in known.values())
    missing = set(listing.missing)
    there = listing.names
    holding = _Holding(js, path, record, saved, placement, check=check, clock_offset=js.clock_offset(listing.items))
    jobs = [holding.one(manifest, gone=False) for name, manifest in known.items() if name in missing]
    jobs += [
        holding.again(entry)
        for name, entry in holding.entries.items()
        if entry.phase == held.DELETED and name not in there
    ]
    return [one for one in await asyncio.gather(*jobs) if one is not None]


def _alone(config: Json) -> bool:
    """Whether a stream has subjects and a single copy. A replicated stream may only be electing a leader."""
    return replicas_of(config) == 1 and bool(config.get("subjects"))


def _records(known: Definition) -> tuple[ConsumerRecord, ...]:
    return tuple(ConsumerRecord.archived(name, one.config, {}) for name, one in known.consumers.items())


class _Holding:
    """One run over the streams of an account."""

    def __init__(
        self,
        js: JetStream,
        path: str,
        record: Record,
        saved: t.Mapping[str, Definition],
        placement: Json | None,
        *,
        check: bool,
        clock_offset: int,
    ) -> None:
        self._js = js
        self._path = path
        self._record = record
        self._saved = saved
        self._servers = Servers(js)
        self._placement = placement
        self._check = check
        self._clock_offset = clock_offset
        self.entries = record.entries()

    async def one(self, manifest: Manifest, *, gone: bool) -> Held | None:
        """Hold one stream; a failure is in the result. `None` if the stream needs no hold."""
        try:
            with meter.stream(manifest.stream, 0):
                return await self._one(manifest, gone)
        except NatsError as exc:
            return Held(manifest.stream, "failed", exc.message, changed=False)

    async def again(self, entry: Entry) -> Held | None:
        """Create a stream again that an earlier run deleted."""
        _place, manifest, wrong = self._record.backup(entry)
        if manifest is None:
            return Held(entry.stream, "failed", f"an earlier run deleted the stream, but {wrong}", changed=False)
        return await self.one(manifest, gone=True)

    async def _one(self, manifest: Manifest, gone: bool) -> Held | None:
        name = manifest.stream
        entry = self.entries.get(name)
        elsewhere = self._record.elsewhere(entry) if entry is not None else ""
        if elsewhere:
            return Held(name, "failed", elsewhere, changed=False)
        recorded = definitions.of_record(entry) if entry is not None and entry.phase != held.LEFT else None
        known = recorded or definitions.last_known(manifest, self._saved.get(name))
        try:
            state = GONE if gone else await state_of(self._js, name)
        except ApiError:
            if _alone(known.config):
                raise
            return None  # A replica without a quorum has responded.
        if state == ANSWERS or (state == GONE and not gone):
            return None
        if state == SILENT:
            known = await definitions.of_silent(self._js, known)
        elif state == OFFLINE:
            known = await definitions.of_offline(self._js, known, replaced=definitions.may_be_replaced(entry))
        found = await self._with_definition(manifest, known, state) if _alone(known.config) else None
        if found is None or found.changes_complete:
            return found
        # The consumers of watchers and mirrors are no change to report.
        stored = {one.name for one in manifest.consumers}
        unread = tuple(one for one in known.unread if one not in stored and not is_generated(one))
        since = Redefinition(manifest, dataclasses.replace(known, unread=unread))
        warnings = tuple(since.warnings(keeps_creation_time=self._js.line.keeps_creation_time))
        if self._check and found.status != "failed":
            expiry = await self._expiry(manifest, known)
            found, warnings = dataclasses.replace(found, expiry=expiry.values()), (*warnings, *expiry.notes())
        return dataclasses.replace(found, changes=since.changes, changes_complete=state != SILENT, warnings=warnings)

    async def _expiry(self, manifest: Manifest, known: Definition) -> Expiry:
        """What will expire in the restore. That has no plan of its own until the dead server is removed."""
        offset, path = self._clock_offset, os.path.join(self._path, manifest.stream)
        found = Expiry.of_state(known.config, manifest.state, offset)
        if needs_data(known.config, manifest.state, offset):
            with contextlib.suppress(FormatError, OSError):  # the restore reports damage
                backup = await to_its_end(lambda _stop: inspect(path, "none"))
                found = await expiry_of(backup, known.config, offset) if backup.valid else found
        return dataclasses.replace(found, consumers=_records(known))

    async def _with_definition(self, manifest: Manifest, known: Definition, state: str) -> Held | None:
        name, gone, entry = manifest.stream, state == GONE, self.entries.get(manifest.stream)
        before = entry.placement if gone and entry is not None else None
        chosen, why = await self._servers.choose(before or known.config.get("placement"), self._placement)
        chosen = chosen or before
        if why and gone:
            return Held(name, "failed", f"an earlier run deleted the stream, but {why}", changed=False)
        if not why and state == SILENT and chosen is None and await self._is_held(known.config):
            return Held(name, "held", "it is already on hold", changed=False)
        # An update or a deletion would overwrite what only the meta group knows.
        unproven = state == SILENT and not self._check
        if unproven and not await definitions.is_assigned(self._js, known, consumers=chosen is not None):
            return await self._once_offline(manifest, known)
        if why:
            return await self._left(manifest, known, f"{_LEFT}: {why}")
        return await self._carry_out(manifest, known, chosen, state)

    async def _once_offline(self, manifest: Manifest, known: Definition) -> Held | None:
        """Start over when the meta group lists the stream's definition."""
        name = manifest.stream
        with meter.waiting(f"Waiting up to 4 minutes for the cluster to list the changed configuration of {name}"):
            state = await until(lambda: state_of(self._js, name), lambda now: now != SILENT, _OFFLINE_TIMEOUT, pause=1)
        return await (self._left(manifest, known, _UNREAD) if state == SILENT else self._one(manifest, gone=False))

    async def _carry_out(self, manifest: Manifest, known: Definition, chosen: Json | None, state: str) -> Held | None:
        name, gone = manifest.stream, state == GONE
        again = chosen is not None or state in (GONE, OFFLINE)
        config = recreated.replacement_config(known.config, chosen)
        if again and not gone:
            refused = await self._refused(manifest, known, config)
            if not self._check and await state_of(self._js, name) in (ANSWERS, GONE):
                return None  # during the trial, its server came back or another run held it
            if refused:
                return await self._left(manifest, known, refused)
        self._record.require_writable()
        reason = "" if not again or gone else _ELSEWHERE if chosen is not None else _RECREATED
        if self._check:
            return Held(name, "would_hold", reason, deleted=again, placement=chosen)
        await self._note(manifest, known, held.DELETED if again else held.CHANGED, chosen)
        try:
            if again:
                await self._recreate(name, config, gone=gone)
            elif not await self._update(known.config):
                return await self._once_offline(manifest, known)
            tracker.record()
        except NatsError as exc:
            return Held(name, "failed", exc.message, deleted=again, placement=chosen, changed=again)
        return Held(name, "held", reason, deleted=again, placement=chosen)

    async def _left(self, manifest: Manifest, known: Definition, reason: str) -> Held:
        if not self._check:
            with contextlib.suppress(BackupError):  # the stream was not changed, so the record is not essential
                await self._note(manifest, known, held.LEFT, None)
        return Held(manifest.stream, "failed", reason, changed=False)

    async def _note(self, manifest: Manifest, known: Definition, phase: str, placement: Json | None) -> None:
        """Write the record before the stream is changed. If an earlier run deleted the stream, keep its backup."""
        earlier = self.entries.get(manifest.stream)
        if earlier is not None and earlier.phase == held.DELETED:
            entry = held.with_phase(earlier, earlier.phase, placement=placement)
        else:
            entry = self._record.new(manifest, self._path, phase, placement)
        await to_its_end(lambda _stop: self._record.write(definitions.in_record(entry, known)))

    async def _is_held(self, config: Json) -> bool:
        """Whether the stream is already held. The meta group answers that, also if the stream's leader is dead."""
        held = recreated.held_config(config)["subjects"][0]
        own = str(config["subjects"][0]).replace("*", _SAMPLE).replace(">", _SAMPLE)
        if await self._has(config["name"], own):
            return False
        return any(await asyncio.gather(*(self._has(config["name"], one) for one in spellings(held))))

    async def _has(self, name: str, subject: str) -> bool:
        answer = await self._js.call("STREAM.NAMES", {"subject": subject}, what=f"hold status of stream {name}")
        return name in (answer.get("streams") or ())

    async def _refused(self, manifest: Manifest, known: Definition, config: Json) -> str:
        """Why a new stream could not be created; empty if it can. Check mode only asks, without a trial stream."""
        existing = StreamInfo(known.config, manifest.state, manifest.created)
        why = ""
        try:
            await ask_once(self._js, config, existing)
            if not self._check:
                await try_with_probe(self._js, _records(known), config, existing)
        except ApiError as exc:
            why = f"{exc.description} ({exc.err_code})"
        except BackupError as exc:
            cause = exc.__cause__
            why = f"{cause.description} ({cause.err_code})" if isinstance(cause, ApiError) else exc.message
        except RequestTimeoutError:
            why = "no server responded to the request to create a probe stream"
            await discard_probe(self._js, trial_name(self._js, manifest.stream))
        if not why:
            return ""
        return f"{_LEFT}: {why}. Raise the limit, or set placement, then run again."

    async def _update(self, own: Json) -> bool:
        """Take the subjects away. Returns false if the cluster refuses to update the stream. Raises NatsError."""
        name, config = own["name"], recreated.suspended_config(own)
        try:
            await self._js.call(f"STREAM.UPDATE.{name}", config, timeout=PATIENCE, what=f"hold stream {name}")
        except RequestTimeoutError:
            if not await until(lambda: self._is_held(own), bool, _PATIENCE_NEW, pause=0.5):
                raise
        except ApiError as exc:
            if exc.err_code != STREAM_OFFLINE:
                raise
            return False
        return True

    async def _recreate(self, name: str, config: Json, *, gone: bool) -> None:
        """Replace a stream by an empty one without publishers, after the cluster has given up its dead server.

        About three minutes after the loss, such a stream can no longer be updated, but it can be deleted. The cluster
        does not place the new one on the dead server.
        """
        if not gone:
            await replace_unanswered(self._js, name, config)
        # The deletion may need a moment.
        await retried(
            lambda: self._create(name, config),
            lambda exc: isinstance(exc, (ApiError, RequestTimeoutError)),
            _PATIENCE_NEW,
            pause=0.2,
        )

    async def _create(self, name: str, config: Json) -> None:
        """Create the held stream. If an application was faster, hold its stream. Raises ConflictError."""
        try:
            await self._js.create_stream(config)
            return
        except ApiError as exc:
            if exc.error != "stream_exists" or await state_of(self._js, name) != ANSWERS:
                raise
        theirs = await self._js.stream_info(name)
        if not theirs.last_seq:
            await self._js.update_stream(recreated.suspended_config(theirs.config))
            now = await wait_until_quiet(self._js, name, fenced=True)
            if now is not None and not now.last_seq:
                return
            await self._js.update_stream(theirs.config)
        raise ConflictError(
            f"Cannot put stream {name} on hold: an application has recreated it and published to it. The new stream "
            "is unchanged. To combine its messages with the backup, restore it with on_conflict: merge."
        )
