# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Requests about streams whose leader is dead. Only the leader would answer, so most of them time out."""

from __future__ import annotations

import contextlib

from ..._nats.api import JetStream
from ..._nats.errors import ApiError, RequestTimeoutError

PATIENCE = 2.0
#: "stream is offline"
OFFLINE_CODE = 10118
#: GONE: the stream does not exist. OFFLINE: the cluster knows that all its servers are dead, and refuses to update it.
#: SILENT: nobody answers. ANSWERS: it has a leader.
GONE, OFFLINE, SILENT, ANSWERS = "gone", "offline", "silent", "answers"


async def delete_unanswered(js: JetStream, name: str) -> None:
    """Delete a stream whose leader is dead. The meta group deletes it, although no answer comes."""
    with contextlib.suppress(RequestTimeoutError):
        try:
            await js.call(f"STREAM.DELETE.{name}", timeout=PATIENCE, what=f"delete stream {name}")
        except ApiError as exc:
            if exc.error != "stream_not_found":
                raise


async def state_of(js: JetStream, name: str) -> str:
    """Whether a stream exists and answers: one of the words above."""
    try:
        await js.call(f"STREAM.INFO.{name}", timeout=PATIENCE, what=f"stream {name}")
    except ApiError as exc:
        if exc.error == "stream_not_found":
            return GONE
        if exc.err_code == OFFLINE_CODE:
            return OFFLINE
        raise
    except RequestTimeoutError:
        return SILENT
    return ANSWERS
