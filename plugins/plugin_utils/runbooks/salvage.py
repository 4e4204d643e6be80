# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The runbook salvage: saves the streams on a dead server's disk, removes the server, and restores them."""

from __future__ import annotations

import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError, one_of
from ansible_collections.natsops.jetstream.plugins.module_utils._base.notes import Note, details
from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import (
    count,
    listing,
    size,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster import commands

from .report import Draft, Json, ResultEntry, Step, result_entry
from .shared import cluster, comparison, drafts, fence, loss, records, store_fetch, verdict
from .shared.accounts import index_of
from .shared.facts import BaseDecision, Output
from .shared.loss import LossFacts
from .shared.modules import (
    ACCOUNT_RECOVER,
    CLUSTER_INFO,
    PEER_REMOVE,
    SALVAGE,
    Ask,
    checked,
    has_failed,
    ran,
    refusal_words,
)
from .shared.repository import store_login
from .shared.results import Holding, Picture, Recovery, Removal, Salvage, SalvagedStream
from .shared.runbook import Runbook
from .shared.steps import StepRunner
from .shared.supervisors import Machines, previews
from .shared.variables import ClusterVariables

if t.TYPE_CHECKING:
    from typing_extensions import ReadOnly


class Variables(ClusterVariables, total=False):
    server: str
    confirm_dead: str
    path: str
    server_binary: str
    account_names: dict[str, str]
    encryption_key: str
    cipher: str


class Decision(BaseDecision, total=False):
    server: str
    held: list[Holding]
    #: The losses that the plan shows. The run accepts no others.
    accepted: list[str]
    saved: list[SalvagedStream]


class Facts(LossFacts, total=False):
    server: str
    confirm: str
    store: object
    path: str
    #: Whether the store is still on its host, because check mode copies nothing.
    unfetched: bool
    account_names: dict[str, str]
    #: In check mode.
    removal: Removal
    disk: Salvage
    #: What the tasks of the role registered.
    saved: Salvage
    removed: Removal
    decision: ReadOnly[Decision]


def look(ask: Ask, own: Variables, facts: Facts) -> Decision:
    """Gather the facts, and decide. The store is fetched now, because the plan lists its streams."""
    server, machines = own["server"], Machines(ask, own)
    place = f"{own['path']}/{server}"
    names = [one["name"] for one in own["accounts"]]
    facts.update(
        {"server": server, "confirm": own["confirm_dead"], "store": own["store"], "path": place, "accounts": names}
    )
    loss.need_store(ask, own)
    facts["cluster"] = checked(ask(CLUSTER_INFO, {"streams": False, "sample_interval": 0, "given_up": own["given_up"]}))
    options = {"peer": server, "accept_data_loss": True, "accounts": own["accounts"]}
    facts["removal"] = ask(PEER_REMOVE, options, check=True)
    member = bool(facts["removal"].get("needed"))
    dead = not has_failed(facts["removal"]) and not cluster.server_of(facts["cluster"], server).get("alive")
    if dead:
        facts["fences"] = previews(machines, "stop", facts["cluster"], [server])
    if machines.command("fetch", server):
        machines.run("fetch", server)
    elif dead:
        facts["unfetched"] = store_fetch.fetch(ask, own, server, str(own["store"]), member=member)
    facts["directories"] = {name: name for name in loss.covered_entries(ask, own, facts)}
    # A store has the IDs of accounts. Each is saved under the name of its entry, unless the user chooses another.
    index = index_of(facts)
    entries = {ident: index.for_command(name) for ident, name in index.names.items()}
    called = {**{ident: name for ident, name in entries.items() if ident not in names}, **own["account_names"]}
    facts["account_names"] = called
    disk = {"store_dir": own["store"], "path": place, "server_binary": own["server_binary"], "account_names": called}
    key = {"encryption_key": own["encryption_key"] or None, "cipher": own["cipher"]}
    if not facts.get("unfetched"):
        facts["disk"] = ask(SALVAGE, {**disk, **key, **store_login(own)}, check=True)
    if facts["removal"].get("needed") is False:
        facts["previews"] = loss.each_account(
            ask, own, ACCOUNT_RECOVER, facts["directories"], check=True, salvaged=place
        )
        facts["earlier"] = records.has_repair(ask, own, "salvage", server, '.*"outcome": "(done|failed)"')
    return {**decide(facts), "directories": facts["directories"], "salvaged": place}


def decide(facts: Facts) -> Decision:
    """The plan. Raises InputError for everything that is refused.

    `action`: `none`; `remove`: save, remove, restore; `restore`: save and restore, it is not a member any more.
    """
    picture = ran(facts.get("cluster"))
    removal = ran(facts.get("removal"))
    disk = ran(facts.get("disk"))
    cluster.need_picture(picture)
    cluster.need_quorum(picture, removal)
    server = str(facts["server"])
    decision: Decision = {
        "action": "none",
        "server": server,
        "confirmed": cluster.check_confirmation("salvage_confirm_dead", facts.get("confirm"), server),
        "evidence": [str(removal.get("arithmetic") or cluster.arithmetic(picture))],
        "warnings": [],
        "plan": [],
        "held": removal.get("lost") or [],
        "accepted": loss.accepted(removal.get("lost") or (), removal.get("unknown") or ()),
        "saved": disk.get("streams") or [],
    }
    _check(facts, picture, removal, server)
    if has_failed(disk):
        raise InputError(f"{disk.get('msg')} Nothing was changed.")
    names = {(one["account"], one["stream"]) for one in decision["saved"]}
    unknown = sorted({account for account, _stream in names} - set(facts.get("accounts") or ()))
    if unknown:
        raise InputError(
            f"The disk contains streams of {listing(unknown)}, which salvage_accounts does not list. Add each "
            "account, or map its directory to an account name in salvage_account_names."
        )
    loss.need_previews(facts)
    if removal.get("needed"):
        decision["action"] = "remove"
    elif loss.unrestored(facts) or not facts.get("earlier"):
        decision["action"] = "restore"
    else:
        return decision
    danger = f"DO NOT RESTART {server} IN ITS CLUSTER. ONCE REMOVED, IT DELETES ITS DATA WITHIN 2 SECONDS OF STARTING."
    decision["warnings"].append(danger)
    index = index_of(facts)
    names = {(index.of_login(account), name) for account, name in names}
    save: list[Step] = [
        {
            "step": "save",
            "object": f"{index.of_login(one['account'])} > {one['stream']}",
            "reason": f"found on the disk of {server}",
            "effect": size(one["bytes"]) + (f", {count(one['consumers'], 'consumer')}" if one["consumers"] else ""),
        }
        for one in decision["saved"]
    ]
    if facts.get("unfetched"):
        names = {(one["account"], one["stream"]) for one in decision["held"] if not one.get("consumer")}
        effect = "not read in check mode, so some planned streams may be missing"
        save = [{"step": "fetch", "object": server, "reason": "store is still on the server's host", "effect": effect}]
    remove: list[Step] = [{"step": "remove", "object": server, "reason": "lets the cluster reassign its replicas"}]
    back: list[Step] = [
        {"step": "restore", "object": f"{account} > {name}", "reason": "empty after the server is removed"}
        for account, name in sorted(names)
    ]
    remove = remove if decision["action"] == "remove" else []
    decision["plan"] = [*fence.steps(facts, [server]), *save, *remove, *back]
    gone = [one for one in decision["held"] if not one.get("consumer") and (one["account"], one["stream"]) not in names]
    decision["warnings"] += details(
        Note(
            "data_lost",
            f"{one['name']} is not on the disk. It is lost unless it has a backup.",
            cause="not_on_disk",
            account=one["account"],
            stream=one["stream"],
        )
        for one in gone
    )
    decision["warnings"] += loss.warn_of_unknown(removal.get("unknown") or (), server)
    return decision


def _check(facts: Facts, picture: Picture, removal: Removal, server: str) -> None:
    why = refusal_words(removal) if has_failed(removal) else set()
    if cluster.server_of(picture, server).get("alive"):
        raise InputError(cluster.why_alive(picture, server))
    if "server_online" in why:
        raise InputError(
            f"{server} has not been unresponsive long enough to count as dead. Wait, and rerun the runbook."
        )
    if has_failed(removal):
        raise InputError(str(removal.get("msg")))
    if not removal.get("needed") and not facts.get("earlier") and not facts.get("confirm"):
        # A server that was removed is in no list any more; the name is taken from the confirmation.
        one_of(server, cluster.members(picture), "salvage_server")


def look_again(ask: Ask, own: Variables, facts: Facts) -> None:
    """Add the comparison with what was known."""
    if facts["acted"]:
        records.note_repair(ask, own, "salvage", own["server"])
    comparison.compare(ask, own, facts)


def outputs(own: Variables, decision: Decision) -> list[Output]:
    """The directory for the streams of the disk."""
    return [Output(f"{own['path']}/{decision['server']}", "path")]


def conclude(facts: Facts) -> Draft:
    """The report."""
    decision = facts.get("decision", {})
    server, action = str(facts.get("server")), decision.get("action") or "none"
    recovered = loss.recoveries(facts, "recovered")
    again = {"salvage_server": server, "salvage_store": facts.get("store")}
    report = drafts.of_recovery("salvage", facts, again, _results(facts, server), server=server, action=action)
    if not facts.get("failure"):
        report.update(_outcome(facts, server, again, recovered))
    seen = loss.by_stream(recovered or loss.recoveries(facts, "previews"))
    if behind := listing(" > ".join(key) for key, one in seen.items() if one["status"] == "behind"):
        verdict.close(
            report, broken=[f"the salvaged messages of {behind} were not restored because newer messages exist"]
        )
    comparison.add_to_report(facts, report, again, about=[server])
    fence.add_to_report(facts, report)
    return report


def _outcome(facts: Facts, server: str, again: Json, recovered: t.Sequence[Recovery]) -> Draft:
    decision = facts["decision"]
    steps = count(len(decision["plan"]), "step")
    if decision["action"] == "none":
        return {"outcome": "nothing_to_do", "sentence": f"All streams on the disk of {server} are already restored."}
    if not decision["confirmed"]:
        advice = f"Make sure that {server} is stopped and cannot restart. Then run the command under next."
        confirm = commands.run("salvage", {**again, "salvage_confirm_dead": server})
        return drafts.unconfirmed(f"The plan has {steps}.", confirm, advice)
    if facts.get("check_mode"):
        return drafts.predicted(f"Would salvage {server} in {steps}.")
    return _done(facts, server, decision, recovered)


def _results(facts: Facts, server: str) -> list[ResultEntry]:
    found = list(facts.get("steps") or ())
    for one in ran(facts.get("saved")).get("streams") or ():
        detail = str(one.get("reason") or "") if one["status"] == "failed" else count(one.get("messages", 0), "message")
        found.append(result_entry("save", f"{one['account']} > {one['stream']}", one["status"], detail))
    return [*found, *loss.removal(ran(facts.get("removed")), server)]


def _done(facts: Facts, server: str, decision: Decision, recovered: t.Sequence[Recovery]) -> Draft:
    streams = loss.by_stream(recovered)
    good = loss.restored(recovered)
    index = index_of(facts)
    saved = {
        (index.of_login(one["account"]), one["stream"]): one for one in ran(facts.get("saved")).get("streams") or ()
    }
    lost = [
        one for one in loss.losses(facts, decision.get("held") or []) if (one["account"], one["stream"]) not in good
    ]
    whole = [f"{account} > {name}" for account, name in sorted(good)]
    number = count(len(whole), "stream")
    text = f"Restored {number} from the disk of {server}{f': {listing(whole)}' if whole else ''}."
    if lost:
        text += f" Not recovered: {listing(map(loss.name_of, lost))}."
    left = [saved[key] for key, one in streams.items() if one["status"] == "behind" and key in saved]
    return {
        "outcome": "done",
        "sentence": text,
        "lost": lost,
        "next": [commands.restore_beside(one["path"], one["account"]) for one in left],
    }


RUNBOOK = Runbook(look, conclude, outputs=outputs, act=StepRunner.fence, look_again=look_again, stats={"server": ""})
