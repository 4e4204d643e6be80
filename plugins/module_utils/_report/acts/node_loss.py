# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Gives the pod of a dead server a new disk."""

from __future__ import annotations

from ..facts import catch_up
from .course import Course
from .publishers import hold_streams


def act(course: Course) -> None:
    """Raises InputError. A second run goes on: the pod is held back until its claim is deleted."""
    decision, seconds = course.decision, course.own["wait_timeout"]
    server = decision["server"]
    course.release_leftovers()
    if decision["wipe"]:
        course.stop(server, dead=True)
        hold_streams(course, decision["streams"])
        course.wipe(server)
        course.start(server, dead=True)
    remedy = "See why its pod does not start. Then run this again: it restores what is missing."
    course.wait(lambda now: catch_up.silent(now, server), seconds, remedy, streams=False)

    def prove() -> str:
        course.wait(catch_up.CatchUp(server), seconds, "Read its log. Then run this again.")
        return ""

    course.step("catch_up", server, prove)
