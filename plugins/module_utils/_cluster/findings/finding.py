# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What a finding is."""

from __future__ import annotations

import dataclasses

CRITICAL, WARNING, INFO = "critical", "warning", "info"
SEVERITIES = (CRITICAL, WARNING, INFO)
#: The findings about a certain loss, the most serious first. They fail a repair.
CERTAIN_LOSSES = ("stream_lost", "stream_recreated", "stream_behind")
#: Those about a loss that can be deliberate or is uncertain. They are warnings.
POSSIBLE_LOSSES = ("stream_purged", "stream_incomplete", "loss_unproven")
#: Its objects are consumers, and its `backup` has their positions. No message is lost.
POSITION_LOST = "consumer_position_lost"


@dataclasses.dataclass(frozen=True)
class Finding:
    """`id` is a stable word; `objects` are labels of servers, streams or consumers.

    `backup` is the directory of the backup that brings back what is lost, or empty. `on_conflict`: `merge` or
    `replace` for that restore; empty if the stream does not exist. `recovery_point`: the time to restore, if that is
    not the end of the backup.
    """

    id: str
    severity: str
    objects: tuple[str, ...]
    detail: str
    remedy: str
    backup: str = ""
    on_conflict: str = ""
    recovery_point: str = ""
