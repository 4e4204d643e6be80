# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Streams at an origin, and the modules that mirror them, look at the mirrors and carry positions."""

from __future__ import annotations

from typing import Any

from integration.expect import run_here
from servers import oracle
from servers.server import Endpoint, wait_for
from servers.sites import Sites


def create(site: Endpoint, name: str, **config: Any) -> None:
    """Create a stream that takes `<name>.>`, in lower case."""
    own = {"name": name, "subjects": [f"{name.lower()}.>"], "storage": "file", "num_replicas": 1, **config}
    oracle.ask(site, f"STREAM.CREATE.{name}", own)


def consumer(site: Endpoint, stream: str, name: str, **config: Any) -> None:
    """Create a durable pull consumer."""
    body = {"stream_name": stream, "config": {"durable_name": name, "ack_policy": "explicit", **config}}
    oracle.ask(site, f"CONSUMER.DURABLE.CREATE.{stream}.{name}", body)


def publish(site: Endpoint, subject: str, count: int, headers: dict[str, str] | None = None, *, size: int = 0) -> None:
    """Publish numbered messages of `size` bytes or more, and wait until each is stored."""

    async def work() -> None:
        client = await oracle.connect(site)
        for number in range(count):
            await oracle.store(client, subject, (b"%d" % number).ljust(size), headers)
        await client.close()

    oracle.run(work())


def acknowledge(site: Endpoint, stream: str, name: str, count: int) -> None:
    """Let a consumer take and acknowledge messages."""

    async def work() -> None:
        client = await oracle.connect(site)
        subscription = await oracle.bind(client, stream, name, site.setup.options.domain)
        for message in await subscription.fetch(count, timeout=5):
            await message.ack_sync()
        await client.close()

    oracle.run(work())


def state(site: Endpoint, name: str) -> tuple[int, int]:
    """Number of messages, and the last sequence."""
    found = oracle.stream_info(site, name)["state"]
    return found["messages"], found["last_seq"]


def mirror(sites: Sites, *, check: bool = False, **more: Any) -> dict[str, Any]:
    """Run jetstream_site_mirror."""
    return run_here("jetstream_site_mirror", sites.options(**more), check=check)


def run(module: str, sites: Sites, *, check: bool = False, direct: bool = True, **more: Any) -> dict[str, Any]:
    """Run jetstream_site_<module>, for modules that need no domain of the origin."""
    options = sites.options(direct=direct, **more)
    del options["origin_domain"]
    return run_here(f"jetstream_site_{module}", options, check=check)


def info(sites: Sites, name: str, **more: Any) -> dict[str, Any]:
    """What jetstream_site_info says about one mirror."""
    result = run("info", sites, streams=[name], **more)
    assert not result.get("failed"), result
    (found,) = result["streams"]
    return {**found, "findings": [one["id"] for one in result["findings"]], "answers": result["origin_answers"]}


def wait_copied(sites: Sites, *names: str) -> None:
    """Wait until mirrors of the same names have the last sequence of their origins."""

    def copied() -> bool:
        return all(state(sites.standby, name)[1] == state(sites.origin, name)[1] for name in names)

    wait_for(copied, 20, f"the mirrors {names}")


def resume(sites: Sites) -> None:
    """End all faults of the link, and wait until the standby site reaches the API of the origin again."""
    sites.link.resume()
    sites.link.set_delay(0)

    def answers() -> bool:
        try:
            return "type" in oracle.request(sites.standby, "$JS.A.API.INFO", timeout=1.0)
        except oracle.OracleError:
            return False

    wait_for(answers, 30, "the link")


def warnings(result: dict[str, Any]) -> list[str]:
    """The texts of a module's warnings, in any version of Ansible."""
    return [one["event"]["msg"] if isinstance(one, dict) else one for one in result.get("warnings", [])]
