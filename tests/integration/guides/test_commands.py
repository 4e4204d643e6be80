# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs the commands of the guides as they are printed, page by page, against real servers.

Every block of commands is in one of the lists below: run here, or left to another test with the reason.
"""

from __future__ import annotations

import re
import shutil
from collections.abc import Iterator
from datetime import datetime, timezone
from pathlib import Path

import pytest
import yaml

from guides.blocks import ROOT, Block, blocks
from guides.blocks import block as block_with
from guides.workplace import INVENTORY, Workplace, newest_report
from servers import Cluster, Options, oracle
from servers.fixtures import MakeCluster

SCRIPTS = blocks("sh", "shell")
RUNBOOKS = "docs/runbooks/"
REPAIR = "docs/repair.md"
# Pages whose commands work on a healthy cluster, in this order: the last one empties a server.
CALM = [
    "docs/backup.md",
    "docs/setup.md",
    f"{REPAIR}#assess",
    "docs/restore.md",
    "docs/messages.md",
    "docs/verify.md",
    f"{REPAIR}#evacuate",
]
# The pages that begin with a loss.
LOSSES = {f"{RUNBOOKS}node_loss.md", f"{REPAIR}#salvage", f"{RUNBOOKS}quorum_loss.md"}
ELSEWHERE = {
    "README.md": "test_quick_start.py runs them, and test_a_server_is_gone the one for an outage",
    "docs/backup_host.md": "they need a disposable host; test_role_backup_host.py runs them",
    "docs/tutorial.md": "they need a disposable host; test_tutorial.py runs them",
    "docs/cli.md": "test_cli.py",
    "docs/sites.md": "they need two sites; test_role_sites.py runs the playbooks",
    "docs/state.md": "they need a declaration; test_role_state.py runs the playbook",
    f"{REPAIR}#replace_disks": "they need a supervisor; test_role_replace_disks.py runs the playbook",
    f"{REPAIR}#scale_down": "they need a supervisor; test_role_scale_down.py runs the playbook",
    "examples/kubernetes/README.md": "tests/k8s/test_example.py runs those that need no Helm and no registry",
    "docs/copies.md": "it installs libraries; tests/integration/backup/test_encrypted_copies.py runs the others",
    "docs/automation.md": "tests/integration/events runs the rulebook, and test_examples.py the playbook of AWX",
    "docs/development.md": "these are the commands that run the tests",
    "examples/README.md": "test_examples.py",
    "examples/single-server/README.md": "test_examples.py",
    "examples/three-nodes/README.md": "test_examples.py",
    "examples/super-cluster/README.md": "test_examples.py",
    "examples/operator-mode/README.md": "test_examples.py",
    "examples/awx/README.md": "test_examples.py",
}
LOGIN = ("NATS_URL", "NATS_CREDS")
TAGS = {"n1": ["az:1", "site:a"], "n2": ["az:2", "home:n2"], "n3": ["az:3"], "n4": ["az:4"], "n5": ["az:5"]}
STREAMS = """
nats stream add ORDERS --subjects 'orders.>' --replicas 3 --defaults
nats stream add AUDIT --subjects 'audit.>' --replicas 1 --tag home:n2 --defaults
nats stream edit AUDIT --tag '' --force
nats pub orders.new order --count 50
nats pub audit.new entry --count 50
"""
BEFORE_RESTORES = """
nats object add files
nats consumer add ORDERS worker --pull --defaults
echo figures > report.pdf && nats object put files report.pdf && rm report.pdf
ansible-playbook -i inventory.yml natsops.jetstream.backup
nats stream rm ORDERS --force
"""


def page_of(block: Block) -> str:
    """The page of a block. Each runbook on the page about repairs needs another cluster, so each counts as a page."""
    if block.page != REPAIR:
        return block.page
    (verb,) = set(re.findall(r"natsops\.jetstream\.(\w+)", block.text))
    return f"{REPAIR}#{verb}"


def of_page(page: str) -> list[Block]:
    """The blocks of a page, without the loss of everything, and without the archive, which runs for an hour.

    `precompile` writes to a directory of the system, so tools/ee.py runs it.
    """
    left_out = re.compile(r"\.(archive|cluster_loss) |\.precompile\b")
    return [one for one in SCRIPTS if page_of(one) == page and not left_out.search(one.text)]


def messages(place: Workplace, stream: str) -> int:
    """What the `nats` command line counts in a stream."""
    return int(
        place.output(f"nats stream info {stream} --json | tr -d ' \\n'").partition('"messages":')[2].split(",")[0]
    )


def start(folder: Path, size: int) -> tuple[Cluster, Workplace]:
    """A cluster with two streams. The only copy of AUDIT is on n2, but it may be on any server."""
    cluster = Cluster(Options(auth="jwt", tags=TAGS), size=size)
    try:
        cluster.start()
        place = Workplace(cluster, folder)
        place.output(STREAMS)
    except BaseException:
        cluster.close()
        raise
    return cluster, place


@pytest.fixture(scope="module")
def calm(tmp_path_factory: pytest.TempPathFactory) -> Iterator[Workplace]:
    """A place with five healthy servers, and a first backup."""
    cluster, place = start(tmp_path_factory.mktemp("calm"), 5)
    with cluster:
        yield place


@pytest.fixture
def backed_up(tmp_path: Path, request: pytest.FixtureRequest) -> Iterator[Workplace]:
    """A place with as many servers as the test asks for, a backup and a picture."""
    cluster, place = start(tmp_path, request.param)
    with cluster:
        place.output("ansible-playbook -i inventory.yml natsops.jetstream.backup")
        place.output("ansible-playbook -i inventory.yml natsops.jetstream.assess")
        yield place


def test_every_block_has_its_place() -> None:
    known = {*CALM, *LOSSES, *ELSEWHERE}
    # The READMEs of the roles are generated. Each has one command, which is also in the role's guide.
    assert {page_of(block) for block in SCRIPTS if not block.page.startswith("roles/")} == known


# A playbook takes seconds: the page about the inventory is what a new user follows first. The others run with the slow
# tests, and tests/unit/test_documented_commands.py always checks their words.
@pytest.mark.parametrize(
    "page", [page if page.endswith("setup.md") else pytest.param(page, marks=pytest.mark.slow) for page in CALM]
)
@pytest.mark.timeout(900)
def test_pages_about_a_healthy_cluster(calm: Workplace, page: str) -> None:
    if not (calm.home / "var" / "backups").is_dir():
        calm.output("ansible-playbook -i inventory.yml natsops.jetstream.backup")
    if page.endswith("restore.md"):
        calm.output(BEFORE_RESTORES)
    now = datetime.now(timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ")
    for block in of_page(page):
        script = re.sub(r"2026-11-22T10:15:00Z", now, block.text)
        if "OBJ_files" in script:
            calm.output("nats object rm files report.pdf --force")
            # There is no terminal to confirm the deletion on.
            calm.output(script.replace("nats object rm", "nats object rm --force"))
            assert calm.output("nats object get files report.pdf -O again >/dev/null && cat again") == "figures\n"
        else:
            calm.output(script)
    assert messages(calm, "ORDERS") == 50


@pytest.mark.timeout(900)
def test_tasks_and_plays(calm: Workplace) -> None:
    """All tasks of the guides in one playbook, in the order of the pages; the connection is that of the environment."""
    calm.output(f"nats context save system --server {calm.cluster.url} --creds {calm.home}/etc/nats/sys.creds")
    calm.output("nats kv add config && nats kv put config flags.new off")
    calm.output("ansible-playbook -i inventory.yml natsops.jetstream.backup")
    now = datetime.now(timezone.utc).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
    calm.output("nats kv put config flags.new on")
    plays = []
    for block in blocks("yaml"):
        content = yaml.safe_load(calm.replace(block.text).replace("2026-11-22T10:15:00Z", now))
        # The README, object stores, web hooks and rulebooks have tests of their own.
        elsewhere = block.page == "README.md" or "://backups/" in block.text or "example.net/" in block.text
        if isinstance(content, list) and not elsewhere and "sources" not in content[0]:
            found = content if "hosts" in content[0] else [{"gather_facts": False, "tasks": content}]
            # The variables of the environment would override those of a context.
            login = {} if "context:" in block.text else {name: calm.environment[name] for name in LOGIN}
            own = {"hosts": "localhost", "name": f"The tasks of {block}", "environment": login}
            plays += [{**play, **own} for play in found]
    assert len(plays) > 5
    (calm.home / "var" / "lib" / "prometheus" / "node-exporter").mkdir(parents=True)
    (calm.home / "tasks.yml").write_text(yaml.safe_dump(plays, sort_keys=False), encoding="utf-8")
    calm.output(f"unset {' '.join(LOGIN)}; ansible-playbook -i inventory.yml tasks.yml")
    assert messages(calm, "ORDERS_BEFORE") == 50
    assert calm.output("nats kv get config flags.new --raw").strip() == "off"


@pytest.mark.slow
@pytest.mark.timeout(900)
@pytest.mark.parametrize("backed_up", [4], indirect=True)
def test_a_server_is_gone(backed_up: Workplace) -> None:
    cluster = backed_up.cluster
    assert isinstance(cluster, Cluster)
    assess = block_with("README.md", "natsops.jetstream.assess").text.strip()
    backed_up.output(f"nats pub audit.new late --jetstream --count 7 && {assess}")
    cluster.node("n2").kill()
    cluster.node("n2").wipe()
    cluster.wait_meta_leader()  # a runbook refuses during an election
    cluster.stream_leader("ORDERS")
    backed_up.output(assess)
    for block in of_page(f"{RUNBOOKS}node_loss.md"):
        backed_up.output(block.text)
    assert (messages(backed_up, "ORDERS"), messages(backed_up, "AUDIT")) == (50, 50)


@pytest.mark.slow
@pytest.mark.timeout(900)
@pytest.mark.parametrize("backed_up", [4], indirect=True)
def test_a_disk_is_left(backed_up: Workplace) -> None:
    cluster = backed_up.cluster
    assert isinstance(cluster, Cluster)
    backed_up.output("nats pub audit.new late --count 7")
    cluster.node("n2").kill()
    cluster.wait_meta_leader()  # a runbook refuses during an election
    shutil.copytree(cluster.node("n2").store, backed_up.home / "mnt" / "n2" / "var" / "lib" / "nats")
    for block in of_page(f"{REPAIR}#salvage"):
        backed_up.output(block.text)
    assert (messages(backed_up, "ORDERS"), messages(backed_up, "AUDIT")) == (50, 57)


@pytest.mark.slow
@pytest.mark.timeout(900)
@pytest.mark.parametrize("backed_up", [3], indirect=True)
def test_the_quorum_is_gone(backed_up: Workplace) -> None:
    cluster = backed_up.cluster
    assert isinstance(cluster, Cluster)
    for name in ("n2", "n3"):
        cluster.node(name).kill()
        cluster.node(name).wipe()
    for block in of_page(f"{RUNBOOKS}quorum_loss.md"):
        backed_up.output(block.text)
    assert messages(backed_up, "ORDERS") == 50


@pytest.mark.slow
@pytest.mark.timeout(900)
@pytest.mark.parametrize("backed_up", [3], indirect=True)
def test_everything_is_gone(backed_up: Workplace) -> None:
    cluster = backed_up.cluster
    assert isinstance(cluster, Cluster)
    cluster.kill()
    for node in cluster.nodes:
        node.wipe()
    cluster.start()
    (block,) = [one for one in SCRIPTS if one.page == "docs/restore.md" and ".cluster_loss " in one.text]
    backed_up.output(block.text)
    assert (messages(backed_up, "ORDERS"), messages(backed_up, "AUDIT")) == (50, 50)


@pytest.mark.timeout(900)
def test_the_playbook_of_the_readme(make_cluster: MakeCluster, tmp_path: Path) -> None:
    production, staging = make_cluster(size=4, auth="jwt"), make_cluster(auth="jwt")
    place = Workplace(production, tmp_path)
    place.output("nats stream add ORDERS --subjects 'orders.>' --replicas 3 --defaults")
    place.output("nats pub orders.new 'order {{Count}}' --jetstream --count 50")
    wanted = oracle.dump(production, "ORDERS")
    contexts = {"production": (production, "app"), "staging": (staging, "app"), "system": (production, "sys")}
    for name, (cluster, user) in contexts.items():
        place.output(f"nats context save {name} {' '.join(cluster.cli_arguments(user))}")
    production.node("n4").kill()
    production.wait_meta_leader()
    production.stream_leader("ORDERS")
    (tmp_path / "play.yml").write_text(block_with("README.md", "hosts: localhost").text, encoding="utf-8")

    # The shell has the address and the login of production, which would override those of each context.
    assert all(place.environment[name] for name in LOGIN)
    command = "ansible-playbook play.yml"
    assert "changed=3" in place.output(command)
    assert oracle.dump(staging, "ORDERS") == oracle.dump(production, "ORDERS") == wanted
    meta = production.wait_meta_leader().monitor("/jsz")["meta_cluster"]
    assert {meta["leader"], *(one["name"] for one in meta["replicas"])} == {"n1", "n2", "n3"}
    assert "changed=0" in place.output(command)


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_migration_to_a_new_cluster(make_cluster: MakeCluster, tmp_path: Path) -> None:
    """The cluster name, the server names and the version change. The accounts stay the same."""
    page = (ROOT / "docs" / "restore.md").read_text(encoding="utf-8")
    steps = page.partition("## Migrate to a new cluster\n")[2].partition("\n## ")[0]
    assert re.findall(r"[`\[](backup|cluster_loss|assess)[`\]]", steps) == [
        "backup",
        "cluster_loss",
        "assess",
        "backup",
    ]
    runbook = "ansible-playbook -i inventory.yml natsops.jetstream."
    old = make_cluster(auth="jwt", tags=TAGS, versions=dict.fromkeys(TAGS, "2.12.15"))
    place = Workplace(old, tmp_path)
    place.output(STREAMS)
    place.output("nats consumer add ORDERS worker --pull --defaults && nats consumer next ORDERS worker --count 20")
    place.output(f"{runbook}assess")  # saves the state of the old cluster, as a scheduled run does

    new = make_cluster(start=False)
    new.setup = old.setup
    for node in new.nodes:
        node.name, node.cluster_name, node.setup = f"east-{node.name}", "EAST", old.setup
    new.start()

    place.output(f"{runbook}backup")

    inventory = place.replace(block_with(*INVENTORY).text)
    for before, after in zip(old.urls, new.urls, strict=True):
        inventory = inventory.replace(before, after)
    (tmp_path / "inventory.yml").write_text(inventory, encoding="utf-8")
    place.environment["NATS_URL"] = new.url
    place.output(block_with("docs/restore.md", ".cluster_loss ").text.replace("=C1", "=EAST"))

    place.output(f"{runbook}assess -e assess_fail_on=critical")
    place.output(f"{runbook}backup")
    assert newest_report(tmp_path, "backup")["warnings"] == []
    for stream in ("ORDERS", "AUDIT"):
        assert oracle.dump(new, stream) == oracle.dump(old, stream)
    assert oracle.stream_info(new, "ORDERS")["cluster"]["name"] == "EAST"
    assert "str seq: 21 " in place.output("nats consumer next ORDERS worker")
