# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A look at all servers, of which some answer only partly."""

from __future__ import annotations

from typing import Any

from ansible_collections.natsops.jetstream.plugins.module_utils._nats.answers import Collector, Sample
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.connection import Connection
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.options import Options
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.system import ACCOUNTS_PER_PAGE, System


class Servers(System):
    """Servers a, b and c with two pages of accounts each; b sends the first one only, c none."""

    def __init__(self) -> None:
        super().__init__(Connection(None, Options()))

    async def _probe(self) -> Sample:
        return Sample(0.0, {}, {name: {"jetstream": {"config": {}}} for name in "abc"}, {}, {}, {}, {})

    async def gather(self, endpoint: str, request: Any = None, *, reduce: Any = dict, **_limits: Any) -> Collector:
        found = Collector(reduce, endpoint)
        for name in "ab" if request["offset"] == 0 else "a":
            found.data[name] = reduce({"total": ACCOUNTS_PER_PAGE + 1, "offset": request["offset"]})
        return found


async def test_a_server_that_sends_some_of_its_pages_is_told_from_one_that_sends_all() -> None:
    sample = await Servers().sample(lambda data: data["offset"])
    assert sample.pages == {"a": [0, ACCOUNTS_PER_PAGE], "b": [0]}
    assert sample.partial == {"b"}
