# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Which orphaned replicas of other streams a restore may destroy."""

from __future__ import annotations

import asyncio
import json
import shutil
from dataclasses import replace
from types import SimpleNamespace

import pytest
from ansible_collections.natsops.jetstream.plugins.module_utils._nats.model import StreamState
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.model import Orphan, RestoreOptions
from ansible_collections.natsops.jetstream.plugins.module_utils._restore.preflight.orphans import (
    orphans_at_risk,
    refusal_for,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._snapshot.states import of_backup

from tools import checkout
from unit.mentions import Mentions

BACKUP = checkout.ROOT / "tests/unit/archive/fixtures/2.15.2/gaps"
REPLICA = of_backup("", "S", StreamState(json.loads((BACKUP / "backup.json").read_bytes())["state"]), {})


def orphan(account="APP", replica=REPLICA):
    values = {"account": account, "name": f"{account} > S", "server": "n1", "messages": replica.messages}
    return Orphan("S", account == "APP", (replica,), values)


def refusal(found, directory, stream="RESTORED", discarded=(), accepted=()):
    options = RestoreOptions(strays=SimpleNamespace(at_risk=(found,)), accept_loss_of=accepted)
    return refusal_for(stream, asyncio.run(orphans_at_risk(options, str(directory), discarded)), accepted)


def test_the_refusal_names_a_misspelled_entry(tmp_path):
    assert refusal(orphan("OTHER"), tmp_path, accepted=("OTEHR > S",)).message == Mentions("OTHER > S", "OTEHR > S")


def test_the_refusal_names_the_replica_its_server_and_the_remedies(tmp_path):
    error = refusal(orphan("OTHER"), tmp_path)
    assert (error.error, error.values["stray_copies"]) == ("stray_copy", [orphan("OTHER").values])
    assert error.message == Mentions("RESTORED", "n1", "OTHER > S", "jetstream_salvage", "accept_loss_of")


@pytest.mark.parametrize(
    ("account", "restored_from", "saved_in"),
    [("APP", "APP/set", "APP/set/S"), ("OTHER", "APP/set", "OTHER/latest/S"), ("OTHER", "APP", "OTHER/S")],
)
def test_only_an_intact_backup_with_all_messages_saves_a_replica(account, restored_from, saved_in, tmp_path):
    directory = tmp_path / restored_from
    assert refusal(orphan(account), directory)
    shutil.copytree(BACKUP, tmp_path / saved_in)
    assert refusal(orphan(account), directory) is None
    assert refusal(orphan(account, replace(REPLICA, last_seq=REPLICA.last_seq + 1)), directory)
    snapshot = tmp_path / saved_in / "stream.arc.s2"
    snapshot.write_bytes(snapshot.read_bytes()[:-9])
    assert refusal(orphan(account), directory)


@pytest.mark.parametrize(("accepted", "refuses"), [("OTHER", False), ("OTHER > S", False), ("S", True), ("APP", True)])
def test_a_loss_is_accepted_by_account_or_by_stream(accepted, refuses, tmp_path):
    assert bool(refusal(orphan("OTHER"), tmp_path, accepted=(accepted,))) is refuses


@pytest.mark.parametrize(("account", "refuses"), [("APP", False), ("OTHER", True)])
def test_a_stream_of_the_run_is_not_mistaken_for_one_of_another_account(account, refuses, tmp_path):
    assert bool(refusal(orphan(account), tmp_path, stream="S")) is refuses
    assert bool(refusal(orphan(account), tmp_path, discarded={"S"})) is refuses
