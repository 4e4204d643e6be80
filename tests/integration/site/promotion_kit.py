# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Streams with mirrors on a second site, and publishers whose messages are counted on both."""

from __future__ import annotations

import hashlib
from collections import Counter
from collections.abc import Iterable
from typing import Any

from integration.traffic import Publisher
from servers import Server, oracle, wait_for
from servers.ansible import ModuleProcess, run_module
from servers.sites import ORIGIN, Sites


def make(sites: Sites, name: str, *, consumer: str = "worker", **config: Any) -> None:
    """Make a stream with a consumer at the origin, and its mirror on the standby site."""
    own = {"name": name, "subjects": [f"{name.lower()}.>"], "storage": "file", "num_replicas": 1, **config}
    oracle.ask(sites.origin, f"STREAM.CREATE.{name}", own)
    body = {"stream_name": name, "config": {"durable_name": consumer, "ack_policy": "explicit"}}
    oracle.ask(sites.origin, f"CONSUMER.DURABLE.CREATE.{name}.{consumer}", body)
    mirror = {"name": name, "external": {"api": f"$JS.{ORIGIN}.API", "deliver": ""}}
    kept = {key: value for key, value in own.items() if key != "subjects"}
    oracle.ask(sites.standby, f"STREAM.CREATE.{name}", {**kept, "mirror": mirror})


def arguments(here: Any, there: Any, path: Any, **more: Any) -> dict[str, Any]:
    """The options of a module that acts on the site `here`."""
    return {**here.connection(), "origin": there.connection(), "safety_path": f"{path}/kept", **more}


def run(module: str, here: Any, there: Any, path: Any, *, check: bool = False, **more: Any) -> dict[str, Any]:
    """Run `jetstream_site_<module>`; it must succeed."""
    result = run_module(f"jetstream_site_{module}", arguments(here, there, path, **more), check=check)
    assert not result.get("failed"), result
    return result


def begin(module: str, here: Any, there: Any, path: Any, **more: Any) -> ModuleProcess:
    """Begin `jetstream_site_<module>`, to be killed or waited for."""
    return ModuleProcess(f"jetstream_site_{module}", arguments(here, there, path, **more))


def ids(number: int) -> dict[str, str]:
    """Headers with which a publisher can send a message again if its acknowledgement is late."""
    return {"Nats-Msg-Id": f"live-{number}"}


def publish(site: Any, subject: str, *numbers: int) -> None:
    """Publish messages whose payloads are these numbers."""

    async def work() -> None:
        client = await oracle.connect(site)
        try:
            for number in numbers:
                await oracle.store(client, subject, b"%d" % number, {"Number": str(number)})
        finally:
            await client.close()

    oracle.run(work())


def remember(sites: Sites) -> None:
    """Carry the positions of the consumers to the standby site, as a timer does."""
    result = run_module("jetstream_site_sync", {**sites.standby.connection(), "origin": sites.origin.connection()})
    assert not result.get("failed"), result


def counted(site: Any, names: Iterable[str]) -> Counter[str]:
    """How often each payload is in these streams, by its hash sum."""
    return Counter(message.sha256 for name in names for message in oracle.dump(site, name))


def wrong(publisher: Publisher, found: Counter[str]) -> dict[str, list[int]]:
    """The acknowledged messages of a publisher that are not there exactly once."""
    sums = {number: hashlib.sha256(publisher.payload(number)).hexdigest() for number in range(publisher.count)}
    return {
        "missing": [number for number, one in sums.items() if not found[one]],
        "twice": [number for number, one in sums.items() if found[one] > 1],
    }


def left_behind(sites: Sites, publisher: Publisher, copied: dict[str, int]) -> list[int]:
    """The acknowledged messages that only the origin has, after the last sequence that each mirror had `copied`.

    An acknowledgement can overtake the mirror, so a site that dies under a publisher may take some with it.
    """
    late = {one.sha256 for name, seq in copied.items() for one in oracle.dump(sites.origin, name) if one.seq > seq}
    late -= set(counted(sites.standby, copied))
    return [one for one in range(publisher.count) if hashlib.sha256(publisher.payload(one)).hexdigest() in late]


def state(site: Any, name: str) -> tuple[int, int, bool, list[str]]:
    """Messages, last sequence, whether it is a mirror, and its subjects."""
    info = oracle.stream_info(site, name)
    config = info["config"]
    return info["state"]["messages"], info["state"]["last_seq"], "mirror" in config, config.get("subjects") or []


def wait_equal(one: Any, other: Any, name: str) -> None:
    """Wait until both sites have the same messages."""
    wait_for(lambda: state(one, name)[:2] == state(other, name)[:2], 20, f"equal streams {name}")
    assert oracle.compare(oracle.dump(one, name), oracle.dump(other, name)) == []


def restart(site: Any, sites: Sites) -> None:
    """Start the killed server of a site again."""
    assert isinstance(site, Server)
    site.start()
    sites.wait_joined()


def unreserve(site: Any, name: str) -> None:
    """Delete the reservation of a fenced stream."""
    for other in oracle.stream_names(site):
        if (oracle.stream_info(site, other)["config"].get("metadata") or {}).get("natsops.reserved") == name:
            oracle.ask(site, f"STREAM.DELETE.{other}")


def reopen(site: Any, name: str) -> None:
    """Lift the fence of a stream by hand, as docs/sites.md says."""
    unreserve(site, name)
    config = oracle.stream_info(site, name)["config"]
    oracle.ask(site, f"STREAM.UPDATE.{name}", {**config, "subjects": [f"{name.lower()}.>"]})
