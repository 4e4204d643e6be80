# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Change the copy of a replicated stream, so that a single server loads it."""

from __future__ import annotations

import json
import os
import typing as t

from .._archive.v1.encode import meta_members
from .._files.reading import STORE_FILE, read_bytes
from .._files.writing import replace_file


def with_one_replica(path: str, stream: str, consumers: t.Iterable[str]) -> None:
    """Set the replicas of a stream to 1, with new checksums. C(path): of the copied stream.

    Its replicated consumers get as many as the stream has, so also after a restore with more.

    Raises OSError, and ValueError if a configuration cannot be read.
    """
    _change(path, stream, 1)
    for name in consumers:
        _change(os.path.join(path, "obs", name), f"{stream}/{name}", 0)


def _change(path: str, key: str, replicas: int) -> None:
    config: t.Any = json.loads(read_bytes(os.path.join(path, "meta.inf"), STORE_FILE))
    if int(config.get("num_replicas") or 0) > 1:
        for name, content in meta_members("", key, {**config, "num_replicas": replicas}):
            replace_file(os.path.join(path, name), content)
