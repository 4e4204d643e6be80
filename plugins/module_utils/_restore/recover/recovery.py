# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Recovers an account: restores recreated streams from their backups, moves consumers back, and ends the hold."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import glob
import os
import typing as t

from ..._backup.continuity import judge_live
from ..._base.changes import tracker
from ..._base.notes import Note
from ..._base.text import count
from ..._base.threads import to_its_end
from ..._base.times import SECOND
from ..._base.waiting import until
from ..._nats.api import JetStream
from ..._nats.definition import Definition, is_permanent
from ..._nats.errors import ApiError, NatsError, RequestTimeoutError
from ..._nats.metadata import has_note
from ..._nats.model import ConsumerInfo, Json, StreamInfo
from ..._nats.offline import assigned_stream
from ..._nats.pages import read_names
from ..._nats.session import Session
from ..._nats.unfinished import HOLD, application_config
from ..._repository.checks.compare import DIFFERED, MARKER, advised, by_states, recovery_unfinished
from ..._repository.errors import BackupError
from ..._repository.local import merge_log
from ..._repository.local.held import DELETED, LEFT, RESTORED, Entry, Record, with_phase
from ..._repository.manifest import ConsumerRecord, Manifest
from ..._snapshot.states import time_ns
from ..account import AccountRestore, AccountRestoreOptions
from ..downloads import Downloads
from ..expiry import with_expired_consumers
from ..live.consumers import behind_floor, created_in_place, is_movable, note_on_policy, own_config, starts_there
from ..live.marker import marker_of
from ..live.position import position
from ..live.single_replica import create_new
from ..model import RestoreOptions
from ..order import Member, restore_order
from ..preflight.checks import SILENT, Servers
from . import definitions, recreated
from .dead_leader import (
    ANSWERS,
    GONE,
    OFFLINE,
    replace_unanswered,
    settled_streams,
    state_of,
)
from .redefinition import Redefinition

_STUCK = "it is deleted first, because no online server hosts it or matches its placement"
_PARALLEL = 4
_REASONS = {
    recreated.BEHIND: "it is missing backed-up messages but also has new ones, so it was left unchanged",
    recreated.OTHER: "its creation time shows that it is a different stream with the same name, so it was left "
    "unchanged",
    recreated.ABSENT: "the stream no longer exists",
}
_MERGE = "To combine the live messages with the backup, restore {} with on_conflict: merge"
_PATIENCE = 15.0
_EXPIRY_TIMEOUT = 5.0
# The codes and causes of restore warnings that leave a stream or consumer other than it was.
_REPORTED = frozenset(
    "declaration_fails create_failed differs filter_overlap messages_expired expires_soon cluster_differs "
    "cluster_unknown fence_unproven".split()
)


@dataclasses.dataclass(frozen=True)
class Recovered:
    """The result for one stream.

    `status`: `restored`, `would_restore`, `behind`, `other`, `absent`, `unreachable`, `released`, `failed`.
    `since`: when its backup began; `messages`, `last_seq`: of the backup; `live_seq`: last sequence of the live
    stream. `backup`, `on_conflict`: how a stream that was left alone gets back what it has lost.
    `changes`: what was changed since its backup, and is kept.
    """

    stream: str
    status: str
    since: str = ""
    messages: int = 0
    last_seq: int = 0
    live_seq: int | None = None
    reason: str = ""
    failure: Exception | None = None
    backup: str = ""
    on_conflict: str = ""
    changes: tuple[str, ...] = ()
    expiry: Json = dataclasses.field(default_factory=dict)


class Recovery:
    """One run over an account. Use `run` once.

    `record`: the held streams. `placement`: for streams whose own placement fits no live server. `older`: sets, and
    manifests in them, of streams that lost messages before the backup in `path`. `saved`: the streams in the saved
    cluster state. `stale`: the meta group is known to be older than that state or the backups.
    """

    def __init__(
        self,
        session: Session,
        path: str,
        known: t.Mapping[str, Manifest],
        record: Record,
        placement: Json | None,
        *,
        older: t.Mapping[str, tuple[str, Manifest]],
        saved: t.Mapping[str, Definition],
        stale: bool,
        check: bool,
        temp_path: str = "",
    ) -> None:
        self._older, self._temp_path = older, temp_path
        self._session, self._saved, self._stale = session, saved, stale
        self._path = path
        self._known = dict(known)
        self._check = check
        self._record, self._downloads = record, Downloads(record.repository)
        self._recorded = HeldStreams(record, placement, check=check)
        #: Streams that a merge has rewritten since their backups.
        self._merged: set[str] = set()
        #: The streams with a certain loss, each with the value of on_conflict that undoes it.
        self._lost: dict[str, str] = {}
        self._verdicts: dict[str, Decision] = {}
        #: What the restores mean for other streams, and for the declarations of applications.
        self.warnings: list[Note] = []

    async def run(self, patience: float) -> tuple[list[Recovered], list[Moved]]:
        """Restore recreated streams and move recreated consumers. Intact streams are not in the results.

        `patience`: seconds to wait for streams without a leader. Check mode looks once and does not wait.
        """
        if self._check:
            patience = 0.0
        names = {*self._known, *self._recorded.entries}
        listing = await self._session.run(lambda js: settled_streams(js, names, patience))
        silent = listing.silent
        # If all servers of a stream are dead, the list has an entry without a state.
        live = {info.name: info for info in listing.items if info.name not in silent}
        self._verdicts = await self._session.run(lambda js: self._recorded.judge(js, live, silent))
        self._known.update({name: manifest for name, (_set, manifest) in self._older.items() if name in live})
        results, empty = await self._sorted(live, silent)
        self._stale |= any(
            by_states(one, live[name]).stale_replica for name, one in self._known.items() if name in live
        )
        results += await self._restore(empty, live)
        results += await self._finish_interrupted()
        results += await self._release(results)
        bad = {one.stream for one in results if one.status in ("failed", "unreachable", "absent")}
        for name in self._recorded.entries:
            if name not in bad and (name in live or self._verdicts[name].act != "none"):
                self.warnings += await self._recorded.close(name)
        moved = []
        for name, manifest in self._known.items():
            # A merge has placed the consumers itself, and the backup's positions can mean other messages now.
            same = name in live and name not in self._merged
            if same and name not in empty and recreated.same_birth(manifest.created, live[name].created):
                records = definitions.positions(manifest, self._saved.get(name))
                moved += await move_consumers(self._session.js, records, live[name], self.warnings, check=self._check)
        if not self._check:
            self.warnings = list(await with_expired_consumers(self._session.js, self.warnings))
        return sorted(results, key=lambda one: one.stream), moved

    async def _sorted(
        self, live: t.Mapping[str, StreamInfo], silent: t.Collection[str]
    ) -> tuple[list[Recovered], list[str]]:
        """Results of streams that cannot or need not be restored, and the names of those to restore."""
        results, empty = [], []
        servers = Servers(self._session.js)
        for name, verdict in self._verdicts.items():
            if verdict.manifest is not None:
                self._known[name] = verdict.manifest
            if verdict.act == "restore":
                empty.append(name)
            elif verdict.act in ("failed", "unreachable"):
                results.append(self._of(name, verdict.act, live, reason=verdict.reason))
        for name, manifest in self._known.items():
            if name in self._verdicts and self._verdicts[name].act != "none":
                continue
            judged = await self._compare(name, live.get(name))
            if name in silent:
                why = await servers.silence(manifest.config.get("placement"))
                results.append(self._of(name, "unreachable", live, reason=why))
            elif judged == recreated.RECREATED or (manifest.state.last_seq and recovery_unfinished(live.get(name))):
                empty.append(name)
            elif judged != recreated.INTACT:
                results.append(self._left(name, judged, live))
        return results, empty

    async def _compare(self, name: str, info: StreamInfo | None) -> str:
        if info is None:
            return recreated.ABSENT
        session, manifest, path = self._session, self._known[name], os.path.join(self._directory(name), name)
        repository = self._record.repository
        plain = self._directory(name) == repository.path
        log = merge_log.of_backup(path) if plain else repository.merge_logs.of(name)
        records, target = log.read_if_possible(), merge_log.target_of(session.js, session.account, name)
        verdict = await judge_live(session, manifest, info, records)
        merges = merge_log.lineage(records, target, time_ns(info.created))
        if verdict.merged or any(one.at > time_ns(manifest.started_at) and not one.plain for one in merges):
            self._merged.add(name)
        if verdict.is_certain:
            self._lost[name] = verdict.on_conflict
        return recreated.status_of(verdict, manifest, info, has_merges=bool(merges))

    def _left(self, name: str, status: str, live: t.Mapping[str, StreamInfo]) -> Recovered:
        """The result for a stream that a person has to decide about."""
        how, reason = self._lost.get(name), _REASONS[status]
        if how is None:
            return self._of(name, status, live, reason=reason)
        backup = f"{self._record.repository.address_of(self._directory(name))}/{name}"
        reason += f". {_MERGE.format(backup)}" if how == "merge" else ""
        return self._of(name, status, live, reason=reason, backup=backup, on_conflict=how)

    def _of(self, name: str, status: str, live: t.Mapping[str, StreamInfo], **more: t.Any) -> Recovered:
        manifest = self._known.get(name)
        if manifest is None:
            return Recovered(name, status, **more)
        return Recovered(
            name,
            status,
            since=manifest.started_at,
            messages=manifest.state.messages,
            last_seq=manifest.state.last_seq,
            live_seq=live[name].state.last_seq if name in live else None,
            **more,
        )

    async def _restore(self, names: t.Sequence[str], live: t.Mapping[str, StreamInfo]) -> list[Recovered]:
        done: list[Recovered] = []
        configs = {name: application_config((live.get(name) or self._recorded.entries[name]).config) for name in names}
        members = [Member(name, os.path.join(self._directory(name), name), configs[name]) for name in names]
        js = self._session.js
        js.own_subjects.avoid(manifest.config for manifest in self._known.values())
        slots = asyncio.Semaphore(min(_PARALLEL, js.line.parallel_restores(js.has_peers)))
        for level in restore_order(members):
            done += await asyncio.gather(*(self._restore_one(member, live, slots) for member in level))
        return done

    def _directory(self, name: str) -> str:
        """The set with the backup of a stream."""
        older = self._older[name][0] if name in self._older else self._path
        return self._verdicts[name].path or older if name in self._verdicts else older

    async def _restore_one(
        self, member: Member, live: t.Mapping[str, StreamInfo], slots: asyncio.Semaphore
    ) -> Recovered:
        """Restore a stream while it is held, so that it is compared with its backup before anybody publishes."""
        async with slots:
            try:
                return await self._replace(member.name, live)
            except NatsError as exc:
                return self._of(member.name, "failed", live, reason=exc.message, failure=exc)

    async def _replace(self, name: str, live: t.Mapping[str, StreamInfo]) -> Recovered:
        manifest, directory = self._known[name], self._directory(name)
        verdict = self._verdicts.get(name, Decision("restore"))
        definition = await self._definition(name, verdict)
        if self._stale:
            definition = definitions.over_stale(definitions.last_known(manifest, self._saved.get(name)), definition)
        since = Redefinition(manifest, definition)
        status, reason = "would_restore" if self._check else "restored", _STUCK if verdict.stuck else ""
        done = self._of(name, status, live, reason=reason, changes=since.changes)
        if verdict.stuck and self._check:
            return done
        noted = await self._recorded.note(manifest, directory, since.definition)
        if verdict.stuck:
            await self._recorded.make_room(self._session.js, name, verdict)
        options = AccountRestoreOptions(
            streams=(glob.escape(name),),
            stale=name in self._verdicts,
            downloads=self._downloads,
            stream=RestoreOptions(
                on_conflict="replace_empty",
                config=since.overrides(),
                redefine=since.with_consumers,
                origins=False,
                reports_expiry=True,
                placement=verdict.placement,
                temp_path=self._temp_path,
                repository=self._record.repository,
            ),
        )
        (result,) = await AccountRestore(self._session, directory, options, check=self._check).run()
        if not result.changed and result.status != "unchanged":
            if noted:
                await self._recorded.close_if_untouched(self._session.js, manifest)
            return self._of(name, "failed", live, reason=result.reason, failure=result.failure)
        await self._recorded.restored(name)
        self.warnings = [one for one in self.warnings if one.stream != name]
        self.warnings += [one for one in result.warnings if one.origin or {one.kind, one.cause} & _REPORTED]
        self.warnings += since.warnings(keeps_creation_time=self._session.js.line.keeps_creation_time)
        await self._apply_limits(since)
        return dataclasses.replace(done, expiry=result.expiry)

    async def _definition(self, name: str, verdict: Decision) -> Definition:
        """The newest definition of a stream that is about to be replaced."""
        js, manifest, entry = self._session.js, self._known[name], self._recorded.entries.get(name)
        known = definitions.of_record(entry) if entry else definitions.last_known(manifest, self._saved.get(name))
        replaced = definitions.may_be_replaced(entry)
        if verdict.stuck:
            return await definitions.of_offline(js, known, replaced=replaced)
        info = await js.find_stream(name)
        if info is None or marker_of(info):
            return known
        updated = entry is not None and has_note(info.config, HOLD.key)
        original = updated or recreated.same_birth(manifest.created, info.created)
        return await definitions.of_recreated(js, info, known, replaced=replaced or not original)

    async def _apply_limits(self, since: Redefinition) -> None:
        """Set the limits that were lowered since the backup, and count what the changes drop."""
        if self._check or not since.causes:
            return
        js, config = self._session.js, since.definition.config
        info = await js.stream_info(config["name"])
        if limits := {key: config[key] for key, value in since.relaxed.items() if info.config.get(key) == value}:
            await js.update_stream({**info.config, **limits})
            tracker.record()

        def expired(now: StreamInfo) -> bool:
            age = time_ns(now.server_now()) - time_ns(now.state.first_ts)
            return not (now.state.messages and 0 < int(config.get("max_age") or 0) < age - SECOND)

        # Servers expire messages on a timer.
        info = await until(lambda: js.stream_info(config["name"]), expired, _EXPIRY_TIMEOUT, pause=0.2)
        self.warnings += since.dropped(info.state)

    async def _finish_interrupted(self) -> list[Recovered]:
        """Apply the limits of streams that a killed run has restored. Returns the failures."""
        failed = []
        for name, entry in self._recorded.entries.items():
            if name in self._verdicts and self._verdicts[name].act == "whole" and entry.phase in (DELETED, RESTORED):
                try:
                    await self._apply_limits(Redefinition(self._known[name], definitions.of_record(entry)))
                except ApiError as exc:
                    failed.append(self._of(name, "failed", {}, reason=exc.message, failure=exc))
        return failed

    async def _release(self, results: t.Sequence[Recovered]) -> list[Recovered]:
        """End the hold of restored streams. Returns results for streams that are not in `results`.

        A stream that is not restored yet stays held: once somebody publishes to it, its backup no longer fits.
        """
        restored = {one.stream for one in results if one.status in ("would_restore", "restored")}
        bad = {one.stream for one in results} - restored
        done = []
        for info in (await self._session.js.streams()).items:
            config = recreated.released_config(info.config)
            if config is None or info.name in bad or not self._record.wanted(info.name):
                continue
            if self._check and info.name in restored:
                continue
            try:
                if not self._check:
                    await self._session.js.update_stream(config)
                    tracker.record()
            except ApiError as exc:
                why = f"the stream exists, but the server refused to restore its subjects: {exc.message}"
                done.append(Recovered(info.name, "failed", reason=why, failure=exc))
                continue
            if info.name not in restored:
                done.append(self._of(info.name, "released", {info.name: info}, reason="its subjects are restored"))
        return done


# ------------------------------------------------------------
# Decides what a recovery does with each held stream, by the records that `hold` wrote.


@dataclasses.dataclass(frozen=True)
class Decision:
    """What to do with a held stream. `act`: `restore`, `whole` (it needs nothing), `failed`, `unreachable`, or
    `none` (it was not changed when it was held).

    `path`: the set with its backup. `placement`: in place of its own. `stuck`: all its servers are dead for good, so
    it has to be deleted first.
    """

    act: str
    manifest: Manifest | None = None
    path: str = ""
    placement: Json | None = None
    reason: str = ""
    stuck: bool = False


class HeldStreams:
    """The held streams of an account, as a recovery finds them."""

    def __init__(self, record: Record, placement: Json | None, *, check: bool) -> None:
        self._record = record
        self._placement = placement
        self._check = check
        self.entries = record.entries()

    async def judge(
        self, js: JetStream, live: t.Mapping[str, StreamInfo], silent: t.Collection[str]
    ) -> dict[str, Decision]:
        """What to do with each."""
        servers, asked = Servers(js), [name for name in self.entries if name in silent]
        states = dict(zip(asked, await asyncio.gather(*(state_of(js, name) for name in asked))))
        return {
            name: await self._judge(js, servers, entry, live.get(name), states.get(name))
            for name, entry in self.entries.items()
        }

    async def _judge(
        self, js: JetStream, servers: Servers, entry: Entry, info: StreamInfo | None, state: str | None
    ) -> Decision:
        """`state`: only of a stream that did not answer for the list."""
        # After a killed restore, the list misses the stream for good: no server has it, or it has the restore's mark.
        aborted = state == GONE or (state == ANSWERS and recovery_unfinished(await js.find_stream(entry.stream)))
        silent = state is not None and not (aborted and entry.phase != LEFT)
        if entry.phase == LEFT and not silent:
            return Decision("none")
        path, manifest, wrong = self._record.backup(entry)
        wrong = self._record.elsewhere(entry) or wrong
        if wrong or manifest is None:
            return Decision("failed", reason=f"{wrong}. {self._give_up(entry)}")
        if info is not None:
            return await self._judge_live(js, entry, info, manifest, path)
        own = entry.placement or entry.config.get("placement")
        if state == OFFLINE and (listed := await assigned_stream(js, entry.stream)):
            # The record gets a new placement before the deletion. So the old stream may still exist, with the old one.
            own = listed.config.get("placement")
        chosen, why = await servers.choose(own, self._placement)
        if silent and (why or chosen is None or state != OFFLINE):
            reason = f"{SILENT}, and {why}" if why else await servers.silence(own)
            return Decision("unreachable", manifest, path, reason=reason)
        if why:
            return Decision("failed", manifest, path, reason=f"it was deleted when it was put on hold, and {why}")
        return Decision("restore", manifest, path, chosen or entry.placement, stuck=silent)

    async def _judge_live(
        self, js: JetStream, entry: Entry, info: StreamInfo, manifest: Manifest, path: str
    ) -> Decision:
        metadata = info.config.get("metadata") or {}
        there, wanted = info.state.last_seq, manifest.state.last_seq
        if recovery_unfinished(info) or (not there and (wanted or entry.phase == DELETED)):
            return Decision("restore", manifest, path, entry.placement)
        if metadata.get(DIFFERED) not in (None, (manifest.config.get("metadata") or {}).get(DIFFERED)):
            reason = (
                "the restored stream differs from its backup. Delete the stream, then run again. "
                f"{self._give_up(entry)}"
            )
            return Decision("failed", manifest, path, reason=reason)
        if there < wanted or MARKER in metadata:
            merges = MARKER not in metadata and advised(info.state, info.config, manifest) == "merge"
            remedy = (
                _MERGE.format(f"{self._record.repository.address_of(path)}/{entry.stream}")
                if merges
                else "Delete the live stream"
            )
            reason = (
                "it was on hold, but a different stream with the same name has new messages. That stream ends "
                f"at sequence {there}, and the backup at sequence {wanted}. {remedy}, then run again. "
                f"{self._give_up(entry)}"
            )
            return Decision("failed", manifest, path, reason=reason)
        if entry.phase == DELETED and not recreated.same_birth(manifest.created, info.created):
            names = {one.name for one in (await js.consumers(entry.stream)).items}
            lacking = [
                one["name"] for one in entry.consumers if is_permanent(one["config"]) and one["name"] not in names
            ]
            if lacking and there == wanted:
                # The run that restored its messages failed or was killed before it had created these.
                return Decision("restore", manifest, path, entry.placement)
            if lacking:
                reason = (
                    f"the stream exists but is missing {count(len(lacking), 'consumer')}: {', '.join(lacking)}. "
                    f"Create each from its configuration in {self._record.file(entry.stream)}, then run again. "
                    f"{self._give_up(entry)}"
                )
                return Decision("failed", manifest, path, reason=reason)
        return Decision("whole", manifest, path)

    def _give_up(self, entry: Entry) -> str:
        removal, file = self._record.repository.records.removal, self._record.file(entry.stream)
        return f"If you no longer need the stream, remove its hold record: {removal} '{file}'"

    async def _write(self, entry: Entry) -> None:
        await to_its_end(lambda _stop: self._record.write(entry))

    async def make_room(self, js: JetStream, name: str, verdict: Decision) -> None:
        """Delete a stream whose servers are dead for good. Raises RequestTimeoutError if it still exists afterwards.

        An empty held stream takes its place if possible, so that no application creates it and publishes.
        """
        self.entries[name] = with_phase(self.entries[name], DELETED, placement=verdict.placement)
        await self._write(self.entries[name])
        config = definitions.of_record(self.entries[name]).config
        held = recreated.replacement_config(config, verdict.placement) if config.get("subjects") else None
        await replace_unanswered(js, name, held)

        async def gone() -> bool:
            names = await read_names(js, "STREAM.NAMES", "streams", "stream names")
            return name not in names or await state_of(js, name) == ANSWERS

        if not await until(gone, bool, _PATIENCE, pause=0.5):
            raise RequestTimeoutError(
                f"Stream {name} still exists {_PATIENCE:g} s after the delete request. Run again."
            )

    async def note(self, manifest: Manifest, path: str, definition: Definition) -> bool:
        """Record the definition of a stream, since its restore deletes it first. Returns whether it was not held."""
        if self._check:
            return False
        name, earlier = manifest.stream, self.entries.get(manifest.stream)
        entry = self._record.new(manifest, path, DELETED, earlier.placement if earlier else None)
        entry = definitions.in_record(entry, definition)
        try:
            await self._write(entry)
        except BackupError:
            if earlier is None:
                return False  # Backups that can only be read must restore too.
        self.entries[name] = entry
        return earlier is None or earlier.phase == LEFT

    async def close_if_untouched(self, js: JetStream, manifest: Manifest) -> None:
        """Undo `note` after a failure, unless the stream was deleted. Then only the record says that it needs data."""
        with contextlib.suppress(NatsError):
            info = await js.find_stream(manifest.stream)
            if info is not None and recreated.same_birth(manifest.created, info.created) and not marker_of(info):
                await self.close(manifest.stream)

    async def restored(self, name: str) -> None:
        """Note that a stream has its data again. If that fails, the next run sees it in the stream."""
        if name in self.entries and not self._check:
            with contextlib.suppress(BackupError):
                await self._write(with_phase(self.entries[name], RESTORED))

    async def close(self, name: str) -> list[Note]:
        """Remove the record of a stream that is complete and has its subjects. Returns a warning if that fails."""
        try:
            if name in self.entries and not self._check:
                await to_its_end(lambda _stop: self._record.close(name))
        except BackupError as exc:
            text = (
                f"stream {name} was recovered but is still recorded as on hold: {exc.message} Run again with write "
                "access to the repository."
            )
            return [Note("repository_not_written", text, cause="held_record", stream=name)]
        return []


# ------------------------------------------------------------
# Moves recreated consumers back to the positions that they had in the backup.


@dataclasses.dataclass(frozen=True)
class Moved:
    """The result for one consumer. `status`: `moved`, `would_move`, `left`; `seq`: its next message."""

    stream: str
    consumer: str
    status: str
    seq: int = 0
    reason: str = ""


async def move_consumers(
    js: JetStream, records: t.Mapping[str, ConsumerRecord], info: StreamInfo, warnings: list[Note], *, check: bool
) -> list[Moved]:
    """Move the recreated consumers of a stream to their recorded positions. Adds to `warnings`."""
    if not records:
        return []
    moved = []
    for consumer in (await js.consumers(info.name)).items:
        record = records.get(consumer.name)
        if record is not None and recreated.consumer_went_back(record, consumer):
            moved.append(await _move(js, info, record, consumer, warnings, check=check))
    return moved


async def _move(
    js: JetStream, info: StreamInfo, record: ConsumerRecord, live: ConsumerInfo, warnings: list[Note], *, check: bool
) -> Moved:
    seq = int(record.position["stream_seq"]) + 1
    retention = str(info.config.get("retention") or "limits")
    middle = record.config.get("deliver_policy", "all") != "all"
    if (seq == 1 and not middle) or retention != "limits":
        why = (
            "it had not acknowledged any messages"
            if seq == 1
            else f"a stream with {retention} retention has no older messages"
        )
        return Moved(
            info.name, record.name, "left", reason=f"{why}, so the consumer starts at the first message in the stream"
        )
    if seq == 1:
        try:
            seq = await position(js, info, record)
        except NatsError as exc:
            return Moved(
                info.name, record.name, "left", reason=f"its start sequence could not be determined: {exc.message}"
            )
    record = dataclasses.replace(record, config=live.config, ack_floor={**record.ack_floor, "stream_seq": seq - 1})
    if int(live.ack_floor.get("stream_seq") or 0) + 1 >= seq:
        return Moved(info.name, record.name, "left", reason="it has already reached its backed-up position")
    if check:
        if not (is_movable(js, record.config) or starts_there(info, record.config, seq)):
            warnings.append(note_on_policy(info.name, record.name))
        return Moved(info.name, record.name, "would_move", seq)
    try:
        warnings += await _reset(js, info, record, retention, seq)
    except NatsError as exc:
        return Moved(info.name, record.name, "left", reason=f"it could not be repositioned: {exc.message}")
    return Moved(info.name, record.name, "moved", seq)


async def _reset(js: JetStream, info: StreamInfo, record: ConsumerRecord, retention: str, seq: int) -> list[Note]:
    stream = info.name
    if js.line.resets_consumers:
        # Some deliver policies and older servers of a mixed cluster do not allow it.
        with contextlib.suppress(ApiError):
            await js.reset_consumer(stream, record.name, seq)
            tracker.record()
            return []
    await js.delete_consumer(stream, record.name)
    tracker.record()
    if await created_in_place(js, info, own_config(record), seq):
        return []
    await create_new(js, stream, behind_floor(record, retention))
    return [note_on_policy(stream, record.name)]
