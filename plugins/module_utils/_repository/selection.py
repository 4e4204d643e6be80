# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Selects the streams of an account: by name or glob, and by the host that is to back them up."""

from __future__ import annotations

import dataclasses
import fnmatch
import glob
import hashlib
import re
import typing as t

from .._base.notes import Note
from .._nats.errors import OptionsError

# Not inside the brackets of a glob.
_BETWEEN = re.compile(r"[,;\s]+(?![^[]*\])")


def selected(name: str, streams: t.Sequence[str], exclude: t.Sequence[str] = ()) -> bool:
    """Whether a name is or matches one of `streams`, and none of `exclude`. For what people typed, use `Selector`."""
    # A runbook passes the name of each stream of its plan, and fnmatch is slow for thousands of patterns.
    chosen = "*" in streams or name in streams or any(_matches(name, one) for one in streams)
    return chosen and not (exclude and any(_matches(name, one) for one in exclude))


def _matches(name: str, pattern: str) -> bool:
    return name == pattern or fnmatch.fnmatchcase(name, pattern)


def is_glob(entry: str) -> bool:
    """Whether an entry has a wildcard."""
    return any(character in entry for character in "*?[")


def patterns(entries: t.Iterable[str], names: t.Collection[str]) -> tuple[str, ...]:
    """The names and globs in what a person typed. Only the names that exist tell `A,B` from `A` and `B`."""
    found: list[str] = []
    for entry in entries:
        parts = [part for part in _BETWEEN.split(entry) if part]
        whole = parts in ([entry], []) or any(_matches(name, entry) for name in names)
        # An error about an entry without any known name quotes all of it.
        found += parts if not whole and any(part in names or is_glob(part) for part in parts) else [entry]
    return tuple(found)


def is_one_name(entries: t.Sequence[str]) -> bool:
    """Whether these entries select at most one stream, whichever streams exist."""
    return len(entries) == 1 and not is_glob(entries[0]) and not _BETWEEN.search(entries[0])


class Selector:
    """The streams that the options streams and exclude choose among `names`. `name in selector` asks for one.

    An entry that is the name of a stream means only that stream, also if it looks like a glob, as `T[1]` does.
    """

    def __init__(self, names: t.Iterable[str], streams: t.Iterable[str], exclude: t.Iterable[str] = ()) -> None:
        self.names = frozenset(names)
        self._typed = {"streams": patterns(streams, self.names), "exclude": patterns(exclude, self.names)}
        #: The entries of streams that are names, not globs.
        self.named = tuple(one for one in self._typed["streams"] if one in self.names or not is_glob(one))
        #: Those of them that no stream has.
        self.missing = tuple(one for one in self.named if one not in self.names)
        #: Globs that mean the same also among other names.
        self.streams, self.exclude = (tuple(map(self._glob, typed)) for typed in self._typed.values())

    def _glob(self, entry: str) -> str:
        return glob.escape(entry) if entry in self.names else entry

    def __contains__(self, name: str) -> bool:
        return selected(name, self.streams, self.exclude)

    def require_named(self) -> None:
        """Raise OptionsError if a stream that the user named does not exist."""
        if self.missing:
            raise OptionsError(
                f"Stream {self.missing[0]} does not exist in this account. Check the name. Available streams: "
                f"{', '.join(sorted(self.names)[:20]) or 'none'}.",
                error="stream_not_found",
            )

    def warnings(self, what: str = "stream") -> tuple[Note, ...]:
        """One for each option with entries that match nothing.

        They are notices, so critical_warnings does not make errors of them: a pattern may wait for its streams.
        """
        found = []
        for option, typed in self._typed.items():
            idle = [
                one
                for one in dict.fromkeys(typed)
                if one != "*" and one not in self.names and not any(_matches(name, one) for name in self.names)
            ]
            if idle:
                text = f"{option}: no {what} matches {', '.join(map(repr, idle))}. Check the spelling."
                found.append(Note("option_unmatched", text, cause=option))
        return tuple(found)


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
                f"shard_host {self.host} is not in shard_hosts ({', '.join(self.hosts)}). List all participating "
                "hosts, and use the same list on each."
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
        raise OptionsError("shard_host and shard_hosts are required together. Set both or neither.")
    return Shard(host, tuple(dict.fromkeys(hosts)))
