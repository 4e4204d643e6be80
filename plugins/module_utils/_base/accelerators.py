# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Records the work that a run did without an optional library, so that a long run can recommend it."""

from __future__ import annotations

import collections

_WORTH_A_HINT = 16 * 1024 * 1024
#: Bytes by the name of the library.
missed = collections.Counter[str]()


def recommended() -> list[str]:
    return sorted(name for name, size in missed.items() if size >= _WORTH_A_HINT)
