# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Warns about applications that do not notice that their stream was replaced. Pure functions."""

from __future__ import annotations

from ..._repository.checks.inspect import Backup
from ..._text.note import Note
from ..plan import Plan

#: The names of streams in which servers keep MQTT sessions and retained messages begin so.
MQTT = "$MQTT_"


def application_notes(plan: Plan, backup: Backup) -> tuple[Note, ...]:
    """Warnings about a stream that is about to be replaced."""
    if plan.existing is None:
        return ()
    found = []
    last, now = int(backup.state.get("last_seq") or 0), int(plan.existing.state.get("last_seq") or 0)
    if now > last:
        found.append(
            Note(
                "restart_needed",
                f"stream {plan.name}: it goes back from sequence {now} to {last}. Running applications with ordered"
                f" consumers or key-value watchers wait for higher sequences, and miss up to {now - last} new messages."
                " Restart these applications.",
            )
        )
    if plan.name.startswith(MQTT):
        found.append(
            Note(
                "restart_needed",
                f"stream {plan.name}: servers keep MQTT sessions and retained messages in memory, and do not notice"
                " that their stream was replaced. Restart the servers one by one. Otherwise retained messages are not"
                " delivered.",
            )
        )
    return tuple(found)
