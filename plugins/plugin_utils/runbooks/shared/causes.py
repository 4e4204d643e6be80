# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Groups the findings of assess by their cause, for the terminal. Pure.

One dead server causes a finding for each stream and consumer that it hosted, and all have the same remedy.
"""

from __future__ import annotations

import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import count, count_of, is_or_are, listing
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.findings.finding import POSITION_LOST
from ansible_collections.natsops.jetstream.plugins.module_utils._render.terminal import Cause

from . import cluster, verdict
from .facts import ClusterFacts
from .mirrors import REPAIRABLE
from .modules import ran
from .repository import newest_backups, time_span
from .results import Finding, Holding, Picture

_DEAD, _DISABLED, _QUORUM_LOST = "member_dead", "jetstream_disabled", "meta_quorum_lost"
_AT_EDGE, _UNKNOWN = "meta_quorum_at_edge", "dead_server_holdings_unknown"
#: Findings that only a server without JetStream can cause.
_OF_DOWN_SERVERS = frozenset(
    {
        *(_DEAD, _DISABLED, _QUORUM_LOST, _AT_EDGE, _UNKNOWN, "placement_cannot_be_met"),
        *("stream_only_on_dead_server", "stream_quorum_lost", "stream_quorum_at_edge"),
        *("consumer_only_on_dead_server", "consumer_quorum_lost", "consumer_quorum_at_edge"),
    }
)
#: Findings that it causes if their stream or consumer has a replica there.
_OF_THEIR_GROUPS = ("stream_no_leader", "consumer_no_leader", "backup_carried")
_MOST_NAMES, _MOST_DETAILS = 3, 2
_RESTORE = "Restore the data with the commands under next."
_RESET = "Stop the workers, then restore the positions with the command under next."


class Grouped(t.NamedTuple):
    """`outage`: the cause about servers that are down, if any are. `others`: the findings that it does not explain."""

    causes: list[Cause]
    outage: Cause | None
    others: list[Finding]


def group(facts: ClusterFacts, findings: t.Iterable[Finding], mirrors: t.Mapping[str, str]) -> Grouped:
    """The causes of the critical findings and the warnings, the most severe first.

    `mirrors`: what a mirror has of a stream, by the stream's label.
    """
    picture = ran(facts.get("cluster"))
    found = [one for one in findings if one["severity"] != "info"]
    explained: list[Finding] = []
    # Servers that have formed a second meta group count the members of the first one as dead.
    if any(one["id"] in (_DEAD, _DISABLED) for one in found) and not cluster.left_out(picture):
        is_explained = _explained_by_outage(picture)
        explained, found = [one for one in found if is_explained(one)], [one for one in found if not is_explained(one)]
    alike: dict[tuple[str, str, bool], list[Finding]] = {}
    for one in found:
        from_mirror = one["id"] in REPAIRABLE and one["objects"][0] in mirrors
        # Its remedy has a command for this one stream. The commands under next are for all of them.
        is_restorable = bool(one["remedy"] and (one.get("backup") or from_mirror))
        alike.setdefault((one["severity"], one["id"], is_restorable), []).append(one)
    outage = _outage(facts, picture, explained, mirrors) if explained else None
    others = (_of_one_kind(each, is_restorable=key[2]) for key, each in alike.items())
    return Grouped([*filter(None, [outage]), *others], outage, found)


def _explained_by_outage(picture: Picture) -> t.Callable[[Finding], bool]:
    affected = {label for label, one in cluster.groups(picture) if cluster.dead_replicas(one)}
    affected.update(one["name"] for one in picture.get("only_on_dead") or ())
    # A health check fails while any group of its server has no leader.
    electing = not picture["meta"]["leader"] or not affected.isdisjoint(cluster.unavailable(picture))
    return lambda one: (
        one["id"] in _OF_DOWN_SERVERS
        or (one["id"] in _OF_THEIR_GROUPS and one["objects"][0] in affected)
        or (one["id"] in ("server_unhealthy", "meta_no_leader") and electing)
    )


def _outage(facts: ClusterFacts, picture: Picture, found: t.Sequence[Finding], mirrors: t.Mapping[str, str]) -> Cause:
    by_id: dict[str, list[Finding]] = {}
    for one in found:
        by_id.setdefault(one["id"], []).append(one)
    dead, disabled = (sorted(one["objects"][0] for one in by_id.get(code, ())) for code in (_DEAD, _DISABLED))
    parts = [f"{listing(dead)} {is_or_are(len(dead))} dead"] if dead else []
    parts += [f"JetStream is disabled on {listing(disabled)}"] if disabled else []
    parts += ["the meta group has lost quorum"] if _QUORUM_LOST in by_id else []
    servers = [*by_id.get(_DEAD, ()), *by_id.get(_DISABLED, ())]
    meta, alone = picture["meta"], {one["name"] for one in picture.get("only_on_dead") or ()}
    votes = (
        f"The meta group has {count_of(meta['live_voters'], meta['size'], 'voter')} online and needs {meta['needed']}."
    )
    lines = [
        *_details(servers),
        *_only_there(facts, picture.get("only_on_dead") or ()),
        *[f"{label}: {mirrors[label]}" for label in mirrors if label in alone][:_MOST_DETAILS],
        *_replicated(picture),
        *([f"Unavailable: creating and changing streams. {votes}"] if _QUORUM_LOST in by_id else ()),
        *([f"At risk: creating and changing streams. {votes}"] if _AT_EDGE in by_id else ()),
        *(f"Not checked: {listing(one['objects'])}. {one['detail']}" for one in by_id.get(_UNKNOWN, ())),
    ]
    remedy = " ".join(dict.fromkeys(one["remedy"] for one in by_id.get(_QUORUM_LOST, servers)))
    code = next(one for one in (_QUORUM_LOST, _DEAD, _DISABLED) if one in by_id)
    return Cause("critical", code, ", and ".join(parts), lines, remedy)


def _only_there(facts: ClusterFacts, held: t.Iterable[Holding]) -> t.Iterator[str]:
    """What has no replica on a live server, and what its backups would return."""
    held = [one for one in held if not one.get("ephemeral")]
    streams = {(one["account"], one["stream"]): one for one in held if not one.get("consumer")}
    if streams:
        stored = newest_backups(facts)
        backups = {key: stored[key] for key in streams if key in stored}
        text = f"Unavailable: {_counted([one['name'] for one in streams.values()], 'stream')} without another replica."
        if backups:
            age = max(one.get("age") or 0 for one in backups.values())
            newer = sum(max((streams[key].get("last_seq") or 0) - one["last_seq"], 0) for key, one in backups.items())
            text += f" The {'oldest of their backups' if len(streams) > 1 else 'backup'} is {time_span(age)} old."
            text += f" A restore would lose at least {count(newer, 'message')}." if newer else ""
        if bare := [one["name"] for key, one in streams.items() if key not in backups]:
            text += f" There is no backup of {listing(bare, _MOST_NAMES)}."
        yield text
    if consumers := [one["name"] for one in held if (one["account"], one["stream"]) not in streams]:
        yield f"Unavailable: {_counted(consumers, 'consumer')} without another replica."


def _replicated(picture: Picture) -> t.Iterator[str]:
    """What has replicas both on live servers and on those that are down."""
    affected = {label: one for label, one in cluster.groups(picture) if cluster.dead_replicas(one)}
    down = {label: one for label, one in cluster.unavailable(picture).items() if label in affected}
    if stopped := [label for label, one in down.items() if not one["has_quorum"]]:
        yield f"Unavailable: {_streams_and_consumers(picture, stopped)} without a quorum."
    if electing := [label for label, one in down.items() if one["has_quorum"]]:
        yield f"Unavailable until a leader is elected: {_streams_and_consumers(picture, electing)}."
    working = {label: one for label, one in affected.items() if one["has_quorum"]}
    if at_edge := [label for label, one in working.items() if one["live_replicas"] == one["needed"]]:
        yield f"At risk: {_streams_and_consumers(picture, at_edge)} would stop if another server fails."


def _streams_and_consumers(picture: Picture, labels: t.Sequence[str]) -> str:
    every = {f"{one['account']} > {one['stream']}" for one in picture.get("streams") or ()}
    streams, consumers = [one for one in labels if one in every], [one for one in labels if one not in every]
    if not streams:
        return _counted(consumers, "consumer")
    return _counted(streams, "stream") + (f" and {count(len(consumers), 'consumer')}" if consumers else "")


def _counted(labels: t.Sequence[str], noun: str) -> str:
    return f"{count(len(labels), noun)} ({listing(labels, _MOST_NAMES)})"


def _of_one_kind(found: t.Sequence[Finding], *, is_restorable: bool) -> Cause:
    first = found[0]
    objects = dict.fromkeys(name for one in found for name in one["objects"])
    remedy = first["remedy"]
    if is_restorable:
        remedy = _RESET if first["id"] == POSITION_LOST else _RESTORE
    elif any(one["remedy"] != remedy for one in found):
        remedy = f"For {listing(first['objects'], 1)}: {remedy} The report has the remedies for the others."
    title = verdict.named(first["id"], objects)
    return Cause(first["severity"], first["id"], title[0].upper() + title[1:], _details(found), remedy)


def _details(found: t.Sequence[Finding]) -> list[str]:
    """The details of the first findings. One that they all share stands once."""
    if len({one["detail"] for one in found}) == 1:
        return [found[0]["detail"]]
    lines = [f"{listing(one['objects'], 1)}: {one['detail']}" for one in found[:_MOST_DETAILS]]
    omitted = len(found) - len(lines)
    return [*lines, f"The report has {count(omitted, 'more finding')} of this kind."] if omitted else lines
