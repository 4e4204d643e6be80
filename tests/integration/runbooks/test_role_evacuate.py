# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The runbook evacuate on real clusters; judged by the servers' monitoring and a plain consumer."""

from __future__ import annotations

import re
from pathlib import Path
from typing import Any

import pytest

from integration.cluster import kit
from integration.cluster import test_evacuate_several as several
from integration.runbook import Runbooks

UNCHECKED = r" Not checked: [^;]*no backup[^;]*"


def stocked(cluster: Any, apps: list[kit.App]) -> kit.App:
    """A replicated stream with a copy on n2, and one with its only copy there."""
    app = kit.client(apps, cluster)
    app.stream("A", 3, placement={"tags": ["!only:n4"]})
    kit.until_placed(cluster, "A", 3)
    app.stream("ONE", 1, on="n2")
    app.consumer("A", "three")
    for name in ("A", "ONE"):
        app.fill(name, 20)
        config = app.api(f"STREAM.INFO.{name}")["config"]
        config.pop("placement")
        assert "error" not in app.api(f"STREAM.UPDATE.{name}", config)
    kit.until_placed(cluster, "A", 3)
    kit.until_placed(cluster, "ONE", 1)
    assert "n2" in kit.server_of(cluster, "A")
    return app


def test_a_server_is_emptied_under_load(make_cluster: Any, apps: list[kit.App], tmp_path: Path) -> None:
    cluster = make_cluster(size=4, tags=kit.tags(4))
    app = stocked(cluster, apps)
    runbooks = Runbooks(cluster, tmp_path)
    planned = runbooks.run("evacuate", "-vvvv", evacuate_server="n2")
    assert (planned.code, planned.recap["changed"]) == (0, 0), planned.output
    assert planned.report["outcome"] == "planned"
    assert "-e evacuate_confirm=n2" in planned.report["next"][0]
    assert 'call natsops.jetstream.jetstream_peer_evacuate in check mode: {"peers": ["n2"], ' in planned.output
    assert {one["object"] for one in planned.report["plan"]} >= {"APP > A", "APP > ONE"}
    app.publish_to("A", "ONE")
    done = runbooks.run("evacuate", evacuate_server="n2", evacuate_confirm="n2")
    assert done.code == 0, done.output
    assert "call natsops.jetstream." not in done.output
    assert (done.report["outcome"], done.report["changed"]) == ("done", True)
    assert "safe to stop" in done.report["sentence"]
    assert cluster.node("n2").monitor("/jsz")["streams"] == 0
    assert cluster.node("n2").monitor("/jsz")["consumers"] == 0
    cluster.node("n2").stop()
    app.stop_publishing()
    cluster.node("n2").start(wait=False)
    assert app.lost("A") == app.lost("ONE") == []


@pytest.mark.slow
@pytest.mark.timeout(1200)
@pytest.mark.parametrize("version", ["2.15.4", "2.12.15"])
def test_names_check_mode_and_a_second_run(
    make_cluster: Any, apps: list[kit.App], tmp_path: Path, version: str
) -> None:
    cluster = make_cluster(size=4, version=version, tags=kit.tags(4))
    app = stocked(cluster, apps)
    runbooks = Runbooks(cluster, tmp_path)
    wrong = runbooks.run("evacuate", evacuate_server="n7")
    assert (wrong.code, wrong.report["outcome"]) == (2, "refused")
    assert wrong.names("evacuate_server", "'n7'", "n1, n2, n3, n4."), wrong.output
    misspelt = runbooks.run("evacuate", evacuate_server="n2", evacuate_confirm="n3")
    assert re.search(r"evacuate_confirm.*'n3'.*'n2'", misspelt.report["sentence"])
    check = runbooks.run("evacuate", "--check", evacuate_server="n2", evacuate_confirm="n2")
    assert check.code == 0, check.output
    assert cluster.node("n2").monitor("/jsz")["streams"] > 0
    app.publish_to("A", "ONE")
    done = runbooks.run("evacuate", evacuate_server="n2", evacuate_confirm="n2")
    assert done.code == 0, done.output
    assert "safe to stop" in done.report["sentence"]
    again = runbooks.run("evacuate", evacuate_server="n2", evacuate_confirm="n2")
    assert (again.code, again.report["outcome"], again.recap["changed"]) == (0, "nothing_to_do", 0), again.output
    cluster.node("n2").kill()
    app.stop_publishing()
    assert app.lost("A") == app.lost("ONE") == []


@pytest.mark.timeout(900)
@pytest.mark.parametrize(
    "version", ["2.15.4", *(pytest.param(one, marks=pytest.mark.slow) for one in several.LINES[1:])]
)
def test_the_second_of_two_runs_takes_back_the_first(
    make_supervised: Any, apps: list[kit.App], tmp_path: Path, version: str
) -> None:
    """The second run has no report of the first. Each other server has a stream, so n5 is the emptiest one."""
    cluster = make_supervised(size=5, version=version, tags=several.home_tags())
    app = several.stocked(cluster, apps, "WORK", "BOTH", "STAYS")
    assert not kit.run("peer_evacuate", cluster, peer="n5", accounts=kit.accounts(cluster, "APP")).get("failed")
    assert several.held(cluster, "n5") == 0
    runbooks = Runbooks(cluster, tmp_path)
    second = runbooks.run("evacuate", evacuate_server="n4", evacuate_confirm="n4")
    assert several.held(cluster, "n5") > 0
    retracted = r"\D*n4\D*is safe to stop\.\D*n5\D*no longer\D*safe to stop\."
    assert re.fullmatch(retracted + UNCHECKED, second.report["sentence"]), second.output
    app.publish_to("BOTH")
    both = runbooks.paste(second.report["next"][-1])
    app.stop_publishing()
    assert (both.code, both.report["outcome"]) == (0, "done"), both.output
    assert re.fullmatch(r"Evacuated n4 and n5\D*are safe to stop\." + UNCHECKED, both.report["sentence"]), both.output
    assert several.held(cluster, "n4", "n5") == 0
    several.unchanged(app, "WORK", "BOTH", "STAYS")


@pytest.mark.slow
@pytest.mark.timeout(900)
@pytest.mark.parametrize("version", several.LINES)
def test_several_servers_keep_copies_that_nobody_can_take(
    make_supervised: Any, apps: list[kit.App], tmp_path: Path, version: str
) -> None:
    cluster = make_supervised(size=5, version=version, tags=several.home_tags())
    app = several.stocked(cluster, apps, "ONE")
    app.stream("FIVE", 5)
    app.fill("FIVE", 20)
    runbooks = Runbooks(cluster, tmp_path)
    leaving = {cluster.wait_meta_leader().name, app.api("STREAM.INFO.FIVE")["cluster"]["leader"]}
    names = sorted(leaving if len(leaving) == 2 else {*leaving, max({"n4", "n5"} - leaving)})
    three = runbooks.run("evacuate", evacuate_server=["n3", "n4", "n5"])
    assert three.names("meta group", "lose quorum", "n3, n4 and n5"), three.output
    planned = runbooks.run("evacuate", evacuate_server=names)
    done = runbooks.paste(planned.report["next"][0])
    assert (done.code, done.report["outcome"]) == (0, "done"), done.output
    assert cluster.wait_meta_leader().name not in names
    assert app.api("STREAM.INFO.FIVE")["cluster"]["leader"] not in names
    assert not {*kit.server_of(cluster, "ONE")} & {*names}
    assert app.lost("ONE") == app.lost("FIVE") == []


@pytest.mark.slow
@pytest.mark.timeout(900)
@pytest.mark.parametrize("version", ["2.15.4", "2.14.11"])
def test_of_three_servers_only_the_only_copies_move(
    make_supervised: Any, apps: list[kit.App], tmp_path: Path, version: str
) -> None:
    cluster = make_supervised(version=version, tags=kit.tags(3))
    app = stocked(cluster, apps)
    runbooks = Runbooks(cluster, tmp_path)
    app.publish_to("A", "ONE")
    done = runbooks.paste(runbooks.run("evacuate", evacuate_server="n2").report["next"][0])
    app.stop_publishing()
    assert done.report["details"]["action"] == "step_down", done.output
    assert re.fullmatch(r"\D*leaders\D*n2\D*is safe to stop\." + UNCHECKED, done.report["sentence"]), done.output
    (home,) = kit.server_of(cluster, "ONE")
    assert any(one.startswith(f"{home} ") and "only replica" in one for one in done.report["warnings"])
    again = runbooks.run("evacuate", evacuate_server="n2", evacuate_confirm="n2")
    assert (again.code, again.report["outcome"]) == (0, "nothing_to_do"), again.output
    cluster.hold("n2")
    app = several.reconnected(app, apps, cluster)
    assert app.lost("A") == app.lost("ONE") == []
