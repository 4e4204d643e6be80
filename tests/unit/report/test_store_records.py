# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Runbooks with a repository in an object store: which saved state and which login they use."""

import json
import shlex

import pytest
from ansible_collections.natsops.jetstream.plugins.filter.runbooks import FilterModule
from ansible_collections.natsops.jetstream.plugins.module_utils._cluster import commands
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.command_line import Call, complete
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared import comparison

from unit.report.playing import Host

STORE, FILE = "s3://backups/a", "/l/latest-picture.json"
OWN = {"repository": STORE, "reports": "/l", "given_up": []}


@pytest.mark.parametrize(
    ("file", "on_host", "in_store", "used"),
    [
        (FILE, None, None, None),
        (FILE, None, 5, STORE),
        (FILE, 5, None, FILE),
        (FILE, 4, 5, STORE),
        (FILE, 6, 5, FILE),
        ("/mine", 4, 5, "/mine"),
    ],
)
def test_the_newer_state_is_used_unless_one_is_named(file, on_host, in_store, used):
    host = Host(
        runbook_write={"records": {"taken": in_store, "given_up": ["APP > A @ 3"]}},
        find={"files": [{"path": file, "mtime": on_host}] if on_host else []},
        stat={"stat": {"exists": bool(on_host), "mtime": on_host}},
        cluster_info={},
    )
    options, unchecked = comparison.known_before(host, OWN, file)
    assert (options["last_picture"], options["given_up"], unchecked) == (used, ["APP > A @ 3"], [])
    assert comparison.picture_of(host, {**OWN, "last_picture": file}) == used


def test_unreadable_records_are_not_absent():
    host = Host(runbook_write={"failed": True, "msg": "Denied."})
    assert [one["detail"] for one in comparison.known_before(host, OWN, FILE)[1]] == ["Denied."]


def test_the_login_of_the_matching_entry():
    store_of = FilterModule().filters()["runbook_store"]
    copies = ["malformed", {"dest": f"{STORE}/", "store": {"profile": "a"}}]
    assert (
        store_of(copies, STORE)
        == store_of(copies, f"{STORE}/.salvage/n1")
        == {"profile": "a", "environment_fallback": True}
    )
    assert store_of(copies, f"{STORE}b") == {}


def test_a_printed_module_command_gets_the_login_without_its_secret():
    call = Call(
        "salvage", "", variables={"salvage_store": "/mnt", "salvage_repository_store": {"secret_key": "s3cr3t"}}
    )
    printed = complete({"next": [commands.restore_beside(f"{STORE}/APP/latest/IT'S", "APP")]}, call)["next"][-1]
    *_start, variables, _option, options = shlex.split(printed, comments=True)
    assert json.loads(variables) == {"jetstream_store": {"secret_key": "HIDDEN"}}
    assert json.loads(options)["store"].startswith("{{ jetstream_store")
