# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runbooks with copies in a real S3 server: backups go there, and restores come from there."""

from __future__ import annotations

import datetime
import re
import shutil
from collections.abc import Iterator
from pathlib import Path

import pyrage
import pytest

from integration import rounds
from integration.runbook import Runbooks
from integration.runbooks.test_losses import follow, lost
from servers import nats_server, oracle
from servers.ansible import run_module
from servers.fixtures import MakeServer
from servers.object_store import SECRET_KEY, ObjectStore
from servers.samples import make_streams
from tools.tables import printed_rows


class Scene:
    """A server with streams, and two places: a directory, and an S3 server whose copies are encrypted."""

    def __init__(self, make_server: MakeServer, s3: ObjectStore, home: Path) -> None:
        self.server = make_server()
        make_streams(self.server, ["PLAIN", "GAPS"])
        key = pyrage.x25519.Identity.generate()
        (home / "key").write_text(str(key), encoding="utf-8")
        self.near, self.far = f"file://{home}/near", f"s3://backups/{home.name}"
        encrypted = {"dest": self.far, "recipients": [str(key.to_public())], "store": s3.options}
        self.runbooks = Runbooks(
            self.server, home, jetstream_copies=[{"dest": self.near, "keep": {"last": 1}}, encrypted]
        )
        self.runbooks.secrets += [SECRET_KEY, str(key)]
        self.fetched = home / "fetched"
        self.there = {
            "jetstream_repository": self.far,
            "jetstream_store": s3.options,
            "jetstream_identity_file": str(home / "key"),
            "jetstream_fetch_path": str(self.fetched),
            "jetstream_server_binary": str(nats_server(self.server.version)),
        }


@pytest.fixture(scope="module")
def s3() -> Iterator[ObjectStore]:
    with ObjectStore() as running:
        yield running


@pytest.mark.timeout(600)
def test_only_a_bucket_and_a_key_are_left(make_server: MakeServer, s3: ObjectStore, tmp_path: Path) -> None:
    scene = Scene(make_server, s3, tmp_path)
    first = scene.runbooks.run("backup", "-vvvv")
    assert first.report["outcome"] == "done", first.output
    assert first.report["sentence"].endswith(" 2 destinations.")
    # One place keeps only the newest copy, and the other one all of them.
    rounds.publish(scene.server, oracle.dump(scene.server, "PLAIN")[-1].subject, b"one more")
    before = oracle.picture(scene.server)
    figures = tmp_path / "natsops.prom"
    second = scene.runbooks.run("backup", backup_keep={"last": 2}, jetstream_metrics={"dest": str(figures)})
    assert second.report["outcome"] == "done", second.output
    good = re.findall(r'^natsops_runbook_last_success.*place="(.*)",runbook="(.*)"', figures.read_text(), re.MULTILINE)
    here = str(scene.runbooks.repository)
    parts = [(scene.near, "copy"), (scene.far, "copy"), (scene.near, "prune"), (here, "prune"), (here, "backup")]
    assert sorted(good) == sorted(parts)
    assert [one["object"] for one in second.report["results"] if one["step"] == "remove old copies"] == [
        f"{scene.near}/APP"
    ]
    assert len(list((tmp_path / "near/APP/sets").iterdir())) == 1
    shutil.rmtree(scene.runbooks.repository)
    rounds.delete_all(scene.server)
    done = scene.runbooks.run("cluster_loss", "-vvvv", cluster_loss_confirm="n1", **scene.there)
    assert done.report["outcome"] == "done", done.output
    assert oracle.compare(before, oracle.picture(scene.server)) == []
    assert str(scene.fetched) in done.report["evidence"][-1]
    assert not list(scene.fetched.iterdir())


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_a_place_is_away_and_comes_back(make_server: MakeServer, s3: ObjectStore, tmp_path: Path) -> None:
    scene = Scene(make_server, s3, tmp_path)
    runbooks = scene.runbooks
    assert runbooks.run("backup").report["outcome"] == "done"
    s3.kill()
    rounds.publish(scene.server, oracle.dump(scene.server, "PLAIN")[-1].subject, b"one more")
    away = runbooks.run("backup")
    assert (away.code != 0, away.report["outcome"]) == (True, "failed"), away.output
    old, new = sorted(one.name for one in (runbooks.repository / "APP").glob("*Z"))
    assert away.names(scene.far, "1 backup set behind", "account APP", old), away.output
    assert (tmp_path / "near" / "APP" / "sets" / f"{new}.json").is_file()
    s3.start()
    assert runbooks.run("backup").report["outcome"] == "done"

    rounds.delete_all(scene.server)
    planned = runbooks.run("restore", "--check", restore_account="APP", restore_streams=["GAPS"], **scene.there)
    (step,) = printed_rows(planned.output, "Plan")
    assert (step["step"], step["object"], new in step["reason"]) == ("create", "APP > GAPS", True)
    assert list(scene.fetched.iterdir()) == []
    assert oracle.stream_names(scene.server) == []
    seen = runbooks.run("assess", **scene.there)
    assert seen.report["outcome"] in ("done", "nothing_to_do"), seen.output
    assert "no_backups" not in {one["id"] for one in seen.report["details"]["findings"]}
    scene.there.update(jetstream_identity_file="", jetstream_identity_command=f"cat {tmp_path / 'key'}")
    for verb in ("verify", "drill"):
        ran = runbooks.run(verb, **scene.there)
        assert ran.report["outcome"] == "done", ran.output
        assert (str(scene.fetched) in ran.report["evidence"][-1]) == (verb == "drill")
        assert list(scene.fetched.iterdir()) == []
    renamed = {"restore_account": "APP", "restore_streams": ["GAPS"], "restore_stream_name": "COPY"}
    assert runbooks.run("restore", **renamed, **scene.there).report["outcome"] == "done"
    assert oracle.stream_names(scene.server) == ["COPY"]


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_old_sets_wait_for_a_place_that_is_away(make_server: MakeServer, tmp_path: Path) -> None:
    server, nas = make_server(), tmp_path / "nas"
    make_streams(server, ["PLAIN"])
    runbooks = Runbooks(server, tmp_path, jetstream_copies=[{"dest": f"file://{nas}"}], backup_keep={"last": 1})
    assert runbooks.run("backup").report["outcome"] == "done"
    nas.rename(tmp_path / "away")
    nas.touch()
    rounds.publish(server, "plain.a", b"one more")
    rounds.backup_account(server, runbooks.repository / "APP", sets=True)
    rounds.publish(server, "plain.a", b"and another one")
    away = runbooks.run("backup")
    assert away.report["outcome"] == "failed", away.output
    assert any(re.match(rf"APP: .* 1 expired .*file://{re.escape(str(nas))} ", one) for one in away.report["warnings"])
    nas.unlink()
    (tmp_path / "away").rename(nas)
    assert runbooks.run("backup").report["outcome"] == "done"
    assert len(list(nas.glob("APP/sets/*"))) == 3
    assert len(list(runbooks.repository.glob("APP/*Z"))) == 1


@pytest.mark.slow
@pytest.mark.timeout(900)
def test_streams_are_compared_with_a_place(make_server: MakeServer, s3: ObjectStore, tmp_path: Path) -> None:
    scene = Scene(make_server, s3, tmp_path)
    runbooks = scene.runbooks
    assert runbooks.run("backup").report["outcome"] == "done"
    (first,) = (one.name for one in (runbooks.repository / "APP").glob("*Z"))
    before = oracle.dump(scene.server, "PLAIN")
    config = oracle.stream_info(scene.server, "PLAIN")["config"]
    rounds.delete(scene.server, ["PLAIN"])
    assert "error" not in oracle.request(scene.server, "STREAM.CREATE.PLAIN", config)

    seen = runbooks.run("assess", **scene.there)
    assert lost(seen) == {"APP > PLAIN": "stream_behind"}, seen.output
    assert seen.report["details"]["findings"][0]["backup"] == f"{scene.far}/APP/{first}/PLAIN"
    assert not (runbooks.reports / "latest-picture.json").exists()
    # The run fetches only GAPS.
    left_out = runbooks.run("cluster_loss", cluster_loss_confirm="n1", cluster_loss_streams=["GAPS"], **scene.there)
    assert (left_out.code, left_out.report["details"]["missing"]) == (2, ["APP > PLAIN"]), left_out.output

    # The newest set is from after the loss. Only the one before has the messages.
    rounds.publish(scene.server, before[-1].subject, b"new")
    assert "APP > PLAIN lost messages" in runbooks.run("backup").report["sentence"]
    assert len(list((runbooks.repository / "APP").glob("*Z"))) == 2
    later = runbooks.run("assess", **scene.there)
    assert lost(later) == {"APP > PLAIN": "stream_recreated"}, later.output

    closed = runbooks.run("assess", **{**scene.there, "jetstream_identity_file": ""})
    assert closed.report["details"]["status"] == "critical"
    assert closed.names("encrypted", "identity_file"), closed.output
    assert closed.names("No stream was compared"), closed.output

    # The run without the key has saved no picture that hides the loss.
    assert lost(runbooks.run("assess", **scene.there)) == {"APP > PLAIN": "stream_recreated"}
    assert follow(runbooks, later, "restore").report["outcome"] == "done"
    # The command merges the backup with the new message.
    *restored, kept = oracle.dump(scene.server, "PLAIN")
    assert (restored, kept.size) == (before, len(b"new"))


@pytest.mark.slow
@pytest.mark.timeout(600)
def test_a_restore_from_before_an_attack(make_server: MakeServer, s3: ObjectStore, tmp_path: Path) -> None:
    owner = s3.client()
    owner.create_bucket(Bucket="versions", ObjectLockEnabledForBucket=True)
    scene = Scene(make_server, s3, tmp_path)
    runbooks, there = scene.runbooks, {**scene.there, "jetstream_repository": "s3://versions/site-a"}

    def copied(path: Path) -> str:
        rounds.backup_account(scene.server, path / "APP", sets=True)
        arguments = {"path": str(path), "dest": "s3://versions/site-a", "store": s3.options}
        result = run_module("jetstream_backup_copy", {**arguments, "take_over": "2100-01-01T00:00:00Z"})
        assert result["current"], result
        return str(result["newest"])

    before, good = oracle.picture(scene.server), copied(tmp_path / "good")
    moment = datetime.datetime.now(datetime.timezone.utc).isoformat()
    rounds.wait_past(good)
    # The attacker puts his own set under the name of the good one. A plan has read it.
    rounds.publish(scene.server, "plain.a", b"forged")
    forged = owner.get_object(Bucket="versions", Key=f"site-a/APP/sets/{copied(tmp_path / 'forged')}.json")
    owner.put_object(Bucket="versions", Key=f"site-a/APP/sets/{good}.json", Body=forged["Body"].read())
    rounds.delete_all(scene.server)
    planned = runbooks.run("restore", "--check", restore_account="APP", restore_set=good, **there)
    assert planned.code == 0, planned.output
    for one in owner.list_objects_v2(Bucket="versions")["Contents"]:
        owner.delete_object(Bucket="versions", Key=one["Key"])

    done = runbooks.run("restore", restore_account="APP", restore_as_of=moment, **there)
    assert done.report["outcome"] == "done", done.output
    assert oracle.compare(before, oracle.picture(scene.server)) == []
    own = {"cluster_loss_accounts": [{"name": "APP", **scene.server.connection()}], "cluster_loss_as_of": moment}
    whole = runbooks.run("cluster_loss", cluster_loss_confirm="n1", **own, **there)
    assert (whole.code, whole.report["outcome"]) == (0, "nothing_to_do"), whole.output
    refused = runbooks.run("verify", verify_as_of=moment)
    assert (refused.report["outcome"], refused.names("verify_as_of", "S3 bucket")) == ("refused", True)


@pytest.mark.timeout(600)
def test_a_new_host_after_the_loss_of_everything(make_server: MakeServer, tmp_path: Path) -> None:
    server, place = make_server(), {"dest": f"file://{tmp_path}/nas", "keep": {"last": 1}}
    make_streams(server, ["PLAIN", "GAPS"])
    before = oracle.dump(server, "PLAIN")
    good = rounds.backup_account(server, tmp_path / "lost" / "APP", sets=True)["set"]
    assert run_module("jetstream_backup_copy", {"path": str(tmp_path / "lost"), "dest": place["dest"]})["current"]
    rounds.delete_all(server)
    accounts = [{"name": "APP", **server.connection()}]
    runbooks = Runbooks(server, tmp_path, jetstream_accounts=accounts, jetstream_copies=[{**place, "take_over": good}])
    empty = runbooks.run("backup")
    assert (empty.report["outcome"], "set backup_given_up to" in empty.output) == ("failed", True), empty.output
    rounds.create_streams(server, ["NEW"])
    night = runbooks.run("backup", backup_given_up=["APP > GAPS"])
    assert night.names("APP > PLAIN no longer exists", "kept"), night.output
    assert min(path.stem for path in (tmp_path / "nas/APP/sets").iterdir()) == good
    runbooks.environment["TMPDIR"] = str(tmp_path)
    assert follow(runbooks, night, "restore").report["outcome"] == "done"
    assert oracle.dump(server, "PLAIN") == before


@pytest.mark.timeout(600)
def test_nights_without_a_disk(make_server: MakeServer, s3: ObjectStore, tmp_path: Path) -> None:
    scene = Scene(make_server, s3, tmp_path)
    direct = {**scene.there, "jetstream_store": {}, "backup_keep": {"last": 2}}
    for night in range(3):
        rounds.publish(scene.server, "plain.a", str(night).encode())
        done = scene.runbooks.run("backup", **direct)
        assert (done.report["outcome"], done.report["warnings"]) == ("done", []), done.output
    assert {one["stream"]: one["status"] for one in done.report["streams"]} == {
        "PLAIN": "transferred",
        "GAPS": "unchanged",
    }
    keys = [
        one["Key"] for one in s3.client().list_objects_v2(Bucket="backups", Prefix=f"{tmp_path.name}/APP/")["Contents"]
    ]
    assert sum("/sets/" in key for key in keys) == 2
    assert all(key.endswith(".age") for key in keys if "/data/" in key)
    assert (len(list(tmp_path.glob("near/APP/sets/*"))), scene.runbooks.repository.exists()) == (1, False)
    before = oracle.picture(scene.server)
    rounds.delete_all(scene.server)
    rounds.restore_account(scene.server, f"{scene.near}/APP")
    assert oracle.compare(before, oracle.picture(scene.server)) == []


@pytest.mark.timeout(600)
def test_a_place_that_is_taken_out_of_the_list_stops_its_alerts(make_server: MakeServer, tmp_path: Path) -> None:
    server, figures = make_server(), tmp_path / "natsops.prom"
    make_streams(server, ["PLAIN"])
    (tmp_path / "never").touch()
    places = [{"dest": f"file://{tmp_path}/{name}"} for name in ("stays", "goes", "never")]
    runbooks = Runbooks(server, tmp_path, jetstream_metrics={"dest": str(figures)})

    def measured() -> set[str]:
        return set(re.findall(r'place="file://.*?/(\w+)"', figures.read_text()))

    assert runbooks.run("backup", jetstream_copies=places).report["outcome"] == "failed"
    assert measured() == {"stays", "goes", "never"}
    assert runbooks.run("backup", jetstream_copies=places[:1]).code == 0
    assert measured() == {"stays"}
    alone = {"path": str(runbooks.repository), "dest": str(figures)}
    assert (run_module("jetstream_backup_metrics", alone).get("error"), measured()) == (None, {"stays"})
    assert run_module("jetstream_backup_copy", {"path": str(runbooks.repository), **places[1]})["current"]
    assert (run_module("jetstream_backup_metrics", alone).get("error"), measured()) == (None, {"stays", "goes"})
