# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A planned switch: this site takes over, and the other one becomes its mirror. No message is lost."""

from __future__ import annotations

import asyncio
import contextlib
import dataclasses
import typing as t

from ..._base.text import count, listing
from ..._base.waiting import until
from ..._nats.account_limits import Allowance
from ..._nats.api import JetStream
from ..._nats.errors import ConnectionLostError, NatsError, RequestTimeoutError
from ..._nats.fence import fills_itself, unfenced_config
from ..._nats.model import ConsumerInfo
from ..._nats.release_lines import Line
from ..._nats.session import Session
from ..._repository.errors import RestoreError
from ..._repository.manifest import source_key
from ..._restore.origins.followers import Owner
from ..._restore.preflight.consumers import ConsumerCheck, ask_limits
from ..._restore.safety_root import SafetyRoot
from ..._snapshot.errors import FormatError
from ..content import Comparison, Content, content_of
from ..errors import SiteError
from ..members import Member, SiteBucket, find_members
from ..mirrors.config import why_no_consumer, why_no_tier, why_stopped
from ..mirrors.queues import why_harmful
from ..mirrors.sync import write
from .candidates import Ready, half_restored, ready_from, split, unchanged
from .declaration import declared_stream
from .demote import Demotion, compare_old_stream, require_mirrors
from .fencing import fence_all, hold_publishers, keep_fenced, lift_all
from .plan import local_sources, promotion_order
from .promote import finish_restores
from .result import Promoted
from .takeover import Deletions, TakeOver, carry_over, find_deletions

# Limits delete old messages on the two sites at slightly different moments.
_PATIENCE = 5.0


class Switch:
    """One run. Use `run` once. `there`: the other site, which must answer."""

    def __init__(
        self, here: Session, there: Session, bucket: SiteBucket, members: t.Sequence[Member], *, root: SafetyRoot
    ) -> None:
        self._here, self._there, self._bucket, self._members = here, there, bucket, members
        self._root = root
        self._work = TakeOver(here, bucket, members, root)

    async def run(self, demotion: Demotion, catch_up: float, *, check: bool) -> list[Promoted]:
        """Switch all members; returns results sorted by name. If it raises SiteError, the origins are as before.

        `catch_up`: the longest time in seconds to hold publishers until the mirrors have everything.
        """
        there = self._there.js
        half = [one for one in self._members if one.half_restored]
        if half and not check:
            await fence_all(there, [one.origin_name for one in half], self._here.js)
            self._members = await finish_restores(self._here, self._bucket, self._members, self._root)
        _require_no_client_promotion(self._members)
        mirrors = [one for one in self._members if one.mirror]
        ready, results = await self._look(mirrors)
        _require_origins(ready)
        _require_consumers(ready)
        await _require_mirrors_back(ready, self._here.js, there.line)
        for origin in (one.there.info for one in ready if one.there):
            if refusal := await demotion.lack_of_space(origin, origin):
                raise refusal
        await _require_room_for_consumers(ready, self._here.js)
        results += [half_restored(one) for one in self._members if one.half_restored]
        results += [unchanged(one) for one in self._members if one.promoted]
        if check:
            members = {one.name: one for one in self._members}
            results = [
                await self._demote(one, members[one.stream], None) if one.action == "unchanged" else one
                for one in results
            ]
            return sorted([*results, *await self._work.predict(ready)], key=lambda one: one.stream)
        await asyncio.gather(*(self._work.complete(one) for one in self._members if one.promoted))
        if ready:
            await self._bucket.ensure()
            results += await self._take_over(ready, demotion, catch_up)
        results = await self._work.finish(results)
        moved = [one for one in results if one.action in ("promoted", "unchanged")]
        try:
            found, _selector = await find_members(self._here.js, self._bucket, ["*"], [])
            members = {one.name: one for one in found}
        except NatsError as exc:
            text = f"{exc.message} The switchover is incomplete, and publishers may be blocked until you run it again."
            raise SiteError(text, error=exc.error, changed=bool(ready)) from exc
        others = [one for one in results if one not in moved]
        done = await asyncio.gather(*(self._demote(one, members[one.stream], demotion) for one in moved))
        changed = {one.stream for one in demotion.warnings if one.cause == "declaration_fails"}
        for member in [one for one in members.values() if one.mirror and one.origin_name in changed]:
            await self._remember_sources(member)
        return sorted([*others, *done], key=lambda one: one.stream)

    async def _remember_sources(self, member: Member) -> None:
        """A stream that stays behind has got starts for its sources. Its own promotion must not take them along."""
        record, info = member.record, await self._there.js.find_stream(member.origin_name)
        if record is None or info is None:
            return
        declared, live = (config.get("sources") or [] for config in (declared_stream(record), info.config))
        if list(map(source_key, declared)) == list(map(source_key, live)):
            origin = dataclasses.replace(record.origin, config={**record.origin.config, "sources": live})
            await write(
                self._bucket,
                dataclasses.replace(record, origin=origin, declared={**record.declared, "sources": declared}),
            )

    async def _look(self, members: t.Iterable[Member]) -> tuple[list[Ready], list[Promoted]]:
        """The members with the newest state of their origins, and the results of those that cannot be promoted."""
        here, there = self._here.js, self._there.js
        return split(await asyncio.gather(*(ready_from(here, there, one) for one in members)))

    async def _take_over(self, ready: t.Sequence[Ready], demotion: Demotion, catch_up: float) -> list[Promoted]:
        """Hold the publishers, prove that both sites are equal, and promote. Until then, everything can be undone."""
        there, names = self._there.js, [one.member.origin_name for one in ready]
        # Publishers need not wait for a mirror that is far behind, or that has stopped.
        await self._require_current(ready, catch_up, "Nothing was changed.")
        await demotion.prepare()
        await self._delete_early(ready)
        await asyncio.gather(*(self._work.note(one, "fencing", 0) for one in ready))
        # Sources and schedules do not go on unharmed after a fence. So they are stopped last.
        touchy = [one.member.origin_name for one in ready if fills_itself(one.record.origin.config)]
        stopped: list[str] = []
        try:
            if touchy:
                await hold_publishers(there, names, self._here.js)
                await self._require_current((await self._look(one.member for one in ready))[0], catch_up)
            stopped = touchy
            await fence_all(there, names, self._here.js)
            fenced, _rest = await self._look(one.member for one in ready)
            await self._require_current(fenced, catch_up)
            await asyncio.gather(*(self._require_equal(one) for one in fenced))
            equal = {_origin_state(one) for one in fenced}
            # Workers still acknowledge what they have. The newest positions make the fewest messages come again.
            fenced, _rest = await self._look(one.member for one in ready)
            _require_consumers(fenced)
        except BaseException as exc:
            left = await asyncio.shield(self._let_publishers_go_on([one.member for one in ready]))
            if isinstance(exc, NatsError):
                now = f"Streams still fenced: {listing(left)}." if left else "The active site still accepts messages."
                text = f"{exc.message} No streams were switched over. {now}{_after_lift(stopped)}"
                raise SiteError(text, error=exc.error) from exc
            raise
        fenced = [dataclasses.replace(one, equal=_origin_state(one) in equal) for one in fenced]
        results = []
        for level in promotion_order({one.member.name: one.record.origin for one in fenced}):
            results += await asyncio.gather(*(self._work.promote(one) for one in fenced if one.member.name in level))
        failed = {one.stream for one in results if one.action == "failed"}
        mirrors = {one.stream for one in results if one.stream in failed and await self._stays_mirror(one)}
        left = await self._let_publishers_go_on([one.member for one in ready if one.member.name in mirrors])
        await keep_fenced(there, [one.origin for one in results if one.action == "promoted"], self._here.js)
        held = "Its origin stays fenced to prevent a split brain. Run this again to finish the switchover."
        return [
            dataclasses.replace(one, reason=f"{one.reason} {held}")
            if one.stream in failed - mirrors or one.origin in left
            else one
            for one in results
        ]

    async def _delete_early(self, ready: t.Sequence[Ready]) -> None:
        """Many deletions take long, and a user who may not delete has to learn that before the fence."""
        try:
            for one in ready:
                # The messages of a sourcing stream show its positions, which are read behind the fence.
                if one.there is not None and not unfenced_config(one.record.origin.config).get("sources"):
                    here = await content_of(self._here.js, one.member.name)
                    found = Deletions((await find_deletions(one, here, 0)).gone)
                    if found.gone:
                        await _require_same(one.there, here)
                        self._work.early[one.member.name] = await carry_over(self._here, one, here, found, self._root)
        except NatsError as exc:
            raise SiteError(f"{exc.message} No streams were switched over.", error=exc.error) from exc

    async def _stays_mirror(self, failed: Promoted) -> bool:
        """Whether it is proven that a failed promotion has not happened. A request without an answer can still work."""
        if getattr(failed.failure, "error", "") not in (RequestTimeoutError.error, ConnectionLostError.error):
            with contextlib.suppress(NatsError):
                return bool((await self._here.js.stream_info(failed.stream)).config.get("mirror"))
        return False

    async def _require_current(self, ready: t.Sequence[Ready], patience: float, now: str = "") -> None:
        """Wait until the mirrors have what their origins had at the last look. Raises SiteError."""
        behind = await self._work.catch_up(ready, patience)
        if behind:
            raise SiteError(
                f"{count(len(behind), 'mirror')} did not catch up: {listing(behind)}. Check the lag with "
                f"jetstream_site_info. {now}".rstrip(),
                error="mirror_behind",
            )

    async def _let_publishers_go_on(self, members: t.Sequence[Member]) -> list[str]:
        """Lift the fences of origins whose mirrors are still mirrors; returns those that are still fenced.

        If another run works on a mirror, the fence belongs to that run. It can begin at any moment, so this looks
        again.
        """
        there = self._there.js
        members = [one for one in members if await self._work.owns(one)]
        promoted = await self._promoted(members)
        left = await lift_all(there, [one.origin_name for one in members if one.name not in promoted])
        promoted = await self._promoted(members)
        await keep_fenced(there, [one.origin_name for one in members if one.name in promoted], self._here.js)
        return left

    async def _promoted(self, members: t.Iterable[Member]) -> set[str]:
        """Those that this site shows as streams of their own."""
        found = set()
        for one in members:
            with contextlib.suppress(NatsError):
                info = await self._here.js.find_stream(one.name)
                if info is not None and not info.config.get("mirror"):
                    found.add(one.name)
        return found

    async def _require_equal(self, ready: Ready) -> None:
        """Raise SiteError unless the mirror has every message of its fenced origin, with the same content."""
        name, origin = ready.member.name, ready.member.origin_name
        old, new = await until(
            lambda: asyncio.gather(content_of(self._there.js, origin), content_of(self._here.js, name)),
            lambda both: not both[0].present.without(both[1].present),
            _PATIENCE,
            pause=0.2,
        )
        missing = old.present.without(new.present)
        if missing:
            raise SiteError(
                f"Mirror {name} is missing {count(missing.count, 'message')}, starting at sequence {missing.first}. "
                "Delete it and run jetstream_site_mirror, or add the stream to exclude.",
                error="sites_diverged",
            )
        await _require_same(old, new)

    async def _demote(self, result: Promoted, member: Member, demotion: Demotion | None) -> Promoted:
        """Make the old origin a mirror, after a proof that it has no message of its own.

        Without `demotion`, only say whether that is needed.
        """
        try:
            demoted = await compare_old_stream(self._here.js, self._there.js, member)
            require_mirrors([demoted])
            saved = await demotion.run(demoted) if demotion else ""
        except (NatsError, FormatError, OSError) as exc:
            text = f"it was promoted, but its former origin is not a mirror yet: {getattr(exc, 'message', exc)}"
            return dataclasses.replace(result, action="failed", reason=text, failure=exc)
        return dataclasses.replace(result, demoted=not demoted.mirrors, saved=saved)


async def _require_same(origin: Content, mirror: Content) -> None:
    different = await Comparison(origin, mirror, origin.last_seq).first_difference()
    if different:
        raise SiteError(
            f"Mirror {mirror.info.name} differs from its origin at sequence {different}. Delete the mirror and run "
            "jetstream_site_mirror, or add the stream to exclude.",
            error="sites_diverged",
        )


def _after_lift(stopped: t.Sequence[str]) -> str:
    text = (
        f" The sources and schedules of {listing(stopped)} were stopped briefly. Sources resume as they do after a "
        "restart. A schedule that fell due meanwhile waits for the next restart or leader change, unless you "
        "republish it."
    )
    return text if stopped else ""


def _origin_state(ready: Ready) -> tuple[str, str, int]:
    """A comparison holds as long as this stays the same."""
    origin = ready.record.origin
    return ready.member.name, origin.created, origin.last_seq


async def _require_mirrors_back(ready: t.Sequence[Ready], here: JetStream, line: Line) -> None:
    """The promoted streams get the settings of their origins, and then need mirrors on the other site."""
    account = await here.start()
    for one in ready:
        if one.there is None:
            continue
        why = why_no_consumer(one.there.info, here.line) or why_stopped(one.there.info.config, line)
        why = why or why_no_tier(one.there.info.config, account, here.line)
        why = why or await _why_unread(one.there, ready, here.line)
        if why:
            text = f"Stream {one.member.origin_name} cannot be mirrored after the switchover: {why}."
            raise SiteError(f"{text} Nothing was changed.", error="mirror_refused")


async def _why_unread(queue: Content, ready: t.Iterable[Ready], line: Line) -> str:
    """`why_harmful` after the switch. The consumer of a sourcing stream is there only if that stream moves too."""
    origins = [one.record.origin for one in ready if line.durable_mirrors]
    readers = {(one.name, queue.js.domain) for one in origins if queue.info.name in local_sources(one.config)}

    def moves(consumer: ConsumerInfo) -> bool:
        owner = Owner.of(consumer.config)
        return not consumer.config.get("sourcing") or (owner.stream, owner.domain) in readers

    why = await why_harmful(queue.js, queue.info, stored=False, counts=moves)
    if why and not await why_harmful(queue.js, queue.info, stored=False):
        return (
            f"{why}. A sourcing stream counts as a consumer only if the same run switches it over to nats-server "
            "2.14 or newer"
        )
    return why


async def _require_room_for_consumers(ready: t.Sequence[Ready], here: JetStream) -> None:
    """A consumer that this site refuses would lose its position, and could leave a queue without a reader."""
    mirrors = [(one.member.info, one.record.consumers) for one in ready if one.member.info and one.record.consumers]
    if not mirrors:
        return
    account, limits = await here.start(), await ask_limits(here, [info for info, _consumers in mirrors])
    for info, consumers in mirrors:
        allowed = Allowance(info.config, account, (), here.line, {})
        for whose, config in (("the account", allowed.limits), ("the mirror", info.config)):
            if 0 < int(config.get("max_consumers") or 0) < len(consumers):
                raise SiteError(
                    f"stream {info.name}: its origin has {len(consumers)} consumers, but {whose}'s max_consumers is "
                    f"{config['max_consumers']} on this site. Raise that limit. Nothing was changed.",
                    error="maximum_consumers_limit",
                )
        try:
            ConsumerCheck(info.config, allowed, limits, counted=False).check(
                [(one.name, one.config) for one in consumers]
            )
        except RestoreError as exc:
            raise SiteError(f"{exc.message} Nothing was changed.", error=exc.error) from exc


def _require_consumers(ready: t.Iterable[Ready]) -> None:
    """The switch removes the consumers of the other site. So it must have the position of each one."""
    silent = [f"{one.member.origin_name} > {name}" for one in ready for name in one.silent]
    if silent:
        raise SiteError(
            f"Consumers on the other site do not respond: {listing(silent)}. Restart their servers or delete the "
            "consumers, then run this again.",
            error="stream_unreachable",
        )


def _require_no_client_promotion(members: t.Iterable[Member]) -> None:
    if names := [one.name for one in members if one.promoted_by_client]:
        raise SiteError(
            f"Another client has promoted {listing(names)} with a stream update, so both sites accept messages. Run "
            "jetstream_site_failover for these streams. Then run jetstream_site_rejoin. Nothing was changed.",
            error="sites_diverged",
        )


def _require_origins(ready: t.Iterable[Ready]) -> None:
    gone = [one.member.origin_name for one in ready if one.there is None]
    if gone:
        raise SiteError(
            f"Origin streams are missing on the other site: {listing(gone)}. To promote their mirrors, run "
            "jetstream_site_failover. Nothing was changed.",
            error="stream_not_found",
        )
