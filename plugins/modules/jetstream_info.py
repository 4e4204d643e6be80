#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Show a JetStream account with its streams and consumers."""

DOCUMENTATION = r"""
module: jetstream_info
short_description: Gather information about a JetStream account, its streams and consumers
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Returns the configuration and state of an account's streams, and the configuration and position of their consumers.
  - Also returns the connected server, the account that the credentials belong to, and its resource usage.
  - To only test a connection or look up the account name, set O(streams=[]).
options:
  streams:
    description:
      - Names or glob patterns of the streams to return. Names that do not exist are ignored.
      - An empty list returns no streams.
    type: list
    elements: str
    default: ["*"]
  consumers:
    description:
      - Whether to include consumers. This adds one request per stream that has consumers.
    type: bool
    default: true
extends_documentation_fragment:
  - natsops.jetstream.result
  - natsops.jetstream.connection
  - natsops.jetstream.attributes.full
  - natsops.jetstream.attributes.actiongroup
attributes:
  diff_mode:
    support: N/A
"""

EXAMPLES = r"""
- name: Look up the account for a credentials file
  natsops.jetstream.jetstream_info:
    servers: tls://n1.example.net:4222
    credentials: /etc/nats/backup.creds
    streams: []
  register: connected

- name: Show the account
  ansible.builtin.debug:
    msg: "{{ connected.account }} on {{ connected.server.name }}"

- name: Gather information about selected streams
  natsops.jetstream.jetstream_info:
    context: app
    streams: [ORDERS, "METRICS_*"]
    result_file: none
  register: found

- name: Show consumers with more than 1000 pending messages
  ansible.builtin.debug:
    msg: "{{ found.streams | map(attribute='consumers') | flatten | selectattr('num_pending', '>', 1000) | map(attribute='name') }}"

- name: Copy a stream's configuration to a new stream
  natsops.jetstream.jetstream_stream: "{{ found.streams[0].declared | combine({'name': 'ORDERS_TEST', 'subjects': ['test.orders.>']}) }}"
"""

RETURN = r"""
account:
  description: Name of the account. In operator mode before nats-server 2.12, this is the account ID.
  returned: success
  type: str
  sample: APP
account_id:
  description: Account ID. It differs from RV(account) only in operator mode.
  returned: success
  type: str
  sample: APP
user:
  description: The connected user, as reported by the server.
  returned: success
  type: str
server:
  description: The connected server.
  returned: success
  type: dict
  contains:
    name:
      description: Server name.
      type: str
    version:
      description: Server version.
      type: str
    cluster:
      description: Cluster name. Empty for a standalone server.
      type: str
    domain:
      description: JetStream domain. Empty if none is configured.
      type: str
usage:
  description: The account's current resource usage.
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
      description: File storage used, in bytes.
      type: int
    memory:
      description: Memory storage used, in bytes.
      type: int
limits:
  description: Account limits, as reported by the server. V(-1) means no limit.
  returned: success
  type: dict
streams:
  description: The selected streams, sorted by name. Streams in RV(unanswered) are excluded.
  returned: success
  type: list
  elements: dict
  contains:
    name:
      description: Name of the stream.
      type: str
    config:
      description: Stream configuration, as reported by the server. Durations are in nanoseconds and sizes in bytes.
      type: dict
    declared:
      description:
        - Stream configuration as options for M(natsops.jetstream.jetstream_stream).
      type: dict
    state:
      description: >-
        Stream state, as reported by the server, including C(messages), C(bytes), C(first_seq) and C(last_seq).
      type: dict
    created:
      description: Creation time.
      type: str
    cluster:
      description: The stream's C(leader) and C(replicas). V(null) on a standalone server.
      type: dict
    mirror:
      description: For a mirror, the origin stream with C(lag) and C(active). Otherwise V(null).
      type: dict
    sources:
      description: The origins of a sourcing stream, each with C(lag) and C(active).
      type: list
      elements: dict
    consumers:
      description:
        - The stream's consumers, sorted by name. Each has C(name), C(config), C(created), C(delivered), C(ack_floor),
          C(num_ack_pending), C(num_redelivered), C(num_pending), C(cluster) and C(priority_groups).
        - Omitted if O(consumers=false).
      type: list
      elements: dict
unanswered:
  description:
    - Selected streams and consumers that exist, but whose servers do not respond.
    - Each entry has C(stream), C(consumer) and C(reason). C(consumer) is V(null) for a stream. C(reason) is empty if
      the server reports none.
  returned: success
  type: list
  elements: dict
duration:
  description: Module run time, in seconds.
  returned: always
  type: float
error:
  description: Stable error code. See C(docs/errors.md).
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.info import INFO, info
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.result_file import RESULT


def main():
    """Run the module."""
    run_module(INFO.merge(RESULT), info)


if __name__ == "__main__":
    main()
