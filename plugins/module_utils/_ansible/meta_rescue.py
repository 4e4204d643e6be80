# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A rescue of the meta group."""

from __future__ import annotations

import asyncio
import dataclasses
import math
import typing as t

from .._base.notes import Note
from .._base.paths import is_account_id
from .._base.progress import meter
from .._cluster import release_lines
from .._cluster.accounts import AccountIndex
from .._cluster.changes import requests
from .._cluster.changes.rescue import Rescue, known_states, plan_rescue
from .._cluster.errors import ClusterError, RefusedError
from .._cluster.picture.model import Picture, of_live
from .._cluster.watch import Watch
from .._nats.errors import OptionsError
from .argspec import PROGRESS, ArgumentSpec
from .module import Context, Outcome
from .shared.cluster import SILENT, changing, need_cluster, unless_cut_off, wait_until_disconnected
from .shared.inventory import (
    BACKUPS,
    LAST_PICTURE,
    histories,
    match_accounts,
    read_backups,
    read_last_picture,
    superseded_at,
)

RESCUE = (
    ArgumentSpec(
        {
            "confirmed_dead": {"type": "list", "elements": "str", "required": True},
            "quorum_needed": {"type": "str", "default": "auto"},
            "known_states": {"type": "dict"},
            "place": {"type": "str"},
            "accept_stale": {"type": "bool", "default": False},
        }
    )
    .merge(LAST_PICTURE)
    .merge(BACKUPS)
    .merge(SILENT)
    .merge(ArgumentSpec(dict(PROGRESS)))
)
# How often to look again while a survivor still knows a leader, and the seconds between.
_BELIEF_LOOKS, _BELIEF_INTERVAL = 5, 5.0


def _quorum(text: str) -> int | None:
    if text == "auto":
        return None
    if not text.isdigit() or int(text) < 1:
        raise OptionsError(f"quorum_needed must be auto or a positive integer, not {text!r}.")
    return int(text)


def _known_states(raw: t.Any) -> dict[str, dict[str, int]]:
    if raw is None:
        return {}
    try:
        return {account: {name: int(last) for name, last in streams.items()} for account, streams in raw.items()}
    except (AttributeError, TypeError, ValueError):
        text = "known_states must map accounts to streams to last sequences, such as {APP: {ORDERS: 1200}}."
        raise OptionsError(text) from None


async def _look(watch: Watch) -> Picture:
    """A picture from a time when no survivor knows the old leader any more, or after a long wait."""
    picture = await watch.settle()
    for _look in range(_BELIEF_LOOKS):
        meta = picture.meta
        if meta is None or meta.has_quorum or not meta.claims:
            break
        meter.wait("Waiting for the survivors to detect the loss of the meta leader")
        await watch.sleep(_BELIEF_INTERVAL)
        again = requests.continued(picture, await watch.look())
        picture = dataclasses.replace(again, watched=picture.watched + _BELIEF_INTERVAL)
    meter.wait("")
    return picture


async def rescue(context: Context) -> Outcome:
    """`jetstream_meta_rescue`."""
    params = context.params
    wanted, given = _quorum(params["quorum_needed"]), _known_states(params["known_states"])
    last, (backups, unusable) = await asyncio.to_thread(read_last_picture, context), read_backups(context)
    sets = histories(context) if any(is_account_id(one.account) for one in backups) else []
    if params["place"]:
        from .shared.place_streams import RemoteSets  # noqa: PLC0415  it loads slowly

        place = await asyncio.to_thread(RemoteSets, params)
        backups += place.newest
        sets += place.accounts.values()
    # A directory from before a rename still has the streams that were deleted since.
    ended = superseded_at(sets)
    backups = [one for one in backups if ended(one) == math.inf]

    def planned(picture: Picture) -> Rescue:
        stored = match_accounts(AccountIndex(picture.accounts), map(of_live, picture.streams), last, (backups, []))
        states = {stored.accounts.of_input(account): streams for account, streams in given.items()}
        known = known_states(picture, states, stored.last, stored.backups)
        rescue = plan_rescue(picture, params["confirmed_dead"], wanted, known, params["accept_stale"], params["fenced"])
        plan = dataclasses.replace(rescue.plan, warnings=(*rescue.plan.warnings, *unusable))
        return dataclasses.replace(rescue, plan=plan)

    async with changing(context) as watch:
        picture = await _look(watch)
        need_cluster(picture)
        if picture.meta and await wait_until_disconnected(context, watch, picture, picture.meta.members):
            picture = await _look(watch)
        plan = planned(picture)
        plan = dataclasses.replace(plan, plan=await unless_cut_off(context, picture, plan.plan, plan.dead))
        values = _values(picture, plan)
        if not plan.plan.needed:
            text = f"The meta group has a leader ({values['leader']}), so it needs no rescue."
            return Outcome(False, values, warnings=(Note("membership", text, cause="rescue_not_needed"),))
        plan.plan.check()
        diff = {"before": {"quorum_needed": _needed(picture)}, "after": {"quorum_needed": plan.quorum}}
        if context.check_mode:
            return Outcome(True, values, diff, plan.plan.warnings)
        await _still_dead(watch, picture, planned)
        survivors = sum(server.alive for server in picture.servers)
        answers, after = await requests.rescue(watch, plan.quorum, survivors)
        return _outcome(values, answers, after, diff, plan, params["confirmed_dead"])


async def _still_dead(watch: Watch, picture: Picture, planned: t.Callable[[Picture], Rescue]) -> None:
    """A last look before the request. Raise an error if a server came back or a leader was elected."""
    now = await watch.glance()
    servers = tuple(dataclasses.replace(one, seen=picture.server(one.peer).seen) for one in now.servers)
    merged = dataclasses.replace(
        now, servers=servers, streams=picture.streams, accounts=picture.accounts, absent=picture.absent & now.absent
    )
    again = planned(merged).plan
    if not again.needed:
        raise RefusedError(
            "Refused: the meta group has just elected a leader, so it needs no rescue. Nothing was changed.",
            error="leader_known",
        )
    again.check()


def _needed(picture: Picture) -> int:
    return picture.meta.needed if picture.meta else 0


def _values(picture: Picture, plan: Rescue) -> dict[str, t.Any]:
    meta = picture.meta
    values = {key: value for key, value in plan.plan.values().items() if key in ("refusals", "arithmetic")}
    return {
        **values,
        "leader": picture.server(meta.leader).label if meta and meta.leader else None,
        "quorum_needed": plan.quorum,
        "previous_quorum": _needed(picture),
        "survivors": sorted(picture.server(peer).label for peer in (meta.voters if meta else ())),
        "to_remove": [{"peer": peer, "name": picture.server(peer).name} for peer in plan.dead],
    }


def _outcome(
    values: dict[str, t.Any],
    answers: list[requests.Answered],
    after: Picture,
    diff: t.Any,
    plan: Rescue,
    confirmed: t.Sequence[str],
) -> Outcome:
    accepted = [answer for answer in answers if answer.accepted]
    refused = {answer.server: answer.error for answer in answers if not answer.accepted and not answer.empty}
    values = {**values, "answers": [dataclasses.asdict(answer) for answer in answers]}
    warnings = [
        *plan.plan.warnings,
        *(Note("membership", f"{name}: {error}.", cause="rescue_refused") for name, error in refused.items()),
    ]
    if after.meta and after.meta.leader:
        values["leader"] = after.server(after.meta.leader).label
        text = (
            "The lowered quorum expires after 5 minutes. The quorum_loss runbook removes the dead servers next. "
            "Without it, run jetstream_peer_remove for each of them now."
        )
        warnings.append(Note("membership", text, cause="rescue_expires"))
        return Outcome(bool(accepted), values, diff, tuple(warnings))
    if not accepted:
        said = "; ".join(f"{answer.server}: {answer.error}" for answer in answers) or "no server responded"
        text = f"No survivor accepted the rescue ({said}). Nothing was changed."
        return Outcome(False, values, warnings=tuple(warnings), failure=ClusterError(text, error="rescue_refused"))
    alone = requests.routeless(after)
    names = ", ".join(answer.server for answer in accepted)
    text = f"Lowered the quorum to {plan.quorum} on {names}, but no meta leader was elected."
    if alone:
        text += (
            f" {', '.join(alone)} cannot become leader without a route to another server. Start one dead server "
            f"({', '.join(confirmed)}) under its old name, with an empty disk if necessary. Then run again."
        )
        return Outcome(True, values, diff, tuple(warnings), ClusterError(text, error="no_routes", changed=True))
    text += f" Run again. {release_lines.recovery_without_rescue(release_lines.oldest_line(after))}"
    return Outcome(True, values, diff, tuple(warnings), ClusterError(text, error="no_meta_leader", changed=True))


def rescue_sentence(outcome: Outcome, check: bool) -> str:
    """Of jetstream_meta_rescue."""
    values = outcome.values
    if not outcome.changed:
        return f"{values['leader']} is the meta leader. No rescue is needed."
    votes = f"from {values['previous_quorum']} to {values['quorum_needed']}"
    if check:
        return f"Would lower the meta group quorum {votes}."
    return f"Lowered the meta group quorum {votes}. {values['leader']} is the meta leader."
