# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The inventory plugin, through the real ansible-inventory, against a cluster of three and a leafnode."""

from __future__ import annotations

import json
import re
import subprocess
import sys
from collections.abc import Iterator
from contextlib import ExitStack
from dataclasses import dataclass
from pathlib import Path
from typing import Any

import pytest
import yaml

from integration.cluster import kit
from integration.connection.test_domains import remotes
from integration.runbook import Runbooks
from integration.topologies import shapes
from servers import PASSWORD, Cluster, Options, Server, wait_for
from servers.ansible import playbook_environment
from servers.process import free_ports

HOSTILE = "{{7*7}}"
ADDRESS = "198.51.100.7"


@dataclass
class Printed:
    """What a command printed, and its exit code."""

    code: int
    out: str
    err: str

    @property
    def hosts(self) -> dict[str, dict[str, Any]]:
        """Variables by host."""
        found: dict[str, dict[str, Any]] = json.loads(self.out)["_meta"]["hostvars"]
        return found

    def group(self, name: str) -> list[str]:
        """The hosts of a group."""
        return sorted(json.loads(self.out).get(name, {}).get("hosts", []))


@dataclass
class Scene:
    """Servers n1 to n3 of the cluster C1, and a leafnode with a hostile name."""

    cluster: Cluster
    leaf: Server
    home: Path

    def write(self, name: str = "nats.jetstream.yml", **options: Any) -> Path:
        """Write a configuration file of the plugin."""
        path = self.home / name
        content = {"plugin": "natsops.jetstream.cluster", **self.cluster.connection("sys"), **options}
        path.write_text(yaml.safe_dump({key: value for key, value in content.items() if value is not None}))
        return path

    def run(self, *words: str | Path, program: str = "ansible-inventory", **environment: str) -> Printed:
        """Run a command of ansible-core."""
        done = subprocess.run(
            [Path(sys.executable).parent / program, *words],
            cwd=self.home,
            env=playbook_environment(self.home, **environment),
            capture_output=True,
            text=True,
            timeout=60,
            check=False,
        )
        assert PASSWORD not in done.stdout + done.stderr
        assert "Traceback" not in done.stderr
        return Printed(done.returncode, done.stdout, " ".join(done.stderr.split()))

    def listed(self, *paths: Path, **environment: str) -> Printed:
        """What `ansible-inventory --list` says about these inventories. It must not warn."""
        words = [word for path in paths for word in ("-i", str(path))]
        done = self.run(*words, "--list", **environment)
        assert done.code == 0, done.err
        assert "WARNING" not in done.err, done.err
        return done


@pytest.fixture(scope="module")
def servers(server_version: str) -> Iterator[tuple[Cluster, Server]]:
    (port,) = free_ports(1)
    extra: dict[str, dict[str, Any]] = {
        "n1": {"leafnodes": {"listen": f"127.0.0.1:{port}"}},
        "n2": {"client_advertise": ADDRESS},
    }
    tags = {"n1": ["az:1"], "n2": ["az:2", "{{ 6*7 }}"], "n3": ["az:1"]}
    with ExitStack() as stack:
        cluster = stack.enter_context(Cluster(Options(version=server_version, node_extra=extra, tags=tags)))
        options = Options(version=server_version, domain="edge", extra=remotes(port))
        leaf = stack.enter_context(Server(options, name=HOSTILE))
        wait_for(lambda: len(cluster.node("n1").monitor("/leafz").get("leafs") or []) == 2, 15, "both links")
        yield cluster, leaf


@pytest.fixture
def scene(servers: tuple[Cluster, Server], tmp_path: Path) -> Scene:
    return Scene(*servers, tmp_path)


@pytest.mark.lines
def test_every_server_is_a_host(scene: Scene, server_version: str) -> None:
    seen = scene.listed(scene.write())
    leader = scene.cluster.wait_meta_leader().name
    assert seen.hosts.keys() == {"n1", "n2", "n3", "__7_7__"}
    assert seen.group("natsops_cluster_C1") == ["n1", "n2", "n3"]
    assert seen.group("natsops_tag_az_1") == ["n1", "n3"]
    assert seen.group(f"natsops_version_{server_version.replace('.', '_')}") == ["__7_7__", "n1", "n2", "n3"]
    assert seen.group("natsops_meta_leader") == [leader]
    assert seen.group("natsops_jetstream_on") == seen.group("natsops_state_online") == ["__7_7__", "n1", "n2", "n3"]
    assert seen.group("natsops_leafnode") == seen.group("natsops_domain_edge") == ["__7_7__"]
    # Only n2 tells an address that others can use.
    assert {name: one.get("ansible_host") for name, one in seen.hosts.items() if "ansible_host" in one} == {
        "n2": ADDRESS
    }
    one = seen.hosts["n1"]
    assert (one["natsops_name"], one["natsops_state"], one["natsops_version"]) == ("n1", "online", server_version)
    # So ansible-inventory writes text that Ansible must not run.
    assert seen.hosts["__7_7__"]["natsops_name"] == {"__ansible_unsafe": HOSTILE}
    assert one["natsops_id"] == scene.cluster.node("n1").monitor("/varz")["server_id"]
    assert one["natsops_store_dir"].startswith(str(scene.cluster.node("n1").store))


def test_a_domain_alone(scene: Scene) -> None:
    assert scene.listed(scene.write(domain="edge")).hosts.keys() == {"__7_7__"}
    refused = scene.run("-i", scene.write(domain="nope"), "--list")
    assert "domain 'nope'" in refused.err


def test_text_of_servers_is_never_a_template(scene: Scene) -> None:
    """Also where a play uses it, and where a composed variable contains it."""
    path = scene.write(compose={"both": "natsops_name ~ '!'"}, keyed_groups=[{"key": "natsops_tags", "prefix": "t"}])
    play = scene.home / "play.yml"
    shown = "{{ natsops_name }} {{ natsops_tags }} {{ both }} {{ inventory_hostname_short }}"
    task = {"name": "Show it", "ansible.builtin.debug": {"msg": f"<{shown}>"}}
    play.write_text(json.dumps([{"name": "Show", "hosts": "natsops_servers", "gather_facts": False, "tasks": [task]}]))
    done = scene.run("-i", path, play, program="ansible-playbook")
    assert done.code == 0, done.out + done.err
    assert f"<{HOSTILE} [] {HOSTILE}! __7_7__>" in done.out
    assert "{{ 6*7 }}" in done.out
    assert "49" not in done.out
    assert "42" not in done.out


def test_constructed_features(scene: Scene) -> None:
    seen = scene.listed(
        scene.write(
            compose={"ansible_host": "inventory_hostname ~ '.example.net'"},
            groups={"followers": "natsops_meta_member and not natsops_meta_leader"},
            keyed_groups=[{"key": "natsops_cluster", "prefix": "site"}],
            strict=True,
        )
    )
    # A text that is composed of others is marked by some versions of Ansible, and not by others.
    assert seen.hosts["n3"]["ansible_host"] in ("n3.example.net", {"__ansible_unsafe": "n3.example.net"})
    assert len(seen.group("followers")) == 2
    assert seen.group("site_C1") == ["n1", "n2", "n3"]


def test_an_address_of_an_earlier_inventory_stays(scene: Scene) -> None:
    static = scene.home / "static.yml"
    static.write_text("all: {hosts: {n2: {ansible_host: 192.0.2.2}, n3: {ansible_host: 192.0.2.3}}}")
    seen = scene.listed(static, scene.write())
    assert [seen.hosts[name]["ansible_host"] for name in ("n2", "n3")] == ["192.0.2.2", "192.0.2.3"]
    assert seen.group("natsops_servers") == ["__7_7__", "n1", "n2", "n3"]


def test_the_login_may_be_a_template_or_in_the_environment(scene: Scene) -> None:
    path = scene.write(password="{{ lookup('ansible.builtin.env', 'SECRET') }}", user="{{ who }}")
    seen = scene.run("-i", path, "-e", "who=sys", "--list", SECRET=PASSWORD)
    assert "n1" in seen.hosts, seen.err
    login = {"NATS_USER": "sys", "NATS_PASSWORD": PASSWORD, "NATS_URL": scene.cluster.url}
    assert "n1" in scene.listed(scene.write(user=None, password=None, servers=None), **login).hosts


def test_the_cache(scene: Scene) -> None:
    cache: dict[str, Any] = {
        "cache": True,
        "cache_plugin": "ansible.builtin.jsonfile",
        "cache_connection": str(scene.home / "cache"),
    }
    path = scene.write(**cache)
    first = scene.listed(path)
    scene.write(servers=["nats://127.0.0.1:1"], **cache)  # nobody is there, so the answer is from the cache
    assert scene.listed(path).hosts == first.hosts
    assert PASSWORD not in "".join(file.read_text() for file in (scene.home / "cache").iterdir())
    fresh = scene.run("-i", path, "--list", "--flush-cache")
    assert "127.0.0.1:1" in fresh.err
    assert not fresh.hosts
    scene.write(servers=["nats://127.0.0.1:1"])
    assert not scene.run("-i", path, "--list").hosts


@pytest.mark.parametrize(
    ("options", "words"),
    [
        ({"servers": ["nats://127.0.0.1:1"]}, "127.0.0.1:1.*connection refused"),
        ({"password": "wrong-one"}, "authenticate"),
        ({"user": "app"}, "system account"),
        ({"sever": ["x"]}, "sever.*ansible-doc -t inventory"),
        ({"request_timeout": "soon"}, "request_timeout"),
        ({"credentials": "/nowhere/sys.creds", "user": None, "password": None}, "credentials: .*/nowhere/sys.creds"),
    ],
)
def test_a_sentence_for_each_failure(scene: Scene, options: dict[str, Any], words: str) -> None:
    done = scene.run("-i", scene.write(**options), "--list", ANSIBLE_INVENTORY_UNPARSED_FAILED="true")
    assert done.code != 0
    assert re.search(words, done.err)
    assert "wrong-one" not in done.err


def test_the_name_of_the_file_counts(scene: Scene) -> None:
    done = scene.run("-i", scene.write("nats.yml"), "--list")
    assert not done.hosts
    assert "could not be verified by inventory plugin 'natsops.jetstream.cluster'" in done.err


def test_a_dead_member_is_a_host(server_version: str, tmp_path: Path) -> None:
    with Cluster(Options(version=server_version)) as cluster:
        scene = Scene(cluster, cluster.nodes[0], tmp_path)
        path = scene.write()
        cluster.node("n3").kill()
        seen = scene.listed(path)
    assert seen.group("natsops_state_offline") == ["n3"]
    assert seen.group("natsops_cluster_C1") == ["n1", "n2", "n3"]
    assert seen.group("natsops_jetstream_off") == []
    assert (seen.hosts["n3"]["natsops_meta_member"], seen.hosts["n3"]["natsops_version"]) == (True, "")


@pytest.mark.slow
def test_a_super_cluster(make_cluster: Any, tmp_path: Path) -> None:
    cluster = shapes.super_cluster(make_cluster, 2, 1)
    scene = Scene(cluster, cluster.nodes[0], tmp_path)
    seen = scene.listed(scene.write())
    assert (seen.group("natsops_cluster_C1"), seen.group("natsops_cluster_C2")) == (["n1", "n2"], ["n3"])
    assert len(seen.group("natsops_meta_leader")) == 1


@pytest.mark.slow
def test_a_runbook_fences_a_host_of_this_inventory(server_version: str, tmp_path: Path) -> None:
    """The dead server is found by its name."""
    with Cluster(Options(version=server_version)) as cluster:
        scene = Scene(cluster, cluster.nodes[0], tmp_path)
        kit.not_leader(cluster, "n3")
        cluster.node("n3").kill()
        own = {"node_loss_server": "n3", "node_loss_disk": "lost", "ansible_host": "127.0.0.1", "ansible_port": 1}
        ran = Runbooks(cluster, tmp_path).run("node_loss", "-i", str(scene.write()), **own)
    assert ("fence", "n3") in [(one["step"], one["object"]) for one in ran.report["plan"]], ran.output
