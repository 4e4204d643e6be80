# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Whose defect a failed random case shows. The case is red in any event; this only says where to begin."""

from __future__ import annotations

import re
import traceback

import nats.errors

from servers.oracle import OracleError
from servers.server import ServerError

# A check of the judge, a request of the plain client, or a process that hangs or dies.
_OBSERVED = (AssertionError, OracleError, ServerError, nats.errors.Error, TimeoutError, ConnectionError, EOFError)
_CRASH = re.compile(r"^(?:panic|fatal error): ", re.MULTILINE)


class ProductError(AssertionError):
    """A module has failed that must succeed."""


def blame(error, *, touched=True, log=""):
    """Return "product", "server" or "test".

    `touched`: the collection has run against the servers that failed. From then on the burden of proof is on the
    product, until a plain client reproduces the failure. `log`: that of the servers.
    """
    if _CRASH.search(log):
        return "server"
    frames = traceback.extract_tb(error.__traceback__)
    if isinstance(error, ProductError) or any("/plugins/" in frame.filename for frame in frames):
        return "product"
    if not isinstance(error, _OBSERVED):
        return "test"
    return "product" if touched else "server"
