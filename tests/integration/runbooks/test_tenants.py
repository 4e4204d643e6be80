# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Tenants come and go in operator mode: the credentials directory, uncovered accounts, and the account JWTs."""

from __future__ import annotations

import asyncio
import datetime
import json
import shutil
import subprocess
import time

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.api import JetStream
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.connect import connect
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.options import make_options
from nats.js.api import Placement

from integration.runbook import Runbooks
from servers import wait_for
from servers.ansible import run_module
from servers.binaries import age
from servers.credentials import make_key
from servers.object_store import ObjectStore
from servers.tenants import Deployment
from tools.checkout import ROOT

pytestmark = [pytest.mark.slow, pytest.mark.timeout(1200)]
CONFIRM = {"cluster_loss_confirm": "n1"}


def runbooks(site, **shared):
    books = Runbooks(
        site.servers, site.home, jetstream_accounts=[], jetstream_credentials_dir=str(site.directory), **shared
    )
    books.environment["NATS_URL"] = site.servers.url
    books.secrets += ["eyJ0eXAi", "NKEY SEED"]
    return books


@pytest.fixture
def site(make_server, tmp_path):
    return Deployment(make_server(auth="jwt", start=False), tmp_path)


@pytest.fixture
def books(site):
    return runbooks(site)


def ok(ran):
    print(ran.output)
    assert ran.code == 0
    return ran


def failed(ran):
    print(ran.output)
    assert ran.code == 2
    return ran


def planned(ran, step):
    return {one["object"]: one["reason"] for one in ran.report["plan"] if one["step"] == step}


def warned(ran, cause):
    return [one["account"] for one in ran.report["warning_details"] if one["cause"] == cause]


def versions(repository):
    return sorted((repository / ".cluster" / "jwts").glob("*"))


def new_key(path):
    subprocess.run([age("age-keygen"), "-o", path], check=True, capture_output=True)
    return subprocess.check_output([age("age-keygen"), "-y", path], text=True).strip()


def test_a_rebuilt_cluster_gets_the_newest_jwts_and_keeps_its_revocations(make_cluster, tmp_path):
    site = Deployment(make_cluster(auth="jwt", start=False), tmp_path)
    books = runbooks(site)
    shop, idle, core = site.add("shop", num_replicas=3), site.add("idle", 0), site.add("core", 0, login=False)
    gone = site.add("gone", 0, login=False)
    ok(books.run("backup"))
    site.delete(gone)
    fired, admin, before = site.user(shop), site.user(site.system), shop.jwt
    assert site.admitted(fired) == site.admitted(admin) == 3
    site.revoke(shop, fired)
    site.revoke(site.system, admin)
    for node in site.nodes[:2]:  # they have missed the push
        (node.root / "resolver" / f"{shop.id}.jwt").write_text(before)
    assert ok(books.run("backup")).report["warnings"] == []
    assert ok(books.run("backup")).recap["changed"] == 0

    site.rebuild()
    failed(books.run("backup"))  # the timer is still running
    ok(books.run("cluster_loss", "--check", cluster_loss_confirm="C1"))
    plan = ok(books.run("cluster_loss"))
    assert sorted(planned(plan, "push JWT")) == ["SYS", "core", "idle", "shop"]
    assert "Revocations and account deletions since the last backup are lost" in plan.output
    assert site.stored(shop) == [None] * 3

    ok(books.paste(plan.report["next"][0]))
    for one in (shop, idle, core, site.system):
        assert site.stored(one) == [one.jwt] * 3
        assert site.admitted(one.client) == 3
    assert site.messages(shop) == shop.sent
    assert site.admitted(fired) == site.admitted(admin) == 0
    assert site.stored(gone) == [None] * 3
    assert ok(books.run("cluster_loss", cluster_loss_confirm="C1")).recap["changed"] == 0
    ok(books.run("backup"))


@pytest.mark.min_server("2.15.4")
def test_post_quantum_tenants_come_back_under_their_ids(make_server, tmp_path):
    site = Deployment(make_server(auth="jwt", algorithm="ML-DSA-87", start=False), tmp_path)
    books = runbooks(site)
    shop = site.add("shop")
    fired = site.user(shop)
    site.revoke(shop, fired)
    assert ok(books.run("backup")).report["warnings"] == []
    site.file("shop").rename(site.file("renamed"))
    site.rebuild()
    ran = ok(books.run("cluster_loss", **CONFIRM))
    assert list(planned(ran, "push JWT")) == ["shop"]
    assert (site.stored(shop), site.messages(shop), site.admitted(fired)) == ([shop.jwt], shop.sent, 0)
    ok(books.run("backup"))
    assert [one.name for one in books.repository.iterdir() if not one.name.startswith(".")] == ["shop"]


def test_a_resolver_in_use_gets_jwts_only_on_request_and_keeps_newer_ones(site):
    books = runbooks(site, backup_keep={"last": 1})
    first, second = site.add("first"), site.add("second")
    fired, admin = site.user(first), site.user(site.system)
    site.revoke(site.system, admin)
    ok(books.run("backup"))
    site.rebuild()
    site.revoke(first, fired)

    ran = failed(books.run("cluster_loss", **CONFIRM))
    assert ran.names("second", "cluster_loss_push_accounts")
    assert sorted(warned(ran, "account_jwt")) == ["SYS", "second"]
    assert f"second ({second.id})" in ran.output  # the printed command has only IDs
    assert (site.messages(first), site.stored(second)) == (first.sent, [None])
    failed(books.run("backup"))  # it sees neither `second` nor the revocation of `admin`

    assert failed(books.run("cluster_loss", cluster_loss_push_accounts="secnod", **CONFIRM)).names("secnod")
    ok(books.follow(ran.report["next"][-1]))
    assert site.messages(second) == second.sent
    site.push(first)
    assert ok(books.run("cluster_loss", cluster_loss_push_accounts="*", **CONFIRM)).recap["changed"] == 0
    assert site.stored(first) == [first.jwt]
    assert site.admitted(fired) == site.admitted(admin) == 0


def test_no_tenant_blocks_the_others_and_a_rerun_finishes(site, books):
    every = {name: site.add(name) for name in ("good", "expired", "revoked", "garbled", "lapsed", "foreign")}
    ok(books.run("backup"))
    site.user(every["expired"], site.file("expired"), exp=int(time.time()) - 5)
    site.revoke(every["revoked"], site.file("revoked"))
    site.file("garbled").write_text("<html>")
    site.push(every["lapsed"], exp=int(time.time()) - 5)
    shutil.rmtree(books.repository / ".cluster")
    # From 2.15.4 on, servers reject such a push. They still keep a JWT whose signing key was withdrawn.
    foreign = site.sign(every["foreign"], issuer=make_key("operator"))
    (site.servers.root / "resolver" / f"{every['foreign'].id}.jwt").write_text(foreign)
    site.publish(every["good"], 2)
    results = {one["object"]: one for one in failed(books.run("backup")).report["results"]}
    assert [results[one]["status"] for one in ("good", "garbled", "expired")] == ["done", "failed", "failed"]
    assert str(site.file("garbled")) in results["garbled"]["detail"]
    new = site.add("new", 0)
    site.rebuild()

    causes = {"expired": "user JWT expired", "revoked": "revokes", "garbled": "garbled.creds", "new": "no backup"}
    causes |= {"lapsed": "account JWT expired", "foreign": "do not trust"}
    skipped = planned(ok(books.run("cluster_loss")), "skip")
    assert {name: causes[name] in why for name, why in skipped.items()} == dict.fromkeys(causes, True)
    ran = failed(books.run("cluster_loss", **CONFIRM))
    assert ran.report["outcome"] == "failed"
    assert ran.names(*causes)
    assert site.messages(every["good"]) == every["good"].sent
    site.publish(every["good"], 2)  # its application is back
    assert failed(books.run("cluster_loss", **CONFIRM)).names(*causes)

    for name in ("expired", "revoked", "garbled"):
        site.user(every[name], site.file(name))
    for one in (every["lapsed"], every["foreign"], new):
        site.push(one)
    ok(books.paste(ran.report["next"][0] + " -e jetstream_ignore_accounts=new"))
    assert [site.messages(one) for one in every.values()] == [one.sent for one in every.values()]


@pytest.mark.parametrize("remote", [False, True])
def test_a_damaged_repository_or_a_placement_blocks_only_its_tenant(make_server, tmp_path, remote):
    site = Deployment(make_server(auth="jwt", start=False, tags={"n1": ["ssd"]}), tmp_path)
    (repository := tmp_path / "repository").mkdir()
    books = runbooks(site, jetstream_repository=f"{'file://' * remote}{repository}")
    site.add("damaged")
    site.add("tagged", placement=Placement(tags=["ssd"]))
    good = site.add("good")
    ok(books.run("backup"))
    for file in (repository / "damaged").rglob("*"):
        if file.is_file():
            file.write_text("garbage")
    site.servers.setup.options.tags.clear()
    site.rebuild()
    assert sorted(planned(failed(books.run("cluster_loss", **CONFIRM)), "skip")) == ["damaged", "tagged"]
    assert site.messages(good) == good.sent


def test_an_origin_is_restored_before_the_account_that_sources_it(site, books):
    shop = site.add("shop")
    analytics = site.add_sourcing("analytics", shop)
    ok(books.run("backup"))
    site.rebuild()
    ran = ok(books.run("cluster_loss", **CONFIRM))
    assert list(planned(ran, "push JWT")) == ["shop", "analytics"]
    assert [one["code"] for one in ran.report["warning_details"]] == ["configuration_changed"]
    site.publish(shop, 2)
    wait_for(lambda: site.messages(analytics) == shop.sent, 30, "each message once in the sourcing stream")


def test_files_follow_their_account_through_renames(site, books):
    old, other = site.add("acme", 5), site.add("other")
    shutil.copy(site.system.client, site.file("sys"))
    (site.directory / "README").write_text("One file per tenant.")
    ok(books.run("backup"))
    old.name = "apex"
    site.push(old)
    site.file("acme").rename(site.file("apex"))
    site.publish(old, 3)
    successor = site.add("acme", 2)
    site.user(other, site.file("other-expired"), exp=int(time.time()) - 5)
    ok(books.run("backup", backup_keep_by_account={"apex": {"last": 1}}))
    assert sorted(one.name for one in books.repository.glob("[!.]*")) == ["acme", f"acme-{successor.id[:8]}", "other"]
    assert len(list((books.repository / "acme").glob("2*Z"))) == 1
    assert ok(books.run("assess", assess_sample_interval=0)).report["details"]["status"] == "ok"
    assert ok(books.run("verify")).names("3 accounts")

    site.rebuild()
    # A role's own list selects accounts, and their IDs find the backups.
    only = [{"name": "apex", "servers": site.servers.urls, "credentials": str(site.file("apex"))}]
    books.run("cluster_loss", cluster_loss_accounts=only, **CONFIRM)
    assert (site.messages(old), site.messages(other)) == (old.sent, None)
    ok(books.run("restore", restore_account=successor.id))
    ok(books.run("cluster_loss", **CONFIRM))
    assert [site.messages(one) for one in (old, successor, other)] == [old.sent, successor.sent, other.sent]

    site.file("other").unlink()
    site.file("other-expired").unlink()
    assert warned(ok(books.run("backup", backup_keep_by_account={"other": {"last": 1}})), "account_uncovered") == [
        "other"
    ]


def test_an_unusable_directory_fails_the_run_but_not_the_listed_accounts(site, books):
    listed = site.add("listed", login=False)
    assert failed(books.run("backup")).names(str(site.directory), "no .creds file")
    site.directory.rmdir()
    entry = {"name": "listed", "servers": site.servers.urls, "credentials": str(listed.client)}
    assert failed(books.run("backup", jetstream_accounts=[entry])).names(str(site.directory), "not a directory")
    assert (books.repository / "listed" / "latest" / "ORDERS").is_dir()


def test_uncovered_accounts_are_reported_until_they_are_ignored(site, tmp_path):
    metrics = tmp_path / "nats.prom"
    books = runbooks(site, jetstream_metrics={"dest": str(metrics)})

    def gauge():
        (line,) = [
            one for one in metrics.read_text().splitlines() if one.startswith("natsops_backup_uncovered_accounts")
        ]
        return float(line.split()[-1])

    covered, _other = site.add("shop"), site.add("other")
    twin, scratch = site.add("shop", login=False), site.add("scratch", login=False)
    site.add("empty", 0, login=False)
    ran = ok(books.run("backup"))
    assert set(ran.report["details"]["uncovered_accounts"]) == {twin.id, scratch.id}
    assert len(warned(ran, "account_uncovered")) == gauge() == 2
    only = [{"name": "shop", "servers": site.servers.urls, "credentials": str(covered.client)}]
    ran = ok(books.run("backup", backup_accounts=only, jetstream_ignore_accounts=[twin.id]))
    assert (warned(ran, "account_uncovered"), gauge()) == (["scratch"], 1)

    site.servers.kill()
    failed(books.run("backup"))
    assert gauge() == 1
    site.rebuild()
    assert ok(books.run("cluster_loss", **CONFIRM)).names("scratch")
    assert not ok(books.run("cluster_loss", jetstream_ignore_accounts="scratch")).names("scratch")
    ok(books.run("backup"))
    assert gauge() == 0


def test_coverage_without_operator_mode_goes_by_the_login(make_server, nats_cli, tmp_path):
    server = make_server()
    for user in ("app", "other"):
        nats_cli.run(server, "stream", "add", "ORDERS", "--subjects", "orders", "--defaults", user=user)
    books = Runbooks(server, tmp_path, jetstream_accounts=[{"name": "OTHER", **server.connection("app")}])
    assert warned(ok(books.run("backup")), "account_uncovered") == ["OTHER"]
    assert ok(books.run("backup", jetstream_ignore_accounts="OTHER")).report["warnings"] == []


def test_restricted_and_revoked_system_users(site, books):
    def system(user):
        return {"jetstream_system": {"servers": site.servers.urls, "credentials": str(user)}}

    shop, admin = site.add("shop"), site.user(site.system)
    for subject in ("$SYS.REQ.CLAIMS.LIST", "$SYS.REQ.ACCOUNT.*.CLAIMS.LOOKUP"):
        ran = ok(books.run("backup", **system(site.user(site.system, deny=[subject]))))
        assert subject.rpartition("*")[2] in ran.report["warnings"][0]
    assert (books.repository / "shop" / "latest" / "ORDERS").is_dir()
    site.revoke(site.system, admin)
    reader = system(site.user(site.system, deny=["$SYS.REQ.CLAIMS.UPDATE"]))
    assert ok(books.run("backup", **reader)).report["warnings"] == []
    site.rebuild()
    assert failed(books.run("cluster_loss", **reader, **CONFIRM)).names("$SYS.REQ.CLAIMS.UPDATE")
    assert failed(books.run("cluster_loss", **system(admin), **CONFIRM)).names(str(admin), "revokes")
    assert site.stored(shop) == [None]


@pytest.mark.parametrize("diskless", [False, True])
def test_jwts_are_encrypted_copied_pruned_verified_and_rekeyed(site, tmp_path, diskless):
    (offsite := tmp_path / "offsite").mkdir()
    old, new, dest = tmp_path / "old.key", tmp_path / "new.key", f"file://{offsite}"
    copies = [{"dest": dest, "recipients": [new_key(old)], "keep": {"last": 2}}]
    books = runbooks(
        site,
        jetstream_copies=copies,
        backup_keep={"last": 1},
        **({"jetstream_repository": dest, "jetstream_identity_file": str(old)} if diskless else {}),
    )
    shop = site.add("shop")
    for _night in range(3):
        site.revoke(shop, site.user(shop))
        ok(books.run("backup"))
    kept = versions(offsite)
    assert (len(kept), len(versions(books.repository))) == (2, 0 if diskless else 1)
    ok(books.run("backup"))
    assert versions(offsite) == kept
    assert not [one for one in offsite.rglob("*") if one.is_file() and b"eyJ0eXAi" in one.read_bytes()]

    done = run_module(
        "jetstream_backup_rekey", {"path": f"{dest}/shop", "identity_file": str(old), "recipients": [new_key(new)]}
    )
    assert done["changed"], done
    opened = [json.loads(subprocess.check_output([age(), "-d", "-i", new, one])) for one in versions(offsite)]
    assert (len(opened), opened[-1]["accounts"]) == (2, {one.id: one.jwt for one in (shop, site.system)})

    site.rebuild()
    kit = {"jetstream_repository": dest, "jetstream_identity_file": str(new)}
    newest = versions(offsite)[-1]
    content = newest.read_bytes()
    newest.write_bytes(content[:-9])
    assert failed(books.run("verify", **kit)).names(newest.name)
    assert newest.name in failed(books.run("cluster_loss", **kit, **CONFIRM)).output
    assert site.stored(shop) == [None]  # the older version lacks a revocation
    newest.write_bytes(content)
    ok(books.run("cluster_loss", **kit, **CONFIRM))
    assert (site.stored(shop), site.messages(shop)) == ([shop.jwt], shop.sent)


def test_locked_jwts_survive_the_deletion_of_a_bucket_that_the_backup_host_cannot_read(site, tmp_path):
    shop, key = site.add("shop"), tmp_path / "key"
    with ObjectStore() as s3:
        owner, dest = s3.client(), "s3://backups/site-a"
        owner.delete_bucket(Bucket="backups")
        owner.create_bucket(Bucket="backups", ObjectLockEnabledForBucket=True)
        policies = [json.loads((ROOT / f"examples/s3-policies/{one}.json").read_text()) for one in ("copy", "prune")]
        login = s3.login({**policies[0], "Statement": [rule for one in policies for rule in one["Statement"]]})
        copy = {"dest": dest, "store": login, "recipients": [new_key(key)], "lock_days": 1, "keep": {"last": 1}}
        books = runbooks(site, jetstream_copies=[copy])
        ok(books.run("backup", "--check"))
        ok(books.run("backup"))
        assert ok(books.run("backup")).report["warnings"] == []
        site.push(shop)
        site.publish(shop, 2)
        site.file("broken").write_text("")
        results = failed(books.run("backup")).report["results"]
        assert [one["object"] for one in results if one["status"] == "failed"] == ["broken"]
        site.file("broken").unlink()

        objects = [one["Key"] for one in owner.list_objects_v2(Bucket="backups")["Contents"]]
        locks = [owner.get_object_retention(Bucket="backups", Key=one) for one in objects if "/jwts/" in one]
        assert [one["Retention"]["Mode"] for one in locks] == ["GOVERNANCE"] * 2
        before = datetime.datetime.now(datetime.timezone.utc).isoformat()
        site.rebuild()
        time.sleep(1)  # the resolution of an object's time
        for one in objects:
            owner.delete_object(Bucket="backups", Key=one)
        kit = {"jetstream_repository": dest, "jetstream_store": s3.options, "jetstream_identity_file": str(key)}
        ok(books.run("cluster_loss", cluster_loss_as_of=before, **kit, **CONFIRM))
    assert (site.stored(shop), site.messages(shop)) == ([shop.jwt], shop.sent)


def test_another_cluster_cannot_put_its_jwts_into_a_destination(site, make_server, tmp_path):
    (offsite := tmp_path / "offsite").mkdir()
    staging, copies = (
        Deployment(make_server(auth="jwt", start=False), tmp_path / "staging"),
        [{"dest": f"file://{offsite}"}],
    )
    site.add("shop")
    staging.add("shop")
    staging.add("trial")
    ok(runbooks(site, jetstream_copies=copies).run("backup"))
    (before,) = versions(offsite)
    failed(runbooks(staging, jetstream_copies=copies).run("backup"))
    assert versions(offsite) == [before]


def test_a_listed_account_never_gets_the_backups_of_its_namesake(site, books):
    gone, other = site.add("acme"), site.add("other")
    ok(books.run("backup"))
    site.delete(gone)
    site.file("acme").unlink()
    new = site.add("acme", 0, login=False)
    ok(books.run("backup"))
    site.rebuild()
    entry = {"name": "acme", "servers": site.servers.urls, "credentials": str(new.client)}
    assert failed(books.run("cluster_loss", jetstream_accounts=[entry], **CONFIRM)).names("acme", "another account ID")
    assert (site.messages(new), site.messages(other)) == (None, other.sent)


def test_a_departed_tenant_is_no_loss_but_a_missing_file_is(site):
    books = runbooks(site, jetstream_ignore_accounts=["scratch"])
    gone, late, other = site.add("gone"), site.add("late"), site.add("other")
    site.add("scratch", login=False)
    ok(books.run("backup"))
    ok(books.run("assess", assess_sample_interval=0))
    site.delete(gone)
    site.file("gone").unlink()
    ok(books.run("backup"))
    site.rebuild()
    site.file("late").unlink()
    ran = failed(books.run("cluster_loss", **CONFIRM))
    assert ran.names("late")
    assert site.messages(other) == other.sent
    site.user(late, site.file("late"))
    ok(books.run("cluster_loss", **CONFIRM))
    assert (site.messages(late), site.stored(gone)) == (late.sent, [None])


def test_accounts_work_from_the_first_request_after_their_push(make_cluster, tmp_path):
    """On a busy machine, the servers reject about one in twenty of these requests while they load the account."""
    site = Deployment(make_cluster(auth="jwt", start=False), tmp_path)

    async def create(tenant):
        connection = await connect(make_options({"servers": site.servers.urls, "credentials": str(tenant.client)}))
        try:
            api = JetStream(connection)
            await api.start()
            await api.call("STREAM.CREATE.ORDERS", {"name": "ORDERS", "storage": "memory"})
        finally:
            await connection.close()

    for number in range(300):
        tenant = site.add(f"team{number}", 0)
        asyncio.run(create(tenant))
        assert site.messages(tenant) == []


def test_a_new_deployment_is_restored_by_name_and_told_how_to_resume_backups(site, books):
    old = site.add("shop")
    ok(books.run("backup"))
    site.delete(old)
    new = site.add("shop", 0)
    assert warned(ok(books.run("restore", restore_account="shop")), "account_id") == ["shop"]
    assert site.messages(new) == old.sent
    assert "rename the file" in failed(books.run("backup")).output
    site.file("shop").rename(site.file("shop-2"))
    assert ok(books.run("backup")).report["warnings"] == []
