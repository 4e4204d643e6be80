#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Lower the quorum of a JetStream meta group that is lost for good."""

DOCUMENTATION = r"""
module: jetstream_meta_rescue
short_description: Recover a JetStream meta group from quorum loss
version_added: 0.1.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Lets the surviving servers elect a meta leader after permanent quorum loss, by lowering the Raft quorum for 5
    minutes. During that time, remove the dead servers with M(natsops.jetstream.jetstream_peer_remove).
  - Requires nats-server 2.15 or later. On older versions, the module fails and describes the procedure for that
    version.
  - To prevent a split brain, the module refuses if any server still reports a leader, or if an unresponsive member is
    not in O(confirmed_dead). It also refuses if a server in O(confirmed_dead) responds or has an open connection.
  - If a survivor went offline before the other servers, a rescue would silently roll back the entire cluster. Set
    O(known_states), O(last_picture) or O(backups) to detect stale survivors.
options:
  confirmed_dead:
    description:
      - Names or peer IDs of the members that you have confirmed to be down. The list must include every unresponsive
        member.
    type: list
    elements: str
    required: true
  fenced:
    description:
      - Confirms that the servers in O(confirmed_dead) are down and will stay down, because their hosts are fenced,
        powered off or destroyed.
      - An unresponsive server that still has open connections to its peers may only be frozen. Without this option, the
        module refuses with error code V(server_frozen). A host that lost power can appear frozen for up to 2 minutes.
      - If one of the servers still responds, the rescue is refused regardless of this option.
    type: bool
    default: false
  frozen_timeout:
    description:
      - Seconds to wait for an unresponsive server's connections to close before refusing. V(130) is enough for a host
        that lost power.
      - This is a weaker guarantee than O(fenced), because connections to a frozen server also close eventually.
    type: float
    default: 0.0
  quorum_needed:
    description:
      - Number of votes required to elect a leader. V(auto) uses the number of live voters, which is the only number
        accepted.
    type: str
    default: auto
  known_states:
    description:
      - Last known stream sequences, keyed by account name and then by stream name.
      - The rescue is refused if all survivors are behind a listed sequence, or if none has a replica of the stream. Use
        V(0) for a stream that was deleted or existed only on the dead servers.
      - These values override O(last_picture) and O(backups).
    type: dict
  last_picture:
    description:
      - Path to a saved cluster state on the managed node. This is a JSON file with an earlier result of
        M(natsops.jetstream.jetstream_cluster_info).
      - Also accepts the URL of a remote repository, to use the state that the C(assess) runbook saved there.
      - Its streams are added to O(known_states), except those that existed only on dead servers.
    type: path
  place:
    description: URL of a remote repository. Its newest backup sets are treated like those in O(backups).
    type: str
    version_added: 1.2.0
  backups:
    description:
      - Backup directories on the managed node. Each is a stream backup, an account backup, or a repository
        (C(<repository>/<account>/<set>) with C(latest)). In a repository, each account's newest backup set is used.
      - Streams whose manifests show more than one replica are added to O(known_states).
    type: list
    elements: path
    default: []
  accept_stale:
    description: Whether to proceed even if the survivors are behind the last known state.
    type: bool
    default: false
extends_documentation_fragment:
  - natsops.jetstream.progress
  - natsops.jetstream.connection
  - natsops.jetstream.store
  - natsops.jetstream.identity
  - natsops.jetstream.attributes.full
  - natsops.jetstream.attributes.actiongroup
attributes:
  idempotent:
    details:
      - If the meta group has a leader, the module changes nothing.
"""

EXAMPLES = r"""
- name: Elect a meta leader after losing two of three servers
  natsops.jetstream.jetstream_meta_rescue:
    context: system
    confirmed_dead: [n2, n3]
    backups: [/var/backups/nats]
    known_states:
      APP:
        ORDERS: 120044
"""

RETURN = r"""
leader:
  description: The current meta leader, or V(null) if there is none.
  returned: when planning completed
  type: str
quorum_needed:
  description: The requested quorum.
  returned: when planning completed
  type: int
previous_quorum:
  description: The quorum before the rescue.
  returned: when planning completed
  type: int
survivors:
  description: The live voters.
  returned: when planning completed
  type: list
  elements: str
to_remove:
  description: The members to remove next, each with C(peer) and, if known, C(name).
  returned: when planning completed
  type: list
  elements: dict
answers:
  description:
    - Each live server's response to the rescue request. A server with no data reports an empty Raft log, which is
      expected.
  returned: when the rescue request was sent
  type: list
  elements: dict
arithmetic:
  description: Explanation of the quorum calculation.
  returned: when planning completed
  type: str
refusals:
  description: >-
    All reasons for refusing the rescue, each with C(word) (error code) and C(why) (message). Empty if there are none.
  returned: when planning completed
  type: list
  elements: dict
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.meta_rescue import (
    RESCUE,
    rescue,
    rescue_sentence,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module


def main():
    """Run the module."""
    run_module(RESCUE, rescue, says=rescue_sentence)


if __name__ == "__main__":
    main()
