# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Restores the streams of an account. Origins come before the streams that copy from them."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import os
import typing as t

from .._base.batch import WORKERS
from .._base.files import bytes_in
from .._base.lookup import is_dir, names_in
from .._base.notes import Note
from .._base.progress import meter
from .._base.threads import in_thread, processors
from .._base.turn import LITTLE, turn
from .._nats.account_limits import reserved_by
from .._nats.errors import ConnectionLostError, NatsError, OptionsError
from .._nats.model import Json, StreamInfo, StreamState
from .._nats.session import Session
from .._nats.stream_shapes import wrong_in_config
from .._nats.unfinished import application_config
from .._repository.checks.backup import Backup, inspect
from .._repository.checks.files import read_backup_json
from .._repository.errors import InvalidBackupError, PathError, RestoreError
from .._repository.local.chain import chained, without_later_damage
from .._repository.local.damage import REASON, left_empty
from .._repository.local.directory import has_increments, looks_like_backup
from .._repository.local.repository import DirectoryRepository
from .._repository.local.set_file import SetFile, load
from .._repository.local.wrong_path import no_account
from .._repository.results import RestoreResult, SkipCause
from .._repository.selection import Selector
from .._repository.window import FAILED, Behind
from .._snapshot.errors import FormatError
from .downloads import Downloads
from .errors import no_backup_there
from .expiry import needs_data, with_expired_consumers
from .model import RestoreOptions, Target, with_options
from .order import Member, end_of, restore_order
from .origins.conclusion import conclude
from .origins.hubs import with_hubs
from .origins.sources import origins, sourced
from .origins.usage import Additions
from .origins.wait import Settled, not_checked, wait_for_names
from .plan import look_at_target
from .preflight.capacity import all_fit
from .preflight.orphans import orphans_at_risk
from .recovery_point import ends_before, with_recovery_point
from .reset.selection import may_select, resettable, select_consumers
from .selective import why_rewrite
from .stream import restore_stream

# How many streams to check or send at once.
_AHEAD = 32
# With these values of on_conflict, a stream that exists takes no more space.
_KEEP = ("fail", "skip")


class AccountRestore:
    """One run over the backup of an account. Use `run` once."""

    def __init__(self, session: Session, path: str, options: AccountRestoreOptions, *, check: bool) -> None:
        self._session = session
        self._path = path
        self._options = options
        self._check = check
        self._downloads = options.downloads or Downloads(options.stream.repository or DirectoryRepository(path))
        self._address = self._downloads.address_of
        self._stop = False
        self.behind: dict[str, Behind] = {}
        #: What streams and exclude choose among the backups, once `run` has looked.
        self.selector = Selector((), options.streams, options.exclude)
        self._sizes: dict[str, int] = {}
        self._consumers: dict[str, tuple[str, ...]] = {}
        self._seen: dict[str, t.AbstractSet[str]] = {}
        self._ahead = asyncio.Semaphore(1 if options.on_error == "stop" else _AHEAD)
        # Checks share the interpreter. If all ran at once, the servers would be idle until all had ended.
        self._checking = asyncio.Semaphore(max(processors(), 2))

    async def run(self) -> list[RestoreResult]:
        """Restore every selected stream; returns their results, sorted by name.

        Raises errors of the whole run. The failure of a stream is in its result.
        """
        found = await in_thread(lambda _stop: find_members(self._path, self._options, self._downloads))
        members, results, self.behind = found.members, found.results, dict(found.behind)
        self.selector = found.selector
        resets = bool(self._options.stream.reset_consumers)
        if resets:
            members = await self._with_selected_consumers(members)
        self._sizes = {one.name: self._downloads.sizes.get(one.path) or bytes_in(one.path) for one in members}
        await self._wait_for_turn()
        target = await with_hubs(self._session.js, await look_at_target(self._session.js))
        also = sourced(member.config for member in members)
        target = dataclasses.replace(target, sourced=target.sourced | also, coming=tuple(m.config for m in members))
        self._session.js.own_subjects.avoid(target.coming)
        discarded = {one.name for one in members if self._options.of(one.name, increments=False).discards}
        target = dataclasses.replace(target, orphans=await orphans_at_risk(self._options.stream, self._path, discarded))
        # Its trial stream could destroy an orphaned replica.
        if len(members) > 1 and not resets and all(one.expendable for one in target.orphans):
            target = dataclasses.replace(target, spare_space=await self._all_fit(members, target))
        if target.spare_space is False:
            self._ahead = asyncio.Semaphore(1)
        meter.plan(list(self._sizes.values()))
        if resets:
            slots = asyncio.Semaphore(self._parallel())
            results += await asyncio.gather(*(self._one(member, target, slots) for member in members))
        else:
            done, timeout = list((await self._in_order(members, target)).values()), self._options.stream.settle_timeout
            results += await conclude(self._session, target, done, timeout, check=self._check)
            if self._options.stream.origins and not self._check:
                results = await self._settle(results, target)
        return sorted(map(self._with_age, results), key=lambda result: result.stream)

    async def _with_selected_consumers(self, members: t.Sequence[Member]) -> list[Member]:
        """The streams that `reset_consumers` applies to. Raises OptionsError, before any of them is changed."""
        from .reset.run import opened  # noqa: PLC0415  few restores need it, and it loads slowly

        entries, names = self._options.stream.reset_consumers, {}
        for member in (one for one in members if may_select(entries, one.name)):
            backup = await asyncio.to_thread(inspect, member.path, "none", address=self._address(member.path))
            selection = self._options.of(member.name, increments=chained(backup)).selection
            if backup.manifest and selection.everything:
                names[member.name] = resettable(backup.consumers)
                continue
            # A manifest has only the newest consumers.
            async with self._downloads.fetched(member.path), opened(await self._inspect(member), selection) as stored:
                names[member.name] = resettable(stored.consumers)
        self._consumers = select_consumers(entries, names)
        return [one for one in members if one.name in self._consumers]

    async def _all_fit(self, members: t.Sequence[Member], target: Target) -> bool | None:
        """Whether the streams that the run may restore fit all at once."""
        options, live = self._options.stream, target.streams.names
        streams = [
            StreamInfo(with_options(dict(one.config), options), StreamState(bytes=one.size), "")
            for one in members
            if one.config.get("name") == one.name and (one.name not in live or options.on_conflict not in _KEEP)
        ]
        streams = [one for one in streams if not wrong_in_config(one.config)]
        return await self._session.run(lambda js: all_fit(js, target, streams, check=self._check)) if streams else None

    async def _in_order(self, members: t.Sequence[Member], target: Target) -> dict[str, RestoreResult]:
        """Restore the streams, origins first. A restored origin can make the later messages of its copies wrong.

        If streams copy from each other in a circle, some are compared before their origins. They are compared again.
        """
        results: dict[str, RestoreResult] = {}
        slots = asyncio.Semaphore(self._parallel())
        levels = restore_order(members)
        while levels:
            for level in levels:
                if target.spare_space is False:
                    # A full stream needs more than its own reservation for a moment. The later ones still leave it.
                    level.sort(key=lambda member: reserved_by(dict(member.config)) - member.size)
                found = await asyncio.gather(*(self._one(member, target, slots) for member in level))
                for result in found:
                    results.pop(result.stream, None)  # the results stay in the order of the restores
                    results[result.stream] = result
                pinned = target.pinned | {note.stream for result in found for note in result.pinned}
                gone_back = {**target.gone_back, **{r.stream: e for r in found for e in end_of(r)}}
                changed = target.changed | {result.stream for result in found if result.changed}
                before, target = (
                    target,
                    dataclasses.replace(target, gone_back=gone_back, changed=changed, pinned=pinned),
                )
                self._seen.update((member.name, before.gone_back.keys()) for member in level)
            again = [m for m in members if results[m.name].status == "unchanged" and self._missed(m, target)]
            levels = [again] if again else []
        return results

    def _missed(self, member: Member, target: Target) -> bool:
        """Whether an origin was restored after the stream was compared."""
        later = origins(member.config) & target.gone_back.keys() - {member.name}
        return bool(later - self._seen[member.name])

    async def _settle(self, results: t.Sequence[RestoreResult], target: Target) -> list[RestoreResult]:
        """Wait for the replicas and origins of all restored streams together."""
        names = [result.stream for result in results if result.changed]
        timeout = self._options.stream.settle_timeout
        additions = Additions(target.account, target.streams, {r.stream: r.backup_state for r in results if r.changed})
        try:
            settled = await self._session.run(lambda js: wait_for_names(js, names, timeout, additions))
        except ConnectionLostError as exc:
            settled = not_checked(names, f": {exc}")
        return [
            dataclasses.replace(
                result,
                warnings=(
                    *await with_expired_consumers(self._session.js, result.warnings),
                    *settled.get(result.stream, Settled()).warnings,
                ),
                replicated_ns=settled.get(result.stream, Settled()).replicated_ns,
            )
            for result in results
        ]

    def _with_age(self, result: RestoreResult) -> RestoreResult:
        """The result with the time that it has reached, and a warning if that is too early."""
        behind = self.behind.get(os.path.basename(result.path))
        times = self._options.until_ns, self._options.stream.selection.until_ns
        return with_recovery_point(result, min(filter(None, times), default=None), behind)

    async def _wait_for_turn(self) -> None:
        """The servers' limit on concurrent restores is for all accounts together. If it is 1, even probes wait."""
        js, strays = self._session.js, self._options.stream.strays
        share = js.line.parallel_restores(js.has_peers) // WORKERS
        needs_turn = sum(self._sizes.values()) > LITTLE or (len(self._sizes) > share and not (self._check and share))
        if needs_turn and await turn.wait() > 1 and strays:
            # A server can have returned meanwhile. As at the start, a broken system login stops no restore.
            with contextlib.suppress(NatsError):
                await strays.start()

    def _parallel(self) -> int:
        js = self._session.js
        most = js.line.parallel_restores(js.has_peers)
        return min(self._options.parallel or most, most)

    async def _one(self, member: Member, target: Target, slots: asyncio.Semaphore) -> RestoreResult:
        async with self._ahead:
            if self._stop:
                reason = "an earlier stream failed and on_error is stop"
                return RestoreResult(member.name, "skipped", self._address(member.path), reason=reason)
            try:
                # Outside of the slot: the next streams are checked while one is sent.
                with meter.stream(member.name, self._sizes[member.name]):
                    return await self._restore(member, target, slots)
            except (NatsError, FormatError, OSError) as exc:
                target.planned.pop(member.name, None)  # it leaves its space to the next streams
                self._stop = self._options.on_error == "stop"
                return RestoreResult(member.name, "failed", self._address(member.path), reason=str(exc), failure=exc)

    async def _restore(self, member: Member, target: Target, slots: asyncio.Semaphore) -> RestoreResult:
        async with contextlib.AsyncExitStack() as stack:
            backup = self._without_data(member, target)
            if backup is None:
                await stack.enter_async_context(self._downloads.fetched(member.path, self._parallel()))
            backup = backup or await self._inspect(member)
            options = self._options.of(member.name, increments=chained(backup))
            options = dataclasses.replace(options, reset_consumers=self._consumers.get(member.name, ()))
            if self._options.until_ns is None and (behind := ends_before(backup, options.selection.until_ns)):
                self.behind.setdefault(member.name, behind)
            return await restore_stream(self._session, backup, options, check=self._check, slot=slots, target=target)

    def _without_data(self, member: Member, target: Target) -> Backup | None:
        """A backup at a place, if its manifest is enough for a plan. A runbook would otherwise fetch all twice."""
        options = self._options.of(member.name, increments=True)
        if not (self._check and member.path in self._downloads.sizes) or options.verify == "full":
            return None
        if member.name in target.streams.names:
            return None
        found = inspect(member.path, "none", address=self._address(member.path))
        backup = dataclasses.replace(found, problems=tuple(one for one in found.problems if one.id != "data_missing"))
        intact = backup.valid and backup.manifest and backup.stream == member.name
        if not intact or needs_data(backup.config, backup.state, self._session.js.clock_offset(target.streams.items)):
            return None
        return None if why_rewrite(self._session.js, backup, options) else backup

    async def _inspect(self, member: Member) -> Backup:
        options = self._options.of(member.name, increments=True)

        def look(stop: t.Callable[[], bool]) -> Backup:
            found = inspect(
                member.path, options.verify, stop, defer_digest=not self._check, address=self._address(member.path)
            )
            return without_later_damage(found, options.selection.until_ns, stop)

        async with self._checking:
            backup = await in_thread(look)
        backup.require_valid()
        if backup.stream != member.name:
            raise InvalidBackupError(
                f"Directory {backup.address} contains a backup of stream {backup.stream}. Rename the directory to "
                "match the stream, or restore it with jetstream_stream_restore."
            )
        return backup


# ------------------------------------------------------------
# Finds the streams of an account to restore, and their backups.


@dataclasses.dataclass(frozen=True)
class AccountRestoreOptions:
    """Which streams to restore, and how many at once. `parallel` 0: as many as this server version can do.

    `held`: backups of later sets that show the moment `until_ns`, by stream. They replace those of the set.
    `only_held`: the set is later than the moment, so its other backups are left out. `behind`: the streams
    whose backups do not reach the moment. `downloads`: if several runs share the disk.
    `on_conflict_streams`: if set, other streams fail on a conflict.
    """

    streams: tuple[str, ...] = ("*",)
    exclude: tuple[str, ...] = ()
    parallel: int = 0
    on_error: str = "continue"
    stale: bool = False
    stream: RestoreOptions = dataclasses.field(default_factory=RestoreOptions)
    held: t.Mapping[str, str] = dataclasses.field(default_factory=dict)
    until_ns: int | None = None
    only_held: bool = False
    behind: t.Mapping[str, Behind] = dataclasses.field(default_factory=dict)
    downloads: Downloads | None = None
    on_conflict_streams: frozenset[str] | None = None

    def of(self, name: str, *, increments: bool) -> RestoreOptions:
        """The options of one stream. `increments`: whether its backup has some."""
        selection = self.stream.selection.as_of(self.until_ns if increments and name in self.held else None)
        applies = self.on_conflict_streams is None or name in self.on_conflict_streams
        on_conflict = self.stream.on_conflict if applies else "fail"
        return dataclasses.replace(self.stream, selection=selection, origins=False, on_conflict=on_conflict)


@dataclasses.dataclass(frozen=True)
class Found:
    """`results`: of streams that are left out. `behind`: streams whose backup is older than the set or the time."""

    members: list[Member]
    results: list[RestoreResult]
    behind: t.Mapping[str, Behind]
    selector: Selector


def find_members(path: str, options: AccountRestoreOptions, downloads: Downloads | None = None) -> Found:
    """The streams to restore, and results for those that are left out. Raises PathError and OptionsError."""
    if not is_dir(path):
        raise no_account(path)
    if looks_like_backup(path):
        raise PathError(
            f"path {path} is a stream backup, not an account backup. Use jetstream_stream_restore, or set path to "
            f"{os.path.dirname(path)}.",
            error="path_not_backup",
        )
    described = load(path)
    held = options.held
    known = described.streams if described else {}
    carried = {
        name: Behind(one.current_at, FAILED, one.reason) for name, one in known.items() if one.status == "carried"
    }
    listed = {name: os.path.join(path, name) for name, one in known.items() if one.digest and not options.only_held}
    there = {name: os.path.join(path, name) for name in names_in(path) if not name.startswith(".")}
    places = {**listed, **{name: place for name, place in there.items() if is_dir(place)}, **held}
    selector = Selector({*places, *known}, options.streams, options.exclude)
    downloads = downloads or Downloads(DirectoryRepository(path))
    downloads.require(place for name, place in {**listed, **held}.items() if name in selector)
    members, results = [], []
    for name, directory in sorted(places.items()):
        if name not in selector or not is_dir(directory):
            continue
        left_out = None if name in held else _unusable(options, selector, name, directory, described)
        if left_out:
            results.append(dataclasses.replace(left_out, path=downloads.address_of(directory)))
        else:
            members.append(Member(name, directory, *_described_in(directory)))
    address = downloads.address_of(path)
    results += _absent(address, selector, {m.name for m in members} | {r.stream for r in results}, described)
    if not members and not results:
        raise no_backup_there(path, address, described)
    return Found(members, results, carried if options.until_ns is None else options.behind, selector)


def _described_in(directory: str) -> tuple[Json, int]:
    """The configuration and the size in a backup, for the order of the streams. The check of the backup comes later."""
    if has_increments(directory):
        found = inspect(directory, "none")  # only the manifest has the newest ones
        return found.config, found.state.bytes
    content = read_backup_json(directory)[0]
    return application_config(content.get("config") or {}), StreamState(content.get("state") or {}).bytes


def _absent(path: str, selector: Selector, found: set[str], described: SetFile | None) -> list[RestoreResult]:
    """Results for selected streams without a directory. Raises OptionsError if the user named an unknown stream."""
    for name in selector.named:
        if name not in found and (not described or name not in described.streams):
            raise OptionsError(
                f"{path} contains no backup of stream {name}. Correct the streams option, or use another backup set.",
                error="stream_not_found",
            )
    results = []
    for name, member in (described.streams if described else {}).items():
        if name in found or name not in selector:
            continue
        directory = os.path.join(path, name)
        if member.status in ("current", "carried"):
            failure = InvalidBackupError(
                f"Cannot restore stream {name}: the backup set lists it, but {directory} is missing. Use another "
                "backup set."
            )
            results.append(RestoreResult(name, "failed", directory, reason=failure.message, failure=failure))
        else:
            reason = f"it was not backed up: {member.reason or member.status}"
            results.append(_left_out(selector, name, directory, reason, SkipCause.NOT_BACKED_UP))
    return results


def _left_out(
    selector: Selector, name: str, directory: str, reason: str, cause: SkipCause | None = None
) -> RestoreResult:
    """The result for a stream without a usable backup. It is a failure if the user named the stream."""
    text = f"stream {name}: {reason.rstrip('.')}."
    if name in selector.named:
        failure = RestoreError(text, error="nothing_restored")
        return RestoreResult(name, "failed", directory, reason=text, failure=failure)
    return RestoreResult(
        name,
        "skipped",
        directory,
        reason=reason,
        cause=cause,
        warnings=(Note("stream_skipped", text, cause="no_usable_backup", stream=name),),
    )


def _unusable(
    options: AccountRestoreOptions, selector: Selector, name: str, directory: str, described: SetFile | None
) -> RestoreResult | None:
    """The result for a directory that is left out; None if its backup can be used."""
    if options.only_held:
        return _left_out(selector, name, directory, "no backup covers the requested point in time")
    if left_empty(directory, described):
        return _left_out(selector, name, directory, REASON)
    if described is None or options.stale:
        return None
    member, cause = described.streams.get(name), None
    if member is None:
        why = f"the stream no longer existed at the last account backup ({described.finished_at})"
    elif member.status not in ("current", "carried"):
        why = f"the latest backup attempt ({described.finished_at}) failed with {member.reason or member.status!r}"
        cause = SkipCause.NOT_BACKED_UP if member.refused else None
    else:
        return None
    reason = f"this backup is outdated: {why}. Set stale to restore it anyway"
    return _left_out(selector, name, directory, reason, cause)
