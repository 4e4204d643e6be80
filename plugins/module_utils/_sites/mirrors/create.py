# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Creates mirrors of an origin's streams on the standby site, or makes existing ones fit their origins again."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import os
import typing as t

from ..._base.changes import tracker
from ..._base.locks import hold
from ..._base.lookup import is_dir
from ..._base.notes import Note
from ..._base.progress import meter
from ..._base.threads import in_thread
from ..._base.times import parse_ns
from ..._base.waiting import Deadline
from ..._nats.account_limits import Allowance, Need, wants_max_bytes
from ..._nats.api import JetStream
from ..._nats.errors import ApiError, NatsError, TooLargeError, with_remedy
from ..._nats.model import Json, StreamInfo, is_queue
from ..._nats.session import Session
from ..._repository.checks.backup import Backup, inspect
from ..._repository.errors import BackupError, LockedError, PathError
from ..._repository.local.directory import looks_like_backup
from ..._repository.local.sets import BackupSet, choose, holds_sets, listed_sets
from ..._repository.repository import Repository, Stop, store_errors
from ..._repository.selection import Selector
from ..._restore.live.marker import RestoreLock, marker_of, require_other_run_ended
from ..._restore.model import RestoreOptions
from ..._restore.safety_backup import discard
from ..._restore.stream import restore_stream
from ..content import Comparison, content_of
from ..liveness import silence_of
from ..members import SiteBucket, streams_of
from ..notes import about
from ..records import Promotion
from . import config as rules
from .config import Choices, Link, mirror_name
from .queue_rules import as_warning, blocked_notes, holds_origin, replay_notes
from .queues import guard, own_consumer, why_harmful
from .unmirrored import Choice, newest_of

# Streams that are created or asked for at the same time.
_AT_ONCE = 16
_EVERY = 0.25
#: Metadata of a mirror whose backup was not compared yet. A killed run leaves it behind.
SEEDING = "natsops.seeding"
_SEPARATE = ("name", "num_replicas", "placement", "storage")


@dataclasses.dataclass(frozen=True)
class Wanted:
    """What to mirror. `ignored`: streams of this collection, which belong to their own site."""

    streams: t.Sequence[str]
    exclude: t.Sequence[str]
    name_format: str
    link: Link
    choices: Choices
    ignored: t.Collection[str] = ()


@dataclasses.dataclass(frozen=True)
class Mirrored:
    """What happened to one stream. `action`: created, updated, unchanged, refused or failed.

    `config`: its configuration now, or what it would be. `seeded`: messages that came from a backup. `later`: fields
    of the origin that take effect at a promotion. `takes_jobs`: the warning that it takes its origin's jobs.
    """

    stream: str
    mirror: str
    action: str
    reason: str = ""
    before: Json | None = None
    config: Json | None = None
    seeded: int = 0
    messages: int = 0
    later: tuple[str, ...] = ()
    takes_jobs: str = ""
    failure: NatsError | None = None
    warnings: tuple[Note, ...] = ()

    @property
    def changed(self) -> bool:
        """Whether this site is, or would be, different."""
        return self.action in ("created", "updated")


class Mirroring:
    """Mirrors the chosen streams. `there`: the API of the origin. `choice`: what `choose` has chosen."""

    def __init__(self, session: Session, there: JetStream, wanted: Wanted, seeds: Seeds | None) -> None:
        self._session = session
        self._there = there
        self._wanted = wanted
        self._seeds = seeds
        self._slots = asyncio.Semaphore(_AT_ONCE)
        self._account: Json = {}
        self._origin_account: Json = {}
        self._planned: dict[str, StreamInfo] = {}
        self._present: t.Sequence[StreamInfo] = ()
        self.selector = Selector((), wanted.streams, wanted.exclude)
        self.choice = Choice(wanted.streams, wanted.exclude, "")

    async def choose(self) -> list[StreamInfo]:
        """Return the chosen streams of the origin, sorted by name. Raises OptionsError if a named one is missing."""
        wanted = self._wanted
        found = await streams_of(self._there, lambda name: name in Selector([name], wanted.streams, wanted.exclude))
        infos = {name: info for name, info in found.items() if name not in wanted.ignored}
        if wanted.link.local:
            # One account has the streams and the mirrors of both sites.
            infos = {name: info for name, info in infos.items() if not info.config.get("mirror")}
        self.selector = selector = Selector(infos, wanted.streams, wanted.exclude)
        self.choice = Choice(selector.streams, selector.exclude, newest_of(infos.values()))
        selector.require_named()
        return [infos[name] for name in sorted(infos) if name in selector]

    async def run(self, chosen: t.Sequence[StreamInfo], bucket: SiteBucket, *, check: bool) -> list[Mirrored]:
        """Mirror these streams. With `check`, only say what would happen. Failures of single streams are results."""
        names = {mirror_name(origin.name, self._wanted.name_format) for origin in chosen}
        existing, promotions = await asyncio.gather(
            streams_of(self._session.js, names.__contains__), bucket.promotions()
        )

        self._account, self._origin_account = await asyncio.gather(self._session.js.start(), self._there.start())
        if check and names - existing.keys():
            self._present = (await self._session.js.streams()).items

        async def one(origin: StreamInfo) -> Mirrored:
            name = mirror_name(origin.name, self._wanted.name_format)
            async with self._slots:
                try:
                    return await self._one(origin, name, existing.get(name), promotions.get(name), check)
                except NatsError as exc:
                    return Mirrored(origin.name, name, "failed", exc.message, failure=exc)

        return list(await asyncio.gather(*map(one, chosen)))

    async def _one(
        self, origin: StreamInfo, name: str, existing: StreamInfo | None, promotion: Promotion | None, check: bool
    ) -> Mirrored:
        js, wanted = self._session.js, self._wanted
        if existing and SEEDING in (existing.config.get("metadata") or {}):
            if not check:
                await remove_unfinished(self._session, existing)
            existing = None
        mirror = wanted.link.mirror(origin.name)
        if existing and not existing.config.get("mirror") and promotion:
            why = "its mirror was promoted and now accepts messages. To fail back, run jetstream_site_rejoin"
            return Mirrored(origin.name, name, "refused", why)
        why = rules.wrong_existing(existing.config, mirror) if existing else ""
        config = rules.mirror_config(
            origin.config,
            name,
            mirror,
            wanted.choices,
            clustered=js.clustered,
            wants_max_bytes=wants_max_bytes(self._account),
        )
        if not why and any(rules.mirrors_site(origin.config, api) for api in (js.prefix, f"$JS.{js.domain}.API")):
            why = f"it is itself a mirror of {origin.config['mirror'].get('name')} on this site"
        why = why or ("" if existing else await why_harmful(self._there, origin, stored=True))
        why = why or rules.why_stopped(origin.config, js.line)
        why = why or rules.unsupported(config, js.line)
        why = why or ("" if existing else rules.why_no_consumer(origin, self._there.line))
        why = why or ("" if existing else rules.why_no_tier(origin.config, self._origin_account, self._there.line))
        if why:
            return Mirrored(origin.name, name, "refused", why)
        config = rules.for_server(config, origin.config, js.line)
        later = tuple(rules.set_at_promotion(origin.config))
        if existing is None:
            return await self._create(origin, config, later, check)
        update = rules.updated_config(existing.config, config, wanted.choices)
        count = existing.state.messages
        if update is None:
            return Mirrored(
                origin.name,
                name,
                "unchanged",
                before=existing.config,
                config=existing.config,
                messages=count,
                later=later,
            )
        made = update
        if not check:
            made = (await js.update_stream(update)).config
            tracker.record()
        return Mirrored(origin.name, name, "updated", before=existing.config, config=made, messages=count, later=later)

    async def guarded(self, results: t.Sequence[Mirrored], chosen: t.Sequence[StreamInfo]) -> list[Mirrored]:
        """The results, with warnings about what the mirrors of queues do to their origins."""
        origins = {one.name: one for one in chosen}

        async def one(result: Mirrored) -> Mirrored:
            if result.config is None or not is_queue(origins[result.stream].config):
                return result
            async with self._slots:
                try:
                    return await self._guarded(result, origins[result.stream], result.config)
                except NatsError as exc:
                    return dataclasses.replace(result, reason=exc.message, failure=exc)

        return list(await asyncio.gather(*map(one, results)))

    async def _guarded(self, result: Mirrored, origin: StreamInfo, config: Json) -> Mirrored:
        js, listing = self._session.js, await self._there.consumers(origin.name)
        found = await guard(self._there, origin, config, listing)
        own = own_consumer(listing.items, js, result.mirror)
        if own or (result.action == "created" and js.line.durable_mirrors and self._there.line.durable_mirrors):
            found.append(holds_origin(result.mirror, origin.config, own.name if own else ""))
        takes = next((as_warning(one) for one in found if one.id == "mirror_takes_jobs"), "")
        warnings = (*result.warnings, *map(as_warning, found), *replay_notes(result.mirror, listing.items))
        warnings += tuple(blocked_notes(origin.config, listing.items, self._there.line))
        return dataclasses.replace(result, takes_jobs=takes, warnings=warnings)

    async def _create(self, origin: StreamInfo, config: Json, later: tuple[str, ...], check: bool) -> Mirrored:
        name, warnings, seeded = str(config["name"]), tuple[Note, ...](), 0
        if check:
            self._predict(origin, config)
        if self._seeds is not None:
            found = await self._seeds.plant(self._session, self._there, origin, config, check=check)
            note = about(
                origin.name,
                "seed_unused",
                "",
                f"the mirror is not seeded and replicates all messages over the link, because {found.why}.",
            )
            warnings, seeded = ((note,) if found.why else ()), found.messages
        if not check and not seeded:
            try:
                config = await self._create_placed(config, origin.config.get("placement"))
                tracker.record()
            except ApiError as exc:
                raise with_remedy(exc) from None
        return Mirrored(
            origin.name, name, "created", config=config, seeded=seeded, messages=seeded, later=later, warnings=warnings
        )

    async def _create_placed(self, config: Json, placement: Json | None) -> Json:
        """Prefer the placement that the application declares. To set it at the promotion would move the stream."""
        js = self._session.js
        if placement and js.clustered and not config.get("placement"):
            with contextlib.suppress(ApiError):
                await js.create_stream({**config, "placement": placement})
                return {**config, "placement": placement}
        await js.create_stream(config)
        return config

    def _predict(self, origin: StreamInfo, config: Json) -> None:
        """Raise the error with which this site's account would refuse the mirror."""
        name = str(config["name"])
        allowance = Allowance(config, self._account, self._present, self._session.js.line, self._planned)
        refusal = allowance.refusal(Need(None, 0))
        if refusal is not None:
            text = f"create stream {name}: {refusal.reason}. {refusal.remedy}."
            raise ApiError(text, err_code=refusal.err_code, code=None, description=refusal.reason)
        self._planned[name] = dataclasses.replace(origin, config=config)


async def wait_until_heard(js: JetStream, results: t.Sequence[Mirrored], seconds: float) -> list[Mirrored]:
    """Wait until each mirror has heard its origin once; returns the results with the present number of messages.

    A server accepts every mirror, also one whose origin does not exist. Such a mirror only stays silent.
    """
    deadline = Deadline(seconds)
    done: dict[str, Mirrored] = {}
    waiting = [one for one in results if one.action in ("created", "updated", "unchanged")]
    with meter.waiting("Waiting for the mirrors to contact their origins"):
        while waiting:
            infos = await asyncio.gather(*(js.stream_info(one.mirror) for one in waiting))
            late = not deadline.left
            for one, info in zip(waiting, infos):
                heard = silence_of(info)
                if heard is not None and heard <= seconds + _EVERY:
                    done[one.mirror] = dataclasses.replace(one, messages=info.state.messages)
                elif late:
                    done[one.mirror] = dataclasses.replace(one, reason=_silent(info, heard))
            waiting = [one for one in waiting if one.mirror not in done]
            if waiting:
                await deadline.pause(_EVERY)
    return [done.get(one.mirror, one) for one in results]


def _silent(info: StreamInfo, heard: float | None) -> str:
    error = str(((info.mirror or {}).get("error") or {}).get("description") or "")
    since = (
        "has had no contact with its origin yet"
        if heard is None
        else f"last had contact with its origin {heard:.0f} s ago"
    )
    return f"the mirror {since}{f' ({error})' if error else ''}"


# ------------------------------------------------------------
# Seeds new mirrors from a backup, so that they do not copy every message over the link.


@dataclasses.dataclass(frozen=True)
class Seeded:
    """What came from the backup. `messages` is 0 if the mirror has to copy everything, and `why` says why."""

    messages: int = 0
    why: str = ""


async def remove_unfinished(session: Session, info: StreamInfo) -> None:
    """Delete a mirror that a killed run was seeding. Raises LockedError if that run is still alive."""
    if marker_of(info):
        try:
            await require_other_run_ended(session.js, info, wait=True)
        except LockedError:
            # This mirror also grows by copying from its origin. Only a run that answers is alive.
            if await RestoreLock(session.js, info.name).others():
                raise
    await _discard_seeded(session, info.name)


async def _discard_seeded(session: Session, name: str) -> None:
    """Delete a mirror that is being seeded. If an update has promoted it, it stays with its messages."""
    if (info := await session.js.find_stream(name)) is not None:
        await discard(session, info, 0)


class Seeds:
    """The backups below `path`: sets, one set or account, or a single stream. Raises PathError if there is none.

    `parallel`: restores at the same time.
    """

    def __init__(self, path: str, *, parallel: int) -> None:
        if holds_sets(path):
            path = choose(listed_sets(path), path).path
        elif not is_dir(path):
            raise PathError(f"seed {path} is not a directory. Specify a backup directory.", error="path_not_found")
        else:
            hold(path)
        self._path = path
        self._address_of: t.Callable[[str], str] = str
        self._single = inspect(path, "none").stream if looks_like_backup(path) else ""
        self._slots = asyncio.Semaphore(parallel)
        # Each download takes space until its restore has ended.
        self._opened = asyncio.Semaphore(parallel + 2)

    def _directory(self, stream: str) -> str:
        """The backup of a stream; empty if there is none."""
        path = self._path if self._single == stream else os.path.join(self._path, stream)
        return path if looks_like_backup(path) else ""

    def _data(self, stream: str, _stop: Stop) -> t.ContextManager[str]:
        return contextlib.nullcontext(self._directory(stream))

    async def plant(
        self, session: Session, there: JetStream, origin: StreamInfo, config: Json, *, check: bool
    ) -> Seeded:
        """Restore the backup of an origin as its mirror, if its last message is still the origin's.

        The server does not compare. So this is done before the restore, and once more with the new mirror. If they
        differ, the new mirror is deleted.
        """
        async with self._opened:
            with contextlib.ExitStack() as data, store_errors():
                path = await in_thread(lambda stop: data.enter_context(self._data(origin.name, stop)))
                return await self._plant(session, there, origin, config, path, check=check)

    async def _plant(
        self, session: Session, there: JetStream, origin: StreamInfo, config: Json, path: str, *, check: bool
    ) -> Seeded:
        backup, why = await self._usable(there, origin, path)
        if backup is None:
            return Seeded(why=why)
        count = backup.state.messages
        if check:
            return Seeded(count)
        name = str(config["name"])
        changes = {key: config.get(key) for key in {*backup.config, *config} if key not in _SEPARATE}
        changes["metadata"] = {**config.get("metadata", {}), SEEDING: "1"}
        options = RestoreOptions(
            stream=name,
            config=changes,
            replicas=config.get("num_replicas"),
            placement=config.get("placement"),
            storage=config.get("storage"),
            origins=False,
            preflight=False,
            drop_unsupported=True,
            # The positions of its consumers are old, and a promotion creates new ones.
            redefine=lambda one: dataclasses.replace(one, fitted=(), redefined=True),
        )
        await restore_stream(session, backup, options, slot=self._slots)
        try:
            here, other = await asyncio.gather(content_of(session.js, name), content_of(there, origin.name))
            differs = await Comparison(here, other, backup.state.last_seq).first_difference()
        except BaseException:
            await asyncio.shield(_discard_seeded(session, name))
            raise
        if not differs:
            await session.js.update_stream(config)
        else:
            await _discard_seeded(session, name)
            return Seeded(why=f"the backup differs from the origin at sequence {differs}")
        return Seeded(count)

    async def _usable(self, there: JetStream, origin: StreamInfo, path: str) -> tuple[Backup | None, str]:
        """The backup, if it can begin the mirror; else `None` and the reason."""
        if not path:
            return None, "the seed has no backup of the stream"
        if origin.config.get("retention", "limits") != "limits":
            return None, "only streams with limits retention can be seeded"
        try:
            backup = await in_thread(lambda stop: inspect(path, "quick", stop, address=self._address_of(path)))
            backup.require_valid()
        except BackupError as exc:
            return None, f"its backup cannot be used: {exc.message.rstrip('.')}"
        last = backup.state.last_seq
        if not backup.state.messages:
            return None, "its backup has no messages"
        try:
            message = await there.message(origin.name, last, payload=False)
        except TooLargeError as exc:
            return None, f"its backup cannot be compared with the origin: {exc.message.rstrip('.')}"
        if message is None:
            return None, f"the origin no longer has the backup's last message (sequence {last})"
        if parse_ns(message.time) != parse_ns(backup.state.last_ts):
            return None, f"the backup differs from the origin at sequence {last}"
        return backup, ""


class RepositorySeeds(Seeds):
    """The backups in an opened set of a repository."""

    def __init__(self, repository: Repository, opened: BackupSet, *, parallel: int) -> None:
        super().__init__(opened.path, parallel=parallel)
        self._repository, self._set, self._address_of = repository, opened, repository.address_of

    def _data(self, stream: str, stop: Stop) -> t.ContextManager[str]:
        return self._repository.data(self._set, stream, stop) if self._directory(stream) else contextlib.nullcontext("")
