# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Each server bug for which the twin test makes an allowance still exists."""

from __future__ import annotations

import asyncio

import pytest

from twin.server_bugs import BUGS, Client
from twin.system import System


@pytest.mark.parametrize(("name", "version"), [(name, one) for name, bug in BUGS.items() for one in bug.versions])
def test_a_plain_client_reproduces_it(name, version):
    async def shows():
        system = System("only", version, BUGS[name].servers)
        try:
            await system.start()
            return await BUGS[name].shows(Client(system))
        finally:
            await system.stop()

    assert asyncio.run(shows()), f"It no longer shows. Remove what refers to the server bug `{name}`."
