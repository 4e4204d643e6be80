# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Says before a change what the server will answer to a consumer's configuration. Changes nothing.

The server itself checks most of it: it gets an update of a consumer that does not exist. It refuses that, but it looks
at the configuration first. What it looks at later is checked here.
"""

from __future__ import annotations

import typing as t
import uuid

from .._archive.subjects import filters_of, overlaps
from .._nats.api import JetStream
from .._nats.errors import ApiError, PermissionDeniedError
from .._nats.known_fields import UnsupportedField, unsupported_consumer_fields, unsupported_consumer_values
from .._nats.model import ConsumerInfo, Json, StreamInfo
from .._restore.before.rights import may_publish
from .._restore.origins.sources import entries
from .._state.consumer_fields import CONSUMER_FIELDS
from .._state.declared import consumer_request, request
from .._state.normal import normal_stream
from .._text.amounts import count, listing
from .consumer_record import stand_in_name
from .model import ApplyError

_KNOWN = frozenset(field.name for field in CONSUMER_FIELDS) | {"name"}
_MISSING = 10149
#: Fields of a stream that decide which consumers it takes.
_DECIDING = ("consumer_limits", "num_replicas", "retention", "subjects")


def refused(
    stream: str, name: str, why: str, *, error: str = "consumer_refused", code: int | None = None
) -> ApplyError:
    """The error about a configuration that no server would take."""
    return ApplyError(f"consumer {stream} > {name}: {why}", error=error, err_code=code)


def room(stream: StreamInfo, account: Json) -> int | None:
    """How many more consumers the stream takes, C(None) without a limit. C(account): the answer of C(INFO)."""
    replicas = max(int(stream.config.get("num_replicas") or 1), 1)
    tier = (account.get("tiers") or {}).get(f"R{replicas}") or account
    found = (stream.config.get("max_consumers"), (tier.get("limits") or {}).get("max_consumers"))
    most = [int(one) for one in found if one is not None and int(one) > 0]
    return min(most) - int(stream.state.get("consumer_count") or 0) if most else None


def require_room(stream: StreamInfo, name: str, account: Json, *, why: str = "") -> None:
    """Raise ApplyError if the stream has as many consumers as it may have."""
    left = room(stream, account)
    if left is not None and left < 1:
        taken = count(int(stream.state.get("consumer_count") or 0), "consumer")
        text = f"the stream has {taken}, and takes no more.{why} Raise max_consumers of the stream or the account."
        raise refused(stream.name, name, text, error="maximum_consumers_limit", code=10026)


def require_rights(js: JetStream, stream: StreamInfo, name: str, *, stand_in: bool) -> None:
    """Refuse to create a consumer again if the user lacks a permission for one of the steps.

    Raises PermissionDeniedError. If the server did not report the user's permissions, nothing is refused.
    """
    names = [name, stand_in_name(name)] if stand_in else [name]
    steps = [f"CONSUMER.{verb}.{stream.name}.{one}" for one in names for verb in ("DELETE", "DURABLE.CREATE")]
    for subject in (f"{js.prefix}.{step}" for step in (f"STREAM.UPDATE.{stream.name}", *steps)):
        if not may_publish(js.permissions, subject):
            raise PermissionDeniedError(
                f"consumer {stream.name} > {name} has to be created again, and this user has no permission to publish"
                f" to {subject}. Nothing was changed. Grant it (see docs/permissions.md), then run again."
            )


async def check_consumer(
    js: JetStream, stream: StreamInfo, wanted: Json, *, partitions: bool, left: t.Container[str] = ()
) -> None:
    """Raise ApplyError if the server would refuse the C(wanted) configuration.

    C(partitions): compare the filters with those of the other consumers, if the stream is a work queue. C(left):
    fields that the server fills in.
    """
    name, config = str(wanted["name"]), request(wanted)
    unknown = [*unsupported_consumer_fields(config, js.line), *unsupported_consumer_values(config, _KNOWN, js.line)]
    if unknown:
        fields = listing(str(UnsupportedField(one.path, one.since)) for one in unknown)
        text = f"nats-server {js.line} does not know {fields}. Leave it out, or use a newer server."
        raise refused(stream.name, name, text, error="unsupported_by_server")
    if stream.config.get("retention") == "workqueue":
        await _check_queue(js, stream, wanted, partitions=partitions)
    if stream.created:
        await _ask(js, stream, wanted, left)


async def _check_queue(js: JetStream, stream: StreamInfo, wanted: Json, *, partitions: bool) -> None:
    name = wanted["name"]
    if wanted["ack_policy"] not in ("explicit", "flow_control"):
        text = f"the stream is a work queue, which needs ack_policy explicit, not {wanted['ack_policy']}."
        raise refused(stream.name, name, text, code=10098)
    if wanted["deliver_policy"] != "all":
        text = f"the stream is a work queue, which needs deliver_policy all, not {wanted['deliver_policy']}."
        raise refused(stream.name, name, text, code=10101)
    mine = wanted["filter_subjects"] or [">"]
    if stream.created and not js.line.copies_share_queues:
        await _require_no_copy(js, stream, name, mine)
    if not partitions:
        return
    for other in await _others(js, stream.name):
        theirs = () if other.config.get("sourcing") else filters_of(other.config)
        both = [f"{left} and {right}" for left in mine for right in theirs if overlaps(left, right)]
        if other.name != name and both:
            text = f"the stream is a work queue, and consumer {other.name} takes the same messages ({both[0]})."
            code = 10099 if mine == [">"] else 10100
            raise refused(stream.name, name, f"{text} Choose filter_subjects that do not overlap.", code=code)


async def _require_no_copy(js: JetStream, stream: StreamInfo, name: str, filters: t.Sequence[str]) -> None:
    """On these servers the consumer of a copy counts like any other. A consumer that is deleted does not come back."""
    try:
        streams = (await js.streams()).items
    except PermissionDeniedError:
        return
    for other in streams:
        for entry in entries(other.config) if other.created else ():
            theirs = [one.get("src") or ">" for one in entry.get("subject_transforms") or ()] or filters_of(entry)
            both = any(overlaps(left, right) for left in filters for right in theirs)
            if both and entry.get("name") == stream.name and not entry.get("external"):
                text = f"{other.name} copies from this work queue, so nats-server {js.line} refuses the consumer."
                raise refused(stream.name, name, f"{text} Use 2.14 or newer, or end that copy first.", code=10099)


async def _others(js: JetStream, stream: str) -> tuple[ConsumerInfo, ...]:
    """The consumers of a stream. A new one has none, unless the plan for a whole account foresees some."""
    try:
        return (await js.consumers(stream)).items
    except ApiError as exc:
        if exc.error == "stream_not_found":
            return ()
        raise


async def _ask(js: JetStream, stream: StreamInfo, wanted: Json, left: t.Container[str]) -> None:
    """Let the server look at the configuration, under a name that no consumer has."""
    name, free = wanted["name"], f"natsops_{uuid.uuid4().hex}"
    config = consumer_request({**wanted, "name": free, "pause_until": None}, left)
    if "max_batch" in left:
        config["max_batch"] = 1  # a pedantic server with a limit does not fill it in
    body: Json = {"stream_name": stream.name, "config": config, "action": "update"}
    if js.line.strict_json:
        body["pedantic"] = True  # it says then what it would change silently
    what = f"check of consumer {stream.name} > {name}"
    try:
        await js.call(f"CONSUMER.DURABLE.CREATE.{stream.name}.{free}", body, what=what)
    except ApiError as exc:
        if exc.err_code == _MISSING or await _will_change(js, stream):
            return
        word = exc.error if exc.error != "api_error" else "consumer_refused"
        text = f"the server would refuse it: {exc.description} ({exc.err_code})."
        raise refused(stream.name, name, text, error=word, code=exc.err_code) from exc
    await js.delete_consumer(stream.name, free)


async def _will_change(js: JetStream, stream: StreamInfo) -> bool:
    """Whether the stream will be another one than the server looked at."""
    live = await js.find_stream(stream.name)
    if live is None:
        return True
    now, then = (normal_stream(one.config, js.line) for one in (live, stream))
    return any(now[field] != then[field] for field in _DECIDING)


def consumer_warnings(stream: StreamInfo, wanted: Json, live: ConsumerInfo | None) -> tuple[str, ...]:
    """Why a consumer would deliver nothing, although the server accepts it."""
    found = _unmatched(stream, wanted)
    subject = wanted["deliver_subject"]
    if live and subject and live.config.get("deliver_subject") == subject and not live.push_bound:
        text = f"consumer {stream.name} > {wanted['name']}: nobody listens on its deliver_subject {subject} now."
        found += (f"{text} It delivers nothing until a client does.",)
    return found


def _unmatched(stream: StreamInfo, wanted: Json) -> tuple[str, ...]:
    """A warning about filters that match no subject of the stream."""
    config = stream.config
    if config.get("mirror") or config.get("sources") or config.get("subject_transform"):
        return ()  # other subjects can be in it
    subjects = config.get("subjects") or [stream.name]
    dead = [one for one in wanted["filter_subjects"] if not any(overlaps(one, subject) for subject in subjects)]
    if not dead:
        return ()
    text = f"consumer {stream.name} > {wanted['name']}: the stream takes no subject that matches {listing(dead)}."
    return (f"{text} Its subjects: {listing(subjects)}.",)
