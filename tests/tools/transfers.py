# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Copies and fetches without a module, for unit tests and benchmarks."""

from __future__ import annotations

import os

from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.repository import DirectoryRepository
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.remote.download import Download, Wanted
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.remote.inherited import Heir
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.remote.repository import StoreRepository
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.remote.sending import CopyOptions
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.remote.shards import ShardRun, ShardUpload
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.remote.upload import SetUpload


def _sides(path, store, heir=None, **given):
    options = CopyOptions(**given)
    return (
        DirectoryRepository(path),
        StoreRepository(store, os.path.basename(path), list, options),
        options,
        heir or Heir(),
    )


def copy_sets(path, store, **options):
    """Returns what was copied, and the sets in the store."""
    upload = SetUpload(*_sides(path, store, **options))
    upload.run()
    return upload.copied, upload.there


def copy_part(path, store, shard, run, *, stale=False, **options):
    """Also returns the hosts that the set waits for."""
    upload = ShardUpload(*_sides(path, store, **options), ShardRun(shard, run, stale))
    upload.run()
    return upload.copied, upload.there, upload.waits_for


def fetch_set(store, account, path, name, *, identities, parallel, check, **wanted):
    """Returns the finished download."""
    source = StoreRepository(store, account, lambda: identities)
    download = Download(source, DirectoryRepository(path), Wanted(name, **wanted), parallel, check=check)
    download.run()
    return download
