#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Step down the leader of a meta group, a stream or a consumer."""

DOCUMENTATION = r"""
module: jetstream_leader_stepdown
short_description: Step down the leader of a JetStream group
version_added: 0.1.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Makes the leader of the meta group step down, and returns the new leader. With O(stream), it does this for a
    stream. With O(stream) and O(consumer), it does this for a consumer.
  - The meta group needs the credentials of the system account. Streams and consumers need those of their account.
options:
  stream:
    description: The stream whose leader steps down, or the stream of O(consumer).
    type: str
  consumer:
    description: The consumer of O(stream) whose leader steps down.
    type: str
  preferred:
    description:
      - Name of the server that becomes the leader. If it already is, the module changes nothing. Needs nats-server
        2.11 or newer.
    type: str
  wait_timeout:
    description: The longest time to wait for the new leader, in seconds.
    type: float
    default: 10.0
  wait_interval:
    description: Seconds between two looks while waiting.
    type: float
    default: 0.25
extends_documentation_fragment:
  - natsops.jetstream.progress
  - natsops.jetstream.connection
  - natsops.jetstream.attributes
  - natsops.jetstream.attributes.actiongroup
attributes:
  check_mode:
    support: full
    details:
      - Without O(preferred) the module cannot predict the new leader.
  diff_mode:
    support: full
  idempotent:
    support: partial
    details:
      - With O(preferred), a second run changes nothing. Without it, every run moves the leader to another server.
"""

EXAMPLES = r"""
- name: Let another server lead the meta group before this one is removed
  natsops.jetstream.jetstream_leader_stepdown:
    context: system

- name: Let n1 lead a stream
  natsops.jetstream.jetstream_leader_stepdown:
    context: app
    stream: ORDERS
    preferred: n1
"""

RETURN = r"""
previous_leader:
  description: The leader before.
  returned: success
  type: str
leader:
  description: The leader now.
  returned: success
  type: str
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
