# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The runbooks about servers run with exactly the rights that docs/permissions.md lists for them."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

import pytest

from integration.cluster import kit
from integration.cluster.test_moves_by_steps import trio
from integration.connection.test_permissions import DOCUMENT, PREFIX, allowed, looked_at
from integration.runbook import Runbooks
from servers.config import User

SYSTEM, ACCOUNT = 1, 2


def rights(runbook: str, column: int) -> list[str]:
    """The subjects in the table about servers, with those of the runbooks and modules that a cell refers to."""
    table = DOCUMENT.partition("## Repair runbooks\n")[2].partition("\n#")[0]
    (row,) = [line for line in table.splitlines() if line.startswith(f"| [{runbook}]")]
    cell = row.strip("|").split("|")[column]
    found = re.findall(r"`(\$[^`]+)`", cell)
    for module in re.findall(r"`((?:account|stream)_\w+)`", cell):
        found += allowed(module)
    for other in re.findall(r"as (\w+_loss)", cell):
        found += rights(other, column)
    return list(dict.fromkeys([*looked_at()["system" if column == SYSTEM else "each"], *found]))


def users(runbook: str) -> tuple[User, ...]:
    """One of the system account and one of APP, who may do that and nothing else."""
    subscribe = {"allow": [f"{PREFIX}.>"]}
    return tuple(
        User(name, account, {"publish": {"allow": rights(runbook, column)}, "subscribe": subscribe})
        for name, account, column in (("only-sys", "SYS", SYSTEM), ("only-app", "APP", ACCOUNT))
    )


def lacking(name: str, account: str, column: int, subject: str) -> User:
    """A user with the rights of evacuate, but for one."""
    subjects = [one for one in rights("evacuate", column) if one != subject]
    assert len(subjects) == len(rights("evacuate", column)) - 1
    return User(name, account, {"publish": {"allow": subjects}, "subscribe": {"allow": [f"{PREFIX}.>"]}})


@pytest.mark.timeout(300)
@pytest.mark.parametrize(
    ("version", "subject"),
    [
        ("2.15.4", "$JS.API.SERVER.EVACUATE"),
        pytest.param("2.12.15", "$JS.API.ACCOUNT.STREAM.MOVE.*.*", marks=pytest.mark.slow),
    ],
)
def test_a_right_that_is_missing(make_cluster: Any, apps: list[kit.App], version: str, subject: str) -> None:
    """Check mode, a run and a second run say the same, and touch nothing."""
    few = lacking("few-sys", "SYS", SYSTEM, subject), lacking("few-app", "APP", ACCOUNT, "$JS.API.STREAM.UPDATE.*")
    cluster = make_cluster(size=4, version=version, users=(*users("evacuate"), *few), tags=trio(4))
    stocked(cluster, apps)
    own = {"inbox_prefix": PREFIX}

    def refused(system: str, account: str, word: str) -> None:
        entry = {"name": "APP", **cluster.setup.module_options(account), **own}
        for check in (True, False, False):
            result = kit.run("peer_evacuate", cluster, system, check, peer="n2", accounts=[entry], **own)
            assert (result["error"], result["changed"]) == ("permission_denied", False), result
            assert word in result["msg"]
            assert "docs/permissions.md" in result["msg"]
        assert kit.server_of(cluster, "ONE") == ["n2"]

    refused("few-sys", "only-app", subject.partition("*")[0])
    if version != "2.15.4":
        refused("only-sys", "few-app", "$JS.API.STREAM.UPDATE.ONE")


def runbooks(cluster: Any, home: Path) -> Runbooks:
    own = {"inbox_prefix": PREFIX}
    account = {"name": "APP", **cluster.connection("only-app"), **own}
    return Runbooks(
        cluster, home, jetstream_accounts=[account], jetstream_system={**cluster.connection("only-sys"), **own}
    )


def stocked(cluster: Any, apps: list[kit.App]) -> kit.App:
    """A stream on n1, n2 and n3, and one with its only copy on n2, with a consumer."""
    app = kit.client(apps, cluster)
    app.stream("A", 3, placement={"tags": ["trio"]})
    app.stream("ONE", 1, on="n2")
    for name in ("A", "ONE"):
        config = app.api(f"STREAM.INFO.{name}")["config"]
        config.pop("placement")
        assert "error" not in app.api(f"STREAM.UPDATE.{name}", config)
    app.consumer("ONE", "reader")
    for name in ("A", "ONE"):
        app.fill(name, 20)
    kit.not_leader(cluster, "n2")
    return app


@pytest.mark.slow
@pytest.mark.timeout(900)
@pytest.mark.parametrize(("version", "size"), [("2.15.4", 4), ("2.15.4", 3), ("2.14.11", 3), ("2.12.15", 4)])
def test_evacuate(make_cluster: Any, apps: list[kit.App], tmp_path: Path, version: str, size: int) -> None:
    cluster = make_cluster(size=size, version=version, users=users("evacuate"), tags=trio(4))
    app = stocked(cluster, apps)
    done = runbooks(cluster, tmp_path).run("evacuate", evacuate_server="n2", evacuate_confirm="n2")
    assert (done.code, done.report["outcome"]) == (0, "done"), done.output
    assert kit.server_of(cluster, "ONE") != ["n2"]
    assert app.lost("A") == app.lost("ONE") == []


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_salvage(make_cluster: Any, apps: list[kit.App], tmp_path: Path) -> None:
    cluster = make_cluster(size=4, version="2.12.15", users=users("salvage"), tags=trio(4))
    app = stocked(cluster, apps)
    node = cluster.node("n2")
    node.stop()
    own = {
        "salvage_server": "n2",
        "salvage_store": str(node.store),
        "salvage_path": str(tmp_path / "salvaged"),
        "salvage_server_binary": str(node.program),
    }
    done = runbooks(cluster, tmp_path).run("salvage", **own, salvage_confirm_dead="n2")
    assert (done.code, done.report["outcome"]) == (0, "done"), done.output
    assert app.lost("A") == app.lost("ONE") == []


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_quorum_loss(make_cluster: Any, apps: list[kit.App], tmp_path: Path) -> None:
    cluster = make_cluster(size=3, version="2.15.4", users=users("quorum_loss"), tags=trio(3))
    app = stocked(cluster, apps)
    books = runbooks(cluster, tmp_path)
    books.repository.mkdir()
    assert kit.run("account_backup", cluster, "app", path=str(books.repository / "APP"))["changed"] is True
    dead = ["n2", "n3"]
    for name in dead:
        cluster.node(name).kill()
    own = {"quorum_loss_dead": dead, "quorum_loss_confirm_dead": dead, "jetstream_save_path": str(tmp_path / "saved")}
    done = runbooks(cluster, tmp_path).run("quorum_loss", **own)
    assert (done.code, done.report["outcome"]) == (0, "done"), done.output
    assert app.lost("A") == app.lost("ONE") == []
