# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Keeps publishers away from streams that will come back empty, until they are restored."""

from __future__ import annotations

import typing as t

from ..facts import cluster as look
from ..inputs import InputError
from ..looks.asking import each_account
from ..looks.servers import backups_of
from ..report import sentence_of
from .course import Course


def hold_streams(course: Course, streams: t.Mapping[str, t.Sequence[str]] | None = None) -> None:
    """C(streams): by account; by default all that have a backup and no live copy. Raises InputError."""
    own = course.own
    accounts = [one for one in own["accounts"] if streams is None or one["name"] in streams]
    held = each_account(
        course.ask,
        {**own, "accounts": accounts},
        "jetstream_account_hold",
        lambda name: {**backups_of(own)(name), "streams": streams[name] if streams else None},
        check=False,
    )
    course.done["held"] = held
    for one in held["results"]:
        if look.failed(one) and one.get("error") != "path_not_found":
            raise InputError(sentence_of(one))
