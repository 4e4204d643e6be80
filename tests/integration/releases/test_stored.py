# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Today's code lists, checks, extends, prunes and restores what each release has stored. A plain client judges."""

from __future__ import annotations

import base64
import json
import shutil
import tarfile
from types import SimpleNamespace

import jsonschema
import nats
import pyrage
import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.errors import NewerVersionError
from ansible_collections.natsops.jetstream.plugins.module_utils._repository.local.safety import SafetyDirectory
from ansible_collections.natsops.jetstream.plugins.module_utils._sites.promotion.demote import (
    Saved,
    note_saved,
    noted_saved,
)
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared.given_up import restored_by

from integration import rounds
from integration.cluster import kit
from integration.expect import works
from integration.runbook import Runbooks
from integration.site import promotion_kit
from releases import HERE, RELEASES
from releases.program import LINES, go_on
from servers import oracle
from servers.ansible import CHECKOUT, run_module
from servers.sites import Sites

#: 0.1.0 had no places, sites, exports and safety backups.
LATER = [version for version in RELEASES if version != "0.1.0"]
#: The header of an S2 padding chunk with 16 bytes.
SALT = b"\xfe\x10\x00\x00"
each_release = pytest.mark.parametrize("stored", RELEASES, indirect=True)
each_later_release = pytest.mark.parametrize("stored", LATER, indirect=True)
each_release_with_merges = pytest.mark.parametrize("stored", [one for one in LATER if one != "1.0.0"], indirect=True)
each_release_with_journals = pytest.mark.parametrize("stored", RELEASES[RELEASES.index("1.2.0") :], indirect=True)
each_release_with_deltas = pytest.mark.parametrize("stored", RELEASES[RELEASES.index("1.3.0") :], indirect=True)


@pytest.fixture
def stored(request, tmp_path):
    place = tmp_path / request.param / "stored"
    with tarfile.open(HERE / request.param / "stored.tar.xz") as archive:
        # Debian 12 has Python 3.11.2, which knows no filters yet.
        archive.extraction_filter = getattr(tarfile, "tar_filter", None)
        archive.extractall(place)
    return place


def do(module, **options):
    """In a process of its own: a prune spares each set that a living process has read."""
    result = run_module(f"jetstream_{module}", json.loads(json.dumps(options, default=str)))
    assert not result.get("failed"), result
    return result


def seen(stored, name):
    """What a plain client saw when the release made its files."""
    picture = json.loads((stored / "seen.json").read_text())[name]
    for stream in picture.values():
        stream["messages"] = [
            oracle.Message(**{**one, "headers": one["headers"].encode()}) for one in stream["messages"]
        ]
    return picture


def with_server_defaults(server, picture):
    """Before 2.14, a sourcing stream always has a duplicate window."""
    default = {"duplicate_window": 120 * 10**9} if server.line < (2, 14) else {}
    return {
        name: {**one, "config": default | one["config"]} if one["config"].get("sources") else one
        for name, one in picture.items()
    }


def assert_restores(server, expected, path, **options):
    rounds.delete_all(server)
    result = do("account_restore", **server.connection(), path=path, **options)
    results = {one["stream"]: one for one in result["streams"]}
    assert rounds.differences(with_server_defaults(server, expected), oracle.picture(server), results) == []


def sets_in(account):
    return sorted(path.stem for path in account.glob("2*Z.json"))


@each_release
@pytest.mark.parametrize("form", ["v1", pytest.param("v2", marks=pytest.mark.min_server("2.15"))])
def test_sets(stored, form, make_server):
    server, account = make_server(version=LINES[form]), stored / form / "APP"
    first, second, third = sets_in(account)
    pictures = {name: seen(stored, f"{form}/{name}") for name in (first, second, third)}
    later = stored.parent.name in LATER

    listed = do("backup_info", path=account)
    assert [(one["set"], one["complete"]) for one in listed["sets"]] == [(name, True) for name in pictures]
    assert {(one["set"], one["stream"]): one["messages"] for one in listed["backups"]} == {
        (name, stream): len(one["messages"]) for name in pictures for stream, one in pictures[name].items()
    }
    for one in listed["backups"]:
        assert one["last_full_check"]["valid"], one
        assert one["set"] != third or (one["last_drill"]["passed"], one.get("increments")) == (
            True,
            2 if later and one["stream"] != "NEWS" else None,  # nothing is published to NEWS
        )
    assert do("backup_info", path=account, verify="full")["valid"]
    for name, picture in pictures.items():
        assert_restores(server, picture, account, set=name)

    go_on(server, b"today")
    now = oracle.picture(server)
    added = do("account_backup", **server.connection(), path=account, sets=True, mode="incremental")
    if form == "v1":
        # A restore of V1 keeps the time of the stream's creation, so the increment follows the release's files.
        assert rounds.of(added, "ORDERS")["new_messages"] == 5
    assert [one["stream"] for one in added["vanished"]] == (["GONE"] if later else [])

    # The third has passed a drill. The first is pinned, and the second has the last backup of a deleted stream.
    do("backup_prune", path=account, keep_last=1)
    assert sets_in(account) == [*([first, second] if later else []), third, added["set"]]
    assert do("backup_info", path=account, verify="full")["valid"]
    assert_restores(server, now, account, set="latest")
    assert_restores(server, pictures[third], account, set=third)


@each_later_release
@pytest.mark.parametrize("kind", ["plain", "encrypted", "shared"])
@pytest.mark.min_server("2.11")
def test_places(stored, kind, make_server, tmp_path):
    server, account, place = make_server(), stored / "v2" / "APP", f"file://{stored}/places/{kind}"
    key, old = {"identity_file": stored / "key.txt"}, sets_in(account)
    listed = do("backup_info", path=place, verify="full", **key)
    assert (listed["valid"], [one["set"] for one in listed["sets"]]) == (True, old)
    for name in old:
        do("backup_fetch", source=f"{place}/APP", set=name, path=tmp_path / name / "APP", **key)
        assert_restores(server, seen(stored, f"v2/{name}"), tmp_path / name / "APP", set=name)

    # The notes at the place have the pin, and the set of the deleted stream.
    assert do("backup_prune", path=f"{place}/APP", keep_last=1)["removed"] == []
    go_on(server, b"today")
    now, added = oracle.picture(server), do("account_backup", **server.connection(), path=account, sets=True)["set"]
    more = {"recipients": listed["sets"][0]["recipients"]}
    shared = {"shard_hosts": ["one"], "shard_host": "one", "shard_run": "today"} if kind == "shared" else {}
    do("backup_copy", path=account, dest=place, **more, **shared)
    do("backup_prune", path=f"{place}/APP", keep_last=1)
    assert {*old[:2], added} <= set(sets_in(stored / "places" / kind / "APP" / "sets"))
    do("backup_fetch", source=f"{place}/APP", path=tmp_path / "new" / "APP", **key)
    assert_restores(server, now, tmp_path / "new" / "APP", set="latest")


def in_store(stored, kind):
    return {"path": f"file://{stored}/stores/{kind}/APP", "identity_file": stored / "stores" / "recipients.txt"}


@each_release_with_journals
@pytest.mark.parametrize("kind", ["plain", "encrypted"])
@pytest.mark.min_server("2.11")
def test_packs_journals_and_records(stored, kind, make_server):
    server, where, prefix = make_server(), in_store(stored, kind), f"stores/{kind}/"
    names = [one.removeprefix(prefix) for one in json.loads((stored / "seen.json").read_text()) if prefix in one]
    full, packed, _interval, last = names
    head = json.loads((stored / prefix / "APP" / "sets" / f"{packed}.json").read_text())
    assert head["place"] == (2 if stored.parent.name == "1.2.0" else 3)
    assert list(stored.glob(f"{prefix}APP/journal/*/data/*"))
    newest = do("backup_info", **where, set="latest")["backups"]
    assert {(one["last_full_check"]["valid"], one["last_drill"]["passed"]) for one in newest} == {(True, True)}
    listed = do("backup_info", **where, verify="full")
    assert (listed["valid"], [one["set"] for one in listed["sets"]]) == (True, [full, packed, last])
    for name in names:
        assert_restores(server, seen(stored, prefix + name), **where, set=name)

    go_on(server, b"today")
    keys = {name: listed["sets"][0].get(name, []) for name in ("recipients", "metadata_recipients")}
    job = {**where, **keys, "identity_file": stored / "stores" / "metadata_recipients.txt"}
    now = oracle.picture(server)
    do("account_backup", **server.connection(), **job, sets=True, mode="incremental")
    assert do("backup_prune", path=where["path"], keep_last=9)["recovery_window"]["after"]
    # The first set is pinned, and the journal has passed a drill.
    assert do("backup_prune", path=where["path"], keep_last=1)["removed"] == [packed]
    assert do("backup_info", **where, verify="full")["valid"]
    assert_restores(server, now, **where, set="latest")


@each_release_with_journals
@pytest.mark.parametrize("kind", ["plain", "encrypted"])
@pytest.mark.min_server("2.15")
def test_merge_logs_and_safety_backups_in_a_store(stored, kind, make_server):
    server, where = make_server(version=LINES["v2"]), in_store(stored, kind)
    put_store(server, stored / "stores" / f"{kind}-server")
    newest = seen(stored, f"merged from {kind}")["JOBS"]["messages"][-1:]
    oracle.ask(server, "STREAM.PURGE.JOBS", {"keep": 1})
    again = do("account_restore", **server.connection(), **where, set="latest", streams=["JOBS"], on_conflict="merge")
    assert (rounds.statuses(again), oracle.dump(server, "JOBS")) == ({"JOBS": "unchanged"}, newest)

    rounds.delete(server, ["JOBS"])
    saved = json.loads((stored / "seen.json").read_text())[f"safety backup in {kind}"]
    do("stream_restore", **server.connection(), **where | {"path": where["path"] + saved})
    assert oracle.dump(server, "JOBS") == newest


def chain_in(stored, kind):
    root = stored / "chains"
    if kind == "directory":
        return {"path": root / kind / "APP"}
    return {"path": f"file://{root}/{kind}/APP", "identity_file": root / "recipients.txt"}


@each_release_with_deltas
@pytest.mark.parametrize("kind", ["directory", "store"])
@pytest.mark.min_server("2.11")
def test_chains_with_deltas_links_and_salts(stored, kind, make_server, tmp_path):
    server, where, prefix = make_server(), chain_in(stored, kind), f"chains/{kind}/"
    names = [one.removeprefix(prefix) for one in json.loads((stored / "seen.json").read_text()) if prefix in one]
    account = where["path"]
    if kind == "store":
        account = tmp_path / "fetched" / "APP"
        do("backup_fetch", **where | {"source": where["path"], "path": account})
        assert any(b"natsops-link" in one.read_bytes() for one in account.glob("latest/KEYS/tail-*"))
    manifest = rounds.manifest(account / "latest" / "KEYS")
    assert (manifest["manifest"], manifest["chain"]["deltas"]) == (2, True)
    assert manifest["chain"].get("linked", False) == (kind == "store")
    assert all(SALT in one.read_bytes() for one in account.glob("latest/KEYS/*.s2"))

    listed = do("backup_info", **where, verify="full")
    assert (listed["valid"], [one["set"] for one in listed["sets"]]) == (True, names)
    for name in names:
        assert_restores(server, seen(stored, prefix + name), **where, set=name)

    # The release's own server continues the chain, which a restored stream would end.
    if server.line >= (2, 15):
        put_store(server, stored / "chains" / f"{kind}-server")
    rounds.publish(server, "KEYS.8", b"today")
    keys = {name: value for name, value in listed["sets"][0].items() if name.endswith("recipients") and value}
    now = oracle.picture(server)
    added = do("account_backup", **server.connection(), **where, **keys, sets=True, mode="incremental")
    assert server.line < (2, 15) or rounds.of(added, "KEYS")["new_messages"] == 1
    assert set(names[:-1]) <= set(do("backup_prune", path=where["path"], keep_last=1)["removed"])
    assert do("backup_info", **where, verify="full")["valid"]
    assert_restores(server, now, **where, set="latest")


@each_release_with_deltas
def test_commit_markers(stored):
    where, account = chain_in(stored, "store"), stored / "chains" / "store" / "APP"
    names = sets_in(account / "sets")
    assert sorted(one.name.partition(".")[0] for one in account.glob("commits/*")) == names
    (account / "sets" / f"{names[1]}.json").unlink()
    found = run_module("jetstream_backup_info", json.loads(json.dumps({**where, "verify": "full"}, default=str)))
    assert (found["valid"], names[1] in json.dumps(found)) == (False, True), found


@each_release_with_deltas
@pytest.mark.min_server("2.11")
def test_set_files_with_timing(stored, make_server):
    server, account = make_server(), stored / "continuous" / "APP"
    assert json.loads((account / f"{sets_in(account)[-1]}.json").read_text())["timing"]["since"]
    assert do("backup_info", path=account, verify="full")["valid"]
    assert do("backup_prune", path=account, keep_last=9)["recovery_window"]["after"]
    assert_restores(server, seen(stored, "continuous"), account, set="latest")
    go_on(server, b"today")
    now = oracle.picture(server)
    do("account_archive", **server.connection(), path=account, duration=1)
    assert_restores(server, now, account, set="latest")


@each_release_with_deltas
@pytest.mark.min_server("2.15")
def test_copied_merge_logs(stored, make_server, tmp_path):
    """Only the part of the log in the copy shows that the jobs which are gone again were merged before."""
    server, copy = make_server(version=LINES["v2"]), stored / "chains" / "copy" / "APP"
    (part,) = copy.glob("merges/*-*.json")
    assert all(one["created"] for one in json.loads(part.read_text())["streams"])
    put_store(server, stored / "chains" / "directory-server")
    oracle.ask(server, "STREAM.PURGE.JOBS", {"keep": 1})
    merge = {"streams": ["JOBS"], "on_conflict": "merge", "safety_path": tmp_path / "safety"}
    again = do("account_restore", **server.connection(), path=f"file://{copy}", set="latest", **merge)
    assert (rounds.statuses(again), rounds.messages(server, "JOBS")) == ({"JOBS": "unchanged"}, 1)


@each_release_with_deltas
@pytest.mark.parametrize("kind", ["repository", "copy"])
@pytest.mark.min_server("2.11")
def test_account_jwts(stored, kind, make_server, tmp_path):
    """A new server of the release's operator knows only the system account."""
    root, known = stored / "tenants", json.loads((stored / "seen.json").read_text())["tenants"]
    system, resolver = known["accounts"]["SYS"], tmp_path / "resolver"
    operator = {"operator": known["operator"], "system_account": system[0], "resolver_preload": dict([system])}
    server = make_server(auth="none", extra={**operator, "resolver": {"type": "full", "dir": str(resolver)}})
    runbooks = Runbooks(
        server,
        tmp_path,
        jetstream_system={"servers": server.urls, "credentials": str(root / "system.creds")},
        jetstream_accounts=[],
        jetstream_credentials_dir=str(root / "credentials"),
        jetstream_ignore_accounts=["uncovered"],
        jetstream_repository=f"{'file://' * (kind == 'copy')}{root / kind}",
        jetstream_identity_file=str(root / "key.txt"),
    )
    runbooks.environment["NATS_URL"] = server.url
    old = sorted((root / kind).glob(".cluster/jwts/*"))
    assert (len(old), len(list((root / kind).glob(".cluster/uncovered/*")))) == (2, 1)

    async def read(login):
        client = await nats.connect(server.url, user_credentials=str(root / login), allow_reconnect=False)
        try:
            return [(await client.jetstream().get_msg("ORDERS", seq)).data.decode() for seq in (1, 2, 3)]
        finally:
            await client.close()

    for verb, variables in (("verify", {}), ("cluster_loss", {"cluster_loss_confirm": server.name})):
        ran = runbooks.run(verb, **variables)
        assert not ran.code, ran.output
    assert {one.stem: one.read_text() for one in resolver.glob("*.jwt")} == dict(known["accounts"].values())
    assert oracle.run(read("credentials/shop.creds")) == known["messages"]
    with pytest.raises(nats.errors.Error, match="Authorization"):
        oracle.run(read("revoked.creds"))

    key = pyrage.x25519.Identity.from_str((root / "key.txt").read_text().strip())
    copies = [{"dest": f"file://{root}/copy", "recipients": [str(key.to_public())]}] * (kind == "copy")
    ran = runbooks.run("backup", backup_keep={"last": 1}, jetstream_copies=copies)
    assert not ran.code, ran.output
    assert sorted((root / kind).glob(".cluster/jwts/*")) == old[1:]


@each_later_release
def test_metrics_and_what_was_copied(stored):
    figures = stored / "v2.prom"
    before = [line for line in figures.read_text().splitlines() if line.startswith("natsops_")]
    do("backup_metrics", path=stored / "v2", dest=figures)
    after = figures.read_text()
    # The repository has another path now, so the figures of the release stay beside the new ones.
    assert all(line.partition(" ")[0] in after for line in before)
    figures.unlink()
    do("backup_metrics", path=stored / "v2", dest=figures)
    assert figures.read_text().count("\nnatsops_copy_sets_behind{") == 3


@each_release
@pytest.mark.min_server("2.11")
def test_backups_without_sets(stored, make_server):
    server, expected = make_server(), seen(stored, "single")
    for path in ("APP", "ORDERS"):
        assert do("backup_info", path=stored / path, verify="full")["valid"]
    do("stream_restore", **server.connection(), path=stored / "ORDERS")
    assert oracle.compare(expected["ORDERS"]["messages"], oracle.dump(server, "ORDERS")) == []
    assert_restores(server, expected, stored / "APP")
    go_on(server, b"today")
    rounds.delete(server, ["GONE"])
    now = oracle.picture(server)
    do("account_backup", **server.connection(), path=stored / "APP", prune=True)
    assert not (stored / "APP" / "GONE").exists()
    assert_restores(server, now, stored / "APP")


@each_later_release
@pytest.mark.parametrize(("name", "layout"), [("state.yml", "account"), ("state", "streams")])
@pytest.mark.min_server("2.11")
def test_exported_state(stored, name, layout, make_server):
    def configurations(picture):
        return {name: {**one, "messages": [], "consumers": {}} for name, one in picture.items()}

    server = make_server()
    expected = with_server_defaults(server, seen(stored, "single"))
    do("account_apply", **server.connection(), path=stored / name)
    applied = oracle.picture(server)
    assert rounds.differences(configurations(expected), configurations(applied)) == []
    assert {name: set(one["consumers"]) for name, one in applied.items()} == {
        name: set(one["consumers"]) for name, one in expected.items()
    }
    assert not do("account_export", **server.connection(), path=stored / name, layout=layout)["changed"]


@each_later_release
def test_safety_backups(stored, make_server, tmp_path):
    server, safety = make_server(), shutil.move(stored / "safety", tmp_path / "safety")
    (note,) = safety.glob("APP/JOBS/replaced-*.json")
    do("stream_restore", **server.connection(), path=note.with_suffix(""))
    assert rounds.differences({"JOBS": seen(stored, "replaced")["JOBS"]}, oracle.picture(server)) == []
    # As if the release had been killed after it deleted the stream.
    rounds.delete_all(server)
    note.write_text(note.read_text().replace('"phase": "replaced"', '"phase": "deleting"'))
    options = {"path": stored / "APP" / "JOBS", "on_conflict": "replace", "safety_path": safety}
    assert do("stream_restore", **server.connection(), **options)["safety_backup"]["path"] == str(note.with_suffix(""))
    assert json.loads(note.read_text())["phase"] == "replaced"


@each_release
def test_reports(stored, tmp_path):
    schema = json.loads((CHECKOUT / "docs" / "report.schema.json").read_text(encoding="utf-8"))
    reports = [*stored.glob("reports/*Z.json"), *stored.glob("cluster/repaired/*Z.json")]
    assert {path.name.partition("-")[0] for path in reports} >= {"backup", "drill", "restore", "node_loss"}
    for path in reports:
        report = json.loads(path.read_text())
        jsonschema.validate(report, schema)
        do("backup_metrics", report=path, dest=tmp_path / "figures.prom")
        assert f'runbook="{report["verb"]}"' in (tmp_path / "figures.prom").read_text()
        options = {"about": str(path), "outcomes": [report["outcome"]], "webhook": "http://127.0.0.1:1/"}
        assert report["verb"] in works("jetstream_notify", options, check=True)["title"]


@each_release
def test_pictures_and_held_streams(stored, make_cluster, tmp_path):
    """The cluster has the names of the release's, and a stream that is held as it was there."""
    cluster, expected, held = make_cluster(), seen(stored, "cluster"), seen(stored, "held")["ONE"]
    account = stored / "cluster" / "held" / "APP"
    oracle.ask(cluster, "STREAM.CREATE.ONE", held["config"])
    if any("natsops.created" in one.read_text() for one in account.glob(".natsops-held/*")):
        # Such a record shows that the cluster has kept the consumers. One that it lacks was deleted since.
        rounds.create_consumers(cluster, "ONE", held["consumers"])
    for state in ("healthy", "repaired"):
        picture = str(stored / "cluster" / state / "latest-picture.json")
        found = kit.run("cluster_info", cluster, last_picture=picture, sample_interval=0)["findings"]
        assert ["APP > THREE"] in [one["objects"] for one in found if one["id"] == "stream_lost"]

    notes = list(account.glob(".natsops-held/*"))
    assert len(notes) == (stored.parent.name in LATER)
    recovered = kit.run("account_recover", cluster, "app", path=str(account), streams=["ONE"])
    assert rounds.statuses(recovered) == {"ONE": "restored"}, recovered
    assert rounds.differences({"ONE": expected["ONE"]}, oracle.picture(cluster), v2_cluster=True) == []
    assert not any(note.exists() for note in notes)

    # A runbook goes on with the reports of the release: its picture, and the losses that were accepted.
    runbooks = Runbooks(cluster, tmp_path, assess_sample_interval=0)
    shutil.move(stored / "cluster" / "repaired", runbooks.reports)
    findings = runbooks.run("assess").report["details"]["findings"]
    assert [one["objects"] for one in findings if one["id"] == "stream_lost"] == [["APP > THREE"]]


@each_later_release
@pytest.mark.parametrize("name", ["latest-given-up.json", "node_loss-*.json"])
def test_accepted_losses(stored, name):
    (file,) = stored.glob(f"cluster/repaired/{name}")
    (label,) = restored_by([{"content": base64.b64encode(file.read_bytes())}])
    assert label.startswith("APP > ONE @ 3 @ 20")


def put_store(server, store):
    server.stop()
    shutil.rmtree(server.store)
    shutil.copytree(store, server.store)
    server.start()


@each_release_with_merges
@pytest.mark.min_server("2.11")
def test_consistent_sets(stored, make_server):
    account = stored / "merge" / "APP"
    listed = do("backup_info", path=account, verify="full")
    assert (listed["valid"], [one["consistent"] for one in listed["sets"]]) == (True, [True])
    assert_restores(make_server(), seen(stored, "consistent"), account, set="latest")


@each_release_with_merges
@pytest.mark.min_server("2.15")
def test_merge_notes(stored, make_server, tmp_path):
    """Only the note or the merge log shows that jobs which are gone again were merged before."""
    server, safety = make_server(version=LINES["v2"]), shutil.move(stored / "merge" / "safety", tmp_path / "safety")
    put_store(server, stored / "merge" / "store")
    merged = seen(stored, "merged")["JOBS"]
    assert "natsops.merged" in merged["config"]["metadata"] or list(stored.glob("merge/APP/merges/*"))
    oracle.ask(server, "STREAM.PURGE.JOBS", {"keep": 1})
    options = {"path": stored / "merge" / "APP" / "latest" / "JOBS", "on_conflict": "merge", "safety_path": safety}
    assert do("stream_restore", **server.connection(), **options)["status"] == "unchanged"
    assert oracle.dump(server, "JOBS") == merged["messages"][-1:]

    (before,) = safety.glob("APP/JOBS/replaced-*Z")
    rounds.delete(server, ["JOBS"])
    do("stream_restore", **server.connection(), path=before)
    assert oracle.dump(server, "JOBS") == merged["messages"][-1:]


@each_later_release
@pytest.mark.min_server("2.15")
def test_records_of_a_site(stored, tmp_path):
    expected = seen(stored, "site")["ORDERS"]
    with Sites(LINES["v2"]) as sites:
        origin, standby = sites.origin, sites.standby
        origin.stop()
        put_store(standby, stored / "site" / "synced")
        promotion_kit.run("failover", standby, origin, tmp_path, confirm="A")
        assert oracle.compare(expected["messages"], oracle.dump(standby, "ORDERS")) == []
        assert [sequence for sequence, _times in rounds.take(standby, "ORDERS", "billing", 9)] == [4, 5, 6, 7, 8]

        # The release has promoted the mirror, and the old origin has one more message.
        put_store(standby, stored / "site" / "promoted")
        put_store(origin, stored / "site" / "origin")
        sites.wait_joined()
        saved = shutil.move(stored / "site" / "saved", tmp_path / "kept")
        (earlier,) = saved.glob("APP/ORDERS/replaced-*Z")
        assert promotion_kit.run("rejoin", standby, origin, tmp_path)["diverged_messages"] == 1
        promotion_kit.wait_equal(origin, standby, "ORDERS")
        do("stream_restore", **standby.connection(), path=earlier, stream="OLD", config={"subjects": ["old"]})
        assert oracle.compare(seen(stored, "site with more")["ORDERS"]["messages"], oracle.dump(standby, "OLD")) == []


@each_later_release
def test_what_a_killed_rejoin_noted(stored):
    """The next run finds in it the backup of a stream that is deleted by then."""
    place = SafetyDirectory(str(stored / "site" / "saved"), "APP", "ORDERS")
    (backup,) = (stored / "site" / "saved").glob("APP/ORDERS/replaced-*Z")
    file = backup.with_name("compared.json")
    note = json.loads(file.read_text())
    promotion = SimpleNamespace(at=note["promoted"])
    found = noted_saved(place, promotion)
    assert found == Saved(str(backup), note["common_seq"], note["diverged"])
    newer = json.dumps({**note, "version": 2})
    file.write_text(newer)
    with pytest.raises(NewerVersionError, match="version 2"):
        note_saved(place, promotion, found)
    assert file.read_text() == newer
