# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What left a server stream by stream has to be whole on others before the run ends well."""

from __future__ import annotations

import asyncio
import dataclasses
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.changes.mover import Mover
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.errors import NotWholeError
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.picture.model import Copy, Picture
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.replicas import peer_id

from unit.cluster import pictures as make
from unit.mentions import Mentions

THREE = ("n1", "n2", "n3")
ALIVE = frozenset(THREE)
N2 = peer_id("n2")


def on(name: str, last: int = 50) -> Picture:
    """A stream with its only copy on that server."""
    made = make.stream("ONE", make.group(1, name, alive=ALIVE, last=last), copies={peer_id(name): Copy(1, last, last)})
    return make.picture(THREE, ALIVE, (dataclasses.replace(made, messages=last, last_seq=last),))


def with_n2(picture: Picture, **changes: Any) -> Picture:
    servers = (dataclasses.replace(one, **changes) if one.peer == N2 else one for one in picture.servers)
    return dataclasses.replace(picture, servers=tuple(servers))


class Looks:
    """A watch that shows the given pictures, and then the last one again; each look takes a second."""

    def __init__(self, *pictures: Picture) -> None:
        self.left = list(pictures)
        self.now = 0.0

    def clock(self) -> float:
        return self.now

    async def sleep(self, seconds: float) -> None:
        self.now += seconds

    async def look(self) -> Picture:
        return self.left.pop(0) if len(self.left) > 1 else self.left[0]


def empty(*pictures: Picture) -> float:
    """Run from a picture in which n2 has the stream; the seconds that it took."""
    looks: Any = Looks(*pictures)
    before = on("n2")

    async def api(_account: str) -> Any:
        raise AssertionError("nothing is to be asked for")

    asyncio.run(Mover(looks, [before.server(N2)], api, everything=True).run(before, timeout=5, interval=1))
    return float(looks.now)


def test_it_waits_until_what_left_is_whole() -> None:
    assert empty(on("n3", 40), on("n3")) == 1


@pytest.mark.parametrize(
    ("now", "why"),
    [
        (on("n3", 40), Mentions("incomplete", "APP > ONE", "n3", "sequence 40 of 50")),
        (make.picture(THREE, ALIVE), Mentions("incomplete", "APP > ONE", "no longer listed")),
        (with_n2(make.picture(THREE, ALIVE), jetstream=False), Mentions("JetStream shut down", "n2")),
    ],
)
def test_what_is_not_seen_whole_is_no_success(now: Picture, why: Mentions) -> None:
    with pytest.raises(NotWholeError) as caught:
        empty(now)
    assert str(caught.value) == why
    assert caught.value.values["unproven"].keys() == {"APP > ONE"}


def test_a_full_disk_ends_the_wait_at_once() -> None:
    full = with_n2(on("n3", 40), health="stream write error: no space left on device", store_dir="/data/js")
    with pytest.raises(NotWholeError, match="df -h /data/js"):
        empty(full)


@pytest.mark.parametrize("full", [True, False])
def test_no_copy_is_begun_on_a_full_disk(full: bool) -> None:
    """The servers are to write something else first. JetStream goes off then, and the next look shows it."""
    before = on("n2")
    after = with_n2(make.picture(THREE, ALIVE), jetstream=False) if full else before
    looks: Any = Looks(before, after)
    asked: list[str] = []

    class Api:
        async def call(self, subject: str, *_request: Any, **_what: Any) -> Any:
            asked.append(subject)
            return {"config": {}}

        async def update_stream(self, config: Any) -> None:
            asked.append(f"{config['num_replicas']} copies")

    async def api(_account: str) -> Any:
        return Api()

    with pytest.raises(NotWholeError):
        asyncio.run(Mover(looks, [before.server(N2)], api, everything=True).run(before, timeout=2, interval=1))
    assert asked[0] == "CONSUMER.CREATE.ONE.natsops-trial"
    assert asked[1:] == ([] if full else ["STREAM.INFO.ONE", "2 copies"])
