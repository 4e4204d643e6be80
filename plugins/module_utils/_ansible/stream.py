# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The module that makes one stream as declared."""

from __future__ import annotations

import dataclasses
import typing as t

from .._base.text import count, listing
from .._declared.apply.model import Applied, ConsumerPlan, StreamPlan, lost_json
from .._declared.apply.stream import carry_out_stream, plan_stream
from .._declared.declaration import parsed, wanted_stream
from .._declared.pasted import stream_options
from .._nats.api import JetStream
from .._nats.fields import STREAM_FIELDS, ambiguous_durations
from .._nats.model import Json, StreamState
from .._nats.normal import declared_words, difference, normal_stream
from .._nats.release_lines import Line
from .._nats.session import Session
from .argspec import PROGRESS, ArgumentSpec
from .module import Context, Outcome
from .shared.declared import DESIRED, options_of, rules_of
from .shared.sentences import cut

STREAM = ArgumentSpec(
    {
        "name": {"type": "str", "required": True, "aliases": ["stream"]},
        **options_of(STREAM_FIELDS),
        "config": {"type": "dict"},
        **DESIRED,
        **PROGRESS,
    },
    prepare=stream_options,
)
#: What was done, and what check mode says.
DONE = {
    "none": ("unchanged", "unchanged"),
    "create": ("created", "would_create"),
    "update": ("updated", "would_update"),
    "recreate": ("recreated", "would_recreate"),
    "delete": ("deleted", "would_delete"),
}


async def stream(context: Context) -> Outcome:
    """The work of jetstream_stream."""
    params = context.params
    rules, name = rules_of(params), params["name"]
    declared = parsed(params, STREAM_FIELDS) if params["state"] == "present" else None
    plan, done, line = await made(
        context,
        lambda js: plan_stream(js, name, declared, rules),
        lambda js, plan: carry_out_stream(js, plan, rules),
    )
    state = done.info.state if done.info else StreamState()
    defaults = wanted_stream(name, {}, None, line)
    found = outcome(context, plan, done, line, "name", lambda whole: declared_words(whole, STREAM_FIELDS, defaults))
    values = {"stream": name, **found.values, "messages": state.messages, "consumers": state.consumer_count}
    return dataclasses.replace(found, values=values, sentence=stream_sentence(plan, done, check=context.check_mode))


async def made(
    context: Context,
    look: t.Callable[[JetStream], t.Awaitable[StreamPlan]],
    do: t.Callable[[JetStream, StreamPlan], t.Awaitable[Applied]],
) -> tuple[StreamPlan, Applied, Line]:
    """Make a plan with `look`, and outside of check mode carry it out with `do`. Both run again on a new server."""
    plans: list[StreamPlan] = []

    async def work(js: JetStream) -> tuple[StreamPlan, Applied]:
        plan = await look(js)
        plans.append(plan)
        return plan, Applied(plan.live) if context.check_mode else await do(js, plan)

    async with Session(context.connection) as session:
        plan, done = await session.run(work)
        # If the connection was lost after the change, the second plan finds nothing to do.
        plan = next((one for one in plans if one.action != "none"), plan)
        return plan, done, session.js.line


def outcome(
    context: Context, plan: StreamPlan, done: Applied, line: Line, option: str, words: t.Callable[[Json], Json]
) -> Outcome:
    """What streams and buckets return about a plan, carried out or not. `option` has the name; `words`: see `diff`."""
    config = plan.wanted if context.check_mode or done.info is None else normal_stream(done.info.config, line)
    values: Json = {
        "status": DONE[plan.action][context.check_mode],
        "config": words(config) if config else {},
        "changed_fields": [one.name for one in plan.changes],
        "lost": [lost_json(loss) for loss in plan.losses],
    }
    if done.backup:
        values["backup"] = done.backup
    return Outcome(
        changed=plan.action != "none",
        values=values,
        diff=diff(plan, line, {option: plan.name}, words),
        warnings=(*ambiguous_durations(context.params), *plan.warnings, *done.warnings),
    )


def diff(plan: StreamPlan, line: Line, name: Json, words: t.Callable[[Json], Json]) -> Json:
    """Before and after in the declared words. A new or deleted object is shown as a whole.

    `name`: the option with its name. `words`: makes the other options from a normal form, without defaults.
    """
    header = {"before_header": plan.name, "after_header": plan.name}
    if plan.changes or plan.action in ("none", "update"):
        return {**header, **difference(plan.changes)}
    whole = plan.wanted or (normal_stream(plan.live.config, line) if plan.live else {})
    shown = {**name, **words(whole)}
    return {**header, "before": {} if plan.wanted else shown, "after": shown if plan.wanted else {}}


def headline(plan: StreamPlan | ConsumerPlan, what: str, *, check: bool) -> str:
    """The action and its fields, without a full stop. `what`: how to call the object."""
    if plan.action == "none":
        state = "is already absent" if plan.wanted is None else "matches its declaration"
        return f"{what[0].upper()}{what[1:]} {state}"
    verb = DONE[plan.action][check].replace("_", " ").capitalize()
    fields = f" ({listing((one.name for one in plan.changes), 5)})" if plan.changes else ""
    return f"{verb} {what}{fields}"


def stream_sentence(plan: StreamPlan, done: Applied, *, check: bool, what: str = "") -> str:
    """One sentence about it. `what`: how to call it, if not as a stream."""
    what = what or f"stream {cut(plan.name)}"
    gone = sum(loss.messages for loss in plan.losses)
    exact = len(plan.losses) == 1 and plan.losses[0].exact
    lost = f" with {'' if exact else 'up to '}{count(gone, 'message')}" if gone and plan.action == "delete" else ""
    if gone and plan.action != "delete":
        lost = f". This {'would remove' if check else 'removed'} {'' if exact else 'up to '}{count(gone, 'message')}"
    kept = f". The safety backup is in {done.backup}" if done.backup else ""
    return f"{headline(plan, what, check=check)}{lost}{kept}."
