# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The runbooks on more accounts than run at once. One of them fails, and the others must not notice."""

from __future__ import annotations

import re

import pytest

from integration.runbook import Runbooks
from servers import Options, Server, oracle
from servers.config import User
from servers.object_store import ObjectStore

pytestmark = [pytest.mark.slow, pytest.mark.timeout(900)]
NAMES = [f"T{number}" for number in range(7)]
# A report would escape this character.
ODD_PASSWORD = "zero\u200bwidth"
OPTIONS = Options(users=(User("T0", "T0", password=ODD_PASSWORD), *(User(name, name) for name in NAMES[1:])))


def publish(server, names=NAMES):
    async def one(name):
        client = await oracle.connect(server, name)
        await client.jetstream().add_stream(name="EVENTS", subjects=["events"])
        await oracle.store(client, "events", name.encode())
        await client.close()

    for name in names:
        oracle.run(one(name))


def runbooks(server, home, broken="", **shared):
    accounts = [{"name": name, **server.connection(name)} for name in NAMES]
    accounts = [{**one, "password": "not-the-password"} if one["name"] == broken else one for one in accounts]
    books = Runbooks(server, home, jetstream_accounts=accounts, **shared)
    books.environment["NATS_URL"] = server.url
    books.secrets += ["not-the-password", ODD_PASSWORD]
    return books


def statuses(ran, step):
    return {one["object"]: one["status"] for one in ran.report["results"] if one["step"] == step}


def sets_in(store, account, prefix):
    listed = store.client().list_objects_v2(Bucket="backups", Prefix=f"{prefix}/{account}/sets/")
    return [one["Key"] for one in listed.get("Contents", ())]


@pytest.mark.parametrize(
    ("direct", "packed"), [(False, False), (True, True)], ids=["directory and copy", "object store, packaged modules"]
)
def test_from_the_first_backup_to_a_lost_cluster(tmp_path, direct, packed):
    with ObjectStore() as store:
        shared = {"natsops_pack_modules": packed, "backup_keep": {"last": 1}, "jetstream_store": store.options}
        if direct:
            shared["jetstream_repository"] = "s3://backups/nats"
        else:
            shared["jetstream_copies"] = [{"dest": "s3://backups/nats", "keep": {"last": 1}}]
        with Server(OPTIONS) as server:
            publish(server)
            books = runbooks(server, tmp_path, **shared)
            planned = books.run("backup", "--check")
            assert planned.code == 0, planned.output
            assert not books.repository.exists()
            assert not sets_in(store, "T0", "nats")
            first = books.run("backup", "-vvv")
            assert first.code == 0, first.report["sentence"]
            assert statuses(first, "back up") == dict.fromkeys(NAMES, "done")
            old = {name: sets_in(store, name, "nats") for name in NAMES}

            publish(server)
            partly = runbooks(server, tmp_path, broken="T3", **shared).run("backup")
            assert partly.code == 2
            assert statuses(partly, "back up") == {**dict.fromkeys(NAMES, "done"), "T3": "failed"}
            assert set(statuses(partly, "remove old sets")) == set(NAMES) - {"T3"}
            now = {name: sets_in(store, name, "nats") for name in NAMES}
            assert [name for name in NAMES if now[name] == old[name]] == ["T3"]
            assert {len(one) for one in now.values()} == {1}

            assert books.run("backup").code == 0
            for verb, own in (("verify", {}), ("assess", {}), ("history", {}), ("history", {"history_system": {}})):
                ran = books.run(verb, **own)
                assert ran.code == 0, ran.output
                assert re.search(r"\b7 (accounts|streams)", ran.report["sentence"]), ran.output
            before = {name: oracle.dump(server, "EVENTS", name) for name in NAMES}

        with Server(OPTIONS) as empty:
            partly = runbooks(empty, tmp_path, broken="T3", **shared).run("cluster_loss", cluster_loss_confirm="n1")
            assert partly.code == 2
            assert [name for name in NAMES if not oracle.stream_names(empty, name)] == ["T3"]
            ran = runbooks(empty, tmp_path, **shared).run("cluster_loss", cluster_loss_confirm="n1")
            assert ran.code == 0, ran.output
            assert {name: oracle.dump(empty, "EVENTS", name) for name in NAMES} == before


def test_an_account_that_the_store_denies_does_not_stop_the_copies_of_the_others(tmp_path):
    with ObjectStore() as store, Server(OPTIONS) as server:
        publish(server)
        everything = {"Effect": "Allow", "Action": ["s3:*"], "Resource": ["arn:aws:s3:::*"]}
        but = {"Effect": "Deny", "Action": ["s3:PutObject"], "Resource": ["arn:aws:s3:::backups/nats/T0/*"]}
        login = store.login({"Version": "2012-10-17", "Statement": [everything, but]})
        copies = [{"dest": "s3://backups/nats", "store": login}]
        ran = runbooks(server, tmp_path, jetstream_copies=copies).run("backup", backup_parallel=1)
        assert ran.code == 2
        assert ran.names("T0"), ran.report["sentence"]
        assert [name for name in NAMES if sets_in(store, name, "nats")] == NAMES[1:]
