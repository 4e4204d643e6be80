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
from ..._store.errors import MissingObjectError, StoreError
from ..._store.store import Store
from ..._store.versions import Locks
from .. import file_formats
from ..errors import PathError
from ..selection import Shard
from ..sets.sets import newest, set_name, sets_of
from . import layout
from .at_work import using
from .evidence import save_evidence
from .last_copy import remember_newest
from .sending import contents_of, described, is_there, send, with_names
from .upload import Copied, require_elsewhere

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
) -> tuple[list[Copied], list[str], list[str]]:
    """Send this host's part of the newest set. C(run): the same text on all hosts that work at the same time.

    Returns what was sent, the names of all sets there, and the hosts that the set waits for.

    Raises StoreError, InvalidBackupError, PathError.
    """
    account, one = os.path.basename(path), newest(sets_of(path))
    if one is None and check:
        return [], layout.set_names(store, account), []  # a real run makes a backup first
    if one is None:
        raise PathError(f"{path} has no finished set. Run a backup first.", error="set_not_found")
    hold(one.path)
    if locks is not None:
        locks.require()
    require_elsewhere(store, [one])
    # Hosts with different lists would leave out streams that each of them expects from another one.
    run = json.dumps([run, *sorted(shard.hosts)])
    index, contents = contents_of(one, shard)
    if check:
        stored = layout.stored_data(store, account)
        missing = [each.digest.size for each in contents if not is_there(each.digest, stored, recipients)]
        return [Copied(one.name, len(missing), sum(missing))], layout.set_names(store, account), []
    with using(store, account) as mark:
        stored = layout.stored_data(store, account)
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
        part = json.dumps({"run": run, "name": one.name, "set": layout.set_bytes(about).decode()}).encode()
        store.put(f"{_part(account, shard.host)}.json", [part], len(part))
        absent = _publish(store, account, shard, run, locks)
    copied = Copied(one.name, len(lacking), sum(each.digest.size for each in lacking))
    there = layout.set_names(store, account)
    remember_newest(path, str(store.place), max(there, default=""))
    return [copied], there, absent


def _part(account: str, host: str) -> str:
    return f"{account}/parts/{directory_of(host)}"


def _publish(store: Store, account: str, shard: Shard, run: str, locks: Locks | None) -> list[str]:
    """Publish the set if all parts of this run are there; else return the hosts whose parts are missing."""
    parts: dict[str, layout.StoredSet] = {}
    stored = layout.stored_data(store, account)
    for host in shard.hosts:
        key = f"{_part(account, host)}.json"
        try:
            body = file_formats.read(store.read(key), _PART)
        except MissingObjectError:
            continue
        except ValueError as exc:
            raise StoreError(f"{store.place}: {key} cannot be read: {exc}.", error="backup_invalid") from None
        part = layout.parse_set(body["set"].encode(), body["name"], f"{store.place}: {key}")
        if body["run"] == run and all(is_there(file, stored, part.recipients) for file in part.objects):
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
    )
    names = layout.set_names(store, account)
    if names and _is_same(store, account, names[-1], whole):
        whole = dataclasses.replace(whole, name=names[-1])
    else:
        if names and whole.name <= names[-1]:
            whole = dataclasses.replace(whole, name=set_name(datetime.datetime.now(datetime.timezone.utc), names))
        # If another host has just done the same, its set stays.
        store.create(layout.set_key(account, whole.name), layout.set_bytes(whole))
    if locks is not None:
        locks.hold([layout.set_key(account, whole.name)])
    return []


def _is_same(store: Store, account: str, name: str, whole: layout.StoredSet) -> bool:
    try:
        return _data(layout.read_set(store, account, name)) == _data(whole)
    except StoreError as exc:
        if exc.error != "backup_invalid":
            raise
        return False  # it is damaged, and a new one takes its place


def _data(one: layout.StoredSet) -> tuple[bool, str, set[str]]:
    """What distinguishes two sets. Every run writes new indexes, because they have times in them."""
    indexes = {one.index.sha256, *(each.sha256 for each in one.more)}
    return one.complete, layout.data_name("", one.recipients), {file.sha256 for file in one.objects} - indexes
