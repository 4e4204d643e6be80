# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later
"""Servers report a stream and its consumers at different times. That raises no alarm."""

from integration import rounds
from integration.cluster import kit


def test_consumers_that_keep_up_are_not_ahead(make_server, apps):
    server = make_server()
    app = kit.client(apps, server)
    rounds.create_stream(server, "S")
    # The server reads the stream first, and these make it take a while to reach the others.
    rounds.create_consumers(server, "S", [f"idle{number}" for number in range(990)], mem_storage=True)
    for number in range(5):
        inbox = app.client.new_inbox()
        app.call(app.client.subscribe(inbox))
        rounds.create_consumers(server, "S", [f"reader{number}"], deliver_subject=inbox, ack_policy="none")
    app.publish_to(*["S"] * 8)
    app.wait_published("S")
    for _sample in range(20):
        found = kit.run("cluster_info", server, sample_interval=0)["findings"]
        assert [one for one in found if one["id"] == "consumer_ahead_of_stream"] == []
    app.stop_publishing()
