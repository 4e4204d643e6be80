# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Find the replicated streams of an encrypted store. Only a server with the key can read their configurations."""

from __future__ import annotations

import dataclasses
import json
import os
import typing as t

from .._files.reading import STORE_FILE
from .._files.room import temporary_place
from .._files.writing import copy_file
from .._nats.release_lines import ServerText
from .._repository.disk import make_directories
from .._server.local import LocalServer
from .._server.scratch import Scratch
from .salvage import SalvageOptions
from .store import Stored

_CONFIGURATION = ("meta.inf", "meta.key", "meta.sum")
#: Streams for one private server. The end of its log must have the lines about all of them.
_AT_ONCE, _LINES = 100, 10_000


async def with_replicas_known(root: str, stored: t.Sequence[Stored], options: SalvageOptions) -> list[Stored]:
    """The streams, with C(several) set. A stream in doubt stays as it is, so the run tries to save it."""
    several: set[Stored] = set()
    for account in sorted({one.account for one in stored}):
        own = [one for one in stored if one.account == account and one.encrypted and options.key]
        for start in range(0, len(own), _AT_ONCE):
            several.update(await _refused_as_replicated(root, own[start : start + _AT_ONCE], options))
    return [dataclasses.replace(one, several=one in several) for one in stored]


async def _refused_as_replicated(root: str, streams: t.Sequence[Stored], options: SalvageOptions) -> list[Stored]:
    """Let a private server load the configurations of one account's streams, without their messages."""
    scratch = Scratch(temporary_place())
    try:
        _copy_configurations(root, scratch.path, streams)
        async with LocalServer(
            options.binary,
            scratch.path,
            (streams[0].account,),
            start_timeout=options.start_timeout,
            options={"jetstream": {"key": options.key, "cipher": options.cipher or "chachapoly"}},
        ) as server:
            log = server.log(_LINES)
    finally:
        scratch.remove()
    return [
        one
        for one in streams
        if f"stream {json.dumps(one.stream, ensure_ascii=False)}: {ServerText.REPLICATED.value}" in log
    ]


def _copy_configurations(root: str, copy: str, streams: t.Sequence[Stored]) -> None:
    for one in streams:
        make_directories(os.path.join(copy, one.path))
        for path in (os.path.join(one.path, name) for name in _CONFIGURATION):
            if os.path.isfile(os.path.join(root, path)):
                copy_file(os.path.join(root, path), os.path.join(copy, path), STORE_FILE)
