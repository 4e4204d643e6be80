# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What a picture of the cluster says: members, votes, dead servers, missing copies, and who has caught up."""

from __future__ import annotations

import re
import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base import text
from ansible_collections.natsops.jetstream.plugins.module_utils._base.choices import InputError
from ansible_collections.natsops.jetstream.plugins.module_utils._base.notes import Note
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster import commands
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.release_lines import Line
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.replicas import peer_id

from ..report import sentence_of
from .accounts import index_of
from .facts import ClusterFacts
from .modules import has_failed, ran, refusal_words
from .results import Change, Finding, Group, Peer, Picture, Server, Stream

SYSTEM_USER = (
    "Set jetstream_system to the credentials of a system account user. If none exists, as with the Helm "
    "chart defaults, add an account with a user and configure it as system_account. See "
    "examples/kubernetes/values.yml."
)


def need_picture(cluster: Picture) -> None:
    """Raise InputError with the reason if there is no picture of a cluster."""
    if not cluster or has_failed(cluster):
        raise InputError(sentence_of(cluster) if cluster else "The cluster state is unavailable.")
    if cluster.get("scope") != "cluster":
        raise InputError(f"The credentials do not belong to the system account. {SYSTEM_USER}")
    if not cluster.get("meta"):
        raise InputError(
            "This runbook requires a JetStream cluster, but found a standalone server or a cluster without JetStream."
        )
    if left_out(cluster):
        raise InputError(f"Nothing was changed. {left_out(cluster)}")


def label(member: Peer) -> str:
    """A member's name, or its peer id if no server knows the name. Modules and runbooks take both."""
    return str(member.get("name") or member.get("peer"))


def matching(server: str, others: t.Iterable[str]) -> str:
    """The one of `others` that means the same server; empty if none does.

    Each can be a name, a peer ID, or `peer <ID>` as in findings. Restarted servers know a dead one only by its ID.
    """

    def spellings(text: str) -> set[str]:
        return {text.removeprefix("peer "), peer_id(text)}

    return next((one for one in others if spellings(str(one)) & spellings(str(server))), "")


def all_among(servers: t.Iterable[str], others: t.Collection[str]) -> bool:
    """Whether each of the servers is one of `others`, by name or by peer ID."""
    return all(matching(one, others) for one in servers)


def members(cluster: Picture) -> list[str]:
    """The members of the meta group."""
    return [label(member) for member in cluster["meta"]["members"]]


def dead_members(cluster: Picture) -> list[str]:
    """Members that do not answer."""
    return [label(member) for member in cluster["meta"]["members"] if not member["alive"]]


def voters(cluster: Picture) -> list[str]:
    """Members that answer and have the log of the meta group. A server that has just started empty has none."""
    return [label(member) for member in cluster["meta"]["members"] if member["alive"] and member.get("voter", True)]


def finding(cluster: Picture, word: str) -> Finding:
    """The first finding of this kind; empty if there is none."""
    found = [one for one in cluster.get("findings") or () if one["id"] == word]
    return found[0] if found else {}


def unlisted_accounts(cluster: Picture) -> list[str]:
    """The accounts for which it is unknown what only the dead servers have."""
    return finding(cluster, "dead_server_holdings_unknown").get("objects") or []


def without_credentials(facts: ClusterFacts, accounts: t.Iterable[str]) -> list[str]:
    """Those of the accounts for which the run has no login."""
    index = index_of(facts)
    return sorted({one for one in accounts if not index.login_of(one)})


def left_out(cluster: Picture) -> str:
    """What happened and what to do, if empty servers have formed a meta group without the others; else nothing."""
    found = finding(cluster, "survivor_left_out")
    return f"{found['detail']} {found['remedy']}" if found else ""


def server_of(cluster: Picture, name: str) -> Server:
    """One server of the picture; empty if it is not there."""
    for server in cluster.get("servers") or ():
        if matching(name, filter(None, (server.get("name"), server.get("peer")))):
            return server
    return {}


def oldest_version(cluster: Picture) -> tuple[int, int]:
    """Major and minor number of the oldest live server."""
    found = []
    for server in cluster.get("servers") or ():
        match = re.match(r"(\d+)\.(\d+)", str(server.get("version") or ""))
        if server.get("alive") and match:
            found.append((int(match[1]), int(match[2])))
    return min(found, default=(0, 0))


def check_confirmation(name: str, value: t.Any, wanted: str) -> bool:
    """Whether the exact name was given. Raises InputError for a wrong name, with the right one."""
    if not value:
        return False
    if str(value) != wanted:
        raise InputError(f"{name} is {str(value)!r}. To confirm, set it to {wanted!r}. Nothing was changed.")
    return True


def check_confirmations(name: str, values: t.Any, wanted: t.Iterable[str]) -> bool:
    """The same for a list of names, in any order."""
    given, names = sorted(set(map(str, values or ()))), sorted(wanted)
    if given and given != names:
        remedy = f"To confirm, set it to {', '.join(names)}."
        raise InputError(f"{name} is {', '.join(given)}. {remedy} Nothing was changed.")
    return bool(given)


def arithmetic(cluster: Picture) -> str:
    """The votes of the meta group, in a sentence."""
    meta = cluster["meta"]
    leader = f"leader {meta['leader']}" if meta.get("leader") else "no leader"
    return (
        f"Meta group: {text.count(meta['size'], 'member')} ({', '.join(members(cluster))}), "
        f"{text.count(meta['live_voters'], 'voter')} online, quorum {meta['needed']}, {leader}."
    )


def whole_again(number: int | None) -> str:
    """The end of a result that says how many replicated streams and consumers have all their copies, if any do."""
    return f"; {text.streams_or_consumers(number)} fully replicated" if number else ""


def why_alive(cluster: Picture, name: str) -> str:
    """Why a server is not dead, and what to do with it instead."""
    if server_of(cluster, name).get("jetstream") is False:
        return (
            f"Nothing was changed: {name} responds, but JetStream is not running on it. Check its log, and restart "
            "it with its disk. If that fails, stop it and rerun the runbook."
        )
    empty = commands.run("evacuate", {"evacuate_server": name})
    return f"Nothing was changed: {name} still responds. To evacuate a live server: {empty}"


def need_quorum(cluster: Picture, *results: Change) -> None:
    """Raise InputError if the meta group cannot decide. Until it can, no other advice is safe.

    `results`: of modules that looked at another moment.
    """
    meta = cluster["meta"]
    if not meta["has_quorum"]:
        raise InputError(f"Nothing was changed. {arithmetic(cluster)} {quorum_lost(cluster)}")
    if not meta["leader"] or any({"no_quorum", "no_meta_leader"} & refusal_words(one) for one in results):
        raise InputError(
            f"Nothing was changed. {arithmetic(cluster)} A leader election is in progress or has just finished. Retry "
            "in 30 seconds. If this persists, check the cluster routes."
        )


def quorum_lost(cluster: Picture) -> str:
    """What to do if the meta group has no quorum."""
    meta = cluster["meta"]
    off = [
        label(one)
        for one in meta["members"]
        if one["alive"] and server_of(cluster, label(one)).get("jetstream") is False
    ]
    dead = dead_members(cluster)
    text = "The meta group has lost quorum."
    if off:
        text += f" JetStream is not running on {', '.join(off)}. Check the log of each affected server, and restart it."
    if dead:
        missing = meta["needed"] - meta["live_voters"]
        which = ", ".join(dead) if missing >= len(dead) else f"{missing} of {', '.join(dead)}"
        text += f" To regain quorum, restart {which} with {'its disk' if 1 in (missing, len(dead)) else 'their disks'}."
        text += f" If {'it is' if len(dead) == 1 else 'they are'} permanently lost: {quorum_command(cluster)}"
    return text


def quorum_command(cluster: Picture) -> str:
    """The command that brings a lost quorum back without the dead servers; empty if no server is dead."""
    dead = dead_members(cluster)
    return commands.run("quorum_loss", {"quorum_loss_dead": dead}) if dead else ""


def next_after_failure(
    facts: ClusterFacts, verb: str, again: t.Mapping[str, t.Any], *, acted: bool = True
) -> list[str]:
    """What to run after a failure: quorum_loss if the quorum is lost, else the same again. `again`: its variables."""
    picture = ran(facts.get("after")) if ran(facts.get("after")).get("meta") else ran(facts.get("cluster"))
    if picture.get("meta") and not picture["meta"]["has_quorum"]:
        return [quorum_command(picture)]
    server = again.get(f"{verb}_server")
    known = not picture.get("meta") or not server or matching(server, members(picture))
    if not acted or not all(again.values()) or not (known or facts.get("acted") or facts.get("earlier")):
        return []
    return [commands.run(verb, again)]


def short_of_copies(cluster: Picture) -> list[str]:
    """Streams that do not have all their copies on live members, with the number of copies."""
    return [
        f"{stream['account']} > {stream['stream']} ({stream['live_replicas']} of "
        f"{text.count(stream['num_replicas'], 'replica')})"
        for stream in cluster.get("streams") or ()
        if not stream["whole"]
    ]


def stopped_streams(cluster: Picture) -> list[Note]:
    """For each stream that has too few live copies to take messages: a warning that says so, and what helps."""
    found = []
    for stream in cluster.get("streams") or ():
        dead = dead_replicas(stream)
        if dead and not stream["has_quorum"]:
            missing = stream["needed"] - stream["live_replicas"]
            back = "it restarts" if len(dead) == 1 else f"{missing} of them {'restarts' if missing == 1 else 'restart'}"
            message = (
                f"{stream['account']} > {stream['stream']} is unavailable: it has {stream['live_replicas']} of "
                f"{text.count(stream['num_replicas'], 'replica')} online and needs {stream['needed']}. It "
                f"resumes when {' and '.join(dead)} {text.is_or_are(len(dead))} removed, or when {back} with "
                "the data intact."
            )
            found.append(
                Note("replicas_missing", message, cause="no_quorum", account=stream["account"], stream=stream["stream"])
            )
    return found


def groups(picture: Picture) -> t.Iterator[tuple[str, Group]]:
    """Each stream and durable consumer, with its label. Clients create the other consumers again."""
    for stream in picture.get("streams") or ():
        label = f"{stream['account']} > {stream['stream']}"
        yield label, stream
        yield from ((f"{label} > {one['consumer']}", one) for one in stream["consumers"] if one["durable"])


def unavailable(picture: Picture) -> dict[str, Group]:
    """The streams without a quorum or a leader, and such durable consumers of the other streams, by their labels."""

    def is_down(group: Group) -> bool:
        return not (group.get("has_quorum", True) and group["leader"])

    found: dict[str, Group] = {}
    for stream in picture.get("streams") or ():
        name = f"{stream['account']} > {stream['stream']}"
        consumers = {f"{name} > {one['consumer']}": one for one in stream.get("consumers") or () if one.get("durable")}
        found.update(
            {name: stream} if is_down(stream) else {key: one for key, one in consumers.items() if is_down(one)}
        )
    return found


def dead_replicas(group: Group) -> list[str]:
    """The servers of a stream or a consumer that do not answer."""
    return [label(one) for one in group["replicas"] if not one.get("alive", True)]


def repair_steps(picture: Picture, servers: t.Iterable[str]) -> list[str]:
    """What to run for dead servers. The commands only plan."""
    if picture.get("meta") and not picture["meta"]["has_quorum"]:
        return [quorum_command(picture)]
    return [
        step
        for name in sorted({one.removeprefix("peer ") for one in servers})
        for step in (
            f"# Start {name} with its disk. If the disk is lost, review the repair plan:",
            commands.run("node_loss", {"node_loss_server": name, "node_loss_disk": "lost"}),
        )
    ]


def silent(picture: Picture, server: str) -> str:
    """The words for a server that does not answer; nothing if it does."""
    return "" if server_of(picture, server).get("alive") else f"{server} does not respond"


def leaderless(picture: Picture) -> str:
    """What has no leader; nothing if all have one."""
    if not picture["meta"]["leader"]:
        return "the meta group has no leader"
    names = [label for label, group in groups(picture) if not group["leader"]]
    return f"no leader is elected for {text.listing(names)}" if names else ""


def lacks_meta_log(picture: Picture, name: str) -> bool:
    """Whether an empty server is behind the meta leader, in a version where that can last until its next restart."""
    server = server_of(picture, name)
    is_affected = server.get("alive") and server.get("listed") and Line.of(server["version"]).can_miss_meta_log
    return bool(is_affected and picture["meta"]["leader"] and not server["streams"] and server["health"] != "ok")


class CatchUp:
    """Says what servers lack. Under publishers no two copies are ever equal, so each copy must reach the sequence
    that the furthest one had when it was first seen."""

    def __init__(self, *servers: str) -> None:
        self._servers = servers
        self._marks: dict[str, int] = {}

    def __call__(self, picture: Picture) -> str:
        return next(filter(None, (self._of_server(picture, one) for one in self._servers)), "")

    def _of_server(self, picture: Picture, name: str) -> str:
        server = server_of(picture, name)
        if not server.get("alive"):
            return silent(picture, name)
        unlisted = [label(one) for one in picture["servers"] if one["alive"] and one["member"] and not one["listed"]]
        if unlisted:
            return f"the streams on {text.listing(unlisted)} cannot be listed"
        if not picture["meta"]["leader"] or not matching(name, voters(picture)):
            return f"{name} has not received the meta group log"
        if lacks_meta_log(picture, name):
            return f"{name} has not received the meta group log (nats-server 2.10 can need a restart for that)"
        late = [f"{label} ({why})" for label, group in groups(picture) if (why := self._of_copy(label, group, name))]
        if late:
            return f"{name} has not caught up with {text.listing(late)}"
        return "" if server["health"] == "ok" else f"the health status of {name} is {server['health'] or 'unknown'}"

    def _of_copy(self, label: str, group: Group, name: str) -> str:
        own = next((one for one in group["replicas"] if matching(name, [one["name"]])), None)
        if own is None:
            return ""
        mark = self._marks.setdefault(label, max(one["last_seq"] or 0 for one in group["replicas"]))
        if not own["present"] or own["pending"]:
            return "no replica yet"
        if not group["leader"]:
            return "no leader"
        return f"at sequence {own['last_seq']} of {mark}" if own["last_seq"] < mark else ""


def lines_of(picture: Picture, stream: Stream) -> list[Line]:
    """The version of a stream's leader. If that is unknown, those of all live servers."""
    if own := dict(stream).get("version"):  # only in the view of an account, which sees no servers
        return [Line.of(str(own))]
    versions = {one["name"]: one["version"] for one in picture.get("servers") or () if one["alive"]}
    relevant = [version for name, version in versions.items() if name == stream.get("leader")] or versions.values()
    return [Line.of(version) for version in relevant]
