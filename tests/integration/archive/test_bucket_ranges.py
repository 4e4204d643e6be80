# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A restore from a NATS bucket downloads only the chunks of a pack that hold its stream."""

import random

import pytest

from integration import rounds
from servers import oracle
from servers.places import NatsBucket

pytestmark = pytest.mark.slow
#: Messages of 100 kB. The streams lie in the first chunk, across two chunks, and in more than one batch of them.
STREAMS = {"A": 1, "B": 6, "C": 50, "D": 150}


@pytest.mark.parametrize("consumers", [True, False])
def test_each_stream_of_a_shared_pack(make_server, consumers):
    server, rng = make_server(), random.Random(1)
    with NatsBucket() as bucket:
        if not consumers:
            config = oracle.stream_info(bucket.server, "OBJ_backups")["config"]
            rounds.delete_all(bucket.server)
            oracle.ask(bucket.server, "STREAM.CREATE.OBJ_backups", {**config, "max_consumers": 1})
            rounds.create_consumers(bucket.server, "OBJ_backups", ["other"])
        where = {"path": f"{bucket.address}/APP", "store": bucket.options}
        for name in STREAMS:
            rounds.create_stream(server, name)
        rounds.backup_account(server, **where, sets=True)
        for name, messages in STREAMS.items():
            for _message in range(messages):
                rounds.publish(server, f"{name}.a", rng.randbytes(100_000))
        rounds.backup_account(server, **where, sets=True, mode="incremental")
        expected = {name: oracle.dump(server, name) for name in STREAMS}
        rounds.delete_all(server)
        for name, messages in STREAMS.items():
            before = bucket.server.monitor("/varz")["out_bytes"]
            rounds.restore_account(server, **where, set="latest", streams=[name])
            assert oracle.dump(server, name) == expected[name]
            assert bucket.server.monitor("/varz")["out_bytes"] - before < 2 * messages * 100_000 + 2_000_000
