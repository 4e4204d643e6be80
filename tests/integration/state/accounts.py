# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Accounts with every field of a stream and a consumer, alone and together, made and read by a plain client."""

from __future__ import annotations

import random
from collections.abc import Awaitable, Callable, Iterator
from typing import Any, TypeVar

from ansible_collections.natsops.jetstream.plugins.module_utils._declared.declaration import parsed
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.fields import CONSUMER_FIELDS, STREAM_FIELDS

from integration.state.samples import CONSUMER, STREAM, Sample, filled
from servers import Server, oracle

Picture = dict[str, Any]
T = TypeVar("T")
#: A stream for each kind of consumers: without limits, and with limits that give defaults.
_READ: dict[str, dict[str, Any]] = {
    "READ": {"subjects": ["s.>"]},
    "LIMITED": {"subjects": ["l.>"], "consumer_limits": {"inactive_threshold": 10**12, "max_ack_pending": 2000}},
}


def _each(samples: tuple[Sample, ...]) -> Iterator[dict[str, Any]]:
    """Every value of every field."""
    for sample in samples:
        yield from ({**sample.more, sample.field: value} for value in (sample.one, sample.other))


def _mixed(samples: tuple[Sample, ...], count: int, seed: int) -> Iterator[dict[str, Any]]:
    """Values of several fields together. Servers refuse some of them."""
    dice = random.Random(seed)
    for _number in range(count):
        found: dict[str, Any] = {}
        for sample in dice.sample(samples, dice.randint(2, 9)):
            found.update({**sample.more, sample.field: dice.choice((sample.one, sample.other))})
        if found.get("mirror"):
            found.pop("subjects", None)
        yield found


def _asked(server: Server, user: str, work: Callable[[oracle.Reader], Awaitable[T]]) -> T:
    """The result of work with one connection: there are hundreds of requests."""

    async def run() -> T:
        client = await oracle.connect(server, user)
        try:
            return await work(oracle.connection_reader(server, client))
        finally:
            await client.close()

    return oracle.run(run())


def fill(server: Server, user: str = "app", mixed: int = 60, seed: int = 1) -> int:
    """Create streams and consumers with all values that this server knows, and `mixed` ones. Returns how many."""

    async def work(js: oracle.Reader) -> int:
        made = 0
        await js.ask("STREAM.CREATE.ORIGIN", {"name": "ORIGIN", "subjects": ["origin.>"]})
        for name, config in _READ.items():
            await js.ask(f"STREAM.CREATE.{name}", {**config, "name": name})
        for number, words in enumerate((*_each(STREAM), *_mixed(STREAM, mixed, seed))):
            name = f"F{number}"
            body = {**_config(words, name, STREAM_FIELDS), "name": name}
            made += "error" not in await js.ask(f"STREAM.CREATE.{name}", body, check=False)
        for number, words in enumerate((*_each(CONSUMER), *_mixed(CONSUMER, mixed, seed))):
            name, stream = f"c{number}", list(_READ)[number % 2]
            config = {"ack_policy": "explicit", **_config(words, name, CONSUMER_FIELDS), "durable_name": name}
            subject = f"CONSUMER.DURABLE.CREATE.{stream}.{name}"
            made += "error" not in await js.ask(subject, {"stream_name": stream, "config": config}, check=False)
        return made

    return _asked(server, user, work)


def _config(words: dict[str, Any], name: str, fields: Any) -> dict[str, Any]:
    """What a client sends. It sends nothing for an empty mapping."""
    return parsed(filled({key: value for key, value in words.items() if value != {}}, name), fields)


def configurations(server: Server, user: str = "app") -> Picture:
    """What the server says about every stream and durable consumer, without what it writes by itself."""

    async def work(js: oracle.Reader) -> Picture:
        found: Picture = {}
        for name in await js.names():
            found[name] = _plain((await js.info(name))["config"])
            for consumer, seen in (await js.consumers(name)).items():
                if seen["config"].get("durable_name"):
                    found[f"{name} > {consumer}"] = _plain(seen["config"])
        return found

    return _asked(server, user, work)


def _plain(config: dict[str, Any]) -> dict[str, Any]:
    metadata = {key: value for key, value in (config.get("metadata") or {}).items() if not key.startswith("_nats.")}
    found = {**config, "metadata": metadata}
    if "durable_name" in config:
        # Before 2.11, a consumer has a name of its own only if the client sent one beside durable_name.
        found.pop("name", None)
        one = found.pop("filter_subject", None)
        found.setdefault("filter_subjects", [one] if one else [])
    return found


def wipe(server: Server, user: str = "app") -> None:
    """Delete every stream."""

    async def work(js: oracle.Reader) -> None:
        for name in await js.names():
            await js.ask(f"STREAM.DELETE.{name}")

    _asked(server, user, work)
