# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What the runbooks about servers look at. Each function adds to the facts, and returns the decision."""

from __future__ import annotations

import re
import typing as t

from ..._files.names import directory_of
from ..facts import cluster as look
from ..inputs import InputError
from ..report import Json
from ..supervisors import pods
from ..supervisors.statefulset import HOLD, WIPE, StatefulSet
from ..verbs import evacuate as evacuations
from ..verbs import node_loss as losses
from ..verbs import pod_loss
from ..verbs import quorum_loss as quorums
from ..verbs import salvage as salvages
from .asking import Ask, each_account, is_there, must
from .known import compare, picture_of, until

_INFO = "jetstream_cluster_info"


def evacuate(ask: Ask, own: Json, facts: Json) -> Json:
    """Facts for the runbook evacuate."""
    facts.update(server=own["server"], confirm=own["confirm"], accounts=[one["name"] for one in own["accounts"]])
    facts["cluster"] = must(ask(_INFO, {"given_up": own["given_up"]}))
    look.need_picture(facts["cluster"])
    look.need_quorum(facts["cluster"])
    peers = evacuations.check_names(own["server"], facts["cluster"])
    # If JetStream is off on the server, only the last picture shows what it holds.
    facts["last_picture"] = picture_of(ask, own)
    options = {"peers": peers, "accounts": own["accounts"], "last_picture": facts["last_picture"]}
    facts["preview"] = ask("jetstream_peer_evacuate", options, check=True)
    if evacuations.keeps_copies(facts["cluster"], facts["preview"]):
        facts["alone"] = ask("jetstream_peer_evacuate", {**options, "only_copies": True}, check=True)
    return evacuations.decide(facts)


def after_evacuate(ask: Ask, own: Json, facts: Json) -> None:
    """Add C(after), in which the loss of all the servers is simulated. Raises InputError if that is not safe."""
    servers = facts["decision"]["servers"]
    if facts["decision"]["confirmed"] and not facts["check_mode"]:
        options = {"simulate_loss": servers, "last_picture": facts["last_picture"]}
        facts["after"] = until(
            lambda: ask(_INFO, options), lambda found: not evacuations.safe_to_stop(found, servers), 4
        )
        why = evacuations.safe_to_stop(facts["after"], servers)
        if why:
            raise InputError(why)
    compare(ask, own, facts)


def node_loss(ask: Ask, own: Json, facts: Json) -> Json:
    """Facts for the runbook node_loss."""
    server, picture = own["server"], picture_of(ask, own)
    facts.update(last_picture=picture, accounts=[one["name"] for one in own["accounts"]])
    facts.update(server=server, disk=own["disk"], confirm=own["confirm_dead"], repository=own["repository"])
    if own.get("kubernetes"):
        return _pod_loss(ask, own, facts)
    facts["accept_no_spare"] = own["accept_no_spare"]
    facts["fence"] = "stop" in own["commands"].get(server, {}) or server in own["hosts"]
    options = {"peer": server, "accounts": own["accounts"], "last_picture": picture}
    removal = ask("jetstream_peer_remove", {**options, "accept_data_loss": True}, check=True)
    facts["removal"] = removal
    # The removal waited until an election that the loss began was over. Without a meta leader, no account can say what
    # the server held.
    options_now = {"accounts": own["accounts"], "last_picture": picture, "given_up": own["given_up"]}
    facts["cluster"] = must(ask(_INFO, {**options_now, "sample_interval": 0}))
    needed = removal.get("needed")
    if needed and own["disk"] != "lost":
        facts["evacuation"] = ask("jetstream_peer_evacuate", options, check=True)
    if own["disk"] == "lost" and look.server_of(facts["cluster"], server).get("jetstream"):
        facts["previews"] = each_account(ask, own, "jetstream_account_recover", backups_of(own), check=True)
    elif needed:
        facts["previews_held"] = each_account(ask, own, "jetstream_account_hold", backups_of(own), check=True)
    elif needed is not None:
        facts["previews"] = each_account(ask, own, "jetstream_account_recover", backups_of(own), check=True)
    if removal.get("lost"):
        facts["backups"] = ask("jetstream_backup_info", {"path": own["repository"], "newest_only": True})
    facts["earlier"] = _reported(ask, own, "node_loss", f'.*"server": "{re.escape(str(server))}"')
    return losses.decide(facts)


def _pod_loss(ask: Ask, own: Json, facts: Json) -> Json:
    statefulset = StatefulSet(ask, own)
    facts["kubernetes"] = statefulset.look()
    pods.need_pods(facts["kubernetes"], [own["server"]], claims=own["disk"] == "lost")
    options = {"accounts": own["accounts"], "last_picture": facts["last_picture"], "given_up": own["given_up"]}
    facts["cluster"] = must(ask(_INFO, options))
    back = pod_loss.is_back(facts)
    if back:
        facts["previews"] = each_account(ask, own, "jetstream_account_recover", backups_of(own), check=True)
    else:
        facts["previews_held"] = each_account(ask, own, "jetstream_account_hold", backups_of(own), check=True)
        facts["backups"] = ask("jetstream_backup_info", {"path": own["repository"], "newest_only": True})
    decision = pod_loss.decide(facts)
    if decision["action"] == "replace":
        statefulset.need_rights([*HOLD, *WIPE])
    return decision


def after_node_loss(ask: Ask, own: Json, facts: Json) -> None:
    """Add C(after), the cluster when its streams have their copies again, and the comparison."""
    if facts["acted"]:

        def whole(found: Json) -> bool:
            replicated = [one for one in found.get("streams") or () if one["num_replicas"] > 1]
            return "streams" in found and all(one.get("whole", True) for one in replicated)

        # If no server is left for a copy, waiting does not help.
        tries = 2 if (facts.get("removed") or {}).get("degraded") else 7
        facts["after"] = until(lambda: ask(_INFO, {"sample_interval": 0}), whole, tries)
    compare(ask, own, facts)


def quorum_loss(ask: Ask, own: Json, facts: Json) -> Json:
    """Facts for the runbook quorum_loss."""
    start = [name for name, one in own["commands"].items() if "start" in one]
    facts.update(dead=own["dead"] or [], confirm=own["confirm_dead"], start=start)
    cluster = must(ask(_INFO, {"sample_interval": 0, "given_up": own["given_up"]}))
    facts["cluster"] = cluster
    meta = cluster.get("meta") or {}
    if own.get("kubernetes"):
        statefulset = StatefulSet(ask, own)
        facts["kubernetes"] = statefulset.look()
        statefulset.need_rights([*HOLD, *WIPE])
    # A server that an earlier run has started is not dead any more.
    back = {one["name"] for one in cluster.get("servers") or () if one["alive"]}
    facts["rescue_options"] = {
        "confirmed_dead": [one for one in own["dead"] if one not in back] or own["dead"],
        "last_picture": own["last_picture"] or None,
        "backups": [own["repository"]] if is_there(ask, own["repository"]) else [],
        "accept_stale": own["accept_stale"],
    }
    if meta.get("has_quorum") and meta.get("leader"):
        facts["previews"] = each_account(ask, own, "jetstream_account_recover", backups_of(own), check=True)
    else:
        facts["rescue"] = ask("jetstream_meta_rescue", facts["rescue_options"], check=True)
    return quorums.decide(facts)


def after_quorum_loss(ask: Ask, own: Json, facts: Json) -> None:
    """Add C(after), the cluster when its streams have leaders, and the comparison."""
    action = facts["decision"]["action"]
    if action == "manual":
        return
    if facts["acted"] or action == "none":
        facts["after"] = until(
            lambda: ask(_INFO, {"sample_interval": 0}),
            lambda found: "streams" in found and all(one["leader"] for one in found["streams"]),
            13,
        )
    compare(ask, own, facts)


def salvage(ask: Ask, own: Json, facts: Json) -> Json:
    """Facts for the runbook salvage. If there is a command that fetches the store, it runs now."""
    server, commands = own["server"], own["commands"].get(own["server"], {})
    place = f"{own['path']}/{server}"
    names = [one["name"] for one in own["accounts"]]
    facts.update(server=server, confirm=own["confirm_dead"], store=own["store"], path=place, accounts=names)
    facts["fence"] = "stop" in commands
    facts["cluster"] = must(ask(_INFO, {"streams": False, "sample_interval": 0, "given_up": own["given_up"]}))
    options = {"peer": server, "accept_data_loss": True, "accounts": own["accounts"]}
    facts["removal"] = ask("jetstream_peer_remove", options, check=True)
    if "fetch" in commands:
        must(ask("ansible.builtin.command", {"argv": commands["fetch"]}))
    # A store has the ids of accounts. The cluster knows their names; what the user says comes first.
    ids = (facts["cluster"].get("account_ids") or {}).items()
    called = {**{ident: name for ident, name in ids if ident not in names}, **own["account_names"]}
    facts["account_names"] = called
    disk = {"store_dir": own["store"], "path": place, "server_binary": own["server_binary"], "account_names": called}
    key = {"encryption_key": own["encryption_key"] or None, "cipher": own["cipher"]}
    facts["disk"] = ask("jetstream_salvage", {**disk, **key}, check=True)
    if facts["removal"].get("needed") is False:

        def saved(name: str) -> Json:
            return {"path": f"{place}/{directory_of(name)}", "placement": own["placement"] or None}

        facts["previews"] = each_account(ask, own, "jetstream_account_recover", saved, check=True)
    facts["earlier"] = _reported(ask, own, "salvage", '.*"outcome": "(done|failed)"')
    return salvages.decide(facts)


def after_salvage(ask: Ask, own: Json, facts: Json) -> None:
    """Add the comparison with what was known."""
    compare(ask, own, facts)


def acted(facts: Json, done: Json) -> None:
    """Add what the role's tasks registered, and C(fenced), whether the dead server was stopped."""
    facts.update(done)
    tried = [one for one in (done.get("stopped"), done.get("stopped_service")) if one and not one.get("skipped")]
    if tried:
        one = tried[0]
        # A command, systemd and init scripts each say it in their own way.
        stopped = one.get("rc") == 0 or one.get("state") == "stopped" or "stopped" in (one.get("status") or ())
        status = "done" if stopped else "unreachable" if one.get("unreachable") else "not stopped"
        facts["fenced"] = {"status": status, "detail": str(one.get("stderr") or one.get("msg") or "")[:200]}


def backups_of(own: Json) -> t.Callable[[str], Json]:
    """The options that name an account's backups and a new placement."""
    return lambda name: {"path": f"{own['repository']}/{directory_of(name)}", "placement": own["placement"] or None}


def _reported(ask: Ask, own: Json, verb: str, contains: str) -> bool:
    """Whether there is a report of an earlier run with this text."""
    options = {"paths": [own["reports"]], "patterns": [f"{verb}-*.json"], "contains": contains}
    return bool(must(ask("ansible.builtin.find", options))["matched"])
