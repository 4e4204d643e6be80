# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The refusals of runbook_server_store, on the store of a real server."""

import os
import shutil
import sys

import pytest

from chaos.driver import drive
from chaos.scenes import Stage
from chaos.verbs import stores
from integration.versions.controller import Controller
from servers.ansible import run_module


def test_a_refused_wipe_moves_nothing(make_server, tmp_path):
    store = make_server().store / "jetstream"
    with (store / "sparse").open("wb") as file:
        file.truncate(shutil.disk_usage(store).total)
    before = sorted(os.listdir(store))
    cases = [{"store_dir": str(store)}, {"store_dir": str(tmp_path), "reported": str(store)}, {"reported": str(store)}]
    tasks = [{"natsops.jetstream.runbook_server_store": {"operation": "wipe", **one}} for one in cases]
    played = Controller(sys.executable, tmp_path).play(tasks, {})
    assert [one["error"] for one in played.results] == ["store_invalid", "store_invalid", "no_space"]
    assert (sorted(os.listdir(store)), os.listdir(store.parent)) == (before, ["jetstream"])


@pytest.mark.parametrize("operation", ["copy", "wipe"])
def test_a_second_run_cannot_disturb_a_copy(operation, server_version):
    errors = []

    def interfere(point, _running):
        if point.name.endswith("copy_aside:write#1"):
            errors.append(run_module(scene.module, {**scene.options, "operation": operation}).get("error"))
        return ""

    with Stage(server_version) as stage:
        scene = stores.copy(stage)
        assert drive(scene.module, scene.options, interfere)["changed"]
        scene.done()
    assert errors == ["locked"]
