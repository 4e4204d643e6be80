# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A server is gone: what to do, and what was done."""

from __future__ import annotations

import typing as t

from .. import commands
from ..facts import cluster as look
from ..facts import loss
from ..facts.stored import newest_backups, only_older
from ..inputs import InputError, one_of
from ..report import Json


def decide(facts: t.Mapping[str, t.Any]) -> Json:
    """The plan, from C(server), C(disk), C(confirm), C(accept_no_spare), C(cluster), C(backups) and the results of
    check mode runs: C(removal), C(evacuation), C(previews) (recoveries by account). C(earlier): reports of this server
    are there.

    C(action): C(none); C(remove), then restore; C(restore), after an earlier run; C(evacuate), then wait for it;
    C(choose): only a person knows whether the disk comes back. Its C(plan) has the choices, and C(next) their commands.
    Raises InputError for everything that is refused.
    """
    picture, removal = look.given(facts, "cluster"), look.given(facts, "removal")
    look.need_picture(picture)
    look.need_quorum(picture, removal)
    server, disk = str(facts["server"]), str(facts["disk"])
    decision: Json = {
        "action": "none",
        "server": server,
        "confirmed": look.check_confirmation("node_loss_confirm_dead", facts.get("confirm"), server),
        "evidence": [str(removal.get("arithmetic") or look.arithmetic(picture))],
        "warnings": [],
        "plan": [],
        "held": removal.get("lost") or [],
        "wait": False,
    }
    if look.failed(removal):
        # Under a supervisor, a server that has lost its disk is back before anybody looks.
        if "previews" in facts and plan_recovery(decision, facts, f"{server} came back without it"):
            return {**decision, "held": [], "stays": True}
        raise InputError(_not_removable(removal, picture, server))
    if not removal.get("needed"):
        return _no_member(decision, facts, picture)
    decision["held"] = _still_there(decision["held"], picture)
    decision["warnings"] += _only_pictured(facts, server)
    if disk == "lost" or (look.line(picture) < (2, 15) and not _alone(decision, facts)):
        return _remove(decision, facts, picture, removal)
    if look.line(picture) < (2, 15):
        what = look.listing(one["name"] for one in decision["held"]) or "nobody knows what"
        return _choose(decision, facts, f"Nothing is lost yet, but only {server} holds {what}.")
    return _evacuate(decision, facts, server)


def _not_removable(removal: t.Mapping[str, t.Any], picture: t.Mapping[str, t.Any], server: str) -> str:
    why = look.words(removal)
    if "server_online" in why or "is_meta_leader" in why:
        if look.server_of(picture, server).get("alive"):
            return look.why_alive(picture, server)
        return f"{server} has not been silent for long enough to be dead. Nothing was touched. Run this again."
    return str(removal.get("msg"))


def _no_member(decision: Json, facts: t.Mapping[str, t.Any], picture: t.Mapping[str, t.Any]) -> Json:
    """Somebody removed it already, or the name is misspelt."""
    server = decision["server"]
    previews = loss.recoveries(facts, "previews")
    open_ones = loss.unrestored(facts)
    moves = _moves(facts)
    # A silent stream may be on another dead server. It does not prove that a server of this name was removed.
    silent = {key for key, one in loss.by_stream(previews).items() if one["status"] == "unreachable"}
    proof = set(open_ones) - (silent if look.dead_members(picture) else set())
    if not facts.get("earlier") and not proof and not moves:
        one_of(server, look.members(picture), "node_loss_server")
    plan_recovery(decision, facts, f"it is empty since {server} was removed")
    return decision


def _moves(facts: t.Mapping[str, t.Any]) -> list[Json]:
    previews = loss.recoveries(facts, "previews")
    return [one for item in previews for one in item.get("consumers") or () if one["status"] == "would_move"]


def plan_recovery(decision: Json, facts: t.Mapping[str, t.Any], emptied: str) -> bool:
    """Plan the restore of what has come back empty, if there is any. C(emptied): the reason for the plan."""
    plan = loss.restore_steps(facts, emptied) + [
        {
            "step": "consumer",
            "object": f"{one['stream']} > {one['consumer']}",
            "reason": "it started from the beginning",
        }
        for one in _moves(facts)
    ]
    if plan:
        decision.update(action="restore", plan=plan)
    return bool(plan)


def _still_there(held: t.Sequence[Json], picture: t.Mapping[str, t.Any]) -> list[Json]:
    """Without what only the last picture has, and was given up since."""
    if "only_on_dead" not in picture:
        return list(held)
    there = {one["name"] for one in picture["only_on_dead"]}
    return [one for one in held if one.get("source") != "last_picture" or one["name"] in there]


def _only_pictured(facts: t.Mapping[str, t.Any], server: str) -> list[str]:
    """A warning about accounts that were not asked, because the last picture stands in for them."""
    picture = look.given(facts, "cluster")
    asked = {(picture.get("account_ids") or {}).get(one, one) for one in facts.get("accounts") or ()}
    others = sorted({*(picture.get("accounts") or ())} - asked - {*_unknown(facts)})
    if not (others and facts.get("last_picture")):
        return []
    text = (
        f"Only the last picture shows what {server} held in {look.listing(others)}. A newer stream there would be lost"
        " without a word. To be sure, add these accounts to node_loss_accounts."
    )
    return [text]


def _alone(decision: Json, facts: t.Mapping[str, t.Any]) -> bool:
    """Whether only this server holds something, or that is unknown."""
    return bool(decision["held"]) or bool(_unknown(facts))


def _unknown(facts: t.Mapping[str, t.Any]) -> list[str]:
    for finding in look.given(facts, "cluster").get("findings") or ():
        if finding["id"] == "dead_server_holdings_unknown":
            return list(finding["objects"])
    return []


def _remove(
    decision: Json, facts: t.Mapping[str, t.Any], picture: t.Mapping[str, t.Any], removal: t.Mapping[str, t.Any]
) -> Json:
    server = decision["server"]
    fence = {"step": "fence", "object": server, "reason": "if it started again, it would empty its disk"}
    remove = {"step": "remove", "object": server, "reason": "its replicas move to other servers"}
    plan_without_disk(decision, facts, [fence] if facts.get("fence") else [], [remove])
    decision["warnings"] += _without_spare(removal.get("degraded") or [], facts, picture)
    decision["warnings"] += look.stopped(picture)
    return {**decision, "action": "remove"}


def plan_without_disk(decision: Json, facts: t.Mapping[str, t.Any], fence: list[Json], steps: list[Json]) -> None:
    """Plan to hold and restore what only the server had, around the C(steps) that give its disk up."""
    server = decision["server"]
    unknown = _unknown(facts)
    if unknown:
        raise InputError(
            f"Nothing was touched. It is unknown what only {server} held in the accounts {look.listing(unknown)}, and"
            " after the removal it is too late to ask. Set their credentials in node_loss_accounts, or set"
            " node_loss_last_picture."
        )
    backed = loss.by_stream(loss.recoveries(facts, "previews_held"))
    stored = newest_backups(facts)
    plan = list(fence)
    streams = [one for one in decision["held"] if not one.get("consumer")]
    _refuse_unplaced(streams, backed)
    for one in streams:
        held = backed.get((one["account"], one["stream"]))
        if held is not None:
            step = {"step": "hold", "object": one["name"], "reason": "publishers would write into the empty stream"}
            plan.append({**step, "effect": str(held["reason"])} if held.get("deleted") else step)
    plan += steps
    for one in streams:
        effect = fate(one, facts)
        plan.append({"step": "restore", "object": one["name"], "reason": f"only {server} held it", "effect": effect})
    whole = {(one["account"], one["stream"]) for one in streams}
    for one in decision["held"]:
        if one.get("consumer") and (one["account"], one["stream"]) not in whole:
            known = stored.get((one["account"], one["stream"]), {}).get("consumers") or ()
            effect = "moved to the position of the backup"
            if one["consumer"] not in known:
                effect = "NO BACKUP: it starts from the beginning, and gets all messages again"
            plan.append({"step": "consumer", "object": one["name"], "reason": "its only copy", "effect": effect})
    decision["plan"] = plan
    decision["streams"] = {}
    given = {one["account"]: one.get("item") or one["account"] for one in loss.recoveries(facts, "previews_held")}
    for account, name in backed:
        if (account, name) in whole:
            decision["streams"].setdefault(given[account], []).append(name)


def fate(stream: t.Mapping[str, t.Any], facts: t.Mapping[str, t.Any]) -> str:
    """What the removal does to a stream that only the dead server has."""
    key, last = (stream["account"], stream["stream"]), stream.get("last_seq")
    older = only_older(facts).get(key)
    if older:
        return f"comes back empty. Set {older['set']} has it: {commands.replace_from([older['path']])[0]}"
    backup = newest_backups(facts).get(key) or loss.by_stream(loss.recoveries(facts, "previews_held")).get(key)
    if backup is None:
        return "NO BACKUP: comes back empty" + (f"; the last picture saw sequence {last}" if last else "")
    count = loss.after_backup(stream, backup)
    if not count:
        return "restored from its backup"
    return (
        f"restored from its backup; at least {look.count(count, 'message')} {'is' if count == 1 else 'are'} lost: the"
        f" backup ends at sequence {backup['last_seq']}, and the last picture saw {last}"
    )


def _without_spare(short: t.Sequence[str], facts: t.Mapping[str, t.Any], picture: t.Mapping[str, t.Any]) -> list[str]:
    """A warning about streams that get no new copy. Raises InputError if the user does not accept that."""
    if not short:
        return []
    if not facts.get("accept_no_spare", True):
        raise InputError(
            f"Nothing was touched: no other server can take the copies of {look.listing(short)}, and"
            " node_loss_accept_no_spare is false. Start a server with a new name and run this again, or set it to"
            f" true. Waiting costs: {_cost(picture)}"
        )
    text = (
        f"No other server takes the copies of {look.listing(short)}: they have fewer copies until you start a"
        " server with a new name. After this run, it takes them within seconds."
    )
    return [text]


def _refuse_unplaced(streams: t.Iterable[t.Mapping[str, t.Any]], backed: t.Mapping[t.Any, Json]) -> None:
    """Refuse where a stream would not come back, since no new one can be created."""
    for one in streams:
        held = backed.get((one["account"], one["stream"]), {})
        if held.get("status") == "failed":
            raise InputError(
                f"Nothing was touched: {one['name']} would not come back after the removal: {held['reason']}"
            )


def _cost(picture: t.Mapping[str, t.Any]) -> str:
    meta = picture["meta"]
    spare = meta["live_voters"] - meta["needed"]
    how = "the next loss stops the whole cluster" if spare < 1 else f"{spare} more can be lost"
    text = f"{meta['live_voters']} of {meta['size']} servers answer and {meta['needed']} are needed: {how}."
    return " ".join([text, *look.stopped(picture)])


def _choose(decision: Json, facts: t.Mapping[str, t.Any], why: str) -> Json:
    """The ways on, if the run can do nothing while the disk may come back. Raises InputError if it is confirmed."""
    server = decision["server"]
    ways = ways_on(server, salvage=_alone(decision, facts))
    cost = f"Waiting costs: {_cost(look.given(facts, 'cluster'))}"
    if decision["confirmed"]:
        start = f"Start {server} again with its disk, and all is well."
        raise InputError(f"Nothing was touched. {why} {start} {cost} {' '.join(one.lstrip('# ') for one in ways[1:])}")
    fates = [f"{one['name']}: {fate(one, facts)}" for one in decision["held"] if not one.get("consumer")]
    plan = [{"step": "start", "object": server, "reason": "if it has its disk", "effect": "nothing is lost"}]
    if _alone(decision, facts):
        reason = "or, if only its disk is left"
        plan.append({"step": "salvage", "object": server, "reason": reason, "effect": "its streams are saved"})
    effect = look.listing(fates, 3) or ("" if _alone(decision, facts) else "nothing is lost")
    plan.append({"step": "remove", "object": server, "reason": "or, if its disk is gone", "effect": effect})
    decision.update(action="choose", plan=plan, why=why, next=ways)
    decision["warnings"].append(cost)
    return decision


def ways_on(server: str, *, salvage: bool = False) -> list[str]:
    """What to run for a dead member. The last line is a command that needs nothing before it, and only plans."""
    store = f"/mnt/{server}"
    save = commands.run("salvage", {"salvage_server": server, "salvage_store": store})
    return [
        f"# If {server} has its disk, start it. Then: {commands.run('assess', {})}",
        *(
            [f"# If only its disk is left, keep it off, and mount its store at {store}. Then: {save}"]
            if salvage
            else []
        ),
        "# If its disk is gone, this shows the plan:",
        commands.run("node_loss", {"node_loss_server": server, "node_loss_disk": "lost"}),
    ]


def _evacuate(decision: Json, facts: t.Mapping[str, t.Any], server: str) -> Json:
    evacuation = look.given(facts, "evacuation")
    if look.failed(evacuation):
        why = look.words(evacuation)
        if "stream_without_quorum" in why:
            return _choose(decision, facts, f"Streams without a quorum cannot move off {server}.")
        if not why & {"no_spare", "no_suitable_peers"}:
            raise InputError(str(evacuation.get("msg")))
        text = f"No other server can take the copies of {server}. One that you start with a new name would."
        return _choose(decision, facts, text)
    decision["wait"] = _alone(decision, facts)
    streams = evacuation.get("streams") or []
    if streams or decision["wait"]:
        decision["action"] = "evacuate"
    decision["plan"] = [
        {"step": "move", "object": one, "reason": f"it has a copy on {server}", "effect": "whole on live servers"}
        for one in streams
    ]
    if decision["wait"]:
        names = [one["name"] for one in decision["held"]] or ["what it holds alone"]
        decision["plan"] += [
            {"step": "wait", "object": one, "reason": f"only {server} holds it", "effect": "moved off when it is back"}
            for one in names
        ]
    return decision
