# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Event source: what JetStream and the servers announce."""

from __future__ import annotations

import asyncio
import importlib
import pathlib
import sys
import typing as t

# ansible-rulebook runs this file by itself. The rest of the collection is beside it.
_ROOT = str(pathlib.Path(__file__).absolute().parents[7])
if _ROOT not in sys.path:
    sys.path.append(_ROOT)

DOCUMENTATION = r"""
name: advisories
short_description: Receive JetStream advisories and NATS system events
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Subscribes to JetStream advisories and system events, and passes each one to the rulebook.
  - A connection belongs to one account. Add one source with the system account for server and meta group events, and
    one for each account that has streams.
  - If the connection is lost, the source reconnects to any server in the cluster. Unless O(stream) is set, it misses
    the events published in between, and emits an C(events_missed) event.
  - The source exits with an error if a server rejects the credentials.
  - Each event has C(kind), C(time), C(id) and C(data), the complete advisory. It also has C(stream), C(consumer),
    C(account), C(server) and C(reason) if the advisory contains them.
  - C(stream_created), C(stream_updated) and C(stream_deleted) report stream changes. A starting server also reports
    its existing streams as created.
  - C(stream_leader_elected), C(consumer_leader_elected) and C(domain_leader_elected) report a new stream, consumer or
    meta leader. C(stream_quorum_lost) and C(consumer_quorum_lost) report lost quorum.
  - C(consumer_max_deliveries) reports that a message reached C(max_deliver).
  - C(server_shutdown) and C(server_lame_duck) report that a server is shutting down. A killed server sends neither.
  - C(login_refused) reports an authentication failure, and C(client_error) a client connection closed after an error.
  - For other advisories, the kind is derived from the subject in the same way.
options:
  connection:
    description:
      - Connection options as a dictionary, such as the runbook variable C(jetstream_system). Options set directly on
        the source take precedence.
    type: dict
  events:
    description: Event kinds to emit, as names or glob patterns.
    type: list
    elements: str
    default: ["*"]
  streams:
    description: Stream names or glob patterns. This filter does not apply to events without a stream.
    type: list
    elements: str
    default: ["*"]
  repeat_after:
    description:
      - Seconds to suppress further events of the same kind for the same object. The next event reports the number of
        suppressed events in C(repeated).
    type: float
    default: 60
  buffer:
    description:
      - Maximum number of events queued for the rulebook. The source drops further events, and reports their number in
        an C(events_dropped) event.
    type: int
    default: 1000
  stream:
    description:
      - Name of a stream that stores the events, for example with the subject C($JS.EVENT.ADVISORY.>). The source
        resumes from its last position, even after a restart. No event is dropped, but one can be delivered twice.
    type: str
  durable:
    description: Name of the durable consumer on O(stream). Use a different name for each rulebook.
    type: str
    default: ansible-rulebook
extends_documentation_fragment:
  - natsops.jetstream.connection
"""

EXAMPLES = r"""
- natsops.jetstream.advisories:
    servers: [tls://n1.example.net:4222, tls://n2.example.net:4222]
    credentials: /etc/nats/app.creds
    events: [stream_quorum_lost, consumer_max_deliveries]
"""


async def main(queue: t.Any, args: dict[str, t.Any]) -> None:
    """Entry point of ansible-rulebook."""
    source = importlib.import_module("ansible_collections.natsops.jetstream.plugins.plugin_utils.advisories")
    await source.run(queue, args)


if __name__ == "__main__":

    class Printer:
        """Stands in for the rules, to see the events by hand."""

        async def put(self, event: dict[str, t.Any]) -> None:
            """Print an event."""
            print(event)  # noqa: T201

    asyncio.run(main(Printer(), {"servers": sys.argv[1:]} if sys.argv[1:] else {}))
