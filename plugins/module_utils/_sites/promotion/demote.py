# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Makes the streams of the former origin mirrors of this site, after a comparison of both.

`there` is the other site, with the old streams. `here` is this site, with the streams that took over.
"""

from __future__ import annotations

import asyncio
import dataclasses
import json
import os
import typing as t

from ..._backup.preflight import lacks_snapshots
from ..._base import shapes as s
from ..._base.changes import tracker
from ..._base.files import SIDE_FILE, read_optional
from ..._base.notes import Note
from ..._base.shapes import stamped
from ..._base.text import count
from ..._nats.account_limits import wants_max_bytes
from ..._nats.api import JetStream
from ..._nats.errors import PermissionDeniedError, TooLargeError
from ..._nats.fence import unfenced_config
from ..._nats.model import Json, StreamInfo, is_queue
from ..._nats.session import Session
from ..._repository.formats import read_note
from ..._repository.local.safety import REPLACED, SafetyDirectory
from ..._restore.live.configuration import without_marker
from ..._restore.live.marker import marker_of
from ..._restore.live.reservation import end_reservation
from ..._restore.model import RestoreOptions, Target
from ..._restore.origins.followers import followers_of
from ..._restore.origins.starts import needed_starts, note_on_start, skip_copied
from ..._restore.plan import look_at_target
from ..._restore.preflight.capacity import Capacity
from ..._restore.preflight.trial import try_with_probe
from ..._restore.rollback import create_empty, keeping_site_fence, rolling_back
from ..._restore.safety_backup import ReplacedStream
from ..._restore.safety_root import SafetyRoot
from ..._snapshot.ranges import Ranges
from ..._snapshot.states import time_ns
from ..content import SLACK_NS, Comparison, Content, content_of, delete
from ..errors import SiteError
from ..members import Member, SiteBucket, look_at_origin
from ..mirrors.config import Choices, Link, for_server, mirror_config, why_no_consumer, why_no_tier, why_stopped
from ..mirrors.queue_rules import blocked_notes
from ..mirrors.queues import why_harmful
from ..records import Promotion
from ..settings import OF_THE_SITE
from .plan import following
from .restore_as import back_up, follower_notes, restore_as_mirror

_AT_ONCE = 4
_NAME = "compared.json"
_SHAPE = s.record({"promoted": s.moment, "backup": s.name, "common_seq": s.count, "diverged": s.count})


@dataclasses.dataclass(frozen=True)
class Demoted:
    """An old stream, compared with the one that took over.

    `old`: its messages; `None` if it does not exist. `common_seq`: up to there, both are the same. `diverged`: its
    messages behind that. `mirrors`: it is a mirror of this site already. `lacks`: common messages that only this
    site still has.
    """

    member: Member
    promotion: Promotion
    old: Content | None
    common_seq: int = 0
    diverged: Ranges = dataclasses.field(default_factory=Ranges)
    mirrors: bool = False
    lacks: Ranges = dataclasses.field(default_factory=Ranges)

    @property
    def usable(self) -> int:
        """Up to this sequence, the old stream can be the beginning of a mirror; 0 if it has nothing for that."""
        end = self.lacks.first - 1 if self.lacks else self.common_seq
        return end if self.old is not None and self.old.present.between(1, end) else 0


async def compare_old_stream(here: JetStream, there: JetStream, member: Member) -> Demoted:
    """Find the last common message of both streams. Changes nothing. Raises SiteError if the member never took over."""
    promotion = member.promotion
    if promotion is None or not member.promoted:
        raise SiteError(f"Stream {member.name} on this site was not promoted by a failover or switchover.")
    if await there.find_stream(member.origin_name) is None:
        return Demoted(member, promotion, None)
    old = await content_of(there, member.origin_name)
    if old.info.config.get("mirror"):
        return Demoted(member, promotion, old, old.last_seq, mirrors=True)
    successor = await content_of(here, member.name)
    comparison = Comparison(old, successor, promotion.last_seq)
    common_seq = await comparison.last_equal()
    if not comparison.both and old.info.created == promotion.origin.created:
        common_seq = min(promotion.last_seq, old.last_seq)  # limits have deleted all that both had
    elif common_seq and common_seq == comparison.both.last:
        common_seq = min(promotion.last_seq, old.last_seq)
    diverged = old.present.between(common_seq + 1, old.last_seq) if old.present else old.present
    return Demoted(member, promotion, old, common_seq, diverged, lacks=await lacking(old, successor, common_seq))


class Demotion:
    """Makes old streams mirrors. `link`: how they reach this site. `root`: the location for their backups.

    `copy`: copy everything over the link, in place of a restore from the backup. `warnings`: what the new mirrors
    mean for sourcing streams and workers.
    """

    def __init__(
        self, here: JetStream, there: Session, link: Link, root: SafetyRoot, bucket: str, *, copy: bool
    ) -> None:
        self._here, self._there, self._link, self._root, self._copy = here, there, link, root, copy
        self._bucket = SiteBucket(there.js, bucket)
        self._slots = asyncio.Semaphore(_AT_ONCE)
        js = there.js
        self._restores = asyncio.Semaphore(js.line.parallel_restores(js.has_peers))
        self._planning = asyncio.Lock()
        self._target: Target | None = None
        self.warnings: list[Note] = []

    async def run(self, demoted: Demoted) -> str:
        """Replace the old stream by a mirror; returns the path of its backup, empty without one."""
        async with self._slots:
            return await self._run(demoted)

    async def prepare(self) -> None:
        """Create the bucket of the other site. Its account can refuse that, so do it before any stream changes."""
        await self._bucket.ensure()

    async def _run(self, demoted: Demoted) -> str:
        await self.prepare()
        path = ""
        if not demoted.mirrors:
            path = await self._replace(demoted)
        elif not await self.remembered(demoted):
            await self._finish(demoted)
        await end_reservation(self._there.js, demoted.member.origin_name)
        await self._remember(demoted)
        return path

    async def remembered(self, demoted: Demoted) -> bool:
        """Whether an earlier run came to its end with this stream."""
        record, _revision = await self._bucket.stream_record(demoted.member.origin_name)
        return record is not None and record.seen >= demoted.promotion.at

    async def took_back(self, member: Member) -> bool:
        """Whether the other site has promoted its stream later than this site. Then it is the origin again."""
        later, _revision = await self._bucket.promotion(member.origin_name)
        if later is None or later.state == "fencing" or member.promotion is None or later.at <= member.promotion.at:
            return False
        info = await self._there.js.find_stream(member.origin_name)
        return info is None or not info.config.get("mirror")

    async def saved_earlier(self, demoted: Demoted) -> Saved | None:
        """The backup of an old stream that a killed run has deleted, and what that run found in it."""
        return await asyncio.to_thread(noted_saved, await self._directory(demoted), demoted.promotion)

    async def _directory(self, demoted: Demoted) -> SafetyDirectory:
        return await self._root.directory(self._there.account, demoted.member.origin_name)

    async def _finish(self, demoted: Demoted) -> None:
        """A run was killed after the restore. Remove its mark, and the consumers that are at work on this site now.

        Release 1.0.0 restored them. They would deliver a second time what they deliver here.
        """
        js, old = self._there.js, demoted.old
        if old is not None and marker_of(old.info):
            await js.update_stream(without_marker(old.info.config))
        names = {one.name for one in (await self._here.consumers(demoted.member.name)).items}
        for consumer in (await js.consumers(demoted.member.origin_name)).items:
            if consumer.name in names:
                await js.delete_consumer(demoted.member.origin_name, consumer.name)
                tracker.record()
        here = await self._here.stream_info(demoted.member.name)
        if old is not None and not is_queue(here.config):
            await self._equal_or_anew(demoted.member, without_marker(old.info.config))

    async def _equal_or_anew(self, member: Member, config: Json) -> None:
        """Let a restored mirror have exactly the messages of its origin. Its backup has all that it had."""
        if not await made_equal(self._here, member.name, self._there.js, member.origin_name):
            await self._anew(await self._there.js.stream_info(member.origin_name), config, 0)

    async def _anew(self, info: StreamInfo, config: Json, compared: int, *, saves: bool = False) -> None:
        """Replace the stream by an empty mirror, which copies everything over the link.

        `compared`: its last sequence when both sites were compared. `saves`: it needs a safety backup.
        """
        js, name, target = self._there.js, info.name, await look_at_target(self._there.js)
        old = await ReplacedStream.saved_in(
            self._root, self._there, RestoreOptions(name, safety_backup=saves, replace_up_to=compared)
        )
        async with keeping_site_fence(js, target, name), rolling_back(lambda: old, self._restores):
            if name in target.reserved:
                old.reservation.adopt()
                await old.reservation.yield_to_trials(js)
            await try_with_probe(js, (), config, info)
            if js.line.source_identity:
                followers = await followers_of(js, name, target)
                self.warnings += await skip_copied(js, name, followers)
                self.warnings += [
                    note_on_start(one.info.name, one.api, name, start)
                    for one in followers
                    for start in needed_starts(None, one).values()
                ]
            await old.back_up(js, info)
            await old.delete(js, config, may_reserve=target.may_reserve)
            await create_empty(old, config, ())
            await old.note_end(js, REPLACED)
        self.warnings += old.notes

    async def refusal(self, here: StreamInfo, old: Content | None) -> SiteError | None:
        """The error if a stream that took over cannot have a mirror in place of `old`."""
        begin = f"Cannot mirror stream {here.name}"
        why = await why_harmful(self._here, here, stored=False)
        if why:
            text = f"{begin}: {why}. Then run this again. Until then, its former origin on the other site stays fenced."
            return SiteError(text, error="consumers_missing")
        why = why_no_consumer(here, self._here.line) or why_stopped(here.config, self._there.js.line)
        why = why or why_no_tier(here.config, await self._here.start(), self._here.line)
        if why:
            return SiteError(f"{begin}: {why}. Then run this again.", error="mirror_refused")
        return await self.lack_of_space(here, old.info) if old else None

    async def lack_of_space(self, successor: StreamInfo, old: StreamInfo) -> SiteError | None:
        """The error if the mirror of `successor` does not fit the other site, beside those that were checked before."""
        js = self._there.js
        config = await self._mirror(following(old.config, successor.config), successor.name)
        async with self._planning:
            target = self._target = self._target or await look_at_target(js)
            refusal = await Capacity(js, target, old).refusal_of_mirror(config, successor.bytes)
            if refusal is None:
                target.planned[old.name] = dataclasses.replace(successor, config=config)
                return None
        return SiteError(
            f"Cannot replace stream {old.name} on the other site with a mirror: {refusal.reason}. The stream was not "
            f"deleted. {refusal.remedy}, then run this again.",
            error=refusal.error,
            err_code=refusal.err_code,
        )

    async def _replace(self, demoted: Demoted) -> str:
        js, member = self._there.js, demoted.member
        name = member.origin_name
        here = await self._here.stream_info(member.name)
        refusal = await self.refusal(here, demoted.old)
        if refusal:
            raise refusal
        old = demoted.old
        before = old.info.config if old else demoted.promotion.origin.config
        wanted = await self._mirror(following(before, here.config), member.name)
        if old is None:
            await js.create_stream(wanted)
            return ""
        backup = await back_up(self._there, name, self._root) if old.present else None
        await self._require_unchanged(old)
        if backup is not None:
            saved = Saved(backup.address, demoted.common_seq, demoted.diverged.count)
            await asyncio.to_thread(note_saved, await self._directory(demoted), demoted.promotion, saved)
        # The jobs of a queue are few, and most of the old ones are finished.
        restores = demoted.usable and not (is_queue(here.config) or self._copy or lacks_snapshots(js, old.info))
        if backup is not None and restores:
            done = await restore_as_mirror(
                self._there, backup, wanted, self._root, self._restores, until=demoted.usable
            )
            for note in follower_notes(done, name):
                # Up to the last common sequence, the mirror gets the same messages again.
                last = note.sequences[1] if note.kind == "origin_went_back" and note.sequences else None
                self.warnings += [note] if last is None or last > demoted.common_seq else []
            await self._equal_or_anew(member, wanted)
        else:
            await self._anew(old.info, wanted, old.last_seq, saves=backup is not None)
        (await self._directory(demoted)).release()
        return backup.address if backup else ""

    async def _require_unchanged(self, old: Content) -> None:
        """Raise SiteError if something was stored since the comparison."""
        now = await self._there.js.stream_info(old.info.name)
        if now.last_seq != old.last_seq or now.created != old.info.created:
            raise SiteError(
                f"The former origin {old.info.name} on the other site changed during this run, so it was not deleted. "
                "Run this again.",
                error="sites_diverged",
            )

    async def _mirror(self, config: Json, origin: str) -> Json:
        """The configuration of the old stream as a mirror, with the same storage and replicas."""
        name = str(config["name"])
        choices = Choices(int(config.get("num_replicas") or 1), config.get("placement"))
        js, mirror = self._there.js, self._link.mirror(origin)
        wanted = mirror_config(
            unfenced_config(config),
            name,
            mirror,
            choices,
            clustered=True,
            wants_max_bytes=wants_max_bytes(await js.start()),
        )
        return for_server(wanted, config, js.line)

    async def _remember(self, demoted: Demoted) -> None:
        """Write into the bucket of the other site what it needs to take over again, and forget its old promotion."""
        name = demoted.member.origin_name
        seen = await look_at_origin(self._here, await self._here.stream_info(demoted.member.name), name)
        known, live = demoted.member.record, seen.record.origin.config
        before = {**demoted.promotion.origin.config, **(known.declared if known else {})}
        declared = {key: before.get(key) for key in OF_THE_SITE if before.get(key) != live.get(key)}
        # A stream that was created again since its promotion is another one.
        successor = not demoted.mirrors or time_ns(seen.record.origin.created) <= time_ns(demoted.promotion.at)
        record = dataclasses.replace(
            seen.record, sources=demoted.promotion.sources, declared=declared, successor=successor
        )
        self.warnings += [] if demoted.mirrors else blocked_notes(live, record.consumers, self._here.line)
        _old, revision = await self._bucket.stream_record(name)
        await self._bucket.store(record, revision)
        promotion, revision = await self._bucket.promotion(name)
        if promotion is not None:
            await self._bucket.remove("promoted", name, revision)


def require_mirrors(demoted: t.Iterable[Demoted]) -> None:
    """Raise SiteError if an old stream has messages of its own. Then only a rejoin may replace it."""
    bad = [one for one in demoted if one.diverged]
    if bad:
        one = bad[0]
        raise SiteError(
            f"The former origin {one.member.origin_name} has {count(one.diverged.count, 'message')} after sequence "
            f"{one.common_seq} that this site does not have. Nothing was deleted. Run jetstream_site_rejoin to save "
            "and list the diverged messages.",
            error="sites_diverged",
        )


# ------------------------------------------------------------
# Which part of an old stream can stay when it becomes the mirror of its successor.
#
# A mirror goes on behind its last sequence. It never fills a gap, and never learns of a deletion.


async def lacking(old: Content, successor: Content, until: int) -> Ranges:
    """The messages up to `until` that the successor has, and the old stream has deleted."""
    found = successor.present.between(1, until).without(old.present)
    age = int(successor.info.config.get("max_age") or 0)
    front = found.between(1, old.present.first) if old.present else found
    if not (age and front):
        return found
    try:
        newest = time_ns(await successor.time_of(front.last))
    except TooLargeError:
        return found
    return found.without(front) if newest + age < time_ns(successor.info.answered_at) + SLACK_NS else found


async def made_equal(here: JetStream, name: str, there: JetStream, mirror: str) -> bool:
    """Delete from a restored mirror what its origin `name` has deleted. Returns false if they still differ."""
    origin = await content_of(here, name)
    copy = await content_of(there, mirror)
    try:
        await delete(copy, copy.present.between(1, origin.last_seq).without(origin.present))
    except PermissionDeniedError:
        return False
    return not await lacking(copy, await content_of(here, name), copy.last_seq)


# ------------------------------------------------------------
# A note beside the backups of an old stream: what a comparison found before the stream was deleted.
#
# If the run is killed after the deletion, the next one has nothing to compare. It reports from this note.


@dataclasses.dataclass(frozen=True)
class Saved:
    """The backup of an old stream. It has `diverged` messages of its own behind `common_seq`."""

    path: str
    common_seq: int
    diverged: int


def note_saved(directory: SafetyDirectory, promotion: Promotion, saved: Saved) -> None:
    """Write the note. Raises PathError, and NewerVersionError if a newer one is there."""
    noted_saved(directory, promotion)
    content = {
        "promoted": promotion.at,
        "backup": os.path.basename(saved.path),
        "common_seq": saved.common_seq,
        "diverged": saved.diverged,
    }
    text = json.dumps(stamped(content), indent=1).encode()
    directory.write(_NAME, text + b"\n")


def noted_saved(directory: SafetyDirectory, promotion: Promotion) -> Saved | None:
    """What a run has saved after this promotion; `None` without such a note, or without its backup."""
    for place in dict.fromkeys((directory.directory, directory.on_host)):
        file = os.path.join(place, _NAME)
        try:
            content = read_note(read_optional(file, SIDE_FILE), _SHAPE, file)
        except ValueError:
            continue
        path = os.path.join(place, content["backup"])
        if content["promoted"] == promotion.at and path in directory.paths():
            return Saved(directory.address(path), content["common_seq"], content["diverged"])
    return None
