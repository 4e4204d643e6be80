#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Remove a server from a JetStream cluster, or from one stream."""

DOCUMENTATION = r"""
module: jetstream_peer_remove
short_description: Remove a server from a JetStream cluster or a stream
version_added: 0.1.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Removes a server that is gone for good from the meta group. The cluster then creates its replicas on other
    servers, and the module waits until they are whole. With O(stream), it removes the server only from the replicas
    of that stream.
  - Before that, it counts the live voters by their own answers. If the removal is not safe, it refuses, shows the
    numbers, and changes nothing. If a removal is sent without a quorum, the cluster carries it out when the dead
    servers return, and disables them.
  - The module sends the request only once. If there is no answer, it looks for the effect of the request. It never
    repeats the request blindly.
  - The page C(docs/repair.md) of the collection says how the quorum is counted.
options:
  peer:
    description: Name or peer id of the server.
    type: str
    required: true
    aliases: [server]
  stream:
    description:
      - Remove the server from this stream only. O(accounts) must have exactly one entry, the account that owns the
        stream.
      - If consumers of the stream have their only copy on that server, they start from the beginning. So the module
        refuses, unless O(accept_data_loss) is set.
    type: str
  allow_online:
    description:
      - Whether to remove a server that is alive or frozen, or that may not be dead. Its JetStream is disabled, and it
        empties its disk at its next start. If the servers are 2.15 or newer, evacuate it first.
    type: bool
    default: false
  fenced:
    description:
      - Whether you are sure that the server is off and stays off. Its host is fenced, powered off or gone.
      - If a server does not answer, but others have an open connection to it, it may be frozen. Without this option
        the module refuses to remove it (V(server_frozen)). A host that lost its power looks the same for 2 minutes at
        most.
      - If the server still answers, this option is ignored and the removal is refused. Only O(allow_online) removes a
        live server.
    type: bool
    default: false
  frozen_timeout:
    description:
      - Seconds to wait until such connections close. After that the module refuses. V(130) is enough for a host
        without power.
      - This proves less than O(fenced), because connections to a frozen server close in the end as well.
    type: float
    default: 0.0
  accept_data_loss:
    description:
      - Whether to go on although only this server holds some streams or consumers, or although nobody can say what it
        held. These streams and consumers come back empty under the same names.
    type: bool
    default: false
  accept_loss_of:
    description:
      - The losses to accept, instead of all that O(accept_data_loss) accepts. The module refuses any other loss.
      - Each entry is an account, C(ACCOUNT > STREAM) or C(ACCOUNT > STREAM > CONSUMER), and includes what is in it.
        Take them from C(name) in RV(lost) and from RV(unknown) of a run in check mode.
    type: list
    elements: str
    version_added: 1.2.0
  require_spare:
    description: Whether to refuse if no server is left for the replicas. By default the module only warns.
    type: bool
    default: false
  wait:
    description:
      - Whether to wait until every replicated stream and consumer is whole on live servers, as far as that is
        possible.
    type: bool
    default: true
  wait_timeout:
    description: The longest time to wait, in seconds.
    type: float
    default: 300.0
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
    support: full
    details:
      - If the server is not a member, the module changes nothing. A warning lists the members.
"""

EXAMPLES = r"""
- name: Remove a server whose disk is lost, and wait until all is whole again
  natsops.jetstream.jetstream_peer_remove:
    context: system
    peer: n2
    accounts:
      - name: APP
        credentials: /etc/nats/app.creds
    last_picture: /var/backups/nats/last_picture.json
    backups: [/var/backups/nats]

- name: Remove it from one stream only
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
  description: Id of the server in raft groups.
  returned: when the server is known
  type: str
server:
  description: Name of the server; empty if nobody knows it.
  returned: when the server is known
  type: str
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
lost:
  description:
    - Streams and consumers that only this server held, and that are gone with it. Each has C(account), C(stream),
      C(consumer), C(last_seq) and C(certain).
    - C(source) says where the module knows it from, V(accounts), V(last_picture), V(backup) or V(servers). C(as_of)
      is the time of that knowledge in seconds since the epoch, null for now.
    - C(ephemeral) marks a consumer that is not durable. Its client creates it again, so the module does not refuse
      because of it.
    - C(backup) is the path of the newest of O(backups) that has it, and C(backup_taken) the time of that backup.
  returned: when it was planned
  type: list
  elements: dict
unknown:
  description: Accounts for which no source shows what only this server held.
  returned: when the plan was not refused
  type: list
  elements: str
  version_added: 1.2.0
degraded:
  description:
    - Streams and consumers that stay degraded, because no server can take their replicas, or because other servers
      are dead too.
    - In the middle of an upgrade to 2.15, also those that an older server leads.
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
members:
  description:
    - The members of the meta group, or the replicas of the stream, after the change.
    - Check mode cannot know which server gets the new replica of a stream.
  returned: when it was planned
  type: list
  elements: str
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
