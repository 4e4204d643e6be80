# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A stored file of a newer version is refused with a sentence, and left alone."""

from __future__ import annotations

import base64
import json
import shutil

import pytest

from integration import rounds
from integration.expect import fails, untouched, works
from integration.runbook import Runbooks
from integration.site import promotion_kit
from servers import Options, Server, oracle
from servers.ansible import run_module
from servers.sites import Sites

VERSIONS = ("version 2", "up to 1", "not changed")


def make_newer(file):
    """Give it the next version, which has a field that nobody knows yet."""
    body = json.loads(file.read_text())
    key = next(one for one in ("version", "schema", "manifest", "set", "place") if one in body)
    assert body[key] == 1 or body[key].endswith("/1")
    body[key] = body[key].replace("/1", "/2") if key == "schema" else 4 if key == "place" else 2
    file.unlink()  # sets share their files
    file.write_text(json.dumps({"next": [], **body}))


def refused(module, root, error="newer_version", **options):
    with untouched(root):
        fails(f"jetstream_{module}", json.loads(json.dumps(options, default=str)), error, *VERSIONS)


@pytest.fixture(scope="module")
def shop(server_version):
    with Server(Options(version=server_version)) as server:
        rounds.create_stream(server, "ORDERS")
        rounds.publish(server, "ORDERS.new", b"one")
        yield server


@pytest.fixture
def account(shop, tmp_path):
    """Two sets. The stream has gone on since."""
    path = tmp_path / "backups" / "APP"
    for _set in range(2):
        works("jetstream_account_backup", {**shop.connection(), "path": str(path), "sets": True})
        rounds.publish(shop, "ORDERS.new", b"more")
    return path


def test_the_newest_set(shop, account):
    older, newest = sorted(account.glob("2*Z.json"))
    make_newer(newest)
    own = {"error": "manifest_unknown", "path": account}
    refused("account_backup", account, **own, **shop.connection(), sets=True)
    refused("backup_prune", account, **own, keep_last=1)
    refused("backup_copy", account, **own, dest=f"file://{account.parent.parent}/place")
    for which in ({"set": "latest"}, {"set": newest.stem}, {"before": "2100-01-01T00:00:00Z"}):
        refused("account_restore", account, **own, **shop.connection(), **which)
    assert works("jetstream_backup_info", {"path": str(account), "set": older.stem})["valid"]


def test_backups_without_sets(shop, tmp_path):
    own = {**shop.connection(), "path": str(tmp_path / "APP")}
    works("jetstream_account_backup", own)
    make_newer(tmp_path / "APP" / "ORDERS" / "manifest.json")
    stream = {**own, "path": tmp_path / "APP" / "ORDERS", "stream": "ORDERS"}
    for force in (False, True):
        refused("stream_backup", tmp_path / "APP" / "ORDERS", "manifest_unknown", **stream, force=force)
    make_newer(tmp_path / "APP.json")
    refused("account_backup", tmp_path, "manifest_unknown", **own)


def test_pins(account):
    first = min(account.glob("2*Z")).name
    works("jetstream_backup_pin", {"path": str(account), "set": first, "reason": "audit"})
    make_newer(account / f"{first}.pin")
    refused("backup_prune", account, path=account, keep_last=1)
    refused("backup_pin", account, path=account, set=first, reason="another")
    refused("backup_pin", account, path=account, set=first, state="absent")


def test_notes_of_checks(account):
    check = {"path": str(account), "verify": "full", "set": "latest"}
    works("jetstream_backup_info", check)
    note = account / "latest" / "ORDERS" / "checked.json"
    make_newer(note)
    with untouched(account):
        assert works("jetstream_backup_info", {**check, "verify": "quick"})["backups"][0]["last_full_check"] is None
        warnings = str(run_module("jetstream_backup_info", check)["warnings"])
        assert all(one in warnings for one in VERSIONS), warnings


def test_held_notes(shop, account):
    (account / ".natsops-held").mkdir()
    (account / ".natsops-held" / "ORDERS.json").write_text('{"version": 2}')
    refused("backup_prune", account, path=account, keep_last=1)
    refused("account_recover", account, **shop.connection(), path=account)


@pytest.mark.parametrize("name", ["evidence.json", "sets/*.json", "parts/one.json"])
def test_places(account, tmp_path, name):
    shared = {"shard_hosts": ["one"], "shard_host": "one", "shard_run": "1"} if "parts" in name else {}
    copy = {"path": str(account), "dest": f"file://{tmp_path}/place", **shared}
    works("jetstream_backup_pin", {"path": str(account), "reason": "audit"})
    works("jetstream_backup_copy", copy)
    (file,) = (tmp_path / "place" / "APP").glob(name)
    make_newer(file)
    versions = ("version 4", "up to 3", "not changed") if "sets" in name else VERSIONS
    before = file.read_bytes()
    fails("jetstream_backup_copy", copy, "newer_version", *versions)
    if not shared:
        fails("jetstream_backup_prune", {"path": f"{copy['dest']}/APP", "keep_last": 1}, "newer_version", *versions)
    if "sets" in name:
        fails("jetstream_backup_info", {"path": copy["dest"]}, "newer_version", *versions)
    assert file.read_bytes() == before


def test_the_note_of_what_was_copied(account, tmp_path):
    copy = {"path": str(account), "dest": f"file://{tmp_path}/place"}
    works("jetstream_backup_copy", copy)
    make_newer(*account.glob(".copied-*"))
    refused("backup_copy", tmp_path, **copy)
    refused("backup_prune", tmp_path, path=account, keep_last=1, copies=[copy["dest"]])


def test_safety_notes(shop, account, tmp_path):
    own = {**shop.connection(), "path": str(account / "latest" / "ORDERS"), "on_conflict": "replace"}
    own["safety_path"] = str(tmp_path / "safety")
    works("jetstream_stream_restore", own)
    make_newer(*tmp_path.glob("safety/APP/ORDERS/replaced-*.json"))
    rounds.publish(shop, "ORDERS.new", b"since")
    with untouched(endpoint=shop):
        refused("stream_restore", tmp_path, **own)


def test_exported_state(shop, tmp_path):
    file = tmp_path / "state.yml"
    own = {**shop.connection(), "path": str(file)}
    works("jetstream_account_export", own)
    assert not works("jetstream_account_diff", own)["changed"]
    file.write_text(file.read_text().replace("\nversion: 1\n", "\nversion: 2\nnext: []\n"))
    for module in ("account_diff", "account_apply", "account_export"):
        refused(module, tmp_path, **own)


def test_the_note_of_a_consumer_that_is_created_again(make_server, tmp_path):
    server = make_server()
    note = json.dumps({"version": 2, "next": []})
    rounds.create_stream(server, "ORDERS", metadata={"natsops.consumer.billing": note})
    with untouched(endpoint=server):
        refused("consumer", tmp_path, **server.connection(), stream="ORDERS", name="billing")


def test_locks(make_server, tmp_path):
    server = make_server()
    own = {**server.connection(), "path": str(tmp_path / "APP"), "lock": "kv", "lock_bucket": "locks", "lock_key": "k"}
    works("jetstream_account_backup", own)
    rounds.publish(server, "$KV.locks.k", b'{"version": 2}')
    with untouched(endpoint=server):
        refused("account_backup", tmp_path, **own)


def test_pictures_and_accepted_losses(make_server, tmp_path):
    server = make_server()
    rounds.create_stream(server, "ORDERS")
    runbooks = Runbooks(server, tmp_path, assess_sample_interval=0, assess_fail_on="none")
    assert runbooks.run("assess", assess_given_up=["APP > ORDERS"]).code == 0
    (report,) = runbooks.reports.glob("assess-*.json")
    make_newer(report)
    refused("backup_metrics", tmp_path, report=report, dest=tmp_path / "figures.prom")
    for name in ("latest-picture.json", "latest-given-up.json"):
        file = runbooks.reports / name
        shutil.copy(file, tmp_path / name)
        make_newer(file)
        before = file.read_bytes()
        if "picture" in name:
            refused("cluster_info", tmp_path, "newer_version", **server.connection("sys"), last_picture=file)
        ran = runbooks.run("assess")
        assert (ran.report["outcome"], file.read_bytes()) == ("refused", before), ran.output
        assert ran.names(*VERSIONS), ran.output
        shutil.copy(tmp_path / name, file)


def test_records_of_a_site(server_version, tmp_path):
    with Sites(server_version) as sites:
        promotion_kit.make(sites, "ORDERS")
        promotion_kit.remember(sites)
        subject = "$KV.natsops-site.stream.ORDERS"
        found = oracle.ask(sites.standby, "STREAM.MSG.GET.KV_natsops-site", {"last_by_subj": subject})["message"]
        record = json.loads(base64.b64decode(found["data"]))
        rounds.publish(sites.standby, subject, json.dumps({"version": record["version"] + 1}).encode())
        before = oracle.picture(sites.standby)
        both = promotion_kit.arguments(sites.standby, sites.origin, tmp_path)
        for module, options in (("sync", {**sites.standby.connection(), "origin": both["origin"]}), ("failover", both)):
            result = run_module(f"jetstream_site_{module}", options)
            assert result["failed"], result
            assert all(one in result["msg"] for one in VERSIONS), result
        assert oracle.compare(before, oracle.picture(sites.standby)) == []
