#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Make a JetStream stream as declared."""

DOCUMENTATION = r"""
module: jetstream_stream
short_description: Create, change or delete a JetStream stream
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Makes a stream as you declare it. Fields that you leave out stay as they are.
  - Each field of the server's configuration has an option of the same name. Durations such as V(10m) and sizes such as
    V(10GiB) work, and plain numbers too.
  - Before the module changes anything, it checks whether the server accepts the configuration, and counts the messages
    that the server would delete.
options:
  name:
    description: Name of the stream.
    type: str
    required: true
    aliases: [stream]
  description:
    description: A text about the stream.
    type: str
  subjects:
    description:
      - Subjects whose messages the stream keeps. A new stream without them takes its own name as its subject.
      - Messages of removed subjects stay in the stream.
    type: list
    elements: str
  retention:
    description:
      - When the server deletes messages. With V(limits), when a limit is reached. With V(interest), also when all
        consumers have acknowledged them. With V(workqueue), when one consumer has acknowledged them.
      - An existing stream changes to V(workqueue), or back, only with O(recreate=backup).
    type: str
    choices: [limits, interest, workqueue]
  storage:
    description: Where the stream is kept. An existing stream changes it only with O(recreate=backup).
    type: str
    choices: [file, memory]
  num_replicas:
    description: Number of servers that keep a copy, from 1 to 5.
    type: int
  placement:
    description: Which servers may keep the stream. An empty value removes the placement.
    type: dict
    suboptions:
      cluster:
        description: Name of their cluster.
        type: str
      tags:
        description: Tags that they all need to have.
        type: list
        elements: str
  max_msgs:
    description: The most messages in the stream, V(-1) for no limit.
    type: int
  max_msgs_per_subject:
    description: The most messages of each subject, V(-1) for no limit.
    type: int
  max_bytes:
    description: The largest size of the stream, such as V(10GiB), V(-1) for no limit.
    type: str
  max_age:
    description: The longest time that a message stays, such as V(7d). A plain number is in seconds, and V(0) is no limit.
    type: str
  max_msg_size:
    description: The largest size of a message, such as V(1MiB), V(-1) for no limit.
    type: str
  max_consumers:
    description: The most consumers of the stream, V(-1) for no limit.
    type: int
  discard:
    description: What happens when the stream is full. V(old) deletes the oldest messages, V(new) refuses new ones.
    type: str
    choices: [old, new]
  discard_new_per_subject:
    description: Refuse new messages of a subject that has O(max_msgs_per_subject) messages. Needs O(discard=new).
    type: bool
  duplicate_window:
    description: For how long the server recognizes a message that was published twice, such as V(2m).
    type: str
  compression:
    description: How the messages are compressed on the disk.
    type: str
    choices: [none, s2]
  allow_direct:
    description: Let every replica answer requests for messages.
    type: bool
  allow_rollup_hdrs:
    description: Let a message replace all earlier ones of its subject, or of the stream.
    type: bool
  allow_msg_ttl:
    description: Let publishers set how long a message stays. It cannot be switched off. Needs nats-server 2.11.
    type: bool
  subject_delete_marker_ttl:
    description: How long a marker stays when the last message of a subject has expired. Needs nats-server 2.11.
    type: str
  allow_msg_counter:
    description: Each subject is a counter. An existing stream cannot change it. Needs nats-server 2.12.
    type: bool
  allow_atomic:
    description: Let publishers send several messages as one. Needs nats-server 2.12.
    type: bool
  allow_msg_schedules:
    description: Let publishers schedule messages. It cannot be switched off. Needs nats-server 2.12.
    type: bool
  allow_batched:
    description: Let publishers send messages in fast batches. Needs nats-server 2.14.
    type: bool
  persist_mode:
    description:
      - Whether messages are written before they are acknowledged (V(default)), or after that (V(async)). An existing
        stream cannot change it. Needs nats-server 2.12.
    type: str
    choices: [default, async]
  deny_delete:
    description: Refuse to delete single messages. It cannot be switched off.
    type: bool
  deny_purge:
    description: Refuse to purge the stream. It cannot be switched off.
    type: bool
  sealed:
    description: Refuse every change of the stream and its messages. It cannot be switched off, and it ends O(max_age) and
      O(allow_rollup_hdrs).
    type: bool
  no_ack:
    description: Do not acknowledge messages to publishers.
    type: bool
  first_seq:
    description: Sequence of the first message. It counts only for a stream that never had a message.
    type: int
  mirror:
    description:
      - The stream that this one copies. An existing stream becomes a mirror only with O(recreate=backup).
      - An empty value makes a mirror an ordinary stream. Then set O(subjects) too.
    type: dict
    suboptions: &origin
      name:
        description: Name of the stream to copy from.
        type: str
      opt_start_seq:
        description: The first sequence to copy.
        type: int
      opt_start_time:
        description: Time of the first message to copy, such as V(2026-11-22T10:15:00Z).
        type: str
      filter_subject:
        description: Copy only messages of these subjects.
        type: str
      subject_transforms:
        description: Copy only messages of the C(src) subjects, and store them under the C(dest) subjects.
        type: list
        elements: dict
        suboptions: &transform
          src:
            description: Subjects to change, with wildcards.
            type: str
          dest:
            description: What becomes of them.
            type: str
      external:
        description: Where the stream is, if it is in another account or domain.
        type: dict
        suboptions:
          api:
            description: Prefix of the JetStream API there, such as V($JS.hub.API).
            type: str
          deliver:
            description: Prefix of the subjects on which messages arrive.
            type: str
      consumer:
        description: The consumer to copy with, as in the JetStream API. Needs nats-server 2.14.
        type: dict
  mirror_direct:
    description: Let a mirror answer requests for messages of its origin.
    type: bool
  sources:
    description: Streams whose messages are copied into this one.
    type: list
    elements: dict
    suboptions: *origin
  subject_transform:
    description: Change the subjects of messages before they are stored. An empty value removes it.
    type: dict
    suboptions: *transform
  republish:
    description: Publish each message again under another subject after it is stored. An empty value removes it.
    type: dict
    suboptions:
      src:
        description: Subjects to publish again. Without it, all of them.
        type: str
      dest:
        description: The subjects to publish to.
        type: str
      headers_only:
        description: Publish only the headers.
        type: bool
  consumer_limits:
    description: Limits and defaults for the consumers of the stream.
    type: dict
    suboptions:
      inactive_threshold:
        description: The longest time that an unused consumer stays.
        type: str
      max_ack_pending:
        description: The most messages that may wait for their acknowledgement.
        type: int
  metadata:
    description: Your own names and values. They replace all earlier ones.
    type: dict
  config:
    description:
      - The output of C(nats stream info --json), or only its C(config). Other options override its fields.
        It also stands in for O(name).
      - Or only fields that a newer server knows and this module does not.
      - Use the names and units of the JetStream API, in which durations are nanoseconds.
    type: dict
extends_documentation_fragment:
  - natsops.jetstream.desired
  - natsops.jetstream.progress
  - natsops.jetstream.connection
  - natsops.jetstream.attributes
  - natsops.jetstream.attributes.actiongroup
attributes:
  check_mode:
    support: full
    details:
      - The module says what the server would answer. It changes nothing.
      - Only the servers of a cluster know whether any of them fit O(placement). The module asks them when it really runs.
  diff_mode:
    support: full
    details:
      - The fields that change, as you declare them.
  idempotent:
    support: full
seealso:
  - module: natsops.jetstream.jetstream_stream_restore
"""

EXAMPLES = r"""
- name: Keep the orders of the last 30 days
  natsops.jetstream.jetstream_stream:
    name: ORDERS
    subjects: [orders.>]
    num_replicas: 3
    max_age: 30d
    max_bytes: 10GiB

- name: Create a stream as `nats stream info ORDERS --json` has printed it, but with one replica
  natsops.jetstream.jetstream_stream:
    config: "{{ lookup('ansible.builtin.file', 'ORDERS.json') }}"
    name: ORDERS
    num_replicas: 1

- name: Move the orders into memory, with their messages and consumers
  natsops.jetstream.jetstream_stream:
    name: ORDERS
    storage: memory
    recreate: backup
    backup_path: /var/backups/natsops/replaced

- name: Delete a stream, and keep a backup
  natsops.jetstream.jetstream_stream:
    name: OLD_ORDERS
    state: absent
    force: true
    backup_path: /var/backups/natsops/replaced
"""

RETURN = r"""
stream:
  description: Name of the stream.
  type: str
  returned: success
status:
  description:
    - C(created), C(updated), C(recreated), C(deleted) or C(unchanged).
    - In check mode C(would_create), C(would_update), C(would_recreate) or C(would_delete).
  type: str
  returned: success
config:
  description: The configuration of the stream as you can declare it, without defaults. Empty if the stream is deleted.
  type: dict
  returned: success
changed_fields:
  description: The fields that were changed, or would be.
  type: list
  elements: str
  returned: success
lost:
  description: The messages that the server deletes because of the change. There is one entry for each reason.
  type: list
  elements: dict
  returned: success
  contains:
    field:
      description: The field that does it. C(state) means that the stream is deleted.
      type: str
    messages:
      description: The number of messages.
      type: int
    exact:
      description: Whether the number is exact. Otherwise it is the most that can go, or an estimate for C(max_bytes).
      type: bool
would_lose:
  description: The same, if the module failed because of it.
  type: list
  elements: dict
  returned: when O(allow_data_loss) is needed
messages:
  description: Messages in the stream.
  type: int
  returned: success
consumers:
  description: Number of consumers of the stream.
  type: int
  returned: success
backup:
  description: Directory of the backup that was made before the stream was deleted.
  type: str
  returned: when there is one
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.stream import STREAM, stream


def main():
    """Run the module."""
    run_module(STREAM, stream)


if __name__ == "__main__":
    main()
