# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds mirrors with messages that their origin has lost and its backup lacks, and the commands that return them.

A mirror keeps the sequences and times of its origin. So its backup can be merged into the origin like one of the
origin's own. It also keeps what the origin has deleted on purpose, so the merge starts after the origin's backup.

The mirror is backed up before anything else: it has the only copy, and older servers damage it once the origin returns.
"""

from __future__ import annotations

import typing as t

from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import sequences
from ansible_collections.natsops.jetstream.plugins.module_utils._base.times import SECOND, time_text
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.commands import run
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.findings.finding import CERTAIN_LOSSES
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.picture.model import of_entry, server_time_of
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.model import BUCKETS, is_local
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.states import State, time_ns

from ..report import Json
from . import cluster, saved_state
from .accounts import index_of, state_of
from .facts import ClusterFacts
from .modules import BACKUP_INFO, Ask, ran
from .repository import newest_backups, store_options
from .results import Finding, Picture, Stream
from .variables import ClusterVariables

_AWAY, _PURGED = "stream_only_on_dead_server", "stream_purged"
#: The findings about an origin whose messages a mirror can return.
REPAIRABLE = (*CERTAIN_LOSSES, _AWAY, _PURGED)


class Recovery(t.TypedDict):
    """`origin`, `mirror`: labels. `is_reported`: a finding about the origin's loss exists already.

    `first` has to run before the origin is restored, and `steps` after that.
    """

    origin: str
    mirror: str
    detail: str
    first: list[str]
    steps: list[str]
    is_reported: bool


class _Range(t.NamedTuple):
    """The values of restore_since and restore_until, and what the mirror has between them."""

    since: str
    until: str
    held: str


def look(ask: Ask, own: ClusterVariables, facts: ClusterFacts) -> list[Recovery]:
    """A recovery for each origin that has such a mirror."""
    picture = ran(facts.get("cluster"))
    asked_ns = (server_time_of(picture) - picture.get("duration", 0)) * SECOND
    live = {_label(one): one for one in picture.get("streams") or ()}
    losses = {one["objects"][0]: one for one in reversed(picture.get("findings") or ()) if one["id"] in REPAIRABLE}
    found = []
    for label, mirror in _best_mirrors(picture).items():
        origin, loss = live.get(label), losses.get(label)
        now, copy = of_entry(origin) if origin else None, of_entry(mirror)
        if loss:
            wanted = _after_backup(copy, now, loss, _backup_of(ask, own, facts, loss))
        elif origin and now and (origin["leader"] or not origin["replicas"]) and copy.last_ts < asked_ns:
            # The servers respond at different times, so a younger message may have reached only the mirror's response.
            wanted = _after_origin(copy, now)
        else:
            continue
        if wanted:
            creates = now is None and loss is not None and not _backup_path(facts, loss)
            config = _config(ask, own, label, mirror) if creates else {}
            found.append(_recovery(facts, label, mirror, wanted, config, loss))
    return found


def _label(stream: Stream) -> str:
    return f"{stream['account']} > {stream['stream']}"


def _source(stream: Stream) -> Json:
    return dict(stream.get("config", {}).get("mirror") or {})


def _filters(mirror: Stream) -> list[str]:
    source = _source(mirror)
    subjects = [source.get("filter_subject"), *(one.get("src") for one in source.get("subject_transforms") or ())]
    return [one for one in subjects if one and one != ">"]


def _renames(mirror: Stream) -> bool:
    """Whether the mirror stores other subjects than its origin. A restore renames those of a bucket back."""
    source = _source(mirror)
    changes = any(one.get("dest") not in (None, "", one.get("src")) for one in source.get("subject_transforms") or ())
    return changes and not (mirror["stream"].startswith(BUCKETS) and source["name"].startswith(BUCKETS))


def _best_mirrors(picture: Picture) -> dict[str, Stream]:
    """The most complete mirror of each origin in the same account, by the origin's label."""
    mirrors = (one for one in picture.get("streams") or () if _source(one) and one["messages"])
    streams = (one for one in mirrors if is_local(_source(one), picture.get("domain") or ""))
    ranked = sorted(streams, key=lambda one: (not _renames(one), not _filters(one), one["last_seq"], one["messages"]))
    return {f"{one['account']} > {_source(one)['name']}": one for one in ranked}


def _backup_path(facts: ClusterFacts, loss: Finding) -> str:
    """The backup from which the origin will be restored."""
    if loss["id"] != _AWAY:
        return loss.get("backup", "")
    account, _arrow, stream = loss["objects"][0].rpartition(" > ")
    return newest_backups(facts).get((account, stream), {}).get("path", "")


def _backup_of(ask: Ask, own: ClusterVariables, facts: ClusterFacts, loss: Finding) -> State | None:
    """Its state. It can be in an older set than those among the facts."""
    if not (path := _backup_path(facts, loss)):
        return None
    directory, name, _stream = path.rsplit("/", 2)
    known = [one for one in newest_backups(facts).values() if one["path"] == path]
    backups = known or ask(BACKUP_INFO, {"path": directory, "set": name, **store_options(own)}).get("backups") or ()
    return next((state_of(one) for one in backups if one["path"] == path), None)


def _after_backup(mirror: State, origin: State | None, loss: Finding, backup: State | None) -> _Range | None:
    """What the mirror can add to the backup of a stream that has lost messages."""
    point = loss.get("recovery_point", "")
    covered_ns = time_ns(point) or (backup.last_ts if backup else 0)
    first = max(mirror.first_seq, backup.last_seq + 1 if backup and not point else 1)
    last = min(mirror.last_seq, origin.first_seq - 1) if origin and loss["id"] == _PURGED else mirror.last_seq
    if first > last or mirror.last_ts <= covered_ns:
        return None
    since = point or str(first)
    held = f"has messages after {point}" if point else f"has {sequences([(first, last)])}"
    if origin is None or loss["id"] == _PURGED or origin.last_seq < mirror.last_seq:
        return _Range(since, str(last), held)
    # The origin has passed the mirror's position, so the mirror has gone on to copy new messages.
    began = next((one for one in (origin.created, origin.first_ts) if one > covered_ns), 0)
    if not began:
        return _Range(since, str(last), f"{held}. The merge restores those twice that it has copied since the rollback")
    if mirror.first_ts >= began:
        return None
    return _Range(since, time_text(began - 1), held if mirror.last_ts < began else "can have later messages")


def _after_origin(mirror: State, origin: State) -> _Range | None:
    """What the mirror has beyond the end of a stream whose loss was accepted, for example by a restore."""
    if mirror.last_seq <= origin.last_seq:
        return None
    # Messages that were published since have taken sequences which the mirror has too.
    first = max(origin.last_seq + 1, mirror.first_seq)
    since = "" if origin.last_ts > mirror.last_ts else str(first)
    return _Range(since, str(mirror.last_seq), f"has {sequences([(first, mirror.last_seq)])}")


def _config(ask: Ask, own: ClusterVariables, label: str, mirror: Stream) -> Json:
    """The changes that turn the mirror's configuration into that of an origin which has no backup."""
    saved = {_label(one): one.get("config") for one in saved_state.read_if_usable(ask, own)[0].get("streams") or ()}
    wanted, given = saved.get(label) or {}, mirror["config"]
    names = sorted({*wanted, *given} - {"name"}) if wanted else ["mirror"]
    return {name: wanted.get(name) for name in names if wanted.get(name) != given.get(name)}


def _recovery(
    facts: ClusterFacts, label: str, mirror: Stream, wanted: _Range, config: Json, loss: Finding | None
) -> Recovery:
    name, origin = mirror["stream"], _source(mirror)["name"]
    only = f", but only for {', '.join(_filters(mirror))}" if _filters(mirror) and not name.startswith(BUCKETS) else ""
    detail = f"Its mirror {name} {wanted.held}{only}."
    account = index_of(facts).for_command(mirror["account"])
    # Mirrors are often excluded from backups.
    is_included = newest_backups(facts).get((mirror["account"], name), {}).get("status") not in (None, "carried")
    first = [
        f"# First save the messages of {origin} that only its mirror {name} has:",
        run("backup", {"backup_streams": [f"{account}>{name}"], "backup_exclude": "" if is_included else "[]"}),
    ]
    steps = []
    if _renames(mirror):
        detail += " The mirror stores them under other subjects, so an application has to publish them again."
    else:
        variables = {
            "restore_account": account,
            "restore_streams": [name],
            "restore_stream_name": origin,
            "restore_on_conflict": "merge",
            "restore_since": wanted.since,
            "restore_until": wanted.until,
            **({"restore_config": config} if config else {}),
        }
        steps += [f"# Recover the newer messages of {origin} from its mirror {name}:", run("restore", variables)]
        is_rewound = any(one.rewinds(mirror["config"]) for one in cluster.lines_of(ran(facts.get("cluster")), mirror))
        if is_rewound and not (loss and loss["id"] == _PURGED):
            again = {"restore_account": account, "restore_streams": [name], "restore_on_conflict": "replace"}
            steps += [
                f"# This nats-server version damages {name} while {origin} is behind it. Restore the mirror too:",
                run("restore", again),
            ]
    return {
        "origin": label,
        "mirror": _label(mirror),
        "detail": detail,
        "first": first,
        "steps": steps,
        "is_reported": loss is not None,
    }


def with_mirrors(findings: t.Iterable[Finding], recoveries: t.Sequence[Recovery]) -> list[Finding]:
    """The findings, which name the mirrors, and one more for each origin that had none."""
    details = {one["origin"]: one["detail"] for one in recoveries}
    found: list[Finding] = [
        {**one, "detail": f"{one['detail']} {details[one['objects'][0]]}"}
        if one["id"] in REPAIRABLE and one["objects"][0] in details
        else one
        for one in findings
    ]
    for one in (one for one in recoveries if not one["is_reported"]):
        detail = f"The stream was rolled back. {one['detail']} Until the stream gets there, the mirror copies nothing."
        remedy = (
            "Recover the messages with the commands under next. If the rollback was intentional, delete and recreate "
            f"{one['mirror']}."
        )
        objects = [one["origin"]]
        found.append(
            {"id": "stream_incomplete", "severity": "warning", "objects": objects, "detail": detail, "remedy": remedy}
        )
    return found
