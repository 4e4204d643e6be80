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
short_description: Receive what JetStream and the servers announce
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Receives JetStream advisories and system events, and hands each of them to the rules as an event.
  - A connection belongs to one account. Use the source once with the system account for events about servers and the
    meta group, and once for each account with streams.
  - After a lost connection the source connects again, to any server of the cluster. Without O(stream), events of that
    time are missing. The source then sends an event of the kind C(events_missed).
  - It ends with an error if a server refuses the credentials.
  - An event has C(kind), C(time), C(id) and C(data), the whole message. Where the message names them, it also has
    C(stream), C(consumer), C(account), C(server) and C(reason).
  - C(stream_created), C(stream_updated) and C(stream_deleted) say that a stream changed. A server that starts also
    announces its streams as created.
  - C(stream_leader_elected), C(consumer_leader_elected) and C(domain_leader_elected) say that a stream, a consumer or
    the meta group has a new leader. C(stream_quorum_lost) and C(consumer_quorum_lost) say that one has no quorum.
  - C(consumer_max_deliveries) says that a message reached the maximum number of deliveries.
  - C(server_shutdown) and C(server_lame_duck) say that a server stops. One that is killed cannot announce it.
  - C(login_refused) and C(client_error) say that a server refused a client, or closed its connection after an error.
  - Other advisories have a kind that is made in the same way from their subject.
options:
  connection:
    description:
      - The connection options as a dictionary, such as the variable C(jetstream_system) of the runbooks. Options of the
        source itself take precedence.
    type: dict
  events:
    description: Kinds of events, or globs.
    type: list
    elements: str
    default: ["*"]
  streams:
    description: Names of streams, or globs. Events that are not about a stream always arrive.
    type: list
    elements: str
    default: ["*"]
  repeat_after:
    description:
      - Seconds in which the same kind of event about the same object is sent once. The next event has the number of
        events left out in C(repeated).
    type: float
    default: 60
  buffer:
    description:
      - The most events that wait for the rules. If more arrive, the source leaves them out, and sends their number in
        an event of the kind C(events_dropped).
    type: int
    default: 1000
  stream:
    description:
      - Name of a stream that keeps the events, for example with the subject C($JS.EVENT.ADVISORY.>). The source reads
        it from where it stopped, also after a restart. Nothing is left out, and an event can arrive twice.
    type: str
  durable:
    description: Name of the consumer on O(stream). Two rulebooks need two names.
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
