#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Make a durable JetStream consumer as declared."""

DOCUMENTATION = r"""
module: jetstream_consumer
short_description: Manage durable JetStream consumers
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Creates, updates or deletes a durable consumer. The module is idempotent, and omitted fields keep their current
    values by default.
  - Each consumer configuration field has an option of the same name. Options accept durations such as V(10m), sizes
    such as V(1MiB), and plain numbers.
  - To change an immutable field such as O(ack_policy), the module recreates the consumer at its current position. No
    messages are lost, even during concurrent publishing. Delivery resumes at the first unacknowledged message, so later
    acknowledged messages may be redelivered.
  - The immutable fields are O(deliver_policy), O(opt_start_seq), O(opt_start_time), O(ack_policy), O(replay_policy),
    O(max_waiting), O(mem_storage), O(deliver_subject), O(flow_control) and O(idle_heartbeat).
  - A work queue consumer is also recreated if a wider filter matches messages that are already queued.
  - The module validates the configuration with the server before making changes.
options:
  stream:
    description: Name of the stream that the consumer reads.
    type: str
    required: true
  name:
    description: Name of the consumer.
    type: str
    required: true
    aliases: [consumer]
  description:
    description: Description of the consumer.
    type: str
  deliver_policy:
    description:
      - Where a new consumer starts in the stream.
      - Changing this option does not move an existing consumer. To start from another position, delete the consumer
        first with O(state=absent).
    type: str
    choices: [all, last, new, by_start_sequence, by_start_time, last_per_subject]
  opt_start_seq:
    description: Start sequence for O(deliver_policy=by_start_sequence).
    type: int
  opt_start_time:
    description: Start time for O(deliver_policy=by_start_time), such as V(2026-11-22T10:15:00Z).
    type: str
  ack_policy:
    description:
      - Whether clients acknowledge messages individually (V(explicit)), cumulatively (V(all)) or not at all (V(none)).
        New consumers default to V(explicit).
      - V(flow_control) is for consumers that feed mirrors and sourcing streams. It requires nats-server 2.14 or later.
    type: str
    choices: [explicit, all, none, flow_control]
  ack_wait:
    description: How long the server waits for an acknowledgement before redelivering a message, such as V(30s).
    type: str
  max_deliver:
    description: Maximum number of delivery attempts per message, or V(-1) for no limit.
    type: int
  backoff:
    description: Delays before successive redeliveries. The first value overrides O(ack_wait).
    type: list
    elements: str
  filter_subjects:
    description: Subjects to deliver. An empty list delivers all subjects.
    type: list
    elements: str
  filter_subject:
    description: A single subject to deliver, as an alternative to O(filter_subjects).
    type: str
  replay_policy:
    description: >-
      Whether to deliver messages as fast as possible (V(instant)) or at their original publishing rate (V(original)).
    type: str
    choices: [instant, original]
  sample_freq:
    description: Percentage of acknowledgements that the server samples for monitoring, such as V(20%).
    type: str
  rate_limit_bps:
    description: Maximum delivery rate in bits per second, or V(0) for no limit. Applies only to push consumers.
    type: int
  max_ack_pending:
    description: Maximum number of unacknowledged messages, or V(-1) for no limit.
    type: int
  max_waiting:
    description: Maximum number of waiting pull requests. Applies only to pull consumers.
    type: int
  max_batch:
    description: Maximum number of messages per pull request, or V(0) for no limit.
    type: int
  max_expires:
    description: Maximum expiry time of a pull request, or V(0) for no limit.
    type: str
  max_bytes:
    description: Maximum number of bytes per pull request, or V(0) for no limit.
    type: str
  headers_only:
    description: Whether to deliver only message headers, without payloads.
    type: bool
  inactive_threshold:
    description: Period of inactivity after which the server deletes the consumer. V(0) disables this.
    type: str
  num_replicas:
    description: Number of replicas for the consumer state. V(0) inherits the stream's replica count.
    type: int
  mem_storage:
    description: Whether to store the consumer state in memory.
    type: bool
  deliver_subject:
    description: Delivery subject of a push consumer. An empty value makes it a pull consumer.
    type: str
  deliver_group:
    description: The queue group whose members share the messages of a push consumer.
    type: str
  flow_control:
    description: Whether to enable flow control. Applies only to push consumers, and requires O(idle_heartbeat).
    type: bool
  idle_heartbeat:
    description: Interval at which the server sends heartbeats to the client of an idle push consumer.
    type: str
  pause_until:
    description:
      - Pause delivery until this time, such as V(2026-11-22T10:15:00Z). A time in the past resumes delivery.
      - Requires nats-server 2.11 or later.
    type: str
  priority_groups:
    description: Client groups to which O(priority_policy) applies. Requires nats-server 2.11 or later.
    type: list
    elements: str
  priority_policy:
    description: >-
      How to prioritize clients within a group. Requires nats-server 2.11 or later, or 2.12 for V(prioritized).
    type: str
    choices: [none, overflow, pinned_client, prioritized]
  priority_timeout:
    description: >-
      Time without a pull request after which another client is pinned. Applies to O(priority_policy=pinned_client).
      Requires nats-server 2.11 or later.
    type: str
  metadata:
    description: User-defined key-value pairs. They replace all existing user-defined metadata.
    type: dict
  config:
    description:
      - A raw configuration, either the output of C(nats consumer info --json) or its C(config) object. Other options
        override its fields. It can supply O(name), and the full output can also supply O(stream).
      - Also use this option for fields of newer servers that have no module option.
      - Use JetStream API field names and units. Durations are in nanoseconds.
    type: dict
  state:
    description: V(present) creates or updates the consumer. V(absent) deletes it.
    type: str
    choices: [present, absent]
    default: present
  purge_unset:
    description:
      - Whether to treat the declaration as complete, and reset omitted fields to their defaults.
      - If V(false), omitted fields keep their current values.
    type: bool
    default: false
  force:
    description:
      - Whether O(state=absent) may delete a consumer with outstanding messages in a work queue or interest stream. An
        interest stream then deletes the messages that no other consumer needs.
      - Other streams keep their messages, so deleting their consumers does not require O(force).
    type: bool
    default: false
  allow_data_loss:
    description:
      - Whether a change, such as a narrower filter, may leave messages in a work queue or interest stream without a
        consumer. An interest stream deletes those messages.
      - If V(false), the module fails and reports the number of affected messages. With O(state=absent), V(true) is
        equivalent to O(force=true).
    type: bool
    default: false
    version_added: 1.1.0
  wait_timeout:
    description:
      - Maximum time to wait for a replica change to complete, in seconds.
      - On timeout, the module fails. The change continues on the servers, and the next run waits for it again.
    type: float
    default: 600.0
    version_added: 1.1.0
extends_documentation_fragment:
  - natsops.jetstream.progress
  - natsops.jetstream.connection
  - natsops.jetstream.attributes.full
  - natsops.jetstream.attributes.actiongroup
attributes:
  check_mode:
    details:
      - The module predicts the server's response without making changes.
  diff_mode:
    details:
      - The diff shows the changed fields in option format. For a recreated consumer, it also shows the start position.
notes:
  - While a consumer is recreated, its clients may receive errors for a few milliseconds and must retry.
  - Before nats-server 2.14, the server cannot reposition a consumer. A recreated consumer then starts by sequence, and
    its metadata records the declared deliver policy.
  - If a run is interrupted while recreating a consumer, run it again. The consumer position is saved in the stream
    metadata.
  - The module does not modify ephemeral consumers, but can delete them with O(state=absent).
seealso:
  - module: natsops.jetstream.jetstream_stream
"""

EXAMPLES = r"""
- name: Create a consumer for paid orders
  natsops.jetstream.jetstream_consumer:
    stream: ORDERS
    name: billing
    filter_subject: orders.paid
    ack_wait: 1m
    max_deliver: 5

- name: Pause a consumer during maintenance
  natsops.jetstream.jetstream_consumer:
    stream: ORDERS
    name: billing
    pause_until: "2026-11-22T10:15:00Z"

- name: Delete a consumer
  natsops.jetstream.jetstream_consumer:
    stream: ORDERS
    name: old_billing
    state: absent
"""

RETURN = r"""
stream:
  description: Name of the stream.
  type: str
  returned: success
consumer:
  description: Name of the consumer.
  type: str
  returned: success
status:
  description:
    - One of V(created), V(updated), V(recreated), V(deleted) or V(unchanged).
    - In check mode, changes are reported as V(would_create), V(would_update), V(would_recreate) or V(would_delete).
  type: str
  returned: success
config:
  description: The consumer configuration as module options, without defaults. Empty if the consumer was deleted.
  type: dict
  returned: success
changed_fields:
  description: The fields that changed, or would change in check mode.
  type: list
  elements: str
  returned: success
lost:
  description: Messages that the change leaves without a consumer, with one entry per cause.
  type: list
  elements: dict
  returned: success
  version_added: 1.1.0
  contains:
    field:
      description: The field that causes the loss. V(state) means that the consumer is deleted.
      type: str
    messages:
      description: Number of affected messages.
      type: int
    exact:
      description: Whether the count is exact. If V(false), it is an upper bound.
      type: bool
would_lose:
  description: The losses that caused the module to refuse the change, in the format of RV(lost).
  type: list
  elements: dict
  returned: when the change requires O(allow_data_loss)
  version_added: 1.1.0
next_sequence:
  description: The consumer position, as a stream sequence. A recreated consumer starts here.
  type: int
  returned: when the consumer is deleted or recreated
unacknowledged:
  description:
    - Number of delivered but unacknowledged messages. A recreated consumer redelivers them.
  type: int
  returned: when the consumer is deleted or recreated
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.consumer import CONSUMER, consumer
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module


def main():
    """Run the module."""
    run_module(CONSUMER, consumer)


if __name__ == "__main__":
    main()
