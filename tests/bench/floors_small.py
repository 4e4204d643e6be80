# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""The floors of the rows with many small streams: what least_small.py takes for the same work, as a whole process."""

from __future__ import annotations

import sys
import time
from pathlib import Path

from bench.measuring import Bench, Figure, measure
from servers import Cluster

LEAST = Path(__file__).with_name("least_small.py")


def _least(bench: Bench, verb: str, *words: str) -> Figure:
    return measure([sys.executable, str(LEAST), verb, bench.url, *words], bench.directory / "output")


def first_backup(bench: Bench) -> Figure:
    """The backup of all streams into a new directory."""
    return _least(bench, "backup", bench.path("least"))


def nothing_changed(bench: Bench, kept: str) -> Figure:
    """The comparison of all streams with their backups in `kept`."""
    return _least(bench, "again", kept)


def restore(bench: Bench, names: list[str], kept: str, *, monitoring: bool = False) -> Figure:
    """The restore of `kept`, after the streams `names` are deleted.

    In a cluster it waits until an empty replica has asked for its data again. With `monitoring`, it asks the servers
    for their messages instead, which the user of an account cannot do.
    """
    bench.delete(*names)
    time.sleep(1)
    if not isinstance(bench.endpoint, Cluster):
        return _least(bench, "restore", kept)
    ports = [str(server.http_port) for server in bench.endpoint.running] if monitoring else []
    return _least(bench, "replicas", kept, *ports)
