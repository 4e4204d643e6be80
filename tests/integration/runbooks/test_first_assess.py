# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""One of three servers is down, and somebody pastes what each report has under next."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

import pytest

from integration.advice import Operator
from integration.cluster import kit
from integration.runbook import Ran, Runbooks
from servers import wait_for


def stocked(cluster: Any, apps: list[kit.App], *, single: bool) -> kit.App:
    """A replicated stream, and perhaps one that only n2 has."""
    app = kit.client(apps, cluster)
    app.stream("A", 3)
    app.fill("A", 20)
    if single:
        place_on_n2(app, "ONE")
    kit.not_leader(cluster, "n2")
    return app


def place_on_n2(app: kit.App, name: str) -> None:
    app.stream(name, 1, on="n2")
    config = app.api(f"STREAM.INFO.{name}")["config"]
    del config["placement"]
    assert "error" not in app.api(f"STREAM.UPDATE.{name}", config)
    app.fill(name, 20)


def commands(ran: Ran) -> list[str]:
    return [one for one in ran.report["next"] if not one.startswith("#")]


def follow(runbooks: Runbooks, ran: Ran) -> list[Ran]:
    """Paste the first command of each report, until a run has done something."""
    runs: list[Ran] = []
    while len(runs) < 4 and (not runs or ran.report["outcome"] != "done"):
        ran = runbooks.paste(commands(ran)[0])
        assert ran.code == 0, ran.output
        runs.append(ran)
    assert ran.report["outcome"] == "done", ran.output
    return runs


def effects(ran: Ran) -> str:
    return " ".join(one["effect"] for one in ran.report["plan"])


def after_a_loss(cluster: Any, app: kit.App, home: Path) -> tuple[Runbooks, Ran]:
    """The backup has 20 messages of ONE, and the picture 27. Then n2 is off, and assess has run again."""
    runbooks = Runbooks(cluster, home)
    runbooks.repository.mkdir()
    assert kit.run("account_backup", cluster, "app", path=str(runbooks.repository / "APP"))["changed"]
    app.fill("ONE", 7)
    assert runbooks.run("assess").code == 0
    cluster.hold("n2")
    return runbooks, runbooks.run("assess")


@pytest.mark.timeout(600)
def test_next_shows_the_choices_and_counts_the_loss(make_supervised: Any, apps: list[kit.App], tmp_path: Path) -> None:
    cluster = make_supervised(tags=kit.tags(3))
    runbooks, first = after_a_loss(cluster, stocked(cluster, apps, single=True), tmp_path)
    choice = runbooks.paste(first.report["next"][0])
    assert (choice.code, choice.report["outcome"]) == (0, "planned"), choice.output
    assert re.search(r"loses\D+7 messages", effects(choice))


@pytest.mark.slow
@pytest.mark.timeout(900)
@pytest.mark.parametrize("version", ["2.15.4", "2.14.11"])
def test_next_leads_to_the_removal(make_supervised: Any, apps: list[kit.App], tmp_path: Path, version: str) -> None:
    cluster = make_supervised(version=version, tags=kit.tags(3))
    app = stocked(cluster, apps, single=True)
    runbooks, first = after_a_loss(cluster, app, tmp_path)
    choice, plan, done = follow(runbooks, first)
    assert [one["step"] for one in choice.report["plan"]] == ["start", "salvage", "remove"]
    for one in (choice, plan):
        assert (one.report["outcome"], one.recap["changed"]) == ("planned", 0)
        assert re.search(r"loses\D+7 messages", effects(one))
    assert [(one["stream"], one["messages"]) for one in done.report["lost"]] == [("ONE", 7)]
    assert kit.members(cluster) == ["n1", "n3"]
    assert app.lost("ONE") == list(range(20, 27))
    assert Operator(runbooks).findings("member_dead", "stream_only_on_dead_server", "stream_behind") == []


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_next_restores_the_quorum(make_cluster: Any, apps: list[kit.App], tmp_path: Path) -> None:
    cluster = make_cluster(version="2.15.4", tags=kit.tags(3))
    app, operator = stocked(cluster, apps, single=True), Operator(Runbooks(cluster, tmp_path))
    assert operator.books.run("backup").code == 0
    app.fill("ONE", 7)
    assert operator.findings("meta_quorum_lost") == []
    for name in ("n2", "n3"):
        cluster.node(name).kill()
    (finding,) = operator.findings("meta_quorum_lost")
    assert finding["remedy"].endswith(*operator.next)
    done = operator.run_next("quorum_loss")
    assert [(one["stream"], one["messages"]) for one in done.report["lost"]] == [("ONE", 7)]
    assert (app.lost("A"), app.lost("ONE")) == ([], list(range(20, 27)))
    assert operator.findings("meta_quorum_lost", "member_dead", "stream_behind") == []


@pytest.mark.slow
@pytest.mark.timeout(900)
@pytest.mark.parametrize("version", ["2.15.4", "2.14.11"])
@pytest.mark.parametrize(("single", "backups"), [(True, False), (True, True), (False, False)])
def test_without_a_picture(
    make_supervised: Any, apps: list[kit.App], tmp_path: Path, version: str, single: bool, backups: bool
) -> None:
    cluster = make_supervised(version=version, tags=kit.tags(3))
    app = stocked(cluster, apps, single=single)
    runbooks = Runbooks(cluster, tmp_path)
    assert not backups or runbooks.run("backup").code == 0
    cluster.hold("n2")
    first = runbooks.run("assess")
    for other in commands(first)[1:]:
        ran = runbooks.paste(other)
        assert ran.report["outcome"] != "refused", ran.output
    done = follow(runbooks, first)[-1]
    assert [one["stream"] for one in done.report["lost"]] == ["ONE"] * single
    assert kit.members(cluster) == ["n1", "n3"]
    assert app.lost("A") == []
    assert not backups or app.lost("ONE") == []


@pytest.mark.slow
@pytest.mark.timeout(900)
@pytest.mark.parametrize("picture", ["damaged", "stale"])
def test_a_bad_picture_blocks_nothing(make_supervised: Any, apps: list[kit.App], tmp_path: Path, picture: str) -> None:
    """The stale one has ONE on another server, and a consumer on n2 that is gone."""
    cluster = make_supervised(tags=kit.tags(3))
    app = stocked(cluster, apps, single=False)
    runbooks = Runbooks(cluster, tmp_path)
    app.stream("ONE", 1, on="n1")
    app.fill("ONE", 5)
    place_on_n2(app, "TWO")
    app.consumer("TWO", "gone")
    assert runbooks.run("assess").code == 0
    assert "error" not in app.api("CONSUMER.DELETE.TWO.gone")
    config = app.api("STREAM.INFO.ONE")["config"]
    assert "error" not in app.api("STREAM.UPDATE.ONE", {**config, "placement": {"tags": ["only:n2"]}})
    wait_for(lambda: kit.server_of(cluster, "ONE") == ["n2"], 60, "the move of ONE")
    assert "error" not in app.api("STREAM.UPDATE.ONE", {**config, "placement": None})
    for name in ("ONE", "TWO"):
        app.fill(name, 5)
    assert runbooks.run("backup").code == 0
    if picture == "damaged":
        (runbooks.reports / "latest-picture.json").write_text('{"servers": [', encoding="utf-8")
    cluster.hold("n2")
    done = runbooks.run("node_loss", node_loss_server="n2", node_loss_disk="lost", node_loss_confirm_dead="n2")
    assert (done.code, done.report["outcome"]) == (0, "done"), done.output
    assert [one["object"] for one in done.report["plan"] if one["step"] == "hold"] == ["APP > ONE", "APP > TWO"]
    assert [(one["stream"], one["messages"]) for one in done.report["lost"]] == [("ONE", None), ("TWO", None)]
    assert any("latest-picture.json" in one for one in done.report["warnings"]) == (picture == "damaged")
    assert app.lost("ONE") == app.lost("TWO") == []
