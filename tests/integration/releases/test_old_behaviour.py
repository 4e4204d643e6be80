# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Users with the permissions that 0.1.0 asked for, and the options that docs/upgrading.md names for its behaviour."""

from __future__ import annotations

import pytest

from integration import rounds
from releases.program import LINES, fill, go_on
from servers import oracle
from servers.ansible import run_module
from servers.config import User

_READS = ["INFO", "STREAM.INFO.*", "STREAM.LIST", "CONSUMER.LIST.*"]
_RESTORES = ["STREAM.RESTORE.*", "STREAM.UPDATE.*", "STREAM.DELETE.*", "STREAM.CREATE.*", "STREAM.MSG.GET.*"]


def user(name, requests, *more):
    allowed = [*(f"$JS.API.{one}" for one in (*_READS, *requests)), "$SYS.REQ.USER.INFO", *more]
    return User(name, permissions={"publish": {"allow": allowed}, "subscribe": {"allow": ["_INBOX.>"]}})


USERS = (
    user("saver", ["STREAM.SNAPSHOT.*"], "$JS.SNAPSHOT.ACK.>"),
    user(
        "restorer",
        [*_RESTORES, "CONSUMER.CREATE.>", "CONSUMER.DURABLE.CREATE.*.*"],
        "$JS.SNAPSHOT.RESTORE.>",
        "_INBOX.>",
    ),
)


@pytest.mark.parametrize("form", LINES)
def test_the_permissions_of_the_first_release_are_enough(form, make_server, tmp_path):
    server, path = make_server(version=LINES[form], users=USERS), tmp_path / "APP"
    fill(server)
    before = oracle.picture(server)
    rounds.backup_account(server, path, as_user="saver")
    rounds.delete_all(server)
    rounds.restore_account(server, path, as_user="restorer")
    assert rounds.differences(before, oracle.picture(server)) == []
    go_on(server, b"a mistake")
    replace = {"as_user": "restorer", "on_conflict": "replace"}
    assert rounds.restore_account(server, path, ok=False, **replace)["error"] == "permission_denied"
    rounds.restore_account(server, path, safety_backup=False, **replace)
    assert rounds.differences(before, oracle.picture(server)) == []


def test_options_give_up_what_is_kept_now(make_server, tmp_path):
    server, plain, account = make_server(), tmp_path / "plain", tmp_path / "sets" / "APP"
    rounds.create_streams(server, ["BACK", "GONE"])
    rounds.publish(server, "BACK.x", b"one", b"two")
    rounds.backup_account(server, plain)
    first = rounds.backup_account(server, account, sets=True)["set"]
    rounds.delete_all(server)
    rounds.create_stream(server, "BACK")

    assert rounds.backup_account(server, plain, ok=False)["error"] == "stream_went_back"
    rounds.backup_account(server, plain, force=True)
    assert rounds.manifest(plain / "BACK")["state"]["messages"] == 0
    for given_up, removed in (([], []), (["*"], [first])):
        rounds.backup_account(server, account, sets=True, given_up=given_up)
        assert run_module("jetstream_backup_prune", {"path": str(account), "keep_last": 1})["removed"] == removed
