# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The part of a plan or closing message about what has expired or is about to, for modules and runbooks."""

from __future__ import annotations

import typing as t

from .._base.notes import Detail
from .._base.text import count, listing, moment

#: The result of one stream.
Stream = t.Mapping[str, t.Any]
_CODES = ("messages_expired", "expires_soon")
_REMEDY = " To keep expired messages, restore with config {max_age: 0}, or {allow_msg_ttl: false} for message TTLs."


def expiry_effect(stream: Stream) -> str:
    """The end of a stream's row in a plan or in results."""
    said = f"; {_expired([stream])} expired" if stream.get("expired") else ""
    return said + (f"; the last message expires by {moment(stream['expires_at'])}" if stream.get("expires_at") else "")


def expiry_summary(streams: t.Mapping[str, Stream], warnings: t.Iterable[Detail]) -> str:
    """The end of a closing message: the count, and the first warning of each kind with its deadline and remedy."""
    groups: dict[tuple[str, bool], list[Detail]] = {}
    for one in warnings:
        if one["code"] in _CODES or one["cause"] == "inactive_threshold":
            groups.setdefault((one["code"], bool(one["consumer"])), []).append(one)
    expired = {name: one for name, one in streams.items() if one.get("expired")}
    said = f" Expired: {_expired(list(expired.values()))} of {listing(expired, 4)}." if expired else ""
    said += _REMEDY if expired and all(of_consumers for _code, of_consumers in groups) else ""
    for group in groups.values():
        first, *others = sorted(group, key=lambda one: -(one["messages"] or 0))
        names = [" > ".join(filter(None, (one["account"], one["stream"], one["consumer"]))) for one in others]
        said += f" Warning: {first['msg']}" + (f" Also affected: {listing(names, 4)}." if names else "")
    return said


def _expired(streams: t.Sequence[Stream]) -> str:
    about = "about " if any(one.get("expired_estimated") for one in streams) else ""
    return about + count(sum(one["expired"] for one in streams), "message")
