# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The meta group has lost its quorum: what to do."""

from __future__ import annotations

import typing as t

from .. import commands
from ..facts import cluster as look
from ..facts import loss, routes
from ..inputs import InputError
from ..report import Json
from ..supervisors import pods

# Until a survivor has written a snapshot, servers with empty disks take its streams for new ones.
FIRST = "Copy its store_dir, and let it run alone for 90 seconds before you start a server with an empty disk."
_ROUTES = "Give each empty server routes to all members, also to itself, or they can form a cluster without it."
_RESTORE = {"step": "restore", "object": "what only they held", "reason": "streams on empty disks come back empty"}


def decide(facts: t.Mapping[str, t.Any]) -> Json:
    """The plan, from C(dead), C(confirm), C(start) (servers with a start command), C(cluster), and the check mode
    results C(rescue) (jetstream_meta_rescue) and C(previews) (recoveries by account).

    C(action) is one of these. C(rescue): elect a leader, remove the dead servers, restore. C(remove): there is a
    leader, but the dead servers are still members. C(start): on older versions and on Kubernetes, start all
    servers with their old names. C(restore): only the restore is left. C(manual): a person has to do the steps.
    C(none): nothing is left. Raises InputError for a refusal.
    """
    picture, rescue = look.given(facts, "cluster"), look.given(facts, "rescue")
    look.need_picture(picture)
    dead = sorted({str(one) for one in facts.get("dead") or ()})
    decision: Json = {
        "action": "none",
        "dead": dead,
        "confirmed": _confirmed(dead, facts.get("confirm")),
        "evidence": [str(rescue.get("arithmetic") or look.arithmetic(picture))],
        "warnings": [],
        "plan": [],
        "manual": [],
        "save": [],
        "survivors": look.voters(picture),
        "led": bool(picture["meta"]["has_quorum"] and picture["meta"]["leader"]),
        "wipe": False,
        "rescue": {},
    }
    members, silent = look.members(picture), look.dead_members(picture)
    if decision["led"]:
        return _with_leader(decision, facts, dead, members, silent)
    if routes.too_small(picture):
        raise InputError(f"Nothing was touched. {routes.to_add(picture)}")
    # An earlier run may have started some of them, with empty disks.
    decision["dead"] = [one for one in dead if one in silent or one in decision["survivors"] or one not in members]
    _check_names(decision["dead"], members, silent, _nameless(picture))
    decision["save"] = _saves(picture)
    old = look.line(picture) < (2, 15)
    if look.failed(rescue) and (not old or look.words(rescue) - {"unsupported_by_server"}):
        raise InputError(_refusal(rescue))
    decision["plan"] = [
        {"step": "save", "object": f"{one['account']} > {one['stream']}", "reason": "its only copy is on a survivor"}
        for one in decision["save"]
    ]
    if facts.get("kubernetes"):
        _new_pods(decision, facts, rescue=not old)
    else:
        (_older if old else _rescue)(decision, facts, picture)
    return decision


def _confirmed(dead: t.Sequence[str], confirm: t.Any) -> bool:
    given = sorted({str(one) for one in confirm or ()})
    if not given:
        return False
    if given != list(dead):
        raise InputError(
            f"quorum_loss_confirm_dead is {', '.join(given)}; to confirm it must be {', '.join(dead)}. Nothing was"
            " touched."
        )
    return True


def _check_names(
    dead: t.Sequence[str], members: t.Sequence[str], silent: t.Sequence[str], nameless: t.Container[str]
) -> None:
    strangers = [one for one in dead if one not in silent]
    open_ones = [one for one in silent if one not in dead]
    left = [one for one in open_ones if one not in nameless]
    # After a restart nobody knows the names of the dead; jetstream_meta_rescue finds them by what their names give.
    if not left and len(strangers) <= len(open_ones) and not set(strangers) & set(members):
        return
    alive = [one for one in strangers if one in members]
    text = f"quorum_loss_dead is {', '.join(dead) or 'empty'}; it must be all members that do not answer:"
    text += f" {', '.join(silent)}."
    if alive:
        text += f" {', '.join(alive)} answers."
    # The command with all of them makes the plan. Nothing is confirmed by it.
    raise InputError(
        f"{text} Nothing was touched.", {"quorum_loss_dead": (list(dead), list(silent))} if silent else None
    )


def _nameless(picture: t.Mapping[str, t.Any]) -> set[str]:
    """The ids of members whose names no live server knows."""
    return {str(one["peer"]) for one in picture["meta"]["members"] if not one["name"]}


def _refusal(rescue: t.Mapping[str, t.Any]) -> str:
    # This runbook has its own way for versions without a rescue.
    others = [one["why"] for one in rescue.get("refusals") or () if one["word"] != "unsupported_by_server"]
    why = str(rescue.get("msg"))
    if others and "unsupported_by_server" in look.words(rescue):
        why = f"Refused, and nothing was touched: {' '.join(others)} {rescue.get('arithmetic') or ''}".strip()
    if "stale_survivor" in look.words(rescue):
        return f"STALE SURVIVOR. {why}"
    return why


def _saves(picture: t.Mapping[str, t.Any]) -> list[Json]:
    """Streams with one replica, on a live server. Only these can be backed up without a leader."""
    return [
        {"account": stream["account"], "stream": stream["stream"]}
        for stream in picture.get("streams") or ()
        if stream["num_replicas"] == 1 and stream["live_replicas"] == 1
    ]


def _rescue(decision: Json, facts: t.Mapping[str, t.Any], _picture: t.Mapping[str, t.Any]) -> None:
    decision["action"] = "rescue"
    decision["plan"] += [_rescue_step(facts), *_removals(decision["dead"])]


def _rescue_step(facts: t.Mapping[str, t.Any]) -> Json:
    rescue, needed = look.given(facts, "rescue"), facts["cluster"]["meta"]["needed"]
    return {
        "step": "rescue",
        "object": "meta group",
        "reason": f"new leader from {', '.join(rescue.get('survivors') or ()) or 'the survivors'}",
        "effect": f"{rescue.get('quorum_needed')} instead of {needed} votes, for 5 minutes",
    }


def _new_pods(decision: Json, facts: t.Mapping[str, t.Any], *, rescue: bool) -> None:
    """A pod always comes back under its name. So nobody is removed: the dead ones get new disks."""
    seen, dead = facts["kubernetes"], decision["dead"]
    pods.need_pods(seen, dead)
    pods.need_down(seen, dead)
    release = [one for one in pods.held(facts) if one not in dead]
    decision.update(action="start", wipe=True, rescue=facts["rescue_options"] if rescue else {}, release=release)
    decision["evidence"] += [pods.told(seen, one) for one in dead]
    decision["plan"] += [
        *({"step": "fence", "object": one, "reason": "it must not start before its turn"} for one in dead),
        *([_rescue_step(facts)] if rescue else []),
        *(step for one in dead for step in pods.new_disk_steps(seen, one)),
        *pods.release_steps(release),
        _RESTORE,
    ]


def _removals(dead: t.Iterable[str]) -> list[Json]:
    found = [{"step": "remove", "object": one, "reason": "its replicas move to other servers"} for one in dead]
    return [*found, {"step": "restore", "object": "what only they held", "reason": "it comes back empty"}]


def _older(decision: Json, facts: t.Mapping[str, t.Any], picture: t.Mapping[str, t.Any]) -> None:
    """Versions without a rescue. They elect a leader when all old names are back, also with empty disks."""
    dead = decision["dead"]
    survivors = decision["survivors"]
    line = look.line(picture)
    version = ".".join(map(str, line))
    missing = [one for one in dead if one not in (facts.get("start") or ())]
    then = " Wait until the streams have leaders before you start the next." if line < (2, 12) and len(dead) > 1 else ""
    decision["manual"] = [
        f"1. Keep {', '.join(survivors)} running. Do not restart it: it has the data. {FIRST} {_ROUTES}",
        *(
            f"{index}. Start {one} under its OLD name, with its disk, or with an empty one if the disk is gone."
            + (then if index == 2 else "")
            for index, one in enumerate(dead, 2)
        ),
        f"{len(dead) + 2}. Without a leader, never add servers with new names. Four of them elect an empty cluster.",
        f"{len(dead) + 3}. When all are there, they elect a leader within 10 s. Then run this again.",
    ]
    decision["plan"] += [
        {
            "step": "start",
            "object": one,
            "reason": f"nats-server {version} has no rescue",
            "effect": "the old name can vote",
        }
        for one in dead
    ]
    decision["plan"].append(_RESTORE)
    decision["warnings"].append(routes.warning(picture))
    decision["action"] = "start"
    if missing:
        decision["action"] = "manual"
        decision["warnings"].append(
            f"nats-server {version} has no rescue, and there is no start command for {', '.join(missing)} in"
            " quorum_loss_commands. You have to start them."
        )


def _with_leader(
    decision: Json, facts: t.Mapping[str, t.Any], dead: list[str], members: list[str], silent: list[str]
) -> Json:
    """There is a leader: an earlier run elected one, or the quorum was never lost."""
    picture = look.given(facts, "cluster")
    left = [one for one in dead if one in silent or (_nameless(picture) and one not in members)]
    alive = [one for one in dead if one in members and one not in silent]
    meta = picture["meta"]
    lowered = meta.get("rescue") or meta["needed"] * 2 <= meta["size"]
    open_ones = loss.unrestored(facts)
    held = pods.held(facts)
    if facts.get("kubernetes") and (held or (left and lowered)):
        decision["dead"] = left
        _new_pods(decision, facts, rescue=False)
    elif left and lowered:
        decision.update(action="remove", dead=left)
        decision["plan"] = _removals(left)
    elif left:
        raise InputError(
            f"Nothing was touched: the quorum is not lost. {look.arithmetic(picture)} For each dead server, one after"
            f" the other: {commands.run('node_loss', {'node_loss_server': left[0]})}"
        )
    elif open_ones:
        decision["action"] = "restore"
        decision["plan"] = loss.restore_steps(facts, "it is empty since its server was lost")
    elif alive and len(alive) == len(dead):
        decision["warnings"].append(f"{', '.join(alive)} is back.")
    return decision
