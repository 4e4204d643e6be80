# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Before 2.15, one update of both the replicas and the subjects can leave a stream with no subscription, or several."""

from __future__ import annotations

import pytest

from integration import rounds
from integration.expect import works

NAMES = [f"S{number}" for number in range(12)]


@pytest.mark.lines
def test_a_declaration(make_cluster):
    cluster = make_cluster()
    for name in NAMES:
        rounds.create_stream(cluster, name, subjects=[f"old.{name}"], num_replicas=1)
    streams = [{"name": name, "subjects": [f"{name}.>"], "num_replicas": 3} for name in NAMES]
    works("jetstream_account_apply", {**cluster.connection(), "declared": {"streams": streams}})
    for name in NAMES:
        rounds.publish(cluster, f"{name}.new", b"message")
    cluster.settle()
    assert [rounds.messages(cluster, name) for name in NAMES] == [1] * len(NAMES)
