# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Which consumers the option `reset_consumers` selects. Pure.

An entry is `CONSUMER` or `STREAM > CONSUMER`. Both parts are names or globs, and neither can contain `>`.
"""

from __future__ import annotations

import re
import typing as t

from ..._base.text import listing
from ..._nats.errors import OptionsError
from ..._nats.metadata import is_stand_in
from ..._repository.checks.compare import feeds_copy
from ..._repository.manifest import ConsumerRecord
from ..._repository.selection import patterns, selected
from ..._snapshot.reader import Consumer

_ARROW = re.compile(r"\s*>\s*")


def is_resettable(config: t.Mapping[str, t.Any]) -> bool:
    """Clients recreate ephemeral consumers, and a mirror or a sourcing stream decides where its own consumer is."""
    return bool(config.get("durable_name")) and not (feeds_copy(dict(config)) or is_stand_in(dict(config)))


def resettable(consumers: t.Iterable[Consumer | ConsumerRecord]) -> list[str]:
    """The names of those that an entry can select."""
    return sorted(one.name for one in consumers if is_resettable(one.config))


def may_select(entries: t.Iterable[str], stream: str) -> bool:
    """False if the entries cannot match a consumer of this stream, whose backup then need not be read."""
    parts = (_ARROW.split(one.strip()) for one in entries)
    return any(len(one) != 2 or re.search(r"[,;\s]", "".join(one)) or selected(stream, one[:1]) for one in parts)


def select_consumers(entries: t.Iterable[str], names: t.Mapping[str, t.Sequence[str]]) -> dict[str, tuple[str, ...]]:
    """The selected `names`, by stream. Raises OptionsError for an entry that matches nothing."""
    every = [(stream, name) for stream, own in names.items() for name in own]
    exact: dict[str, list[tuple[str, str]]] = {}
    for one in every:
        for spelling in (one[1], ">".join(one)):
            exact.setdefault(spelling, []).append(one)
    chosen: set[tuple[str, str]] = set()
    for typed in (_ARROW.sub(">", one.strip()) for one in entries):
        for entry in (typed,) if typed in exact else patterns([typed], exact):
            stream, _arrow, name = entry.rpartition(">")
            found = exact.get(entry) or [
                one for one in every if selected(one[0], [stream or "*"]) and selected(one[1], [name])
            ]
            if not found:
                raise OptionsError(
                    f"reset_consumers: no durable consumer in the backup matches {entry.replace('>', ' > ')!r}. "
                    "Nothing was changed. Check the name, or use an earlier backup. Consumers that can be reset: "
                    f"{listing(map(' > '.join, every), 20) or 'none'}.",
                    error="nothing_selected",
                )
            chosen.update(found)
    by_stream = {stream: tuple(name for name in own if (stream, name) in chosen) for stream, own in names.items()}
    return {stream: own for stream, own in by_stream.items() if own}
