# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Finds the backups that show an account as it was at a moment.

A full backup shows the moment when it was made. Increments also show earlier ones, so a later set can be the best one.
An archive that follows the account removes sets. Then only a later set has the last backup of a quiet stream.
"""

from __future__ import annotations

import contextlib
import dataclasses
import datetime
import os
import typing as t

from ..._base.files import UnreadableError
from ..._base.locks import hold
from ..._base.notes import Note
from ..._base.times import parse_ns
from ..._nats.model import Json
from ..._snapshot.errors import FormatError
from ..errors import InvalidBackupError, PathError
from ..manifest import Manifest, load_manifest, tails_of
from .set_file import Member
from .sets import BackupSet, choose, in_ns, parse_moment

# The status of a member of `AsOf.carried` whose chain has ended. No file has it.
_CHAIN_ENDED = "chain_ended"


@dataclasses.dataclass(frozen=True)
class AsOf:
    """`chosen`: the newest set from before the moment; `None` if there is none.

    `later`: the first set after it, or the newest one. `held`: for streams whose backups in later sets show the
    moment, the directories of these backups. `time_ns`: the moment in nanoseconds since 1970. `carried`: streams
    whose backups end before the moment, because later ones failed or cannot be read, or their chain has ended.
    """

    time_ns: int
    chosen: BackupSet | None
    later: BackupSet
    held: dict[str, str]
    carried: dict[str, Member]


def as_of(sets: t.Sequence[BackupSet], path: str, before: str) -> AsOf:
    """The backups for a moment. Raises PathError if nothing reaches back to it."""
    later = [one for one in sets if one.finished_ns > in_ns(before)]
    chosen, missing = None, None
    try:
        chosen = choose(sets, path, before=before)
    except PathError as exc:
        missing = exc
    found = backups_at(chosen, later, before)
    if found is None:
        raise t.cast("PathError", missing)
    return found


def backups_at(
    chosen: BackupSet | None,
    later: t.Iterable[BackupSet],
    before: str,
    fetch: t.Callable[[BackupSet, t.AbstractSet[str]], None] = lambda _set, _streams: None,
) -> AsOf | None:
    """The same, given the sets around the moment; `None` if nothing reaches back to it. `fetch` provides manifests."""
    moment, unread, seen = parse_moment(before), dict[str, BackupSet](), []
    successors: dict[str, Manifest] = {}

    def manifests(one: BackupSet, names: t.AbstractSet[str]) -> dict[str, Manifest]:
        seen.append(one)
        fetch(one, names)
        read = _manifests(one, names, unread)
        successors.update((name, manifest) for name, manifest in read.items() if begins_at(manifest) > moment)
        return read

    found = held_backups(chosen, later, moment, manifests, ends_at)
    if not (chosen or found):
        return None
    for place in {one.path for one in found.values()}:
        hold(place)
    members = {name: one.streams[name] for name, one in found.items()}
    carried = {name: one for name, one in members.items() if one.status == "carried" and not _current(one, moment)}
    for name, damaged in unread.items():
        taken = found.get(name, chosen)
        member = taken.streams.get(name) if taken and taken.name < damaged.name else None
        if member is not None and member.digest != damaged.streams[name].digest:
            carried[name] = dataclasses.replace(
                member, reason=f"its manifest in backup set {damaged.name} cannot be read"
            )
    if chosen:
        fetch(chosen, successors.keys() - found.keys())
    for name, successor in successors.items():
        if (taken := found.get(name, chosen)) and _has_gap(taken, name, successor, moment):
            carried.setdefault(name, dataclasses.replace(taken.streams[name], status=_CHAIN_ENDED))
    return AsOf(
        in_ns(before),
        chosen,
        seen[0] if seen else t.cast("BackupSet", chosen),
        {name: os.path.join(one.path, name) for name, one in found.items()},
        carried,
    )


def _has_gap(one: BackupSet, stream: str, successor: Manifest, moment: datetime.datetime) -> bool:
    """Whether a chain ends before the moment, and the stream got messages before its next full backup."""
    member = one.streams.get(stream)
    if member is None or member.status != "current" or _current(member, moment):
        return False
    last = _manifests(one, {stream}, {}).get(stream)
    reached = successor.chain["after"] if successor.chain else successor.state.last_seq
    return bool(last and last.chain and last.created == successor.created and last.state.last_seq < reached)


def older_backup(subject: str, stream: str, member: Member) -> Note:
    """The warning for a backup that is older than the user has asked for. `subject`: names the stream or bucket."""
    cause, why = "later_backups_failed", f"and was carried over because later backups failed: {member.reason}"
    if member.status == _CHAIN_ENDED:
        cause, why = _CHAIN_ENDED, "when its backup chain ended. Later messages are in the next full backup."
    text = f"{subject}: its backup is from {member.current_at or 'an earlier backup set'}, {why}"
    return Note("older_backup", text, cause=cause, stream=stream)


def begins_at(manifest: Manifest) -> datetime.datetime:
    """The first moment that a backup can show."""
    return parse_moment(manifest.chain["since"] if manifest.chain else manifest.started_at)


def ends_at(path: str, manifest: Manifest) -> datetime.datetime:
    """The last moment that a backup can show."""
    from ..._snapshot.increments.reader import last_moment  # noqa: PLC0415  few runs need it, and it loads slowly

    ended = parse_moment(manifest.started_at)
    if manifest.chain is None:
        return ended
    try:
        newest = last_moment(os.path.join(path, tails_of(manifest)[-1]), manifest.chain["last_at"])
    except UnreadableError:
        raise
    except (FormatError, OSError, IndexError):
        return ended  # a check names the damage, and earlier moments may be intact
    return datetime.datetime.fromtimestamp(newest.time_ns / 1e9, datetime.timezone.utc)


def held_backups(
    chosen: BackupSet | None,
    later: t.Iterable[BackupSet],
    moment: datetime.datetime,
    manifests: t.Callable[[BackupSet, t.AbstractSet[str]], t.Mapping[str, Manifest]],
    ends: t.Callable[[str, Manifest], datetime.datetime],
) -> dict[str, BackupSet]:
    """For each stream, the later set that shows the moment better than the set `chosen` from before it.

    That is the first backup that reaches the moment, or else the last one from before it. `later`: the oldest first.
    `manifests` reads those of some streams. `ends`: as `ends_at`.
    """
    known = {name: member.digest for name, member in chosen.streams.items()} if chosen else {}
    if chosen and chosen.complete and known and all(_current(one, moment) for one in chosen.streams.values()):
        return {}  # Nothing had changed by then, so damage in later sets does not matter.
    held: dict[str, BackupSet] = {}
    settled: set[str] = set()
    for one in later:
        members = dict(one.streams.items())
        unsettled = {name for name in members.keys() - settled if members[name].status in ("current", "carried")}
        for name, manifest in manifests(one, unsettled).items():
            if begins_at(manifest) > moment:
                settled.add(name)  # later sets also begin after it
                continue
            reaches = manifest.chain is not None and ends(os.path.join(one.path, name), manifest) >= moment
            if reaches or _current(members[name], moment):
                settled.add(name)
            elif manifest.chain is None and parse_moment(manifest.finished_at) > moment:
                continue  # its transfer ran at the moment, so it may have younger messages
            if reaches or members[name].digest != known.get(name):
                held[name] = one
        # A set that was fetched for some streams says nothing of the others.
        if members and one.complete and settled.issuperset(members):
            break
    return held


def _current(member: Member, moment: datetime.datetime) -> bool:
    """Whether a run found the stream as in this backup, at the moment or after it."""
    return bool(member.current_at) and parse_moment(member.current_at) >= moment


def _manifests(one: BackupSet, names: t.AbstractSet[str], unread: dict[str, BackupSet]) -> dict[str, Manifest]:
    """The manifests of these streams. `unread` gets this set for each stream whose manifest is missing or damaged."""
    found = {}
    for name in names:
        with contextlib.suppress(InvalidBackupError):
            found[name] = load_manifest(os.path.join(one.path, name))
        if not found.get(name):
            unread[name] = one
    return {name: manifest for name, manifest in found.items() if manifest}


# ------------------------------------------------------------
# Says which moments of a stream its backups can restore, and which are gaps.


def restorable(backups: t.Iterable[Json]) -> list[Json]:
    """The ranges and gaps of each stream. `backups`: as from jetstream_backup_info. Damaged ones do not count."""
    found: dict[tuple[str, str], list[Json]] = {}
    for one in backups:
        if one["valid"] and one.get("started_at"):
            account = str(one.get("account_name") or one.get("account") or "")
            found.setdefault((account, str(one["stream"])), []).append(_range(one))
    answer = []
    for (account, stream), ranges in sorted(found.items()):
        joined = _joined(ranges)
        gaps = [{"from": one["to"], "to": other["from"]} for one, other in zip(joined, joined[1:])]
        answer.append({"account": account, "stream": stream, "ranges": joined, "gaps": gaps})
    return answer


def _range(one: Json) -> Json:
    """From when a backup began to when it last was what the stream is.

    Between two increments, every stream lacks the messages that came and went. Where acknowledgements delete messages,
    that is the rule, and `exact` is false.
    """
    ends = max(one["started_at"], one.get("current_at") or one["started_at"], key=parse_ns)
    exact = not one.get("increments") or one["config"].get("retention", "limits") == "limits"
    return {"from": one.get("since") or one["started_at"], "to": ends, "exact": exact}


def _joined(ranges: t.Iterable[Json]) -> list[Json]:
    joined: list[Json] = []
    for one in sorted(ranges, key=lambda each: (parse_ns(each["from"]), parse_ns(each["to"]))):
        last = joined[-1] if joined else None
        if last is None or parse_ns(one["from"]) > parse_ns(last["to"]):
            joined.append(dict(one))
            continue
        last.update(to=max(last["to"], one["to"], key=parse_ns), exact=last["exact"] and one["exact"])
    return joined
