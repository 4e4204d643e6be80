# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Builds the warnings of the site modules."""

from __future__ import annotations

import typing as t

from .._base.notes import Kind, Note
from .._snapshot.ranges import Ranges


def about(stream: str, kind: Kind, cause: str, text: str, affected: Ranges | None = None, **data: t.Any) -> Note:
    """A warning about a stream, or about its `consumer`. `affected`: the messages, if they are known."""
    if affected:
        data.update(sequences=(affected.first, affected.last), messages=affected.count)
    name = f"consumer {stream} > {data['consumer']}" if "consumer" in data else f"stream {stream}"
    return Note(kind, f"{name}: {text}", cause=cause, stream=stream, **data)
