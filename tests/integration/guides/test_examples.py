# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Follows the README of each example against real servers: secrets put in and encrypted, then every command."""

from __future__ import annotations

import json
import shutil
from collections.abc import Iterator
from pathlib import Path

import pyrage
import pytest
import yaml

from chaos.scenes import content, same
from guides.blocks import ROOT, blocks
from guides.workplace import Workplace, newest_report
from integration import faults
from integration.topologies.shapes import super_cluster
from servers import PASSWORD, Cluster, Options, Server
from servers.fixtures import MakeCluster, MakeServer
from servers.object_store import ObjectStore
from servers.oracle import Cli
from tools.awx import collection, launch
from tools.awx.standin import SUPERUSER, StandIn

EXAMPLES = ROOT / "examples"
pytestmark = pytest.mark.timeout(900)


@pytest.fixture(scope="module")
def three() -> Iterator[Cluster]:
    """Three servers with logins by password."""
    with Cluster(Options()) as cluster:
        yield cluster


def follow(name: str, servers: Cluster | Server, home: Path, cli: Cli, **secrets: str) -> str:
    """Copy an example, put in addresses and secrets, and run its commands; return what they printed."""
    stream = "ORDERS"
    if cli.run(servers, "stream", "info", stream, check=False).returncode:
        cli.run(servers, "stream", "add", stream, "--subjects", "orders.>", "--defaults")
        cli.run(servers, "pub", "orders.new", "order", "--count", "20")
    place = prepare(name, servers, home, **secrets)
    printed = ""
    for block in blocks("sh"):
        if block.page == f"examples/{name}/README.md":
            done = place.run(block.text, timeout=600, where=name)
            assert done.returncode == 0, done.stdout[-6000:]
            printed += done.stdout
    assert PASSWORD not in printed
    return printed


def prepare(name: str, servers: Cluster | Server, home: Path, **secrets: str) -> Workplace:
    """A place with the example in it, its vault encrypted as examples/README.md says."""
    place = Workplace(servers, home)
    folder = home / name
    shutil.copytree(EXAMPLES / name, folder)
    for path in folder.rglob("*.yml"):
        path.write_text(place.replace(path.read_text(encoding="utf-8")), encoding="utf-8")
    vault = folder / "group_vars" / "all" / "vault.yml"
    asked = yaml.safe_load(vault.read_text(encoding="utf-8"))
    vault.write_text(json.dumps({key: secrets.get(key, PASSWORD) for key in asked}), encoding="utf-8")
    (lock,) = [block for block in blocks("sh") if block.page == "examples/README.md"]
    done = place.run(lock.text, where=name)
    assert done.returncode == 0, done.stdout
    assert vault.read_text(encoding="utf-8").startswith("$ANSIBLE_VAULT;")
    place.environment["ANSIBLE_VAULT_PASSWORD_FILE"] = str(home / ".nats-vault")
    return place


def validate(home: Path, cli: Cli, servers: Cluster | Server) -> None:
    """The `nats` command line restores the newest backup of ORDERS, with its messages."""
    newest = home / "var" / "backups" / "nats" / "APP" / "latest" / "ORDERS"
    cli.run(servers, "stream", "rm", "ORDERS", "--force")
    cli.run(servers, "backup", "restore", "stream", newest)
    assert cli.json(servers, "stream", "info", "ORDERS", "--json")["state"]["messages"] == 20


def test_every_example_is_tested_and_listed() -> None:
    names = {path.parent.name for path in EXAMPLES.glob("*/inventory.yml")}
    assert names == {"single-server", "three-nodes", "super-cluster", "operator-mode", "awx", "kubernetes"}
    listed = (EXAMPLES / "README.md").read_text(encoding="utf-8")
    assert all(f"({name}/README.md)" in listed for name in names)


def test_single_server(three: Cluster, tmp_path: Path, nats_cli: Cli) -> None:
    follow("single-server", three, tmp_path, nats_cli)
    validate(tmp_path, nats_cli, three)


@pytest.mark.slow
def test_three_nodes(three: Cluster, tmp_path: Path, nats_cli: Cli) -> None:
    follow("three-nodes", three, tmp_path, nats_cli)
    assert newest_report(tmp_path, "drill")["outcome"] == "done"
    assert newest_report(tmp_path, "assess")["details"]["status"] == "ok"
    validate(tmp_path, nats_cli, three)


def test_super_cluster(make_cluster: MakeCluster, tmp_path: Path, nats_cli: Cli) -> None:
    tags = {"n1": ["region:east"], "n2": ["region:east"], "n3": ["region:west"]}
    printed = follow("super-cluster", super_cluster(make_cluster, 2, 1, tags=tags), tmp_path, nats_cli)
    assert "region:east" in printed


def test_operator_mode(tmp_path: Path, nats_cli: Cli) -> None:
    with Server(Options(auth="jwt")) as server:
        creds = {
            f"vault_{user}_creds": Path(server.connection(user)["credentials"]).read_text(encoding="utf-8")
            for user in ("sys", "app")
        }
        printed = follow("operator-mode", server, tmp_path, nats_cli, **creds)
        assert "BEGIN NATS USER JWT" not in printed
        assert (tmp_path / "etc" / "nats" / "app.creds").stat().st_mode & 0o777 == 0o600
        validate(tmp_path, nats_cli, server)


@pytest.mark.slow
@pytest.mark.timeout(1800)
def test_awx_backs_up_drills_and_restores_without_a_volume(make_server: MakeServer, tmp_path: Path) -> None:
    server = make_server()
    for name in ("A", "SCRATCH"):
        faults.fill(server, name, 1000, message=100)
    wanted, (recovery, job_key) = content(server), (pyrage.x25519.Identity.generate() for _index in range(2))
    with StandIn() as api, ObjectStore() as s3:
        secrets = {"vault_recovery_key": str(recovery), "vault_job_key": str(job_key)}
        secrets |= {f"vault_s3_{name}": s3.options[name] for name in ("access_key", "secret_key")}
        place = prepare("awx", server, tmp_path, **secrets)
        path = tmp_path / "awx" / "group_vars" / "all" / "content.yml"
        variables = yaml.safe_load(path.read_text(encoding="utf-8"))
        variables["controller_content_inputs"]["repository"] |= {
            "endpoint": s3.options["endpoint"],
            "store_ca": s3.tls.ca.read_text(),
            "recipients": str(recovery.to_public()),
            "metadata_recipients": str(job_key.to_public()),
        }
        path.write_text(json.dumps(variables), encoding="utf-8")
        api.add("organizations", {"name": "Operations"})  # the example has the name of one that exists
        place.environment |= {"CONTROLLER_HOST": api.url, "CONTROLLER_OAUTH_TOKEN": SUPERUSER}
        place.environment["ANSIBLE_COLLECTIONS_PATH"] += f":{collection.fetch()}"
        (block,) = [one for one in blocks("sh") if one.page == "examples/awx/README.md"]
        # The collection comes from Galaxy, and the token is a placeholder: only the last command is left.
        done = place.run(block.text.splitlines()[-1], timeout=1700, where="awx")
        assert done.returncode == 0, done.stdout[-6000:]
        inventory = {"jetstream_server_binary": str(server.program), "backup_exclude": ["SCRATCH"]}
        inventory["jetstream_copies"] = [{"dest": f"file://{tmp_path}/off-site"}]
        api.by_name("inventories")["NATS JetStream"]["variables"] = json.dumps(inventory)

        def failed(name: str, **given: str) -> list[str]:
            ran = launch.workflow(api, f"NATS {name}", {"extra_vars": given}, tmp_path)
            output = "".join(one.output for one in ran.jobs.values())
            print(output)
            assert not any(secrets[one] in output for one in secrets if one != "vault_s3_access_key")
            jobs = [node for node, one in ran.jobs.items() if one.code]
            assert ran.status == ("failed" if jobs else "successful")
            return jobs

        assert failed("nightly") == failed("weekly drill") == []
        faults.publish(server, "A", 3, 100, "a mistake")
        assert failed("restore with approval", restore_on_conflict="replace") == ["restore"]
        confirmed = {"restore_on_conflict": "replace", "restore_replace_confirm_text": "APP > A"}
        assert failed("restore with approval", **confirmed) == []
        same(content(server), wanted)
        server.stop()
        assert failed("nightly") == ["assess", "backup", "failed"]
        keys = [one["Key"] for one in s3.client().list_objects_v2(Bucket="backups")["Contents"]]
    assert {name.endswith(".age") for name in keys if "/data/" in name} == {True}
    assert (tmp_path / "off-site" / "APP" / "sets").is_dir()
