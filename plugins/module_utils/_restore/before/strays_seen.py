# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""What a restore needs to know about stray copies. Only the system account sees them."""

from __future__ import annotations

import dataclasses
import typing as t

from ..._archive.states import State
from ..._nats.model import Json


@dataclasses.dataclass(frozen=True)
class Astray:
    """The stray C(copies) of one stream. C(values): the same for a result.

    C(known): the cluster has a stream of this name. C(used): that stream has had messages, or a silent server may have
    some. C(lead): how many entries the meta log of a server with a stray copy has more than that of the meta leader.
    """

    copies: tuple[State, ...]
    left_over: bool
    known: bool
    used: bool
    lead: int
    values: Json


class Strays(t.Protocol):
    """What the system account sees of the copies of one account."""

    def confirmed(self, stream: str) -> bool:
        """Whether the stream had stray copies in all looks at the start of the run."""

    async def look(self, stream: str) -> Astray | None:
        """Its stray copies now."""
