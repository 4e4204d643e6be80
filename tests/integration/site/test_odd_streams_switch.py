# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Every odd stream of the catalogue goes to the other site and back: messages, settings and consumers are the same."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

import pytest

from integration.rounds import without_identities
from integration.site import promotion_kit as kit
from servers import oracle
from servers.ansible import run_module
from servers.samples import make_streams
from servers.sites import Sites

pytestmark = [pytest.mark.slow, pytest.mark.lines]
#: Their mirrors stop at the first message: the origin refuses the mirror's consumer, a message is larger than allowed,
#: and before 2.14 a mirror does not take schedules. In memory, only 2.15 can restore a mirror.
NOT_MIRRORED = {"DESCRIBED", "TIGHT_SIZE", "SCHEDULED", "MEMORY"}
#: What may differ. Mirrors lose the headers of batches, and consumers count from the start again.
EXPECTED = re.compile(
    r"ATOMIC.messages: .*headers|_nats\.|consumer_seq|num_ack_pending|num_redelivered|JS_MIRROR"
    r"|(delivered|ack_floor).stream_seq|INTEREST.consumers.slow.num_pending"
    r"|consumers: ephemeral|last.num_pending|\.pull\.num_pending"
)


def different(before: dict[str, Any], after: dict[str, Any]) -> list[str]:
    """What nobody expects to differ."""
    before, after = (
        {name: {**one, "messages": without_identities(one["messages"])} for name, one in side.items()}
        for side in (before, after)
    )
    lines = oracle.compare(before, after, limit=1000)
    return [line for line in lines if not EXPECTED.search(line)]


def test_there_and_back(server_version: str, tmp_path: Path) -> None:
    with Sites(server_version) as sites:
        a, b = sites.origin, sites.standby
        make_streams(a)
        left_out = sorted(NOT_MIRRORED)
        mirrored = run_module("jetstream_site_mirror", sites.options(exclude=left_out))
        assert not mirrored.get("failed"), mirrored
        refused = {one["stream"] for one in mirrored["refused"]}
        assert refused == {"WORK_QUEUE"}  # no consumer takes all of its messages
        names = sorted(set(oracle.stream_names(a)) - NOT_MIRRORED - refused - {"MIRROR"})
        before = oracle.picture(a, names)
        for here, there in ((b, a), (a, b)):
            done = kit.run("switch", here, there, tmp_path, streams=names)
            assert {one["action"] for one in done["streams"]} == {"promoted"}
            assert different(before, oracle.picture(here, names)) == []
