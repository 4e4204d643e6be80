# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Gives servers new disks, one after the other. A disk is deleted only when the stopped server holds nothing alone."""

from __future__ import annotations

from ..facts import cluster as look
from ..facts import replaced
from ..inputs import InputError
from ..looks.asking import must
from ..supervisors.statefulset import StatefulSet
from .course import Course
from .stopping import caught_up, take_off


def act(course: Course) -> None:
    """Raises InputError. A second run goes on with the server that was in work."""
    course.release_leftovers()
    caught_up(course, *(one for one in course.decision["release"] if one in course.decision["members"]))
    finished = dict(course.decision["replaced"])
    for server in course.decision["todo"]:
        _note(course, finished, server)
        finished[server] = _replace(course, server)
        _note(course, finished, "")


def _replace(course: Course, server: str) -> str:
    """Returns the id of the server on its new disk."""
    own = course.own
    ids: list[str] = []

    def empty() -> str:
        # A server that a killed run has started may still be catching up.
        caught_up(course, *course.decision["members"])
        options = {
            "peer": server,
            "only_copies": True,
            "accounts": own["accounts"],
            "wait_timeout": own["wait_timeout"],
        }
        return f"{look.count(len(course.module('peer_evacuate', **options).get('streams') or ()), 'stream')} moved"

    def prove() -> str:
        picture = caught_up(course, server)
        if old and _disk(course, server) == old:
            raise InputError(f"{server} runs on its old claim. See what else uses that claim, and run this again.")
        back = look.server_of(picture, server)
        ids.append(back["id"])
        return f"it has {look.count(back['streams'], 'stream')} and {look.count(back['consumers'], 'consumer')} again"

    take_off(course, server, empty)
    old = _disk(course, server)
    course.wipe(server)
    course.start(server)
    course.step("catch_up", server, prove)
    return ids[0]


def _disk(course: Course, server: str) -> str:
    return course.supervisor.disk(server) if isinstance(course.supervisor, StatefulSet) else ""


def _note(course: Course, finished: dict[str, str], stopped: str) -> None:
    files = {replaced.path(course.own): replaced.text(finished, stopped)}
    must(course.ask("runbook_write", {"files": files}))
