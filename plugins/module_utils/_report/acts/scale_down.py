# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Takes servers out of a cluster. They stop and leave one after the other, so that the quorum shrinks with them."""

from __future__ import annotations

import functools

from ..facts import cluster as look
from ..supervisors.statefulset import StatefulSet
from .course import Course
from .stopping import caught_up, take_off


def act(course: Course) -> None:
    """Raises InputError. A second run goes on with the servers that are left."""
    decision, supervisor = course.decision, course.supervisor
    course.release_leftovers()
    caught_up(course, *(one for one in decision["release"] if one in decision["stay"]))
    members = decision["members"]
    for server in decision["leaving"]:
        if server not in members:
            course.stop(server, dead=True)
    for index, server in enumerate(members):
        # Each time all that are left: the cluster puts new streams on the emptiest servers.
        take_off(course, server, functools.partial(_empty, course, members[index:]))
        course.step("remove", server, functools.partial(_remove, course, server))
    if isinstance(supervisor, StatefulSet) and decision["leaving"]:
        course.step("scale", course.own["kubernetes"]["statefulset"], lambda: supervisor.scale(decision["replicas"]))
        for server in decision["leaving"]:
            course.step("release", server, functools.partial(supervisor.start, server))


def _empty(course: Course, servers: list[str]) -> str:
    own = course.own
    moved = course.module("peer_evacuate", peers=servers, accounts=own["accounts"], wait_timeout=own["wait_timeout"])
    return f"{look.count(len(moved.get('streams') or ()), 'stream')} moved off {', '.join(servers)}"


def _remove(course: Course, server: str) -> str:
    own = course.own
    options = {"accounts": own["accounts"], "require_spare": True, "wait_timeout": own["wait_timeout"]}
    return f"members {', '.join(course.module('peer_remove', peer=server, **options)['members'])}"
