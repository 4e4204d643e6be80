# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The chapter `make demo VERB=undo`: somebody purges a stream under a running application. Every message comes back."""

from __future__ import annotations

import time
from typing import TYPE_CHECKING

from demo.app import CONSUMERS
from demo.teller import expect

if TYPE_CHECKING:
    from demo.demo import Story


def undo(story: Story) -> None:
    """Back up, purge, go on, merge."""
    app = story.app
    # What comes between a backup and a purge is in no backup. Only an archive makes that time short.
    app.rest()
    app.settle(3)
    story.play("backup", "done")
    purged = len(app.payloads("ORDERS"))
    app.call(app.client.jetstream().purge_stream("ORDERS"))
    app.work()
    time.sleep(3)
    expect(bool(app.lost("ORDERS")), "the purge removed nothing")
    story.tell(f"An accidental purge removes {purged:,} messages from ORDERS. The application keeps publishing")
    merge = {"restore_account": "APP", "restore_streams": ["ORDERS"], "restore_on_conflict": "merge"}
    story.play("restore", "done", **merge)
    story.play("restore", "nothing_to_do", **merge)
    app.rest()
    expect(not app.lost("ORDERS"), "acknowledged messages of ORDERS are lost")
    numbers = [int(data) for data in app.payloads("ORDERS")]
    expect(numbers == sorted(set(numbers)), "messages in ORDERS are out of order or duplicated")
    for stream, durable in CONSUMERS:
        if stream == "ORDERS":
            following = app.next_of(stream, durable)
            expect(following == purged + 1, f"{durable} would resume at message {following} instead of {purged + 1}")
    story.tell(
        f"Client check: every acknowledged message is stored once and in order. That covers {purged:,} purged "
        f"messages and {len(numbers) - purged:,} newer ones, including those published during the merge. Consumers "
        "keep their positions"
    )
