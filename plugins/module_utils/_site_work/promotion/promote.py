# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Makes a mirror a stream of its own that takes the origin's subjects."""

from __future__ import annotations

import asyncio
import typing as t

from ..._nats.api import JetStream
from ..._nats.errors import ApiError
from ..._nats.model import Json, StreamInfo
from ..._nats.session import Session
from ..._repository.source_records import source_key
from ..._restore.origins.followers import last_copied_live
from ..._site.errors import SiteError
from ..._site.fence import unfenced_config
from ..._site.promotion import fixed_at_creation, least_config, not_adopted, promoted_config
from ..._site.records import Origin
from ..._site.settings import SIZES
from .restore_as import back_up, restore_as


async def promote(
    session: Session,
    info: StreamInfo,
    origin: Origin,
    mirrors: t.Mapping[str, str],
    slots: asyncio.Semaphore,
    *,
    interest: bool,
    root: str,
) -> tuple[StreamInfo, list[str]]:
    """Promote the mirror C(info); returns the stream, and warnings. Publishers can use it at once.

    C(mirrors): the mirrors by the names of their origins, for streams that source from each other. C(interest): it has
    consumers. C(root): where servers before 2.12 need a backup of it.
    """
    js = session.js
    taken = unfenced_config(origin.config)
    sources, warnings = await _sources(js, info, taken, mirrors)
    wanted = promoted_config(info.config, info.state, {**taken, "sources": sources or None}, interest=interest)
    fixed = fixed_at_creation(info.config, taken)
    if fixed or not js.line.promotes_mirrors:
        await _by_restore(session, info, {**wanted, **fixed}, root, slots)
    else:
        try:
            await js.update_stream(wanted)
        except ApiError as exc:
            await js.update_stream(least_config(info.config, wanted))
            warnings.append(f"stream {info.name}: the server refused a part of its configuration ({exc.description}).")
    now = await js.stream_info(info.name)
    if now.config.get("mirror") or sorted(now.config.get("subjects") or []) != sorted(wanted.get("subjects") or []):
        raise SiteError(f"stream {info.name}: the server answered that it is promoted, and still shows a mirror.")
    missing = not_adopted(taken, now.config)
    for name in [name for name in SIZES if name in missing and int(now.config.get(name) or 0) > 0]:
        missing.remove(name)
        warnings.append(
            f"stream {info.name}: its {name} is {now.config[name]}, so that the promotion deleted no message."
            f" Its origin had {taken.get(name)}."
        )
    if missing:
        warnings.append(f"stream {info.name}: these settings differ from those of its origin: {', '.join(missing)}.")
    return now, warnings


async def _by_restore(session: Session, info: StreamInfo, wanted: Json, root: str, slots: asyncio.Semaphore) -> None:
    """Restore a mirror from a backup, as a stream of its own.

    Before 2.12, no update ends a mirror. Some fields cannot be updated on any version.
    """
    backup = await back_up(session, info.name, root)
    changes = {**dict.fromkeys(info.config), **wanted}
    await restore_as(session, backup, changes, root, slots)


async def _sources(
    js: JetStream, info: StreamInfo, config: Json, mirrors: t.Mapping[str, str]
) -> tuple[list[Json], list[str]]:
    """The sources of the promoted stream. Each goes on behind the last message that the origin had copied."""
    wanted = config.get("sources") or []
    if not wanted:
        return [], []
    keys = {source_key(source) for source in wanted}
    copied, complete = await last_copied_live(js, info, keys) if info.state.get("messages") else ({}, True)
    sources, warnings = [], []
    for source in wanted:
        last = copied.get(source_key(source))
        name = str(source.get("name"))
        if not source.get("external") and name not in mirrors:
            warnings.append(f"stream {info.name}: it no longer sources from {name}, which has no mirror on this site.")
            continue
        source = {key: value for key, value in source.items() if key != "opt_start_time" or last is None}
        if not source.get("external"):
            source["name"] = mirrors[name]
        if last is not None:
            source["opt_start_seq"] = last.sequence + 1
        sources.append(source)
    if not complete:
        warnings.append(
            f"stream {info.name}: its newest messages do not show how far it had copied all sources. It may copy some"
            " messages a second time."
        )
    return sources, warnings
