# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The modules work with a Python in FIPS mode. Only age can refuse, and then the error says why."""

import base64
import hashlib
import os
import subprocess
import sys

import pyrage
import pytest

from integration import rounds
from servers import bulk, oracle
from servers.ansible import ModuleProcess, collections_path
from servers.binaries import age, nats_server
from servers.object_store import ObjectStore
from servers.store_proxy import StoreProxy
from tools import checkout


def in_fips_mode(module, options, mode="strict", **env):
    path = os.pathsep.join(map(str, (checkout.ROOT / "tests/servers/fips", collections_path())))
    env = {"PYTHONPATH": path, "NATSOPS_FIPS": mode, **env}
    # With preexec, the module gets a new interpreter, which loads the simulation.
    return ModuleProcess(f"jetstream_{module}", options, env=env, preexec=lambda: None).wait()


def works(module, options, mode="strict", **env):
    done = in_fips_mode(module, options, mode, **env)
    assert not done.get("failed"), (done["msg"], done.get("exception"))
    return done


@pytest.mark.parametrize("call", ["blake2b()", "new('blake2s')", "md5(usedforsecurity=False)"])
def test_the_simulation_refuses(call):
    env = {"PYTHONPATH": str(checkout.ROOT / "tests/servers/fips"), "NATSOPS_FIPS": "strict"}
    done = subprocess.run(
        [sys.executable, "-c", f"import hashlib; hashlib.{call}"], env=env, capture_output=True, check=False
    )
    assert b"[digital envelope routines] unsupported" in done.stderr


@pytest.mark.parametrize(("version", "kind"), [("2.15.4", "directory"), ("2.12.15", "encrypted")])
def test_an_aged_bucket_is_backed_up_verified_and_restored(make_server, tmp_path, version, kind):
    server, where, writing = make_server(version=version), {"path": str(tmp_path / "APP")}, {}
    if kind == "encrypted":
        (tmp_path / "key").write_text(str(key := pyrage.x25519.Identity.generate()))
        where = {"path": f"file://{tmp_path}/store/APP", "identity_file": str(tmp_path / "key")}
        writing = {"recipients": [str(key.to_public())]}
    login = {**server.connection(), **where}
    rounds.create_stream(server, "B", max_msgs_per_subject=1)
    bulk.publish(server, ["B.first", *(f"B.{number % 100}" for number in range(30_000))])
    for _run in range(3):
        bulk.publish(server, ["B.1", "B.2"])
        options = {**login, **writing, "sets": True, "mode": "incremental"}
        done = works("account_backup", options, NATSOPS_CACHE_PATH=str(tmp_path / "cache"))
    assert (rounds.of(done, "B")["status"], rounds.of(done, "B").get("full_reason")) == ("transferred", None)
    assert works("backup_info", {**where, "verify": "full"})["valid"]
    works("backup_drill", {**where, "server_binary": str(nats_server(version))})
    expected = oracle.dump(server, "B")
    rounds.delete_all(server)
    works("account_restore", {**login, "set": "latest"})
    assert oracle.dump(server, "B") == expected


def test_object_locks_need_md5_only_for_an_old_store(make_server, tmp_path):
    server = make_server()
    rounds.create_stream(server, "S")
    rounds.backup_account(server, tmp_path / "APP", sets=True)

    def as_aws(request):
        """S3 accepts any checksum, and this MinIO only MD5."""
        if any(name.lower().startswith("x-amz-checksum-") for name in request.headers):
            request.headers["Content-MD5"] = base64.b64encode(hashlib.md5(request.body).digest()).decode()
        return request.forward()

    with ObjectStore() as s3, StoreProxy(s3, as_aws) as front:
        s3.client().create_bucket(Bucket="locked", ObjectLockEnabledForBucket=True)
        options = {"path": str(tmp_path / "APP"), "lock_days": 1}
        for name, mode, store in (("rhel", "", s3.options), ("strict", "strict", front.options)):
            works("backup_copy", {**options, "dest": f"s3://locked/{name}", "store": store}, mode)
            objects = s3.client().list_objects_v2(Bucket="locked", Prefix=f"{name}/")["Contents"]
            data = [one["Key"] for one in objects if "/data/" in one["Key"] or "/packs/" in one["Key"]]
            assert data
            assert all(s3.client().get_object_retention(Bucket="locked", Key=key)["Retention"] for key in data)
        failed = in_fips_mode("backup_copy", {**options, "dest": "s3://locked/old", "store": s3.options})
        assert failed.get("error") == "store_no_lock", failed
        assert all(word in failed["msg"] for word in ("MD5", "FIPS")), failed


def test_age_in_fips_mode_is_no_damage_and_no_wrong_key(make_server, tmp_path):
    server = make_server()
    rounds.create_stream(server, "S")
    (tmp_path / "key").write_text(str(key := pyrage.x25519.Identity.generate()))
    (tmp_path / "store").mkdir()
    where = {"path": f"file://{tmp_path}/store/APP", "identity_file": str(tmp_path / "key")}
    backup = {**server.connection(), **where, "sets": True, "recipients": [str(key.to_public())]}
    works("account_backup", backup)
    (prelude := tmp_path / "prelude.py").write_text("import sys; sys.modules['pyrage'] = None")
    env = {"GODEBUG": "fips140=only", "PATH": str(age().parent), "NATSOPS_PRELUDE": str(prelude)}
    reading = {**where, "set": "latest"}
    for module, options in (
        ("account_backup", backup),
        ("backup_info", {**reading, "verify": "full"}),
        ("account_restore", {**server.connection(), **reading}),
    ):
        failed = in_fips_mode(module, options, **env)
        assert failed.get("error") == "invalid_options", failed
        assert all(word in failed["msg"] for word in ("age", "FIPS", "pyrage")), failed
