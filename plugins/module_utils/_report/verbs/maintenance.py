# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What the runbooks replace_disks and scale_down share: they begin with a whole cluster, and must leave one."""

from __future__ import annotations

import typing as t

from ..._text import amounts
from .. import commands
from ..facts import cluster as look
from ..facts import compare
from ..inputs import InputError
from ..report import Json
from ..supervisors import pods


def confirmed(verb: str, facts: t.Mapping[str, t.Any]) -> bool:
    """Whether all servers were named once more. Raises InputError for other names."""
    given, servers = sorted(set(map(str, facts["confirm"] or ()))), sorted(facts["servers"])
    if given and given != servers:
        raise InputError(
            f"{verb}_confirm is {', '.join(given)}; to confirm it must be {', '.join(servers)}. Nothing was touched."
        )
    return bool(given)


def need_whole(facts: t.Mapping[str, t.Any], off: t.Collection[str]) -> None:
    """Raise InputError unless a server can be taken away now. C(off): those that an earlier run may have stopped."""
    picture = facts["cluster"]
    dead = look.dead_members(picture)
    others = [one for one in dead if one not in off]
    if others:
        raise InputError(
            f"Nothing was touched: {others[0]} does not answer, and another server must not stop now. Bring it back"
            f" first: {commands.run('node_loss', {'node_loss_server': others[0]})}"
        )
    seen = facts.get("kubernetes")
    if seen:
        pods.need_down(seen, [one for one in off if not look.server_of(picture, one).get("alive")])
    if seen and seen["rolling"] and not dead:
        raise InputError(
            "Nothing was touched: the StatefulSet is restarting its pods. Wait for the end: kubectl -n"
            f" {seen['namespace']} rollout status statefulset/{seen['statefulset']}"
        )
    why = "" if dead else trouble(picture)
    if why:
        raise InputError(f"Nothing was touched: {why} Mend that first: {commands.run('assess', {})}")
    ids = picture.get("account_ids") or {}
    unknown = sorted(set(picture["accounts"]) - {ids.get(one, one) for one in facts["accounts"]})
    if unknown:
        raise InputError(
            f"Nothing was touched: jetstream_accounts has no entry for {look.listing(unknown)}. Only an account can"
            " prove that none of its streams is left alone on a stopped server. Add it, with its credentials."
        )


def trouble(picture: t.Mapping[str, t.Any]) -> str:
    """Why the cluster is not whole, as a sentence; nothing if it is."""
    critical = [one for one in picture["findings"] if one["severity"] == "critical"]
    if critical:
        return f"{look.listing(critical[0]['objects']) or 'the cluster'}: {critical[0]['detail']}"
    # An evacuation that was killed leaves moves, which the next one ends.
    short = [one for one in picture["streams"] if one["live_replicas"] < one["num_replicas"] and not one["desired"]]
    names = look.unwhole({"streams": short})
    return f"{look.listing(names)} {amounts.is_or_are(len(names))} not whole." if names else ""


def conclude(verb: str, facts: t.Mapping[str, t.Any], *, planned: str, done: str, nothing: str) -> Json:
    """The report, with one of the three sentences."""
    decision = look.given(facts, "decision")
    servers = facts.get("servers") or facts.get("asked") or []
    again = {f"{verb}_servers": servers}
    go_on = commands.run(verb, {**again, f"{verb}_confirm": servers})
    report: Json = {"verb": verb, "details": {"servers": servers}, "results": list(facts.get("steps") or ())}
    report.update({key: decision.get(key) or [] for key in ("plan", "evidence", "warnings")})
    report["changed"] = bool(report["results"])
    after = look.given(facts, "after")
    count = look.count(len(report["plan"]), "step")
    if facts.get("failure"):
        report.update(failure=facts["failure"], acted=bool(facts.get("acted")))
        report["next"] = [go_on] if facts.get("acted") else look.next_of(facts, verb, again)
    elif not report["plan"]:
        report.update(outcome="nothing_to_do", sentence=nothing)
    elif not decision["confirmed"]:
        sentence = f"{count} {planned}. Nothing was done yet. To do them, run the command under next."
        report.update(outcome="planned", sentence=sentence, next=[go_on])
    elif facts.get("check_mode"):
        report.update(outcome="planned", changed=True, sentence=f"{count} to do.")
    elif why := trouble(after):
        report.update(failure=f"{done} But {why}", acted=True, next=[commands.run("assess", {})])
    else:
        report.update(outcome="done", sentence=f"{done} {look.arithmetic(after)}")
    return compare.hold_to(facts, report, again)
