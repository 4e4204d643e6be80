# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Runbooks on an encrypted object store, with the policies of the manual. Each job has a new HOME and TMPDIR."""

from __future__ import annotations

import hashlib
import json
import os
import re
import shutil
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pyrage
import pytest

from chaos.driver import kill_at
from integration import rounds
from integration.archive.kit import Following
from integration.cluster import kit
from integration.runbook import Ran, Runbooks
from integration.runbooks import test_role_node_loss, test_role_quorum_loss
from integration.runbooks.test_losses import follow, lost
from integration.runbooks.test_role_sites import done
from servers import oracle, wait_for
from servers.ansible import run_module
from servers.fixtures import MakeServer
from servers.object_store import ObjectStore
from servers.sites import Sites
from tools import checkout
from tools.tables import printed_rows

pytestmark = pytest.mark.timeout(1200)


@pytest.fixture(scope="module")
def s3() -> Iterator[ObjectStore]:
    with ObjectStore() as running:
        yield running


class Jobs(Runbooks):
    """The login is in the entry of jetstream_copies, as in the inventory of a backup job."""

    def __init__(self, cluster: Any, s3: ObjectStore, home: Path, **shared: Any) -> None:
        key = pyrage.x25519.Identity.generate()
        (home / "key").write_text(str(key), encoding="utf-8")
        self.s3, self.prefix, self.disk = s3, home.name, home / "disk"
        self.address, self.recipients = f"s3://backups/{self.prefix}", [str(key.to_public())]
        self.opens = {"store": self.login("repair"), "identity_file": str(home / "key")}
        super().__init__(
            cluster,
            home,
            jetstream_repository=self.address,
            jetstream_identity_file=str(home / "key"),
            jetstream_copies=[{"dest": self.address, "recipients": self.recipients, "store": self.opens["store"]}],
            jetstream_fetch_path=str(self.disk / "fetched"),
            **shared,
        )
        self.reports = self.disk / "reports"
        self.environment = {"HOME": str(self.disk), "TMPDIR": str(self.disk), "NATSOPS_SAFETY_PATH": ""}
        self.secrets += [self.opens["store"]["secret_key"], str(key)]

    def login(self, policy: str) -> dict[str, Any]:
        text = (checkout.ROOT / "examples" / "s3-policies" / f"{policy}.json").read_text(encoding="utf-8")
        return self.s3.login(json.loads(text.replace("site-a", self.prefix)))

    def variables(self) -> dict[str, Any]:
        unset = ("jetstream_save_path", "jetstream_salvage_path")
        return {name: one for name, one in super().variables().items() if name not in unset}

    def _start(self, command: list[str]) -> subprocess.Popen[str]:
        shutil.rmtree(self.disk, ignore_errors=True)
        self.disk.mkdir()
        return super()._start(command)

    def finish(self, process: subprocess.Popen[str], timeout: float = 900.0) -> Ran:
        ran = super().finish(process, timeout)
        print(ran.output)
        return ran

    def module(self, name: str, **options: Any) -> dict[str, Any]:
        result = run_module(f"jetstream_{name}", {**self.opens, **options})
        assert not result.get("failed"), result["msg"]
        return result

    def kill(self, module: str, server: Any, **options: Any) -> None:
        """Kill a module after it has deleted ORDERS, and before the restore."""
        kill_at(
            module,
            {**server.connection("app"), **self.opens, "repository": f"{self.address}/APP", **options},
            "execute.announce:STREAM.RESTORE#1",
        )
        assert "ORDERS" not in oracle.stream_names(server)

    def rekey(self) -> None:
        key = pyrage.x25519.Identity.generate()
        self.module(
            "backup_rekey", path=f"{self.address}/APP", recipients=[str(key.to_public())], store=self.login("rekey")
        )
        (self.home / "key").write_text(str(key), encoding="utf-8")

    def back_up(self, server: Any = None) -> str:
        own = {"path": f"{self.address}/APP", "recipients": self.recipients, "store": self.login("backup")}
        return str(self.module("account_backup", **(server or self.cluster).connection("app"), **own, sets=True)["set"])

    def saved_messages(self, path: str, server: Any) -> list[str]:
        """Restore a safety backup beside its stream."""
        self.module(
            "stream_restore", **server.connection("app"), path=path, stream="SAVED", config={"subjects": ["saved"]}
        )
        return messages(server, "SAVED")

    def objects(self) -> dict[str, bytes]:
        client = self.s3.client()
        keys = (one["Key"] for one in client.list_objects_v2(Bucket="backups", Prefix=f"{self.prefix}/")["Contents"])
        return {key: client.get_object(Bucket="backups", Key=key)["Body"].read() for key in keys}

    def plaintext(self, stream: str) -> list[str]:
        return [key for key, one in self.objects().items() if stream in key or f'{stream}"'.encode() in one]


def messages(server: Any, stream: str) -> list[str]:
    return [one.sha256 for one in oracle.dump(server, stream)]


def digests(*payloads: bytes) -> list[str]:
    return [hashlib.sha256(one).hexdigest() for one in payloads]


def orders(server: Any, **config: Any) -> None:
    oracle.ask(server, "STREAM.CREATE.ORDERS", {"name": "ORDERS", "subjects": ["orders"], **config})
    rounds.publish(server, "orders", b"first")


def test_saved_state_and_accepted_losses(make_server: MakeServer, s3: ObjectStore, tmp_path: Path) -> None:
    server = make_server()
    orders(server)
    jobs = Jobs(server, s3, tmp_path, assess_sample_interval=0)
    jobs.back_up()
    rounds.publish(server, "orders", b"only the saved state knows of this")
    (warning,) = done(jobs.run("assess", jetstream_store=jobs.login("fetch")), "nothing_to_do")["warnings"]
    assert re.search(r"cluster state .*not saved .*repository", warning)
    assert done(jobs.run("assess"), "nothing_to_do")["warnings"] == []
    oracle.ask(server, "STREAM.DELETE.ORDERS")
    assert done(jobs.run("restore", restore_account="APP"))["warnings"] == []

    jobs.rekey()
    oracle.ask(server, "STREAM.CREATE.LATER", {"name": "LATER"})
    rounds.publish(server, "LATER", b"in no backup")
    ran = jobs.run("assess")
    assert (lost(ran), ran.report["warnings"]) == ({}, [])
    oracle.ask(server, "STREAM.DELETE.LATER")
    assert lost(jobs.run("assess")) == {"APP > LATER": "stream_lost"}
    assert jobs.plaintext("ORDERS") == []


@pytest.mark.slow
def test_node_loss(make_cluster: Any, apps: list[kit.App], s3: ObjectStore, tmp_path: Path) -> None:
    cluster = make_cluster(size=4)
    app, home = test_role_node_loss.stocked(cluster, apps)
    jobs = Jobs(cluster, s3, tmp_path)
    jobs.back_up()
    app.fill("ONE", 7)
    assert jobs.run("assess", assess_sample_interval=1).code == 0
    cluster.node(home).kill()
    own = {"node_loss_disk": "lost", "node_loss_server": home, "node_loss_confirm_dead": home}
    (tmp_path / "wrong").write_text(str(pyrage.x25519.Identity.generate()), encoding="utf-8")
    refused = jobs.run("node_loss", **own, jetstream_identity_file=str(tmp_path / "wrong"))
    assert (refused.report["outcome"], refused.names("repository cannot be read")) == ("refused", True)
    refused = jobs.run("node_loss", **own, jetstream_store=jobs.login("fetch"))
    assert (refused.report["outcome"], refused.names(f"write to {jobs.address}/APP")) == ("refused", True)
    before = jobs.objects()
    plan = printed_rows(jobs.run("node_loss", "--check", **own).output, "Plan")
    assert any("at least 7 messages" in one["effect"] for one in plan if one["step"] == "restore")
    assert jobs.objects() == before
    assert home in kit.members(cluster)

    running = jobs.start("node_loss", **own)
    wait_for(lambda: home not in kit.members(cluster) or running.poll() is not None, 300, "the removal")
    os.killpg(running.pid, signal.SIGKILL)
    jobs.finish(running)
    assert {one["stream"] for one in done(jobs.run("node_loss", **own))["lost"]} == {"ONE"}
    assert (app.lost("A"), app.lost("ONE")) == ([], list(range(30, 37)))
    app.fill("ONE", 1)
    done(jobs.run("node_loss", **own), "nothing_to_do")
    assert jobs.plaintext("ONE") == []


@pytest.mark.slow
def test_quorum_loss(make_cluster: Any, apps: list[kit.App], s3: ObjectStore, tmp_path: Path) -> None:
    cluster = make_cluster(size=3, version="2.15.4", tags=kit.tags(3))
    app = test_role_quorum_loss.stocked(cluster, apps, "n2")
    jobs, dead = Jobs(cluster, s3, tmp_path), ["n2", "n3"]
    jobs.back_up()
    app.fill("MINE", 5)
    assert jobs.run("assess", assess_sample_interval=1).code == 0
    for name in dead:
        cluster.node(name).kill()
    own = {"quorum_loss_dead": dead, "quorum_loss_confirm_dead": dead, "quorum_loss_last_picture": jobs.address}
    report = done(jobs.run("quorum_loss", **own))
    assert app.lost("A") == app.lost("MINE") == app.lost("ONE") == []
    (saved,) = (one["detail"].split()[-1] for one in report["results"] if one["step"] == "save")
    assert len(jobs.saved_messages(saved, cluster.node("n1"))) == 35
    assert jobs.plaintext("MINE") == []


@pytest.mark.slow
@pytest.mark.parametrize(("runbook", "dead"), [("node_loss", ["n2"]), ("quorum_loss", ["n2", "n3"])])
def test_a_local_repository_with_the_saved_state_of_a_store(make_cluster, apps, s3, tmp_path, runbook, dead):
    cluster = make_cluster(size=3, version="2.15.4", tags=kit.tags(3))
    app = test_role_quorum_loss.stocked(cluster, apps, "n2")
    jobs, local = Jobs(cluster, s3, tmp_path), tmp_path / "local"
    # A module that gets no login must not look for one elsewhere.
    jobs.environment |= dict.fromkeys(("AWS_ACCESS_KEY_ID", "AWS_SECRET_ACCESS_KEY"), "unknown-key")
    jobs.environment["AWS_ENDPOINT_URL"] = jobs.opens["store"]["endpoint"]
    jobs.back_up()
    jobs.module("backup_fetch", source=f"{jobs.address}/APP", path=str(local / "APP"))
    app.fill("ONE", 7)
    assert jobs.run("assess", assess_sample_interval=1).code == 0
    for name in dead:
        cluster.node(name).kill()
    own = {"quorum_loss_dead": dead, "quorum_loss_confirm_dead": dead, "jetstream_save_path": str(tmp_path / "saved")}
    if runbook == "node_loss":
        own = {"node_loss_disk": "lost", "node_loss_server": "n2", "node_loss_confirm_dead": "n2"}
    own |= {"jetstream_repository": str(local), "jetstream_store": jobs.opens["store"]}
    report = done(jobs.run(runbook, **own, jetstream_last_picture=jobs.address))
    assert {one["stream"]: one["messages"] for one in report["lost"]} == {"ONE": len(app.lost("ONE"))} == {"ONE": 7}


@pytest.mark.slow
def test_salvage(make_cluster: Any, apps: list[kit.App], s3: ObjectStore, tmp_path: Path) -> None:
    cluster = make_cluster(size=4, version="2.12.15")
    app, home = test_role_node_loss.stocked(cluster, apps)
    jobs, node = Jobs(cluster, s3, tmp_path), cluster.node(home)
    name = jobs.back_up()
    app.fill("ONE", 7)
    node.kill()
    own = {"salvage_server": home, "salvage_confirm_dead": home}
    own |= {"salvage_store": str(node.store), "salvage_server_binary": str(node.program)}
    running = jobs.start("salvage", **own)
    wait_for(lambda: home not in kit.members(cluster) or running.poll() is not None, 300, "the removal")
    os.killpg(running.pid, signal.SIGKILL)
    jobs.finish(running)
    assert done(jobs.run("salvage", **own))["lost"] == []
    app.fill("ONE", 1)
    assert app.lost("A") == app.lost("ONE") == []
    done(jobs.run("salvage", **own), "nothing_to_do")
    assert [one["set"] for one in jobs.module("backup_info", path=jobs.address)["sets"]] == [name]
    assert jobs.plaintext("ONE") == []


@pytest.mark.slow
def test_maintenance_before_the_first_backup(
    make_cluster: Any, apps: list[kit.App], s3: ObjectStore, tmp_path: Path
) -> None:
    cluster = make_cluster(size=4)
    app, home = test_role_node_loss.stocked(cluster, apps)
    commands = {home: {step: ["false"] for step in ("stop", "wipe", "start")}}
    jobs = Jobs(cluster, s3, tmp_path, jetstream_commands=commands)
    for verb in ("replace_disks", "scale_down"):
        report = done(jobs.run(verb, **{f"{verb}_servers": [home]}), "planned")
        assert any("no backup" in one and "no saved cluster state" in one for one in report["warnings"])
    jobs.back_up()
    assert jobs.run("assess", assess_sample_interval=1).code == 0
    done(follow(jobs, jobs.run("evacuate", evacuate_server=home), "evacuate"))
    assert (app.lost("ONE"), home in kit.server_of(cluster, "ONE")) == ([], False)


def test_the_commands_for_a_diverged_replica(make_server: MakeServer, s3: ObjectStore, tmp_path: Path) -> None:
    """The repository has no backups yet, so only the key says that it is encrypted."""
    from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks import command_line
    from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared import strays

    old, server = make_server(), make_server()
    orders(old)
    old.stop()
    jobs = Jobs(server, s3, tmp_path)
    (tmp_path / "inventory.json").write_text(json.dumps(jobs.variables()), encoding="utf-8")
    (tmp_path / "nats-server").symlink_to(old.program)
    jobs.environment["PATH"] = f"{tmp_path}:{Path(sys.executable).parent}:{os.environ['PATH']}"
    stray = {"server": "n1", "account": "APP", "account_id": "APP", "stream": "ORDERS", "name": "APP > ORDERS"}
    stray |= {
        "finding": "stream_copy_ahead",
        "storage": "file",
        "store_dir": str(old.store),
        "last_ns": 0,
        "messages": 1,
        "live_messages": 0,
        "num_replicas": 1,
    }
    report = {"next": strays.steps([stray], strays.place({"repository": jobs.address}))}
    for step in command_line.complete(report, command_line.Call("assess", "", ("-e", "@inventory.json")))["next"][1:]:
        assert jobs.finish(jobs._start(["bash", "-c", step])).code == 0
    assert messages(server, "ORDERS") == digests(b"first")
    assert jobs.plaintext("ORDERS") == []
    jobs.back_up()
    old_data = {key for key in jobs.objects() if "/.salvage/" in key and "/data/" in key}
    jobs.rekey()
    assert old_data.isdisjoint(jobs.objects())
    assert jobs.saved_messages(f"{jobs.address}/.salvage/n1-19700101-000000/APP/latest/ORDERS", server) == digests(
        b"first"
    )


def test_state(make_server: MakeServer, s3: ObjectStore, tmp_path: Path) -> None:
    server = make_server()
    orders(server)
    (tmp_path / "APP.yml").write_text("streams: [{name: ORDERS, retention: workqueue}]", encoding="utf-8")
    jobs = Jobs(server, s3, tmp_path, jetstream_declared=str(tmp_path / "APP.yml"), state_account="APP")
    jobs.back_up()
    assert jobs.run("state", state_against="backup").report["details"]["summary"]["drifted"] == 1
    own = {"state_recreate": "backup", "state_allow_data_loss": True, "state_confirm": ["APP"]}
    assert jobs.run("state", **own, jetstream_store=jobs.login("fetch")).report["outcome"] == "refused"
    jobs.kill("account_apply", server, path=str(tmp_path / "APP.yml"), recreate="backup", allow_data_loss=True)
    done(jobs.run("state", **own))
    assert oracle.stream_info(server, "ORDERS")["config"]["retention"] == "workqueue"
    assert messages(server, "ORDERS") == digests(b"first")
    assert any("/APP/safety/" in key for key in jobs.objects())
    assert jobs.run("report").code == 0
    assert "ORDERS" in (jobs.reports / "backups.html").read_text(encoding="utf-8")


@pytest.mark.slow
def test_failover_and_failback(s3: ObjectStore, tmp_path: Path) -> None:
    """On 2.10, each promotion is a backup and a restore."""
    with Sites("2.10.29") as sites:
        a, b = sites.origin, sites.standby
        orders(a)
        jobs = Jobs(
            b, s3, tmp_path, jetstream_site=b.connection(), jetstream_origin=a.connection(), jetstream_origin_domain="A"
        )
        jobs.back_up(a)
        assert done(jobs.run("site_setup", site_setup_seed=f"{jobs.address}/APP"))["warnings"] == []
        sites.link.cut()
        rounds.publish(a, "orders", b"only on A")
        a.kill()
        denied = {**s3.options, "secret_key": "wrong"}
        planned = done(jobs.run("site_failover", site_failover_wait=1, jetstream_store=denied), "planned")
        assert "site_failover_safety_path" in str(planned["warnings"])
        jobs.kill("site_failover", b, confirm="A", wait=1, safety_path="")
        done(jobs.run("site_failover", site_failover_confirm="A"))
        assert any("/APP/safety/" in key for key in jobs.objects())
        rounds.publish(b, "orders", b"second")
        a.start()
        sites.link.resume()
        sites.wait_joined()
        # Jobs that were set up for an earlier release have no login for the store.
        planned = done(jobs.run("site_failback", jetstream_store=denied), "planned")
        assert "site_failback_safety_path" in str(planned["warnings"])
        report = done(follow(jobs, jobs.run("site_failback"), "site_failback"))
        assert messages(a, "ORDERS") == digests(b"first", b"second")
        assert jobs.saved_messages(report["details"]["rejoin"][0]["saved"], a) == digests(b"first", b"only on A")
        assert jobs.plaintext("ORDERS") == []


def test_the_policies_with_a_continuous_backup(make_server: MakeServer, s3: ObjectStore, tmp_path: Path) -> None:
    server = make_server()
    orders(server)
    jobs = Jobs(server, s3, tmp_path)
    path, sent = f"{jobs.address}/APP", [b"first"]
    where = {**jobs.opens, "path": path, "store": jobs.login("backup"), "recipients": jobs.recipients}
    jobs.back_up()
    run = Following(server, **where)

    def has_increments() -> bool:
        sent.append(b"more")
        rounds.publish(server, "orders", b"more")
        return sum("/journal/" in key for key in jobs.objects()) > 3

    try:
        wait_for(has_increments, 90, "some intervals")
    finally:
        assert not run.end().get("failed")
    assert jobs.module("backup_info", path=path, verify="full", set="latest")["warning_details"] == []
    for state in ("present", "absent"):
        assert jobs.module("backup_pin", path=path, set="latest", state=state, reason="audit")["changed"]
    jobs.rekey()
    oracle.ask(server, "STREAM.PURGE.ORDERS")
    merged = jobs.module("account_restore", **server.connection("app"), path=path, on_conflict="merge", safety_path="")
    assert "repository_not_written" not in {one["code"] for one in merged["warning_details"]}
    prune = {"path": path, "keep_last": 1, "store": jobs.login("prune")}
    assert not (pruned := run_module("jetstream_backup_prune", prune)).get("failed"), pruned["msg"]
    assert pruned["changed"]
    oracle.ask(server, "STREAM.DELETE.ORDERS")
    jobs.module("account_restore", **server.connection("app"), path=path, store=jobs.login("fetch"))
    assert messages(server, "ORDERS") == digests(*sent)
