# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Sets that several hosts make together. Each host sends its streams. The last one publishes the set.

`<account>/parts/<host>.json` is what a host has sent last. `<account>/parts/<host>/evidence.json` are its notes.
"""

from __future__ import annotations

import dataclasses
import datetime
import itertools
import json
import typing as t

from ..._base import shapes as s
from ..._base.paths import account_directory_name
from ..._base.shapes import stamped
from ..._store.place import MissingObjectError, StoreError, ignoring
from ..._store.store import Store
from ..._store.versions import Locks
from .. import formats
from ..errors import PathError
from ..local.set_file import SetFile, content_of
from ..local.sets import is_set_name, newest, set_name
from ..repository import Repository
from ..selection import Shard
from . import layout
from .commits import mark_committed
from .evidence import keep_sets, save_evidence
from .inherited import Heir, last_sets
from .last_copy import remember, remember_newest
from .listing import StoredData
from .ownership import readable_set, require_own
from .repository import StoreRepository
from .results import distrust_damaged
from .sending import CopyOptions, lock_set, publish
from .upload import Upload, require_elsewhere

# `set`: the text of the object that the part would have if it were a set.
_PART = s.record({"run": s.text, "name": s.text, "set": s.text})


class ShardRun(t.NamedTuple):
    """`run`: the same on all hosts that work together. `stale`: its backup has failed, so the newest set is older."""

    shard: Shard
    run: str
    stale: bool = False


class ShardUpload(Upload):
    """Sends this host's part of the newest set."""

    def __init__(
        self, source: Repository, target: StoreRepository, options: CopyOptions, heir: Heir, part: ShardRun
    ) -> None:
        super().__init__(source, target, options, heir)
        self._shard, self._stale = part.shard, part.stale
        # Hosts with different lists would leave out streams that each of them expects from another one.
        self._run = json.dumps([part.run, *sorted(part.shard.hosts)])

    def _plan(self) -> None:
        """Each host answers for its own part. So a new host may join those that have made the newest set."""
        store, whole, before = self._store, self._local_sets(), None
        last = readable_set(store, self._account, self.there[-1]) if self.there else None
        with ignoring("backup_invalid"):  # this run writes it again
            _run, before = _read_part(store, self._account, self._shard.host) or ("", None)
        earlier = filter(None, [last if last and set(last.hosts).isdisjoint(self._shard.hosts) else None, before])
        taken = [require_own(self._path, store, whole, one.name, one, self._options.take_over) for one in earlier]
        self._before, self._inherits, self._newest = before, any(taken), newest(whole)
        if self._newest:
            require_elsewhere(store, [self._newest])
            self._heir.require_streams(store, [before] if before and self._inherits else [], self._newest)
        elif not self._check:  # a real run makes a backup first
            raise PathError(f"{self._path} contains no finished backup set. Run a backup first.", error="set_not_found")

    def _copy_sets(self) -> list[str]:
        store, account, one, before = self._store, self._account, self._newest, self._before
        if one is None or one.about is None:
            return []
        file, notes = _shard_of(one.about, self._shard, stale=self._stale), _part(account, self._shard.host)
        about, readers = self._described(dataclasses.replace(one, about=file), content_of(file))
        with self._marked() as mark:
            holdings = StoredData(store, account, at_once=True)
            if before:
                distrust_damaged(holdings, [before])
                holdings.is_whole(before)
            last = last_sets(holdings, self.there)
            resumes = one.name in self._said.sending and not (before and before.name == one.name)
            if mark is None:
                self._send(about, readers, holdings, resumes=resumes)
                return [one.name]
            # First the notes: when the new set is there, an older one goes unless they say that it is needed.
            if self._inherits:
                keep_sets(store, notes, add=(each.name for each in last))
            needed = save_evidence(self._path, store, notes, ()).needed
            remember(self._path, self._place, sending=[*([before.name] if before else []), one.name])
            about = self._send(about, readers, holdings, resumes=resumes)
            # A set that is released stays as long as it is the newest, or among the needs of the newest.
            needs = tuple(sorted(set(needed).difference(self._release(notes, needed, one, self._shard))))
            text = layout.set_bytes(dataclasses.replace(about, needs=needs)).decode()
            mark.renew()
            part = json.dumps(stamped({"run": self._run, "name": one.name, "set": text})).encode()
            store.put(f"{notes}.json", [part], len(part))
            self.waits_for = _publish(store, account, self._shard, self._run, self._options)
        self.there = self._target.set_names()
        remember_newest(self._path, self._place, max(self.there, default=""))
        return [one.name]


def _shard_of(file: SetFile, shard: Shard, *, stale: bool) -> SetFile:
    """The file of a set with only the streams of a shard. Without a `stale` part, the other hosts would get no set."""
    why = "the backup failed on the host assigned to this stream"
    members = {
        name: dataclasses.replace(one, status="carried", reason=why) if stale and one.status == "current" else one
        for name, one in file.streams.items()
        if shard.has(name)
    }
    vanished = {name: gone for name, gone in file.vanished.items() if shard.has(name)}
    return dataclasses.replace(file, streams=members, vanished=vanished, complete=file.complete and not stale)


def _part(account: str, host: str) -> str:
    return f"{account}/parts/{account_directory_name(host)}"


def _read_part(store: Store, account: str, host: str) -> tuple[str, layout.StoredSet] | None:
    """The run in which a host has sent its last part, and that part. Raises StoreError."""
    key = f"{_part(account, host)}.json"
    try:
        body = formats.read_note(store.read(key), _PART, f"{store.place}: {key}")
        if not is_set_name(body["name"]):
            raise ValueError("its backup set name is invalid")
    except MissingObjectError:
        return None
    except ValueError as exc:
        raise StoreError(f"{store.place}: {key} cannot be read: {exc}.", error="backup_invalid") from None
    return body["run"], layout.parse_set(body["set"].encode(), body["name"], f"{store.place}: {key}")


def _publish(store: Store, account: str, shard: Shard, run: str, options: CopyOptions) -> list[str]:
    """Publish the set if all parts of this run are there; else return the hosts whose parts are missing."""
    parts: dict[str, layout.StoredSet] = {}
    holdings = StoredData(store, account, at_once=True)
    for host in shard.hosts:
        its_run, part = _read_part(store, account, host) or ("", None)
        if part and its_run == run and holdings.is_whole(part):
            parts[host] = part
    if len(parts) < len(shard.hosts):
        return [host for host in shard.hosts if host not in parts]
    if len({one.key_digest for one in parts.values()}) > 1:
        raise StoreError(
            "The shard hosts encrypt for different recipients. Use the same recipients and metadata_recipients on "
            "every host.",
            error="invalid_options",
        )
    first, *others = (parts[host] for host in shard.hosts)
    tags = {file: tag for one in parts.values() for file, tag in zip(one.objects, one.tags or itertools.repeat(""))}
    latest = max(parts.values(), key=lambda one: one.timing.on_server(one.finished_at))
    whole = dataclasses.replace(
        first,
        name=max(one.name for one in parts.values()),
        finished_at=latest.finished_at,
        timing=latest.timing,
        names=tuple(sorted(name for one in parts.values() for name in one.names)),
        complete=all(one.complete for one in parts.values()),
        objects=tuple(tags),
        metadata=frozenset(digest for one in parts.values() for digest in one.metadata),
        tags=tuple(tags.values()),
        more=tuple(one.index for one in others),
        hosts=tuple(shard.hosts),
        needs=tuple(sorted({name for one in parts.values() for name in one.needs})),
        merging=tuple(sorted({name for one in parts.values() for name in one.merging})),
    )
    names = layout.set_names(store, account)
    # The indexes of the newest set can be damaged, and no host has them any more.
    last = readable_set(store, account, names[-1]) if names and not options.resend else None
    if last and _stands_for(last, whole, holdings, options.locks):
        whole = dataclasses.replace(last, needs=whole.needs, merging=whole.merging)
        if whole != last:
            publish(store, account, whole, replace=True)
    else:
        if names and whole.name <= names[-1]:
            whole = dataclasses.replace(whole, name=set_name(datetime.datetime.now(datetime.timezone.utc), names))
        # Another host can have just done the same.
        publish(store, account, whole, replace=False)
        mark_committed(store, account, whole)
    if options.locks is not None:
        lock_set(store, account, whole, options.locks)
    return []


def _stands_for(last: layout.StoredSet, new: layout.StoredSet, holdings: StoredData, locks: Locks | None) -> bool:
    """Whether the newest set has the same data, in the same objects, so that no new one is needed."""
    same = (last.complete, last.files) == (new.complete, new.files)
    if not (same and last.key_digest == new.key_digest and holdings.is_whole(last)):
        return False
    tags = dict(zip(new.objects, new.tags))
    if any(tags.get(file, tag) != tag for file, tag in zip(last.objects, last.tags)):
        return False
    # The hosts have locked their parts. A set of an earlier run has other indexes.
    indexes = [layout.data_key(holdings.account, one.sha256, last.all_recipients) for one in (last.index, *last.more)]
    return locks is None or not locks.try_hold(indexes)
