# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A stream that vanished is remembered by the repository until a person gives it up."""

from __future__ import annotations

import asyncio
import json
import re
from pathlib import Path
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.api import JetStream

from integration import rounds
from integration.cluster import kit
from integration.expect import works
from integration.runbook import Runbooks
from integration.runbooks.test_losses import LOSSES, lost
from servers.ansible import run_module
from servers.fixtures import MakeServer
from servers.samples import make_streams


def test_a_backup_does_not_hide_a_loss(make_server: MakeServer, tmp_path: Path) -> None:
    """Without an earlier picture: only the repository knows that the streams were there."""
    server = make_server()
    make_streams(server, ["PLAIN", "EMPTY", "GAPS"])
    runbooks = Runbooks(server, tmp_path, assess_sample_interval=0.0)
    place = runbooks.repository / "APP"

    def sets() -> list[str]:
        return sorted(one.name for one in place.iterdir() if one.is_dir() and not one.is_symlink())

    def losses(**more: Any) -> dict[str, dict[str, Any]]:
        info = kit.run("cluster_info", server, backups=[str(runbooks.repository)], **more)
        return {one["objects"][0]: one for one in info["findings"] if one["id"] in LOSSES}

    first = rounds.backup_account(server, place, sets=True)
    assert (first["vanished"], losses()) == ([], {})
    earlier = tmp_path / "earlier.json"
    earlier.write_text(json.dumps(kit.run("cluster_info", server)), encoding="utf-8")
    rounds.delete(server, ["GAPS", "EMPTY"])
    for _night in range(2):
        rounds.publish(server, "plain.a", b"one more")
        later = rounds.backup_account(server, place, sets=True)
        assert {one["stream"]: one["set"] for one in later["vanished"]} == dict.fromkeys(
            ("EMPTY", "GAPS"), first["set"]
        )
        assert [one["stream"] for one in later["warning_details"] if one["code"] == "stream_deleted"] == [
            "EMPTY",
            "GAPS",
        ]
    found = losses()
    assert {name: one["id"] for name, one in found.items()} == dict.fromkeys(
        ("APP > EMPTY", "APP > GAPS"), "stream_lost"
    )
    assert found["APP > GAPS"]["backup"] == str(place / first["set"] / "GAPS")

    # The playbook ends green, and says it in every way. The set with the last backups stays, whatever is to be kept.
    assert len(sets()) == 3
    figures = tmp_path / "natsops.prom"
    night = runbooks.run("backup", backup_keep={"last": 1}, jetstream_metrics={"dest": str(figures)})
    assert (night.code, night.report["outcome"]) == (0, "done"), night.output
    assert sets() == [first["set"], later["set"]]
    for name in ("EMPTY", "GAPS"):
        (warning,) = rounds.warned(night.report, "stream_deleted", account="APP", stream=name)
        assert warning.startswith(f"APP: stream {name} ")
        assert f"warning: {warning}" in night.output
    assert [one["stream"] for one in night.report["details"]["APP"]["vanished"]] == ["EMPTY", "GAPS"]
    assert re.search(
        r'^natsops_backup_problems\{.*"stream_deleted".*"warning"\} 2.0$', figures.read_text(), re.MULTILINE
    )
    assert "APP > EMPTY, APP > GAPS no longer exist" in night.report["sentence"]
    assert f"-e restore_set={first['set']} " in night.report["next"][0]
    assert "-e restore_streams=EMPTY,GAPS " in night.report["next"][0]

    strict = runbooks.run("backup", backup_critical_warnings=["stream_deleted"])
    assert (strict.code, strict.report["next"][1:]) == (2, night.report["next"]), strict.output
    (tmp_path / "backup.json").write_text(json.dumps(runbooks.variables()), encoding="utf-8")

    # One command for both settles it for good, also for those who have the earlier picture.
    (command,) = re.findall(r".*(ansible-playbook .*given_up.*)\.$", found["APP > GAPS"]["remedy"])
    confirmed = runbooks.paste(command.replace("APP>GAPS", "APP>[EG]*") + " -e @backup.json")
    assert confirmed.code == 0, confirmed.output
    assert losses() == losses(last_picture=str(earlier)) == {}
    assert lost(runbooks.run("assess")) == {}
    assert rounds.backup_account(server, place, sets=True)["vanished"] == []
    run_module("jetstream_backup_prune", {"path": str(place), "keep_last": 1})
    assert sets() == [later["set"]]


def test_deleted_during_the_backup(make_server: MakeServer, tmp_path: Path, monkeypatch: pytest.MonkeyPatch) -> None:
    """Applications delete their streams at any time. That is not an error, and the earlier backup is kept."""
    server = make_server()
    make_streams(server, ["PLAIN", "GAPS"])
    args = {**server.connection(), "path": str(tmp_path / "APP"), "sets": True, "streams": ["PLAIN", "GAPS"]}
    first = works("jetstream_account_backup", args)
    rounds.publish(server, "gaps.a", b"one more")
    real = JetStream.streams

    async def and_then_deleted(js: JetStream) -> Any:
        listing = await real(js)
        if any(info.name == "GAPS" for info in listing.items):
            await asyncio.to_thread(rounds.delete, server, ["GAPS"])
        return listing

    monkeypatch.setattr(JetStream, "streams", and_then_deleted)
    second = works("jetstream_account_backup", args)
    assert rounds.statuses(second) == {"GAPS": "skipped", "PLAIN": "unchanged"}
    assert {one["stream"]: one["set"] for one in second["vanished"]} == {"GAPS": first["set"]}
