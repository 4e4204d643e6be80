# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A backup of a fenced stream has the application's configuration, and so does its restore."""

from __future__ import annotations

import tarfile
from pathlib import Path
from typing import Any

import pytest

from chaos.driver import drive, kill_at
from integration import rounds
from integration.runbook import Runbooks
from integration.site import mirror_kit as kit
from integration.site import promotion_kit
from servers import Server, oracle
from servers.ansible import run_module
from servers.fixtures import MakeServer
from servers.sites import Sites

pytestmark = [pytest.mark.lines, pytest.mark.min_server("2.11")]
OWN_PAUSE = "2999-01-01T00:00:00Z"


class OldSite:
    """The site that a failover has fenced. `root/chain` has a backup from before that."""

    def __init__(self, sites: Sites, root: Path) -> None:
        self.server, self.root = sites.origin, root
        kit.create(self.server, "O")
        kit.create(self.server, "COPY", sources=[{"name": "O"}], duplicate_window=60 * 10**9)
        kit.consumer(self.server, "O", "worker")
        kit.consumer(self.server, "O", "paused", pause_until=OWN_PAUSE)
        kit.publish(self.server, "o.x", 5)
        kit.acknowledge(self.server, "O", "worker", 2)
        rounds.wait_messages(self.server, "COPY", 5)
        self.configs = configs(self.server)
        rounds.backup_account(self.server, root / "chain")
        kit.mirror(sites)
        kit.wait_copied(sites, "O", "COPY")
        promotion_kit.run("failover", sites.standby, self.server, root)
        self.fenced = configs(self.server)
        assert self.fenced["O"]["subjects"] == ["$NATSOPS.FENCED.O"]

    def require_working(self, server: Server) -> None:
        assert configs(server) == self.configs
        kit.publish(server, "o.x", 1)
        assert [one for one, _count in rounds.take(server, "O", "worker", 9)] == [3, 4, 5, 6]


def configs(server: Any) -> dict[str, Any]:
    found = {name: oracle.stream_info(server, name)["config"] for name in ("O", "COPY")}
    for name in ("worker", "paused"):
        # The stored backups are from a server that fills in the name. 2.11 does not.
        found[name] = {"name": name, **oracle.ask(server, f"CONSUMER.INFO.O.{name}")["config"]}
    return {
        name: {**one, "metadata": [key for key in one.get("metadata", ()) if not key.startswith("_nats")]}
        for name, one in found.items()
    }


@pytest.fixture(scope="module")
def old(sites: Sites, tmp_path_factory: pytest.TempPathFactory) -> OldSite:
    return OldSite(sites, tmp_path_factory.mktemp("fenced"))


@pytest.mark.parametrize("mode", ["full", "incremental"])
def test_a_backup_of_the_old_site_restores_a_working_stream(old: OldSite, make_server: MakeServer, mode: str) -> None:
    path, server = old.root / ("full" if mode == "full" else "chain"), make_server()
    for changed in (True, False):
        saved = rounds.backup_account(old.server, path, mode=mode, verify="full")
        assert (saved["changed"], saved["warning_kinds"]) == (changed, ["stream_fenced"])
    assert "NATSOPS" not in str(rounds.manifest(path / "O"))
    assert "7970-" not in str(rounds.manifest(path / "O"))
    for check in (True, False):
        restored = rounds.restore_account(server, path, check=check, verify="full")
        assert (restored["warning_kinds"], len(rounds.warned(restored, cause="site"))) == (["stream_fenced"], 2)
    assert not rounds.restore_account(server, path)["changed"]
    assert not rounds.restore_account(old.server, path)["changed"]
    old.require_working(server)
    rounds.wait_messages(server, "COPY", 6)
    assert rounds.messages(server, "COPY") == 6


@pytest.mark.parametrize("scheme", ["", "file://"])
def test_a_continuous_backup_of_the_old_site(
    old: OldSite, make_server: MakeServer, tmp_path: Path, scheme: str
) -> None:
    path, server = f"{scheme}{tmp_path}/APP", make_server()
    for changed in (True, False):
        saved = rounds.module("account_archive", old.server, path, duration=1)
        assert (saved["changed"], len(rounds.warned(saved, "stream_fenced"))) == (changed, 2)
    assert rounds.restore_account(server, path, set="latest")["warning_kinds"] == ["stream_fenced"]
    old.require_working(server)


def test_the_playbooks_name_the_fence(old: OldSite, make_server: MakeServer, tmp_path: Path) -> None:
    server = make_server()
    for endpoint, verb in ((old.server, "backup"), (server, "restore")):
        ran = Runbooks(endpoint, tmp_path, jetstream_accounts=[{"name": "APP", **endpoint.connection()}]).run(verb)
        assert (ran.code, len(rounds.warned(ran.report, "stream_fenced"))) == (0, 2), ran.output
    old.require_working(server)


def test_the_cli_restores_it_without_the_fence(
    old: OldSite, make_server: MakeServer, nats_cli: Any, tmp_path: Path
) -> None:
    server = make_server()
    rounds.backup_account(old.server, tmp_path / "APP")
    nats_cli.run(server, "backup", "restore", "account", tmp_path / "APP")
    old.require_working(server)


@pytest.fixture(params=["V1", "V2", "chain", "no manifest"])
def stored(request: pytest.FixtureRequest, tmp_path: Path) -> Path:
    """A backup of `OldSite` that release 1.2.0 took, with the fence."""
    with tarfile.open(Path(__file__).with_name("fenced-1.2.0.tar.xz")) as archive:
        archive.extraction_filter = getattr(tarfile, "data_filter", None)
        archive.extractall(tmp_path)
    if request.param != "no manifest":
        return tmp_path / request.param
    rounds.without_manifests(tmp_path / "V1")
    return tmp_path / "V1"


def test_a_stored_fence_is_not_restored(old: OldSite, make_server: MakeServer, stored: Path) -> None:
    server = make_server()
    assert len(rounds.warned(rounds.restore_account(server, stored), "stream_fenced", cause="site")) == 2
    old.require_working(server)
    rounds.wait_messages(server, "COPY", 6)
    assert rounds.messages(server, "COPY") == 6


def test_a_stored_fence_is_not_merged_or_compared(make_server: MakeServer, stored: Path, tmp_path: Path) -> None:
    server = make_server()
    kit.create(server, "O")
    kit.publish(server, "o.x", 1)
    merged = rounds.restore_stream(server, stored / "O", on_conflict="merge", safety_path=str(tmp_path / "kept"))
    assert rounds.warned(merged, "stream_fenced")
    assert [one for one, _count in rounds.take(server, "O", "worker", 9)] == [3, 4, 5, 6]
    assert oracle.ask(server, "CONSUMER.INFO.O.paused")["config"]["pause_until"] == OWN_PAUSE
    declared = run_module("jetstream_account_export", server.connection())["declared"]
    found = run_module("jetstream_account_diff", {"declared": declared, "backup": str(stored), "streams": ["O"]})
    assert found.get("differences") == [], found
    drilled = run_module("jetstream_backup_drill", {"path": str(stored), "server_binary": str(server.program)})
    assert not drilled.get("failed"), drilled


def test_a_rollback_and_a_merge_keep_the_site_fenced(old: OldSite, tmp_path: Path) -> None:
    rounds.backup_stream(old.server, tmp_path / "O", "O")
    oracle.ask(old.server, "STREAM.MSG.DELETE.O", {"seq": 1})
    options = {**old.server.connection(), "path": str(tmp_path / "O"), "safety_path": str(tmp_path / "kept")}
    failed = drive(
        "stream_restore",
        {**options, "on_conflict": "replace"},
        lambda point, _running: "timeout" * point.name.endswith("announce:STREAM.RESTORE#1"),
    )
    assert failed["now"] == "old stream put back", failed
    assert configs(old.server) == old.fenced
    kill_at("stream_restore", {**options, "on_conflict": "merge"}, "delete_if_there:STREAM.DELETE.answer#1")
    merged = run_module("jetstream_stream_restore", {**options, "on_conflict": "merge"})
    assert merged.get("status") == "merged", merged
    assert configs(old.server) == old.fenced


def test_both_warn_after_a_killed_merge(make_server: MakeServer, tmp_path: Path) -> None:
    server, other = make_server(), make_server()
    kit.create(server, "O")
    kit.publish(server, "o.x", 3)
    rounds.backup_stream(server, tmp_path / "before", "O")
    oracle.ask(server, "STREAM.PURGE.O", {"seq": 2})
    options = {"path": str(tmp_path / "before"), "safety_path": str(tmp_path / "kept"), "on_conflict": "merge"}
    kill_at("stream_restore", {**server.connection(), **options}, "take_subjects:STREAM.UPDATE.answer#1")
    for result in rounds.backup_stream(server, tmp_path / "O", "O"), rounds.restore_stream(other, tmp_path / "O"):
        assert rounds.warned(result, "stream_fenced", cause="replacement", stream="O")
    kit.publish(other, "o.x", 1)
