# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What applications do on a site, with a plain client: buckets and workers."""

from __future__ import annotations

from typing import Any

import nats.js.errors

from integration.site import mirror_kit
from integration.site import promotion_kit as kit
from servers import oracle, wait_for


def with_client(site: Any, work: Any) -> Any:
    """Run `work` with a client of this site."""

    async def run() -> Any:
        client = await oracle.connect(site)
        try:
            return await work(client)
        finally:
            await client.close()

    return oracle.run(run())


def bucket(site: Any, name: str, **config: Any) -> None:
    with_client(site, lambda client: client.jetstream().create_key_value(bucket=name, **config))


def kv(site: Any, name: str, call: str, *arguments: Any, **more: Any) -> Any:
    """One call on a key-value bucket. A `get` gives the value, or None."""

    async def work(client: Any) -> Any:
        try:
            answer = await getattr(await client.jetstream().key_value(name), call)(*arguments, **more)
        except nats.js.errors.KeyNotFoundError:
            return None
        return answer.value if call == "get" else answer

    return with_client(site, work)


def take(site: Any, stream: str, consumer: str, most: int = 100, *, leave: tuple[bytes, ...] = ()) -> list[bytes]:
    """The jobs that a worker gets now. It acknowledges all but those in `leave`."""

    async def work(client: Any) -> list[bytes]:
        worker = await oracle.bind(client, stream, consumer)
        try:
            jobs = await worker.fetch(most, timeout=1)
        except TimeoutError:
            return []
        for job in jobs:
            if job.data not in leave:
                await job.ack_sync()
        return [job.data for job in jobs]

    return with_client(site, work)


def held(site: Any, name: str) -> list[tuple[int, str]]:
    """The sequences and subjects of a stream. Reading changes no queue."""
    return [(one.seq, one.subject) for one in oracle.fetch(site, name)]


def subjects(site: Any, name: str) -> list[str]:
    return [subject for _seq, subject in held(site, name)]


def wait_last(site: Any, name: str, last: int) -> None:
    wait_for(lambda: kit.state(site, name)[1] >= last, 30, f"sequence {last} of {name}")


def mirrored(sites: Any, *names: str) -> None:
    """Mirror these streams, and wait until the mirrors have everything."""
    result = mirror_kit.mirror(sites, streams=list(names))
    assert (result.get("failed", False), result.get("refused")) == (False, []), result
    mirror_kit.wait_copied(sites, *names)


def synced(sites: Any, *names: str) -> None:
    mirror_kit.wait_copied(sites, *names)
    result = mirror_kit.run("sync", sites, streams=list(names))
    assert not result.get("failed"), result
