#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Remove a server from a JetStream cluster, or from one stream."""

DOCUMENTATION = r"""
module: jetstream_peer_remove
short_description: Remove a Raft peer from a JetStream cluster or stream
version_added: 0.1.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Removes a permanently lost server from the meta group (JetStream's metadata Raft group). The cluster rebuilds its
    replicas on other servers, and the module waits for them to catch up. With O(stream), the server is removed only
    from that stream's Raft group.
  - The module first counts the voters that respond directly. If the removal is unsafe, it reports the quorum
    calculation and changes nothing. A removal sent without a quorum would take effect when the dead servers return, and
    disable them.
  - The request is sent only once. If no response arrives, the module checks whether the removal took effect instead of
    retrying.
  - See C(docs/repair.md) for how the quorum is calculated.
options:
  peer:
    description: Name or peer ID of the server.
    type: str
    required: true
    aliases: [server]
  stream:
    description:
      - Remove the server from this stream only. O(accounts) must have exactly one entry, the account that owns the
        stream.
      - Consumers whose only replica is on that server would restart from the beginning. In that case, the module
        refuses unless O(accept_data_loss=true).
    type: str
  allow_online:
    description:
      - Whether to allow removing a server that is online, frozen or not confirmed dead. Removal disables JetStream on
        the server, which erases its JetStream data at the next start.
      - With nats-server 2.15 or later, first evacuate the server with M(natsops.jetstream.jetstream_peer_evacuate).
    type: bool
    default: false
  fenced:
    description:
      - Confirms that the server is down and will stay down, because its host is fenced, powered off or destroyed.
      - An unresponsive server that still has open connections to its peers may only be frozen. Without this option, the
        module refuses with error code V(server_frozen). A host that lost power can appear frozen for up to 2 minutes.
      - If the server still responds, the removal is refused regardless of this option. Removing a live server requires
        O(allow_online).
    type: bool
    default: false
  frozen_timeout:
    description:
      - Seconds to wait for an unresponsive server's connections to close before refusing. V(130) is enough for a host
        that lost power.
      - This is a weaker guarantee than O(fenced), because connections to a frozen server also close eventually.
    type: float
    default: 0.0
  accept_data_loss:
    description:
      - Whether to proceed if the server holds the only replica of a stream or consumer, or if its contents cannot be
        determined. Those streams and consumers are recreated empty under the same names.
    type: bool
    default: false
  accept_loss_of:
    description:
      - Specific losses to accept, as a narrower alternative to O(accept_data_loss). The module refuses any other loss.
      - Each entry is an account, V(ACCOUNT > STREAM) or V(ACCOUNT > STREAM > CONSUMER), and covers everything within
        it. To find the values, run in check mode and read RV(unknown) and the C(name) fields in RV(lost).
    type: list
    elements: str
    version_added: 1.2.0
  require_spare:
    description: Whether to refuse if no spare server can host the replicas. If V(false), the module only warns.
    type: bool
    default: false
  wait:
    description:
      - Whether to wait until all replicated streams and consumers that can recover are fully replicated on live
        servers.
    type: bool
    default: true
  wait_timeout:
    description: Maximum time to wait, in seconds.
    type: float
    default: 300.0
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
    details:
      - If the server is not a member, the module changes nothing and lists the members in a warning.
"""

EXAMPLES = r"""
- name: Remove a server that lost its disk and wait for full replication
  natsops.jetstream.jetstream_peer_remove:
    context: system
    peer: n2
    accounts:
      - name: APP
        credentials: /etc/nats/app.creds
    last_picture: /var/backups/nats/last_picture.json
    backups: [/var/backups/nats]

- name: Remove a server from a single stream
  natsops.jetstream.jetstream_peer_remove:
    context: system
    peer: n2
    stream: ORDERS
    accounts:
      - name: APP
        credentials: /etc/nats/app.creds
"""

RETURN = r"""
peer:
  description: Raft peer ID of the server.
  returned: when the server is known
  type: str
server:
  description: Name of the server. Empty if unknown.
  returned: when the server is known
  type: str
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
lost:
  description:
    - Streams and consumers that are lost because their only replica was on this server. Each has C(name), C(account),
      C(stream), C(consumer), C(last_seq) and C(certain).
    - C(source) is the source of this information, one of V(accounts), V(last_picture), V(backup) or V(servers).
      C(as_of) is its timestamp in seconds since the epoch, or V(null) if current.
    - C(ephemeral) marks an ephemeral consumer. Its client recreates it, so it does not block the removal. For up to
      4 minutes after a crash, the cluster lists only names. A consumer with a generated name that is in neither
      O(last_picture) nor O(backups) then counts as ephemeral, with a warning.
    - C(backup) is the path to the newest backup in O(backups) that contains the data, and C(backup_taken) is that
      backup's timestamp.
  returned: when planning completed
  type: list
  elements: dict
unknown:
  description: Accounts for which the module cannot determine what was stored only on this server.
  returned: when the plan was not refused
  type: list
  elements: str
  version_added: 1.2.0
degraded:
  description:
    - Streams and consumers that remain degraded, because no server can host their replicas or other servers are also
      down.
    - This includes those that are assigned no new replica within 30 seconds, as in a renamed cluster.
    - During an upgrade to nats-server 2.15, this includes those whose leader runs an older version.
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
members:
  description:
    - The meta group members after the change, or the stream's peers if O(stream) is set.
    - Check mode cannot predict which server receives the new stream replica.
  returned: when planning completed
  type: list
  elements: str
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.peer_remove import (
    REMOVE,
    removal_sentence,
    remove,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.result_file import RESULT


def main():
    """Run the module."""
    run_module(REMOVE.merge(RESULT), remove, says=removal_sentence)


if __name__ == "__main__":
    main()
