# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The chapter `make demo VERB=continuous`: an archive follows an account until all is lost at a random second."""

from __future__ import annotations

import datetime
import random
import time
from typing import TYPE_CHECKING

from demo.app import AppError
from demo.runs import kill_tree

if TYPE_CHECKING:
    from demo.demo import Story

INTERVAL = 5
# What the application publishes to ORDERS in a second, at most.
RATE = 20
# Seconds that an increment may take on a busy machine, in addition to the interval.
WORK = 5


def continuous(story: Story) -> None:
    """Follow, lose everything, come back; then go back to an earlier moment."""
    app, playbooks = story.app, story.playbooks
    archive = playbooks.begin("archive", archive_account="APP", archive_interval=INTERVAL, archive_duration=0)
    try:
        seen: set[str] = set()
        deadline = time.monotonic() + 120
        while len(seen) < 4:
            seen.add(playbooks.newest_set("APP"))
            if archive.poll() is not None or time.monotonic() > deadline:
                raise AppError("the archive playbook wrote no incremental backups")
            time.sleep(0.2)
        story.tell(f"Continuous backup writes an incremental backup every {INTERVAL} s while an application publishes")
        app.rest()
        app.settle(3)
        moment = datetime.datetime.now(datetime.timezone.utc).isoformat(timespec="milliseconds")
        counted, payloads = app.count(), app.payloads("ORDERS")
        app.work()
        story.tell(f"At {moment[11:23]}, an independent client counts {counted['ORDERS']} messages in ORDERS")
        time.sleep(random.uniform(2 * INTERVAL, 4 * INTERVAL))
    finally:
        kill_tree(archive.pid)
        archive.communicate()
    app.rest()
    story.lose_cluster()
    story.play("cluster_loss", "planned", jetstream_accounts=playbooks.accounts("APP"))
    confirm = {"cluster_loss_confirm": story.cluster.nodes[0].cluster_name}
    report = story.play("cluster_loss", "done", **confirm, jetstream_accounts=playbooks.accounts("APP"))
    app.settle(3)
    _count_lost(story, report["details"]["restored"])
    back = {"restore_account": "APP", "restore_streams": ["ORDERS"], "restore_before": moment}
    back |= {"restore_on_conflict": "replace", "restore_replace_confirm": ["APP > ORDERS"]}
    story.play("restore", "done", **back)
    if app.payloads("ORDERS") != payloads:
        raise AppError(f"ORDERS differs from its state at {moment}")
    story.tell(f"Point-in-time restore: every message in ORDERS matches its state at {moment[11:23]}")


def _count_lost(story: Story, restored: list[str]) -> None:
    """A plain consumer misses only the end of ORDERS, and the report says from where on."""
    lost, there = story.app.lost("ORDERS"), story.app.payloads("ORDERS")
    if any(number < max(map(int, there)) for number in lost):
        raise AppError(f"messages in the middle of ORDERS are lost: {lost}")
    if len(lost) > RATE * (INTERVAL + WORK):
        raise AppError(f"ORDERS lost {len(lost)} messages, more than were published in one interval")
    named = next(int(one.rpartition("@")[2]) for one in restored if one.startswith("APP > ORDERS @"))
    if named != len(there):
        raise AppError(
            f"the report says that ORDERS was restored up to sequence {named}, but it has {len(there)} messages"
        )
    story.tell(
        f"Client check: ORDERS lost only messages from the last interval ({len(lost)} in total). This matches the "
        f"report: ORDERS was restored up to sequence {named}"
    )
