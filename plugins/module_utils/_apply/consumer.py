# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Makes one consumer as declared: a plan that changes nothing, then the requests."""

from __future__ import annotations

from .._files.waiting import Deadline
from .._nats.api import JetStream
from .._nats.model import ConsumerInfo, Json
from .._state.compare import changes
from .._state.consumer_fields import CONSUMER_FIELDS
from .._state.declared import consumer_request
from .._state.normal import normal_consumer
from .._state.notes import SETTLING, has_note, live_start, with_note, with_notes, without_note
from .consumer_again import create_again
from .consumer_plan import plan_consumer
from .consumer_record import find_consumer, forget, remove_consumer
from .model import ApplyError, ConsumerPlan, Rules
from .replicas import wait_for_consumer

__all__ = [
    "ConsumerPlan",
    "apply_consumer",
    "carry_out_consumer",
    "find_consumer",
    "plan_consumer",
]


# In a cluster, a consumer shows a changed pause some milliseconds after the answer.
_PATIENCE = 5.0


async def apply_consumer(js: JetStream, plan: ConsumerPlan, rules: Rules) -> ConsumerInfo | None:
    """Carry out a plan. Returns the consumer as it is now, C(None) if it is absent."""
    return (await carry_out_consumer(js, plan, rules))[0]


async def carry_out_consumer(js: JetStream, plan: ConsumerPlan, rules: Rules) -> tuple[ConsumerInfo | None, int]:
    """The same, with the sequence at which a consumer that was created again begins."""
    stream, name, start = plan.stream.name, plan.name, plan.start
    if plan.wanted is None:
        if plan.live:
            await remove_consumer(js, stream, name)
        if plan.record:
            await forget(js, stream, name)
        return None, start
    if plan.action == "none":
        return plan.live, start
    if plan.action == "recreate":
        made, start = await create_again(js, plan, plan.wanted)
    else:
        made = await _send(js, plan, plan.wanted)
        if plan.record:
            await forget(js, stream, name)
    deadline, looked = Deadline(_PATIENCE), False
    while True:
        now = normal_consumer(made.config, plan.stream.config.get("consumer_limits"))
        # Through the normal form again, because the pause can have ended since the plan.
        kept = [one for one in changes(normal_consumer(plan.wanted), now, CONSUMER_FIELDS) if one.name not in plan.left]
        late = [one.name for one in kept] == ["pause_until"] and deadline.left > 0
        if not kept or (looked and not late):
            break
        if looked:
            await deadline.pause(0.05)
        # After a restart or a restore, a server answers the first update with the old configuration.
        made, looked = await find_consumer(js, stream, name) or made, True
    if kept:
        one = kept[0]
        text = f"consumer {stream} > {name}: the server made {one.name} {one.shown[1]!r}, not {one.shown[0]!r}."
        raise ApplyError(f"{text} Declare that, or change the other fields.", changed=True)
    if has_note(made.config, SETTLING):
        await wait_for_consumer(js, plan.stream, name, rules.wait_timeout)
        made = await js.create_consumer(stream, without_note(made.config, SETTLING))
    return made, start


async def _send(js: JetStream, plan: ConsumerPlan, wanted: Json) -> ConsumerInfo:
    stream, name = plan.stream.name, plan.name
    if plan.live:
        wanted = with_notes(live_start(wanted, plan.live.config), plan.live.config)
        if js.clustered and any(one.name == "num_replicas" for one in plan.changes):
            wanted = with_note(wanted, SETTLING)
    body = {"stream_name": stream, "config": consumer_request(wanted, plan.left), "action": plan.action}
    made = ConsumerInfo.parse(
        await js.call(
            f"CONSUMER.DURABLE.CREATE.{stream}.{name}", body, what=f"{plan.action} consumer {stream} > {name}"
        )
    )
    if plan.live is None or "pause_until" not in {one.name for one in plan.changes}:
        return made
    # An update keeps the pause as it is.
    until = {"pause_until": wanted["pause_until"]} if wanted["pause_until"] else {}
    await js.call(f"CONSUMER.PAUSE.{stream}.{name}", until, what=f"pause of consumer {stream} > {name}")
    return await find_consumer(js, stream, name) or made
