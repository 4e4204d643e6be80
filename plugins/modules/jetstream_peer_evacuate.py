#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Move everything off a server of a JetStream cluster."""

DOCUMENTATION = r"""
module: jetstream_peer_evacuate
short_description: Move all streams and consumers off a server
version_added: 0.1.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Moves all streams and consumers off a server without any loss, before maintenance or before its removal. Waits
    until the server is empty and everything is whole on other servers.
  - Before nats-server 2.15, and with O(only_copies), the module moves one stream after the other. A stream or consumer
    whose only copy is on the server gets a second copy for a while. This needs O(accounts), and the module always waits
    until it is done. If a run was killed, run the module again. It then finishes the work.
  - From 2.15 on it can also evacuate a dead server. Replicated streams are then whole on other servers at once, except those with
    a consumer whose only copy is on the dead server. When the server comes back, the streams that it alone holds move
    off with their data. M(natsops.jetstream.jetstream_peer_remove) would destroy them.
  - The module refuses if streams would lose replicas or would stay on the server. The server itself would not report
    that. It also refuses if the other servers have no room, or if a server refuses writes.
  - No server says how full its disk is before a write fails. Look at the disk before you evacuate the server.
options:
  peer:
    description: Name or peer id of the server. Give either this or O(peers).
    type: str
    aliases: [server]
  peers:
    description:
      - Names or peer ids of servers to empty together. The module succeeds only if one look shows all of them empty.
        With O(only_copies), nothing may have all its copies on them.
      - The cluster moves a copy to the emptiest server, which is often another one of these. To prevent that, the module
        moves one stream after the other, and gives it more replicas for a while. This needs O(accounts), also on 2.15.
      - A stream with several replicas gets one more for each server after the first. The module refuses if that makes
        more than 5. Servers with the tag C(!jetstream) do not count, because they get no copies.
    type: list
    elements: str
    version_added: 1.1.0
  only_copies:
    description:
      - Whether to move only streams and consumers that have no copy on another server. The others keep their copy on the
        server, and catch up after the maintenance. This is for clusters without a spare server.
    type: bool
    default: false
  wait:
    description: Whether to wait until the server is empty.
    type: bool
    default: true
  wait_timeout:
    description: The longest time to wait, in seconds.
    type: float
    default: 600.0
  wait_interval:
    description: Seconds between two looks while waiting.
    type: float
    default: 1.0
extends_documentation_fragment:
  - natsops.jetstream.progress
  - natsops.jetstream.result
  - natsops.jetstream.cluster
  - natsops.jetstream.connection
  - natsops.jetstream.store
  - natsops.jetstream.identity
  - natsops.jetstream.attributes
  - natsops.jetstream.attributes.actiongroup
attributes:
  check_mode:
    support: full
  diff_mode:
    support: full
  idempotent:
    support: partial
    details:
      - The module changes nothing if the server is empty, or if all its streams are already moving off.
      - There is one exception. A dead server may have only what it alone held left. No server says whether its
        evacuation was already requested. So the module requests it again and returns changed.
"""

EXAMPLES = r"""
- name: Empty a server before its maintenance
  natsops.jetstream.jetstream_peer_evacuate:
    context: system
    peer: n2

- name: Empty two servers before the cluster shrinks
  natsops.jetstream.jetstream_peer_evacuate:
    context: system
    peers: [n4, n5]
    accounts:
      - name: APP
        context: app
"""

RETURN = r"""
peer:
  description: Id of the server in raft groups.
  returned: with O(peer), when the server is known
  type: str
server:
  description: Name of the server; empty if nobody knows it.
  returned: with O(peer), when the server is known
  type: str
servers:
  description: Names of the servers in O(peer) or O(peers); the peer id if nobody knows the name.
  returned: when it was planned
  type: list
  elements: str
  version_added: 1.1.0
needed:
  description: Whether there was anything to do.
  returned: when it was planned
  type: bool
arithmetic:
  description: How the votes were counted, in a sentence.
  returned: when it was planned
  type: str
  sample: "Meta group: 4 members (n1, n2, n3, n4), 3 of them answer (n1, n3, n4), 3 are needed (half of 4, rounded down, plus 1)."
refusals:
  description: Every reason against the change, each with C(word) and C(why). Empty if there is none.
  returned: when it was planned
  type: list
  elements: dict
streams:
  description: Streams that had a copy, or a consumer's copy, on the server.
  returned: when it was planned
  type: list
  elements: str
sources_at_risk:
  description:
    - Those of RV(streams) that have sources and one replica, before nats-server 2.15. Such a stream can skip messages that
      its sources get while it moves. The module warns of that, but cannot see it.
  returned: when it was planned
  type: list
  elements: str
  version_added: 1.1.0
left:
  description:
    - Number of streams and consumers that the server still has; with O(peers), the sum.
    - If the server does not list them, the number that it was last known to hold, without those that other servers
      are seen to have.
    - Null if nobody can say.
  returned: when it was waited for
  type: int
unproven:
  description:
    - Streams and consumers that had a copy on the server, and that the module does not see whole on another
      server, with the reason. Empty after a success.
  returned: when it was waited for
  type: dict
degraded:
  description: Streams that cannot move, or that do not move while the module waits.
  returned: when it was planned
  type: list
  elements: str
reasons:
  description: Why each entry of RV(degraded) stays degraded.
  returned: when it was waited for
  type: dict
pending:
  description: Streams and consumers that were not whole at the end of the wait, and why.
  returned: when it was waited for
  type: dict
whole:
  description: Number of replicated streams and consumers that are whole.
  returned: when it was waited for
  type: int
duration:
  description: How long the module took, in seconds.
  returned: always
  type: float
error:
  description: A stable word for what went wrong, or for the first reason of a refusal.
  returned: on failure
  type: str
err_code:
  description: JetStream's error code.
  returned: on failure, when JetStream answered with one
  type: int
warning_details:
  description:
    - Each warning with C(code), C(cause), C(account), C(stream), C(consumer), C(origin), C(first_seq), C(last_seq),
      C(messages) and C(msg). The page docs/errors.md explains them.
  type: list
  elements: dict
  returned: unless Ansible rejects the options
  version_added: 1.2.0
"""

from ansible_collections.natsops.jetstream.plugins.module_utils._ansible import python  # noqa: F401 - first  # pylint: disable=unused-import
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.peer_evacuate import (
    EVACUATE,
    evacuate,
    evacuation_sentence,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.result_file import RESULT


def main():
    """Run the module."""
    run_module(EVACUATE.merge(RESULT), evacuate, says=evacuation_sentence)


if __name__ == "__main__":
    main()
