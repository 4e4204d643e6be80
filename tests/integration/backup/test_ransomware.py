# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""An attacker with the credentials of the backup host, and then with those of the bucket's owner: what survives.

The logins have the policies of docs/permissions.md, and nothing else.
"""

from __future__ import annotations

import datetime
import hashlib
import json
import re
from collections.abc import Iterator
from pathlib import Path
from typing import Any

import pyrage
import pytest
from botocore.exceptions import ClientError

from integration import rounds
from integration.faults import MIB, fill
from servers import Options, Server, oracle
from servers.ansible import CHECKOUT, run_module
from servers.object_store import ObjectStore
from servers.packages import shifted_clock
from servers.samples import make_streams

ADDRESS = "s3://backups/site-a/APP"
UTC = datetime.timezone.utc


@pytest.fixture(scope="module")
def store() -> Iterator[ObjectStore]:
    with ObjectStore() as running:
        client = running.client()
        client.delete_bucket(Bucket="backups")
        client.create_bucket(Bucket="backups", ObjectLockEnabledForBucket=True)
        client.create_bucket(Bucket="plain")
        yield running


@pytest.fixture(scope="module")
def logins(store: ObjectStore) -> dict[str, dict[str, Any]]:
    """For each task: the login that the documentation advises."""
    copies, text = ((CHECKOUT / "docs" / page).read_text(encoding="utf-8") for page in ("copies.md", "permissions.md"))
    (rules,) = re.findall(r"```json\n(.*?)```", copies, re.DOTALL)
    store.client().put_bucket_lifecycle_configuration(Bucket="backups", LifecycleConfiguration=json.loads(rules))
    found = re.findall(r"^\| `jetstream_\w+_(\w+)`[^|]*\| \[[\w.]+\]\((\S+\.json)\)", text, re.MULTILINE)
    assert [task for task, _link in found] == ["copy", "backup", "fetch", "prune", "rekey"]
    return {task: store.login(json.loads((CHECKOUT / "docs" / link).read_bytes())) for task, link in found}


@pytest.fixture(scope="module")
def server(server_version: str) -> Iterator[Server]:
    with Server(Options(version=server_version)) as running:
        make_streams(running, ["PLAIN", "GAPS"])
        yield running


def locked_days(store: ObjectStore, prefix: str = "site-a/APP") -> dict[str, float]:
    """For each object of an account, apart from notes: the days until its lock ends. Zero without a lock."""
    client, found = store.client(), {}
    for one in client.list_objects_v2(Bucket="backups", Prefix=f"{prefix}/").get("Contents", ()):
        if "/data/" in one["Key"] or "/sets/" in one["Key"]:
            until = client.head_object(Bucket="backups", Key=one["Key"]).get("ObjectLockRetainUntilDate")
            found[one["Key"]] = (until - datetime.datetime.now(UTC)).total_seconds() / 86400 if until else 0.0
    return found


def digests(path: Path) -> dict[str, str]:
    files = [one for one in path.rglob("*") if one.is_file()]
    return {str(one.relative_to(path)): hashlib.sha256(one.read_bytes()).hexdigest() for one in files}


def refused(work: Any, **options: Any) -> bool:
    """Whether the store refuses a request."""
    try:
        work(Bucket="backups", **options)
    except ClientError:
        return True
    return False


def test_what_an_attacker_cannot_destroy(
    server: Server, store: ObjectStore, logins: dict[str, dict[str, Any]], tmp_path: Path
) -> None:
    path = tmp_path / "APP"

    def copy(days: float, **options: Any) -> dict[str, Any]:
        arguments = {"path": str(path), "dest": "s3://backups/site-a", "lock_days": days, "lock_mode": "compliance"}
        return run_module("jetstream_backup_copy", {**arguments, "store": logins["copy"], **options})

    def fetch(**options: Any) -> dict[str, Any]:
        arguments = {"source": ADDRESS, "path": str(tmp_path / "back"), "store": logins["fetch"]}
        return run_module("jetstream_backup_fetch", {**arguments, **options})

    rounds.backup_account(server, path, sets=True)
    no_lock = copy(1, dest="s3://plain/x", store=store.options)
    assert no_lock["error"] == "store_no_lock", no_lock
    assert "Contents" not in store.client().list_objects_v2(Bucket="plain")

    # The second set shares GAPS with the first. Its data is locked as long as the second set.
    first = copy(1)["newest"]
    left = locked_days(store).values()
    assert 0.9 < min(left) <= max(left) < 1
    rounds.publish(server, "plain.a", b"one more")
    rounds.backup_account(server, path, sets=True)
    done = copy(10)
    assert done["copied"][0]["objects"] == 4, done
    days = locked_days(store)
    shorter = [key for key, left in days.items() if left < 9]
    assert len(shorter) == 5  # the first set, its index, and PLAIN as it was: data, backup.json and manifest
    # Nothing has changed: the newest set stays locked all the same. A shorter lock than before changes nothing.
    assert not copy(20)["changed"]
    assert "error" not in copy(2)
    assert sum(left > 19 for left in locked_days(store).values()) == len(days) - len(shorter)

    arguments = {"path": ADDRESS, "keep_last": 1, "store": logins["prune"]}
    pruned = run_module("jetstream_backup_prune", arguments)
    assert pruned["removed"] == [], pruned
    reasons = {one["set"]: one["reason"] for one in pruned["kept"]}
    assert re.fullmatch(r"locked until 20\d\d-\d\d-\d\dT\d\d:\d\d:\d\dZ", reasons[first]), reasons

    before = datetime.datetime.now(UTC)
    newest = done["newest"]
    versions = store.client().list_object_versions(Bucket="backups", Prefix="site-a/APP/")["Versions"]
    good = [{"Key": one["Key"], "VersionId": one["VersionId"]} for one in versions if one["Key"] in days]
    soon = {"Mode": "COMPLIANCE", "RetainUntilDate": before + datetime.timedelta(seconds=5)}
    forever = {"Mode": "COMPLIANCE", "RetainUntilDate": before + datetime.timedelta(days=36500)}
    weaker = {"Mode": "GOVERNANCE", "RetainUntilDate": before + datetime.timedelta(days=100)}

    # With the login of the backup host: nothing can be deleted, and everything overwritten.
    thief = store.client(login=logins["copy"])
    for one in good:
        assert refused(thief.delete_object, Key=one["Key"])
        assert refused(thief.delete_object, **one)
        assert refused(thief.put_object_retention, **one, Retention=soon)
        assert refused(thief.put_object_retention, **one, Retention=forever)
    for one in good[::2]:
        size = store.client().head_object(Bucket="backups", **one)["ContentLength"]
        thief.put_object(Bucket="backups", Key=one["Key"], Body=b"\0" * size)
    assert "error" in fetch()

    # As the owner of the bucket: old versions survive even then.
    owner = store.client()
    for one in good:
        assert refused(owner.delete_object, **one, BypassGovernanceRetention=True)
        assert refused(owner.put_object_retention, **one, Retention=soon, BypassGovernanceRetention=True)
        assert refused(owner.put_object_retention, **one, Retention=weaker, BypassGovernanceRetention=True)
        owner.delete_object(Bucket="backups", Key=one["Key"])
    assert refused(owner.delete_bucket)
    assert refused(owner.put_bucket_versioning, VersioningConfiguration={"Status": "Suspended"})
    assert fetch()["error"] == "set_not_found"

    look = {"path": "s3://backups/site-a", "store": logins["fetch"], "verify": "quick", "as_of": before.isoformat()}
    seen = run_module("jetstream_backup_info", look)
    assert (seen.get("valid"), [one["set"] for one in seen.get("sets", ())]) == (True, [first, newest]), seen
    back = fetch(as_of=before.isoformat())
    assert back.get("set") == newest, back
    assert digests(Path(back["set_path"])) == digests(path / newest)
    older = fetch(as_of=before.isoformat(), set=first)
    assert digests(Path(older["set_path"])) == digests(path / first)


def test_the_permissions_are_enough(
    server: Server, store: ObjectStore, logins: dict[str, dict[str, Any]], tmp_path: Path
) -> None:
    """Without locks too, and for objects that are sent in parts. What a prune removes can be brought back."""
    path, place = tmp_path / "LARGER", "s3://backups/site-a"
    fill(server, "LARGE", 9 * MIB)
    sets = []
    for number in range(2):
        rounds.publish(server, "plain.a", str(number).encode())
        rounds.backup_account(server, path, sets=True)
        done = run_module("jetstream_backup_copy", {"path": str(path), "dest": place, "store": logins["copy"]})
        assert done["changed"], done
        sets.append(done["newest"])
    before = datetime.datetime.now(UTC)
    arguments = {"path": f"{place}/LARGER", "keep_last": 1, "store": logins["prune"]}
    pruned = run_module("jetstream_backup_prune", arguments)
    assert pruned.get("removed") == sets[:1], pruned
    assert "copy or fetch" not in pruned["msg"]
    fetch = {"source": f"{place}/LARGER", "path": str(tmp_path / "back"), "store": logins["fetch"]}
    assert run_module("jetstream_backup_fetch", fetch)["set"] == sets[1]
    assert run_module("jetstream_backup_fetch", {**fetch, "set": sets[0]})["error"] == "set_not_found"
    back = run_module("jetstream_backup_fetch", {**fetch, "set": sets[0], "as_of": before.isoformat()})
    assert digests(Path(back["set_path"])) == digests(path / sets[0])

    # Another cluster's backups in the same place are refused, unless it takes over.
    other = tmp_path / "other" / "LARGER"
    with Server(Options(version=server.version)) as cluster:
        make_streams(cluster, ["PLAIN"])
        rounds.wait_past(sets[1])
        rounds.backup_account(cluster, other, sets=True)
    copy = {"path": str(other), "dest": place, "store": logins["copy"]}
    mixed = run_module("jetstream_backup_copy", copy)
    assert (mixed["error"], mixed["changed"]) == ("store_other_repository", False), mixed
    (moment,) = re.findall(r"take_over: (\w+)", mixed["msg"])
    assert run_module("jetstream_backup_copy", {**copy, "take_over": moment})["changed"]

    store.client().put_object(Bucket="backups", Key="site-a/docs/LARGER/report.pdf", Body=b"precious")
    used = run_module("jetstream_backup_copy", {**copy, "dest": f"{place}/docs"})
    assert (used["error"], "LARGER/report.pdf" in used["msg"]) == ("store_other_content", True), used


@pytest.mark.parametrize("shared", [False, True], ids=["one host", "shard"])
def test_a_set_that_was_locked_later(
    shared: bool, server: Server, store: ObjectStore, logins: dict[str, dict[str, Any]], tmp_path: Path
) -> None:
    path, place = tmp_path / "APP", f"s3://backups/site-a/later-{shared}"
    shard = {"shard_hosts": ["a"], "shard_host": "a", "shard_run": "1"} if shared else {}

    def copy(**options: Any) -> str:
        rounds.backup_account(server, path, sets=True, streams=["PLAIN"])
        arguments = {"path": str(path), "dest": place, "store": logins["copy"], **shard, **options}
        return str(run_module("jetstream_backup_copy", arguments)["newest"])

    first = copy()
    assert copy(lock_days=1) == first
    client, prefix = store.client(), f"site-a/later-{shared}/APP"
    about = json.load(client.get_object(Bucket="backups", Key=f"{prefix}/sets/{first}.json")["Body"])
    days = locked_days(store, prefix)
    assert min(days[f"{prefix}/data/{one['sha256']}"] for one in about["objects"]) > 0.9
    rounds.publish(server, "plain.a", b"one more")
    assert copy(lock_days=1) != first
    pruned = run_module("jetstream_backup_prune", {"path": f"{place}/APP", "keep_last": 1, "store": logins["prune"]})
    assert pruned["removed"] == [], pruned
    assert pruned["kept"][0]["reason"].startswith("locked until")


def test_a_clock_that_is_ahead(
    server: Server, store: ObjectStore, logins: dict[str, dict[str, Any]], tmp_path: Path
) -> None:
    """The policy allows 30 days, and not a second more."""
    rounds.backup_account(server, tmp_path / "APP", sets=True, streams=["PLAIN"])
    clock = shifted_clock(120)
    copy = {"path": str(tmp_path), "dest": "s3://backups/site-a/ahead", "store": logins["copy"]}
    done = run_module("jetstream_backup_copy", {**copy, "lock_days": 30}, env=clock)
    assert done["current"], done
    assert min(locked_days(store, "site-a/ahead/APP").values()) > 29.9
    longer = run_module("jetstream_backup_copy", {**copy, "lock_days": 32})
    assert (longer["error"], "lower lock_days" in longer["msg"]) == ("store_denied", True), longer


def test_the_policies_without_a_disk_and_for_new_keys(
    server: Server, logins: dict[str, dict[str, Any]], tmp_path: Path
) -> None:
    address, keys = "s3://backups/site-a/direct/APP", [pyrage.x25519.Identity.generate() for _key in range(2)]
    old, new = (
        {"recipients": [str(key.to_public())], "identity_file": str(tmp_path / str(key.to_public()))} for key in keys
    )
    for key, options in zip(keys, (old, new), strict=True):
        Path(str(options["identity_file"])).write_text(str(key))
    for changed in (True, False):
        done = rounds.backup_account(server, address, sets=True, store=logins["backup"], lock_days=30, **old)
        assert done["changed"] == changed
    again = {"path": address, "store": logins["rekey"], **old, "recipients": new["recipients"]}
    done = run_module("jetstream_backup_rekey", again)
    assert (done.get("error"), done.get("old_data_left")) == (None, False), done
    with Server(Options(version=server.version)) as other:
        rounds.restore_account(other, address, store=logins["fetch"], identity_file=new["identity_file"])
        assert oracle.dump(other, "PLAIN") == oracle.dump(server, "PLAIN")
