# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The warning about streams with sources that an evacuation moves."""

from __future__ import annotations

import typing as t

from .._base.notes import Note, located


def warn_of_sources(streams: t.Sequence[str]) -> list[Note]:
    """A warning for each stream that an evacuation moves, and that can skip messages of its sources then."""
    return [
        Note(
            "source_may_skip",
            "Before nats-server 2.15, a single-replica stream can skip messages published to its sources while it "
            f"moves. The evacuation cannot detect this. Stop publishing to the sources of {label} during the "
            "evacuation, or compare the streams afterward.",
            **located(label),
        )
        for label in streams
    ]
