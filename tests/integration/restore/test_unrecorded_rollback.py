# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""A failed merge puts the old stream back, and the disk then refuses the record of that."""

from __future__ import annotations

import pytest

from chaos.driver import drive
from integration import rounds
from integration.restore.test_whole_streams import Scene
from servers import oracle


@pytest.mark.parametrize("published", [False, True], ids=["drained", "used since"])
def test_the_next_restore_repeats_no_job_silently(make_server, tmp_path, published):
    scene = Scene(server := make_server(), tmp_path)
    scene.create("Q", retention="workqueue")
    scene.consumer("Q", "worker")
    scene.publish("Q.a", 1)
    scene.back_up("Q")
    oracle.ask(server, "STREAM.PURGE.Q")
    scene.publish("Q.a", 2)
    options, failed = {"on_conflict": "merge", "safety_path": str(tmp_path / "kept")}, []

    def fail(point, _running):
        if point.name.endswith("announce:STREAM.RESTORE#1"):
            failed.append(point)
            return "timeout"
        return "EIO" if failed and point.name.startswith("repository.safety.write") else ""

    drive("stream_restore", {**server.connection(), "path": str(tmp_path / "Q"), **options}, fail)
    scene.publish("Q.a", *[3] * published)
    assert scene.work("Q", "worker") == [2, *[3] * published]
    result = rounds.restore_stream(server, tmp_path / "Q", **options)
    named = {one["first_seq"] for one in result["warning_details"] if one["code"] == "messages_redelivered"}
    # Once the application has published, nothing tells the old stream from a new one.
    assert (scene.work("Q", "worker"), named) == (([1, 2], {1, 2}) if published else ([1], {1}))
