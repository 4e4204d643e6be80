# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Carries out the plan of one restore: delete the old stream, send the data, finish the new stream, compare it."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import time
import typing as t

from .._base.notes import Note
from .._base.text import count
from .._base.times import parse_ns
from .._nats.account_limits import replicas_of
from .._nats.api import JetStream
from .._nats.errors import ApiError, ConnectionLostError, MisdirectedError, NatsError, RequestTimeoutError
from .._nats.model import Json, StreamInfo, StreamState
from .._nats.release_lines import ServerText
from .._nats.shapes import STREAM, read_answer
from .._repository.checks import compare
from .._repository.checks.backup import Backup
from .._repository.errors import RestoreError
from .._repository.local.safety import REPLACED
from .._repository.results import RestoreResult
from .delivery import Delivery
from .job import RestoreJob
from .live.configuration import relaxed_warning, restore_config
from .live.consumers import finish_consumers
from .live.delete import clear_hidden_stream, delete_old_stream, remove_failed_restore
from .live.marker import RestoreLock, marker_of, seconds_until_dropped
from .model import Plan
from .origins.ahead import notes_on_lead
from .origins.followers import (
    Fate,
    Follower,
    continue_after_restore,
    fates,
    followers_of,
    skip_copied,
    wait_until_deletable,
)
from .origins.positions import remove_placeholders
from .origins.sources import same_but_starts
from .origins.wait import reaches_origins, wait_for_streams
from .preflight.relax import Relaxed, keep_publishers_out, relax, relax_after
from .recover.recreated import held_subjects
from .send import Sender, fitted
from .verify.restored import verify_restored

_ATTEMPTS = 4
_NO_ROOM = ("insufficient_resources", "maximum_streams_limit")
# Bytes of a chunk after the server was too slow for larger ones.
_SMALL = 16 * 1024
# Seconds that the files of a deleted stream may need. The second pause is twice as long.
_PAUSE = 2.0
# Seconds for a new mirror to reach its origin.
_ORIGIN = 10.0


class OccupiedError(RestoreError):
    """Somebody created a stream of that name after the plan was made.

    `values["began"]` is set if it can be our own: a cluster can take a stream that it has just created for another
    one.
    """


async def execute(js: JetStream, job: RestoreJob, plan: Plan, result: RestoreResult) -> RestoreResult:
    """Carry out the plan; returns the completed `result`. On failure, removes what it created, and raises."""
    async with RestoreLock(js, plan.name) as presence:
        with contextlib.ExitStack() as stack:
            return await Execution(js, job, plan, presence).run(result, Delivery(js, job.backup, plan.config, stack))


class Execution:
    """The steps of one plan, and what they remember."""

    def __init__(self, js: JetStream, job: RestoreJob, plan: Plan, presence: RestoreLock) -> None:
        self._js = js
        self._job = job
        self._plan = plan
        self._presence = presence
        self._upload = job.options.upload
        self._announced = False
        self._warnings: list[Note] = []

    async def run(self, result: RestoreResult, delivery: Delivery) -> RestoreResult:
        """Take all steps, once."""
        job, plan, replaced = self._job, self._plan, self._job.replaced
        statuses = {"create": "created", "replace": "replaced", "finish": "finished"}
        status = "created" if plan.leftover else statuses[plan.action]
        if plan.action == "finish":
            if plan.absent:
                await delivery.prepare_consumers()
            relaxed, info, followers = await self._look_at_restored()
        else:
            await delivery.prepare(await self._fates(), job.target.gone_back, job.options.temp_path)
            relaxed, info, followers = await self._replace_and_send(status, delivery)
        if replaced is not None:
            replaced.note_arrival(self._js)
        await delivery.drop_finished_jobs(info)
        relaxed = await self._settle_sources(relaxed, info, delivery)
        marked = relaxed.request is not relaxed.wanted or plan.config_update
        wanted = relaxed.wanted if marked else None
        patience = job.options.settle_timeout
        await self._end_reservation()
        finished = await finish_stream(self._js, delivery.backup, info, plan.config, wanted, patience)
        if replaced is not None:
            replaced.opened_at = time.monotonic()
        await delivery.resume_consumers(info)
        arrived, info = info, finished.info
        self._warnings += [*delivery.notes, *finished.warnings]
        if plan.action != "finish" or plan.config_update:
            info, notes = await verify_restored(self._js, job.backup, info, arrived)
            self._warnings += notes
        if replaced is not None:
            replaced.note_end(self._js, REPLACED)
            self._warnings += replaced.notes
            result = dataclasses.replace(
                result, safety_backup=replaced.summary(), would_lose=replaced.lost or result.would_lose
            )
        before = plan.existing.state if plan.existing and plan.action == "replace" else StreamState()
        self._warnings += await continue_after_restore(self._js, info, job.backup.up_to, before, followers)
        self._warnings += notes_on_lead(self._js, info, job.backup.up_to, job.target.gone_back)
        self._warnings += notes_on_loss(job.backup, relaxed.wanted)
        if job.options.origins:
            self._warnings += (await wait_for_streams(self._js, [info], job.options.settle_timeout))[info.name]
        return dataclasses.replace(
            result,
            status=status,
            state=info.state,
            consumers=info.state.consumer_count,
            consumers_created=finished.created,
            after=info.config,
            relaxed=(*result.relaxed, *finished.relaxed),
            warnings=(*result.warnings, *self._warnings),
        )

    async def _look_at_restored(self) -> tuple[Relaxed, StreamInfo, list[Follower]]:
        """An interrupted run has restored the data: only the rest is left to do."""
        info = await self._js.stream_info(self._plan.name)
        # That run may have set opt_start_seq, so that the stream copies nothing twice.
        config = same_but_starts(self._plan.config, info.config)
        return Relaxed(config, config), info, await self._followers() if self._plan.config_update else []

    async def _fates(self) -> dict[str, Fate]:
        """Which of the consumers of mirrors and sourcing streams still have their streams."""
        plan, backup, target = self._plan, self._job.backup, self._job.target
        records = [record for record in backup.consumers if record.config.get("sourcing")]
        if not records:
            return {}
        if not self._js.line.resets_consumers:
            return {record.name: Fate(False) for record in records}
        configs = [*(info.config for info in target.streams.items), *target.coming]
        account = backup.manifest.account if backup.manifest else ""
        found = await fates(self._js, plan.name, records, account, configs, await self._followers())
        # Where nobody can see such a stream, it lives if it is copying, or did so a moment ago.
        comes_back = not self._job.options.preflight or (
            self._job.replaced is not None and self._job.replaced.path == backup.path
        )
        bound = {consumer.name for consumer in plan.existing_consumers if consumer.push_bound}
        return {
            name: dataclasses.replace(fate, lives=True)
            if name in bound or (comes_back and fate.lives is None)
            else fate
            for name, fate in found.items()
        }

    async def _settle_sources(self, relaxed: Relaxed, info: StreamInfo, delivery: Delivery) -> Relaxed:
        """Take away what the server needed only to start the sources. Returns the configurations after that."""
        js, timeout = self._js, self._job.options.settle_timeout
        await remove_placeholders(js, info, timeout)
        if info.config.get("mirror") and replicas_of(info.config) < replicas_of(relaxed.wanted):
            # It gets its replicas only after it has skipped to its origin.
            await wait_for_streams(js, [await js.stream_info(info.name)], min(timeout, _ORIGIN))
        if delivery.passing and await reaches_origins(js, info, timeout):
            return dataclasses.replace(relaxed, wanted=self._plan.config)
        if delivery.starts:
            self._warnings.append(
                Note(
                    "configuration_changed",
                    f"stream {info.name}: opt_start_seq of its sources was set ({', '.join(delivery.starts)}), so that"
                    " it does not copy messages a second time from restored origins. Remove it only after a new message"
                    " from each origin has arrived.",
                )
            )
        return relaxed

    async def _replace_and_send(self, status: str, delivery: Delivery) -> tuple[Relaxed, StreamInfo, list[Follower]]:
        """Back up and delete the old stream, if there is one, then send the data of the new one."""
        plan, replaced = self._plan, self._job.replaced and self._job.replaced.present()
        if plan.existing is not None:
            await wait_until_deletable(self._js, plan.existing.config, self._job.target.changed)
        if replaced is not None and plan.action == "replace" and not plan.leftover:
            await replaced.back_up(self._js, plan)
        async with self._job.slot:
            if plan.action == "replace":
                await delete_old_stream(self._js, self._job.backup, plan, replaced)
            followers = await self._followers()
            self._warnings += await skip_copied(self._js, plan.name, followers)
            await delivery.move_own_consumers()
            relaxed, info = await self._send_until_accepted(status, delivery)
        return relaxed, info, followers

    async def _end_reservation(self) -> bool:
        """Free the subjects for the new stream. Returns whether they were reserved."""
        if self._job.replaced is None or not self._job.replaced.reservation.made:
            return False
        await self._job.replaced.reservation.end(self._js)
        return True

    async def _taken_meanwhile(self) -> bool:
        """Whether somebody else has created the stream. A single server holds the name only once data has come."""
        if self._job.replaced is None or not self._job.replaced.gone:
            return False
        found = await self._js.find_stream(self._plan.name)
        return found is not None and not marker_of(found)

    async def _followers(self) -> list[Follower]:
        found = await followers_of(self._js, self._plan.name, self._job.target.streams)
        return list(map(self._job.follower, found)) if self._job.follower else found

    async def _send_until_accepted(self, status: str, delivery: Delivery) -> tuple[Relaxed, StreamInfo]:
        """Send the data. If the server refuses the configuration, relax it and send again."""
        is_origin = self._plan.name in self._job.target.sourced
        relaxed = keep_publishers_out(relax(delivery.config, self._job.backup, self._js.line, is_origin=is_origin))
        relaxed = dataclasses.replace(relaxed, request=delivery.request(relaxed.request))
        if relaxed.identity_splits:
            self._warnings.append(
                Note(
                    "restart_needed",
                    f"stream {self._plan.name}: its replicas have different creation times until their servers restart."
                    " Until then, sourcing streams copy new messages again whenever the leader changes. Restart the"
                    " servers one by one.",
                )
            )
        for attempt in range(_ATTEMPTS):
            try:
                info = await self._send(relaxed.request, delivery)
            except ApiError as exc:
                await self._clean_up()
                if await self._taken_meanwhile():
                    raise OccupiedError(exc.message) from exc
                once_more = await self._may_pass(exc, attempt)
                again = relaxed if once_more else relax_after(exc, relaxed)
                if again is None and exc.error == "stream_exists":
                    raise OccupiedError(exc.message, values={"began": self._announced and status}) from exc
                if again is None:
                    raise
                relaxed = again
            except ConnectionLostError:
                raise  # the server still waits for data; the next attempt removes the rest when it has given up
            except BaseException:
                await asyncio.shield(self._clean_up())
                raise
            else:
                return relaxed, info
        raise RestoreError(f"stream {self._plan.name}: the server refused every way to restore it.")

    async def _may_pass(self, exc: ApiError, attempt: int) -> bool:
        """Whether the same configuration is worth another try. Returns when the server is ready for it."""
        if ServerText.CLOSED_PIPE in exc.description:
            await self._after_another(exc, attempt)
            return True
        if ServerText.OTHER_STORE in exc.description and attempt < _ATTEMPTS - 1:
            # The server answers before it has deleted the files of the old stream.
            await asyncio.sleep(_PAUSE * (attempt + 1))
            return True
        if exc.error in _NO_ROOM:
            return await self._end_reservation()
        return isinstance(exc, MisdirectedError) and attempt < _ATTEMPTS // 2

    async def _after_another(self, exc: ApiError, attempt: int) -> None:
        """The server stopped reading. Wait until it has dropped the restore; then the caller tries again in small
        chunks.

        There are two reasons: another restore of the stream, perhaps an aborted one; or a chunk with thousands of
        consumers, which kept the server busy for more than 5 s. Raises RestoreError after the second time.
        """
        if attempt:
            raise RestoreError(
                f"stream {self._plan.name}: the server ended the restore before all data was sent ({exc.description})."
                " Perhaps somebody else restores the stream from another host or with another tool: wait until that"
                " ends, then run again. Or the stream has too many consumers for the server: set chunk_size to 1024.",
                error="restore_dropped",
                err_code=exc.err_code,
            ) from exc
        small = min(self._upload.chunk_size or _SMALL, _SMALL)
        self._upload = dataclasses.replace(self._upload, chunk_size=small)
        await asyncio.sleep(seconds_until_dropped(self._js))

    async def _send(self, config: Json, delivery: Delivery) -> StreamInfo:
        # Before the request: after it, the server waits only 5 s for data.
        async with fitted(self._js, self._job.backup.size, self._upload) as (upload, arrived):
            subject = await self._announce(config)
            data = await delivery.data(config)
            sender = Sender(self._js, self._plan.name, subject, upload)
            answer = await sender.send(data.read, arrived, small=self._job.backup.size <= _SMALL)
        return StreamInfo.parse(read_answer(answer, f"restore of {self._plan.name}", "the restore's end", STREAM))

    async def _announce(self, config: Json) -> str:
        """Ask the server to restore the stream. Returns the subject that takes the data."""
        metadata = {**(config.get("metadata") or {}), compare.MARKER: self._presence.marker}
        request = {"config": {**config, "metadata": metadata}, "state": self._job.backup.state}
        timeout = max(30.0, self._js.connection.options.request_timeout)
        if config.get("subjects") and config["subjects"] != held_subjects(self._plan.name):
            await self._end_reservation()  # it would be in the way of this restore too
        try:
            self._announced = True
            if self._job.replaced is not None:
                self._job.replaced.sent = True
            return await self._js.restore(self._plan.name, request, timeout=timeout)
        except MisdirectedError:
            raise
        except RequestTimeoutError as exc:
            if not self._js.clustered or self._plan.existing is not None or self._job.options.strays is not None:
                raise
            # Cleaning up would delete a copy that a server keeps under this name.
            self._announced = False
            raise RequestTimeoutError(
                f"{exc.message} A server may keep a copy of this stream that the cluster does not know. Run again with"
                " a login of the system account in the option system, so that this copy is not lost."
            ) from exc
        except ApiError as exc:
            self._announced = False
            if exc.error != "stream_exists":
                raise
            replace = self._job.options.on_conflict == "replace"
            await clear_hidden_stream(self._js, request["config"], self._presence, replace=replace)
            raise OccupiedError(exc.message) from exc

    async def _clean_up(self) -> None:
        if self._announced:  # otherwise the server refused at once and created nothing
            await remove_failed_restore(self._js, self._plan.name, self._presence)


# ------------------------------------------------------------
# Finishes a stream whose data has arrived: creates missing consumers, then sets the final configuration.


@dataclasses.dataclass(frozen=True)
class Finished:
    """The finished stream. `created`: names of created consumers; `relaxed`: fields that differ from the backup."""

    info: StreamInfo
    created: tuple[str, ...]
    relaxed: tuple[Json, ...]
    warnings: tuple[Note, ...]


async def finish_stream(
    js: JetStream, backup: Backup, info: StreamInfo, config: Json, wanted: Json | None, timeout: float
) -> Finished:
    """Finish the stream `info`. `config`: of the plan.

    `wanted`: the final configuration, or `None` if the stream already has it. Raises RestoreError, NatsError.
    """
    try:
        created, notes = await finish_consumers(js, backup, info, str(config.get("retention", "limits")))
    except BaseException:
        if wanted is not None:
            await asyncio.shield(_try_config(js, info, wanted))
        raise
    notes += _health_notes(js, info)
    left: list[Json] = []
    if wanted is not None:
        notes += interest_notes({one.name: one.config for one in backup.consumers}, info, wanted)
        info, left = await restore_config(js, info, wanted, timeout)
    notes += [relaxed_warning(info.name, field) for field in left]
    return Finished(info, tuple(created), tuple(left), tuple(notes))


def _health_notes(js: JetStream, info: StreamInfo) -> list[Note]:
    if not js.line.restore_fails_healthz or int(info.config.get("num_replicas") or 1) < 2:
        return []
    text = (
        f"stream {info.name}: nats-server {js.line} has a fault (nats-server 7019). The server that took the restore"
        ' fails /healthz with "monitor goroutine not running", although the stream works. Restart that server when all'
        " replicas are current."
    )
    return [Note("restart_needed", text)]


def interest_notes(consumers: t.Mapping[str, Json], info: StreamInfo, wanted: Json) -> list[Note]:
    """Only when they load a stream do servers prepare to drop what a consumer without acknowledgements has received."""
    names = [name for name, config in consumers.items() if config.get("ack_policy") == "none"]
    if not names or wanted.get("retention") != "interest" or info.config.get("retention") == "interest":
        return []
    text = (
        f"stream {info.name}: it keeps the messages that consumers without acknowledgements have received"
        f" ({', '.join(names[:5])}), until its server restarts. No message is lost, but the stream can fill up."
    )
    return [Note("restart_needed", text)]


async def _try_config(js: JetStream, info: StreamInfo, wanted: Json) -> None:
    """The consumers failed: at least try to set the final configuration."""
    with contextlib.suppress(NatsError):
        await restore_config(js, info, wanted, 0)


# ------------------------------------------------------------
# Warns about what no restore can bring back: the de-duplication window and pending acknowledgements.


def _seconds_since(text: str) -> float:
    """Seconds since an RFC 3339 time; infinite if it cannot be read."""
    try:
        return time.time() - parse_ns(text) / 1e9
    except ValueError:
        return float("inf")


def _removed_within(state: StreamState, config: Json, window: float) -> bool:
    """Whether the stream may have removed a message of the last `window` seconds. Servers forget its id."""
    messages, first, last = state.messages, state.first_seq, state.last_seq
    if last - max(int(config.get("first_seq") or 0), 1) + 1 <= messages:
        return False
    return not messages or last - first + 1 > messages or _seconds_since(state.first_ts) < window


def notes_on_loss(backup: Backup, config: Json) -> list[Note]:
    """Warnings about what is lost, and what follows from it."""
    notes = []
    name = config["name"]
    window = int(config.get("duplicate_window") or 0) / 1e9
    newest = backup.state.last_ts
    if backup.derived and backup.manifest and _seconds_since(newest) > time.time() - 1:
        # A moment without messages does not know when its last one came.
        newest = backup.manifest.finished_at
    recent = _seconds_since(newest) < window
    if backup.format == "V2" and recent and backup.state.messages:
        notes.append(
            Note(
                "duplicates_possible",
                f"stream {name}: its de-duplication window ({window:g} s) starts empty. If a publisher sends a recent"
                " message again with the same Nats-Msg-Id, the message is stored twice. To rebuild the window, restart"
                " the server, or let the leader of a replicated stream step down.",
            )
        )
    elif recent and _removed_within(backup.state, config, window):
        notes.append(
            Note(
                "duplicates_possible",
                f"stream {name}: its de-duplication window ({window:g} s) lacks the messages that were removed before"
                " the backup. If a publisher sends one of them again with the same Nats-Msg-Id, it is stored again.",
            )
        )
    clustered = bool(backup.manifest and backup.manifest.server.get("cluster"))
    clustered_v2 = clustered and (backup.format == "V2" or backup.derived)
    rewritten = backup.derived or bool(backup.manifest and backup.manifest.merged)
    archived = backup.report.consumers if backup.report else ()
    listed = {one.name for one in archived if (one.state or {}).get("num_ack_pending")}
    for record in backup.consumers if clustered_v2 or rewritten else ():
        # Compare the consumer's own count. The stream's sequence can be ahead although nothing was delivered.
        ahead = int(record.delivered["consumer_seq"]) > int(record.ack_floor["consumer_seq"])
        unlisted = record.num_ack_pending and (clustered_v2 or record.name not in listed)
        if record.in_archive and (unlisted or (clustered_v2 and ahead)):
            what = "the backup of a cluster" if clustered_v2 else "an increment"
            notes.append(
                Note(
                    "messages_redelivered",
                    f"consumer {name} > {record.name}: {count(record.num_ack_pending, 'message')}"
                    f" {'was' if record.num_ack_pending == 1 else 'were'} waiting for"
                    f" acknowledgement, and {what} does not say which. All messages after sequence"
                    f" {record.ack_floor['stream_seq']} are delivered again, and their delivery counts start at 1.",
                )
            )
    return notes
