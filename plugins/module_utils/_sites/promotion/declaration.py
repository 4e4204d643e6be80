# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Gives a promoted stream the configuration that its application declares, and names what still differs."""

from __future__ import annotations

import time

from ..._base.notes import Note
from ..._nats.api import JetStream
from ..._nats.fence import unfenced_config
from ..._nats.listing import subject_pages
from ..._nats.metadata import own_labels
from ..._nats.model import Json, StreamInfo, StreamState, is_queue
from ..._nats.normal import stream_changes
from ..._snapshot.states import time_ns
from ..notes import about
from ..records import StreamRecord
from ..settings import OF_THE_SITE, PER_SUBJECT, SIZES

_STARTS = (
    "Its sources have explicit start positions. Update the stream only after each source has delivered a new "
    "message, or a restart will duplicate old messages."
)


def harmless_settings(js: JetStream, mirror: Json, state: StreamState, origin: Json) -> Json:
    """Settings of the origin that have no effect here. The server still compares them with a declaration."""
    found = {}
    if origin.get("placement") and not js.clustered and not mirror.get("placement"):
        found["placement"] = origin["placement"]
    # A server that opens the store purges it up to first_seq.
    first = int(origin.get("first_seq") or 0)
    if first and first + bool(js.line.purges_at_first_seq and state.messages) <= max(state.first_seq, 1):
        found["first_seq"] = first
    return found


async def fitting_limits(js: JetStream, info: StreamInfo, origin: Json) -> Json:
    """The limits of the origin that the mirror lacks, and that delete none of its messages. Queues have their own."""
    names = ("max_age",) if is_queue(origin) else ("max_age", PER_SUBJECT, *SIZES)
    limits = {name: origin[name] for name in names if 0 < int(origin.get(name) or 0) != info.config.get(name)}
    used = {name: int(info.state.get(key) or 0) for name, key in SIZES.items()}
    if info.state.messages:
        used["max_age"] = (time_ns(info.answered_at) or time.time_ns()) - time_ns(info.state.first_ts)
    if PER_SUBJECT in limits:
        used[PER_SUBJECT] = await most_of_a_subject(js, info.name)
    return {name: limit for name, limit in limits.items() if used.get(name, 0) <= limit}


async def most_of_a_subject(js: JetStream, name: str) -> int:
    """The largest number of messages that one subject of a stream has."""
    pages = subject_pages(js, name, ">", f"subjects of {name}")
    return max([max(page.values(), default=0) async for page in pages], default=0)


def declared_stream(record: StreamRecord) -> Json:
    """The configuration that the application declares."""
    config = unfenced_config(record.origin.config)
    return {**config, "metadata": own_labels(config), **record.declared}


def site_notes(js: JetStream, mirror: StreamInfo, record: StreamRecord) -> list[Note]:
    """The part of `declaration_notes` that is known before the promotion."""
    declared = declared_stream(record)
    own = {**mirror.config, **harmless_settings(js, mirror.config, mirror.state, declared)}
    return declaration_notes({**declared, **{name: own.get(name) for name in OF_THE_SITE}}, declared)


def declaration_notes(config: Json, declared: Json, *, has_starts: bool = False) -> list[Note]:
    """The warning about a stream that differs from its declaration. `has_starts`: in its sources."""
    fields = [one.name for one in stream_changes(config, declared)]
    fields += ["name"] if config["name"] != declared["name"] else []
    if not fields:
        return []
    text = (
        f"it differs from its origin in {', '.join(sorted(fields))}. Applications that declare it with the "
        "original configuration will get an error."
    )
    remedies = [
        f"Its {name} is {config[name]} instead of {declared[name]}, so that no messages are discarded. Reset the "
        "limit with nats stream edit once the consumers have caught up."
        for name in (*SIZES, PER_SUBJECT)
        if int(config.get(name) or 0) > int(declared.get(name) or 0) > 0
    ]
    remedies += [_STARTS] if has_starts else []
    return [about(config["name"], "configuration_changed", "declaration_fails", " ".join([text, *remedies]))]
