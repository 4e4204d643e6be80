# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Stops a live server, and proves that the cluster has everything without it."""

from __future__ import annotations

import typing as t

from ..facts import catch_up
from ..facts import cluster as look
from ..inputs import InputError
from ..report import Json
from .course import Course

# Clients can put a new stream on a server between its evacuation and its stop. After that many tries, they always do.
_ROUNDS = 3
# Seconds for a stopped server to fall silent, and for the elections that follow.
_SILENCE = 120


def take_off(course: Course, server: str, empty: t.Callable[[], str]) -> None:
    """Raises InputError; the server then runs again if it can be started.

    C(empty) moves away what only this server has. That is left out if an earlier run has stopped it.
    """
    why, off = "", server in course.decision["off"]
    for _round in range(_ROUNDS):
        if not off:
            course.step("evacuate", server, empty)
        course.stop(server, dead=off)
        picture, why = course.watch(
            lambda now: _unsettled(course, now, server), _SILENCE, accounts=course.own["accounts"]
        )
        alone = "" if why else _alone(picture)
        if not why and not alone:
            return
        if not course.supervisor.can("start", server):
            raise InputError(f"{server} is stopped, but {why or alone}. Start it with its disk, and run this again.")
        course.start(server)
        if why:
            break
        caught_up(course, server)
        why, off = alone, False
    raise InputError(
        f"{server} was stopped, but {why}. It was started again with its disk. Correct that, and run this again."
    )


def caught_up(course: Course, *servers: str) -> Json:
    """The picture in which the servers have all their copies. Raises InputError."""
    remedy = "No other server was stopped. Read its log, or give it more time. Then run this again."
    return course.wait(catch_up.CatchUp(*servers), course.own["wait_timeout"], remedy)


def _unsettled(course: Course, picture: Json, server: str) -> str:
    if look.server_of(picture, server).get("alive"):
        return "it still answers, so the stop may have hit another server"
    others = [one for one in look.dead_members(picture) if one not in (server, *course.decision["off"])]
    if others:
        return f"{look.listing(others)} does not answer either"
    for word in ("streams_not_listed", "dead_server_holdings_unknown"):
        if found := look.finding(picture, word):
            return f"it is not proven that the others have everything ({found['detail'].rstrip('.')})"
    return catch_up.leaderless(picture)


def _alone(picture: Json) -> str:
    names = [one["name"] for one in picture["only_on_dead"] if not one["ephemeral"]]
    return f"only it has {look.listing(names)}" if names else ""
