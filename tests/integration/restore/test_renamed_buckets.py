# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A bucket that is restored under another name: plain clients use it beside the old one, which stays as it is."""

from __future__ import annotations

import datetime
import json
import subprocess
from collections.abc import Awaitable, Callable, Iterator
from pathlib import Path
from typing import Any

import pytest
from nats.js import JetStreamContext
from nats.js.api import ObjectMeta, ObjectMetaOptions, RePublish

from integration import rounds
from servers import Cluster, Options, Server, oracle, wait_for
from servers.ansible import run_module
from servers.binaries import nats_cli

Json = dict[str, Any]
HISTORY = [(1, "a", b"1", None), (2, "a", b"2", None), (3, "b.c", b"3", None), (4, "gone", b"4", None)]
HISTORY.append((5, "gone", b"", "DEL"))
LARGE = bytes(range(256)) * 40


class Site:
    """A server, and a directory for its backups."""

    def __init__(self, server: Server | Cluster, path: Path) -> None:
        self.server, self.path = server, path

    def client(self, work: Callable[[JetStreamContext], Awaitable[Any]]) -> Any:
        async def run() -> Any:
            connection = await oracle.connect(self.server)
            try:
                return await work(connection.jetstream())
            finally:
                await connection.close()

        return oracle.run(run())

    def create(self, bucket: str = "old", **config: Any) -> None:
        self.client(lambda js: js.create_key_value(bucket=bucket, **{"history": 5, **config}))
        self.put(bucket, *((key, None if operation else value) for _revision, key, value, operation in HISTORY))

    def put(self, bucket: str, *pairs: tuple[str, bytes | None]) -> None:
        async def work(js: JetStreamContext) -> None:
            kv = await js.key_value(bucket)
            for key, value in pairs:
                await (kv.delete(key) if value is None else kv.put(key, value))

        self.client(work)

    def history(self, bucket: str) -> list[tuple[int, str, bytes, str | None]]:
        async def work(js: JetStreamContext) -> list[tuple[int, str, bytes, str | None]]:
            watcher, found = await (await js.key_value(bucket)).watchall(include_history=True), []
            # nats-py can announce the end of the history before its first entry.
            while len(found) < (await js.stream_info(f"KV_{bucket}")).state.messages:
                if entry := await watcher.updates(30):
                    found.append((entry.revision, entry.key, entry.value, entry.operation))
            await watcher.stop()
            return found

        return self.client(work)

    def back_up(self, stream: str = "KV_old", **options: Any) -> Json:
        arguments = {**self.server.connection(), "stream": stream, "path": str(self.path / "backup"), **options}
        done = run_module("jetstream_stream_backup", arguments)
        assert not done.get("failed"), done
        return done

    def attempt(self, stream: str = "KV_longer", *, check: bool = False, into: Site | None = None, **more: Any) -> Json:
        paths = {"path": str(self.path / "backup"), "safety_path": str(self.path / "safety")}
        arguments = {**(into or self).server.connection(), "stream": stream, **paths, **more}
        return run_module("jetstream_stream_restore", arguments, check=check)

    def restore(self, stream: str = "KV_longer", **options: Any) -> Json:
        """Check mode has to predict the run, and a second run has to change nothing."""
        planned, done = self.attempt(stream, check=True, **options), self.attempt(stream, **options)
        assert (planned.get("failed"), planned["changed"]) == (None, True), planned
        assert (done.get("failed"), done["changed"]) == (None, True), done
        self.unchanged(stream, **options)
        return done

    def unchanged(self, stream: str = "KV_longer", **options: Any) -> None:
        for check in (True, False):
            again = self.attempt(stream, check=check, **options)
            assert (again.get("failed"), again["changed"]) == (None, False), again

    def config(self, stream: str) -> Json:
        return oracle.stream_info(self.server, stream)["config"]

    def nats(self, *words: str) -> str:
        command = [str(nats_cli()), *self.server.cli_arguments(), *words]
        return subprocess.run(command, check=True, capture_output=True, text=True, timeout=60).stdout


@pytest.fixture(params=["2.10.29", "2.15.4"])
def site(request: pytest.FixtureRequest, tmp_path: Path) -> Iterator[Site]:
    with Server(Options(version=request.param)) as server:
        yield Site(server, tmp_path)


def test_clients_use_the_new_bucket_beside_the_old_one(server: Server, tmp_path: Path) -> None:
    site = Site(server, tmp_path)
    site.create("settings")
    site.back_up("KV_settings")
    before = oracle.dump(server, "KV_settings")
    site.restore("KV_copy")
    site.put("copy", ("a", b"new"))
    assert site.history("copy") == [*HISTORY, (6, "a", b"new", None)]
    assert oracle.dump(server, "KV_settings") == before


def test_the_configuration_and_the_consumers_follow(site: Site) -> None:
    site.create(republish=RePublish(src="$KV.old.>", dest="changes.$KV.old.>"))
    for name, filters in (
        ("one", {"filter_subject": "$KV.old.a"}),
        ("two", {"filter_subjects": ["$KV.old.a", "$KV.old.b.*"]}),
    ):
        for suffix, memory in (("", False), ("-in-memory", True)):
            config = {"durable_name": name + suffix, "ack_policy": "explicit", "mem_storage": memory, **filters}
            subject = f"$JS.API.CONSUMER.DURABLE.CREATE.KV_old.{name}{suffix}"
            oracle.ask(site.server, subject, {"stream_name": "KV_old", "config": config})
    site.back_up()
    before = oracle.picture(site.server)["KV_old"]
    site.restore()
    assert site.config("KV_longer")["republish"] == {"src": "$KV.longer.>", "dest": "changes.$KV.longer.>"}

    async def delivered(js: JetStreamContext) -> None:
        for name, keys in (("one", ["a", "a"]), ("two", ["a", "a", "b.c"])):
            for suffix in ("", "-in-memory"):
                pulled = await js.pull_subscribe_bind(name + suffix, "KV_longer")
                found = [(await pulled.fetch(1, 30))[0].subject for _key in keys]
                assert found == [f"$KV.longer.{key}" for key in keys]

    site.client(delivered)
    assert site.nats("kv", "ls", "--names").split() == ["longer", "old"]
    assert sorted(site.nats("kv", "ls", "longer").split()) == ["a", "b.c"]
    site.nats("kv", "put", "longer", "b.c", "new")
    assert [site.nats("kv", "get", bucket, "b.c", "--raw") for bucket in ("longer", "old")] == ["new", "3"]
    assert oracle.picture(site.server)["KV_old"] == before


def test_a_watcher_of_the_old_bucket_is_not_copied(site: Site) -> None:
    site.create()
    config = {"name": "watcher", "deliver_subject": "inbox", "ack_policy": "none", "inactive_threshold": 10**12}
    oracle.ask(site.server, "$JS.API.CONSUMER.CREATE.KV_old.watcher", {"stream_name": "KV_old", "config": config})
    site.back_up()
    site.restore()
    assert oracle.stream_info(site.server, "KV_longer")["state"]["consumer_count"] == 0


def test_a_deleted_object_comes_back_from_a_copy(site: Site) -> None:
    async def fill(js: JetStreamContext) -> None:
        store = await js.create_object_store("old")
        await store.put("report", LARGE, ObjectMeta(name="report", options=ObjectMetaOptions(max_chunk_size=1000)))
        await store.put("other", "$O.old.C.x", ObjectMeta(name="other", description='"bucket":"old"'))
        link = {"name": "link", "bucket": "old", "nuid": "L", "options": {"link": {"bucket": "old", "name": "report"}}}
        await js.publish("$O.old.M.bGluaw==", json.dumps({**link, "size": 0, "chunks": 0}).encode())

    async def read(js: JetStreamContext) -> list[Any]:
        store = await js.object_store("longer")
        found = sorted((one.name, one.bucket, one.description) for one in await store.list())
        return [found, *[(await store.get(name)).data for name in ("report", "link", "other")]]

    site.client(fill)
    site.back_up("OBJ_old")
    site.nats("object", "rm", "old", "report", "--force")
    before = oracle.dump(site.server, "OBJ_old")
    site.restore("OBJ_longer")
    listed = [("link", "longer", None), ("other", "longer", '"bucket":"old"'), ("report", "longer", None)]
    assert site.client(read) == [listed, LARGE, LARGE, b"$O.old.C.x"]
    # The Go client writes the deletion to the bucket that the object's metadata names.
    site.nats("object", "rm", "longer", "other", "--force")
    assert oracle.dump(site.server, "OBJ_old") == before
    file = str(site.path / "report")
    site.nats("object", "get", "longer", "report", "--output", file)
    site.nats("object", "put", "old", file, "--name", "report", "--force")
    site.nats("object", "get", "old", "link", "--output", f"{file}.again")
    assert Path(f"{file}.again").read_bytes() == LARGE


def test_incremental_backups_and_a_point_in_time(site: Site) -> None:
    site.create()
    site.back_up()
    site.put("old", ("a", b"6"))
    site.back_up(mode="incremental")
    site.put("old", ("a", b"7"))
    moment = datetime.datetime.now(datetime.timezone.utc).isoformat()
    site.put("old", ("a", b"8"))
    site.back_up(mode="incremental")
    assert (site.path / "backup" / "base.json").exists()
    site.restore("KV_all")
    site.restore("KV_then", until=moment)
    assert site.history("all") == site.history("old")
    assert site.history("then") == site.history("old")[:-1]


@pytest.mark.parametrize("bucket", ["old", "longer"])
def test_filters_can_have_either_name(site: Site, bucket: str) -> None:
    site.create()
    site.back_up()
    done = site.restore(subjects=[f"$KV.{bucket}.*", f"$KV.{bucket}.typo.>"], exclude_subjects=[f"*.{bucket}.gone"])
    assert site.history("longer") == HISTORY[:2]
    assert f"matches '$KV.{bucket}.typo.>'." in " ".join(rounds.warned(done, "option_unmatched"))


def test_writes_that_push_out_revisions_are_no_difference(site: Site) -> None:
    site.create(history=1)
    site.back_up()
    # With a selection, check mode compares with a snapshot that it has not written.
    site.restore(exclude_subjects=["$KV.old.gone"])
    site.put("longer", ("a", b"new"))
    site.unchanged(exclude_subjects=["$KV.old.gone"])


def test_replace_and_merge(site: Site) -> None:
    site.create()
    site.back_up()
    site.restore()
    site.put("longer", ("a", b"new"))
    site.restore(on_conflict="replace")
    assert site.history("longer") == HISTORY
    site.put("longer", ("z", b"new"))
    for key in ("a", "b.c"):
        oracle.ask(site.server, "$JS.API.STREAM.PURGE.KV_longer", {"filter": f"$KV.longer.{key}"})
    done = site.restore(on_conflict="merge", subjects=["$KV.old.a", "$KV.old.typo"])
    assert "matches '$KV.old.typo'." in " ".join(rounds.warned(done, "option_unmatched"))
    assert site.history("longer") == [*HISTORY[:2], *HISTORY[3:], (6, "z", b"new", None)]
    site.restore(on_conflict="merge")
    assert site.history("longer") == [*HISTORY, (6, "z", b"new", None)]
    assert site.history("old") == HISTORY


def test_the_other_snapshot_format(site: Site) -> None:
    site.create()
    site.back_up()
    with Server(Options(version={"2.10.29": "2.15.4", "2.15.4": "2.10.29"}[site.server.version])) as server:
        other = Site(server, site.path)
        site.restore(into=other, drop_unsupported=True)
        assert other.history("longer") == HISTORY


def test_a_bucket_with_sources_goes_on_where_it_was(site: Site) -> None:
    site.create("origin")
    source = {"name": "KV_origin", "subject_transforms": [{"src": "$KV.origin.>", "dest": "$KV.old.>"}]}
    config = {**site.config("KV_origin"), "name": "KV_old", "subjects": ["$KV.old.>"], "sources": [source]}
    oracle.ask(site.server, "$JS.API.STREAM.CREATE.KV_old", config)
    wait_for(lambda: len(oracle.fetch(site.server, "KV_old")) == 5, 60, "the copied keys")
    site.put("old", ("a", b"own"))
    site.back_up()
    site.restore()
    site.put("origin", ("z", b"later"))
    wait_for(lambda: site.history("longer")[-1][1] == "z", 60, "the copied keys")
    assert site.history("longer") == [*HISTORY, (6, "a", b"own", None), (7, "z", b"later", None)]


@pytest.mark.parametrize("taken", ["$KV.old.>", "$KV.old.*"])
def test_a_source_that_had_the_subjects_of_the_bucket_gets_a_transform(site: Site, taken: str) -> None:
    site.create("origin")
    config = site.config("KV_origin")
    transform = {"src": "feed.>", "dest": "$KV.old.>"}
    oracle.ask(
        site.server,
        "$JS.API.STREAM.CREATE.FEED",
        {"name": "FEED", "subjects": ["feed.>"], "subject_transform": transform},
    )
    source = {"name": "FEED", "filter_subject": taken}
    oracle.ask(
        site.server,
        "$JS.API.STREAM.CREATE.KV_old",
        {**config, "name": "KV_old", "subjects": ["$KV.old.>"], "sources": [source]},
    )
    site.client(lambda js: js.publish("feed.a", b"1"))
    wait_for(lambda: oracle.fetch(site.server, "KV_old"), 60, "the copied key")
    site.back_up()
    site.restore()
    site.client(lambda js: js.publish("feed.z", b"2"))
    wait_for(lambda: site.history("longer")[-1][1] == "z", 60, "the copied key")
    assert site.history("longer") == [(1, "a", b"1", None), (2, "z", b"2", None)]


def test_a_mirror_keeps_the_subjects_of_its_origin(site: Site) -> None:
    site.create("origin")
    config = {**site.config("KV_origin"), "name": "KV_old", "subjects": [], "mirror": {"name": "KV_origin"}}
    oracle.ask(site.server, "$JS.API.STREAM.CREATE.KV_old", {**config, "duplicate_window": 0})
    wait_for(lambda: len(oracle.fetch(site.server, "KV_old")) == 5, 60, "the copied keys")
    site.back_up()
    site.restore("KV_mirror")
    assert oracle.fetch(site.server, "KV_mirror") == oracle.fetch(site.server, "KV_origin")
    site.restore("KV_own", config={"mirror": None})
    site.put("own", ("a", b"new"))
    assert site.history("own") == [*HISTORY, (6, "a", b"new", None)]


def test_a_replicated_bucket(site: Site) -> None:
    with Cluster(Options(version=site.server.version)) as cluster:
        there = Site(cluster, site.path)
        there.create(replicas=3)
        there.back_up()
        there.restore()
        there.put("longer", ("a", b"new"))
        assert there.history("longer") == [*HISTORY, (6, "a", b"new", None)]


def test_subjects_that_the_user_gives(site: Site) -> None:
    site.create()
    site.back_up()
    done = site.restore(config={"subjects": ["$KV.longer.>", "more"]})
    assert site.history("longer") == HISTORY
    assert not rounds.warned(done, "configuration_changed", cause="not_a_bucket")
    assert site.config("KV_longer")["subjects"] == ["$KV.longer.>", "more"]
    for name, warned in (("KV_aside", True), ("KV_a+b", True), ("PLAIN", False), ("OBJ_other", False)):
        done = site.restore(name, config={"subjects": [name]})
        assert oracle.fetch(site.server, name) == oracle.fetch(site.server, "KV_old")
        assert bool(rounds.warned(done, "configuration_changed", cause="not_a_bucket")) is warned


def test_a_full_bucket_is_refused_if_the_longer_name_does_not_fit(site: Site) -> None:
    site.create()
    size = oracle.stream_info(site.server, "KV_old")["state"]["bytes"]
    oracle.ask(site.server, "$JS.API.STREAM.UPDATE.KV_old", {**site.config("KV_old"), "max_bytes": size})
    site.back_up()
    for check in (True, False):
        refused = site.attempt(check=check)
        assert (refused.get("error"), refused["changed"]) == ("invalid_config", False), refused
        assert all(value in refused["msg"] for value in ("config.max_bytes", f"at least {size + 15}"))
    assert oracle.stream_names(site.server) == ["KV_old"]
    site.restore(config={"max_bytes": size + 15})
    site.restore("KV_new")
    assert site.history("longer") == site.history("new") == HISTORY
