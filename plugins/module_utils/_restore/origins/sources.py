# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The sources in a stream's configuration, and where they start. Pure functions."""

from __future__ import annotations

import typing as t

from ..._nats.model import Json, is_local
from ..._repository.manifest import source_key


def with_starts(config: Json, starts: t.Mapping[str, int]) -> tuple[Json, list[str]]:
    """A configuration whose sources start at these sequences or later, and the list of changes.

    Sources with a consumer that the user created cannot start elsewhere, and are not changed.
    """
    sources, changes = [], []
    for source in config.get("sources") or []:
        start = starts.get(source_key(source), 0)
        if start and not source.get("consumer") and int(source.get("opt_start_seq") or 0) < start:
            source = _starting_at(source, start)
            changes.append(f"{source['name']} from {start}")
        sources.append(source)
    return ({**config, "sources": sources} if changes else config), changes


def start_from(config: Json, keys: t.AbstractSet[str], start: int) -> Json | None:
    """A configuration whose sources in `keys` start at `start`; `None` if one of them cannot."""
    sources = []
    for source in config.get("sources") or []:
        if source_key(source) in keys:
            if source.get("consumer"):
                return None
            source = _starting_at(source, start)
        sources.append(source)
    return {**config, "sources": sources}


def _starting_at(source: Json, start: int) -> Json:
    return {**{key: value for key, value in source.items() if key != "opt_start_time"}, "opt_start_seq": start}


def same_but_starts(wanted: Json, found: Json) -> Json:
    """`wanted`, but with the later `opt_start_seq` of `found`, so that it does not count as a difference."""
    starts = {source_key(source): source for source in found.get("sources") or []}
    sources = []
    for source in wanted.get("sources") or []:
        other = starts.get(source_key(source), {})
        start = int(other.get("opt_start_seq") or 0)
        if start > int(source.get("opt_start_seq") or 0):
            source = _starting_at(source, start)
        sources.append(source)
    return {**wanted, "sources": sources} if sources else wanted


def sourced(configs: t.Iterable[t.Mapping[str, t.Any]]) -> frozenset[str]:
    """The sources of all these configurations that are in the same account."""
    return frozenset(
        str(source.get("name", ""))
        for config in configs
        for source in config.get("sources") or []
        if not source.get("external")
    )


def origins(config: t.Mapping[str, t.Any], domain: str = "") -> set[str]:
    """The streams of the same account that a stream mirrors or sources from."""
    return {str(entry.get("name", "")) for entry in entries(config) if is_local(entry, domain)}


def entries(config: t.Mapping[str, t.Any]) -> list[Json]:
    """The sources of a stream, or its mirror."""
    return [*(config.get("sources") or []), *([config["mirror"]] if config.get("mirror") else [])]


def copying_from(name: str, configs: t.Sequence[t.Mapping[str, t.Any]]) -> set[str]:
    """The streams that copy from a stream, directly or through others."""
    found: set[str] = set()
    new = {name}
    while new:
        new = {str(config.get("name")) for config in configs if origins(config) & new} - found
        found |= new
    return found
