# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Lets a site that has returned become the standby site.

It compares the streams, saves messages that only one site has, and makes the old streams mirrors.
"""

from __future__ import annotations

import asyncio
import dataclasses
import typing as t

from ..._archive.errors import ArchiveError
from ..._archive.ranges import Ranges
from ..._nats.errors import NatsError
from ..._nats.model import Json, is_queue
from ..._nats.session import Session
from ..._repository.writer import in_thread
from ..._site.errors import SiteError
from ..._site.promotion import MOST_RANGES
from ..._text.amounts import count, listing
from ..members import Member
from .demote import Demotion, Returned, compare_returned
from .diverged import Diverged, list_diverged, republish, republish_notes, work_notes
from .fencing import fence_all, taking_messages

_BACK = "the other site has taken it back, and that switch is not finished"


@dataclasses.dataclass(frozen=True)
class Rejoined:
    """One old stream. C(action): C(rejoined), C(unchanged) or C(failed).

    C(stream): its name on the site that has returned. C(successor): the stream that took over.
    C(took_messages): it was not fenced, so both sites took messages. C(not_deleted): ranges of messages that it had
    deleted, and this site has. This site is the live one, so only a person deletes them.
    """

    stream: str
    successor: str
    action: str
    reason: str = ""
    took_messages: bool = False
    common_seq: int = 0
    diverged_messages: int = 0
    diverged: tuple[Diverged, ...] = ()
    not_deleted: tuple[tuple[int, int], ...] = ()
    republished: int = 0
    saved: str = ""
    warnings: tuple[str, ...] = ()
    failure: Exception | None = None

    @property
    def changed(self) -> bool:
        """Whether this run changed something, or would."""
        return self.action == "rejoined" or self.republished > 0

    def to_json(self) -> Json:
        """The result for playbooks."""
        plain = dataclasses.replace(self, failure=None)  # asdict makes copies, and errors cannot be copied
        apart = ("failure", "reason", "warnings")
        values = {key: value for key, value in dataclasses.asdict(plain).items() if key not in apart}
        if self.reason:
            values["reason"] = self.reason
        if self.failure is not None:
            values["error"] = getattr(self.failure, "error", "unexpected")
        return values


class Rejoin:
    """One run. C(here): the site that took over. C(there): the site that has returned."""

    def __init__(self, here: Session, there: Session, demotion: Demotion, target: str) -> None:
        self._here, self._there, self._demotion, self._target = here, there, demotion, target

    async def run(self, members: t.Sequence[Member], *, check: bool) -> list[Rejoined]:
        """Let all these streams rejoin; returns results sorted by name. Raises SiteError if one cannot be fenced."""
        there = self._there.js
        taking = await taking_messages(there, [one.origin_name for one in members])
        later = await asyncio.gather(*(self._demotion.took_back(one) for one in members))
        # These are the live streams. A fence or a demotion would take their newest messages away.
        back = [one for one, took in zip(members, later) if took or (one.handed_back and one.origin_name in taking)]
        _require_handed_back(back)
        members = [one for one in members if one.promoted and one not in back]
        if not check:
            await fence_all(there, [one.origin_name for one in members])
        results = await asyncio.gather(
            *(self._one(member, member.origin_name in taking, check=check) for member in members)
        )
        done = [Rejoined(one.origin_name, one.name, "unchanged", _BACK) for one in back]
        return sorted([*results, *done], key=lambda one: one.stream)

    async def _one(self, member: Member, taking: bool, *, check: bool) -> Rejoined:
        result = Rejoined(member.origin_name, member.name, "rejoined", took_messages=taking)
        try:
            returned = await compare_returned(self._here.js, there := self._there.js, member)
            if returned.mirrors and await self._demotion.remembered(returned):
                return dataclasses.replace(result, action="unchanged", took_messages=False)
            if returned.mirrors or returned.old is None:
                return await self._resume(returned, result, check=check)
            listed = await list_diverged(self._here.js, returned)
            back = Ranges() if is_queue(returned.promotion.origin.config) else returned.lacks
            work = await work_notes(self._here.js, there, returned, again=bool(self._target))
            result = dataclasses.replace(
                result,
                warnings=(*_deletion_notes(member.origin_name, back), *work),
                not_deleted=back.pairs[:MOST_RANGES],
                common_seq=returned.common_seq,
                diverged_messages=returned.diverged.count,
                diverged=tuple(listed),
            )
            return result if check else await self._replace(returned, result)
        except (NatsError, ArchiveError, OSError) as exc:
            text = getattr(exc, "message", str(exc))
            return dataclasses.replace(result, action="failed", reason=text, failure=exc)

    async def _resume(self, returned: Returned, result: Rejoined, *, check: bool) -> Rejoined:
        """The old stream is gone. If a killed run has deleted it, its backup has the messages of its own."""
        saved = await in_thread(lambda _stop: self._demotion.saved_earlier(returned))
        if not check:
            await self._demotion.run(returned)
        if saved is None:
            return dataclasses.replace(result, common_seq=returned.promotion.last_seq if returned.mirrors else 0)
        return dataclasses.replace(
            result, common_seq=saved.common_seq, diverged_messages=saved.diverged, saved=saved.path
        )

    async def _replace(self, returned: Returned, result: Rejoined) -> Rejoined:
        if self._target and returned.diverged:
            done = await republish(self._here.js, returned, self._target)
            warnings = (*result.warnings, *republish_notes(result.stream, done))
            result = dataclasses.replace(result, republished=done.stored, warnings=warnings)
        saved = await self._demotion.run(returned)
        return dataclasses.replace(result, saved=saved)


def _deletion_notes(name: str, back: Ranges) -> list[str]:
    text = (
        f"stream {name}: the site that returned had deleted or replaced {count(back.count, 'message')} that this site"
        " still has. Both sites have them from now on. They are listed in not_deleted. To delete one, run nats stream"
        " rmm on this site."
    )
    return [text] if back else []


def _require_handed_back(members: t.Iterable[Member]) -> None:
    """Raise SiteError if streams here still take messages, although the other site took over later."""
    names = [one.name for one in members if not one.handed_back]
    if names:
        raise SiteError(
            f"The other site has taken over {listing(names)} later than this one, so this site is the one that has"
            " returned. Exchange the two sites, and run again. Nothing was changed.",
            error="sites_diverged",
        )
