# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A copy and a fetch carry merge logs, pins and results, with the documented store policies."""

from __future__ import annotations

import itertools
import json
import shutil
import tempfile

import pyrage
import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.selection import Shard

from chaos.driver import kill_at
from integration import rounds
from integration.backup.test_retention_contract import rot
from integration.expect import works
from integration.restore.test_merge import Scene
from servers.ansible import CHECKOUT, run_module
from servers.binaries import nats_server
from servers.object_store import ObjectStore


class Site(Scene):
    """A work queue with 20 jobs, its repository, and an encrypted destination. Copies have only the public key."""

    def __init__(self, endpoint, home, dest, logins):
        super().__init__(endpoint, home)
        key = pyrage.x25519.Identity.generate()
        (home / "key").write_text(str(key))
        self.dest, self.logins, self.recipients = dest, logins, [str(key.to_public())]
        self.local, self.fetched = ({"path": str(home / name / "APP")} for name in ("repository", "fetched"))
        self.remote = {"path": f"{dest}/APP", "store": logins.get("repair"), "identity_file": str(home / "key")}
        self.create(retention="workqueue")
        self.send(20)
        self.first = self.night()

    def night(self, **more):
        return works("jetstream_account_backup", {**self.endpoint.connection(), **self.local, "sets": True, **more})[
            "set"
        ]

    def copy(self, *, check=False, **more):
        to = {"dest": self.dest, "store": self.logins.get("copy"), "recipients": self.recipients}
        return works("jetstream_backup_copy", {**self.local, **to, **more}, check=check)

    def fetch(self, *, check=False, **more):
        source = {**self.remote, "source": self.remote["path"], "store": self.logins.get("fetch")}
        return works("jetstream_backup_fetch", {**source, **self.fetched, **more}, check=check)

    def lose(self):
        self.recreate(retention="workqueue")
        rounds.create_consumers(self.endpoint, "S", ["W"])
        self.send(1, word="new")
        self.drain("W")

    def recover_after(self, copy):
        """Lose the jobs, copy that state, and back up their merge. Returns the set with the merged stream."""
        copy()
        self.lose()
        self.night()
        copy()
        works("jetstream_account_restore", self.args(**self.local, set=self.first))
        return self.night()

    def prune_copies(self):
        return works("jetstream_backup_prune", {"path": self.remote["path"], "keep_last": 1})["removed"]

    def jobs_after_merge(self, where, **more):
        """How many jobs the worker gets after a merge on a host that has no safety backup of earlier ones."""
        works(
            "jetstream_account_restore",
            self.args(**where, set="latest", streams=["S"], safety_path=tempfile.mkdtemp(dir=self.home), **more),
        )
        return len(self.drain("W"))


@pytest.fixture
def site(request, make_server, tmp_path):
    if getattr(request, "param", "file") == "file":
        yield Site(make_server(), tmp_path, f"file://{tmp_path}/store", {})
        return
    with ObjectStore() as store:
        policies = {one: CHECKOUT / f"examples/s3-policies/{one}.json" for one in ("copy", "fetch", "repair")}
        logins = {name: store.login(json.loads(path.read_bytes())) for name, path in policies.items()}
        yield Site(make_server(), tmp_path, "s3://backups/site-a", logins)


BOTH = pytest.mark.parametrize("site", ["file", "s3"], indirect=True)


def changes_once(run):
    results = [run(check=check) for check in (True, False, False)]
    assert [(one["changed"], one["warning_details"]) for one in results] == [(True, []), (True, []), (False, [])]


def test_a_repeated_merge_from_a_copy_returns_no_finished_job(site):
    site.lose()
    assert site.jobs_after_merge(site.local) == 20
    site.copy()
    site.fetch()
    assert [site.jobs_after_merge(one) for one in (site.remote, site.fetched)] == [0, 0]


@BOTH
def test_the_logs_of_both_sides_are_joined_without_a_new_set(site):
    site.copy()
    site.fetch()
    site.lose()
    assert site.jobs_after_merge(site.remote, until="5") == 5
    site.fetch(**site.local)
    assert site.jobs_after_merge(site.local, until="10") == 5
    changes_once(site.copy)
    assert site.jobs_after_merge(site.remote) == 10
    site.copy(resend=True)  # its log is older than that of the destination
    changes_once(site.fetch)
    assert [site.jobs_after_merge(one) for one in (site.remote, site.fetched)] == [0, 0]


def test_shards_copy_their_logs_before_the_first_set_appears(site):
    other = str(shutil.copytree(site.local["path"], site.home / "other" / "APP", symlinks=True))
    site.lose()
    assert site.jobs_after_merge(site.local) == 20
    for host, path in (("a", site.local["path"]), ("b", other)):
        site.copy(path=path, shard_host=host, shard_hosts=["a", "b"], shard_run="1")
    assert site.jobs_after_merge(site.remote) == 0


def test_a_damaged_log_is_named_and_stops_no_backup_set(site):
    log = site.home / "repository" / "APP" / "merges" / f"{'0' * 32}.json"
    log.parent.mkdir()
    log.write_text("{")
    done = site.copy()
    assert done["newest"] == site.first
    assert [(one["code"], str(log) in one["msg"]) for one in done["warning_details"]] == [
        ("repository_not_written", True)
    ]


@BOTH
def test_pins_and_results_travel(site, server_version):
    def records(where):
        info = works("jetstream_backup_info", {**where, "set": site.first})
        return info["sets"][0]["pinned"], info["backups"][0]["last_full_check"], info["backups"][0]["last_drill"]

    site.copy()
    site.fetch()
    works("jetstream_backup_pin", {**site.local, "reason": "audit of ORDERS"})
    changes_once(site.copy)
    works("jetstream_backup_info", {**site.local, "verify": "full"})
    works("jetstream_backup_drill", {**site.local, "server_binary": str(nats_server(server_version))})
    assert not site.copy()["changed"]
    changes_once(site.fetch)
    original = records(site.local)
    assert all(original)
    assert [records(site.remote), records(site.fetched)] == [original, original]
    assert not any(b"ORDERS" in one.read_bytes() for one in site.home.glob("store/**/*") if one.is_file())


def test_damage_stays_with_the_repository_that_has_it(site):
    site.copy()
    rot(next(site.home.glob(f"repository/APP/{site.first}/S/stream.*")))
    assert not works("jetstream_backup_info", {**site.local, "verify": "full"})["valid"]
    assert not site.copy()["changed"]
    assert works("jetstream_backup_info", {**site.remote, "set": "latest"})["valid"]


def test_a_copied_verification_clears_no_damage(site):
    site.copy()
    manifest = json.loads((site.home / "repository/APP/latest/S/manifest.json").read_bytes())
    digest = next(one["sha256"] for one in manifest["files"] if one["name"].startswith("stream."))
    site.send(1)
    site.night()
    site.copy()
    rot(next(site.home.glob(f"store/APP/data/{digest}*")))
    for where, valid in ((site.remote, False), (site.local, True)):
        assert works("jetstream_backup_info", {**where, "set": site.first, "verify": "full"})["valid"] == valid
    site.copy()
    assert not works("jetstream_backup_info", {**site.remote, "set": site.first})["valid"]


def test_a_protected_set_stays_until_the_recovery_is_copied(site):
    recovered = site.recover_after(site.copy)
    snapshot = next(site.home.glob(f"repository/APP/{recovered}/S/stream.*"))
    rot(snapshot)
    failed = run_module("jetstream_backup_copy", {**site.local, "dest": site.dest, "recipients": site.recipients})
    assert failed["error"] == "backup_invalid"
    assert site.prune_copies() == []
    rot(snapshot)  # flips the bit back
    site.copy()
    assert site.first in site.prune_copies()


def test_a_protected_set_stays_until_all_shards_have_published_the_recovery(site):
    other = str(shutil.copytree(site.local["path"], site.home / "other" / "APP", symlinks=True))
    hosts = sorted("ab", key=lambda host: not Shard(host, ("a", "b")).has("S"))
    runs = map(str, itertools.count())

    def copy(paths=(site.local["path"], other)):
        run = next(runs)
        for host, path in zip(hosts, paths):
            site.copy(path=path, shard_host=host, shard_hosts=hosts, shard_run=run)

    site.recover_after(copy)
    copy([site.local["path"]])
    assert site.prune_copies() == []
    copy()
    assert site.first in site.prune_copies()


def test_the_copy_keeps_the_set_of_a_killed_merge(site):
    site.copy()
    rounds.ask(site.endpoint, "STREAM.PURGE.S")
    site.send(1, word="new")
    kill_at("account_restore", site.args(**site.local, set=site.first), "take_subjects:STREAM.UPDATE.answer#1")
    assert site.night() != site.first
    site.copy()
    assert site.prune_copies() == []
