# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""One module process serves many accounts: the results are those of single runs, and no account affects another."""

from __future__ import annotations

import asyncio
import contextlib
import json
import os
import random
import resource
import shutil
import signal
from pathlib import Path

import pytest

from servers import PASSWORD, Cluster, Options, Server, oracle, wait_for
from servers.ansible import ModuleProcess, run_module
from servers.config import User
from servers.proxy import Proxy

NAMES = [f"T{number}" for number in range(8)]
# Every account has a stream with this name, and the last one also uses it as its password.
STREAM = "EVENTS"
OPTIONS = Options(users=(*(User(name, name) for name in NAMES[:-1]), User(NAMES[-1], NAMES[-1], password=STREAM)))
RESTORES = "$JS.EVENT.ADVISORY.STREAM.RESTORE_COMPLETE.>"


def fill(servers, names=NAMES, size=100, count=3, **config):
    async def publish(name):
        client = await oracle.connect(servers, name)
        await client.jetstream(timeout=30).add_stream(name=STREAM, subjects=["events"], **config)
        for _number in range(count):
            await oracle.store(client, "events", name.encode() + random.randbytes(size))
        await client.close()

    for name in names:
        oracle.run(publish(name))


@pytest.fixture
def server():
    with Server(OPTIONS) as server:
        yield server


def backup(servers, root, name, **more):
    return {**servers.connection(name), "path": str(root / name), "sets": True, **more}


def restore(servers, root, name, **more):
    system = servers.connection("sys")
    return {**servers.connection(name), "path": str(root / name), "set": "latest", "system": system, **more}


def start(module, options, *, alone=False, **shared):
    calls = [{"account": name, "alone": alone, "options": own} for name, own in options.items()]
    return ModuleProcess(f"jetstream_{module}", {"calls": calls, **shared}, env={"NATSOPS_BATCH": "1"})


def run(module, options, **more):
    return dict(zip(options, start(module, options, **more).wait()["results"], strict=True))


def errors(results):
    return {name: one.get("error") for name, one in results.items() if one.get("failed")}


def workers(module):
    pid = module.process.pid
    return [int(one) for one in Path(f"/proc/{pid}/task/{pid}/children").read_text().split()]


def is_running(pid):
    try:
        return Path(f"/proc/{pid}/stat").read_text().rpartition(")")[2].split()[0] != "Z"
    except FileNotFoundError:
        return False


def backed_up(root):
    return sorted(path.parent.name for path in root.glob("*/latest"))


def wait_for_progress(directory, text):
    wait_for(lambda: text in "".join(map(Path.read_text, directory.glob("progress"))), 60, text)


def comparable(result, root):
    """Without times, and without what Ansible adds for a task."""
    streams = [(one["stream"], one["status"], one["messages"]) for one in result.get("streams", ())]
    kept = {key: result.get(key) for key in ("changed", "error", "account", "summary", "warning_details", "path")}
    message = result["msg"] if result.get("failed") else ""
    return json.dumps([kept, streams, message]).replace(str(root), "")


def test_each_result_is_that_of_a_single_run(server, tmp_path):
    fill(server, NAMES[:-2])
    wrong = {"T1": {"password": "not-the-password"}, "T2": {"mode": "sometimes"}, "T3": {"streams": ["TYPO"]}}
    for root in (tmp_path / "one", tmp_path / "many"):
        root.mkdir()
    options = {name: backup(server, tmp_path / "many", name, **wrong.get(name, {})) for name in NAMES}
    for _again in range(2):
        together = run("account_backup", options)
        for name in NAMES:
            single = run_module(
                "jetstream_account_backup", backup(server, tmp_path / "one", name, **wrong.get(name, {}))
            )
            assert comparable(together[name], tmp_path / "many") == comparable(single, tmp_path / "one")
    assert errors(together).keys() == wrong.keys()
    assert "not-the-password" not in json.dumps(together)
    for name in ("T0", "T4", "T5"):
        expected = oracle.dump(server, STREAM, name)
        oracle.ask(server, f"STREAM.DELETE.{STREAM}", user=name)
        with contextlib.closing(oracle.Cli()) as cli:
            cli.run(server, "backup", "restore", "stream", tmp_path / "many" / name / "latest" / STREAM, user=name)
        assert oracle.dump(server, STREAM, name) == expected


def test_a_secret_is_masked_only_in_the_result_of_its_own_account(server, tmp_path):
    fill(server)
    # One after the other, so that a single worker sees them all.
    options = {name: backup(server, tmp_path, name) for name in reversed(NAMES)}
    printed = start("account_backup", options, alone=True).wait()
    assert PASSWORD not in json.dumps(printed)
    own, *others = (one["streams"][0]["stream"] for one in printed["results"])
    assert own != STREAM
    assert others == [STREAM] * 7


@pytest.fixture
def stuck(server, tmp_path):
    """A batch in which the server of the first account accepts the connection, and then says nothing."""
    fill(server)
    with Proxy(server.port) as proxy:
        proxy.stall()
        options = {name: backup(server, tmp_path / "repository", name) for name in NAMES}
        options["T0"] |= {"servers": [proxy.url], "connect_timeout": 100}
        module = start("account_backup", options, progress_file=str(tmp_path / "progress"))
        try:
            wait_for_progress(tmp_path, "7 of 8 accounts")
            assert backed_up(tmp_path / "repository") == NAMES[1:]
            yield module, proxy
        finally:
            if module.process.poll() is None:
                module.kill()


def test_an_account_that_hangs_holds_up_no_other(stuck, tmp_path):
    module, proxy = stuck
    assert len(workers(module)) <= 4
    wait_for_progress(tmp_path, '"account": "T0"')
    proxy.resume()
    assert errors(dict(zip(NAMES, module.wait()["results"], strict=True))) == {}
    assert backed_up(tmp_path / "repository") == NAMES


def test_a_killed_worker_fails_only_its_account(stuck):
    module, _proxy = stuck
    for pid in workers(module):
        os.kill(pid, signal.SIGKILL)
    results = dict(zip(NAMES, module.wait()["results"], strict=True))
    assert errors(results) == {"T0": "module_failed"}
    assert "signal 9" in results["T0"]["msg"]


def test_a_signal_interrupts_the_running_accounts_and_keeps_the_finished_results(stuck):
    module, _proxy = stuck
    module.process.terminate()
    assert errors(dict(zip(NAMES, module.wait()["results"], strict=True))) == {"T0": "interrupted"}


def test_no_worker_outlives_a_killed_module(stuck):
    module, _proxy = stuck
    pids = workers(module)
    assert pids
    module.kill()
    wait_for(lambda: not any(map(is_running, pids)), 30, "the end of the workers")


def test_no_further_account_starts_once_nobody_reads_the_result(server, tmp_path):
    """That is all that a module notices if its SSH connection is closed."""
    fill(server)
    with Proxy(server.port) as proxy:
        proxy.stall()
        options = {name: backup(server, tmp_path, name) for name in NAMES}
        options["T0"] |= {"servers": [proxy.url], "connect_timeout": 100}
        calls = [{"account": name, "alone": True, "options": own} for name, own in options.items()]
        # With `preexec`, the test holds the only reading end of the pipe.
        module = ModuleProcess(
            "jetstream_account_backup", {"calls": calls}, env={"NATSOPS_BATCH": "1"}, preexec=os.getpid
        )
        wait_for(lambda: proxy.connections, 60, "the first account")
        module.process.stdout.close()
        proxy.resume()
        module.process.wait(60)
        module.process.stderr.close()
    assert backed_up(tmp_path) == ["T0"]


def restore_periods(servers, work):
    """When the servers ran each restore during `work`, by their own advisories."""

    async def listen():
        periods, clients = [], [await oracle.connect(servers, name) for name in NAMES]

        async def take(message):
            advisory = json.loads(message.data)
            periods.append((oracle.parse_time(advisory["start"]), oracle.parse_time(advisory["end"])))

        for client in clients:
            await client.subscribe(RESTORES, cb=take)
            await client.flush()
        assert errors(await asyncio.to_thread(work)) == {}
        for client in clients:
            await client.drain()
        return sorted(periods)

    return oracle.run(listen())


def test_a_standalone_server_never_gets_two_restores_at_once(server, tmp_path):
    """They would crash it."""
    fill(server, size=100_000)
    before = {name: oracle.dump(server, STREAM, name) for name in NAMES}
    assert errors(run("account_backup", {name: backup(server, tmp_path, name) for name in NAMES})) == {}
    # The delay makes each restore long enough to meet the others.
    with Server(OPTIONS) as empty, Proxy(empty.port, delay=0.01) as far:
        options = {name: restore(empty, tmp_path, name) | {"servers": [far.url]} for name in NAMES}
        periods = restore_periods(empty, lambda: run("account_restore", options))
        assert {name: oracle.dump(empty, STREAM, name) for name in NAMES} == before
    assert len(periods) == len(NAMES)
    assert all(earlier[1] <= later[0] for earlier, later in zip(periods, periods[1:], strict=False))


@pytest.mark.slow
def test_replicated_accounts_are_restored_side_by_side_without_false_alarms(tmp_path):
    """A stream in the middle of its restore must not pass for an orphaned replica in the look of another account."""
    with Cluster(OPTIONS) as cluster:
        fill(cluster, NAMES[:1], size=500_000, count=200, num_replicas=3)
        fill(cluster, NAMES[1:], num_replicas=3)
        before = {name: oracle.dump(cluster, STREAM, name) for name in NAMES}
        assert errors(run("account_backup", {name: backup(cluster, tmp_path, name) for name in NAMES})) == {}
    with Cluster(OPTIONS) as empty, Proxy(empty.nodes[0].port) as slow:
        slow.stall_after(50_000_000, "up")
        first = start("account_restore", {"T0": restore(empty, tmp_path, "T0") | {"servers": [slow.url]}})
        wait_for(lambda: slow.stalled, 120, "half of the upload")
        others = start("account_restore", {name: restore(empty, tmp_path, name) for name in NAMES[1:]})
        wait_for(
            lambda: others.process.poll() is not None or oracle.stream_names(empty, NAMES[1]), 60, "another restore"
        )
        slow.resume()
        assert [
            one.get("msg") for one in (*first.wait()["results"], *others.wait()["results"]) if one.get("failed")
        ] == []
        assert {name: oracle.dump(empty, STREAM, name) for name in NAMES} == before


@pytest.mark.parametrize("during", [False, True], ids=["before the batch", "between two accounts"])
def test_a_shared_look_at_the_server_hides_no_unloadable_stream(server, tmp_path, during):
    fill(server, NAMES[:2])
    assert errors(run("account_backup", {name: backup(server, tmp_path, name) for name in NAMES[:2]})) == {}
    oracle.ask(server, f"STREAM.DELETE.{STREAM}", user="T0")
    fill(server, ["T1"])  # in no backup

    def damage():
        server.stop()
        (server.store / "jetstream/T1/streams" / STREAM / "meta.inf").write_bytes(b"")
        server.start(wait=False)
        server.wait_listening()

    if not during:
        damage()
    # A restore to another server keeps the worker busy between the two.
    with Server(OPTIONS) as other, Proxy(other.port) as proxy:
        proxy.stall()
        between = restore(other, tmp_path, "T0") | {"servers": [proxy.url], "connect_timeout": 100, "system": None}
        options = {"T0": restore(server, tmp_path, "T0"), "between": between, "T1": restore(server, tmp_path, "T1")}
        module = start("account_restore", options, alone=True)
        wait_for(lambda: proxy.connections, 60, "the second call")
        if during:
            damage()
        proxy.resume()
        results = dict(zip(options, module.wait()["results"], strict=True))
    single = run_module("jetstream_account_restore", restore(server, tmp_path, "T1"))
    assert errors(results) == {"T1": "stream_unloadable"}
    assert results["T1"]["unloadable_streams"] == single["unloadable_streams"] != []


def test_reading_many_accounts_needs_few_file_descriptors(server, tmp_path):
    fill(server, NAMES[:1])
    assert not run_module("jetstream_account_backup", backup(server, tmp_path, "T0")).get("failed")
    for number in range(150):
        shutil.copytree(tmp_path / "T0", tmp_path / "repository" / f"A{number}", symlinks=True)

    def limit():
        resource.setrlimit(resource.RLIMIT_NOFILE, (100, 100))

    options = {"path": str(tmp_path / "repository"), "set": "latest", "verify": "quick"}
    found = run_module("jetstream_backup_info", options, preexec=limit)
    assert found.get("valid"), found.get("msg")
    assert len(found["backups"]) == 150


def test_a_directory_named_after_an_id_is_found_among_hundreds(tmp_path):
    with Server(Options(auth="jwt")) as server:
        account_id = server.setup.account_keys["APP"].public
        oracle.ask(server, "STREAM.CREATE.ONE", {"name": "ONE"})
        options = {**server.connection(), "sets": True}
        assert run_module("jetstream_account_backup", {**options, "path": str(tmp_path / account_id)})["changed"]
        for number in range(250):
            (tmp_path / f"A0{number}").mkdir()
        again = run_module("jetstream_account_backup", {**options, "path": str(tmp_path / "APP")})
    assert (again["path"], again["changed"]) == (str(tmp_path / account_id), False)
