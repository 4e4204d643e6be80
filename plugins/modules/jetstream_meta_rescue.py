#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Lower the quorum of a JetStream meta group that is lost for good."""

DOCUMENTATION = r"""
module: jetstream_meta_rescue
short_description: Rescue a JetStream meta group that has lost its quorum
version_added: 0.1.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Lets the survivors of a cluster elect a leader, for 5 minutes, after most servers are gone for good. In this time
    you can remove the dead servers with M(natsops.jetstream.jetstream_peer_remove).
  - It needs nats-server 2.15 or newer. With older ones it fails and says what to do for that version.
  - It refuses if any server still knows a leader, or if a member does not answer and is not in O(confirmed_dead). It
    also refuses if a server in O(confirmed_dead) answers or has an open connection. Otherwise two groups could lead
    at once.
  - If a survivor had died before the others, a rescue would silently roll the whole cluster back. O(known_states),
    O(last_picture) and O(backups) reveal this.
options:
  confirmed_dead:
    description:
      - Names or peer ids of the members that are surely off. The list must have all members that do not answer.
    type: list
    elements: str
    required: true
  fenced:
    description:
      - Whether you are sure that the servers in O(confirmed_dead) are off and stay off. Their hosts are fenced,
        powered off or gone.
      - If a server does not answer, but others have an open connection to it, it may be frozen. Without this option
        the module refuses (V(server_frozen)). A host that lost its power looks the same for 2 minutes at most.
      - If a server still answers, this option is ignored for it, and the rescue is refused.
    type: bool
    default: false
  frozen_timeout:
    description:
      - Seconds to wait until such connections close. After that the module refuses. V(130) is enough for a host
        without power.
      - This proves less than O(fenced), because connections to a frozen server close in the end as well.
    type: float
    default: 0.0
  quorum_needed:
    description:
      - How many votes are enough to elect a leader. V(auto) is the number of live voters. The module accepts no other
        number.
    type: str
    default: auto
  known_states:
    description:
      - The last known sequences of streams, as account names mapped to stream names mapped to sequences.
      - The module refuses the rescue if all survivors are behind a sequence, or if none has a copy of the stream. Set
        V(0) for a stream if you expect nothing of it, because only the dead servers held it, or because it was
        deleted.
      - These values override O(last_picture) and O(backups).
    type: dict
  last_picture:
    description:
      - Path of a JSON file, on the host that runs the module, with an earlier result of
        M(natsops.jetstream.jetstream_cluster_info).
      - With the address of a repository in an object store, it is the state that the runbook C(assess) saved there.
      - It adds its streams to O(known_states), except those that only dead servers had.
    type: path
  place:
    description: Address of a repository in an object store. Its newest sets count like O(backups).
    type: str
    version_added: 1.2.0
  backups:
    description:
      - Directories of backups on the host that runs the module. Each can be the backup of a stream or an account, or
        a repository (C(<repository>/<account>/<set>) with C(latest)). In a repository, the newest set of each account
        counts.
      - Their manifests add the streams with more than one replica to O(known_states).
    type: list
    elements: path
    default: []
  accept_stale:
    description: Whether to go on although the survivors are older than the last known state.
    type: bool
    default: false
extends_documentation_fragment:
  - natsops.jetstream.progress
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
    support: full
    details:
      - If there is a leader, there is nothing to rescue.
"""

EXAMPLES = r"""
- name: Elect a leader after two of three servers burned down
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
  description: The leader of the meta group now; null if there is none.
  returned: when it was planned
  type: str
quorum_needed:
  description: The quorum that the module asked for.
  returned: when it was planned
  type: int
previous_quorum:
  description: The quorum before.
  returned: when it was planned
  type: int
survivors:
  description: The live voters.
  returned: when it was planned
  type: list
  elements: str
to_remove:
  description: Members to remove next, with C(peer) and, if it is known, C(name).
  returned: when it was planned
  type: list
  elements: dict
answers:
  description:
    - The answer of each live server. An empty server reports that its log is empty. This is expected.
  returned: when it was asked for
  type: list
  elements: dict
arithmetic:
  description: How the votes were counted, in a sentence.
  returned: when it was planned
  type: str
refusals:
  description: Every reason against the rescue, each with C(word) and C(why). Empty if there is none.
  returned: when it was planned
  type: list
  elements: dict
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
