# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Up to 1.1.0, runbooks read an off-site copy with the environment's key. From 1.2.0, with that of its entry."""

import json

import pytest

from integration import rounds
from integration.runbook import Runbooks
from servers import oracle
from servers.ansible import CHECKOUT, run_module
from servers.object_store import ObjectStore

ADDRESS = "s3://backups/site-a"
REVOKED = {"secret_key": "no-longer-valid"}


@pytest.fixture
def s3():
    with ObjectStore() as running:
        yield running


@pytest.fixture
def server(make_server, s3, tmp_path):
    server = make_server()
    rounds.create_stream(server, "ORDERS")
    rounds.publish(server, "ORDERS.a", b"1", b"2")
    rounds.backup_account(server, tmp_path / "local" / "APP", sets=True)
    copy = {"path": str(tmp_path / "local"), "dest": ADDRESS, "store": login(s3, "copy")}
    assert run_module("jetstream_backup_copy", copy)["changed"]
    return server


def login(s3, policy):
    return s3.login(json.loads((CHECKOUT / "examples" / "s3-policies" / f"{policy}.json").read_text()))


def exported(store):
    names = {"access_key": "ACCESS_KEY_ID", "secret_key": "SECRET_ACCESS_KEY", "session_token": "SESSION_TOKEN"}
    found = {f"AWS_{name}": store[option] for option, name in names.items()}
    return {**found, "AWS_ENDPOINT_URL": store["endpoint"], "SSL_CERT_FILE": store["ca_cert"]}


@pytest.mark.parametrize(
    ("entry", "change", "environment"),
    [
        ("copy", {}, "fetch"),
        ("fetch", {}, "copy"),
        ("copy", REVOKED, "fetch"),
        ("copy", {"ca_cert": "/only/on/the/backup/host.pem"}, "fetch"),
    ],
    ids=["environment", "entry", "revoked", "other host"],
)
def test_a_restore_takes_the_key_that_can_read(entry, change, environment, server, s3, tmp_path):
    expected, copies = oracle.dump(server, "ORDERS"), [{"dest": ADDRESS, "store": login(s3, entry) | change}]
    runbooks = Runbooks(server, tmp_path, jetstream_copies=copies, jetstream_repository=ADDRESS)
    runbooks.environment = exported(login(s3, environment))
    rounds.delete_all(server)
    ran = runbooks.run("restore", restore_account="APP")
    assert ran.code == 0, ran.output
    assert oracle.dump(server, "ORDERS") == expected


def test_checks_fall_back_too_but_not_from_an_explicit_key(server, s3, tmp_path):
    copies = [{"dest": ADDRESS, "store": login(s3, "copy")}]
    accounts = [{"name": "APP", **server.connection()}]
    runbooks = Runbooks(
        server, tmp_path, jetstream_copies=copies, jetstream_repository=ADDRESS, jetstream_accounts=accounts
    )
    assert runbooks.run("verify").code == 2
    runbooks.environment = exported(login(s3, "fetch"))
    assert runbooks.run("verify", jetstream_store=copies[0]["store"]).code == 2
    for verb in ("verify", "assess"):
        ran = runbooks.run(verb, assess_sample_interval=0)
        assert (ran.code, "Not checked" in ran.report["sentence"]) == (0, False), ran.output
