# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Selects the streams of an account: by name or glob, and by the host that is to back them up."""

from __future__ import annotations

import dataclasses
import fnmatch
import hashlib
import typing as t

from .._nats.errors import OptionsError


def selected(name: str, streams: t.Sequence[str], exclude: t.Sequence[str]) -> bool:
    """Whether a name matches one of the globs `streams` and none of `exclude`."""
    return any(fnmatch.fnmatchcase(name, glob) for glob in streams) and not any(
        fnmatch.fnmatchcase(name, glob) for glob in exclude
    )


def require_matches(names: t.Collection[str], streams: t.Sequence[str]) -> None:
    """Raise OptionsError if a stream that the user named does not exist."""
    for glob in streams:
        if not any(character in glob for character in "*?[") and glob not in names:
            raise OptionsError(
                f"There is no stream {glob} in this account. It has: {', '.join(sorted(names)[:20]) or 'no streams'}."
                " Correct the name.",
                error="stream_not_found",
            )


@dataclasses.dataclass(frozen=True)
class Shard:
    """The streams of one host, where several hosts share the work. `hosts`: all of them, in any order.

    Each stream has exactly one host. If a host is added or removed, only its own streams move (rendezvous hashing).
    """

    host: str
    hosts: tuple[str, ...]

    def __post_init__(self) -> None:
        if self.host not in self.hosts:
            raise OptionsError(
                f"shard_host is {self.host}, which is not in shard_hosts: {', '.join(self.hosts)}. Name all hosts that"
                " share the work, the same on each of them."
            )

    def has(self, stream: str) -> bool:
        """Whether this host backs up the stream."""
        return self.host == max(
            sorted(self.hosts), key=lambda host: hashlib.sha256(f"{host}\0{stream}".encode()).digest()
        )


def shard_of(host: str | None, hosts: t.Sequence[str]) -> Shard | None:
    """The shard of a host; nothing if the work is not shared. Raises OptionsError."""
    if not hosts and not host:
        return None
    if not (hosts and host):
        raise OptionsError("shard_host and shard_hosts belong together. Give both, or none.")
    return Shard(host, tuple(dict.fromkeys(hosts)))
