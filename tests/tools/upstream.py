# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""A short round with a nats-server that is not released yet: ``python -m tools.upstream [branch]``."""

from __future__ import annotations

import os
import sys

from servers.binaries import BinaryError, upstream_server
from tools import tests

ROUND = ("connection/test_recorded_answers.py", "restore/test_odd_streams.py", "chaos/test_sample.py")


def main(ref: str = "main") -> int | str:
    """Build the server, and run the tests with it."""
    try:
        os.environ["NATSOPS_TEST_VERSION"] = version = upstream_server(ref)
    except BinaryError as error:
        return str(error)
    code = tests.run("-m", "not slow", *(f"tests/integration/{name}" for name in ROUND))
    print(f"nats-server {version} ({ref}): {'FAILED' if code else 'passed'}")
    return code


if __name__ == "__main__":
    sys.exit(main(*sys.argv[1:]))
