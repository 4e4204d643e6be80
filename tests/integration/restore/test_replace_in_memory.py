# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Before 2.15, servers make no snapshot of a stream in memory. Its safety backup is made of its messages."""

from __future__ import annotations

import hashlib

import pytest

from integration import rounds
from integration.faults import MIB, fill
from integration.restore.quotas import restore_while_space_goes
from integration.traffic import Publisher
from servers import oracle

V1_LINE = "2.12.15"


def in_memory(server, tmp_path, **config):
    """A backup of S in files. Then S is in memory, with gaps, headers, and a consumer that has read a part."""
    rounds.create_stream(server, "S")
    rounds.publish(server, "S.x", b"from the backup")
    rounds.backup_stream(server, tmp_path / "backup" / "S", "S")
    rounds.delete(server, ["S"])
    rounds.create_stream(server, "S", storage="memory", **config)
    rounds.create_consumers(server, "S", ["worker"])
    rounds.publish(server, "S.x", *(b"%d" % one for one in range(12)), headers={"Shop": "north"})
    rounds.take(server, "S", "worker", 3)
    oracle.ask(server, "STREAM.MSG.DELETE.S", {"seq": 7})
    return {"on_conflict": "replace", "safety_path": str(tmp_path / "safety")}


def as_files(picture):
    return {name: {**one, "config": {**one["config"], "storage": "file"}} for name, one in picture.items()}


@pytest.mark.parametrize(
    ("version", "config"),
    [
        (V1_LINE, {}),
        (V1_LINE, {"retention": "workqueue"}),
        (V1_LINE, {"max_consumers": 1}),
        ("2.10.29", {"retention": "interest", "first_seq": 3}),
        ("2.14.11", {"allow_direct": True, "max_msgs_per_subject": 8}),
    ],
)
def test_its_messages_and_consumers_are_kept(make_server, tmp_path, version, config):
    server = make_server(version=version)
    options, backup = in_memory(server, tmp_path, **config), tmp_path / "backup" / "S"
    before = oracle.picture(server)
    assert rounds.restore_stream(server, backup, check=True, **options)["status"] == "would_replace"
    assert not (tmp_path / "safety").exists()
    kept = rounds.restore_stream(server, backup, **options)["safety_backup"]
    assert (len(oracle.dump(server, "S")), kept["messages"]) == (1, len(before["S"]["messages"]))
    assert rounds.info(kept["path"], "full")["valid"]
    rounds.delete(server, ["S"])
    rounds.restore_stream(server, kept["path"], storage="file")
    assert rounds.differences(as_files(before), oracle.picture(server)) == []


def test_it_is_put_back_if_the_restore_fails(make_server, tmp_path):
    large, server = make_server(version=V1_LINE), make_server(version=V1_LINE, max_file=8 * MIB)
    fill(large, "S", 3 * MIB)
    rounds.backup_stream(large, tmp_path / "large" / "S", "S")
    options = in_memory(server, tmp_path)
    before = oracle.picture(server)
    result = restore_while_space_goes(server, {**options, "path": str(tmp_path / "large" / "S")}, 6 * MIB)
    assert result["now"] == "old stream put back", result
    assert "file storage" in result["msg"]
    assert rounds.differences(as_files(before), oracle.picture(server)) == []


def test_no_acknowledged_message_of_a_cluster_is_lost(make_cluster, tmp_path):
    cluster = make_cluster(version=V1_LINE)
    options = in_memory(cluster, tmp_path, num_replicas=3)
    with Publisher(cluster, "S.live") as publisher:
        publisher.wait()
        kept = rounds.restore_stream(cluster, tmp_path / "backup" / "S", **options)["safety_backup"]
        publisher.wait()
    new = {message.sha256 for message in oracle.dump(cluster, "S")}
    rounds.delete(cluster, ["S"])
    rounds.restore_stream(cluster, kept["path"], storage="file")
    assert oracle.stream_info(cluster, "S")["config"]["subjects"] == ["S.>"]
    old = {message.sha256 for message in oracle.dump(cluster, "S")}
    assert {hashlib.sha256(payload).hexdigest() for _sequence, payload, _sent in publisher.log} <= old | new
