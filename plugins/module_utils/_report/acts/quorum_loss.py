# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Brings a lost quorum back with the old names: the dead servers start again, one after the other."""

from __future__ import annotations

from ..facts import catch_up, routes
from ..facts import cluster as look
from ..inputs import InputError
from ..looks.asking import must
from ..report import Json
from .course import Course
from .publishers import hold_streams

# Seconds. Servers write a snapshot of the meta group once a minute.
_SNAPSHOT, _ELECTION, _STREAMS = 120, 18, 90


def act(course: Course) -> None:
    """Raises InputError. A second run goes on with the servers that are still off."""
    decision = course.decision
    dead, wipes = decision["dead"], decision["wipe"]
    for server in dead if wipes else ():
        course.stop(server, dead=True)
    if not decision["led"]:
        _wait_for_snapshot(course)
    if decision["rescue"]:
        _rescue(course)
    if wipes and (decision["led"] or course.done.get("rescued")):
        hold_streams(course)
    for server in dead:
        if wipes:
            course.wipe(server)
        course.start(server, dead=True)
        _admit(course, server, last=server == dead[-1])
    remedy = "Read the logs of the servers. Then run this again."
    course.wait(_no_leader, course.own["wait_leader"], remedy, streams=False)
    course.release_leftovers()
    # The restore must not wait for ever. The report names what is still missing.
    course.watch(catch_up.CatchUp(*dead), _STREAMS)


def _no_leader(picture: Json) -> str:
    return "" if picture["meta"]["has_quorum"] and picture["meta"]["leader"] else "the meta group has no leader"


def _wait_for_snapshot(course: Course) -> None:
    """An empty server takes a stream that is in the log of the meta group, but in no snapshot, for a new one. Two such
    servers then elect a leader without its messages."""
    survivors = ", ".join(course.decision["survivors"])
    why = f"{survivors} did not write the last changes of the meta group to a snapshot"
    remedy = (
        "No server was started: servers with empty disks could elect leaders without the messages of the streams. Look"
        ' for "snapshot" in the survivors\' logs, and at the free space of their disks. Then run this again.'
    )
    course.wait(lambda now: why if now["meta"]["unsnapshotted"] else "", _SNAPSHOT, remedy, streams=False)


def _rescue(course: Course) -> None:
    """Only with a leader can streams be held before their servers are back, empty and open to publishers."""
    rescued = course.ask("jetstream_meta_rescue", course.decision["rescue"])
    # A survivor that never had a route cannot lead. It does when the others are back.
    if rescued.get("error") != "no_routes":
        course.done["rescued"] = rescued
        must(rescued)


def _admit(course: Course, server: str, *, last: bool) -> None:
    """See that a server which has just started cannot outvote the survivors, before the next one starts."""
    remedy = "Read its log. Then run this again."
    picture = course.wait(lambda now: catch_up.silent(now, server), course.own["wait_leader"], remedy, streams=False)
    empty = set(look.members(picture)) - {*look.voters(picture), *look.dead_members(picture)}
    if not empty - {server}:
        if last:
            return
        # Its vote counts up to 2.11, or if it has its disk. Then there is a leader, and it learns the right size.
        picture, _why = course.watch(_no_leader_or_size, _ELECTION, streams=False)
    if must(picture) and routes.too_small(picture):
        for name in routes.too_small(picture):
            if name in course.decision["dead"] and course.supervisor.can("stop", name):
                course.stop(name)
        raise InputError(f"No further server was started. {routes.to_add(picture)}")
    # It must have the survivors' messages first, or it outvotes them together with the next one. After a rescue there
    # is a meta leader, but the streams elect theirs only when all copies are there.
    if not last and picture["meta"]["leader"] and look.line(picture) < (2, 15):
        course.watch(catch_up.leaderless, _STREAMS)


def _no_leader_or_size(picture: Json) -> str:
    return _no_leader(picture) or ("a server counts too few members" if routes.too_small(picture) else "")
