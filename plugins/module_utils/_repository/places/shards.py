# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Sets that several hosts make together. Each host sends its streams. The last one publishes the set.

C(<account>/parts/<host>.json) is what a host has sent last. C(<account>/parts/<host>/evidence.json) are its notes.
"""

from __future__ import annotations

import dataclasses
import datetime
import json
import os
import typing as t

from ..._files.holding import hold
from ..._files.names import directory_of
from ..._shape import schema as s
from ..._shape.versions import stamped
from ..._store.errors import MissingObjectError, StoreError
from ..._store.store import Store
from ..._store.versions import Locks
from .. import file_formats
from ..errors import PathError
from ..selection import Shard
from ..sets.sets import BackupSet, is_set_name, newest, refuse_newer_set, set_name, sets_of
from . import layout
from .at_work import using
from .evidence import save_evidence
from .last_copy import remember, remember_newest
from .sending import contents_of, described, is_there, send, with_names
from .strangers import readable_set, require_own, require_unused
from .upload import Copied, lock_set, require_elsewhere

# C(set): the text of the object that the part would have if it were a set.
_PART = s.record({"run": s.text, "name": s.text, "set": s.text})


def copy_part(
    path: str,
    store: Store,
    shard: Shard,
    run: str,
    *,
    recipients: t.Sequence[str],
    show_names: bool = False,
    parallel: int,
    check: bool,
    locks: Locks | None = None,
    take_over: str = "",
    resend: bool = False,
    stale: bool = False,
) -> tuple[list[Copied], list[str], list[str]]:
    """Send this host's part of the newest set. C(run): the same text on all hosts that work at the same time.

    C(stale): the backup of this run has failed, so the newest set is from an earlier one.
    Returns what was sent, the names of all sets there, and the hosts that the set waits for.

    Raises StoreError, BackupError.
    """
    account, local = os.path.basename(path), sets_of(path)
    refuse_newer_set(local)
    one, before = newest(local), _require_place(path, store, shard, local, take_over)
    if one is None and check:
        return [], layout.set_names(store, account), []  # a real run makes a backup first
    if one is None:
        raise PathError(f"{path} has no finished set. Run a backup first.", error="set_not_found")
    hold(one.path)
    one = _carried(one) if stale else one
    if locks is not None:
        locks.require()
    require_elsewhere(store, [one])
    # Hosts with different lists would leave out streams that each of them expects from another one.
    run = json.dumps([run, *sorted(shard.hosts)])
    index, contents = contents_of(one, shard)
    if check:
        stored = {} if resend else layout.stored_data(store, account)
        missing = [each.digest.size for each in contents if not is_there(each.digest, stored, recipients)]
        return [Copied(one.name, len(missing), sum(missing))], layout.set_names(store, account), []
    with using(store, account) as mark:
        stored = {} if resend else layout.stored_data(store, account)
        lacking = [each for each in contents if not is_there(each.digest, stored, recipients)]
        send(store, account, [(each.digest, each.chunks) for each in lacking], recipients, parallel)
        about = described(one, index, contents, recipients, locked=locks is not None)
        about = with_names(about, index) if show_names else about
        if locks is not None:
            locks.hold(f"{account}/data/{name}" for name in about.data)
        if mark is not None:
            mark.renew()
        # First the notes: when the new set is there, an older one goes unless they say that it is needed.
        save_evidence(path, store, _part(account, shard.host), ())
        remember(path, str(store.place), sending=[*before, one.name])
        part = json.dumps(stamped({"run": run, "name": one.name, "set": layout.set_bytes(about).decode()})).encode()
        store.put(f"{_part(account, shard.host)}.json", [part], len(part))
        absent = _publish(store, account, shard, run, locks, anew=resend)
    copied = Copied(one.name, len(lacking), sum(each.digest.size for each in lacking))
    there = layout.set_names(store, account)
    remember_newest(path, str(store.place), max(there, default=""))
    return [copied], there, absent


def _carried(one: BackupSet) -> BackupSet:
    """An old set, as a set of this run would have its streams. Without it, the other hosts would get no set either."""
    if one.about is None:
        return one
    why = "the backup failed on the host that has this stream"
    members = {
        name: dataclasses.replace(member, status="carried", reason=why) if member.status == "current" else member
        for name, member in one.streams.items()
    }
    return dataclasses.replace(one, about=dataclasses.replace(one.about, streams=members, complete=False))


def _part(account: str, host: str) -> str:
    return f"{account}/parts/{directory_of(host)}"


def _read_part(store: Store, account: str, host: str) -> tuple[str, layout.StoredSet] | None:
    """The run in which a host has sent its last part, and that part. Raises StoreError."""
    key = f"{_part(account, host)}.json"
    try:
        body = file_formats.read_note(store.read(key), _PART, f"{store.place}: {key}")
        if not is_set_name(body["name"]):
            raise ValueError("its name is not that of a set")
    except MissingObjectError:
        return None
    except ValueError as exc:
        raise StoreError(f"{store.place}: {key} cannot be read: {exc}.", error="backup_invalid") from None
    return body["run"], layout.parse_set(body["set"].encode(), body["name"], f"{store.place}: {key}")


def _require_place(path: str, store: Store, shard: Shard, local: t.Sequence[BackupSet], take_over: str) -> list[str]:
    """Raise BackupError if others use the place. Returns the name of this host's part there, if it has one.

    Each host answers for its own part. So a new host may join those that have made the newest set.
    """
    account = os.path.basename(path)
    names = layout.set_names(store, account)
    if names:
        last = readable_set(store, account, names[-1])
        if last and not set(last.hosts).intersection(shard.hosts):
            require_own(path, store, local, last.name, last, take_over)
    else:
        require_unused(store, account)
    try:
        found = _read_part(store, account, shard.host)
    except StoreError as exc:
        if exc.error != "backup_invalid":
            raise
        found = None  # this run writes it again
    if found is None:
        return []
    _run, part = found
    require_own(path, store, local, part.name, part, take_over)
    return [part.name]


def _publish(store: Store, account: str, shard: Shard, run: str, locks: Locks | None, *, anew: bool) -> list[str]:
    """Publish the set if all parts of this run are there; else return the hosts whose parts are missing.

    C(anew): also if the newest set has the same data. Its indexes can be damaged, and no host has them any more.
    """
    parts: dict[str, layout.StoredSet] = {}
    stored = layout.stored_data(store, account)
    for host in shard.hosts:
        its_run, part = _read_part(store, account, host) or ("", None)
        if part and its_run == run and all(is_there(file, stored, part.recipients) for file in part.objects):
            parts[host] = part
    if len(parts) < len(shard.hosts):
        return [host for host in shard.hosts if host not in parts]
    if len({layout.data_name("", one.recipients) for one in parts.values()}) > 1:
        raise StoreError(
            "The hosts encrypt for different recipients. Give the same recipients on all hosts.",
            error="invalid_options",
        )
    first, *others = (parts[host] for host in shard.hosts)
    whole = dataclasses.replace(
        first,
        name=max(one.name for one in parts.values()),
        finished_at=max(one.finished_at for one in parts.values()),
        names=tuple(sorted(name for one in parts.values() for name in one.names)),
        complete=all(one.complete for one in parts.values()),
        objects=tuple({file.sha256: file for one in parts.values() for file in one.objects}.values()),
        more=tuple(one.index for one in others),
        hosts=tuple(shard.hosts),
    )
    names = layout.set_names(store, account)
    last = readable_set(store, account, names[-1]) if names and not anew else None
    if last and _data(last) == _data(whole):
        whole = last
    else:
        if names and whole.name <= names[-1]:
            whole = dataclasses.replace(whole, name=set_name(datetime.datetime.now(datetime.timezone.utc), names))
        # If another host has just done the same, its set stays.
        store.create(layout.set_key(account, whole.name), layout.set_bytes(whole))
    if locks is not None:
        # The hosts have locked their parts. A set of an earlier run has other indexes.
        indexes = {layout.data_name(one.sha256, whole.recipients) for one in (whole.index, *whole.more)}
        lock_set(store, account, whole, indexes, locks)
    return []


def _data(one: layout.StoredSet) -> tuple[bool, str, set[str]]:
    """What distinguishes two sets. Every run writes new indexes, because they have times in them."""
    indexes = {one.index.sha256, *(each.sha256 for each in one.more)}
    return one.complete, layout.data_name("", one.recipients), {file.sha256 for file in one.objects} - indexes
