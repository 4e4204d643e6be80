# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""How far a stream is, or was: from live servers, or from an earlier result; pure."""

from __future__ import annotations

import typing as t

from ..._archive.states import State, time_ns
from .groups import Stream
from .views import StreamView


def of_live(stream: Stream | StreamView) -> State:
    """From a stream of a picture, or from an answer of a server or of the JetStream API."""
    return State(
        stream.account,
        stream.name,
        stream.messages,
        stream.first_seq,
        stream.last_seq,
        time_ns(stream.first_ts),
        time_ns(stream.last_ts),
        {one.name: one.ack_floor for one in stream.consumers if one.durable},
        time_ns(stream.created),
    )


def of_entry(stream: t.Mapping[str, t.Any]) -> State:
    """How far a stream was, from its entry in a result of jetstream_cluster_info."""
    return State(
        stream["account"],
        stream["stream"],
        messages=int(stream.get("messages") or 0),
        first_seq=int(stream.get("first_seq") or 0),
        last_seq=int(stream["last_seq"]),
        first_ts=time_ns(stream.get("first_ts")),
        last_ts=time_ns(stream.get("last_ts")),
        consumers={
            one["consumer"]: int(one.get("ack_floor") or 0) for one in stream["consumers"] if one.get("durable", True)
        },
    )
