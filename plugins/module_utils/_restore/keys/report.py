# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Counts what became of all keys, and describes the first ones of each kind."""

from __future__ import annotations

import base64

from ..._base.times import format_ns
from ..._nats.model import Json
from .plan import Status
from .revisions import Key, Revision, Revisions
from .value import is_text
from .write import Written

#: So many keys of each status are described.
MOST_LISTED = 10_000
# Bytes that are shown of one value, and of all.
_MOST_SHOWN, _ALL_SHOWN = 64 << 10, 8 << 20


class Report:
    """`counts`: of all keys. `listed`: keys that differ from the moment, by name, as results have them."""

    def __init__(self, revisions: Revisions, *, show_values: bool) -> None:
        self._revisions = revisions
        self._room = _ALL_SHOWN if show_values else -1
        self.counts = dict.fromkeys(Status, 0)
        self.listed: list[Json] = []

    def add(self, key: Key, written: Written) -> None:
        """Note what became of a key."""
        self.counts[written.status] += 1
        if written.status is Status.UNCHANGED or self.counts[written.status] > MOST_LISTED:
            return
        entry = {"key": key.name, "status": written.status.value}
        more = {"revision": written.revision, "reason": written.reason}
        sides = {"live": self._described(key.now), "wanted": self._described(key.then)}
        self.listed.append({**entry, **sides, **{name: one for name, one in more.items() if one}})

    def names(self, status: Status) -> list[str]:
        """The listed keys with a status."""
        return [one["key"] for one in self.listed if one["status"] == status.value]

    def _described(self, revision: Revision | None) -> Json | None:
        if revision is None or not revision.digest:
            return None
        found: Json = {"revision": revision.sequence, "time": format_ns(revision.time_ns), "bytes": revision.size}
        size = revision.size + revision.headers[1]
        if size > min(self._room, _MOST_SHOWN):
            return found
        self._room -= size
        value = self._revisions.value(revision)
        if is_text(value.data) and "".join(value.data.decode().split()).isprintable():
            found["value"] = value.data.decode()
        else:
            found["value_base64"] = base64.b64encode(value.data).decode()
        if value.headers:
            found["headers"] = [b": ".join(one).decode(errors="backslashreplace") for one in value.headers]
        return found
