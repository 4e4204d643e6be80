# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The merge logs of an account in an object store: `<account>/merges/<hash>.json`."""

from __future__ import annotations

import os

from ..._base.files import MANIFEST_FILE, make_directories, read_bytes, replace_file
from ..._store.place import StoreError
from ..._store.store import Store
from ..errors import BackupError
from ..local import merge_log
from ..local.directory import os_errors
from .layout import is_own


def _key(account: str, stream: str) -> str:
    return f"{account}/merges/{merge_log.file_name(stream)}"


def load_if_possible(store: Store, account: str, stream: str) -> list[merge_log.MergeRecord]:
    """As the function of that name for a directory."""
    key = _key(account, stream)
    try:
        return merge_log.parse(store.read(key), key)
    except (StoreError, BackupError):
        return []


def download(store: Store, account: str, path: str) -> None:
    """Copy all logs into the account's temporary directory `path`. Raises StoreError and PathError."""
    directory = os.path.join(path, merge_log.DIRECTORY)
    for one in store.list(f"{account}/merges"):
        if is_own(one.key):
            with os_errors(directory):
                make_directories(directory)
                replace_file(os.path.join(directory, one.key.rpartition("/")[2]), store.read(one.key))


def upload(store: Store, account: str, path: str, stream: str) -> None:
    """Store the log of a stream from the account's temporary directory `path`. Raises StoreError and OSError."""
    content = read_bytes(merge_log.account_log(path, stream), MANIFEST_FILE)
    store.put(_key(account, stream), [content], len(content))
