# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Reads from the meta group the configurations of streams and consumers whose servers are marked offline.

A list response has an entry without a state for each of them, and also names it in `missing`.
"""

from __future__ import annotations

import contextlib
import re
import typing as t

from .api import LIST_TIMEOUT, JetStream
from .errors import NatsError
from .model import ConsumerInfo, Json, StreamInfo
from .pages import read_pages
from .subjects import may_publish

# Servers and clients name ephemeral consumers with a hash of 8 characters, or with a NUID and perhaps a serial number.
_GENERATED = re.compile(r"(?:\w+_(?=[^_]{22}))?([A-Za-z0-9]{22}|[A-Za-z0-9]{8})(?:_\d+)?")
_WORDS = re.compile(r"(?:[A-Z]?[a-z]{3,}(?:[A-Z][a-z]{3,})*|[A-Z]+|[a-z]+\d[a-z]+)(?:[vV]?\d+)?")


def is_generated(name: str) -> bool:
    """Whether a consumer name looks generated, and not like words."""
    found = _GENERATED.fullmatch(name)
    return found is not None and not _WORDS.fullmatch(found[1])


async def ephemeral_among(js: JetStream, stream: str, names: t.Collection[str]) -> tuple[set[str], set[str]]:
    """Of these consumers without a live replica: the ephemeral ones, and those of which only the name suggests that."""
    listed: list[ConsumerInfo] = []
    if names and may_publish(js.permissions, f"{js.prefix}.CONSUMER.LIST.{stream}"):
        with contextlib.suppress(NatsError):
            listed, _silent = await assigned_consumers(js, stream)
    ephemeral = {one.name for one in listed if one.name in names and not one.durable}
    return ephemeral, set(filter(is_generated, {*names} - {one.name for one in listed}))


async def assigned_stream(js: JetStream, name: str) -> StreamInfo | None:
    """`None` if the stream does not exist, or if its dead servers are not marked offline yet."""
    entries, _silent = await _entries(js, "STREAM.LIST", "streams")
    return next((StreamInfo.parse(one) for one in entries if one["name"] == name), None)


async def assigned_consumers(js: JetStream, stream: str) -> tuple[list[ConsumerInfo], list[str]]:
    """The online and offline consumers, and the names of the others."""
    entries, silent = await _entries(js, f"CONSUMER.LIST.{stream}", "consumers")
    return [ConsumerInfo.parse(one) for one in entries], silent


async def _entries(js: JetStream, subject: str, key: str) -> tuple[list[Json], list[str]]:
    what, timeout = f"list offline {key}", max(LIST_TIMEOUT, js.connection.options.request_timeout)

    async def ask(request: Json) -> Json:
        page = await js.call(subject, request, timeout=timeout, what=what)
        entries = [{**one, "name": _name(one)} for one in page.get(key) or ()]
        names = {one["name"] for one in entries}
        missing = [name for name in page.get("missing") or () if name not in names]
        # A name that the server has generated is only in `missing`, where the offline consumers come first.
        for one in entries:
            if missing and not one["name"]:
                one["name"] = missing.pop(0)
        return {**page, key: entries, "missing": missing}

    entries, missing, _reasons = await read_pages(ask, key, f"{js.prefix}.{subject}", what, _name)
    return entries, missing


def _name(entry: Json) -> str:
    config = entry.get("config") or {}
    return str(entry.get("name") or config.get("name") or config.get("durable_name") or "")
