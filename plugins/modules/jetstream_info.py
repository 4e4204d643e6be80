#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Show a JetStream account with its streams and consumers."""

DOCUMENTATION = r"""
module: jetstream_info
short_description: Show a JetStream account, its streams and its consumers
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Returns which server answered, which account the credentials belong to, and what that account uses.
  - Returns the configuration and state of its streams, and the configuration and position of their consumers.
  - To test a connection, or to find the name of an account, set O(streams=[]). Then the module asks for nothing else.
options:
  streams:
    description:
      - Names of the streams to return, or globs. A name that does not exist is no error.
      - An empty list returns no streams.
    type: list
    elements: str
    default: ["*"]
  consumers:
    description:
      - Whether to return the consumers of these streams. This takes one request for each stream that has consumers.
    type: bool
    default: true
extends_documentation_fragment:
  - natsops.jetstream.result
  - natsops.jetstream.connection
  - natsops.jetstream.attributes
  - natsops.jetstream.attributes.actiongroup
attributes:
  check_mode:
    support: full
  diff_mode:
    support: N/A
  idempotent:
    support: full
"""

EXAMPLES = r"""
- name: Find out which account these credentials belong to
  natsops.jetstream.jetstream_info:
    servers: tls://n1.example.net:4222
    credentials: /etc/nats/backup.creds
    streams: []
  register: connected

- name: Show the account
  ansible.builtin.debug:
    msg: "{{ connected.account }} on {{ connected.server.name }}"

- name: Look at some streams
  natsops.jetstream.jetstream_info:
    context: app
    streams: [ORDERS, "METRICS_*"]
    result_file: none
  register: found

- name: Show consumers with more than 1000 messages to deliver
  ansible.builtin.debug:
    msg: "{{ found.streams | map(attribute='consumers') | flatten | selectattr('num_pending', '>', 1000) | map(attribute='name') }}"

- name: Create a stream with the same configuration and another name
  natsops.jetstream.jetstream_stream: "{{ found.streams[0].declared | combine({'name': 'ORDERS_TEST', 'subjects': ['test.orders.>']}) }}"
"""

RETURN = r"""
account:
  description: Name of the account. Before nats-server 2.12 an account in operator mode has only its id.
  returned: success
  type: str
  sample: APP
account_id:
  description: Id of the account. It differs from RV(account) in operator mode only.
  returned: success
  type: str
  sample: APP
user:
  description: The user, as the server names it.
  returned: success
  type: str
server:
  description: The server that answered.
  returned: success
  type: dict
  contains:
    name:
      description: Its name.
      type: str
    version:
      description: Its version.
      type: str
    cluster:
      description: Name of its cluster. Empty for a single server.
      type: str
    domain:
      description: Its JetStream domain. Empty without one.
      type: str
usage:
  description: What the account uses now.
  returned: success
  type: dict
  contains:
    streams:
      description: Number of streams.
      type: int
    consumers:
      description: Number of consumers.
      type: int
    storage:
      description: Bytes in files.
      type: int
    memory:
      description: Bytes in memory.
      type: int
limits:
  description: The limits of the account, as the server returns them. -1 means no limit.
  returned: success
  type: dict
streams:
  description: The streams, sorted by name. Without those in RV(unanswered).
  returned: success
  type: list
  elements: dict
  contains:
    name:
      description: Its name.
      type: str
    config:
      description: Its configuration as the server returns it. Durations are in nanoseconds, sizes in bytes.
      type: dict
    declared:
      description:
        - The same configuration as options of M(natsops.jetstream.jetstream_stream).
      type: dict
    state:
      description: Its state as the server returns it, with C(messages), C(bytes), C(first_seq), C(last_seq) and more.
      type: dict
    created:
      description: When it was created.
      type: str
    cluster:
      description: Its C(leader) and C(replicas). Null on a standalone server.
      type: dict
    mirror:
      description: For a mirror, its origin with C(lag) and C(active). Otherwise null.
      type: dict
    sources:
      description: The origins of a sourcing stream, each with C(lag) and C(active).
      type: list
      elements: dict
    consumers:
      description:
        - Its consumers, sorted by name. Each has C(name), C(config), C(created), C(delivered), C(ack_floor),
          C(num_ack_pending), C(num_redelivered), C(num_pending), C(cluster) and C(priority_groups).
        - Not there with O(consumers=false).
      type: list
      elements: dict
unanswered:
  description:
    - Chosen streams and consumers that exist, while no server that has them answers. Each has C(stream), C(consumer)
      and C(reason). C(consumer) is null for a stream. C(reason) is empty if the server reports none.
  returned: success
  type: list
  elements: dict
duration:
  description: How long the module took, in seconds.
  returned: always
  type: float
error:
  description: A stable word for what went wrong.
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.info import INFO, info
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.result_file import RESULT


def main():
    """Run the module."""
    run_module(INFO.merge(RESULT), info)


if __name__ == "__main__":
    main()
