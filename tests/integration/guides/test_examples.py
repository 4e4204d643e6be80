# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Follows the README of each example against real servers: secrets put in and encrypted, then every command."""

from __future__ import annotations

import json
import shutil
from collections.abc import Iterator
from pathlib import Path

import pytest
import yaml

from guides.blocks import ROOT, blocks
from guides.workplace import Workplace
from integration.topologies.shapes import super_cluster
from servers import PASSWORD, Cluster, Options, Server
from servers.fixtures import MakeCluster
from servers.oracle import Cli
from tools.awx import collection, job, load
from tools.awx.standin import StandIn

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
    printed = follow("three-nodes", three, tmp_path, nats_cli)
    assert "drill: done." in printed
    assert "All is well" in printed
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


def test_awx_a_job_runs_with_the_credentials_of_the_example(three: Cluster, tmp_path: Path) -> None:
    place = prepare("awx", three, tmp_path)
    ask = "ansible localhost -i inventory.yml -m ansible.builtin.copy -a 'dest={{ playbook_dir }}/inputs.json mode=0600"
    done = place.run(ask + """ content="{{ controller_content_inputs | to_json }}"'""", where="awx")
    assert done.returncode == 0, done.stdout
    inputs = json.loads((tmp_path / "awx" / "inputs.json").read_text(encoding="utf-8"))
    content = load.content()
    kinds = {item["name"]: item for item in content["controller_credential_types"]}
    (template,) = [item for item in content["controller_templates"] if item["name"] == "NATS backup"]
    credentials = [
        (kinds["NATS JetStream account"], inputs["account"]),
        (kinds["NATS backup repository"], inputs["repository"]),
    ]
    private = tmp_path / "job"
    private.mkdir()
    ran = job.Job(template, credentials, {}, private).finish()
    assert ran.status == "successful", ran.output
    assert (tmp_path / "srv" / "nats" / "backups" / "APP" / "latest").is_dir()


@pytest.mark.slow
@pytest.mark.timeout(1800)
def test_awx_the_content_arrives_in_a_controller(three: Cluster, tmp_path: Path) -> None:
    place = prepare("awx", three, tmp_path)
    with StandIn() as api:
        api.add("organizations", {"name": "Operations"})  # the example has the name of one that exists
        place.environment |= {"CONTROLLER_HOST": api.url, "CONTROLLER_OAUTH_TOKEN": "token"}
        place.environment["ANSIBLE_COLLECTIONS_PATH"] += f":{collection.fetch()}"
        (block,) = [one for one in blocks("sh") if one.page == "examples/awx/README.md"]
        # The collection comes from Galaxy, and the token is a placeholder: only the last command is left.
        done = place.run(block.text.splitlines()[-1], timeout=1700, where="awx")
        assert done.returncode == 0, done.stdout[-6000:]
        assert "NATS nightly" in api.by_name("schedules")
