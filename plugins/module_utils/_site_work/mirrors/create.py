# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Creates mirrors of an origin's streams on the standby site, or makes existing ones fit their origins again."""

from __future__ import annotations

import asyncio
import dataclasses
import typing as t

from ..._files.progress import meter
from ..._files.waiting import Deadline
from ..._nats.account_limits import wants_max_bytes
from ..._nats.api import JetStream
from ..._nats.errors import NatsError
from ..._nats.model import Json, StreamInfo, is_queue
from ..._nats.session import Session
from ..._repository.selection import require_matches, selected
from ..._site import mirrors as rules
from ..._site.choice import Choice
from ..._site.link import Link, mirror_name
from ..._site.mirrors import Choices
from ..._site.queue_findings import as_warning, holds_origin
from ..._site.records import Promotion
from ..bucket import SiteBucket
from ..members import streams_of
from ..other_site import silence_of
from .queues import guard, own_consumer, why_harmful
from .seed import SEEDING, Seeds, remove_unfinished
from .unmirrored import newest_of

# Streams that are created or asked for at the same time.
_AT_ONCE = 16
_EVERY = 0.25


@dataclasses.dataclass(frozen=True)
class Wanted:
    """What to mirror. C(ignored): streams of this collection, which belong to their own site."""

    streams: t.Sequence[str]
    exclude: t.Sequence[str]
    name_format: str
    link: Link
    choices: Choices
    ignored: t.Collection[str] = ()


@dataclasses.dataclass(frozen=True)
class Mirrored:
    """What happened to one stream. C(action): created, updated, unchanged, refused or failed.

    C(config): its configuration now, or what it would be. C(seeded): messages that came from a backup. C(later): fields
    of the origin that take effect at a promotion. C(takes_jobs): the warning that it takes its origin's jobs.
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
    warnings: tuple[str, ...] = ()

    @property
    def changed(self) -> bool:
        """Whether this site is, or would be, different."""
        return self.action in ("created", "updated")


class Mirroring:
    """Mirrors the chosen streams. C(there): the API of the origin. C(choice): what L(choose) has chosen."""

    def __init__(self, session: Session, there: JetStream, wanted: Wanted, seeds: Seeds | None) -> None:
        self._session = session
        self._there = there
        self._wanted = wanted
        self._seeds = seeds
        self._slots = asyncio.Semaphore(_AT_ONCE)
        self._wants_max_bytes = False
        self.choice = Choice(wanted.streams, wanted.exclude, "")

    async def choose(self) -> list[StreamInfo]:
        """Return the chosen streams of the origin, sorted by name. Raises OptionsError if a named one is missing."""
        wanted = self._wanted
        found = await streams_of(self._there, lambda name: selected(name, wanted.streams, wanted.exclude))
        infos = {name: info for name, info in found.items() if name not in wanted.ignored}
        if wanted.link.local:
            # One account has the streams and the mirrors of both sites.
            infos = {name: info for name, info in infos.items() if not info.config.get("mirror")}
        self.choice = dataclasses.replace(self.choice, newest=newest_of(infos.values()))
        require_matches(infos, wanted.streams)
        return [infos[name] for name in sorted(infos) if selected(name, wanted.streams, wanted.exclude)]

    async def run(self, chosen: t.Sequence[StreamInfo], bucket: SiteBucket, *, check: bool) -> list[Mirrored]:
        """Mirror these streams. With C(check), only say what would happen. Failures of single streams are results."""
        names = {mirror_name(origin.name, self._wanted.name_format) for origin in chosen}
        existing, promotions = await asyncio.gather(
            streams_of(self._session.js, names.__contains__), bucket.promotions()
        )

        self._wants_max_bytes = wants_max_bytes(await self._session.js.start())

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
                await remove_unfinished(js, existing)
            existing = None
        mirror = wanted.link.mirror(origin.name)
        if existing and not existing.config.get("mirror") and promotion:
            why = "it was promoted, and takes messages of its own. To go back, run jetstream_site_rejoin"
            return Mirrored(origin.name, name, "refused", why)
        why = rules.wrong_existing(existing.config, mirror) if existing else ""
        config = rules.mirror_config(
            origin.config,
            name,
            mirror,
            wanted.choices,
            clustered=js.clustered,
            wants_max_bytes=self._wants_max_bytes,
        )
        if not why and any(rules.mirrors_site(origin.config, api) for api in (js.prefix, f"$JS.{js.domain}.API")):
            why = f"it is itself a mirror of {origin.config['mirror'].get('name')} on this site"
        why = why or ("" if existing else await why_harmful(self._there, origin, stored=True))
        why = why or rules.why_stopped(origin.config, js.line)
        why = why or rules.unsupported(config, js.line)
        why = why or ("" if existing else rules.why_no_consumer(origin, self._there.line))
        if why:
            return Mirrored(origin.name, name, "refused", why)
        config = rules.for_server(config, origin.config, js.line)
        later = tuple(rules.set_at_promotion(origin.config))
        if existing is None:
            return await self._create(origin, config, later, check)
        update = rules.updated_config(existing.config, config, wanted.choices)
        count = int(existing.state.get("messages") or 0)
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
        made = update if check else (await js.update_stream(update)).config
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
        return dataclasses.replace(result, takes_jobs=takes, warnings=(*result.warnings, *map(as_warning, found)))

    async def _create(self, origin: StreamInfo, config: Json, later: tuple[str, ...], check: bool) -> Mirrored:
        name, warnings, seeded = str(config["name"]), tuple[str, ...](), 0
        if self._seeds is not None:
            found = await self._seeds.plant(self._session, self._there, origin, config, check=check)
            warnings, seeded = ((found.why,) if found.why else ()), found.messages
        if not check and not seeded:
            await self._session.js.create_stream(config)
        return Mirrored(
            origin.name, name, "created", config=config, seeded=seeded, messages=seeded, later=later, warnings=warnings
        )


async def wait_until_heard(js: JetStream, results: t.Sequence[Mirrored], seconds: float) -> list[Mirrored]:
    """Wait until each mirror has heard its origin once; returns the results with the present number of messages.

    A server accepts every mirror, also one whose origin does not exist. Such a mirror only stays silent.
    """
    deadline = Deadline(seconds)
    done: dict[str, Mirrored] = {}
    waiting = [one for one in results if one.action in ("created", "updated", "unchanged")]
    with meter.waiting("Waiting until the mirrors hear their origins"):
        while waiting:
            infos = await asyncio.gather(*(js.stream_info(one.mirror) for one in waiting))
            late = not deadline.left
            for one, info in zip(waiting, infos):
                heard = silence_of(info)
                if heard is not None and heard <= seconds + _EVERY:
                    done[one.mirror] = dataclasses.replace(one, messages=int(info.state.get("messages") or 0))
                elif late:
                    done[one.mirror] = dataclasses.replace(one, reason=_silent(info, heard))
            waiting = [one for one in waiting if one.mirror not in done]
            if waiting:
                await deadline.pause(_EVERY)
    return [done.get(one.mirror, one) for one in results]


def _silent(info: StreamInfo, heard: float | None) -> str:
    error = str(((info.mirror or {}).get("error") or {}).get("description") or "")
    since = "has not heard its origin yet" if heard is None else f"heard its origin {heard:.0f} s ago"
    return f"the mirror {since}{f' ({error})' if error else ''}"
