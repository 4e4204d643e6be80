# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What only a dead server has. Live servers list only live copies, so accounts and earlier pictures are asked too."""

from __future__ import annotations

import asyncio
import dataclasses
import typing as t

from ..._base.notes import Note
from ..._base.text import listing
from ..._base.times import SECOND
from ..._nats.api import JetStream
from ..._nats.errors import NatsError
from ..._nats.offline import ephemeral_among, is_generated
from ..._nats.pages import Lister, read_names
from ..._snapshot.ranges import Ranges
from ..._snapshot.states import Key, State
from ..accounts import AccountIndex
from ..findings.losses import Earlier
from .holdings import AccountNames, Held, LastPicture, live_keys
from .model import Picture, key_of


@dataclasses.dataclass(frozen=True)
class Inventory:
    """What would be lost with a server. `unknown`: accounts for which no source shows what the server had.

    `as_of`: for some accounts, the sources are only of this time (seconds since the epoch). `silent`: the accounts
    that could not be asked, each with the reason.
    """

    held: tuple[Held, ...]
    unknown: tuple[str, ...]
    notes: tuple[Note, ...] = ()
    as_of: float | None = None
    silent: t.Mapping[str, str] = dataclasses.field(default_factory=dict)

    @property
    def unseen(self) -> tuple[Held, ...]:
        """Items that no live server lists. Only accounts, an earlier picture or a backup show them."""
        return tuple(one for one in self.held if one.source != "servers")

    def without(self, streams: t.Container[Key]) -> Inventory:
        """The same without these streams and their consumers."""
        return dataclasses.replace(
            self, held=tuple(one for one in self.held if (one.account, one.stream) not in streams)
        )


def lists_its_streams(picture: Picture, peer: str) -> bool:
    """Whether the server lists its streams. A live server without JetStream still has its disk, but lists nothing."""
    server = picture.server(peer)
    return server.alive and server.seen and server.jetstream


def without_jetstream(picture: Picture) -> frozenset[str]:
    """Peer ids of dead servers, and of live members with JetStream off."""
    off = {one.peer for one in picture.servers if one.alive and one.member and not one.jetstream}
    return (picture.absent - picture.alive) | off


def of_servers(picture: Picture, peer: str) -> list[Held]:
    """Items in the lists of live servers that have all their live copies on `peer`."""
    found = []
    for item in picture.groups():
        live = {replica.peer for replica in item.group.replicas if replica.alive}
        if peer in item.group.peers and live <= {peer}:
            last = getattr(item, "last_seq", None)
            ephemeral = not getattr(item, "durable", True)
            found.append(Held(*key_of(item), "servers", last_seq=last, ephemeral=ephemeral))
    return found


def missing_names(picture: Picture, known: AccountNames) -> list[Held]:
    """Items of an account that the meta group lists but no live server has."""
    live = {stream.name: stream for stream in picture.streams if stream.account == known.account}
    # With two dead servers, a name does not show which of them had it.
    certain = picture.meta is None or len(picture.meta.members - picture.usable) <= 1
    found = [Held(known.account, name, certain=certain) for name in sorted(known.streams - live.keys())]
    for stream, names in sorted(known.consumers.items()):
        have = {consumer.name for consumer in live[stream].consumers} if stream in live else set()
        found.extend(Held(known.account, stream, name, certain=certain) for name in sorted(names - have))
    return found


def of_last_picture(picture: Picture, last: LastPicture, peer: str) -> list[Held]:
    """Items with a copy on `peer` in the earlier picture, and without a live copy now."""
    live = live_keys(picture)
    return [
        Held(*key, source="last_picture", last_seq=last_seq, as_of=last.taken, ephemeral=key in last.ephemeral)
        for key, (peers, last_seq) in sorted(last.copies.items())
        if peer in peers and key not in live
    ]


def take_inventory(
    picture: Picture,
    peer: str,
    names: t.Iterable[AccountNames] | None,
    last: LastPicture | None,
    backups: t.Iterable[KnownBackup] = (),
    *,
    unlisted: t.Iterable[str] = (),
) -> Inventory:
    """All that would be lost with `peer`, from all sources, and the accounts that no source covers.

    `unlisted`: accounts that could not answer. A backup does not cover an account, because it does not have newer
    streams, or streams that were left out.
    """
    have = newest(backups)
    held = {one.key: one for one in of_servers(picture, peer)}
    covered: set[str] = set()
    notes: list[Note] = []
    if lists_its_streams(picture, peer):
        return Inventory(tuple(with_backups(one, have) for one in held.values()), ())
    usable = last is not None and peer in last.listed
    if last is not None and not usable:
        text = (
            "The saved cluster state (last_picture) does not include this server's streams: the server did not "
            "list them at the time."
        )
        notes.append(Note("not_compared", text, cause="picture_incomplete"))
    if last is not None and usable:
        held.update((one.key, one) for one in of_last_picture(picture, last, peer))
        covered |= last.accounts
        age = max(picture.server_time_ns / SECOND - last.taken, 0.0)
        text = f"The saved cluster state (last_picture) is {age:.0f} s old and does not include streams created since."
        notes.append(Note("not_compared", text, cause="picture_old"))
    silent = {one.peer for one in picture.servers if one.member and not lists_its_streams(picture, one.peer)}
    asked = {known.account: known for known in names or ()}
    for known in asked.values():
        covered.add(known.account)
        # What the account does not list was deleted after the picture.
        held = {key: one for key, one in held.items() if one.source != "last_picture" or not known.lacks(key)}
        for one in missing_names(picture, known):
            # If the servers that it was on list their streams now, it has moved since the picture.
            then = last.copies[one.key][0] if last is not None and usable and one.key in last.copies else frozenset()
            if peer in then or not then & silent:
                held.setdefault(one.key, one)
    for one in of_backups(picture, have, asked, last, peer):
        held.setdefault(one.key, one)
    unknown = sorted({*picture.accounts.values(), *unlisted} - covered)
    items, presumed = _with_ephemeral([with_backups(held[key], have) for key in sorted(held)], asked.values(), last)
    dated = last.taken if last is not None and usable and not covered <= asked.keys() else None
    return Inventory(items, tuple(unknown), (*notes, *presumed), dated)


def _with_ephemeral(
    items: t.Sequence[Held], names: t.Collection[AccountNames], last: LastPicture | None
) -> tuple[tuple[Held, ...], list[Note]]:
    """Mark the ephemeral consumers. A name counts only where no source has more, and then with a warning."""
    ephemeral = {key for one in names for key in one.ephemeral}
    suggested = {key for one in names for key in one.presumed} - {*(last.copies if last else ())}
    presumed = [one for one in items if one.key in suggested and not one.backup]
    ephemeral.update(one.key for one in presumed)
    text = (
        f"Presumed ephemeral because of a generated name: {listing(one.label for one in presumed)}. The cluster does "
        "not list the configuration yet. A durable consumer would redeliver its messages."
    )
    marked = tuple(dataclasses.replace(one, ephemeral=True) if one.key in ephemeral else one for one in items)
    return marked, [Note("not_compared", text, cause="ephemeral")] if presumed else []


async def list_streams(api: Lister, account: str) -> frozenset[str]:
    """The names of all streams that the meta group lists for one account, also of those without a copy."""
    return await read_names(api, "STREAM.NAMES", "streams", f"list stream names of {account}")


async def list_names(api: JetStream, picture: Picture, account: str, peer: str) -> AccountNames:
    """Ask one account for all its names. The meta leader also lists streams that only dead servers have.

    Consumers are asked for only if `peer` may have some: it has a copy of their stream, or no live server has one.
    """
    streams = await list_streams(api, account)
    live = {stream.name: stream for stream in picture.streams if stream.account == account}
    touched = [name for name in sorted(streams) if name not in live or peer in live[name].group.peers]
    consumers = {}
    for name in touched:
        try:
            what = f"list consumer names of {account} > {name}"
            consumers[name] = await read_names(api, f"CONSUMER.NAMES.{name}", "consumers", what)
        except NatsError as exc:
            if exc.error != "stream_not_found":
                raise
    absent = {
        name: names - {one.name for one in live[name].consumers}
        if name in live
        else frozenset(filter(is_generated, names))
        for name, names in consumers.items()
    }
    # Each list request waits 4 s for the dead server.
    kinds = await asyncio.gather(*(ephemeral_among(api, name, names) for name, names in absent.items()))
    ephemeral = frozenset((account, name, one) for name, (proven, _guessed) in zip(absent, kinds) for one in proven)
    presumed = frozenset((account, name, one) for name, (_proven, guessed) in zip(absent, kinds) for one in guessed)
    return AccountNames(account, streams, consumers, ephemeral, presumed)


# ------------------------------------------------------------
# Streams as backups have them. Backups do not show which servers had the copies; pure.


@dataclasses.dataclass(frozen=True)
class KnownBackup:
    """A stream as its backup in `path` has it. `taken`: the time of the backup, in seconds since the epoch.

    `account` is a name or an id. `consumers` maps the names of consumers to the last sequence that they delivered.
    `ephemeral`: the names of those that are not durable. `state`: how far the stream was.
    `id`, `place`: identify the backup and its server in merge logs.
    """

    account: str
    stream: str
    path: str
    taken: float
    replicas: int = 1
    last_seq: int = 0
    consumers: t.Mapping[str, int] = dataclasses.field(default_factory=dict)
    ephemeral: frozenset[str] = frozenset()
    state: State | None = None
    id: str = ""
    place: str = ""
    #: The name of its account's directory in a repository.
    directory: str = ""
    #: As in `Earlier`.
    corrupt: Ranges = dataclasses.field(default_factory=Ranges)

    def renamed(self, accounts: AccountIndex) -> KnownBackup:
        """The same with the display name of its account."""
        return dataclasses.replace(self, account=accounts.of_stored(self.account))

    def earlier(self) -> Earlier:
        """The same as a source for `find_losses`."""
        state = self.state or State(self.account, self.stream, last_seq=self.last_seq)
        return Earlier(dataclasses.replace(state, account=self.account), self.taken, self.path, corrupt=self.corrupt)


def newest(backups: t.Iterable[KnownBackup]) -> list[KnownBackup]:
    """The newest backup of each stream."""
    found: dict[tuple[str, str], KnownBackup] = {}
    for one in backups:
        key = (one.account, one.stream)
        if key not in found or found[key].taken < one.taken:
            found[key] = one
    return [found[key] for key in sorted(found)]


def of_backups(
    picture: Picture,
    backups: t.Iterable[KnownBackup],
    names: t.Mapping[str, AccountNames],
    last: LastPicture | None,
    peer: str,
) -> list[Held]:
    """Items in a backup without a live copy, unless a better source says that they were elsewhere or are deleted.

    They are never certain: a backup does not show which server had the copies. Also, somebody may have deleted the
    stream after it.
    """
    live = live_keys(picture)
    found = []
    for backup in backups:
        items = {"": backup.last_seq, **backup.consumers}
        for consumer, last_seq in sorted(items.items()):
            key = (backup.account, backup.stream, consumer)
            if key in live or _ruled_out(key, backup.taken, names.get(backup.account), last, peer):
                continue
            ephemeral = consumer in backup.ephemeral
            held = Held(*key, "backup", certain=False, last_seq=last_seq, as_of=backup.taken, ephemeral=ephemeral)
            found.append(held)
    return found


def _ruled_out(
    key: tuple[str, str, str], taken: float, names: AccountNames | None, last: LastPicture | None, peer: str
) -> bool:
    """Whether the meta group or a newer picture shows that the item is gone, or was on another server."""
    if names is not None and names.lacks(key):
        return True
    if last is None or peer not in last.listed:
        return False
    if key in last.copies:
        return peer not in last.copies[key][0]
    return names is None and key[0] in last.accounts and last.taken > taken


def with_backups(held: Held, backups: t.Iterable[KnownBackup]) -> Held:
    """The item with the newest backup that has it."""
    for one in backups:
        if (one.account, one.stream) != (held.account, held.stream):
            continue
        if held.consumer and held.consumer not in one.consumers:
            continue
        last_seq = one.consumers[held.consumer] if held.consumer else one.last_seq
        return dataclasses.replace(
            held,
            backup=one.path,
            backup_taken=one.taken,
            last_seq=last_seq if held.last_seq is None else held.last_seq,
            ephemeral=held.ephemeral or held.consumer in one.ephemeral,
        )
    return held


def states(backups: t.Iterable[KnownBackup]) -> dict[str, dict[str, int]]:
    """Last sequences of replicated streams, by account and stream. The only copy of others may be on a dead server."""
    found: dict[str, dict[str, int]] = {}
    for one in backups:
        if one.replicas > 1:
            found.setdefault(one.account, {})[one.stream] = one.last_seq
    return found
