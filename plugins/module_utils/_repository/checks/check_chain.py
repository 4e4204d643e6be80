# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Checks the increments of a backup, and says which moments are lost with a damaged one."""

from __future__ import annotations

import os
import re
import typing as t

from ..._archive.data import Data
from ..._archive.errors import ArchiveError
from ..._archive.report import Problem
from ..._archive.tail.reader import read_moments
from ..._files.errors import why
from ..._text.times import format_ns
from ..directory import DATA_V1, DATA_V2
from ..manifest import Manifest, tails_of

_SET = re.compile(r"\d{8}T\d{6}Z")


def chain_problems(
    path: str, manifest: Manifest, data_of: t.Callable[[str], Data], stop: t.Callable[[], bool] | None, *, base: bool
) -> list[Problem]:
    """Read every increment. A damaged one makes later moments impossible to restore.

    C(data_of): a file by its name. C(base): whether the backup that they follow is good.
    """
    chain = manifest.chain or {}
    after, newest, found = chain["after"], chain["since"], 0
    if not base:
        count = chain["moments"]
        text = f"with the full backup, all {count} increments behind it are lost, so every moment since {newest}"
        older = _older_set(path)
        return [Problem("chain_lost", tails_of(manifest)[0], f"{text}. The set {older} is older" if older else text)]
    for name in tails_of(manifest):
        try:
            for one in read_moments(data_of(name), after, stop):
                after, newest, found = one.last_seq, format_ns(one.time_ns), found + 1
        except (ArchiveError, OSError) as exc:
            word, reason = (exc.error, exc.message) if isinstance(exc, ArchiveError) else ("unreadable", why(exc))
            lost = f"{chain['moments'] - found} of {chain['moments']} increments are lost"
            text = f"{reason}. {lost}. The newest moment that can be restored is {newest}"
            return [Problem(word, name, text)]
    return []


def _older_set(path: str) -> str:
    """The newest earlier set that has another full backup of the stream; empty if there is none."""
    above, stream = os.path.split(path)
    account, own = os.path.split(above)
    data = [name for name in (DATA_V2, DATA_V1) if os.path.isfile(os.path.join(path, name))]
    for name in sorted(os.listdir(account), reverse=True) if data and _SET.fullmatch(own) else ():
        others = [os.path.join(account, name, stream, one) for one in (DATA_V2, DATA_V1)]
        there = [one for one in others if os.path.isfile(one)]
        if name < own and there and not os.path.samefile(there[0], os.path.join(path, data[0])):
            return name
    return ""
