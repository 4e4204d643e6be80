# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What the changes of a stream's consumers would delete, or leave without a consumer. Changes nothing.

All changes of one stream count together: a message is safe if any consumer needs it afterwards.
"""

from __future__ import annotations

import contextlib
import dataclasses
import typing as t

from .._archive.subjects import covers, filters_of
from .._nats.api import JetStream
from .._nats.errors import PermissionDeniedError, TooLargeError
from .._nats.model import ConsumerInfo, Json, StreamInfo, is_queue
from .._restore.live.position import last_before
from .._text.amounts import count
from .._text.times import parse_ns
from .claims import Claim, Count, Counter, Release, may_have_given_up, span_of
from .model import ConsumerPlan, Loss, Rules, require_consent


def beyond(filters: t.Iterable[str], others: t.Collection[str]) -> list[str]:
    """The filters that match subjects which C(others) may not match."""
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
    """The claims of all consumers when the plans are carried out. C(live): all consumers now."""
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
    if policy == "by_start_time" and wanted["opt_start_time"] and stream.state.get("messages"):
        with contextlib.suppress(PermissionDeniedError, TooLargeError):
            start = await last_before(js, stream, parse_ns(wanted["opt_start_time"]), ">") + 1
    return (start, start) if start else (end, 1)


def can_lose(stream: StreamInfo, plans: t.Sequence[ConsumerPlan]) -> bool:
    """Whether it is worth counting."""
    risky = any(release_of(one) or _threshold(one, plans) or _given_up(one) for one in plans)
    return risky and is_queue(stream.config) and bool(stream.state.get("messages"))


async def with_losses(
    js: JetStream, stream: StreamInfo, plans: t.Sequence[ConsumerPlan], claims: t.Sequence[Claim]
) -> list[ConsumerPlan]:
    """The plans for the consumers of one stream, each with its losses. C(claims): from L(claims_after)."""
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


async def unclaimed(
    js: JetStream, stream: StreamInfo, releases: t.Sequence[Release], claims: t.Sequence[Claim], *, only: bool = False
) -> dict[str, Count]:
    """The messages that nobody needs after the releases, by consumer. C(only): not those that nobody needs now."""
    if not releases or not stream.state.get("messages"):
        return {}
    # Claims that do not last keep other subjects out of the count.
    rest = [*claims, Claim("", (">",), 1, 1, lasts=False)] if only else claims
    found = await Counter(js, stream).spans(lambda subject: span_of(subject, stream, releases, rest))
    return {releases[0].claim.name: Count(int(stream.state["messages"]), False)} if found is None else found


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
        text = f"{_many(found)} that it has given up would go, because it is created again"
    else:
        text = f"{_many(found)} would go, because no consumer would wait for them"
    return Loss(field, found.messages, found.exact, text if field == "state" else f"{field}: {text}")


def _threshold(plan: ConsumerPlan, plans: t.Sequence[ConsumerPlan]) -> bool:
    """Whether the server would delete the consumer sooner than it, or one that it follows, is deleted now."""
    after = plan.wanted["inactive_threshold"] if plan.wanted and plan.action != "none" else 0
    earlier = [plan.live] if plan.live else [one.live for one in plans if one.live and release_of(one)]
    return bool(after) and any(not 0 < int(one.config.get("inactive_threshold") or 0) <= after for one in earlier)


def _if_idle(found: Count | None) -> Loss | None:
    if found is None:
        return None
    text = f"up to {count(found.messages, 'message')} would lose their consumer, if no client uses it for that time"
    return Loss("inactive_threshold", found.messages, False, f"inactive_threshold: {text}")


def _given_up(plan: ConsumerPlan) -> Loss | None:
    """Messages under way that have used up a smaller C(max_deliver). The server never delivers them again."""
    if plan.action != "update" or plan.live is None or plan.wanted is None:
        return None
    before, after = int(plan.live.config.get("max_deliver") or -1), plan.wanted["max_deliver"]
    waiting = min(plan.live.num_ack_pending, plan.live.num_redelivered) if after > 1 else plan.live.num_ack_pending
    if after <= 0 or 0 < before <= after or not waiting:
        return None
    text = f"up to {count(waiting, 'message')} under way would never be delivered again"
    return Loss("max_deliver", waiting, False, f"max_deliver: {text}")
