# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""The stream of a V1 snapshot. This is separate from v1/writer.py, which loads slowly."""

from __future__ import annotations

from dataclasses import dataclass
from typing import Any


@dataclass(frozen=True)
class StreamMeta:
    """The stream that a V1 snapshot describes. Servers restore it only under the name in config.

    created: RFC 3339. Without it, the time of the restore.
    may_compress: the server that gets the snapshot is known to load compressed blocks.
    """

    config: dict[str, Any]
    created: str = ""
    may_compress: bool = False
