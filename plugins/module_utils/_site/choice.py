# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Which streams of the other site have no mirror, and whether that is on purpose. Pure functions."""

from __future__ import annotations

import dataclasses
import typing as t

from .._archive.states import time_ns
from .._cluster.findings.finding import INFO, WARNING, Finding
from .._repository.selection import selected
from .._text.amounts import count


@dataclasses.dataclass(frozen=True)
class Choice:
    """The globs of the last setup. C(newest): when the newest stream that it saw was created, RFC 3339."""

    streams: t.Sequence[str]
    exclude: t.Sequence[str]
    newest: str

    def left_out(self, name: str, created: str) -> bool:
        """Whether the setup excludes a stream, or saw it and chose others. A stream that it refused is not left out."""
        if selected(name, self.exclude, ()):
            return True
        return 0 < time_ns(created) <= time_ns(self.newest) and not selected(name, self.streams, ())


def unmirrored_findings(streams: t.Mapping[str, bool]) -> list[Finding]:
    """The findings about streams without a mirror. C(streams): whether each one was left out on purpose."""
    missed, left = (tuple(sorted(name for name, one in streams.items() if one is wanted)) for wanted in (False, True))
    found = []
    if missed:
        detail = f"The loss of the other site would lose {count(len(missed), 'stream')} without a mirror."
        remedy = "Run jetstream_site_mirror. If a stream needs no mirror, add it to exclude."
        found.append(Finding("stream_not_mirrored", WARNING, missed, detail, remedy))
    if left:
        detail = f"The setup has left out {count(len(left), 'stream')}."
        found.append(Finding("stream_left_out", INFO, left, detail, "Nothing to do, if they need no mirror."))
    return found
