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

from guides.blocks import Block, blocks
from guides.playbooks import inline_commands
from guides.workplace import Workplace
from servers import Cluster, Options

SCRIPTS = blocks("sh", "shell")
RUNBOOKS = "docs/runbooks/"
REPAIR = "docs/repair.md"
# Pages whose commands work on a healthy cluster, in this order: the last one empties a server.
CALM = [
    "docs/backup.md",
    "docs/setup.md",
    f"{REPAIR}#assess",
    "docs/restore.md",
    "docs/verify.md",
    f"{REPAIR}#evacuate",
]
# The pages that begin with a loss, and the runbook that README.md names for it.
LOSSES = {f"{RUNBOOKS}node_loss.md", f"{REPAIR}#salvage", f"{RUNBOOKS}quorum_loss.md"}
ELSEWHERE = {
    "README.md": "test_quick_start.py runs them",
    "docs/backup_host.md": "they need a disposable host; test_role_backup_host.py runs them",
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


def page_of(block: Block) -> str:
    """The page of a block. Each runbook on the page about repairs needs another cluster, so each counts as a page."""
    if block.page != REPAIR:
        return block.page
    (verb,) = set(re.findall(r"natsops\.jetstream\.(\w+)", block.text))
    return f"{REPAIR}#{verb}"


def of_page(page: str) -> list[Block]:
    """The blocks of a page, without the loss of everything, and without the archive, which runs for an hour."""
    return [one for one in SCRIPTS if page_of(one) == page and not re.search(r"\.(archive|cluster_loss) ", one.text)]


def run(place: Workplace, script: str) -> str:
    """Run a script and return its output; it has to succeed."""
    done = place.run(script, timeout=600)
    assert done.returncode == 0, f"{script}\n{done.stdout[-6000:]}"
    return done.stdout


def messages(place: Workplace, stream: str) -> int:
    """What the `nats` command line counts in a stream."""
    return int(run(place, f"nats stream info {stream} --json | tr -d ' \\n'").partition('"messages":')[2].split(",")[0])


def start(folder: Path, size: int) -> tuple[Cluster, Workplace]:
    """A cluster with two streams. The only copy of AUDIT is on n2, but it may be on any server."""
    cluster = Cluster(Options(auth="jwt", tags=TAGS), size=size)
    try:
        cluster.start()
        place = Workplace(cluster, folder)
        run(place, STREAMS)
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
        run(place, "ansible-playbook -i inventory.yml natsops.jetstream.backup")
        run(place, "ansible-playbook -i inventory.yml natsops.jetstream.assess")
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
        run(calm, "ansible-playbook -i inventory.yml natsops.jetstream.backup")
    if page.endswith("restore.md"):
        run(calm, "nats stream rm ORDERS --force")
    now = datetime.now(timezone.utc).strftime("%Y-%m-%dT%H:%M:%SZ")
    for block in of_page(page):
        script = re.sub(r"2026-11-22T10:15:00Z", now, block.text)
        run(calm, script)
    assert messages(calm, "ORDERS") == 50


@pytest.mark.timeout(900)
def test_tasks_and_plays(calm: Workplace) -> None:
    """All tasks of the guides in one playbook, in the order of the pages; the connection is that of the environment."""
    run(calm, f"nats context save system --server {calm.cluster.url} --creds {calm.home}/etc/nats/sys.creds")
    run(calm, "nats kv add config && nats kv put config flags.new off")
    run(calm, "ansible-playbook -i inventory.yml natsops.jetstream.backup")
    now = datetime.now(timezone.utc).strftime("%Y-%m-%dT%H:%M:%S.%fZ")
    run(calm, "nats kv put config flags.new on")
    plays = []
    for block in blocks("yaml"):
        content = yaml.safe_load(calm.replace(block.text).replace("2026-11-22T10:15:00Z", now))
        # Object stores, web hooks and rulebooks have tests of their own.
        elsewhere = "://backups/" in block.text or "example.net/" in block.text
        if isinstance(content, list) and not elsewhere and "sources" not in content[0]:
            found = content if "hosts" in content[0] else [{"gather_facts": False, "tasks": content}]
            # The variables of the environment would override those of a context.
            login = {} if "context:" in block.text else {name: calm.environment[name] for name in LOGIN}
            own = {"hosts": "localhost", "name": f"The tasks of {block}", "environment": login}
            plays += [{**play, **own} for play in found]
    assert len(plays) > 5
    (calm.home / "var" / "lib" / "prometheus" / "node-exporter").mkdir(parents=True)
    (calm.home / "tasks.yml").write_text(yaml.safe_dump(plays, sort_keys=False), encoding="utf-8")
    run(calm, f"unset {' '.join(LOGIN)}; ansible-playbook -i inventory.yml tasks.yml")
    assert messages(calm, "ORDERS_BEFORE") == 50
    assert run(calm, "nats kv get config flags.new --raw").strip() == "off"


@pytest.mark.slow
@pytest.mark.timeout(900)
@pytest.mark.parametrize("backed_up", [4], indirect=True)
def test_a_server_is_gone(backed_up: Workplace) -> None:
    cluster = backed_up.cluster
    assert isinstance(cluster, Cluster)
    cluster.node("n2").kill()
    cluster.node("n2").wipe()
    cluster.wait_meta_leader()  # a runbook refuses during an election
    for command in readme("node_loss"):
        run(backed_up, command)
    for block in of_page(f"{RUNBOOKS}node_loss.md"):
        run(backed_up, block.text)
    assert (messages(backed_up, "ORDERS"), messages(backed_up, "AUDIT")) == (50, 50)


@pytest.mark.slow
@pytest.mark.timeout(900)
@pytest.mark.parametrize("backed_up", [4], indirect=True)
def test_a_disk_is_left(backed_up: Workplace) -> None:
    cluster = backed_up.cluster
    assert isinstance(cluster, Cluster)
    run(backed_up, "nats pub audit.new late --count 7")
    cluster.node("n2").kill()
    cluster.wait_meta_leader()  # a runbook refuses during an election
    shutil.copytree(cluster.node("n2").store, backed_up.home / "mnt" / "n2" / "var" / "lib" / "nats")
    for block in of_page(f"{REPAIR}#salvage"):
        run(backed_up, block.text)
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
    for command in readme("quorum_loss"):
        run(backed_up, command)
    for block in of_page(f"{RUNBOOKS}quorum_loss.md"):
        run(backed_up, block.text)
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
    for command in readme("cluster_loss"):
        run(backed_up, command)
    (block,) = [one for one in SCRIPTS if one.page == "docs/restore.md" and ".cluster_loss " in one.text]
    run(backed_up, block.text)
    assert (messages(backed_up, "ORDERS"), messages(backed_up, "AUDIT")) == (50, 50)


def readme(verb: str) -> list[str]:
    """The command that README.md names for a loss."""
    found = {
        command for page, command in inline_commands() if page == "README.md" and f"natsops.jetstream.{verb}" in command
    }
    assert found
    return sorted(found)
