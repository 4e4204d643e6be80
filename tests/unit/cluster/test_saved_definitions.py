# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What the saved cluster state and consumer names say about the streams of a dead server."""

from __future__ import annotations

import json

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.errors import LastPictureError
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.picture.holdings import (
    AccountNames,
    LastPicture,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster.picture.inventory import take_inventory
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.offline import is_generated
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.replicas import peer_id
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.recover.definitions import last_known
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared.loss import after_backup

from unit.repository.makers import manifest

from .pictures import picture

DEAD = peer_id("n3")
NOW = picture(("n1", "n2", "n3"), frozenset({"n1", "n2"}), ())


def saved(taken=4e9, **fields):
    entry = {"account": "APP", "stream": "S", "replicas": [{"peer": DEAD}], "last_seq": 12, "consumers": [], **fields}
    state = {"taken": taken, "servers": [{"peer": DEAD, "alive": True}], "streams": [entry]}
    return LastPicture.parse(json.dumps(state), "state.json")


@pytest.mark.parametrize(
    ("state", "applies"),
    [
        pytest.param(saved(config={"max_msgs": 77}), True, id="newer"),
        pytest.param(saved(1.0, config={"max_msgs": 77}), False, id="older"),
        pytest.param(saved(), False, id="of release 1.2.0"),
        pytest.param(saved(config={"max_msgs": 77, "metadata": {"natsops.held": "[]"}}), False, id="during a repair"),
    ],
)
def test_only_a_newer_state_overrides_the_backup(state, applies):
    assert (last_known(manifest(), state.definitions.get(("APP", "S"))).config.get("max_msgs") == 77) is applies


@pytest.mark.parametrize("config", ["text", {"subjects": 5}])
def test_a_damaged_configuration_is_refused(config):
    with pytest.raises(LastPictureError, match="config of S"):
        saved(config=config)


@pytest.mark.parametrize(("messages", "lost"), [(12, 7), (2, 2), (0, 0)])
def test_finished_jobs_do_not_count_as_lost(messages, lost):
    assert after_backup({"last_seq": 12, "messages": messages}, {"last_seq": 5}) == lost


def test_generated_names_differ_from_chosen_ones():
    assert all(map(is_generated, ["q7ZkP2xW", "Hn3Kd8sLq0PzXw4TbYc1Ae_2", "KV_WATCHER_8F2K0QZ7L1M9X4C6V3B5NA_1"]))
    chosen = [
        "consumer",
        "Billing1",
        "WORKER01",
        "ordersV2",
        "mailSink",
        "mail-out",
        "s3export",
        "orderProcessingService",
    ]
    assert not any(map(is_generated, chosen))


@pytest.mark.parametrize("known_durable", [False, True])
def test_a_name_counts_only_without_better_evidence(known_durable):
    name = "q7ZkP2xW"
    consumers = [{"consumer": name, "replicas": [{"peer": DEAD}], "delivered": 1, "durable": True}] * known_durable
    names = AccountNames("APP", frozenset("S"), {"S": frozenset([name])}, presumed=frozenset([("APP", "S", name)]))
    found = take_inventory(NOW, DEAD, [names], saved(consumers=consumers))
    assert found.held[1].ephemeral is any(one.cause == "ephemeral" for one in found.notes) is (not known_durable)
