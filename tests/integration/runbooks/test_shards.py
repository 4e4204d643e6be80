# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Three hosts share the streams of an account. The place gets one set with all of them."""

from __future__ import annotations

import json
import shutil
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.directory import Staging

from integration import rounds
from integration.faults import MIB, fill, start_and_stall
from integration.runbook import Runbooks
from servers import Server, oracle
from servers.ansible import run_module
from servers.fixtures import MakeServer
from servers.object_store import ObjectStore
from servers.proxy import Proxy

HOSTS = ["a1", "a2", "a3"]
STREAMS = [f"S{number}" for number in range(12)]


def sets(place: Path) -> list[str]:
    """The sets at the place."""
    return sorted(path.stem for path in (place / "APP" / "sets").glob("*.json"))


def three_hosts(server: Server, tmp_path: Path) -> Runbooks:
    """Fills the server. Each host has its own repository, and they copy into the directory `place`."""
    for name in STREAMS:
        rounds.ask(server, f"STREAM.CREATE.{name}", {"name": name, "subjects": [name]})
        rounds.publish(server, name, name.encode())
    (tmp_path / "hosts.json").write_text(
        json.dumps({"all": {"hosts": {name: {"ansible_connection": "local"} for name in HOSTS}}}), encoding="utf-8"
    )
    return Runbooks(
        server,
        tmp_path,
        natsops_hosts="all",
        jetstream_copies=[{"dest": f"file://{tmp_path}/place"}],
        backup_shard_hosts=HOSTS,
        jetstream_repository=f"{tmp_path}/{{{{ inventory_hostname }}}}/repository",
        jetstream_reports=f"{tmp_path}/{{{{ inventory_hostname }}}}/reports",
    )


@pytest.mark.timeout(600)
def test_three_hosts_make_one_set(make_server: MakeServer, tmp_path: Path) -> None:
    server, place = make_server(), tmp_path / "place"
    runbooks = three_hosts(server, tmp_path)

    def copy(hosts: list[str], run: str) -> list[list[str]]:
        """Copy from these hosts, one after the other. Returns whom each one waits for."""
        waits = []
        for name in hosts:
            options = {"shard_hosts": HOSTS, "shard_host": name, "shard_run": run, "dest": f"file://{place}"}
            path = str(tmp_path / name / "repository" / "APP")
            done = run_module("jetstream_backup_copy", {"path": path, **options})
            waits.append(done["accounts"][0]["waits_for"])
        return waits

    ran = runbooks.run("backup", "-i", "hosts.json")
    assert ran.code == 0, ran.output
    (first,) = sets(place)
    parts = {name: {path.name for path in tmp_path.glob(f"{name}/repository/APP/latest/*")} for name in HOSTS}
    assert all(parts.values())
    assert sorted(stream for part in parts.values() for stream in part) == sorted(STREAMS)

    # In the next run nothing has changed. Then one stream has, and its host dies before it sends it.
    assert copy(HOSTS, "second") == [["a2", "a3"], ["a3"], []]
    assert sets(place) == [first]
    rounds.publish(server, "S7", b"more")
    (owner,) = (name for name, part in parts.items() if "S7" in part)
    shard = {"shard_hosts": HOSTS, "shard_host": owner}
    rounds.backup_account(server, tmp_path / owner / "repository" / "APP", sets=True, **shard)
    assert copy([name for name in HOSTS if name != owner], "third")[-1] == [owner]
    assert sets(place) == [first]
    assert copy(HOSTS, "fourth")[-1] == []
    assert len(sets(place)) == 2

    before = oracle.picture(server)
    rounds.delete_all(server)
    for name in HOSTS:
        shutil.rmtree(tmp_path / name)
    done = Runbooks(server, tmp_path, jetstream_repository=f"file://{place}").run("restore", restore_account="APP")
    assert done.report["outcome"] == "done", done.output
    assert oracle.compare(before, oracle.picture(server)) == []


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_the_backup_fails_on_one_host(make_server: MakeServer, tmp_path: Path) -> None:
    """Its streams in the new set are old, and the set says so."""
    server, place = make_server(), tmp_path / "place"
    runbooks = three_hosts(server, tmp_path)

    def complete() -> list[bool]:
        return [json.loads((place / f"APP/sets/{name}.json").read_bytes())["complete"] for name in sets(place)]

    assert runbooks.run("backup", "-i", "hosts.json").code == 0
    for name in STREAMS:
        rounds.publish(server, name, b"more")
    with Staging(str(tmp_path / "a2/repository/APP")):
        ran = runbooks.run("backup", "-i", "hosts.json")
    assert f"locked {tmp_path}/a2/repository/APP" in ran.output
    assert complete() == [True, False]
    assert runbooks.run("backup", "-i", "hosts.json").code == 0
    assert complete() == [True, False, True]


@pytest.mark.slow
def test_a_host_is_killed_while_it_sends(make_server: MakeServer, tmp_path: Path) -> None:
    """No set appears without its streams. The next run completes the set."""
    server = make_server()
    three_hosts(server, tmp_path)
    fill(server, "LARGE", 8 * MIB)
    shards: dict[str, dict[str, Any]] = {name: {"shard_hosts": HOSTS, "shard_host": name} for name in HOSTS}
    for name, shard in shards.items():
        rounds.backup_account(server, tmp_path / name / "APP", sets=True, **shard)
    (victim,) = (name for name in HOSTS if (tmp_path / name / "APP/latest/LARGE").exists())
    with ObjectStore() as s3, Proxy(s3.port) as proxy:

        def options(name: str, run: str) -> dict[str, Any]:
            place = {"dest": s3.address, "store": s3.options}
            return {"path": str(tmp_path / name / "APP"), "shard_run": run, **place, **shards[name]}

        def copy(hosts: list[str], run: str) -> list[str]:
            done = [run_module("jetstream_backup_copy", options(name, run)) for name in hosts]
            return list(done[-1]["accounts"][0]["waits_for"])

        stalls = {**options(victim, "first"), "store": {**s3.options, "endpoint": f"https://localhost:{proxy.port}"}}
        start_and_stall("jetstream_backup_copy", stalls, proxy, 4 * MIB, "up", since=b"").kill()
        assert copy([name for name in HOSTS if name != victim], "first") == [victim]
        assert "Contents" not in s3.client().list_objects_v2(Bucket="backups", Prefix="APP/sets/")
        assert copy(HOSTS, "second") == []
        fetch = {"source": f"{s3.address}/APP", "path": str(tmp_path / "back"), "store": s3.options}
        back = run_module("jetstream_backup_fetch", fetch)
    other = make_server()
    rounds.restore_account(other, Path(back["set_path"]))
    for name in (*STREAMS, "LARGE"):
        assert oracle.dump(other, name) == oracle.dump(server, name)


@pytest.mark.slow
@pytest.mark.timeout(600)
def test_the_slices_of_a_job_make_one_set(make_server: MakeServer, tmp_path: Path) -> None:
    """Each slice is an ansible-playbook of its own, whose inventory has only its own host."""
    server, place, hosts = make_server(), tmp_path / "place", HOSTS[:2]
    rounds.create_streams(server, [f"S{number}" for number in range(8)])

    def run_slice(name: str, workflow: int) -> None:
        shared = {"natsops_hosts": "all", "jetstream_copies": [{"dest": f"file://{place}"}], "backup_lock": "kv"}
        (tmp_path / name).mkdir(exist_ok=True)
        ran = Runbooks(server, tmp_path / name, **shared).run(
            "backup", "-i", f"{name},", "-c", "local", backup_shard_hosts=hosts, awx_workflow_job_id=workflow
        )
        assert ran.code == 0, ran.output

    run_slice("a1", 7)
    run_slice("a2", 8)
    assert sets(place) == []
    run_slice("a1", 8)
    found = run_module("jetstream_backup_info", {"path": f"file://{place}/APP", "set": "latest"})
    assert [one["stream"] for one in found["backups"]] == [f"S{number}" for number in range(8)]
