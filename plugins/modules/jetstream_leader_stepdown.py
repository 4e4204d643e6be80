#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Step down the leader of a meta group, a stream or a consumer."""

DOCUMENTATION = r"""
module: jetstream_leader_stepdown
short_description: Step down the Raft leader of a stream, consumer or meta group
version_added: 0.1.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Triggers a Raft leader election and returns the new leader.
  - The default target is the meta group (JetStream's metadata Raft group). Set O(stream) to target a stream, or
    O(stream) and O(consumer) to target a consumer.
  - The meta group requires system account credentials. Streams and consumers require credentials for their own account.
options:
  stream:
    description: The stream whose leader steps down, or the stream that O(consumer) belongs to.
    type: str
  consumer:
    description: The consumer whose leader steps down. Requires O(stream).
    type: str
  preferred:
    description:
      - Name of the server that should become the leader. If it is already the leader, the module changes nothing.
      - Requires nats-server 2.11 or later.
    type: str
  wait_timeout:
    description: Maximum time to wait for the new leader, in seconds.
    type: float
    default: 10.0
  wait_interval:
    description: Polling interval while waiting, in seconds.
    type: float
    default: 0.25
extends_documentation_fragment:
  - natsops.jetstream.progress
  - natsops.jetstream.connection
  - natsops.jetstream.attributes.full
  - natsops.jetstream.attributes.actiongroup
attributes:
  check_mode:
    details:
      - Without O(preferred), the module cannot predict the new leader.
  idempotent:
    support: partial
    details:
      - Idempotent only with O(preferred). Otherwise, every run moves leadership to another server.
"""

EXAMPLES = r"""
- name: Step down the meta leader before removing its server
  natsops.jetstream.jetstream_leader_stepdown:
    context: system

- name: Make n1 the stream leader
  natsops.jetstream.jetstream_leader_stepdown:
    context: app
    stream: ORDERS
    preferred: n1
"""

RETURN = r"""
previous_leader:
  description: The leader before the stepdown.
  returned: success
  type: str
leader:
  description: The current leader.
  returned: success
  type: str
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.leader_stepdown import (
    STEPDOWN,
    stepdown,
    stepdown_sentence,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module


def main():
    """Run the module."""
    run_module(STEPDOWN, stepdown, says=stepdown_sentence)


if __name__ == "__main__":
    main()
