# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Runs in the process of a module, before the module: it spoils values in the answers of real servers.

NATSOPS_SPOIL is the seed.
"""

from __future__ import annotations

import json
import os
import random
from collections.abc import Iterator
from typing import Any

from nats.aio.client import Client

ODD: Any = (
    None,
    "",
    "x",
    "../x",
    -1,
    0,
    2**64 - 1,
    1.5,
    True,
    [],
    [None],
    [{}],
    {},
    {"x": None},
    "9999-99-99T00:00:00Z",
)
chance = random.Random(os.environ.get("NATSOPS_SPOIL"))
real: Any = Client._process_msg


def places(value: Any) -> Iterator[tuple[Any, Any]]:
    """Each list or mapping in a value, with each of its keys."""
    for key in value if isinstance(value, dict) else range(len(value)) if isinstance(value, list) else ():
        yield value, key
        yield from places(value[key])


async def spoilt(self: Any, sid: int, subject: bytes, reply: bytes, data: bytes, headers: Any) -> None:
    """Hand a message on. One answer of four loses a value, or gets an odd one."""
    if data.startswith(b'{"') and chance.random() < 0.25:
        answer = json.loads(data)
        holder, key = chance.choice(list(places(answer)))
        if chance.random() < 0.3:
            del holder[key]
        else:
            holder[key] = chance.choice(ODD)
        data = json.dumps(answer).encode()
    await real(self, sid, subject, reply, data, headers)


if __name__ == "__main__":
    Client._process_msg = spoilt  # type: ignore[method-assign]
