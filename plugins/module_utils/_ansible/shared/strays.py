# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The option system of the modules that restore: it shows them stray copies and unloadable streams."""

from __future__ import annotations

import contextlib
import time
import typing as t

from ..._base.connection_options import INHERITED
from ..._base.notes import Note
from ..._cluster.findings import strays, unloadable
from ..._cluster.picture.inventory import list_streams
from ..._cluster.picture.model import Picture
from ..._cluster.watch import Watch, open_watch
from ..._nats.errors import NatsError
from ..._nats.model import Json
from ..._nats.options import Options, make_options
from ..._nats.session import Session
from ..._restore.model import Orphan, StrayCopy
from ..._snapshot.states import Key, State
from ..module import Context

# Seconds between the looks that confirm a stray copy.
_INTERVAL = 1.0
# Seconds for which the accounts of a batch share a look that has found nothing.
_SHARED_FOR = 60.0
#: By the system account's connection: when this process took that look, and the look.
_all_clear: dict[Options, tuple[float, Picture]] = {}


class _Seen:
    """The stray copies of the account of a session, and the orphaned replicas of all accounts."""

    def __init__(self, watch: Watch, session: Session, *, shares: bool) -> None:
        self._shares = shares
        self._watch = watch
        self._session = session
        self._confirmed: set[str] = set()
        self.at_risk: tuple[Orphan, ...] = ()
        self.sees_server = False
        self._unloadable: dict[str, unloadable.Unloadable] = {}

    async def start(self) -> None:
        """Look until it is clear which streams have some."""
        found, picture = dict[Key, strays.Stray](), await self._shared_look()
        if picture is None:
            began = time.monotonic()
            found, picture = await strays.lasting(self._watch, await self._watch.look(), self._strays, _INTERVAL)
            if self._shares and not found and _is_all_clear(picture):
                _all_clear[self._watch.system.connection.options] = began, picture
        own = self._account(picture)
        self.sees_server = self._sees_server(picture)
        every = unloadable.unloadable_in(picture) if self.sees_server else ()
        self._unloadable = {one.stream: one for one in every if one.account == own}
        self._confirmed = {name for account, name in found if account == own}
        self.at_risk = tuple(
            Orphan(name, account == own, _states(one), strays.values(picture, one))
            for (account, name), one in found.items()
            if one.word == strays.LEFT_OVER and one.has_more and not strays.follow_meta_log(picture, one.copies)
        )

    async def _shared_look(self) -> Picture | None:
        """The look of an earlier account, if it shows nothing about this one and the same server processes respond.

        A look lists the streams of all accounts, so one for each would take quadratic time. Replicas become orphaned or
        unloadable only when a server starts or returns.
        """
        system = self._watch.system
        began, picture = _all_clear.pop(system.connection.options, (0.0, None))
        if picture is None or time.monotonic() - began > _SHARED_FOR:
            return None
        known = {one.server_id for one in picture.servers if one.alive}
        if not await system.has_same_servers(known, clustered=bool(picture.meta)) or await self._strays(picture):
            return None
        _all_clear[system.connection.options] = began, picture
        return picture

    def _account(self, picture: Picture) -> str:
        return picture.accounts.get(self._session.account, self._session.account)

    def _sees_server(self, picture: Picture) -> bool:
        """False for a restore into another cluster."""
        js = self._session.js
        here = any(one.server_id == js.connection.info.get("server_id") for one in picture.servers)
        return js.domain == picture.domain if js.linked else here

    def unloadable(self, stream: str, backup: str) -> Json | None:
        return unloadable.values(self._unloadable[stream], backup) if stream in self._unloadable else None

    async def _strays(self, picture: Picture) -> dict[Key, strays.Stray]:
        account = self._account(picture)
        if not (picture.meta and self._sees_server(picture)):
            return {}
        names = await self._session.run(lambda api: list_streams(api, account))
        unknown = {(account, one.name) for one in picture.streams if one.name not in names}
        found = strays.strays_in(picture, unknown)
        return {key: one for key, one in found.items() if key[0] == account or one.word == strays.LEFT_OVER}

    def confirmed(self, stream: str) -> bool:
        return stream in self._confirmed

    async def look(self, stream: str) -> StrayCopy | None:
        picture = await self._watch.look()
        stray = (await self._strays(picture)).get((self._account(picture), stream))
        if stray is None:
            return None
        known = stream in await self._session.run(lambda api: list_streams(api, stray.stream.account))
        others = [one for peer, one in stray.stream.copies.items() if peer not in stray.copies]
        silent = any(one.member and not one.seen for one in picture.servers)
        used = known and (silent or any(one.last_seq for one in others))
        left_over, lead = stray.word == strays.LEFT_OVER, strays.meta_log_lead(picture, stray.copies)
        return StrayCopy(_states(stray), left_over, known, used, lead, strays.values(picture, stray))


def _is_all_clear(picture: Picture) -> bool:
    """Whether a look could have found everything, and has found nothing."""
    healthy = all(one.health == "ok" and not one.unlisted for one in picture.servers if one.alive)
    has_leader = not picture.meta or bool(picture.meta.leader)
    return healthy and has_leader and not unloadable.unloadable_in(picture)


def _states(stray: strays.Stray) -> tuple[State, ...]:
    return tuple(
        State("", stray.stream.name, one.messages, one.first_seq, one.last_seq, one.first_ts, one.last_ts)
        for one in stray.copies.values()
    )


@contextlib.asynccontextmanager
async def watching_strays(context: Context, session: Session) -> t.AsyncIterator[tuple[_Seen | None, tuple[Note, ...]]]:
    """What the login shows; or nothing and a warning, because a broken login must not stop every restore."""
    given = {key: value for key, value in context.params["system"].items() if value is not None}
    if "context" not in given:
        given = {**{key: getattr(context.connection, key) for key in INHERITED}, **given}
    # A restore to a standalone server can find unloaded files by itself, so invalid options are only a warning there.
    options = make_options(given) if session.js.clustered or session.js.linked else None
    async with contextlib.AsyncExitStack() as stack:
        try:
            seen = _Seen(await open_watch(options or make_options(given), stack), session, shares=context.in_batch)
            await seen.start()
        except NatsError as exc:
            text = f"Could not check for diverged replicas or unloadable streams with the system option: {exc}"
            yield None, (Note("not_compared", text, cause="stray_copies"),)
        else:
            yield seen, ()
