# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Collects the revisions of the chosen keys from backups and from the bucket, and pairs them by key."""

from __future__ import annotations

import itertools
import operator
import typing as t

from ..._nats.kv import prefix_of
from ..._nats.subjects import matches
from ..._snapshot.removal import NEVER, Rules, is_marker, time_to_live
from ..._snapshot.rewrite.selection import Selection
from ..._snapshot.v2.reader import Message
from .spool import Place, Spool
from .value import Value

_THEN, _NOW = 0, 1
_NOWHERE = (0, 0)


class Revision(t.NamedTuple):
    """One message of a key.

    - `after_backup`: its time if it is younger than the backup, else 0. That sorts it behind those of the backup.
    - `digest`: of its value; empty for a marker. `size`: of its value. `stored`: what it takes of the bucket's size.
    - `ends_ns`: when its age or its time to live runs out; 0 for never. `loses_ttl`: the bucket no longer allows that.
    - `headers`, `data`: where they are in the spool, if they were kept.
    """

    after_backup: int
    sequence: int
    time_ns: int
    digest: bytes
    size: int
    stored: int
    ends_ns: int
    loses_ttl: bool
    headers: Place
    data: Place


class Key(t.NamedTuple):
    """A key with its last revision at the moment, and its last one now. Each may be a marker, or missing."""

    name: str
    then: Revision | None
    now: Revision | None

    @property
    def revision(self) -> int:
        """The revision that a write expects."""
        return self.now.sequence if self.now else 0


def has_wildcard(key: str) -> bool:
    """Whether a token of a key is a wildcard."""
    return not {"*", ">"}.isdisjoint(key.split("."))


class Revisions:
    """The revisions of the keys that match `patterns`. `rules`: of the live bucket. `unmatched`: idle patterns."""

    def __init__(self, spool: Spool, bucket: str, patterns: t.Sequence[str], rules: Rules) -> None:
        self._spool, self._prefix, self._rules = spool, f"{prefix_of(bucket)}.", rules
        self._all = ">" in patterns
        self._wild = [one for one in patterns if one != ">" and has_wildcard(one)]
        self._plain = set(patterns) - {">", *self._wild}
        self.unmatched = set(patterns) - {">"}
        #: Has at least the messages of these keys.
        self.selection = Selection(subjects=() if self._all else tuple(self._prefix + one for one in patterns))

    def then(self, message: Message, rules: Rules, *, after_backup: bool = False) -> None:
        """Add a revision from up to the moment. `rules`: of the stream that held it."""
        self._add(message, _THEN, message.time_ns if after_backup else 0, rules, keep=True)

    def now(self, message: Message, *, keep: bool) -> None:
        """Add a revision of the live bucket. `keep`: also its value."""
        self._add(message, _NOW, 0, self._rules, keep=keep)

    def _add(self, message: Message, side: int, order: int, rules: Rules, *, keep: bool) -> None:
        name = message.subject[len(self._prefix) :]
        if not message.subject.startswith(self._prefix) or not self._chosen(name):
            return
        digest, headers, data = b"", _NOWHERE, _NOWHERE
        if not is_marker(message.header):
            value = Value.of(message.header, message.payload or b"", ttl=rules.ttl and self._rules.ttl)
            digest = value.digest
            if keep:
                headers, data = self._spool.keep(value.block), self._spool.keep(value.data)
        own = time_to_live(message.header) if rules.ttl else 0
        life = 0 if own == NEVER or not digest else min(filter(None, (own, rules.max_age)), default=0)
        ends = life and message.time_ns + life
        sizes = message.payload_size, self._rules.size(message)
        loses_ttl = bool(own) and not self._rules.ttl
        self._spool.add(
            (name, side, order, message.sequence, message.time_ns, digest, *sizes, ends, loses_ttl, headers, data)
        )

    def _chosen(self, name: str) -> bool:
        found = [one for one in self._wild if matches(name, one)] if self._wild else []
        if name in self._plain:
            found.append(name)
        self.unmatched.difference_update(found)
        return self._all or bool(found)

    def keys(self, moment_ns: int | None) -> t.Iterator[Key]:
        """Return each key once, by name. Revisions that had expired at the moment, if there is one, do not count."""
        for name, records in itertools.groupby(self._spool.records(), operator.itemgetter(0)):
            then = expired = now = None
            for record in records:
                one = Revision._make(record[2:])
                if record[1] == _NOW:
                    now = one
                elif moment_ns is not None and 0 < one.ends_ns <= moment_ns:
                    expired = one
                else:
                    then, expired = one, None
            if expired and now and expired.time_ns == now.time_ns:
                then = expired  # it is still there, so the limit was raised in time
            yield Key(name, then, now)

    def value(self, revision: Revision) -> Value:
        """Return the value of a revision that was kept."""
        block = self._spool.read(revision.headers) if revision.headers[1] else b""
        return Value.of(block, self._spool.read(revision.data), ttl=True)
