# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""When an account's usage proves that the replicas of a restored stream have its messages."""

from __future__ import annotations

import asyncio
import types

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.model import Listing, StreamInfo
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.results import RestoreResult, recovery_times
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.origins.usage import (
    Additions,
    wait_until_stored,
)


def stream(name, messages=10, last_seq=10, replicas=3, *, current=True):
    followers = [{"name": f"n{number}", "current": current} for number in range(1, replicas)]
    return StreamInfo.parse(
        {
            "config": {"name": name, "num_replicas": replicas},
            "state": {"messages": messages, "bytes": 100 * messages, "last_seq": last_seq},
            "cluster": {"leader": "n0", "replicas": followers},
        }
    )


OLD, NEW = stream("OLD"), stream("NEW")


def additions(storage=3000, streams=(OLD,), missing=()):
    return Additions({"storage": storage}, Listing(streams, missing), {"NEW": NEW.state})


def test_only_first_transfers_into_a_matching_account_are_provable():
    assert additions().are_provable(["NEW"])
    assert not additions().are_provable(["NEW", "NEW"])
    assert not additions().are_provable(["NEW", "FAILED"])
    assert not additions(4000).are_provable(["NEW"])  # an orphaned replica, or the report of a dead server
    assert not additions(2000).are_provable(["NEW"])  # another replica is catching up
    assert not additions(missing=("SILENT",)).are_provable(["NEW"])
    assert not additions(6000, (OLD, NEW)).are_provable(["NEW"])


def stored(usages, *lists):
    """The result if the servers respond with these usages and lists. It must need all of them."""
    usages, lists = list(usages), list(lists)

    async def call(*_words, **_more):
        return {"storage": usages.pop(0)}

    async def streams():
        return Listing(lists.pop(0))

    js = types.SimpleNamespace(call=call, streams=streams, stream_info=lambda _name: asyncio.sleep(0))
    found = asyncio.run(wait_until_stored(js, additions(), [NEW]))
    assert usages == lists == []
    return found


def test_it_waits_for_the_last_byte_and_for_the_leaders():
    assert stored([5000, 5900, 6000, 6000], (OLD, stream("NEW", current=False)), (OLD, NEW)) == (OLD, NEW)


@pytest.mark.parametrize(
    "now",
    [
        (OLD, stream("NEW", 5)),
        (OLD, stream("NEW", last_seq=11)),
        (stream("OLD", 5), NEW),
        (stream("OLD", replicas=2), NEW),
        (NEW,),
        (OLD, NEW, stream("THIRD", 0, 0)),
    ],
)
def test_any_other_change_ends_the_proof(now):
    assert stored([6000], now) == ()


def test_a_stream_with_fewer_replicas_than_its_backup_is_not_fully_replicated():
    result = RestoreResult("S", "created", "", relaxed=({"field": "num_replicas"},), available_ns=1, replicated_ns=2)
    assert list(recovery_times([result])) == ["available_at"]
