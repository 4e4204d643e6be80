# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Point-in-time restores after nightly jobs, across chains, and with a wrong clock on the backup host."""

from __future__ import annotations

import datetime
import json
import os

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._base.text import range_ends
from prometheus_client.parser import text_string_to_metric_families

from integration import rounds
from integration.faults import file_limit
from integration.rounds import create_stream, publish
from servers import oracle
from servers.ansible import play, run_module
from servers.packages import shifted_clock

DAY = 86400


def parsed(text):
    return datetime.datetime.fromisoformat(text.replace("Z", "+00:00"))


class Host:
    """A backup host whose clock is `ahead` of the server's by so many seconds."""

    def __init__(self, server, path):
        self.server, self.path, self.ahead = server, path, 0

    def run(self, module, **options):
        clock = shifted_clock(self.ahead)
        login = {} if module.startswith("backup_") else self.server.connection()
        done = run_module(
            f"jetstream_{module}", {**login, "path": self.path, **options}, env=clock if self.ahead else None
        )
        assert not done.get("failed"), done
        return done

    def nightly(self):
        return self.run("account_backup", sets=True, mode="as_before", chain_max="100")

    def interval(self, **options):
        return self.run("account_archive", duration=0.01, **options)

    def write(self, number):
        """Returns a time after these messages, and what a plain client sees then."""
        publish(self.server, "ORDERS.a", *[b"order"] * number)
        return datetime.datetime.now(datetime.timezone.utc).isoformat(), oracle.picture(self.server)

    def purge(self):
        assert rounds.ask_many(self.server, [("STREAM.PURGE.ORDERS", {})])[0]["success"]

    def restore(self, before, expected, **options):
        rounds.delete_all(self.server)
        done = self.run("account_restore", before=before, **options)
        assert not rounds.differences(expected, oracle.picture(self.server))
        return done

    def restores_exactly(self, points, **options):
        for before, expected in points:
            done = self.restore(before, expected, **options)
            assert "older_backup" not in done["warning_kinds"], done
            assert parsed(done["recovery_point"]) == parsed(before)

    def restorable(self):
        return next(one for one in self.run("backup_info", verify="quick")["restorable"] if one["stream"] == "ORDERS")


@pytest.fixture(params=["directory", "store"])
def host(request, make_server, tmp_path):
    (tmp_path / "repository").mkdir()
    one = Host(make_server(), f"{'file://' if request.param == 'store' else ''}{tmp_path}/repository/APP")
    create_stream(one.server, "ORDERS")
    return one


def test_a_nightly_prune_keeps_the_continuous_history_of_the_window(host):
    host.ahead = -DAY
    _time, yesterday = host.write(2)
    host.nightly()
    host.ahead = 0
    points = [host.write(20)]
    host.interval()
    host.purge()
    host.interval()
    points.append(host.write(1))
    host.nightly()
    host.write(1)
    host.run("account_backup", sets=True, force=True)
    window = host.run("backup_prune", keep_daily=30)["recovery_window"]
    assert window["before"] == window["after"]
    assert len(window["after"]) == 1
    host.restores_exactly(points)

    window = host.run("backup_prune", keep_last=1, keep_daily=2, recovery_window="0d")["recovery_window"]
    assert (len(window["before"]), window["after"]) == (1, [])
    done = host.restore(points[0][0], yesterday)
    assert [(one["code"], one["cause"]) for one in done["warning_details"]] == [("older_backup", "history_missing")]
    assert done["recovery_point"] == host.restorable()["gaps"][0]["from"]


def test_an_off_site_copy_learns_for_how_long_a_lost_stream_was_idle(make_server, tmp_path):
    host, dest = Host(make_server(), str(tmp_path / "local/APP")), f"file://{tmp_path}"
    rounds.create_streams(host.server, ["ORDERS", "OTHER"])
    host.write(2)
    host.interval()
    host.run("backup_copy", dest=dest)
    point = host.write(0)
    host.interval()
    rounds.ask_many(host.server, [("STREAM.DELETE.ORDERS", None)])
    host.nightly()
    assert [host.run("backup_copy", dest=dest)["changed"] for _run in range(2)] == [True, False]
    host.restores_exactly([point], path=f"{dest}/APP")


def test_an_off_site_copy_keeps_the_window_too(make_server, tmp_path):
    host, dest = Host(make_server(), str(tmp_path / "APP")), f"file://{tmp_path}/copy"
    (tmp_path / "copy").mkdir()
    create_stream(host.server, "ORDERS")
    host.ahead = -DAY
    host.nightly()
    host.run("backup_copy", dest=dest)
    host.ahead = 0
    point = host.write(20)
    host.interval()
    host.purge()
    host.run("account_backup", sets=True, force=True)
    host.run("backup_copy", dest=dest)
    host.run("backup_prune", path=f"{dest}/APP", keep_daily=30)
    host.restores_exactly([point], path=f"{dest}/APP")


@pytest.mark.parametrize("ahead", [-30, 30])
def test_server_time_decides(host, ahead):
    host.ahead = ahead
    host.write(5)
    first = host.nightly()
    points = [host.write(5)]
    second = host.interval()
    points.append(host.write(0))
    host.interval()
    host.purge()
    host.interval()
    points.append(host.write(1))
    host.ahead = -ahead
    host.interval()
    for done in (first, second):
        (warning,) = (one["msg"] for one in done["warning_details"] if one["code"] == "clock_skew")
        assert ("30 s behind" if ahead < 0 else "30 s ahead") in warning
    host.restores_exactly(points)


@pytest.mark.parametrize("ahead", [-30, 30])
def test_server_time_decides_among_full_backups(host, ahead):
    host.ahead, points = ahead, []
    for _night in range(3):
        host.write(5)
        host.nightly()
        points.append(host.write(0))
    assert "older_backup" in host.restore(*points[1])["warning_kinds"]


def test_new_chains_and_nightly_backups_leave_no_gap(host):
    host.write(1)
    host.interval()
    points = []
    for number in range(7):
        points.append(host.write(2))
        done = host.nightly() if number in (3, 4) else host.interval(chain_max="2")
        assert done["warning_details"] == []
    (newest,) = host.run("backup_info", set="latest")["backups"]
    assert newest.get("increments", 0) <= 2
    (only,) = host.restorable()["ranges"]
    assert parsed(only["from"]) < parsed(points[0][0]) < parsed(points[-1][0]) < parsed(only["to"])
    host.restores_exactly(points)


def test_nightly_backups_are_full_again_a_week_after_the_last_continuous_one(host):
    host.interval()
    for days, incremental in ((6, True), (8, False)):
        host.ahead = days * DAY
        host.write(1)
        assert ("new_messages" in host.nightly()["streams"][0]) == incremental


def test_messages_that_came_and_went_limit_the_recovery_point(host):
    host.write(2)
    host.interval()
    host.interval()
    idle = host.restorable()["ranges"][0]["to"]
    before, _unknown = host.write(20)
    host.purge()
    host.interval()
    rounds.delete_all(host.server)
    done = host.run("account_restore", before=before)
    assert (done["streams"][0]["messages"], done["warning_kinds"]) == (2, ["moment_between"])
    assert done["recovery_point"] == idle != host.restorable()["ranges"][0]["from"]


def test_a_stream_without_a_backup_at_that_time_is_named(host):
    _time, expected = host.write(1)
    host.nightly()
    create_stream(host.server, "YOUNG")
    before, _picture = host.write(0)
    create_stream(host.server, "LATER")
    host.nightly()
    done = host.restore(before, expected)
    assert [(one["code"], one["stream"]) for one in done["warning_details"]] == [("older_backup", "YOUNG")]


def test_until_warns_beyond_the_end_of_its_backup(host):
    host.write(1)
    host.nightly()
    confirmed, _picture = host.write(0)
    host.nightly()
    checked = host.run("backup_info")["sets"][-1]["checked"]
    beyond, _picture = host.write(1)
    for until, reached, kinds in ((confirmed, confirmed, []), (beyond, checked, ["older_backup"])):
        for module, source in (("stream", {"path": f"{host.path}/latest/ORDERS"}), ("account", {"set": "latest"})):
            rounds.delete_all(host.server)
            done = host.run(f"{module}_restore", until=until, **source)
            assert (parsed(done["recovery_point"]), done["warning_kinds"]) == (parsed(reached), kinds)


def test_the_report_and_the_metrics_show_the_window_and_its_gaps(host, tmp_path):
    def shown():
        host.run("backup_report", dest=str(tmp_path / "report.html"))
        host.run("backup_metrics", dest=str(tmp_path / "nats.prom"))
        families = text_string_to_metric_families((tmp_path / "nats.prom").read_text())
        metrics = {one.name.partition("recovery_window_")[2]: one.samples[0].value for one in families}
        return json.loads((tmp_path / "report.json").read_text())["accounts"][0], metrics

    create_stream(host.server, "IDLE")
    publish(host.server, "IDLE.a", b"1")
    host.nightly()
    first, _picture = host.write(1)
    host.interval()
    account, metrics = shown()
    assert (account["recovery_window"]["gaps"], metrics["gaps"], metrics["gap_seconds"]) == ([], 0, 0)
    rounds.delete(host.server, ["ORDERS"])
    create_stream(host.server, "ORDERS")
    missing, _picture = host.write(2)
    host.nightly()
    last, _picture = host.write(1)
    host.interval()
    account, metrics = shown()
    (gap,) = account["recovery_window"]["gaps"]
    assert parsed(first) < parsed(gap["from"]) < parsed(missing) < parsed(gap["to"]) < parsed(last)
    assert account["restorable"]["ORDERS"]["ranges"] == host.restorable()["ranges"]
    assert metrics["start_timestamp_seconds"] < parsed(first).timestamp()
    assert metrics["end_timestamp_seconds"] > parsed(last).timestamp()
    seconds = (parsed(gap["to"]) - parsed(gap["from"])).total_seconds()
    assert (metrics["gaps"], metrics["gap_seconds"]) == (1, pytest.approx(seconds, abs=0.001))
    for name in ("report.html", "report.md"):
        assert " to ".join(range_ends(gap)) in (tmp_path / name).read_text()


@pytest.mark.slow
def test_the_playbooks_keep_the_window_and_report_the_time_reached(host, tmp_path):
    def runbook(name, **variables):
        variables = {
            "jetstream_accounts": [{"name": "APP", **host.server.connection()}],
            "jetstream_repository": host.path.removesuffix("/APP"),
            "jetstream_reports": str(tmp_path / "reports"),
            "jetstream_fetch_path": str(tmp_path / "fetched"),
            **variables,
        }
        task = {"ansible.builtin.include_role": {"name": f"natsops.jetstream.{name}"}}
        play([task], "-e", json.dumps(variables), env={"NATS_URL": host.server.url})
        report = json.loads(max((tmp_path / "reports").rglob(f"{name}-2*.json")).read_text())
        assert report["outcome"] == "done", report
        return report

    for days in (3, 2):
        host.ahead = -days * DAY
        host.write(1)
        host.nightly()
    host.ahead = -30
    before, expected = host.write(20)
    host.interval()
    host.purge()
    host.write(1)
    report = runbook("backup", backup_mode="full", backup_keep={"recovery_window": "1d"})
    assert "recovery window: 2" in report["results"][-1]["detail"]
    rounds.delete_all(host.server)
    report = runbook("restore", restore_before=before)
    assert not rounds.differences(expected, oracle.picture(host.server))
    assert parsed(report["streams"][0]["recovery_point"]) == parsed(before)
    for more in ({}, {"restore_account": "APP", "restore_streams": ["ORDERS"], "restore_stream_name": "COPY"}):
        rounds.delete_all(host.server)
        report = runbook("restore", restore_before="2099-01-01T00:00:00Z", **more)
        assert report["streams"][0]["recovery_point"] == host.restorable()["ranges"][-1]["to"]
        assert "older_backup" in [one["code"] for one in report["warning_details"]]


@pytest.mark.parametrize("host", ["store"], indirect=True)
def test_verifying_the_window_needs_temporary_space_for_one_day(host):
    host.nightly()
    for _day in range(4):
        publish(host.server, "ORDERS.a", *(os.urandom(1 << 19) for _message in range(10)))
        host.interval()
        host.write(1)
        host.nightly()
    done = run_module(
        "jetstream_backup_info",
        {"path": host.path, "verify": "full", "set": "latest", "recovery_window": True},
        preexec=file_limit(12 << 20),
    )
    assert done.get("valid"), done
    assert done["checked"] > 4


def test_a_later_set_confirms_the_backup_of_an_idle_stream(host, tmp_path):
    create_stream(host.server, "IDLE")
    host.interval()
    point = host.write(1)
    host.interval()
    for one in host.run("backup_info", before=point[0])["restorable"]:
        assert parsed(one["ranges"][-1]["to"]) > parsed(point[0]), one
    if "://" in host.path:
        host.run("backup_fetch", source=host.path, before=point[0], path=str(tmp_path / "fetched/APP"))
        host.restores_exactly([point], path=str(tmp_path / "fetched/APP"))
    else:
        next(tmp_path.glob("repository/APP/latest/IDLE/stream.*")).unlink()
        idle, _orders = host.run("backup_info")["restorable"]
        assert parsed(idle["ranges"][-1]["to"]) > parsed(point[0])
        host.restores_exactly([point])


@pytest.mark.parametrize("host", ["store"], indirect=True)
def test_a_job_renews_a_chain_that_an_earlier_run_has_filled(host):
    host.interval()
    for _night in range(2):
        point = host.write(1)
        host.nightly()
    assert "full_reason" in host.interval(chain_max="2")["streams"][0]
    assert host.restorable()["gaps"] == []
    host.restores_exactly([point])
