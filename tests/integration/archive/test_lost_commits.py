# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The loss of the file or object that commits a backup set."""

from __future__ import annotations

import os
import time

import pytest

from integration import rounds
from integration.archive.test_recovery_window import DAY, Host, parsed
from integration.rounds import create_stream


@pytest.fixture
def host(make_server, tmp_path):
    one = Host(make_server(), f"file://{tmp_path}/APP")
    create_stream(one.server, "ORDERS")
    return one


def nights(host, number=3):
    """Each set, with what a plain client saw."""
    found = []
    for _night in range(number):
        _time, state = host.write(1)
        found.append((host.nightly()["set"], state))
    return found


def is_valid(host, **options):
    return host.run("backup_info", verify="full", **options)["valid"]


@pytest.mark.parametrize("position", [0, 1, 2])
def test_a_lost_set_is_reported_and_keeps_its_data(host, tmp_path, position):
    name, expected = nights(host)[position]
    lost = (tmp_path / f"APP/sets/{name}.json").rename(tmp_path / "version")
    for one in tmp_path.glob("APP/data/*"):
        os.utime(one, (time.time() - 8 * DAY,) * 2)
    host.run("backup_prune", keep_last=3)
    verified = host.run("backup_info", verify="full")
    (warning,) = (one for one in verified["warning_details"] if one["cause"] == "set_unusable")
    assert (verified["valid"], name in warning["msg"]) == (False, True)
    lost.rename(tmp_path / f"APP/sets/{name}.json")
    assert is_valid(host)
    host.restore(None, expected, set=name)


@pytest.mark.parametrize("remedy", ["copy", "accept", "expire"])
def test_each_remedy_ends_the_finding(host, tmp_path, remedy):
    copy, host.path = host.path, str(tmp_path / "local/APP")
    name, _state = nights(host)[1]
    host.run("backup_copy", dest=f"file://{tmp_path}", sets="all")
    (tmp_path / f"APP/sets/{name}.json").unlink()
    (warning,) = host.run("backup_info", verify="full", path=copy)["warning_details"]
    if remedy == "copy":
        host.run("backup_copy", dest=f"file://{tmp_path}", sets="all")
    elif remedy == "accept":
        for one in tmp_path.glob(warning["msg"].split()[-1].rstrip(".")):
            one.unlink()
    else:
        host.run("backup_prune", keep_last=1, path=copy)
    assert is_valid(host, path=copy)


def test_a_pruned_set_is_not_lost_even_if_its_marker_stays(host, tmp_path):
    """Releases before 1.3.0 leave the markers."""
    nights(host)
    markers = {one: one.read_bytes() for one in tmp_path.glob("APP/commits/*")}
    host.run("backup_prune", keep_last=1)
    for one, content in markers.items():
        one.write_bytes(content)
    assert (len(markers), is_valid(host)) == (3, True)
    host.run("backup_prune", keep_last=1)
    assert sum(one.exists() for one in markers) == 1


def test_an_idle_account_keeps_one_marker(host, tmp_path):
    for _night in range(3):
        name = host.nightly()["set"]
    host.run("backup_prune", keep_last=9)
    assert len(list(tmp_path.glob("APP/commits/*"))) == 1
    nights(host, 1)
    (tmp_path / f"APP/sets/{name}.json").unlink()
    assert not is_valid(host)


def test_a_postponed_prune_leaves_no_lost_set(host, tmp_path):
    nights(host)
    (tmp_path / "APP/at-work").mkdir(exist_ok=True)
    (tmp_path / "APP/at-work/uses-0123456789abcdef").write_text("{}")
    data = set(tmp_path.glob("APP/data/*"))
    assert len(host.run("backup_prune", keep_last=1)["removed"]) == 2
    assert (set(tmp_path.glob("APP/data/*")), is_valid(host)) == (data, True)


@pytest.mark.parametrize("following", ["interval", "nightly"])
@pytest.mark.parametrize("commit", ["2*.json", "journal/*/sets/*/0/*", "sets/*.json"])
def test_a_lost_recovery_point_stays_a_gap_unless_the_stream_has_only_grown(host, tmp_path, commit, following):
    if commit == "2*.json":
        host.path = str(tmp_path / "APP")
    create_stream(host.server, "GROWS")
    host.write(2)
    host.interval()
    host.purge()
    rounds.publish(host.server, "GROWS.a", b"1")
    earlier = set((tmp_path / "APP").glob(commit))
    host.nightly() if commit == "sets/*.json" else host.interval()
    before, _state = host.write(0)
    for one in set((tmp_path / "APP").glob(commit)) - earlier:  # the last, idle interval of a run has an entry too
        one.unlink()
    host.run("backup_prune", keep_last=9)
    getattr(host, following)()
    after = host.write(1)
    host.interval()
    listed = [
        stream["stream"]
        for stream in host.run("backup_info", verify="quick")["restorable"]
        if any(parsed(one["from"]) <= parsed(before) <= parsed(one["to"]) for one in stream["ranges"])
    ]
    assert listed == ["GROWS"]
    host.restores_exactly([after])
    rounds.delete_all(host.server)
    warnings = host.run("account_restore", before=before)["warning_details"]
    assert [one["stream"] for one in warnings if one["code"] == "older_backup"] == ["ORDERS"]


def test_a_stream_that_only_a_set_without_its_file_has_is_restored(host, tmp_path):
    host.path = str(tmp_path / "APP")
    create_stream(host.server, "OTHER")
    ((name, _state),) = nights(host, 1)
    before, expected = host.write(0)
    rounds.ask_many(host.server, [("STREAM.DELETE.ORDERS", None)])
    host.nightly()
    (tmp_path / f"APP/{name}.json").write_text("{")
    assert rounds.warned(host.restore(before, expected), "older_backup", stream="ORDERS")
