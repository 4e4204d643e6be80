# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The work with copies in an object store, without Ansible, as a process to be measured.

usage: place.py {libraries,copy,fetch,look,prune,history} OPTIONS (as JSON)
"""

from __future__ import annotations

import dataclasses
import datetime
import hashlib
import json
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path
from typing import Any

ACCOUNT = "APP"


def opened(store: dict[str, Any], place: str, *, brief: bool = False) -> Any:
    """The place, as the modules open it."""
    from ansible_collections.natsops.jetstream.plugins.module_utils._store.opening import open_store
    from ansible_collections.natsops.jetstream.plugins.module_utils._store.place import Login

    return open_store(place, Login(**store), brief=brief)


def libraries(store: dict[str, Any], place: str, path: str, recipients: list[str]) -> None:
    """What the libraries alone need: encrypt a file, and send so many bytes."""
    import obstore
    from obstore.store import S3Store

    if recipients:
        import pyrage

        pyrage.encrypt_file(path, "/dev/null", [pyrage.x25519.Recipient.from_str(one) for one in recipients])
    bucket, _slash, prefix = place.removeprefix("s3://").partition("/")
    client = S3Store(
        bucket,
        endpoint=store["endpoint"],
        region="us-east-1",
        access_key_id=store["access_key"],
        secret_access_key=store["secret_key"],
        virtual_hosted_style_request=False,
        client_options={"root_certificate": Path(store["ca_cert"]).read_text(encoding="utf-8")},
    )
    obstore.put(client, f"{prefix}/data", Path(path))


def copy(store: dict[str, Any], place: str, path: str, recipients: list[str]) -> None:
    """What jetstream_backup_copy does."""
    from tools.transfers import copy_sets

    there = opened(store, place)
    done, _names = copy_sets(path, there, recipients=recipients, every=False, parallel=4, check=False)
    assert [one.failure for one in done] == [None], done


def fetch(store: dict[str, Any], place: str, path: str) -> None:
    """What jetstream_backup_fetch does."""
    from tools.transfers import fetch_set

    there = opened(store, place)
    done = fetch_set(there, ACCOUNT, path, "latest", streams=["*"], identities=[], parallel=4, check=False)
    assert done.changed


def look(store: dict[str, Any], place: str, sets: int, streams: int) -> None:
    """What jetstream_backup_info does, and with `streams` also jetstream_backup_report."""
    from ansible_collections.natsops.jetstream.plugins.module_utils._repository.remote.sets import (
        Source,
        choose,
        set_heads,
    )

    there = opened(store, place)
    found = len(set_heads(there, ACCOUNT))
    assert found == sets, found
    if streams:
        backups = Source(there, ACCOUNT, choose(there, ACCOUNT, "latest"), []).manifests()
        assert len(backups) == streams, len(backups)


def prune(store: dict[str, Any], place: str, keep: int, removed: int) -> None:
    """What jetstream_backup_prune does."""
    from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.retention import Keep
    from ansible_collections.natsops.jetstream.plugins.module_utils._repository.remote.repository import StoreRepository

    done = StoreRepository(opened(store, place, brief=True), ACCOUNT).retention.prune(Keep(last=keep), check=False)
    assert len(done.removed) == removed, done
    assert done.freed, done
    assert done.freed.size, done


def history(store: dict[str, Any], place: str, sets: int) -> None:
    """Add sets of earlier days until the place has so many. In each of them, another version of one stream is stored.

    That adds four objects, as a real copy does: the data, two descriptions, and the list of the streams.
    """
    from ansible_collections.natsops.jetstream.plugins.module_utils._repository.manifest import FileDigest
    from ansible_collections.natsops.jetstream.plugins.module_utils._repository.remote import layout

    there = opened(store, place)
    names = layout.set_names(there, ACCOUNT)
    newest = layout.read_set(there, ACCOUNT, names[-1])
    index = there.read(layout.data_key(ACCOUNT, newest.index.sha256, ()))
    last = datetime.datetime.strptime(names[0], "%Y%m%dT%H%M%SZ")

    def add(day: int) -> None:
        moment = last - datetime.timedelta(days=day)
        own = []
        for content in (index + b" " * day, *(b"%d %d " % (day, number) * 200 for number in range(3))):
            own.append(FileDigest("", len(content), hashlib.sha256(content).hexdigest()))
            there.put(layout.data_key(ACCOUNT, own[-1].sha256, ()), [content], len(content))
        about = dataclasses.replace(
            newest,
            name=f"{moment:%Y%m%dT%H%M%SZ}",
            finished_at=f"{moment:%Y-%m-%dT%H:%M:%SZ}",
            index=own[0],
            objects=(*newest.objects, *own),
        )
        there.create(layout.set_key(ACCOUNT, about.name), layout.set_bytes(about))

    with ThreadPoolExecutor(8) as pool:
        list(pool.map(add, range(1, sets - len(names) + 1)))


if __name__ == "__main__":
    verbs = {one.__name__: one for one in (libraries, copy, fetch, look, prune, history)}
    verbs[sys.argv[1]](**json.loads(sys.argv[2]))
