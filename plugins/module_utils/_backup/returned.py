# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds streams that have their lost messages again, because somebody restored them."""

from __future__ import annotations

import contextlib
import os
import typing as t

from .._archive.states import time_ns
from .._nats.errors import NatsError
from .._nats.model import Json
from .._nats.session import Session
from .._repository.manifest import load_manifest
from .._repository.sets.sets import BackupSet


async def returned_streams(
    session: Session, path: str, previous: BackupSet | None, existing: t.Container[str]
) -> set[str]:
    """Those of the streams that the set C(previous) notes as vanished.

    The last message of the lost backup has to be there, with its time. The state of a stream does not say that: new
    messages soon have the same sequences.
    """
    found = set()
    for name, gone in (previous.about.vanished if previous and previous.about else {}).items():
        if name not in existing:
            continue
        # If nobody knows, the set with the backup stays.
        with contextlib.suppress(NatsError):
            manifest = load_manifest(os.path.join(path, gone.set, name))
            if manifest and await _has_last(session, name, manifest.state):
                found.add(name)
    return found


async def _has_last(session: Session, name: str, lost: Json) -> bool:
    if not lost.get("messages"):
        return True
    message = await session.run(lambda js: js.message(name, int(lost["last_seq"]), payload=False))
    return message is not None and time_ns(message.time) == time_ns(lost.get("last_ts"))
