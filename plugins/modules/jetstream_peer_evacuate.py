#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Move everything off a server of a JetStream cluster."""

DOCUMENTATION = r"""
module: jetstream_peer_evacuate
short_description: Evacuate all streams and consumers from a JetStream server
version_added: 0.1.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Drains a server without data loss, before maintenance or removal. Waits until the server is empty and its streams
    and consumers are fully replicated elsewhere.
  - Before nats-server 2.15, or with O(only_copies), streams are moved one at a time. A single-replica stream or
    consumer temporarily gets a second replica. This method requires O(accounts) and always waits for completion. If it
    is interrupted, run the module again to resume.
  - With nats-server 2.15 or later, the module can also evacuate a dead server. Replicated streams recover on other
    servers immediately, unless they have a consumer whose only replica is on the dead server. Streams stored only on
    that server move with their data when it returns, whereas M(natsops.jetstream.jetstream_peer_remove) would destroy
    them.
  - The module refuses if streams would lose replicas or remain on the server, which nats-server itself does not report.
    It also refuses if the other servers have too little free space, or if a server rejects writes.
  - Servers do not report a full disk until a write fails. Check the free disk space before you evacuate.
options:
  peer:
    description: Name or peer ID of the server. Specify either this option or O(peers).
    type: str
    aliases: [server]
  peers:
    description:
      - Names or peer IDs of servers to evacuate together. The module succeeds only if a single status check shows all
        of them empty. With O(only_copies), every stream and consumer must end up with a replica on another server.
      - The cluster places replicas on the least-used server, which is often another server being evacuated. To avoid
        this, the module moves streams one at a time and temporarily adds replicas. This requires O(accounts), even on
        nats-server 2.15.
      - A replicated stream gets one extra replica for each listed server after the first. The module refuses if the
        total would exceed 5. Servers tagged C(!jetstream) are not counted, because they receive no replicas.
    type: list
    elements: str
    version_added: 1.1.0
  only_copies:
    description:
      - Whether to move only streams and consumers that have no replica on another server. Other replicas stay in place
        and catch up after the maintenance. Use this in clusters without a spare server.
    type: bool
    default: false
  wait:
    description: Whether to wait until the server is empty.
    type: bool
    default: true
  wait_timeout:
    description: Maximum time to wait, in seconds.
    type: float
    default: 600.0
  wait_interval:
    description: Polling interval while waiting, in seconds.
    type: float
    default: 1.0
extends_documentation_fragment:
  - natsops.jetstream.progress
  - natsops.jetstream.result
  - natsops.jetstream.cluster
  - natsops.jetstream.cluster.accounts
  - natsops.jetstream.connection
  - natsops.jetstream.store
  - natsops.jetstream.identity
  - natsops.jetstream.attributes.full
  - natsops.jetstream.attributes.actiongroup
attributes:
  idempotent:
    support: partial
    details:
      - Idempotent if the server is empty or all of its streams are already moving.
      - The exception is a dead server that holds only unreplicated data. The cluster does not report whether its
        evacuation was already requested, so the module repeats the request and reports a change.
"""

EXAMPLES = r"""
- name: Evacuate a server before maintenance
  natsops.jetstream.jetstream_peer_evacuate:
    context: system
    peer: n2

- name: Evacuate two servers before scaling down the cluster
  natsops.jetstream.jetstream_peer_evacuate:
    context: system
    peers: [n4, n5]
    accounts:
      - name: APP
        context: app
"""

RETURN = r"""
peer:
  description: Raft peer ID of the server.
  returned: with O(peer), when the server is known
  type: str
server:
  description: Name of the server. Empty if unknown.
  returned: with O(peer), when the server is known
  type: str
servers:
  description: Names of the servers in O(peer) or O(peers). A server whose name is unknown is listed by peer ID.
  returned: when planning completed
  type: list
  elements: str
  version_added: 1.1.0
needed:
  description: Whether a change was required.
  returned: when planning completed
  type: bool
arithmetic:
  description: Explanation of the quorum calculation.
  returned: when planning completed
  type: str
  sample: "Meta group: 4 members (n1, n2, n3, n4), 3 live voters (n1, n3, n4), quorum 3 (a majority of 4)."
refusals:
  description: >-
    All reasons for refusing the change, each with C(word) (error code) and C(why) (message). Empty if there are none.
  returned: when planning completed
  type: list
  elements: dict
streams:
  description: Streams that had a stream or consumer replica on the server.
  returned: when planning completed
  type: list
  elements: str
sources_at_risk:
  description:
    - Single-replica sourcing streams in RV(streams), before nats-server 2.15. They can skip messages published to their
      origins during the move. The module warns about this risk, but cannot detect skipped messages.
  returned: when planning completed
  type: list
  elements: str
  version_added: 1.1.0
left:
  description:
    - Number of streams and consumers remaining on the server, or the total for O(peers).
    - If the server does not list them, this is the last known number, minus those found on other servers.
    - V(null) if the number cannot be determined.
  returned: when the module waited
  type: int
unproven:
  description:
    - Streams and consumers from the server that are not confirmed as fully replicated elsewhere, with the reason for
      each. Empty on success.
  returned: when the module waited
  type: dict
degraded:
  description: Streams that cannot move, or did not move during the wait.
  returned: when planning completed
  type: list
  elements: str
reasons:
  description: The reason for each entry in RV(degraded).
  returned: when the module waited
  type: dict
pending:
  description: Streams and consumers that were not fully replicated when the wait ended, with the reason for each.
  returned: when the module waited
  type: dict
whole:
  description: Number of multi-replica streams and consumers that are fully replicated.
  returned: when the module waited
  type: int
duration:
  description: Module run time, in seconds.
  returned: always
  type: float
error:
  description: Stable error code. For a refusal, the code of the first reason. See C(docs/errors.md).
  returned: on failure
  type: str
err_code:
  description: JetStream API error code.
  returned: on failure, if JetStream returned an error code
  type: int
warning_details:
  description:
    - The warnings as structured data. Each entry has C(code), C(cause), C(account), C(stream), C(consumer), C(origin),
      C(first_seq), C(last_seq), C(messages) and C(msg). See C(docs/errors.md).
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
