#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Make a durable JetStream consumer as declared."""

DOCUMENTATION = r"""
module: jetstream_consumer
short_description: Create, change or delete a durable JetStream consumer
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Makes a durable consumer as you declare it. Fields that you leave out stay as they are.
  - Each field of the server's configuration has an option of the same name. Durations such as V(10m) and sizes such as
    V(1MiB) work, and plain numbers too.
  - The server cannot change some fields of a consumer, for example O(ack_policy). Then the module deletes the consumer
    and creates it again at its position. No message is lost, also if messages come meanwhile. The consumer begins with
    the first message that is not acknowledged. Later ones can come again, although they are acknowledged.
  - A consumer of a work queue is also created again if a wider filter matches jobs that already wait.
  - Before the module changes anything, it asks the server whether it accepts the configuration.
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
    description: A text about the consumer.
    type: str
  deliver_policy:
    description:
      - Where a new consumer begins.
      - An existing consumer keeps its position if you change this. To begin somewhere else, delete it first with
        O(state=absent).
    type: str
    choices: [all, last, new, by_start_sequence, by_start_time, last_per_subject]
  opt_start_seq:
    description: The first sequence, with O(deliver_policy=by_start_sequence).
    type: int
  opt_start_time:
    description: Time of the first message, such as V(2026-11-22T10:15:00Z), with O(deliver_policy=by_start_time).
    type: str
  ack_policy:
    description:
      - Whether clients acknowledge each message (V(explicit)), the last of several (V(all)), or none (V(none)). A new
        consumer has V(explicit).
      - V(flow_control) is for consumers that other streams copy with. It needs nats-server 2.14.
    type: str
    choices: [explicit, all, none, flow_control]
  ack_wait:
    description: How long the server waits for an acknowledgement before it delivers a message again, such as V(30s).
    type: str
  max_deliver:
    description: How often a message is delivered at most, V(-1) for no limit.
    type: int
  backoff:
    description: The waiting times before each further delivery, instead of O(ack_wait). The first one replaces it.
    type: list
    elements: str
  filter_subjects:
    description: Deliver only messages of these subjects. An empty list delivers all.
    type: list
    elements: str
  filter_subject:
    description: The same for one subject.
    type: str
  replay_policy:
    description: Deliver messages at once (V(instant)), or at the pace at which they were published (V(original)).
    type: str
    choices: [instant, original]
  sample_freq:
    description: How many acknowledgements in a hundred the server reports, such as V(20%).
    type: str
  rate_limit_bps:
    description: The most bits for each second, V(0) for no limit. Only for push consumers.
    type: int
  max_ack_pending:
    description: How many messages may wait for their acknowledgement, V(-1) for no limit.
    type: int
  max_waiting:
    description: How many requests for messages may wait. Only for pull consumers.
    type: int
  max_batch:
    description: The most messages for one request, V(0) for no limit.
    type: int
  max_expires:
    description: The longest time that a request may wait, V(0) for no limit.
    type: str
  max_bytes:
    description: The most bytes for one request, V(0) for no limit.
    type: str
  headers_only:
    description: Deliver only the headers of messages.
    type: bool
  inactive_threshold:
    description: Delete the consumer when no client has used it for so long, V(0) for never.
    type: str
  num_replicas:
    description: Number of servers that keep its state. V(0) takes the number of the stream.
    type: int
  mem_storage:
    description: Keep its state in memory.
    type: bool
  deliver_subject:
    description: The subject to which the server sends the messages. An empty value makes it a pull consumer.
    type: str
  deliver_group:
    description: The queue group whose members share the messages of a push consumer.
    type: str
  flow_control:
    description: Let the client slow the server down. Only for push consumers, with O(idle_heartbeat).
    type: bool
  idle_heartbeat:
    description: How often the server sends a sign of life to a client of a push consumer without messages.
    type: str
  pause_until:
    description:
      - Deliver nothing until this time, such as V(2026-11-22T10:15:00Z). A time that is over ends the pause.
      - It needs nats-server 2.11.
    type: str
  priority_groups:
    description: The groups of clients that O(priority_policy) is about. It needs nats-server 2.11.
    type: list
    elements: str
  priority_policy:
    description: Which clients of a group get messages first. It needs nats-server 2.11, and V(prioritized) needs 2.12.
    type: str
    choices: [none, overflow, pinned_client, prioritized]
  priority_timeout:
    description: After how long without a request another client takes over, with O(priority_policy=pinned_client).
    type: str
  metadata:
    description: Your own names and values. They replace all earlier ones.
    type: dict
  config:
    description:
      - The output of C(nats consumer info --json), or only its C(config). Other options override its fields.
        It also stands in for O(name), and the whole output for O(stream).
      - Or only fields that a newer server knows and this module does not.
      - Use the names and units of the JetStream API, in which durations are nanoseconds.
    type: dict
  state:
    description: V(present) makes the consumer as declared. V(absent) deletes it.
    type: str
    choices: [present, absent]
    default: present
  purge_unset:
    description:
      - Whether the declaration is complete. Then each field without an option gets its default.
      - With V(false), such a field stays as it is.
    type: bool
    default: false
  force:
    description:
      - Whether O(state=absent) also deletes a consumer that still needs messages of an interest or work-queue stream.
        The server deletes messages of an interest stream that no other consumer needs.
      - Other streams keep their messages. There, the module deletes the consumer without O(force).
    type: bool
    default: false
  allow_data_loss:
    description:
      - Whether a change may take the last consumer from messages of an interest or work-queue stream, for example by a
        narrower filter. An interest stream deletes such messages.
      - With V(false), the module counts these messages and fails. With O(state=absent), V(true) works like O(force).
    type: bool
    default: false
    version_added: 1.1.0
  wait_timeout:
    description:
      - The longest time to wait until the servers have carried out a change of replicas, in seconds.
      - After that time the module fails. The servers go on, and the next run waits again.
    type: float
    default: 600.0
    version_added: 1.1.0
extends_documentation_fragment:
  - natsops.jetstream.progress
  - natsops.jetstream.connection
  - natsops.jetstream.attributes
  - natsops.jetstream.attributes.actiongroup
attributes:
  check_mode:
    support: full
    details:
      - The module says what the server would answer. It changes nothing.
  diff_mode:
    support: full
    details:
      - The fields that change, as you declare them. If the consumer is created again, the diff says where it begins.
  idempotent:
    support: full
notes:
  - While a consumer is created again, its clients can get an error for some milliseconds, and have to ask again.
  - If the server cannot move the new consumer to its position, the consumer starts by sequence, and its metadata has the
    deliver policy that you declared. That is so before nats-server 2.14.
  - If a run is killed while it creates a consumer again, run it again. The stream's metadata has the position.
  - The module leaves ephemeral consumers alone, except that it deletes them with O(state=absent).
seealso:
  - module: natsops.jetstream.jetstream_stream
"""

EXAMPLES = r"""
- name: Let the billing application read all orders
  natsops.jetstream.jetstream_consumer:
    stream: ORDERS
    name: billing
    filter_subject: orders.paid
    ack_wait: 1m
    max_deliver: 5

- name: Stop the deliveries until the maintenance is over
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
    - C(created), C(updated), C(recreated), C(deleted) or C(unchanged).
    - In check mode C(would_create), C(would_update), C(would_recreate) or C(would_delete).
  type: str
  returned: success
config:
  description: The configuration of the consumer as you can declare it, without defaults. Empty if it is deleted.
  type: dict
  returned: success
changed_fields:
  description: The fields that were changed, or would be.
  type: list
  elements: str
  returned: success
lost:
  description: The messages that lose their last consumer because of the change. There is one entry for each reason.
  type: list
  elements: dict
  returned: success
  version_added: 1.1.0
  contains:
    field:
      description: The field that does it. C(state) means that the consumer is deleted.
      type: str
    messages:
      description: The number of messages.
      type: int
    exact:
      description: Whether the number is exact. Otherwise it is the most that can go.
      type: bool
would_lose:
  description: The same, if the module failed because of it.
  type: list
  elements: dict
  returned: when O(allow_data_loss) is needed
  version_added: 1.1.0
next_sequence:
  description: The sequence to which the consumer has come. A consumer that is created again begins there.
  type: int
  returned: when the consumer is deleted or created again
unacknowledged:
  description:
    - How many delivered messages wait for their acknowledgement. A consumer that is created again delivers them again.
  type: int
  returned: when the consumer is deleted or created again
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.consumer import CONSUMER, consumer
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module


def main():
    """Run the module."""
    run_module(CONSUMER, consumer)


if __name__ == "__main__":
    main()
