# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Compares live streams with the backups and the picture in the options of a module."""

from __future__ import annotations

import asyncio
import dataclasses
import typing as t

from ..._archive.states import Key, State, time_ns
from ..._cluster.findings.finding import Finding
from ..._cluster.findings.losses import Accepted, Earlier, find_losses
from ..._cluster.picture.backups import newest
from ..._nats.errors import OptionsError
from ..argspec import OPENS, ArgumentSpec
from ..module import Context
from .accounts import read_last_picture
from .backups import Known, Vanished, older_backups, read_backups, vanished

if t.TYPE_CHECKING:
    from .place import Place

GIVEN_UP = ArgumentSpec({"given_up": {"type": "list", "elements": "str", "default": []}})
PLACE = ArgumentSpec({"place": {"type": "str"}, "as_of": {"type": "str"}, **OPENS})
_BETWEEN, _AT = " > ", " @ "


def given_up(context: Context, accounts: t.Mapping[str, str]) -> list[Accepted]:
    """The streams of O(given_up), with or without C(@ SEQUENCE) and C(@ TIME). Raises OptionsError for wrong entries.

    C(accounts) maps ids to names.
    """
    found = [_given_up(label) for label in context.params["given_up"]]
    return [dataclasses.replace(one, account=accounts.get(one.account, one.account)) for one in found]


def _given_up(label: str) -> Accepted:
    account, between, rest = label.rpartition(_BETWEEN)
    stream, *limits = (one.strip() for one in rest.split(_AT))
    sequence, until = (*limits, "", "")[:2]
    moment = time_ns(until)
    named = between and account.strip() and stream
    limited = len(limits) <= 2 and bool(limits) == sequence.isdecimal() and bool(until) == bool(moment)
    if not (named and limited):
        raise OptionsError(
            f"given_up: {label!r} does not name a stream. Write it as the findings do: ACCOUNT > STREAM. If only"
            " the messages after a sequence are given up: ACCOUNT > STREAM @ SEQUENCE; if only those that were"
            " stored before a time: ACCOUNT > STREAM @ SEQUENCE @ 2026-11-22T10:15:00Z."
        )
    return Accepted(account.strip(), stream, int(sequence) if limits else None, moment / 1e9 if moment else None)


async def open_place(context: Context) -> Place | None:
    """The sets in O(place), if it is given. Raises StoreError or BackupError."""
    if not context.params["place"]:
        return None
    from . import place  # noqa: PLC0415  only places need its libraries, which load slowly

    return await asyncio.to_thread(place.Place, context.params)


def newest_known(context: Context, place: Place | None) -> Known:
    """The newest backups in O(backups) and at the place, and warnings about those that cannot be used."""
    backups, warnings = read_backups(context)
    return [*backups, *(place.newest if place else ())], warnings


def losses(
    context: Context,
    live: t.Iterable[State],
    accounts: t.Mapping[str, str],
    from_backups: Known,
    place: Place | None,
    *,
    known_elsewhere: t.Container[Key] = (),
    unlisted: str = "",
    only: str = "",
) -> tuple[list[Finding], list[str]]:
    """Findings about streams that lost messages, and warnings about backups that cannot be used.

    C(accounts) maps ids to names; C(from_backups): the result of L(newest_known).
    C(only): the account of C(live), if there is only one. It may wait for the place, so call it in a thread.
    """
    backups, warnings = from_backups
    last = read_last_picture(context)
    gone = vanished(context, accounts)
    far = place.vanished(accounts) if place else Vanished((), (), ())
    on_disk = older_backups(context, accounts)

    def older(key: Key, test: t.Callable[[State], bool], since: float = 0.0) -> Earlier | None:
        return on_disk(key, test, since) or (place.older(accounts, key, test, since) if place else None)

    known = [one.earlier() for one in (*newest(backups, accounts), *newest((*gone.backups, *far.backups), accounts))]
    pictured = [Earlier(one, last.taken, proves=not last.without_backups) for one in last.states] if last else []
    if only:
        known = [one for one in known if one.state.account == only]
        pictured = [one for one in pictured if one.state.account == only]
    found = find_losses(
        live,
        known,
        pictured,
        older=older,
        known_elsewhere=known_elsewhere,
        unlisted=unlisted,
        accepted=[*given_up(context, accounts), *gone.given_up, *far.given_up],
    )
    return found, [*warnings, *gone.warnings, *(place.warnings if place else ())]
