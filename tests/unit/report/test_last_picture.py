# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What assess does with its last picture."""

from __future__ import annotations

import base64
import json
from collections.abc import Mapping
from typing import Any

import pytest
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks import engine
from ansible_collections.natsops.jetstream.plugins.plugin_utils.runbooks.shared import given_up

from unit.mentions import Mentions

PICTURE = "/l/latest-picture.json"
OWN: dict[str, Any] = {
    **dict.fromkeys(("max_age", "max_unverified", "sample_interval"), 0),
    "reports": "/l",
    "repository": "/r",
    "fail_on": "none",
    "accounts": [{"name": "APP"}],
    "given_up": [],
    "simulate_loss": [],
    "site": {},
}
SERVER = {"name": "n3", "version": "2.15.3", "alive": True, "member": True, "jetstream": True, "listed": True}
CLUSTER = {
    "scope": "cluster",
    "taken": 100.5,
    "account_ids": {"AID": "APP"},
    "servers": [SERVER],
    "streams": [{"account": "APP", "stream": name, "last_seq": 7} for name in "ST"],
}


def assess(cluster: dict[str, Any], errors: Mapping[str, str]) -> tuple[dict[str, Any], list[str], dict[str, Any]]:
    """The files that it keeps, its warnings, and the options of its last look. `errors`: what an option causes."""
    asked: dict[str, Any] = {}

    def ask(module: str, options: Mapping[str, Any], login: Any = None, **_how: bool) -> dict[str, Any]:
        if module == "jetstream_backup_report" and "dest" in errors:
            return {"error": errors["dest"], "msg": f"{errors['dest']}."}
        if module != "jetstream_cluster_info":
            return {"files": [{"path": PICTURE, "mtime": 1}]}
        asked.update(options)
        failures = [{"error": word, "msg": f"{word}."} for name, word in errors.items() if options.get(name)]
        return failures[0] if failures else cluster

    plan = engine.plan("assess", OWN, ask, check_mode=False)
    known = {**plan, "done": {}, "failure": "", "started_at": "2026-11-22T10:00:00Z", "check_mode": False}
    return (
        engine.files_to_keep("assess", plan["facts"], plan["decision"]),
        engine.finish("assess", OWN, ask, known)[0]["warnings"],
        asked,
    )


@pytest.mark.parametrize(
    ("server", "kept"),
    [
        ({}, True),
        ({"jetstream": False, "listed": False}, False),
        ({"listed": False}, False),
        ({"jetstream": False, "listed": False, "member": False}, True),
    ],
    ids=["healthy", "off", "silent", "never on"],
)
def test_a_picture_without_the_streams_of_a_server_is_not_kept(server: dict[str, bool], kept: bool) -> None:
    files, warnings, _options = assess({**CLUSTER, "servers": [{**SERVER, **server}]}, {})
    assert list(files) == ([PICTURE] if kept else [])
    assert (Mentions("not saved", "n3") in warnings) is not kept


def test_a_damaged_picture_costs_only_the_picture() -> None:
    damaged = Mentions("damaged", "not compared", "invalid_picture.")
    _files, warnings, options = assess(CLUSTER, {"last_picture": "invalid_picture"})
    assert (warnings, options["accounts"]) == ([damaged], OWN["accounts"])
    _files, warnings, _options = assess(CLUSTER, {"accounts": "invalid_options", "last_picture": "invalid_picture"})
    assert warnings == [Mentions("accounts", "invalid_options."), damaged]


def test_sets_that_cannot_be_looked_at_are_a_warning() -> None:
    _files, warnings, _options = assess(CLUSTER, {"dest": "unreadable"})
    assert warnings == [Mentions("older backup sets", "unreadable.")]


def test_the_latest_accepted_loss_of_each_stream_lasts() -> None:
    labels = ["APP > S @ 5 @ 1970-01-01T00:00:30Z", "APP > S @ 6 @ 1970-01-01T00:00:20Z", "AID > T", "APP > GONE"]
    lasting = given_up.to_keep(labels, CLUSTER)
    assert lasting == [
        "AID > GONE @ 0 @ 1970-01-01T00:01:39Z",
        "AID > S @ 5 @ 1970-01-01T00:00:30Z",
        "AID > T @ 7 @ 1970-01-01T00:01:39Z",
        "AID > T @ purges 0 @ 1970-01-01T00:01:39Z",
    ]
    content = base64.b64encode(json.dumps({"given_up": lasting}).encode()).decode()
    assert given_up.to_keep(given_up.restored_by([{"content": content}]), {**CLUSTER, "taken": 999}) == lasting
