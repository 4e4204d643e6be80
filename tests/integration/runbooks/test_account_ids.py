# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""In operator mode, accounts are renamed, share names and reuse them. The tenants' own clients judge."""

from __future__ import annotations

import contextlib
import json
import shutil
from pathlib import Path
from typing import Any

import pytest

from integration.cluster import kit
from integration.runbook import Runbooks
from integration.runbooks.test_account_names import Offline, ident, messages, ok, runbooks
from servers.config import User

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]
USERS = (User("red", "RED"), User("blue", "BLUE"), User("new", "NEW"))
LABELS = {"red": "RED", "blue": "BLUE"}


class Tenants:
    """RED has 5 messages in its stream ORDERS, and BLUE has 20 in its own."""

    def __init__(self, server: Any, home: Path, **shared: Any) -> None:
        self.server, self.home, self.shared = server, home, shared
        self.ids = {user.name: ident(server, user.name) for user in USERS}
        self.labels = dict(LABELS)

    def stock(self, red: str = "", blue: str = "") -> Tenants:
        self.fill("red", 5, on=red)
        self.fill("blue", 20, on=blue)
        self.run("backup")
        self.run("assess")
        return self

    @property
    def books(self) -> Runbooks:
        return runbooks(self.server, self.home, self.labels)

    def run(self, verb: str, **own: Any) -> dict[str, Any]:
        return ok(self.books.run(verb, **self.shared, **own)).report

    def fill(self, user: str, count: int, stream: str = "ORDERS", on: str = "") -> None:
        with contextlib.closing(kit.App(self.server, user)) as client:
            client.stream(stream, 1, on=on)
            if on:
                config = {**client.api(f"STREAM.INFO.{stream}")["config"], "placement": None}
                assert "error" not in client.api(f"STREAM.UPDATE.{stream}", config)
            for number in range(count):
                client.call(client.client.request(f"{stream}.x", f"{user} {number}".encode()))

    def delete(self, user: str, stream: str = "ORDERS") -> None:
        with contextlib.closing(kit.App(self.server, user)) as client:
            assert "error" not in client.api(f"STREAM.DELETE.{stream}")

    def rename(self, **names: str | None) -> None:
        self.server.stop()
        for user, name in names.items():
            self.server.setup.rename(self.ids[user], name)
            if name is None:
                shutil.rmtree(self.server.store / "jetstream" / self.ids[user])
        self.server.start()

    def counts(self, *users: str) -> list[int]:
        return [messages(self.server, user) for user in users or LABELS]


def problems(report: dict[str, Any]) -> list[tuple[str, ...]]:
    return sorted((one["id"], *one["objects"]) for one in report["details"]["findings"] if one["severity"] != "info")


@pytest.fixture
def tenants(make_server: Any, tmp_path: Path) -> Tenants:
    return Tenants(make_server(auth="jwt", users=USERS), tmp_path).stock()


@pytest.mark.parametrize(
    ("names", "labels", "store"),
    [
        pytest.param({"red": "PINK"}, {}, False, id="renamed"),
        pytest.param({"red": "PINK"}, {"red": "PINK"}, False, id="relabelled"),
        pytest.param({"red": "PINK"}, {"red": "PINK"}, True, id="relabelled-store"),
        pytest.param({"red": "BLUE"}, {}, False, id="shared"),
        pytest.param({"red": "BLUE", "blue": "RED"}, {}, True, id="swapped-store"),
        pytest.param({"red": "BLUE", "blue": "RED"}, {"red": "BLUE", "blue": "RED"}, False, id="swapped-labels"),
    ],
)
def test_only_real_losses_are_found(
    make_server: Any, tmp_path: Path, names: dict[str, str], labels: dict[str, str], store: bool
) -> None:
    (tmp_path / "store").mkdir()
    shared = {"jetstream_repository": f"file://{tmp_path}/store"} if store else {}
    tenants = Tenants(make_server(auth="jwt", users=USERS), tmp_path, **shared).stock()
    if store:
        (tenants.books.reports / "latest-picture.json").unlink()
    tenants.fill("red", 3)
    tenants.rename(**names)
    tenants.labels.update(labels)
    intact = tenants.run("assess")
    assert (problems(intact), intact["next"]) == ([], [])

    tenants.delete("red")
    lost = tenants.run("assess")
    shown = tenants.ids["red"] if names == {"red": "BLUE"} else names["red"]
    assert problems(lost) == [("stream_lost", f"{shown} > ORDERS")]
    (restore,) = (one for one in lost["next"] if not one.startswith("#"))
    ok(tenants.books.follow(restore))
    assert tenants.counts() == [5, 20]
    # The restore has accepted the loss of three messages, under any later name.
    tenants.rename(red="LATER")
    assert problems(tenants.run("assess")) == []
    tenants.delete("red")
    tenants.run("restore")
    assert tenants.counts() == [5, 20]


def test_a_superseded_directory_raises_no_alarm(tenants: Tenants, tmp_path: Path) -> None:
    def metrics() -> str:
        kit.run("backup_metrics", Offline(), path=str(tenants.books.repository), dest=str(tmp_path / "m.prom"))
        return (tmp_path / "m.prom").read_text()

    tenants.fill("red", 2, "OLD")
    tenants.run("backup")
    assert 'account="RED"' in metrics()
    tenants.rename(red="PINK")
    tenants.labels["red"] = "PINK"
    tenants.delete("red", "OLD")
    tenants.fill("red", 3)
    tenants.run("backup")
    assert 'account="RED"' not in metrics()
    assert 'account="PINK"' in metrics()
    options = {"path": str(tenants.books.repository), "dest": str(tmp_path / "page.html"), "max_age": 0.001}
    assert {one["account"] for one in kit.run("backup_report", Offline(), **options)["problems"]} == {"PINK", "BLUE"}
    drilled = kit.run("backup_drill", Offline(), path=options["path"], server_binary=str(tenants.server.program))
    assert sorted(one["messages"] for one in drilled["streams"]) == [8, 20]
    assert problems(tenants.run("assess")) == [("stream_lost", "PINK > OLD")]
    assert problems(tenants.run("assess", assess_given_up=["RED > OLD"])) == []
    old = [("backup_old", "BLUE > ORDERS"), ("backup_old", "PINK > ORDERS")]
    assert problems(tenants.run("assess", assess_max_age=0.001)) == old
    tenants.delete("red")
    tenants.run("restore", restore_account=tenants.ids["red"])
    assert tenants.counts() == [8, 20]


@pytest.mark.parametrize("has_ids", [True, False])
def test_records_of_earlier_releases_have_names(tenants: Tenants, has_ids: bool) -> None:
    tenants.delete("red")
    tenants.run("assess", assess_given_up=["RED > ORDERS"])
    accepted, state = (tenants.books.reports / f"latest-{name}.json" for name in ("given-up", "picture"))
    accepted.write_text(accepted.read_text().replace(tenants.ids["red"], "RED"))
    newer = {"logins", *(() if has_ids else ["account_ids"])}
    state.write_text(json.dumps({key: one for key, one in json.loads(state.read_text()).items() if key not in newer}))
    tenants.rename(red="BLUE", blue="RED")
    for _run in range(2):
        assert problems(tenants.run("assess")) == []
    tenants.delete("blue")
    assert problems(tenants.run("assess")) == [("stream_lost", "RED > ORDERS")]


def test_a_new_account_does_not_inherit_backups_with_a_name(tenants: Tenants) -> None:
    tenants.rename(red=None, new="RED")
    tenants.labels = {"new": "RED", "blue": "BLUE"}
    tenants.fill("new", 2)
    found, gone = tenants.run("assess"), f"{tenants.ids['red']} > ORDERS"
    assert problems(found) == [("backup_missing", "RED > ORDERS"), ("stream_lost", gone)]
    assert "jetstream.restore" not in json.dumps(found)
    assert "change the name of RED" in found["next"][0]
    assert problems(tenants.run("assess", assess_given_up=[gone])) == [("backup_missing", "RED > ORDERS")]
    tenants.delete("new")
    for own in ({}, {"restore_account": "RED"}, {"restore_account": tenants.ids["red"]}):
        assert tenants.books.run("restore", **own).report["outcome"] == "refused"
    tenants.run("restore", restore_account="RED", restore_into="RED")
    assert tenants.counts("new") == [5]


@pytest.mark.parametrize("verb", ["restore", "cluster_loss"])
def test_a_new_deployment_has_the_same_names(tenants: Tenants, make_server: Any, verb: str) -> None:
    tenants.fill("red", 3)
    tenants.run("assess")
    tenants.server.stop()
    rebuilt = Tenants(make_server(auth="jwt", users=USERS), tenants.home)
    done = rebuilt.run(verb, cluster_loss_confirm=rebuilt.server.name)
    assert rebuilt.counts() == [5, 20]
    assert [(one["account"], one["messages"]) for one in done["lost"]] == ([] if verb == "restore" else [("RED", 3)])
    for _run in range(2):
        assert problems(rebuilt.run("assess")) == []


def test_a_bad_login_affects_only_its_account(make_server: Any, tmp_path: Path) -> None:
    server = make_server(auth="jwt", users=(*USERS, User("late", "RED")), user_claims={"late": {"exp": 1}})
    tenants = Tenants(server, tmp_path).stock()
    (tmp_path / "garbled.creds").write_bytes(b"\xff\x00")
    entries = [{"name": "tenant-7", **server.connection("late")}, {"name": "tenant-8", **server.connection("blue")}]
    entries += [{"name": one, "credentials": f"{tmp_path}/{one}.creds"} for one in ("absent", "garbled")]
    tenants.delete("blue")
    assert problems(tenants.run("assess", jetstream_accounts=entries)) == [
        *(("account_not_checked", one) for one in ("RED", "absent", "garbled")),
        ("stream_lost", "BLUE > ORDERS"),
    ]


def test_an_account_without_a_login_needs_one(tenants: Tenants) -> None:
    tenants.fill("new", 1)
    del tenants.labels["red"]
    found = tenants.run("assess")
    assert problems(found) == [("account_without_login", "RED"), ("backup_missing", "NEW > ORDERS")]
    assert found["next"] == ["# Add a login for NEW, RED to jetstream_accounts or jetstream_credentials_dir."]
    old = tenants.run("assess", assess_max_age=0.001, assess_ignore_accounts=["BLUE"])
    assert problems(old) == [("backup_missing", "NEW > ORDERS"), ("backup_old", "RED > ORDERS")]
    assert old["next"] == found["next"]
    assert problems(tenants.run("assess", jetstream_ignore_accounts=["RED", tenants.ids["new"]])) == []


@pytest.mark.parametrize("verb", ["node_loss", "quorum_loss"])
def test_a_repair_after_a_swap(make_cluster: Any, tmp_path: Path, verb: str) -> None:
    cluster = make_cluster(auth="jwt", users=USERS, tags=kit.tags(3), version="2.15.4")
    tenants = Tenants(cluster, tmp_path).stock(red="n2", blue="n1")
    tenants.fill("red", 3)
    tenants.run("assess")
    tenants.rename(red="BLUE", blue="RED")
    tenants.labels = {"red": "BLUE", "blue": "tenant-7", "new": "damaged"}
    cluster.setup.identity("new").credentials.write_text("")
    kit.not_leader(cluster, "n2")
    dead = ["n2"] if verb == "node_loss" else ["n2", "n3"]
    for name in dead:
        cluster.node(name).kill()
    own = (
        {"server": "n2", "confirm_dead": "n2", "disk": "lost"}
        if verb == "node_loss"
        else {"dead": dead, "confirm_dead": dead}
    )
    done = tenants.run(verb, **{f"{verb}_{name}": value for name, value in own.items()})
    assert [(one["account"], one["messages"]) for one in done["lost"]] == [("BLUE", 3)]
    assert tenants.counts() == [5, 20]
