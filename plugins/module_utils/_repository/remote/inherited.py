# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Keeps the sets of a lost host while they have messages that the backups of the new one lack.

The old host would have noted a stream that is gone or went back. The new host has never seen it. So the last sets of
the old one count as needed at the place, until a comparison finds nothing lost, or a person gives the streams up.
"""

from __future__ import annotations

import dataclasses
import functools
import typing as t

from ..._base.notes import Note
from ..._base.times import now
from ..._nats.metadata import merged_at
from ..._nats.model import Json, StreamInfo, StreamState, is_queue
from ..._snapshot.states import time_ns
from ..._store.place import StoreError
from ..._store.store import Store
from ..checks.compare import advised, went_back
from ..errors import BackupError, InvalidBackupError
from ..local import merge_log
from ..local.merge_log import in_effect
from ..local.set_file import Vanished
from ..local.sets import BackupSet
from ..local.stream_directory import directory_of
from ..manifest import Manifest, load_manifest
from ..selection import Shard, selected
from . import layout
from .last_copy import last_copy, remember
from .listing import StoredData
from .ownership import readable_set
from .records import PublicRecords
from .sets import Source, documents

#: The errors of a set that this run cannot open, while the store itself works.
CLOSED = ("wrong_key", "backup_invalid", "store_object_missing", "store_archived")


@dataclasses.dataclass
class Heir:
    """Compares inherited sets with the newest backups. `given_up`: globs of streams whose loss a person confirmed.

    The findings are in `vanished`, and in `notes` for sets that could not be compared.
    """

    #: Reads the secret keys. Most runs need none, and the key of an inventory can be on a stick that is not there.
    keys: t.Callable[[], list[t.Any]] = list
    given_up: t.Sequence[str] = ()
    vanished: dict[str, Vanished] = dataclasses.field(default_factory=dict)
    #: Streams, each with a set whose messages were found in the live stream.
    recovered: t.Container[tuple[str, str]] = ()
    #: For those of them that exist: the value of on_conflict that brings their messages back.
    advice: dict[str, str] = dataclasses.field(default_factory=dict)
    notes: list[Note] = dataclasses.field(default_factory=list)

    @functools.cached_property
    def _identities(self) -> list[t.Any]:
        return self.keys()

    def identities(self, recipients: t.Sequence[str]) -> list[t.Any]:
        """The keys for a set with these recipients. Raises StoreError."""
        try:
            return self._identities if recipients else []
        except StoreError as exc:
            if exc.error != "invalid_options":
                raise
            raise StoreError(exc.message, error="wrong_key") from None

    @property
    def gives_up_all(self) -> bool:
        """Whether no stream matters, so that no name has to be known."""
        return "*" in self.given_up

    def confirmed(self, stream: str) -> bool:
        """Whether a person has given the stream up."""
        return selected(stream, self.given_up)

    def require_streams(self, store: Store, inherited: t.Iterable[layout.StoredSet], own: BackupSet) -> None:
        """Raise BackupError if a set without streams would become the newest one. A restore takes that by default."""
        held = [one.name for one in inherited if one.files]
        if held and not any(member.digest for member in own.streams.values()) and not self.gives_up_all:
            raise BackupError(
                f"Backup set {own.path} is empty, but set {held[0]} in {store.place} contains streams. Nothing was "
                "copied. If the cluster lost the streams, restore them from that set. If they were deleted on "
                'purpose, set given_up to "*".',
                error="account_emptied",
            )

    def lost_in(
        self,
        store: Store,
        account: str,
        name: str,
        newest: t.Mapping[str, Manifest],
        known: t.Collection[str] = (),
        shard: Shard | None = None,
    ) -> list[str] | None:
        """The streams whose messages only the set `name` has; `None` if it cannot be opened. Raises StoreError.

        `known`: what an earlier comparison found. Then only these streams count, and each must have its messages back.
        """
        lost = [stream for stream in known if not self.confirmed(stream)]
        if self.gives_up_all or (known and not lost):
            return []
        try:
            about = layout.read_set(store, account, name)
            opened = documents(Source(store, account, about, self.identities(about.recipients)))
        except (StoreError, InvalidBackupError) as exc:
            if isinstance(exc, StoreError) and exc.error not in (*CLOSED, "store_denied"):
                raise
            if not known:
                text = (
                    f"Backup set {name} in {store.place}/{account} is kept, because it could not be compared with "
                    f'the newest backups. {exc.message} If you no longer need it, set given_up to "*" for one '
                    "run."
                )
                self.notes.append(Note("not_compared", text, cause="set_unreadable"))
                return None
        else:
            before = {one.stream: one for one in opened.manifests.values() if not shard or shard.has(one.stream)}
            asked = [one for one in (lost if known else before) if one in before and not self.confirmed(one)]
            lost = [one for one in asked if not continues(before[one], newest.get(one), proven=bool(known))]
            merged = {
                one
                for one in lost
                if one in newest and not newest[one].suspect
                if (one, name) in self.recovered or _merged(store, account, before[one], newest[one])
            }
            lost = [one for one in lost if one not in merged]
        # A suspect backup has a warning of its own.
        for stream in (one for one in lost if not (one in newest and newest[one].suspect)):
            was = self.vanished.get(stream)
            gone = Vanished(name, now(), exists=stream in newest)
            if stream in newest:
                self.advice[stream] = advised(newest[stream].state, newest[stream].config, several=bool(was))
            self.vanished[stream] = dataclasses.replace(was, others=(*was.others, name)) if was else gone
        return lost

    def released(
        self, path: str, store: Store, account: str, names: t.Iterable[str], own: BackupSet, shard: Shard | None = None
    ) -> list[str]:
        """Those of the inherited sets that may go. The directory `path` remembers what is lost of the others."""
        place, free, pairs = str(store.place), [], []
        remembered = [one.partition("/") for one in last_copy(path, place).lost]
        names = sorted(names)
        newest = _manifests(own) if names else {}
        for name in names:
            known = [stream for its_set, _slash, stream in remembered if its_set == name]
            lost = self.lost_in(store, account, name, newest, known, shard)
            pairs += [f"{name}/{stream}" for stream in lost or ()]
            free += [name] if lost == [] else []
        remember(path, place, lost=pairs)
        return free


def _merged(store: Store, account: str, before: Manifest, after: Manifest) -> bool:
    """Whether the merge log shows that the later backup follows a complete merge of the earlier one."""
    info = StreamInfo(after.config, after.state, after.created)
    log = merge_log.of_stream(PublicRecords(store, account), before.stream).read_if_possible()
    return any(one.completes(before) and one in in_effect(log, one.target, info) for one in log)


def continues(before: Manifest, after: Manifest | None, *, proven: bool = False) -> bool:
    """Whether a later backup can stand for an earlier one of its stream.

    `proven`: it must also have a message from then. New messages soon have the sequences of lost ones.
    """
    if after is None or (after.suspect and not before.suspect) or went_back(before, after.state, after.config):
        return False
    return not (proven and before.state.messages) or reaches_back(after.state, after.config, before)


def reaches_back(state: StreamState, config: Json, before: Manifest) -> bool:
    """Whether the oldest message of a stream is not younger than the last one of a backup.

    A queue deletes the jobs that a merge has returned. Earlier releases noted that in its configuration.
    """
    if is_queue(config) and merged_at(config) > time_ns(before.started_at):
        return True
    return bool(state.messages) and time_ns(state.first_ts) <= time_ns(before.state.last_ts)


def last_sets(holdings: StoredData, there: t.Sequence[str]) -> list[layout.StoredSet]:
    """The newest set of a place. If it is damaged, also those before it, back to one that is whole."""
    found = []
    for name in reversed(there):
        about = readable_set(holdings.store, holdings.account, name)
        found += [about] if about else []
        if about and holdings.is_whole(about):
            break
    return found


def _manifests(one: BackupSet) -> dict[str, Manifest]:
    found = {name: load_manifest(directory_of(one.path, name)) for name, member in one.streams.items() if member.digest}
    return {name: manifest for name, manifest in found.items() if manifest}
