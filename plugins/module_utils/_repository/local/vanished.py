# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Keeps track of streams that vanished or went back. Only a person can say if their messages were lost or deleted."""

from __future__ import annotations

import dataclasses
import typing as t

from ..._base.notes import Note
from ..._base.text import listing
from ..._base.times import now
from ..._nats.model import Json, StreamInfo, StreamState
from ..checks.compare import is_missed
from ..checks.recovery import Recovery
from ..errors import InvalidBackupError
from ..manifest import Manifest, load_manifest
from ..selection import Selector
from .merge_log import Merges
from .set_file import Vanished
from .sets import BackupSet
from .stream_directory import directory_of


def vanished_streams(
    sets: t.Sequence[BackupSet],
    previous: BackupSet | None,
    live: t.Mapping[str, StreamState | None],
    given_up: t.Sequence[str],
    recovered: t.Container[tuple[str, str]] = (),
    configs: t.Mapping[str, Json] | None = None,
    merges: t.Callable[[str], Merges] = lambda _stream: (),
    at: str = "",
) -> dict[str, Vanished]:
    """The vanished streams to note in the next set, after the set `previous`.

    `live`: the states of the account's streams; `None` for one that did not answer. `recovered`: streams, each with
    a set whose messages it has again. `given_up`: globs of losses that a person confirmed; their entries go with the
    last set that has their backup. Until then, old pictures of the cluster can still name them.
    `configs`, `merges`: the configurations and logged merges of the streams in `live`. `at`: the server time.
    """
    if previous is None or previous.about is None:
        return {}
    moment, there = now(), {one.name: one for one in sets}
    kept = {name: one.digest for name, one in previous.about.streams.items() if one.digest}
    found: dict[str, Vanished] = {}
    for name in {*previous.about.vanished, *kept}:
        was, state, exists = previous.about.vanished.get(name), live.get(name), name in live
        if was and state is not None:
            was = was.without([one for one in was.sets if one not in there or (name, one) in recovered])
        elif was and not (exists or was.given_up):
            was = was.without([one for one in was.sets if one in there and not _is_missed(there[one], name, at)])
        if was:
            found[name] = dataclasses.replace(was, exists=exists)
        info = None if state is None else StreamInfo((configs or {}).get(name, {}), state, "", answered_at=at)
        if name not in kept or (exists and (info is None or not _lacks(previous, name, info, merges(name)))):
            continue
        if (name, previous.name) in recovered or not (exists or _is_missed(previous, name, at)):
            continue
        if was is None or was.given_up:
            found[name] = Vanished(previous.name, moment, exists=exists)
        elif all(kept[name] != _digest(there.get(one), name) for one in was.sets):
            # It lost messages again, which came after the first loss.
            others = dict.fromkeys((*was.others, previous.name))
            found[name] = dataclasses.replace(found[name], others=tuple(others))
    confirmed = Selector(found, given_up)
    return {
        name: dataclasses.replace(one, given_up=moment) if name in confirmed and not one.given_up else one
        for name, one in sorted(found.items())
        if not (one.given_up and one.set not in there)
    }


def _digest(one: BackupSet | None, stream: str) -> str:
    member = one.about.streams.get(stream) if one and one.about else None
    return member.digest if member else ""


def _manifest(one: BackupSet, stream: str) -> Manifest | None:
    try:
        return load_manifest(directory_of(one.path, stream))
    except InvalidBackupError:
        return None


def _lacks(one: BackupSet, stream: str, info: StreamInfo, merges: Merges) -> bool:
    """Whether a stream in this state is known to lack messages that its backup in a set has."""
    manifest = _manifest(one, stream)
    return manifest is not None and Recovery(manifest, info, merges).shows_loss


def _is_missed(one: BackupSet, stream: str, at: str) -> bool:
    manifest = _manifest(one, stream)
    return manifest is None or is_missed(manifest, at)


def unconfirmed(one: BackupSet | None) -> dict[str, Vanished]:
    """The vanished streams of a set's file that nobody has given up."""
    about = one.about if one else None
    return {name: gone for name, gone in about.vanished.items() if not gone.given_up} if about else {}


def vanished_json(vanished: t.Mapping[str, Vanished], advice: t.Mapping[str, str] | None = None) -> list[Json]:
    """Those that nobody has given up, as results have them. `advice`: on_conflict for the streams that exist."""
    return [
        {"stream": name, "set": one.set, "since": one.since, "exists": one.exists, "others": list(one.others)}
        | ({"on_conflict": advice[name]} if advice and name in advice else {})
        for name, one in vanished.items()
        if not one.given_up
    ]


def loss_notes(vanished: t.Mapping[str, Vanished]) -> list[Note]:
    """A warning for each stream that is gone, or went back."""
    notes = []
    for name, one in sorted(vanished.items()):
        sets = listing(sorted({one.set, *one.others}), 5)
        if one.exists:
            text = (
                f"stream {name} was rolled back or recreated. The lost messages are kept in {sets} until you "
                "restore them or accept the loss with given_up."
            )
        else:
            text = (
                f"stream {name} no longer exists. Its last backup is kept in {sets} until you accept the loss with "
                "given_up."
            )
        notes.append(Note("stream_went_back" if one.exists else "stream_deleted", text, cause="set_kept", stream=name))
    return notes


def lacking(one: BackupSet, selector: Selector) -> list[Note]:
    """A warning if messages of the selected streams were lost before this set, and are in older ones."""
    return [
        Note(
            "stream_went_back",
            f"backup set {one.name} is missing messages that stream {name} had already lost. They are in set "
            f"{gone.set}.",
            cause="lost_before_set",
            stream=name,
        )
        for name, gone in sorted(unconfirmed(one).items())
        if name in selector
    ]
