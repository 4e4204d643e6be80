# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Says before a change of consumers what the server will answer, and which messages would go. Changes nothing."""

from __future__ import annotations

import contextlib
import dataclasses
import typing as t
import uuid

from ..._base.notes import Note
from ..._base.text import count, listing
from ..._base.times import parse_ns
from ..._nats.account_limits import spare_consumers
from ..._nats.api import JetStream
from ..._nats.errors import ApiError, PermissionDeniedError, TooLargeError, or_none
from ..._nats.fields import CONSUMER_FIELDS
from ..._nats.known_fields import UnsupportedField, unsupported_consumer_fields, unsupported_consumer_values
from ..._nats.model import ConsumerInfo, Json, StreamInfo, is_queue
from ..._nats.normal import normal_stream
from ..._nats.search import last_before
from ..._nats.subjects import covers, filters_of, may_publish, overlaps
from ..._restore.live.claims import Claim, Count, Counter, Release, may_have_given_up, unclaimed
from ..._restore.live.consumer_record import stand_in_name
from ..._restore.origins.sources import entries
from ..declaration import consumer_request, request
from .model import ApplyError, ConsumerPlan, Loss, Rules, require_consent

_KNOWN = frozenset(field.name for field in CONSUMER_FIELDS) | {"name"}
_MISSING = 10149
#: Fields of a stream that decide which consumers it takes.
_DECIDING = ("consumer_limits", "num_replicas", "retention", "subjects")


# ------------------------------------------------------------
# Says before a change what the server will answer to a consumer's configuration. Changes nothing.
#
# The server itself checks most of it: it gets an update of a consumer that does not exist. It refuses that, but it
# looks
# at the configuration first. What it looks at later is checked here.


def refused(
    stream: str, name: str, why: str, *, error: str = "consumer_refused", code: int | None = None
) -> ApplyError:
    """The error about a configuration that no server would take."""
    return ApplyError(f"consumer {stream} > {name}: {why}", error=error, err_code=code)


def require_room(stream: StreamInfo, name: str, account: Json, *, why: str = "") -> None:
    """Raise ApplyError if the stream has as many consumers as it may have."""
    left = spare_consumers(stream, account)
    if left is not None and left < 1:
        taken = count(stream.state.consumer_count, "consumer")
        text = (
            f"the stream has {taken} and has reached its limit.{why} Raise max_consumers on the stream or the account."
        )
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
                f"consumer {stream.name} > {name} must be recreated, but this user has no permission to publish to "
                f"{subject}. Nothing was changed. Grant the permission (see docs/permissions.md), then run this again."
            )


async def check_consumer(
    js: JetStream, stream: StreamInfo, wanted: Json, *, partitions: bool, left: t.Container[str] = ()
) -> None:
    """Raise ApplyError if the server would refuse the `wanted` configuration.

    `partitions`: compare the filters with those of the other consumers, if the stream is a work queue. `left`:
    fields that the server fills in.
    """
    name, config = str(wanted["name"]), request(wanted)
    unknown = [*unsupported_consumer_fields(config, js.line), *unsupported_consumer_values(config, _KNOWN, js.line)]
    if unknown:
        fields = listing(str(UnsupportedField(one.path, one.since)) for one in unknown)
        text = f"nats-server {js.line} does not support {fields}. Omit unsupported settings, or upgrade the server."
        raise refused(stream.name, name, text, error="unsupported_by_server")
    if stream.config.get("retention") == "workqueue":
        await _check_queue(js, stream, wanted, partitions=partitions)
    if stream.created:
        await _ask(js, stream, wanted, left)


async def _check_queue(js: JetStream, stream: StreamInfo, wanted: Json, *, partitions: bool) -> None:
    name = wanted["name"]
    if wanted["ack_policy"] not in ("explicit", "flow_control"):
        text = f"a work queue requires ack_policy explicit, not {wanted['ack_policy']}."
        raise refused(stream.name, name, text, code=10098)
    if wanted["deliver_policy"] != "all":
        text = f"a work queue requires deliver_policy all, not {wanted['deliver_policy']}."
        raise refused(stream.name, name, text, code=10101)
    mine = wanted["filter_subjects"] or [">"]
    if stream.created and not js.line.copies_share_queues:
        await _require_no_copy(js, stream, name, mine)
    if not partitions:
        return
    # A new stream has no consumers, unless the plan for a whole account foresees some.
    others = await or_none(js.consumers(stream.name), "stream_not_found")
    for other in others.items if others else ():
        theirs = () if other.config.get("sourcing") else filters_of(other.config)
        both = [f"{left} and {right}" for left in mine for right in theirs if overlaps(left, right)]
        if other.name != name and both:
            text = f"its filter overlaps with consumer {other.name} ({both[0]}), which a work queue does not allow."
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
            both = any(overlaps(left, right) for left in filters for right in filters_of(entry))
            if both and entry.get("name") == stream.name and not entry.get("external"):
                text = (
                    f"{other.name} mirrors or sources this work queue, so nats-server {js.line} rejects the consumer."
                )
                raise refused(
                    stream.name,
                    name,
                    f"{text} Upgrade to 2.14 or newer, or remove that mirror or source first.",
                    code=10099,
                )


async def _ask(js: JetStream, stream: StreamInfo, wanted: Json, left: t.Container[str]) -> None:
    """Let the server look at the configuration, under a name that no consumer has."""
    name, free = wanted["name"], f"natsops_{uuid.uuid4().hex}"
    config = consumer_request({**wanted, "name": free, "pause_until": None}, left)
    if "max_batch" in left:
        config["max_batch"] = 1  # a pedantic server with a limit does not fill it in
    body: Json = {"stream_name": stream.name, "config": config, "action": "update"}
    if js.line.strict_json:
        body["pedantic"] = True  # it says then what it would change silently
    what = f"validate consumer {stream.name} > {name}"
    try:
        await js.call(f"CONSUMER.DURABLE.CREATE.{stream.name}.{free}", body, what=what)
    except ApiError as exc:
        if exc.err_code == _MISSING or await _will_change(js, stream):
            return
        word = exc.error if exc.error != "api_error" else "consumer_refused"
        text = f"the server would reject the configuration: {exc.description} ({exc.err_code})."
        raise refused(stream.name, name, text, error=word, code=exc.err_code) from exc
    await js.delete_consumer(stream.name, free)


async def _will_change(js: JetStream, stream: StreamInfo) -> bool:
    """Whether the stream will be another one than the server looked at."""
    live = await js.find_stream(stream.name)
    if live is None:
        return True
    now, then = (normal_stream(one.config, js.line) for one in (live, stream))
    return any(now[field] != then[field] for field in _DECIDING)


def consumer_warnings(stream: StreamInfo, wanted: Json, live: ConsumerInfo | None) -> tuple[Note, ...]:
    """Why a consumer would deliver nothing, although the server accepts it."""
    found = _unmatched(stream, wanted)
    subject = wanted["deliver_subject"]
    if live and subject and live.config.get("deliver_subject") == subject and not live.push_bound:
        text = f"consumer {stream.name} > {wanted['name']}: its deliver_subject {subject} has no subscriber."
        text += " It delivers nothing until a client subscribes."
        found += (Note("consumer_idle", text, cause="no_listener", stream=stream.name, consumer=wanted["name"]),)
    return found


def _unmatched(stream: StreamInfo, wanted: Json) -> tuple[Note, ...]:
    """A warning about filters that match no subject of the stream."""
    config = stream.config
    if config.get("mirror") or config.get("sources") or config.get("subject_transform"):
        return ()  # other subjects can be in it
    subjects = config.get("subjects") or [stream.name]
    dead = [one for one in wanted["filter_subjects"] if not any(overlaps(one, subject) for subject in subjects)]
    if not dead:
        return ()
    text = f"consumer {stream.name} > {wanted['name']}: no stream subject matches {listing(dead)}."
    text += f" Stream subjects: {listing(subjects)}."
    return (Note("consumer_idle", text, cause="filter_unmatched", stream=stream.name, consumer=wanted["name"]),)


# ------------------------------------------------------------
# What the changes of a stream's consumers would delete, or leave without a consumer. Changes nothing.
#
# All changes of one stream count together: a message is safe if any consumer needs it afterwards.


def beyond(filters: t.Iterable[str], others: t.Collection[str]) -> list[str]:
    """The filters that match subjects which `others` may not match."""
    return [one for one in filters if not any(covers(other, one) for other in others)]


def release_of(plan: ConsumerPlan) -> Release | None:
    """What the live consumer needs now, and will not need afterwards."""
    if plan.live is None or plan.action == "none":
        return None
    claim = Claim.of(plan.live)
    # A new consumer knows nothing of the messages that the old one gave up.
    keeps = plan.wanted is not None and not (plan.action == "recreate" and may_have_given_up(plan.live))
    kept = filters_of(plan.wanted or {}) if keeps else ()
    return Release(claim, kept) if beyond(claim.filters, kept) else None


async def claims_after(
    js: JetStream, stream: StreamInfo, plans: t.Sequence[ConsumerPlan], live: t.Iterable[ConsumerInfo]
) -> list[Claim]:
    """The claims of all consumers when the plans are carried out. `live`: all consumers now."""
    counter, planned = Counter(js, stream), {one.name: one for one in plans if one.action != "none"}
    queue, found = stream.config.get("retention") == "workqueue", []
    for one in live:
        plan = planned.get(one.name)
        if plan is None or plan.action == "update":
            claim = Claim.of(one) if queue else await counter.checked(one)
            filters = filters_of(plan.wanted or {}) if plan else claim.filters
            found.append(dataclasses.replace(claim, filters=filters, had=claim.had and claim.filters))
    for plan in planned.values():
        if plan.wanted is not None and plan.action != "update":
            start, maybe = (plan.start,) * 2 if plan.action == "recreate" else await _start(js, stream, plan.wanted)
            lasts = plan.wanted["ack_policy"] != "flow_control"
            found.append(Claim(plan.name, filters_of(plan.wanted), start, maybe, lasts=lasts))
    return found


async def _start(js: JetStream, stream: StreamInfo, wanted: Json) -> tuple[int, int]:
    """From where a new consumer certainly gets all messages, and from where perhaps some."""
    policy, end = wanted["deliver_policy"], stream.last_seq + 1
    start = {"all": 1, "new": end, "by_start_sequence": wanted["opt_start_seq"]}.get(policy)
    if policy == "by_start_time" and wanted["opt_start_time"] and stream.state.messages:
        with contextlib.suppress(PermissionDeniedError, TooLargeError):
            start = await last_before(js, stream, parse_ns(wanted["opt_start_time"]), ">") + 1
    return (start, start) if start else (end, 1)


def can_lose(stream: StreamInfo, plans: t.Sequence[ConsumerPlan]) -> bool:
    """Whether it is worth counting."""
    risky = any(release_of(one) or _threshold(one, plans) or _given_up(one) for one in plans)
    return risky and is_queue(stream.config) and bool(stream.state.messages)


async def with_losses(
    js: JetStream, stream: StreamInfo, plans: t.Sequence[ConsumerPlan], claims: t.Sequence[Claim]
) -> list[ConsumerPlan]:
    """The plans for the consumers of one stream, each with its losses. `claims`: from `claims_after`."""
    releases = [one for one in map(release_of, plans) if one]
    lost = await unclaimed(js, stream, releases, claims)
    idle: dict[str, Count] = {}
    if fleeting := {one.name for one in plans if _threshold(one, plans)}:
        ending = [Release(one) for one in claims if one.name in fleeting]
        idle = await unclaimed(js, stream, ending, [one for one in claims if one.name not in fleeting], only=True)
    found = []
    for plan in plans:
        losses = [_released(plan, lost.get(plan.name)), _if_idle(idle.get(plan.name)), _given_up(plan)]
        found.append(dataclasses.replace(plan, losses=tuple(one for one in losses if one)))
    return found


async def require_still_safe(js: JetStream, plan: ConsumerPlan, claims: t.Sequence[Claim], rules: Rules) -> None:
    """Count again right before a step of a long plan. Raises ApplyError for messages that came meanwhile."""
    release = release_of(plan)
    if release and not rules.allow_data_loss and plan.stream.config.get("retention") == "interest":
        stream = await js.stream_info(plan.stream.name)
        loss = _released(plan, (await unclaimed(js, stream, [release], claims, only=True)).get(plan.name))
        require_consent(f"consumer {stream.name} > {plan.name}", [loss] if loss else [], rules)


def _many(found: Count) -> str:
    return f"{'' if found.exact else 'up to '}{count(found.messages, 'message')}"


def _released(plan: ConsumerPlan, found: Count | None) -> Loss | None:
    if found is None:
        return None
    changed = [one.name for one in plan.changes]
    field = "filter_subjects" if "filter_subjects" in changed else "state" if plan.wanted is None else "max_deliver"
    if plan.stream.config.get("retention") == "workqueue":
        text = f"{_many(found)} would be left in the work queue without a consumer"
    elif field == "max_deliver":
        text = f"recreating the consumer would delete {_many(found)} that reached max_deliver"
    else:
        text = f"{_many(found)} would be deleted, because no consumer interest would remain"
    return Loss(field, found.messages, found.exact, text if field == "state" else f"{field}: {text}")


def _threshold(plan: ConsumerPlan, plans: t.Sequence[ConsumerPlan]) -> bool:
    """Whether the server would delete the consumer sooner than it, or one that it follows, is deleted now."""
    after = plan.wanted["inactive_threshold"] if plan.wanted and plan.action != "none" else 0
    earlier = [plan.live] if plan.live else [one.live for one in plans if one.live and release_of(one)]
    return bool(after) and any(not 0 < int(one.config.get("inactive_threshold") or 0) <= after for one in earlier)


def _if_idle(found: Count | None) -> Loss | None:
    if found is None:
        return None
    text = f"up to {count(found.messages, 'message')} would be left without a consumer if it expires"
    return Loss("inactive_threshold", found.messages, False, f"inactive_threshold: {text}")


def _given_up(plan: ConsumerPlan) -> Loss | None:
    """Messages under way that have used up a smaller `max_deliver`. The server never delivers them again."""
    if plan.action != "update" or plan.live is None or plan.wanted is None:
        return None
    before, after = int(plan.live.config.get("max_deliver") or -1), plan.wanted["max_deliver"]
    waiting = min(plan.live.num_ack_pending, plan.live.num_redelivered) if after > 1 else plan.live.num_ack_pending
    if after <= 0 or 0 < before <= after or not waiting:
        return None
    text = f"up to {count(waiting, 'message')} awaiting acknowledgement would never be redelivered"
    return Loss("max_deliver", waiting, False, f"max_deliver: {text}")
