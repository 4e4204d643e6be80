# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Lists in which a server names what it has no answer about.

The answers are recorded: nats-server 2.15.3, three servers, one dead, and the others restarted since. Only some entries
of the list of consumers are kept. 2.10.29 answers the same, without `name` in the configuration of `d2`.
"""

from __future__ import annotations

from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.errors import ProtocolError

from unit.nats.test_api import client, lister

CONSUMERS: dict[str, Any] = {
    "type": "io.nats.jetstream.api.v1.consumer_list_response",
    "total": 3,
    "offset": 0,
    "limit": 256,
    "consumers": [
        {
            "stream_name": "",
            "name": "",
            "created": "2026-12-18T23:35:00.009714761Z",
            "config": {
                "deliver_policy": "all",
                "ack_policy": "explicit",
                "ack_wait": 30000000000,
                "max_deliver": -1,
                "replay_policy": "instant",
                "max_waiting": 512,
                "max_ack_pending": 1000,
                "inactive_threshold": 500000000000,
                "num_replicas": 1,
                "metadata": {"_nats.req.level": "0"},
            },
            "delivered": {"consumer_seq": 0, "stream_seq": 0},
            "ack_floor": {"consumer_seq": 0, "stream_seq": 0},
            "num_ack_pending": 0,
            "num_redelivered": 0,
            "num_waiting": 0,
            "num_pending": 0,
            "cluster": {"name": "C1", "raft_group": "C-R1F-RhGldVSi"},
            "ts": "2026-12-18T23:35:16.612856878Z",
        },
        {
            "stream_name": "",
            "name": "",
            "created": "2026-12-18T23:34:59.97185017Z",
            "config": {
                "durable_name": "d2",
                "name": "d2",
                "deliver_policy": "all",
                "ack_policy": "explicit",
                "ack_wait": 30000000000,
                "max_deliver": -1,
                "replay_policy": "instant",
                "max_waiting": 512,
                "max_ack_pending": 1000,
                "num_replicas": 1,
                "metadata": {"_nats.req.level": "0"},
            },
            "delivered": {"consumer_seq": 0, "stream_seq": 0},
            "ack_floor": {"consumer_seq": 0, "stream_seq": 0},
            "num_ack_pending": 0,
            "num_redelivered": 0,
            "num_waiting": 0,
            "num_pending": 0,
            "cluster": {"name": "C1", "raft_group": "C-R1F-XH1yvZqv"},
            "ts": "2026-12-18T23:35:16.612859142Z",
        },
        {
            "stream_name": "A",
            "name": "d0",
            "created": "2026-12-18T23:34:59.958185667Z",
            "config": {
                "durable_name": "d0",
                "name": "d0",
                "deliver_policy": "all",
                "ack_policy": "explicit",
                "ack_wait": 30000000000,
                "max_deliver": -1,
                "replay_policy": "instant",
                "max_waiting": 512,
                "max_ack_pending": 1000,
                "num_replicas": 1,
                "metadata": {"_nats.req.level": "0"},
            },
            "delivered": {"consumer_seq": 0, "stream_seq": 0},
            "ack_floor": {"consumer_seq": 0, "stream_seq": 0},
            "num_ack_pending": 0,
            "num_redelivered": 0,
            "num_waiting": 0,
            "num_pending": 0,
            "cluster": {"name": "C1", "leader": "n1"},
            "ts": "2026-12-18T23:35:16.613962481Z",
        },
    ],
    "missing": ["zBsn5y1l", "d2"],
}
STREAMS: dict[str, Any] = {
    "type": "io.nats.jetstream.api.v1.stream_list_response",
    "total": 2,
    "offset": 0,
    "limit": 256,
    "streams": [
        {
            "config": {
                "name": "A",
                "subjects": ["A.>"],
                "retention": "limits",
                "max_consumers": -1,
                "max_msgs": -1,
                "max_bytes": -1,
                "max_age": 0,
                "max_msgs_per_subject": -1,
                "max_msg_size": -1,
                "discard": "old",
                "storage": "file",
                "num_replicas": 3,
                "duplicate_window": 120000000000,
                "compression": "none",
                "allow_direct": False,
                "mirror_direct": False,
                "sealed": False,
                "deny_delete": False,
                "deny_purge": False,
                "allow_rollup_hdrs": False,
                "consumer_limits": {},
                "allow_msg_ttl": False,
                "metadata": {"_nats.req.level": "0"},
            },
            "created": "2026-12-18T23:34:59.857779802Z",
            "state": {
                "messages": 0,
                "bytes": 0,
                "first_seq": 0,
                "first_ts": "0001-01-01T00:00:00Z",
                "last_seq": 0,
                "last_ts": "0001-01-01T00:00:00Z",
                "consumer_count": 14,
            },
            "cluster": {
                "name": "C1",
                "raft_group": "S-R3F-d997T4Qq",
                "leader": "n2",
                "leader_since": "2026-12-18T23:35:07.980245419Z",
                "system_account": True,
                "traffic_account": "SYS",
                "replicas": [
                    {
                        "name": "Server name unknown at this time (peerID: BXScrY9i)",
                        "current": False,
                        "offline": True,
                        "active": 0,
                        "peer": "BXScrY9i",
                    },
                    {"name": "n1", "current": True, "active": 637780073, "peer": "fjFyEjc1"},
                ],
            },
            "ts": "2026-12-18T23:35:16.61784478Z",
        },
        {
            "config": {
                "name": "ONLY",
                "subjects": ["ONLY.>"],
                "retention": "limits",
                "max_consumers": -1,
                "max_msgs": -1,
                "max_bytes": -1,
                "max_age": 0,
                "max_msgs_per_subject": -1,
                "max_msg_size": -1,
                "discard": "old",
                "storage": "file",
                "num_replicas": 1,
                "duplicate_window": 120000000000,
                "placement": {"tags": ["only:n3"]},
                "compression": "none",
                "allow_direct": False,
                "mirror_direct": False,
                "sealed": False,
                "deny_delete": False,
                "deny_purge": False,
                "allow_rollup_hdrs": False,
                "consumer_limits": {},
                "allow_msg_ttl": False,
                "metadata": {"_nats.req.level": "0"},
            },
            "created": "2026-12-18T23:34:59.940113098Z",
            "state": {
                "messages": 0,
                "bytes": 0,
                "first_seq": 0,
                "first_ts": "0001-01-01T00:00:00Z",
                "last_seq": 0,
                "last_ts": "0001-01-01T00:00:00Z",
                "consumer_count": 0,
            },
            "cluster": {"name": "C1", "raft_group": "S-R1F-UdZk9JUs"},
            "ts": "2026-12-18T23:35:16.617745244Z",
        },
    ],
    "missing": ["ONLY"],
}


async def test_a_consumer_whose_servers_are_all_offline_is_missing() -> None:
    js, _connection = client(lambda subject, body: CONSUMERS)
    listing = await js.consumers("A")
    assert [one.name for one in listing.items] == ["d0"]
    assert listing.missing == ("zBsn5y1l", "d2")


async def test_a_stream_whose_servers_are_all_offline_is_missing_and_not_empty() -> None:
    js, _connection = client(lambda subject, body: STREAMS)
    listing = await js.streams()
    assert [one.name for one in listing.items] == ["A"]
    assert listing.missing == ("ONLY",)


async def test_a_consumer_without_a_name_that_is_not_missing() -> None:
    js, _connection = client(lambda subject, body: {**CONSUMERS, "missing": ["d2"]})
    with pytest.raises(ProtocolError, match=r"CONSUMER\.LIST\.A .*no name"):
        await js.consumers("A")


async def test_deletions_while_a_list_is_read_hide_no_stream() -> None:
    """Every later stream then moves forward, into the pages that were already read. 2.15.3 does so."""
    names = [f"S{number}" for number in range(9)]

    def answer(subject: str, body: dict[str, Any]) -> Any:
        if body["offset"] == 4:
            del names[:2]
        return lister(names, limit=4)(subject, body)

    js, _connection = client(answer)
    assert {one.name for one in (await js.streams()).items} >= {f"S{number}" for number in range(2, 9)}
