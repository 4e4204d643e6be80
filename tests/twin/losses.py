# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""What goes wrong on the second twin. To add a loss, add a function: cases draw from all of them."""

from __future__ import annotations

LOSSES = {}


def loss(function):
    """It gets the `Twins`, and the name of a stream that existed."""
    LOSSES[function.__name__] = function
    return function


@loss
async def deleted(twins, stream):
    await twins.second.system.ask(f"STREAM.DELETE.{stream}")


@loss
async def purged(twins, stream):
    await twins.alone([{"do": "purge", "stream": stream}])


@loss
async def one_erased(twins, stream):
    await twins.alone([{"do": "erase", "stream": stream, "index": 1}])


@loss
async def created_again(twins, stream):
    """As by an application that creates its streams when it starts."""
    await deleted(twins, stream)
    twins.reborn.setdefault(stream, {})
    config = next(one for one in twins.case.streams if one["name"] == stream)
    await twins.second.system.ask(f"STREAM.CREATE.{stream}", config)


@loss
async def everything_gone(twins, stream):
    await twins.second.system.stop()
    await twins.second.system.start()
