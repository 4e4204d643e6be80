# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Backs up an account into a repository. A change adds a set, which shares the unchanged backups."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import datetime
import os
import time
import typing as t

from .._base.lookup import exists
from .._base.notes import Note
from .._base.threads import Worker, entered, in_thread
from .._base.times import SECOND, format_time, now
from .._nats.listing import AT_ONCE
from .._nats.model import Listing, StreamInfo
from .._nats.session import Session
from .._nats.unfinished import merging_set
from .._repository.checks.compare import advised, state_of
from .._repository.errors import InvalidBackupError
from .._repository.local import merge_log
from .._repository.local.directory import Staging
from .._repository.local.prune import condition
from .._repository.local.set_file import Member, SetFile, Timing, Vanished, is_complete, member_of
from .._repository.local.sets import (
    BackupSet,
    in_ns,
    is_set_name,
    set_name,
)
from .._repository.local.stream_directory import directory_of
from .._repository.local.vanished import RESTORED, known_kind, loss_notes, unconfirmed, vanished_streams
from .._repository.manifest import Manifest, load_manifest
from .._repository.prune import UNVERIFIED, before_suspects
from .._repository.repository import Repository
from .._repository.results import StreamResult
from .._repository.writer import SetWriter
from .._snapshot.states import time_ns
from .._snapshot.verdict import Evidence, Kind, Question, Verdict, judge
from .._store.place import StoreError
from .account import AccountBackup, AccountOptions
from .continuity import judge_live, live_overlap, logged_merges
from .options import BackupOptions
from .order import left_behind
from .plan import AS_BEFORE, UNLIMITED

# Until then, a continuous backup that does not run is taken to have an outage.
_RETIRED_AFTER = 7 * 86400 * SECOND


def may_have_lost(result: StreamResult) -> bool:
    """Whether a stream has to be compared with its previous backup. An incremental backup rules out most losses."""
    if result.new_messages is None:
        return result.status != "unchanged"
    return any(note.kind == "stream_purged" for note in result.warnings)


class SetBackup(AccountBackup):
    """One run over the streams of an account, into its repository. Use `run` once.

    `set`: the name of the new set, or of the newest one if nothing has changed. In check mode it is empty if a new set
    would be added.
    """

    _is_interval = False

    def __init__(
        self,
        session: Session,
        repository: Repository,
        options: AccountOptions,
        *,
        check: bool,
        allow_empty: bool = False,
        given_up: tuple[str, ...] = (),
        writer: SetWriter | None = None,
    ) -> None:
        options = dataclasses.replace(options, stream=dataclasses.replace(options.stream, replaces=False))
        super().__init__(session, repository.path, options, check=check, allow_empty=allow_empty)
        self._repository, self._address = repository, repository.address
        self._given_up = given_up
        self._vanished: dict[str, Vanished] = {}
        #: Streams, each with a set whose messages it has although its state alone does not show that.
        self._recovered: set[tuple[str, str]] = set()
        #: The same for streams that this run has not backed up. Their sets stay protected.
        self._restored: set[tuple[str, str]] = set()
        #: For the vanished streams that exist: the value of on_conflict that brings their messages back.
        self.advice: dict[str, str] = {}
        self._writer = writer or repository.writer(check=check, given_up=given_up)
        self._inherited: dict[str, Vanished] = {}
        self._merging: tuple[str, ...] = ()
        self._upload_failure: StoreError | None = None
        self._previous: BackupSet | None = None
        self.set = ""
        #: When the servers listed the streams. What the run finds unchanged is current up to then.
        self._moment = ""
        self._streams: t.Sequence[StreamInfo] = ()
        #: What the file of the newest set says after the run.
        self.about: SetFile | None = None

    @property
    def vanished(self) -> dict[str, Vanished]:
        """After the run: streams that are gone or went back since an earlier set, and that nobody has given up."""
        found = {name: one for name, one in {**self._inherited, **self._vanished}.items() if not one.given_up}
        restored = (name for name, one in found.items() if all((name, each) in self._restored for each in one.sets))
        return {**found, **{name: dataclasses.replace(found[name], cause=RESTORED) for name in restored}}

    async def run(self) -> tuple[list[StreamResult], list[Note]]:
        """Back up every selected stream; see `AccountBackup.run`. Raises StoreError too."""
        async with entered(self._writer.turn):
            self._backups = self._writer.previous
            if not self._writer.unchanged:
                await in_thread(lambda _stop: self._repository.load_merge_logs())
            results, notes = await self._run()
            final = (
                self._repository.address_of(self._newest()) if self._check else os.path.join(self._address, self.set)
            )
            results = [dataclasses.replace(r, path=os.path.join(final, r.stream) if r.path else "") for r in results]
            return results, [*notes, *(await self._release(self.about) if self.about else ())]

    async def _release(self, about: SetFile) -> list[Note]:
        """End the protection of sets that are no longer needed; returns warnings about the others."""
        find_overlap = live_overlap(self._session)
        inherited = await in_thread(lambda _stop: self._writer.release(about, self._recovered, find_overlap))
        self._inherited = {name: one for name, one in inherited.vanished.items() if name not in self._vanished}
        return [*loss_notes(self._inherited), *inherited.notes]

    async def _look(self) -> tuple[Listing[StreamInfo], tuple[Note, ...]]:
        asked = time.time_ns()
        listing, notes = await super()._look()
        listed = min((time_ns(info.answered_at) or asked for info in listing.items), default=asked)
        self._streams, self._moment = listing.items, format_time(listed, 6)
        return listing, notes

    async def _run(self) -> tuple[list[StreamResult], list[Note]]:
        listing, notes = await self._look()
        await self._require_own_history(listing)
        if self._check:
            self._previous = self._find_previous()
            self._choose_mode()
            results = await self._predict_all(listing)
            warnings = [*await self._note_losses(listing, results), *self._tidy()]
            self._note_change(results)
            self.set = "" if self.changed or not self._previous else self._previous.name
            return results, [*notes, *warnings, *self._doubts]
        with Staging(self._path, brief=self._is_interval) as staging, Worker() as writer:
            notes = (*notes, *self._tidy())
            self._refuse(listing, staging.stage)
            self._previous = self._find_previous()
            self._choose_mode()
            name = set_name(datetime.datetime.now(datetime.timezone.utc), self._writer.taken_names())
            results, listing = await self._back_up_all(listing, staging, None, writer)
            if self._upload_failure is not None:
                raise self._upload_failure
            self._merging = tuple(sorted(filter(is_set_name, {merging_set(one.config)[0] for one in listing.items})))
            warnings = await self._note_losses(listing, results)
            self._note_change(results)
            if self.changed:
                # In the writer's thread: a failed transfer may still have chunks to write, and they come first.
                warnings += await writer.call(
                    lambda: self._publish(name, staging.stage, results, self._existing(listing))
                )
                self.set = name
            elif self._previous is not None:
                await self._confirm(self._previous, results)
                self.set = self._previous.name
        self.consistent = self.about is not None and self.about.consistent
        return results, [*notes, *warnings, *(() if self.consistent else self._doubts)]

    async def _require_own_history(self, listing: Listing[StreamInfo]) -> None:
        """Refuse the sets of another cluster. A host without a disk knows its own only by their streams."""
        claim = await in_thread(lambda _stop: self._writer.claim(listing.items))
        if claim is None:
            return
        if claim.manifests is None:
            self._require_streams(listing.names, claim.where, 1)
        # An emptied account has an error of its own.
        if claim.refusal is None or (claim.manifests and self._is_empty(listing.names)):
            return
        manifests = claim.manifests or {}
        if any(manifests[name].state.messages for name in manifests.keys() & listing.silent):
            return
        for info in listing.items:
            manifest = manifests.get(info.name)
            if manifest and await self._has_same_history(manifest, info):
                return
        raise claim.refusal

    async def _has_same_history(self, manifest: Manifest, info: StreamInfo) -> bool:
        """Whether a stream is the one of this backup, or can have been restored or merged from it."""
        if not manifest.state.messages:  # no stream counts as rolled back from an empty backup
            return manifest.created == info.created or 0 < manifest.state.last_seq <= info.last_seq
        verdict = await judge_live(self._session, manifest, info, self._log(info.name).read_if_possible())
        return verdict.same_start or not verdict.is_broken

    async def _hand_over(self, staged: str) -> None:
        try:
            if self._writer.uploads and exists(staged):
                await in_thread(lambda _stop: self._writer.add(staged))
        except StoreError as exc:
            # The other transfers have to end before their staging directory is removed.
            self._upload_failure, self._stop = self._upload_failure or exc, True

    def _tidy(self) -> list[Note]:
        """Remove what killed runs left; returns warnings about damaged sets."""
        return self._writer.prepare()

    def _find_previous(self) -> BackupSet | None:
        """The newest finished set, to compare with. Raises PathError if it belongs to another account."""
        found = self._writer.newest()
        self._require_account(found.about if found else None)
        return found

    def _continuous_at(self) -> str:
        """When a continuous backup last ran; empty if there is none, or it has been retired."""
        at = self._previous.about.timing.continuous_at if self._previous and self._previous.about else ""
        return at if at and time.time_ns() - in_ns(at) < _RETIRED_AFTER else ""

    def _options_for(self, info: StreamInfo) -> BackupOptions:
        options, member = super()._options_for(info), self._previous.streams.get(info.name) if self._previous else None
        if member is None or options.mode == "full":
            return options
        return dataclasses.replace(options, unchanged_until=time_ns(member.current_at))

    def _choose_mode(self) -> None:
        options = self._options.stream
        mode, continuous = options.mode, bool(self._continuous_at())
        if mode == AS_BEFORE:
            paths = (self._place(name) for name, one in self._before().items() if one.digest)
            mode = "auto" if continuous or any(map(self._backups.has_increments, paths)) else "full"
        seamless = continuous and mode != "full" and not options.force
        sets = () if self._writer.unchanged else self._writer.sets()
        after_loss = any(one.damaged and one.name > self._previous.name for one in sets if self._previous)
        stream = dataclasses.replace(options, mode=mode, seamless=seamless, after_loss=after_loss)
        self._options = dataclasses.replace(self._options, stream=self._with_chain_limit(stream))

    def _with_chain_limit(self, options: BackupOptions) -> BackupOptions:
        """The intervals of a continuous backup would exceed the `chain_max` of a scheduled one in every run."""
        return dataclasses.replace(options, chain_max=UNLIMITED) if options.seamless and options.chain_max else options

    def with_increments(self, results: t.Sequence[StreamResult]) -> list[str]:
        """After the run: the streams whose backups in the set have increments. Empty in check mode."""
        own = {one.stream: one.manifest for one in results if one.manifest}
        return [
            name
            for name, member in sorted(self.about.streams.items() if self.about else ())
            if member.digest and (own[name].chain if name in own else self._backups.has_increments(self._place(name)))
        ]

    def _place(self, name: str) -> str:
        return directory_of(self._newest(), name)

    def _log(self, name: str) -> merge_log.MergeLog:
        return self._repository.merge_logs.of(name)

    def _newest(self) -> str:
        return self._previous.path if self._previous else self._path

    def _before(self) -> dict[str, Member]:
        return dict(self._previous.about.streams) if self._previous and self._previous.about else {}

    def _note_change(self, results: list[StreamResult]) -> None:
        """Note whether a new set is needed: there is none yet, data was transferred, or a stream appeared or went."""
        self.changed |= any(result.changed for result in results) or self._writer.needs_new_set()
        # If every stream failed, a new set would hold nothing.
        useful = any(result.status != "failed" for result in results) or not results
        self.changed |= self._previous is None and useful

    async def _note_losses(self, listing: Listing[StreamInfo], results: t.Sequence[StreamResult]) -> list[Note]:
        """Note streams that are gone or went back. Every run warns about them until somebody gives them up."""
        existing, previous = self._existing(listing), self._previous
        kept = {name for name, member in self._before().items() if member.digest}
        self._require_streams(
            existing, f"its latest backup set {self._repository.address_of(self._newest())}", len(kept - existing)
        )
        self.changed |= bool(kept - existing)
        listed = {info.name: info for info in listing.items if info.name in existing}
        by_name, noted = {one.stream: one for one in results}, unconfirmed(previous)
        logs = merge_log.MergeLogs(self._repository.merge_logs.records)  # a restore can have ended during this run
        intact = self._before_corruption(results)
        slots, verdicts = asyncio.Semaphore(AT_ONCE), dict[tuple[str, str], Verdict]()

        async def compare(name: str) -> None:
            result, gone = by_name.get(name), noted.get(name)
            is_saved = result is not None and result.status not in ("failed", "skipped")
            # A stream can go back between the list and its transfer. Then the new backup shows it.
            now = result.manifest if result and result.changed and result.manifest else listed.get(name)
            known = dict.fromkeys(gone.sets, known_kind(gone)) if gone else {}
            sets: dict[str, Kind | None] = {**known}
            is_new = previous and name in kept and not (gone and previous.name in gone.sets)
            if previous and is_new and (gone or result is None or may_have_lost(result)):
                sets[previous.name] = None
                sets.update({one: None for one in await self._restored_from(name, now, logs) if one not in sets})
            sets.update({one: Kind.PURGED for one in intact.get(name, ()) if one not in known})
            for one, kind in sets.items():
                async with slots:
                    verdict = await self._verdict(name, one, now, logs, kind, result if is_saved else None)
                if one in known and now and not is_saved:
                    # Until the stream is backed up again, a protected set has the only backup of restored messages.
                    self._restored.update([(name, one)] if verdict and not verdict.is_loss else [])
                    continue
                # For a mirror or a sealed stream, the only repair is to replace what it had since the loss.
                is_repair = verdict and not (kind or verdict.was_mergeable) and self._is_recovered(name, known)
                if verdict and not is_repair:
                    verdicts[name, one] = verdict
                    self._recovered.update([(name, one)] if kind and now and not verdict.is_loss else [])

        await asyncio.gather(*map(compare, sorted({*kept, *noted} - (existing - listed.keys()))))
        given_up = ("*",) if self._allow_empty and self._is_empty(existing) else self._given_up
        self._vanished = vanished_streams(self._writer.sets(), previous, existing, given_up, verdicts, intact)
        self.advice = {
            name: advised(listed[name].state, listed[name].config, several=bool(one.others))
            for name, one in self.vanished.items()
            if name in listed and one.cause != RESTORED
        }
        return loss_notes(self.vanished)

    async def _restored_from(
        self, stream: str, now: StreamInfo | Manifest | None, logs: merge_log.MergeLogs
    ) -> list[str]:
        """The sets that were restored since the stream's last backup, if it has been lost again. That lacks them."""
        session, since = self._session, time_ns(self._before()[stream].current_at)
        target = merge_log.target_of(session.js, session.account, stream)
        records = [one for one in logs.merges(stream) if one.target == target]
        kept = logged_merges(session, state_of(now), records) if now else ()
        if not (lost := [one for one in records if one.at > since and one not in kept]):
            return []
        names = merge_log.restored_sets(lost, [one.name for one in self._writer.sets()])
        older = sorted(names - {os.path.basename(self._newest())})
        await in_thread(lambda _stop: self._writer.open(older, (stream,)))
        return older

    def _before_corruption(self, results: t.Sequence[StreamResult]) -> dict[str, list[str]]:
        """The sets that retention keeps for corrupt streams whose new backup is not suspect, which would end that.

        The messages may have been restored. But a server also stops counting them when it rebuilds its index.
        """
        previous, found = self._previous, dict[str, list[str]]()
        clean = {one.stream for one in results if one.changed and one.manifest and not one.manifest.suspect}
        suspects = [name for name, one in self._before().items() if one.suspect and name in clean]
        if names := [name for name in suspects if previous and condition(previous, name).corruption]:
            for one, name, reason in before_suspects([s for s in self._writer.sets() if s.whole], names, condition):
                found.setdefault(name, []).extend([] if reason == UNVERIFIED else [one.name])
        return found

    def _is_recovered(self, stream: str, sets: t.Iterable[str]) -> bool:
        return any((stream, one) in self._recovered for one in sets)

    async def _verdict(
        self,
        stream: str,
        name: str,
        now: StreamInfo | Manifest | None,
        logs: merge_log.MergeLogs,
        known: Kind | None,
        saved: StreamResult | None,
    ) -> Verdict | None:
        """Compare a stream with its backup in the set `name`; `None` if that is impossible.

        `saved`: the result of this run, if it has a current backup of the stream.
        """
        path = directory_of(os.path.join(self._path, name), stream)
        with contextlib.suppress(InvalidBackupError):
            if (manifest := load_manifest(path)) is None:
                return None
            if now is None:
                return judge(state_of(manifest), None, Evidence(time_ns(self._moment)))
            is_purged = saved is not None and any(note.kind == "stream_purged" for note in saved.warnings)
            may_clear = saved is not None or known is not None
            always = [*([Question.END] if may_clear else ()), *([Question.KEYS] if is_purged else ())]
            always += [Question.ABSENT] if may_clear and not self._is_interval else []
            # The plan has looked into a purge. Doing that again matters only if it may protect the set.
            for_purges = is_purged or (known is not None and not self._is_interval)
            log = logs.merges(stream)
            return await judge_live(
                self._session, manifest, now, log, known=known, path=path, always=always, for_purges=for_purges
            )
        return None

    async def _confirm(self, previous: BackupSet, results: list[StreamResult]) -> None:
        """Note in the newest set that its backups are still current."""
        if previous.about is None:
            return
        moment, members = self._moment, self._before()
        for result in results:
            if result.status == "unchanged" and result.stream in members:
                members[result.stream] = dataclasses.replace(member_of(result), current_at=moment)
        consistent, timing = previous.about.consistent or self._proven, previous.about.timing
        about = self.about = dataclasses.replace(
            previous.about,
            streams=members,
            checked=moment,
            vanished=self._vanished,
            consistent=consistent,
            merging=self._merging,
            timing=timing._replace(continuous_at=self._continuous_at()),
        )
        await in_thread(lambda _stop: self._writer.confirm(previous, about))

    def _publish(self, name: str, stage: str, results: list[StreamResult], existing: set[str]) -> list[Note]:
        """Add the unchanged backups, and publish the new set; returns warnings."""
        moment = self._moment
        warnings: list[Note] = []
        before = self._before()
        members: dict[str, Member] = {}
        results = [result for result in results if result.stream in existing]
        for result in results:
            if result.status == "unchanged":
                self._writer.keep(self._place(result.stream), stage, checked=True)
            if result.status in ("transferred", "unchanged"):
                # The transferred backup shows the stream as it was when the transfer began.
                at = result.manifest.started_at if result.changed and result.manifest else moment
                members[result.stream] = dataclasses.replace(member_of(result), current_at=at)
            else:
                members[result.stream] = member_of(result)
        lacking = {result.stream: result for result in results if result.status in ("failed", "skipped")}
        shard = self._options.shard
        for stream, member in before.items():
            if shard and not shard.has(stream):
                continue  # another host has it now
            if stream not in existing or (stream in members and stream not in lacking) or not member.digest:
                continue
            wrong = self._writer.keep(self._place(stream), stage, checked=False)
            if wrong:
                self._doubts += left_behind([stream]) if self._proven else []
                warnings.append(
                    Note(
                        "repository_damaged",
                        f"stream {stream}: previous backup {self._repository.address_of(self._place(stream))} is "
                        f"damaged and was not carried over to the new backup set: {wrong}.",
                        cause="backup_damaged",
                        stream=stream,
                    )
                )
            elif stream in lacking:
                members[stream] = dataclasses.replace(member, status="carried", reason=lacking[stream].reason)
            else:
                members[stream] = member
        self.about = self._describe(name, members, moment)
        self._writer.commit(stage, name, self.about)
        return warnings

    def _describe(self, _name: str, members: dict[str, Member], moment: str) -> SetFile:
        """The file of a new set."""
        session = self._session
        about = SetFile(
            session.account, now(), is_complete(members), members, moment, session.account_name, self._vanished
        )
        return dataclasses.replace(about, consistent=self._proven, merging=self._merging, timing=self._timing(members))

    def _timing(self, members: t.Mapping[str, Member]) -> Timing:
        """A seamless run continues the history of the previous set."""
        offset = max((info.clock_offset() for info in self._streams), default=0)
        if not self._options.stream.seamless:
            return Timing(offset, continuous_at=self._continuous_at())
        since = max((one.current_at for one in members.values()), default="") or self._moment
        return Timing(
            offset, format_time(self._previous.finished_ns, 6) if self._previous else since, self._continuous_at()
        )
