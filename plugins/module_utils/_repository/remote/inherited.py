# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Keeps the sets of a lost host while they have messages that the backups of the new one lack.

The old host would have noted a stream that is gone or went back. The new host has never seen it. So the last sets of
the old one count as needed at the place, until a comparison finds nothing lost, or a person gives the streams up.
"""

from __future__ import annotations

import contextlib
import dataclasses
import functools
import typing as t

from ..._base.notes import Note
from ..._base.times import now
from ..._snapshot.states import State, time_ns
from ..._snapshot.verdict import Evidence, Kind, Overlap, Question, Verdict, judge
from ..._store.place import StoreError, ignoring
from ..._store.store import Store
from ..checks.compare import advised, state_of
from ..checks.evidence import FindOverlap, Stored, restores_since
from ..checks.suspect import corruption, may_lack_more
from ..errors import BackupError, InvalidBackupError
from ..local import merge_log
from ..local.set_file import Vanished
from ..local.sets import BackupSet
from ..local.stream_directory import directory_of
from ..local.vanished import cause_of, unconfirmed, with_set
from ..manifest import Manifest, load_manifest
from ..selection import Shard, selected
from . import layout
from .evidence import LOST, Labels, sha256
from .last_copy import last_copy, remember
from .listing import StoredData
from .ownership import readable_set
from .records import PublicRecords
from .sets import Source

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
        find_overlap: FindOverlap,
        known: t.Collection[str] = (),
        shard: Shard | None = None,
    ) -> list[str] | None:
        """The streams whose messages only the set `name` has; `None` if it cannot be opened. Raises StoreError.

        `known`: the losses that this host has found before. It can name them even without a key.
        """
        lost = {stream: "" for stream in known if not self.confirmed(stream)}
        if self.gives_up_all or (known and not lost):
            return []
        try:
            before = self._source(store, account, name).manifests()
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
            before = {stream: one for stream, one in before.items() if not shard or shard.has(stream)}
            # After the first comparison, this host's own sets protect what a stream loses.
            asked = [one for stream, one in before.items() if stream in known or not known]
            recorded = known or self._recorded_losses(store, account, name)
            lost = self._compare(Labels(store, account), name, asked, newest, find_overlap, recorded)
            both = before.keys() & newest.keys()
            suspect = (one for one in both if may_lack_more(before[one].suspect, newest[one].suspect))
            lost.update({one: "" for one in suspect if not (one in lost or self.confirmed(one))})
        # A suspect backup has a warning of its own.
        for stream in (one for one in lost if not (one in newest and newest[one].suspect)):
            was = self.vanished.get(stream)
            gone = with_set(was, name, lost[stream], now())
            if stream in newest:
                self.advice[stream] = advised(newest[stream].state, newest[stream].config, several=bool(was))
            self.vanished[stream] = dataclasses.replace(gone, exists=stream in newest)
        return list(lost)

    def _compare(
        self,
        labels: Labels,
        name: str,
        backups: t.Iterable[Manifest],
        newest: t.Mapping[str, Manifest],
        find_overlap: FindOverlap,
        recorded: t.Container[str],
    ) -> dict[str, str]:
        """The streams that lack messages of their `backups` in the set `name`, each with the `cause` of its entry.

        New messages soon hide a loss, and this host can be lost too. So the store keeps a label for each.
        """
        logs, lost = merge_log.MergeLogs(PublicRecords(labels.store, labels.account)), {}
        for old in backups:
            stream, label = old.stream, f"{name}.{LOST}-{sha256(old.stream)[:32]}"
            lacks, cause = not self.confirmed(stream) and (stream, name) not in self.recovered, ""
            if lacks and (new := newest.get(stream)):
                known = Kind.RECREATED if stream in recorded or label in labels else None
                # The label outlasts the suspicion, which ends when the server stops counting its corrupt messages.
                is_corrupt = corruption(new.suspect) not in (None, corruption(old.suspect))
                verdict = None if is_corrupt else _judge(old, new, logs.merges(stream), known, find_overlap)
                lacks, cause = verdict is None or verdict.protects, cause_of(verdict)
            elif lacks:
                at = max((time_ns(one.finished_at) for one in newest.values()), default=0)
                lacks = judge(state_of(old), None, Evidence(at)).protects
            if lacks:
                labels.write(label)
                lost[stream] = cause
            else:
                labels.remove(label)
        return lost

    def _source(self, store: Store, account: str, name: str) -> Source:
        about = layout.read_set(store, account, name)
        return Source(store, account, about, self.identities(about.recipients))

    def _recorded_losses(self, store: Store, account: str, name: str) -> set[str]:
        """The streams for which a later set, also one of an earlier host, protects the set `name`."""
        for later in (one for one in reversed(layout.set_names(store, account)) if one > name):
            with ignoring(*CLOSED), contextlib.suppress(InvalidBackupError):
                losses = unconfirmed(self._source(store, account, later).backup_set)
                if streams := {stream for stream, one in losses.items() if name in one.sets}:
                    return streams
        return set()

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
            lost = self.lost_in(store, account, name, newest, functools.partial(_overlap, own, newest), known, shard)
            pairs += [f"{name}/{stream}" for stream in lost or () if stream in self.vanished]
            free += [name] if lost == [] else []
        remember(path, place, lost=pairs)
        return free


def _judge(old: Manifest, new: Manifest, log: merge_log.Merges, known: Kind | None, find: FindOverlap) -> Verdict:
    """What the stream of the backup `new` lacks of the inherited backup `old`."""
    before, after = state_of(old), state_of(new)
    merges = merge_log.without_login(log, merge_log.place_in(new), new.account, after)
    evidence = Evidence(after.read_ns, restores_since(before, merge_log.backup_id(old), merges), known)
    if judge(before, after, evidence).wants & {Question.END, Question.COUNT}:
        evidence = evidence._replace(overlap=find(before))
    return judge(before, after, evidence)


def _overlap(own: BackupSet, newest: t.Mapping[str, Manifest], before: State) -> Overlap | None:
    """Search the stream's backup in the local set `own`."""
    return Stored.at(state_of(newest[before.stream]), directory_of(own.path, before.stream)).overlap(before)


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
