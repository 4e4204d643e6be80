# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Refuses a leader without any message that a live server does not follow. That server may have all messages.

An account sees no copy but the leader's. But with an empty leader there is nothing to catch up with, so a live follower
that stays behind has a log of its own.
"""

from __future__ import annotations

import asyncio
import json
import typing as t
import weakref

from .._nats.api import JetStream
from .._nats.errors import ConnectionLostError, NatsError
from .._nats.model import StreamInfo
from .._repository.errors import BackupError

# How often to ask the leader again, and the seconds before each time. A follower that starts needs a few.
_LOOKS, _PAUSE = 10, 1.0
# Nanoseconds. A leader hears a live follower every second, or never if the follower has a longer log.
_HEARD = 3_000_000_000
# Every live server answers this to any account.
_PING, _ANSWER = "$SYS.REQ.ACCOUNT.PING.CONNZ", 2.0
#: The servers that did not answer. A dead one would cost that time for each empty stream.
_SILENT: weakref.WeakKeyDictionary[JetStream, set[str]] = weakref.WeakKeyDictionary()


def not_following(info: StreamInfo) -> set[str]:
    """The followers of an empty leader that are not current, without those that it knows to be gone."""
    followers = () if info.last_seq else (info.cluster or {}).get("replicas") or ()
    there = (one for one in followers if not one.get("offline") and int(one.get("active") or 0) < _HEARD)
    return {str(one.get("name")) for one in there if not one.get("current")}


async def _answers(js: JetStream, server: str) -> bool:
    """Whether a server is alive. The leader calls a dead one offline only after minutes."""

    def from_it(message: t.Any) -> bool:
        return json.dumps(server).encode() in message.data

    silent = _SILENT.setdefault(js, set())
    if server not in silent:
        request = json.dumps({"limit": 1, "server_name": server}).encode()
        try:
            await js.connection.request(_PING, request, timeout=_ANSWER, accept=from_it)
        except ConnectionLostError:
            raise
        except NatsError:
            silent.add(server)
    return server not in silent


async def check_empty_leader(js: JetStream, info: StreamInfo) -> None:
    """Raise BackupError if a live server does not follow the empty leader for ten seconds."""
    late = not_following(info) if (info.cluster or {}).get("leader") else set()
    for look in range(_LOOKS):
        late -= _SILENT.get(js, set())
        if not late:
            return
        await asyncio.sleep(_PAUSE)
        late &= not_following(await js.stream_info(info.name))
        if look in (0, _LOOKS - 1):
            late = {server for server in sorted(late) if await _answers(js, server)}
    if late:
        raise BackupError(
            f"stream {info.name} is empty on its leader, but {', '.join(sorted(late))} does not follow that leader, and"
            " may have its messages. It was not backed up, and its last backup is kept. Run the runbook assess with a"
            " login of the system account.",
            error="stray_copy",
        )
