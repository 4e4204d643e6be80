# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Keeps track of streams that vanished or went back. Only a person can say if their messages were lost or deleted."""

from __future__ import annotations

import dataclasses
import types
import typing as t

from ..._base.notes import Note
from ..._base.text import count, listing, moment
from ..._base.times import SECOND, format_time, now, parse_ns
from ..._nats.model import Json
from ..._snapshot.verdict import Kind, Verdict
from ..selection import Selector
from .set_file import PURGED, UNKNOWN, UNREADABLE, Vanished
from .sets import BackupSet

#: Verdicts by stream and set.
Verdicts = t.Mapping[tuple[str, str], Verdict]
#: The cause in a result, never in a set, if a stream has its messages again and no backup of them.
RESTORED = "restored"
# A purge can be deliberate. So one that may be a loss in disguise protects its set only for this long.
_PURGE_KEPT = 30 * 86400 * SECOND
# The causes of an entry, the least serious first. A certain loss has none.
_KINDS = {PURGED: Kind.PURGED, UNREADABLE: Kind.PURGED, UNKNOWN: Kind.UNKNOWN}


def known_kind(gone: Vanished) -> Kind:
    """What an entry says about its sets, for `Evidence.known`."""
    return _KINDS.get(gone.cause, Kind.RECREATED)


def vanished_streams(
    sets: t.Sequence[BackupSet],
    previous: BackupSet | None,
    live: t.Container[str],
    given_up: t.Sequence[str],
    verdicts: Verdicts,
    intact: t.Mapping[str, t.Sequence[str]] = types.MappingProxyType({}),
) -> dict[str, Vanished]:
    """The vanished streams to note in the next set, after the set `previous`.

    `live`: the account's streams. `given_up`: globs of losses that a person accepts. `verdicts`: a set without one
    stays as it is, except that the last backup of a missing stream is protected. `intact`: for the streams that are
    no longer suspect, the sets with the messages that were corrupt.
    """
    if previous is None or previous.about is None:
        return {}
    at, there = now(), {one.name: one for one in sets}
    kept = {name: one.digest for name, one in previous.about.streams.items() if one.digest}
    names = sorted({*previous.about.vanished, *kept})
    accepted, found, older = Selector(names, given_up), {}, _older_losses(previous, verdicts, intact)
    for name in names:
        gone, exists = previous.about.vanished.get(name), name in live
        if gone and gone.given_up:
            gone = _while_restorable(gone, name, sets)
        elif gone:
            pruned = [one for one in gone.sets if exists and one not in there]
            gone = _still_open(gone, {one: verdicts.get((name, one)) for one in gone.sets}, pruned, at)
        verdict = verdicts.get((name, previous.name))
        if name in kept and (_is_lost(verdict) if verdict else not exists):
            if gone is None or gone.given_up or all(kept[name] != _digest(there.get(one), name) for one in gone.sets):
                gone = with_set(gone, previous.name, cause_of(verdict), at)
        elif exists and name in accepted and (gone is None or gone.given_up):
            gone = _accepted_purge(sets, previous, verdict, at, is_named=name in given_up) or gone
        for one, cause in older.get(name, ()):
            gone = with_set(gone, one, cause, at)
        if gone:
            confirmed = gone.given_up or (at if name in accepted else "")
            found[name] = dataclasses.replace(
                gone, exists=exists, given_up=confirmed, others=tuple(sorted(gone.others))
            )
    return found


def _older_losses(
    previous: BackupSet, verdicts: Verdicts, intact: t.Mapping[str, t.Sequence[str]]
) -> dict[str, list[tuple[str, str]]]:
    """By stream, further sets with messages that the set `previous` lacks too, each with its cause."""
    protected, found = unconfirmed(previous), dict[str, list[tuple[str, str]]]()
    for name, one in sorted(verdicts):
        verdict = verdicts[name, one]
        # Only a restore since `previous` makes a run compare any other set.
        was_restored = one != previous.name and not (name in protected and one in protected[name].sets)
        if one in intact.get(name, ()) and verdict.is_loss:
            found.setdefault(name, []).append((one, UNREADABLE))
        elif was_restored and _is_lost(verdict):
            found.setdefault(name, []).append((one, cause_of(verdict)))
    return found


def _still_open(
    gone: Vanished, verdicts: t.Mapping[str, Verdict | None], pruned: list[str], at: str
) -> Vanished | None:
    """The entry without the sets that need no protection any more."""
    ended = [one for one in gone.sets if _ends(gone, verdicts[one], at)]
    left = gone.without([*ended, *pruned])
    # An entry has the cause of its most serious loss, which can have ended. So can the absence of the stream.
    is_unknown = left and (ended or not gone.exists) and all(cause_of(verdicts[one]) == UNKNOWN for one in left.sets)
    return dataclasses.replace(left, cause=UNKNOWN) if left and is_unknown else left


def _is_lost(verdict: Verdict) -> bool:
    return verdict.protects or verdict.may_mask_loss


def cause_of(verdict: Verdict | None) -> str:
    """The `cause` of an entry for this loss."""
    return next((word for word, kind in _KINDS.items() if verdict and verdict.kind is kind), "")


def with_set(gone: Vanished | None, name: str, cause: str, at: str) -> Vanished:
    """The entry with the set of a further loss. The more serious cause counts."""
    if gone is None or gone.given_up:
        return Vanished(name, at, cause=cause)
    cause = max(cause, gone.cause, key=list(_KINDS).index) if cause and gone.cause in _KINDS else ""
    later = gone.later if name in gone.sets else {**gone.later, name: at}
    return dataclasses.replace(gone, others=tuple({*gone.others, name} - {gone.set}), cause=cause, later=later)


def _ends(gone: Vanished, verdict: Verdict | None, at: str) -> bool:
    """Whether a verdict ends the protection of a set."""
    if verdict is None or verdict.protects:
        return False
    if gone.cause == UNREADABLE:
        return not verdict.is_loss
    return not (gone.cause == PURGED and verdict.is_loss and parse_ns(at) < parse_ns(gone.latest) + _PURGE_KEPT)


def _while_restorable(gone: Vanished, stream: str, sets: t.Sequence[BackupSet]) -> Vanished | None:
    """An accepted entry moves to older sets as its own are pruned. Without it, the timeline would reopen the loss."""
    if left := gone.without(set(gone.sets) - {one.name for one in sets}):
        return left
    older = (one for one in reversed(sets) if one.name < gone.set and (one.about is None or stream in one.streams))
    return next((dataclasses.replace(gone, set=one.name, others=(), later={}) for one in older), None)


def _accepted_purge(
    sets: t.Sequence[BackupSet], previous: BackupSet, verdict: Verdict | None, at: str, *, is_named: bool
) -> Vanished | None:
    """The entry that accepts the purges of a stream. They have no entry of their own, because they protect no set."""
    if verdict and verdict.is_loss:
        return Vanished(previous.name, at, cause=PURGED)
    # A glob accepts only what a run sees, or each of its streams would get an entry.
    older = [one.name for one in sets if one.name < previous.name] if is_named else []
    return Vanished(older[-1], at, cause=PURGED) if older else None


def _digest(one: BackupSet | None, stream: str) -> str:
    member = one.about.streams.get(stream) if one and one.about else None
    return member.digest if member else ""


def unconfirmed(one: BackupSet | None) -> dict[str, Vanished]:
    """The vanished streams of a set's file that nobody has given up."""
    about = one.about if one else None
    return {name: gone for name, gone in about.vanished.items() if not gone.given_up} if about else {}


def vanished_json(vanished: t.Mapping[str, Vanished], advice: t.Mapping[str, str] | None = None) -> list[Json]:
    """Those that nobody has given up, as results have them. `advice`: on_conflict for the streams that exist."""
    return [
        {"stream": name, "set": one.set, "since": one.since, "exists": one.exists, "others": list(one.others)}
        | ({"cause": one.cause} if one.cause else {})
        | ({"on_conflict": advice[name]} if advice and name in advice else {})
        for name, one in vanished.items()
        if not one.given_up
    ]


def purge_note(stream: str, verdict: Verdict) -> Note:
    """The warning of the first backup after a purge."""
    removed = count(verdict.lost, "message")
    text = f"stream {stream}: a {verdict.removed_by} has removed {removed} of its previous backup."
    cause = "may_be_loss" if verdict.may_mask_loss else "purged"
    return Note("stream_purged", text, cause=cause, stream=stream, messages=verdict.lost)


def loss_notes(vanished: t.Mapping[str, Vanished]) -> list[Note]:
    """A warning for each stream that is gone, or went back."""
    return [_loss_note(name, one) for name, one in sorted(vanished.items())]


def _loss_note(name: str, gone: Vanished) -> Note:
    kept = f"kept in {listing(sorted(gone.sets), 5)} until"
    if not gone.exists:
        text = f"stream {name} no longer exists, or its server cannot load it. Its last backup is {kept} you accept "
        return Note("stream_deleted", text + "the loss with given_up.", cause="set_kept", stream=name)
    if gone.cause == RESTORED:
        text = f"stream {name} has its messages again, but this run did not back it up. Its earlier backup is {kept} "
        return Note("stream_went_back", text + "the stream is backed up.", cause="restored", stream=name)
    ending = "you restore them or accept the loss with given_up."
    if gone.cause == PURGED:
        end = moment(format_time(parse_ns(gone.latest) + _PURGE_KEPT))
        text = f"stream {name} was purged, or came back with part of its data. The messages are {kept} {end}, unless "
        return Note("stream_purged", text + ending, cause="set_kept", stream=name)
    if gone.cause == UNREADABLE:
        text = f"stream {name} has lost messages that were corrupt on the server's disk. They are {kept} {ending}"
        return Note("stream_went_back", text, cause="set_kept", stream=name)
    if gone.cause == UNKNOWN:
        text = f"stream {name} was recreated or restored, and nothing shows which. Its earlier messages are {kept} "
        return Note("stream_went_back", text + ending, cause="unproven", stream=name)
    text = f"stream {name} was rolled back or recreated. The lost messages are {kept} {ending}"
    return Note("stream_went_back", text, cause="set_kept", stream=name)


def lacking(one: BackupSet, selector: Selector) -> list[Note]:
    """A warning if messages of the selected streams were lost before this set, and are in older ones."""
    return [
        Note(
            "stream_purged" if gone.cause == PURGED else "stream_went_back",
            f"backup set {one.name} is missing messages that stream {name} had already lost. They are in set "
            f"{gone.set}.",
            cause="lost_before_set",
            stream=name,
        )
        for name, gone in sorted(unconfirmed(one).items())
        if name in selector
    ]
