# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A module that is cancelled halfway reports `changed` if a plain client sees a change."""

from __future__ import annotations

import itertools

import pytest

from chaos.driver import drive, kill_at, require_clear
from chaos.scenes import Stage
from chaos.verbs import VERBS
from servers import Options, oracle
from servers.sites import Sites


class WatchedStage(Stage):
    """A scene names only the site that its module connects to."""

    sites = ()

    def enter_context(self, cm):
        if isinstance(cm, Sites):
            self.sites = [cm]
        return super().enter_context(cm)

    def streams(self, scene):
        return [
            {
                one["config"]["name"]: (one["config"].get("subjects"), "mirror" in one["config"], one["created"])
                for one in oracle.ask(endpoint, "STREAM.LIST")["streams"]
                if "natsops" not in one["config"]["name"].lower()
            }
            for endpoint in (scene.endpoint, *(one.origin for one in self.sites))
        ]


def cancelled(scene, number, only=""):
    """Send SIGTERM at the response to the nth kind of write request. Returns the result, and the name of that point."""
    seen = []

    def at(point, running):
        if point.kind == "answer" and not point.reads and point.name.endswith("#1") and only in point.name:
            seen.append(point.name)
            if len(seen) == number:
                running.process.terminate()
        return ""

    result = drive(scene.module, scene.options, at)
    require_clear(result)
    return result, seen[number - 1] if len(seen) >= number else None


@pytest.mark.slow
@pytest.mark.timeout(900)
@pytest.mark.parametrize(
    "verb",
    ["apply", "recreate_stream", "restore", "replace", "mirror", "mirror_seeded", "failover", "switch", "rejoin"],
)
def test_a_cancelled_module_reports_its_changes(verb):
    reported = {}
    for number in itertools.count(1):
        with WatchedStage(Options().version) as stage:
            scene = VERBS[verb](stage)
            before = stage.streams(scene)
            result, point = cancelled(scene, number)
            if point is None:
                break
            if stage.streams(scene) != before:
                reported[point] = result["changed"]
    assert reported
    assert not [point for point, changed in reported.items() if not changed]


@pytest.mark.slow
@pytest.mark.parametrize("verb", ["remove", "evacuate", "stepdown", "stepdown_meta", "rescue"])
def test_a_cancelled_module_reports_what_the_cluster_has_accepted(verb):
    with Stage(Options().version) as stage:
        result, point = cancelled(VERBS[verb](stage), 1)
    assert (result["failed"], result["changed"]) == (True, True), point


@pytest.mark.slow
def test_a_cancelled_recovery_reports_the_release_of_a_stream():
    with Stage(Options().version) as stage:
        scene = VERBS["recover"](stage)
        kill_at(scene.module, scene.options, "release:STREAM.UPDATE#1")
        result, point = cancelled(scene, 1)
        assert oracle.ask(scene.endpoint, "STREAM.NAMES", {"subject": "A.x"})["streams"] == ["A"], point
    assert (result["failed"], result["changed"]) == (True, True)


@pytest.mark.slow
def test_a_cancelled_hold_reports_the_recreated_stream():
    with Stage(Options().version) as stage:
        scene = VERBS["hold_elsewhere"](stage)
        result, point = cancelled(scene, 1, only="hold.create:")
        assert oracle.stream_info(scene.endpoint, "A")["state"]["last_seq"] == 0, point
    assert (result["failed"], result["changed"]) == (True, True)
