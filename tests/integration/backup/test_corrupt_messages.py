# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""After a bit has flipped on a server's disk, no prune and no key restore destroys what is still intact."""

from __future__ import annotations

from pathlib import Path
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._backup import full

from integration import buckets, rounds
from integration.backup.test_damage import fill, flip, readable, suspicions
from integration.backup.test_damaged_chains import COUNT, FLIPPED, INCREMENTAL, V1, V2, both, chain, damaged, names_it
from servers import Server, wait_for
from servers.ansible import run_module
from servers.fixtures import MakeServer


def corrupt(server: Server, number: int) -> None:
    server.stop()
    flip(server, number)
    server.start()


def rebuild_index(server: Server) -> None:
    """The server drops the rest of a corrupt block, and reports that until its next restart."""
    server.stop()
    for index in server.store.rglob("index.db"):
        index.unlink()
    server.start()


def grow_and_back_up(server: Server, path: Any, **options: Any) -> dict[str, Any]:
    rounds.publish(server, "one.more", b"more")
    return rounds.backup_account(server, path, **{"sets": True, **options})


def pruned(path: Any) -> set[str]:
    """The sets that are left by a policy that keeps only one."""
    return {one["set"] for one in run_module("jetstream_backup_prune", {"path": str(path), "keep_last": 1})["kept"]}


@pytest.mark.parametrize(("version", "scheme"), [(V1, ""), (V2, "file://")], ids=["directory", "store"])
def test_each_corrupt_message_keeps_its_last_backup(
    make_server: MakeServer, tmp_path: Path, version: str, scheme: str
) -> None:
    server, path = make_server(version=version), f"{scheme}{tmp_path}/APP"
    fill(server, 50)
    first = grow_and_back_up(server, path)["set"]
    corrupt(server, 7)
    assert suspicions(grow_and_back_up(server, path))
    rounds.publish(server, "one.more", b"message-000053-0123456789")
    second = grow_and_back_up(server, path)["set"]
    corrupt(server, 53)
    grow_and_back_up(server, path)
    newest = grow_and_back_up(server, path)["set"]
    assert pruned(path) == {first, second, newest}
    rounds.delete_all(server)
    rounds.restore_account(server, path, set=second)
    assert 53 in readable(server, 53)


def test_a_backup_that_missed_the_corruption_replaces_no_earlier_one(make_server: MakeServer, tmp_path: Path) -> None:
    server, path = make_server(version=V1), tmp_path / "APP"
    fill(server, COUNT, size=2000)
    older, good = (grow_and_back_up(server, path, verify="full")["set"] for _run in range(2))
    corrupt(server, FLIPPED)
    assert not suspicions(grow_and_back_up(server, path))
    names_it(grow_and_back_up(server, path, verify="full"))
    assert pruned(path) & {older, good} == {good}


@pytest.mark.parametrize(("version", "retention"), [(V1, "limits"), (V2, "limits"), (V2, "workqueue")])
def test_the_advice_leads_from_a_suspect_backup_to_the_intact_one(
    make_server: MakeServer, tmp_path: Path, version: str, retention: str
) -> None:
    server, path = make_server(version=version), tmp_path / "APP"
    fill(server, 50, retention=retention)
    rounds.create_consumers(server, "ONE", ["worker"])
    good = grow_and_back_up(server, path)["set"]
    corrupt(server, 7)
    suspect = grow_and_back_up(server, path)["set"]
    rounds.ask(server, "STREAM.PURGE.ONE")
    followed = []
    for _step in range(3):
        found = run_module("jetstream_cluster_info", {**server.connection(), "backups": [str(path)]})["findings"]
        for backup in (Path(one["backup"]) for one in found if one.get("on_conflict")):
            followed.append(backup.parent.name)
            rounds.restore_stream(server, backup, on_conflict="merge", allow_data_loss=retention != "limits")
    assert (followed, readable(server, 52)) == ([suspect, good], set(range(1, 53)))


@pytest.mark.parametrize(("version", "retention"), [(V1, "limits"), (V2, "limits"), (V2, "workqueue")])
def test_a_merge_that_drops_a_corrupt_message_keeps_its_backup(make_server, tmp_path, version, retention):
    server, path = make_server(version=version), tmp_path / "APP"
    fill(server, 50, retention=retention)
    rounds.create_consumers(server, "ONE", ["worker"])
    merge = {"on_conflict": "merge", "allow_data_loss": retention != "limits"}
    early = grow_and_back_up(server, path)["set"]
    rounds.ask(server, "STREAM.PURGE.ONE", {"seq": 5})
    rounds.publish(server, "one.late", b"published after the first backup")
    good = grow_and_back_up(server, path)["set"]
    server.stop()
    (block,) = server.store.rglob("streams/ONE/msgs/*.blk")
    block.write_bytes(block.read_bytes().replace(b"after the first", b"after the firsu"))
    server.start()
    rounds.restore_account(server, path, set=early, **merge)
    assert readable(server, 53) == set(range(1, 54)) - {52}
    assert good in rounds.warned(grow_and_back_up(server, path), "stream_went_back")[0]
    assert good in pruned(path)
    rounds.restore_account(server, path, set=good, **merge)
    assert readable(server, 54) == set(range(1, 55))
    assert not rounds.warned(grow_and_back_up(server, path), "stream_went_back")


@pytest.mark.parametrize("version", [V1, V2])
def test_a_worker_skips_a_corrupt_job_between_incremental_backups(make_server, tmp_path, version):
    server, path = make_server(version=version), tmp_path / "APP"
    fill(server, 50, retention="workqueue")
    rounds.create_consumers(server, "ONE", ["worker"])
    grow_and_back_up(server, path, mode="incremental")
    assert len(rounds.take(server, "ONE", "worker", 6)) == 6
    corrupt(server, 7)
    good = grow_and_back_up(server, path, mode="incremental")["set"]
    assert len(rounds.take(server, "ONE", "worker", 15)) == 15
    assert suspicions(grow_and_back_up(server, path, mode="incremental"))
    assert good in pruned(path)


def in_own_block(make_server: MakeServer) -> Server:
    """Later blocks keep the last sequence after an index rebuild, so the loss does not look like a rollback."""
    server = make_server(version=V2)
    fill(server, 60, size=1000, max_bytes=100_000)
    assert len(list(server.store.rglob("*.blk"))) > 1
    return server


@pytest.mark.parametrize(("scheme", "ending"), [("", "restored"), ("", "accepted"), ("file://", "accepted")])
def test_a_loss_stays_open_after_the_server_forgets_it(
    make_server: MakeServer, tmp_path: Path, scheme: str, ending: str
) -> None:
    server, path = in_own_block(make_server), f"{scheme}{tmp_path}/APP"
    good = grow_and_back_up(server, path)["set"]
    corrupt(server, 7)
    assert suspicions(grow_and_back_up(server, path))
    rebuild_index(server)
    server.stop()
    server.start()
    for _run in range(2):
        result = grow_and_back_up(server, path)
        assert not suspicions(result)
        assert good in rounds.warned(result, "stream_went_back")[0]
        assert good in pruned(path)
    if ending == "restored":
        rounds.restore_account(server, path, set=good, on_conflict="merge")
        assert 7 in readable(server, 7)
    result = grow_and_back_up(server, path, given_up=["ONE"] if ending == "accepted" else [])
    assert not rounds.warned(result, "stream_went_back")
    assert good not in pruned(path)


def test_an_incremental_backup_notices_dropped_messages(make_server: MakeServer, tmp_path: Path) -> None:
    server, path = in_own_block(make_server), tmp_path / "APP"
    good = grow_and_back_up(server, path, **INCREMENTAL)["set"]
    corrupt(server, 7)
    rebuild_index(server)
    result = grow_and_back_up(server, path, **INCREMENTAL)
    assert rounds.of(result, "ONE")["new_messages"] == 1
    assert rounds.warned(result, "backup_suspect", cause="lost")
    assert good in pruned(path)


@both
def test_a_purge_across_a_corrupt_message(make_server: MakeServer, tmp_path: Path, version: str) -> None:
    """The server then lists deleted sequences twice, and writes a V1 snapshot without an index."""
    server, path = make_server(version=version), tmp_path / "APP"
    fill(server, 40, retention="workqueue")
    rounds.backup_account(server, path, **INCREMENTAL)
    corrupt(server, 40)
    rounds.publish(server, "one.more", *[b"more"] * 150)
    rounds.ask(server, "STREAM.PURGE.ONE", {"keep": 88})
    rounds.publish(server, "one.more", *[b"last"] * 5)
    deleted = rounds.ask(server, "STREAM.INFO.ONE", {"deleted_details": True})["state"]["deleted"]
    assert len(set(deleted)) < len(deleted)
    intact = readable(server, 195)
    assert suspicions(rounds.backup_account(server, path, **INCREMENTAL))
    assert run_module("jetstream_backup_info", {"path": str(path), "set": "latest", "verify": "full"})["valid"]
    rounds.delete_all(server)
    assert suspicions(rounds.restore_account(server, path, set="latest"))
    assert intact <= readable(server, 195) <= set(range(104, 196))


def test_a_purge_makes_a_corrupt_message_the_first(make_server: MakeServer, tmp_path: Path) -> None:
    server, path = make_server(), tmp_path / "APP"
    fill(server, 200)
    rounds.backup_account(server, path, **INCREMENTAL)
    corrupt(server, 2)
    rounds.ask(server, "STREAM.PURGE.ONE", {"filter": "one.0"})
    assert rounds.ask(server, "STREAM.INFO.ONE", None)["state"]["first_ts"].startswith("0001")
    assert "new_messages" in rounds.of(rounds.backup_account(server, path, **INCREMENTAL), "ONE")
    rounds.delete_all(server)
    rounds.restore_account(server, path, set="latest")
    assert readable(server, 200) == {one for one in range(1, 201) if one % 3 != 1}


def test_a_consolidation_that_copies_blocks_unread(make_server: MakeServer, tmp_path: Path) -> None:
    server, path, merged = damaged(make_server, V2), tmp_path / "APP", tmp_path / "merged"
    intact = chain(server, path, gap=False)
    run_module("jetstream_backup_merge", {"path": str((path / "latest" / "ONE").resolve()), "dest": str(merged)})
    rounds.delete_all(server)
    names_it(rounds.restore_stream(server, merged))
    assert readable(server, COUNT + 2) == intact
    names_it(checked := rounds.info(merged, "full"))
    assert "No damage" not in checked["msg"]


def test_a_snapshot_during_deletions_restores(
    make_server: MakeServer, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    server, path, ask_again = damaged(make_server, V2), tmp_path / "ONE", full.ask_again

    async def after_a_deletion(js: Any, *arguments: Any) -> Any:
        await js.call("STREAM.MSG.DELETE.ONE", {"seq": 590, "no_erase": True})
        return await ask_again(js, *arguments)

    monkeypatch.setattr(full, "ask_again", after_a_deletion)
    buckets.works("jetstream_stream_backup", {**server.connection(), "stream": "ONE", "path": str(path)})
    assert not rounds.manifest(path)["exact"]
    (backup,) = rounds.info(path, "full")["backups"]
    assert [one["id"] for one in backup["problems"]] == ["v2_count_low"]
    rounds.delete_all(server)
    rounds.restore_stream(server, path)
    assert readable(server, COUNT) == set(range(1, COUNT + 1)) - {FLIPPED}


@both
def test_a_key_whose_corrupt_revision_cannot_be_replaced(make_server: MakeServer, tmp_path: Path, version: str) -> None:
    """The server then keeps more revisions than its limit allows."""
    bucket = buckets.Bucket(server := make_server(version=version), tmp_path)
    bucket.put(first="1", flipped="message-000002-0123456789", last="1")
    corrupt(server, 2)
    bucket.app(lambda client: client.publish("$KV.cfg.flipped", b"2"))  # it is stored, but gets no response
    wait_for(lambda: bucket.last_seq == 4, 30, "the new revision")
    assert suspicions(rounds.backup_stream(server, bucket.path, bucket.stream))
    rounds.delete_all(server)
    assert suspicions(rounds.restore_stream(server, bucket.path))
    assert bucket.values() == {"first": "1", "flipped": "2", "last": "1"}


@both
def test_a_key_restore_prunes_nothing_by_a_suspect_backup(
    make_server: MakeServer, tmp_path: Path, version: str
) -> None:
    bucket = buckets.Bucket(server := make_server(version=version), tmp_path, history=2)
    bucket.put(first="1", flipped="message-000002-0123456789", last="1")
    corrupt(server, 2)
    rounds.backup_stream(server, bucket.path, bucket.stream)
    bucket.put(flipped="repaired", last="2")
    result = rounds.module("kv_restore", server, bucket.path, bucket="cfg", prune=True)
    assert buckets.statuses(result) == {"flipped": "kept", "last": "restored"}
    assert "flipped" in rounds.warned(result, "backup_suspect", cause="not_pruned")[0]
    live = rounds.ask(server, "STREAM.MSG.GET.KV_cfg", {"last_by_subj": "$KV.cfg.flipped"})["message"]
    assert (live["seq"], live["data"]) == (4, "cmVwYWlyZWQ=")
