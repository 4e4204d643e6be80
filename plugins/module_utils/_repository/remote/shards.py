# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Sets that several hosts make together. Each host sends its streams. The last one publishes the set.

`<account>/parts/<host>.json` is what a host has sent last. `<account>/parts/<host>/evidence.json` are its notes.
"""

from __future__ import annotations

import contextlib
import dataclasses
import datetime
import itertools
import json
import os
import typing as t

from ..._base import shapes as s
from ..._base.locks import hold
from ..._base.paths import account_directory_name
from ..._base.shapes import stamped
from ..._store.place import MissingObjectError, StoreError
from ..._store.store import Store
from ..._store.versions import Locks
from .. import formats
from ..errors import PathError
from ..local.sets import BackupSet, is_set_name, newest, refuse_newer_set, set_name, sets_of
from ..selection import Shard
from . import layout
from .evidence import keep_sets, save_evidence
from .inherited import Heir, last_sets
from .journal import set_key
from .last_copy import last_copy, remember, remember_newest
from .listing import StoredData
from .marks import using
from .ownership import readable_set, require_own, require_unused
from .results import distrust_damaged
from .sending import contents_of, described, lock_set, store_data, with_names
from .upload import Copied, CopyOptions, require_elsewhere

# `set`: the text of the object that the part would have if it were a set.
_PART = s.record({"run": s.text, "name": s.text, "set": s.text})


def copy_part(
    path: str, store: Store, shard: Shard, run: str, *, stale: bool = False, heir: Heir | None = None, **given: t.Any
) -> tuple[list[Copied], list[str], list[str]]:
    """Send this host's part of the newest set. `run`: the same text on all hosts that work at the same time.

    `stale`: the backup of this run has failed, so the newest set is from an earlier one.
    Returns what was sent, the names of all sets there, and the hosts that the set waits for.

    Raises StoreError, BackupError.
    """
    account, place, local = os.path.basename(path), str(store.place), sets_of(path)
    options, heir = CopyOptions(**given), heir or Heir()
    refuse_newer_set(local)
    one, there = newest(local), layout.set_names(store, account)
    before, inherits = _require_place(path, store, shard, local, there, options.take_over)
    if one is None and options.check:
        return [], there, []  # a real run makes a backup first
    if one is None:
        raise PathError(f"{path} contains no finished backup set. Run a backup first.", error="set_not_found")
    hold(one.path)
    one = _carried(one) if stale else one
    if options.locks is not None:
        options.locks.require()
    require_elsewhere(store, [one])
    # Hosts with different lists would leave out streams that each of them expects from another one.
    run = json.dumps([run, *sorted(shard.hosts)])
    index, contents = contents_of(one, shard)
    about = described(
        one, index, contents, options.recipients, options.metadata_recipients, locked=options.locks is not None
    )
    about = with_names(about, index) if options.show_names else about
    with contextlib.nullcontext() if options.check else using(store, account) as mark:
        holdings = StoredData(store, account, at_once=True)
        if before:
            distrust_damaged(holdings, [before])
            holdings.is_whole(before)
        last = last_sets(holdings, there)
        heir.require_streams(store, [before] if before and inherits else [], one)
        resumes = one.name in last_copy(path, place).sending and not (before and before.name == one.name)
        lacking = [file for file in about.objects if options.resend or not holdings.has(file, about, resumes=resumes)]
        copied = [Copied(one.name, len(lacking), sum(file.size for file in lacking))]
        if mark is None:
            return copied, there, []
        notes = _part(account, shard.host)
        # First the notes: when the new set is there, an older one goes unless they say that it is needed.
        if inherits:
            keep_sets(store, notes, add=(each.name for each in last))
        needed = save_evidence(path, store, notes, ()).needed
        remember(path, place, sending=[*([before.name] if before else []), one.name])
        readers = {each.digest.sha256: each.chunks for each in contents}
        about = store_data(holdings, about, readers, lacking, options.parallel, options.locks)
        mark.renew()
        part = json.dumps(stamped({"run": run, "name": one.name, "set": layout.set_bytes(about).decode()})).encode()
        store.put(f"{notes}.json", [part], len(part))
        absent = _publish(store, account, shard, run, options)
    there = layout.set_names(store, account)
    others = set(needed).intersection(there) - set(last_copy(path, place).needed)
    # A set that is released stays as long as it is the newest.
    if free := heir.released(path, store, account, others, one, shard):
        keep_sets(store, notes, remove=free)
    remember_newest(path, place, max(there, default=""))
    return copied, there, absent


def _carried(one: BackupSet) -> BackupSet:
    """An old set, as a set of this run would have its streams. Without it, the other hosts would get no set either."""
    if one.about is None:
        return one
    why = "the backup failed on the host assigned to this stream"
    members = {
        name: dataclasses.replace(member, status="carried", reason=why) if member.status == "current" else member
        for name, member in one.streams.items()
    }
    return dataclasses.replace(one, about=dataclasses.replace(one.about, streams=members, complete=False))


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


def _require_place(
    path: str, store: Store, shard: Shard, local: t.Sequence[BackupSet], names: t.Sequence[str], take_over: str
) -> tuple[layout.StoredSet | None, bool]:
    """Raise BackupError if others use the place. Returns this host's part there, and whether it takes anything over.

    Each host answers for its own part. So a new host may join those that have made the newest set.
    """
    account, inherits = os.path.basename(path), False
    if names:
        last = readable_set(store, account, names[-1])
        if last and not set(last.hosts).intersection(shard.hosts):
            inherits = require_own(path, store, local, last.name, last, take_over)
    else:
        require_unused(store, account)
    try:
        found = _read_part(store, account, shard.host)
    except StoreError as exc:
        if exc.error != "backup_invalid":
            raise
        found = None  # this run writes it again
    if found is None:
        return None, inherits
    _run, part = found
    return part, require_own(path, store, local, part.name, part, take_over) or inherits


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
    whole = dataclasses.replace(
        first,
        name=max(one.name for one in parts.values()),
        finished_at=max(one.finished_at for one in parts.values()),
        names=tuple(sorted(name for one in parts.values() for name in one.names)),
        complete=all(one.complete for one in parts.values()),
        objects=tuple(tags),
        metadata=frozenset(digest for one in parts.values() for digest in one.metadata),
        tags=tuple(tags.values()),
        more=tuple(one.index for one in others),
        hosts=tuple(shard.hosts),
    )
    names = layout.set_names(store, account)
    # The indexes of the newest set can be damaged, and no host has them any more.
    last = readable_set(store, account, names[-1]) if names and not options.resend else None
    if last and _stands_for(last, whole, holdings, options.locks):
        whole = last
    else:
        if names and whole.name <= names[-1]:
            whole = dataclasses.replace(whole, name=set_name(datetime.datetime.now(datetime.timezone.utc), names))
        # If another host has just done the same, its set stays.
        store.create(set_key(account, whole.name), layout.set_bytes(whole))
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
