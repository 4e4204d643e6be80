# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The module that makes one consumer as declared."""

from __future__ import annotations

import typing as t

from .._base.text import count
from .._declared.apply.consumer import carry_out_consumer, plan_consumer, unplanned_warnings
from .._declared.apply.model import ConsumerPlan, Rules, lost_json
from .._declared.declaration import parsed, wanted_consumer
from .._declared.pasted import consumer_options
from .._nats.api import JetStream
from .._nats.errors import ApiError
from .._nats.fields import CONSUMER_FIELDS, ambiguous_durations
from .._nats.model import ConsumerInfo, Json
from .._nats.normal import declared_words, difference, normal_consumer
from .._nats.session import Session
from .._nats.subjects import check_consumer_name, check_stream_name
from .._restore.live.consumers import wait_for_assignment_check
from .argspec import PROGRESS, ArgumentSpec
from .module import Context, Outcome
from .shared.declared import DESIRED, options_of, rules_of
from .shared.sentences import cut
from .stream import DONE, headline

CONSUMER = ArgumentSpec(
    {
        "stream": {"type": "str", "required": True},
        "name": {"type": "str", "required": True, "aliases": ["consumer"]},
        **options_of(CONSUMER_FIELDS),
        "filter_subject": {"type": "str"},
        "config": {"type": "dict"},
        **{name: DESIRED[name] for name in ("state", "purge_unset", "force", "allow_data_loss", "wait_timeout")},
        **PROGRESS,
    },
    mutually_exclusive=(("filter_subject", "filter_subjects"),),
    prepare=consumer_options,
)


async def consumer(context: Context) -> Outcome:
    """The work of jetstream_consumer."""
    params, plans = context.params, list[ConsumerPlan]()
    check_stream_name(params["stream"])
    check_consumer_name(params["name"])
    declared = _declared(params) if params["state"] == "present" else None
    rules = rules_of({**params, "recreate": "never", "backup_path": None})

    async def work(js: JetStream) -> tuple[ConsumerPlan | None, ConsumerInfo | None, int]:
        plan = await _plan(js, params, declared, rules)
        if plan and plan.deletes and not context.check_mode and await wait_for_assignment_check(js, plan.stream):
            plan = await _plan(js, params, declared, rules)  # it must count the messages that arrived meanwhile
        if plan is None or context.check_mode:
            return plan, plan.live if plan else None, plan.start if plan else 0
        plans.append(plan)
        return (plan, *await carry_out_consumer(js, plan, rules))

    async with Session(context.connection) as session:
        plan, found, start = await session.run(work)
    if plan is None:
        return Outcome(False, _nothing(params), _diff(None, params["name"]), sentence=_no_stream(params))
    # If the connection was lost after the change, the second plan finds nothing to do.
    plan = next((one for one in plans if one.action != "none"), plan)
    return _outcome(context, plan, found, start)


async def _plan(
    js: JetStream, params: t.Mapping[str, t.Any], declared: Json | None, rules: Rules
) -> ConsumerPlan | None:
    """The plan, `None` if not even the stream is there and the consumer is to be absent."""
    stream = await js.find_stream(params["stream"])
    if stream is None:
        if declared is None:
            return None
        text = f"consumer {params['stream']} > {params['name']}: the stream does not exist. Create it first"
        raise ApiError(f"{text}, for example with jetstream_stream.", err_code=10059, code=404, description=text)
    return await plan_consumer(js, stream, params["name"], declared, rules)


def _declared(params: t.Mapping[str, t.Any]) -> Json:
    given = dict(params)
    one = given.pop("filter_subject")
    if one is not None:
        given["filter_subjects"] = [one] if one else []
    return parsed(given, CONSUMER_FIELDS)


def _nothing(params: t.Mapping[str, t.Any]) -> Json:
    return {
        "stream": params["stream"],
        "consumer": params["name"],
        "status": "unchanged",
        "config": {},
        "changed_fields": [],
        "lost": [],
    }


def _no_stream(params: t.Mapping[str, t.Any]) -> str:
    return f"Consumer {cut(params['name'])} is already absent: stream {cut(params['stream'])} does not exist."


def _outcome(context: Context, plan: ConsumerPlan, found: ConsumerInfo | None, start: int) -> Outcome:
    check, limits = context.check_mode, plan.stream.config.get("consumer_limits")
    config = plan.wanted if check or found is None else normal_consumer(found.config, limits)
    defaults = wanted_consumer(plan.name, {}, None, limits=limits)
    values: Json = {
        "stream": plan.stream.name,
        "consumer": plan.name,
        "status": DONE[plan.action][check],
        "config": declared_words(config, CONSUMER_FIELDS, defaults) if config and plan.wanted else {},
        "changed_fields": [one.name for one in plan.changes],
        "lost": [lost_json(loss) for loss in plan.losses],
    }
    if plan.start:
        values.update(next_sequence=start, unacknowledged=plan.again)
    return Outcome(
        changed=plan.action != "none",
        values=values,
        diff=_diff(plan, plan.name, defaults),
        warnings=(
            *ambiguous_durations(context.params),
            *plan.warnings,
            *unplanned_warnings(plan, found),
            *(plan.repeated if plan.repeats > plan.again else ()),
        ),
        sentence=_sentence(plan, start, check=check) + _lost(plan, check=check),
    )


def _diff(plan: ConsumerPlan | None, name: str, defaults: Json | None = None) -> Json:
    """Before and after in the declared words. It says if the consumer is created again, and where it begins."""
    header = {"before_header": name, "after_header": name}
    if plan is None or plan.action == "none":
        return {**header, "before": {}, "after": {}}
    if plan.action in ("update", "recreate"):
        sides = difference(plan.changes)
        if plan.action == "recreate":
            again = f", redelivers {count(plan.again, 'unacknowledged message')}" if plan.again else ""
            sides["after"]["created again"] = f"from sequence {plan.start}{again}"
        return {**header, **sides}
    limits = plan.stream.config.get("consumer_limits")
    whole = plan.wanted or (normal_consumer(plan.live.config, limits) if plan.live else {})
    words = {"name": name, **declared_words(whole, CONSUMER_FIELDS, defaults or {})}
    return {**header, "before": {} if plan.wanted else words, "after": words if plan.wanted else {}}


def _lost(plan: ConsumerPlan, *, check: bool) -> str:
    if not plan.losses:
        return ""
    exact = len(plan.losses) == 1 and plan.losses[0].exact
    many = count(sum(loss.messages for loss in plan.losses), "message")
    return f" This {'would leave' if check else 'left'} {'' if exact else 'up to '}{many} without a consumer."


def _sentence(plan: ConsumerPlan, start: int, *, check: bool) -> str:
    done = headline(plan, f"consumer {cut(plan.stream.name)} > {cut(plan.name)}", check=check)
    waiting = count(plan.again, "unacknowledged message")
    if plan.action == "recreate":
        again = f" and redeliver{'' if check else 's'} {waiting}" if plan.again else ""
        goes_on = f"It {'would resume' if check else 'resumes'} at sequence {start}{again}."
        return f"{done}. {goes_on}"
    if plan.action == "delete":
        open_ones = f", {waiting}" if plan.again else ""
        forgotten = (
            f" Its position (sequence {start}{open_ones}) {'would be' if check else 'was'} discarded." if start else ""
        )
        return f"{done}.{forgotten}"
    return f"{done}."
