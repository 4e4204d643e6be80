# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Puts the old stream back after a failed replacement. The error says what exists now."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import typing as t

from .._base.changes import tracker
from .._base.text import count
from .._base.threads import in_thread
from .._nats.api import JetStream
from .._nats.errors import ApiError, NatsError
from .._nats.metadata import MARKER, with_note
from .._nats.model import ConsumerInfo, Json, StreamInfo
from .._nats.unfinished import REPLACING, being_restored, temporary_changes
from .._repository.checks.backup import inspect
from .._repository.errors import BackupError, RestoreError, VerificationError
from .._repository.local import safety
from .._repository.manifest import ConsumerRecord
from .._repository.results import RestoreResult
from .._snapshot.errors import FormatError
from .home import Home, find_home
from .job import RestoreJob, Slot
from .live.configuration import before_sealing, without_marker
from .live.marker import RestoreLock, Turn, marker_of
from .live.reservation import reserve_fenced
from .live.single_replica import create_new
from .model import RestoreOptions, Target
from .origins.conclusion import conclude
from .origins.hubs import with_hubs
from .plan import look_at_target
from .preflight.consumers import notes_on_overlaps, of_clients, overlapping_workers
from .run import Run
from .safety_backup import ReplacedStream, discard

#: What exists after a replacement, in results as `now`.
OLD, PUT_BACK, NEW, EMPTY, MISSING, PARTIAL, OTHER, UNKNOWN = (
    *("old stream", "old stream put back", "new stream", "empty", "missing", "partial", "another stream", "unknown"),
)


@contextlib.asynccontextmanager
async def rolling_back(stream: t.Callable[[], ReplacedStream], slot: Slot | None = None) -> t.AsyncIterator[None]:
    """Around a replacement: after a failure, put the `stream` back if possible. In any case, end its reservation."""
    try:
        yield
    except (NatsError, FormatError, OSError, asyncio.CancelledError) as exc:
        if isinstance(exc, _ReportedError) or not (stream().gone or stream().old):
            raise
        ended = asyncio.ensure_future(_FailedReplacement(stream(), exc, slot or _turn(stream())).put_back())
        # After a first signal, the old stream is still put back. A second signal ends that too.
        error = await asyncio.shield(ended)
        if stream().backup is None and not error.changed:
            raise  # there is nothing to add, and the caller may retry after some errors
        raise error from exc
    finally:
        await asyncio.shield(_end_reservation(stream()))


@contextlib.asynccontextmanager
async def keeping_site_fence(js: JetStream, target: Target, name: str) -> t.AsyncIterator[None]:
    """Around `rolling_back`: a stream that still has its site fence afterwards gets that fence's reservation back."""
    try:
        yield
    finally:
        with contextlib.suppress(NatsError):
            if target.is_fenced(name) and (info := await js.find_stream(name)):
                await reserve_fenced(js, info.config)


def _turn(replaced: ReplacedStream) -> Turn:
    return Turn(replaced.session.js, asyncio.Lock(), replaced.options.upload.timeout)


async def _end_reservation(replaced: ReplacedStream) -> None:
    with contextlib.suppress(NatsError):  # the next restore of the stream ends it
        await replaced.reservation.end(replaced.session.js)


async def create_empty(
    replaced: ReplacedStream, config: Json, consumers: t.Iterable[ConsumerInfo | ConsumerRecord]
) -> None:
    """Create a stream without messages in place of a deleted one. It opens last, as a restored one does."""
    js, name, unsealed = replaced.session.js, replaced.stream, {**config, "sealed": False}
    clients = of_clients(consumers)
    left_out = overlapping_workers(config, clients)
    first = REPLACING.close(unsealed) if config.get("subjects") else unsealed
    if replaced.saved and (clients or first != unsealed):
        first = with_note(first, MARKER, RestoreLock(js, name).marker)  # so that a later run starts over
    # A new placement decides by itself.
    stays = replaced.old is not None and replaced.old.config.get("placement") == config.get("placement")
    home = (
        await find_home(js, config, replaced.old, replaced.saved.manifest if replaced.saved else None)
        if stays
        else Home()
    )
    try:
        async with home.directed(js, first) as (api, first):
            created = await api.create_stream(first)
    except ApiError:
        # The reservation can take the last of a quota, and some versions check `republish` against the subjects.
        await replaced.reservation.end(js)
        created = await js.create_stream(first := unsealed)
    replaced.notes += [*home.notes, *home.notes_after(created), *notes_on_overlaps(name, left_out)]
    for consumer, own in clients:
        if consumer not in left_out:
            await create_new(js, name, {**own, "name": consumer})
    await replaced.reservation.end(js)
    if first != unsealed or config.get("sealed"):
        await js.update_stream(before_sealing(config))


class _ReportedError(RestoreError):
    """The rollback has run, and this error says what exists."""


class _FailedReplacement:
    """Puts the old stream back after a failed replacement, and makes the error that says what exists."""

    def __init__(self, replaced: ReplacedStream, failure: BaseException, slot: Slot) -> None:
        self._replaced = replaced
        self._failure = failure
        self._slot = slot
        self._name = replaced.stream
        self._why_not = ""
        self._found: StreamInfo | None = None
        self._restored: RestoreResult | None = None

    async def put_back(self) -> RestoreError:
        """Put the old stream back if possible; returns the error to raise."""
        try:
            now = await self._now() if self._replaced.deleting or self._replaced.gone else OLD
            if now == OLD and self._replaced.held:
                await self._replaced.session.run(self._replaced.lift_fence)
        except (NatsError, OSError) as exc:
            now, self._why_not = UNKNOWN, str(exc)
        if now in (MISSING, EMPTY, PARTIAL):
            now = await self._put_back(now)
        await _end_reservation(self._replaced)
        return self._error(now)

    async def _find(self) -> StreamInfo | None:
        return await self._replaced.session.run(lambda js: js.find_stream(self._name))

    async def _now(self) -> str:
        """What exists now. A new stream that differs from its backup, and that nobody has used, counts as a part."""
        found, replaced = await self._find(), self._replaced
        self._found = found
        if found is None:
            return MISSING
        # On a single server, a stream from a V1 snapshot has the old creation time. So also check that it was not
        # deleted.
        if replaced.old is not None and not replaced.gone and found.is_same(replaced.old):
            return OLD
        if marker_of(found):
            return NEW if replaced.arrived and not isinstance(self._failure, VerificationError) else PARTIAL
        if not replaced.arrived or replaced.backup is None:
            used = found.state.messages or (found.state.consumer_count and not being_restored(found.config))
            return OTHER if used else EMPTY
        unused = found.state.last_seq <= replaced.backup.up_to
        return PARTIAL if isinstance(self._failure, VerificationError) and unused else NEW

    @property
    def _empty_original(self) -> StreamInfo | None:
        """The old stream, if it never had a message. It needs no restore."""
        old = self._replaced.old
        return old if old and old.config and not (self._replaced.lost.get("last_seq") or old.last_seq) else None

    async def _put_back(self, now: str) -> str:
        replaced = self._replaced
        if not replaced.path and self._empty_original is None:
            return now
        try:
            await self._restore_old()
        except (NatsError, FormatError, OSError) as exc:
            self._why_not = str(exc)
        else:
            return PUT_BACK
        try:
            found = await self._find()
        except (NatsError, OSError):
            return UNKNOWN
        return MISSING if found is None else EMPTY if not found.state.last_seq else PARTIAL

    async def _restore_old(self) -> None:
        replaced, session, found = self._replaced, self._replaced.session, self._found
        empty_one = self._empty_original
        await in_thread(lambda _stop: replaced.directory.fetch(replaced.path))
        if found is not None and (replaced.arrived or empty_one):
            await session.run(lambda _js: discard(session, found, found.last_seq))
        if empty_one is not None:
            await session.run(lambda _js: create_empty(replaced, empty_one.config, replaced.consumers))
            await replaced.note_end(session.js, safety.PUT_BACK)
            return
        old = await in_thread(lambda stop: inspect(replaced.path, "quick", stop, address=replaced.address))
        # A run that resumes a killed one has not seen the old stream.
        seen = replaced.old.config if replaced.old else {}
        options = RestoreOptions(
            on_conflict="replace_empty",
            config=temporary_changes(without_marker(seen) or (old.manifest.site_config if old.manifest else {})),
            preflight=False,
            settle_timeout=min(replaced.options.settle_timeout, 30.0),
            upload=replaced.options.upload,
            storage=replaced.storage_back(),
            temp_path=replaced.options.temp_path,
        )
        target = await with_hubs(session.js, await session.run(look_at_target))
        # An application can have created the stream again, or can do so now.
        empty = ReplacedStream(session, old, options, replaced)
        job = RestoreJob(old, options, target, empty, slot=self._slot, rolls_back=True, planned=replaced.rollback)
        self._restored = await Run(session.js, job).restore()
        await replaced.note_end(session.js, safety.PUT_BACK)
        own = tuple(one for one in self._restored.warnings if one not in replaced.notes)
        self._restored = dataclasses.replace(self._restored, warnings=own)
        (self._restored,) = await conclude(session, target, [self._restored], options.settle_timeout, check=False)

    def _error(self, now: str) -> RestoreError:
        replaced, failure = self._replaced, self._failure
        cancelled = isinstance(failure, asyncio.CancelledError)
        message = "Interrupted by a signal." if cancelled else getattr(failure, "message", str(failure))
        values: Json = {**getattr(failure, "values", {}), "now": now}
        summary = replaced.summary()
        if summary:
            values["safety_backup"] = summary
        if self._replaced.held and now in (OLD, UNKNOWN):
            message += (
                f" Publishers to stream {self._name} are still blocked, because its subjects were removed. Run "
                "again to restore the subjects."
            )
        if replaced.reservation.made:
            message += (
                f" Placeholder stream {replaced.reservation.name} may still reserve the subjects of "
                f"{self._name}. The next restore removes it."
            )
        message = " ".join((message, *(note for note in replaced.notes if note.kind == "created_meanwhile")))
        if now != OLD:
            notes = (*replaced.notes, *(self._restored.warnings if self._restored else ()))
            gone = [one.consumer for one in notes if one.cause == "filter_overlap"] if now == PUT_BACK else []
            values["lost"] = {"messages": 0, "consumers": gone} if now == PUT_BACK or replaced.merges else replaced.lost
            message = f"{message} {self._sentence(now)}"
        if getattr(failure, "error", "") == "fence_lifted":
            values.pop("lost", None)  # nobody can count them
        if self._restored is not None and self._restored.warnings:
            values["put_back_warnings"] = list(self._restored.warnings)
        error = _ReportedError(
            message,
            error="interrupted" if cancelled else getattr(failure, "error", "unexpected"),
            err_code=failure.err_code if isinstance(failure, (ApiError, BackupError)) else None,
            values=values,
            warnings=(
                *replaced.notes,
                *replaced.directory.warnings,
                *(self._restored.warnings if self._restored else ()),
            ),
        )
        error.changed = now != OLD or replaced.held
        if error.changed:
            tracker.record()
        return error

    def _sentence(self, now: str) -> str:
        replaced = self._replaced
        messages = count(replaced.lost.get("messages", 0), "message")
        held = f"{messages} up to sequence {replaced.lost.get('last_seq', 0)}"
        if now == PUT_BACK:
            of = f"to safety backup {replaced.address}" if replaced.path else "to its original empty state"
            more = " ".join(self._restored.warnings) if self._restored else ""
            if replaced.storage_back():
                more = f"It now uses file storage, because this server version cannot restore to memory storage. {more}"
            return f"Rolled back stream {self._name} {of} and verified it: {held}. {more}".strip()
        states = {
            MISSING: f"Stream {self._name} was deleted and does not currently exist",
            EMPTY: f"Stream {self._name} is now empty: the original was deleted",
            PARTIAL: f"Stream {self._name} is only partially restored, and the original was deleted",
            NEW: f"The messages of stream {self._name} were restored, but its consumers or settings may be "
            "incomplete. The original was deleted",
            OTHER: f"Stream {self._name} was deleted, and another client then created a stream with the same name",
            UNKNOWN: f"Stream {self._name} was deleted, and no server responded to confirm whether its replacement "
            "exists (it may be partially restored)",
        }
        why = f" Could not roll back: {self._why_not}" if self._why_not and now != NEW else ""
        if not replaced.path:
            return f"{states[now]}.{why} The original stream had {held}. There is no safety backup."
        address, on_host = replaced.address, replaced.address == replaced.path
        where, host = f"Its safety backup is {address}", " on this host" if on_host else ""
        if replaced.merges:
            return f"{states[now]}.{why} The original stream had {held}. {where}. Run again{host} to restore it."
        # A replacement would delete the messages of the other client.
        on_conflict = "merge" if now == OTHER else "" if now in (MISSING, UNKNOWN) else "replace"
        login, opens = replaced.session.js.connection.options, None if on_host else replaced.options.opens
        command = safety.restore_command(
            address, login, on_conflict=on_conflict, storage=replaced.storage_back(), opens=opens
        )
        return f"{states[now]}.{why} The original stream had {held}. {where}. Restore it with: {command}"
