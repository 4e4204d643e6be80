#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Make a JetStream stream as declared."""

DOCUMENTATION = r"""
module: jetstream_stream
short_description: Manage JetStream streams
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Creates, updates or deletes a stream. The module is idempotent, and omitted fields keep their current values by
    default.
  - Each stream configuration field has an option of the same name. Options accept durations such as V(10m), sizes such
    as V(10GiB), and plain numbers.
  - Before making changes, the module checks that the server accepts the configuration, and counts the messages that
    would be deleted.
  - Fields can be updated in place unless their option says otherwise. Lowering O(max_msgs), O(max_msgs_per_subject),
    O(max_bytes) or O(max_age) can delete messages.
options:
  name:
    description: Name of the stream.
    type: str
    required: true
    aliases: [stream]
  description:
    description: Description of the stream.
    type: str
  subjects:
    description:
      - Subjects that the stream listens on. A new stream defaults to its own name.
      - Removing a subject does not delete its stored messages.
    type: list
    elements: str
  retention:
    description:
      - Retention policy. V(limits) deletes messages when a limit is reached. V(interest) also deletes them once all
        consumers acknowledge them, and V(workqueue) once one consumer does.
      - Changing an existing stream to or from V(workqueue) requires O(recreate=backup).
    type: str
    choices: [limits, interest, workqueue]
  storage:
    description: Storage type. Changing it on an existing stream requires O(recreate=backup).
    type: str
    choices: [file, memory]
  num_replicas:
    description: Number of replicas, from 1 to 5.
    type: int
  placement:
    description: Placement constraints for the stream's replicas. An empty value removes them.
    type: dict
    suboptions:
      cluster:
        description: Name of the cluster.
        type: str
      tags:
        description: Tags that each server must have.
        type: list
        elements: str
  max_msgs:
    description: Maximum number of messages, or V(-1) for no limit.
    type: int
  max_msgs_per_subject:
    description: Maximum number of messages per subject, or V(-1) for no limit.
    type: int
  max_bytes:
    description: Maximum stream size, such as V(10GiB), or V(-1) for no limit.
    type: str
  max_age:
    description: Maximum message age, such as V(7d), or V(0) for no limit. A plain number is in seconds.
    type: str
  max_msg_size:
    description: Maximum message size, such as V(1MiB), or V(-1) for no limit.
    type: str
  max_consumers:
    description: Maximum number of consumers, or V(-1) for no limit. Updating it requires nats-server 2.12 or later.
    type: int
  discard:
    description: Discard policy for a full stream. V(old) deletes the oldest messages, and V(new) rejects new ones.
    type: str
    choices: [old, new]
  discard_new_per_subject:
    description: >-
      Whether to reject new messages on a subject that has reached O(max_msgs_per_subject). Requires O(discard=new).
    type: bool
  duplicate_window:
    description: Length of the message deduplication window, such as V(2m).
    type: str
  compression:
    description: Compression algorithm for messages on disk.
    type: str
    choices: [none, s2]
  allow_direct:
    description: Whether every replica may serve direct get requests.
    type: bool
  allow_rollup_hdrs:
    description: Whether a rollup message may replace all earlier messages on its subject or in the stream.
    type: bool
  allow_msg_ttl:
    description: Whether to allow per-message TTLs. Cannot be disabled once enabled. Requires nats-server 2.11 or later.
    type: bool
  subject_delete_marker_ttl:
    description: >-
      Time to live for the delete marker added when a subject's last message expires. Requires nats-server 2.11 or
      later.
    type: str
  allow_msg_counter:
    description: >-
      Whether each subject is a counter. Cannot be changed on an existing stream. Requires nats-server 2.12 or later.
    type: bool
  allow_atomic:
    description: Whether to allow atomic batch publishing. Requires nats-server 2.12 or later.
    type: bool
  allow_msg_schedules:
    description: >-
      Whether to allow scheduled messages. Cannot be disabled once enabled. Requires nats-server 2.12 or later.
    type: bool
  allow_batched:
    description: Whether to allow fast batch publishing. Requires nats-server 2.14 or later.
    type: bool
  persist_mode:
    description:
      - Whether messages are written before (V(default)) or after (V(async)) they are acknowledged. Cannot be changed on
        an existing stream. Requires nats-server 2.12 or later.
    type: str
    choices: [default, async]
  deny_delete:
    description: Whether to reject requests to delete individual messages. Cannot be disabled once enabled.
    type: bool
  deny_purge:
    description: Whether to reject requests to purge the stream. Cannot be disabled once enabled.
    type: bool
  sealed:
    description: >-
      Whether to seal the stream, which makes it and its messages read-only. Sealing is permanent, and disables
      O(max_age) and O(allow_rollup_hdrs).
    type: bool
  no_ack:
    description: Whether to disable publish acknowledgements.
    type: bool
  first_seq:
    description: Sequence of the first message. Applies only to a stream that has never stored a message.
    type: int
  mirror:
    description:
      - The origin stream to mirror. Converting an existing stream to a mirror requires O(recreate=backup).
      - An empty value promotes a mirror to a regular stream, which requires nats-server 2.12 or later. In that case,
        also set O(subjects).
    type: dict
    suboptions: &origin
      name:
        description: Name of the origin stream.
        type: str
      opt_start_seq:
        description: First sequence to replicate.
        type: int
      opt_start_time:
        description: Time from which to replicate, such as V(2026-11-22T10:15:00Z).
        type: str
      filter_subject:
        description: Subject filter that selects the messages to replicate.
        type: str
      subject_transforms:
        description: Replicate only messages that match C(src), and store them under C(dest).
        type: list
        elements: dict
        suboptions: &transform
          src:
            description: Source subject pattern, which may contain wildcards.
            type: str
          dest:
            description: Destination subject pattern.
            type: str
      external:
        description: Access to an origin stream in another account or domain.
        type: dict
        suboptions:
          api:
            description: JetStream API prefix of the origin, such as V($JS.hub.API).
            type: str
          deliver:
            description: Delivery subject prefix.
            type: str
      consumer:
        description: The consumer to use for replication, in JetStream API format. Requires nats-server 2.14 or later.
        type: dict
  mirror_direct:
    description: Whether the mirror may serve direct get requests for its origin stream.
    type: bool
  sources:
    description: Origin streams whose messages are replicated into this stream.
    type: list
    elements: dict
    suboptions: *origin
  subject_transform:
    description: Subject transform applied to messages before they are stored. An empty value removes it.
    type: dict
    suboptions: *transform
  republish:
    description: Republish each stored message to another subject. An empty value disables republishing.
    type: dict
    suboptions:
      src:
        description: Subjects to republish. Defaults to all subjects.
        type: str
      dest:
        description: Destination subject pattern.
        type: str
      headers_only:
        description: Whether to republish only headers, without payloads.
        type: bool
  consumer_limits:
    description: Limits and defaults for the stream's consumers.
    type: dict
    suboptions:
      inactive_threshold:
        description: Maximum period of inactivity before a consumer is deleted.
        type: str
      max_ack_pending:
        description: Maximum number of unacknowledged messages per consumer.
        type: int
  metadata:
    description: User-defined key-value pairs. They replace all existing user-defined metadata.
    type: dict
  config:
    description:
      - A raw configuration, either the output of C(nats stream info --json) or its C(config) object. Other options
        override its fields. It can supply O(name).
      - Also use this option for fields of newer servers that have no module option.
      - Use JetStream API field names and units. Durations are in nanoseconds.
    type: dict
notes:
  - In O(config), a duration without a unit is in nanoseconds. In other options it is in seconds, except as the next
    two notes describe. The same rules apply to consumers and buckets. Add a unit to avoid any doubt.
  - A number above 9,223,372,036 is read as nanoseconds. So is a multiple of 1,000,000 among options that were pasted
    from the JSON output of the C(nats) CLI.
  - Any other multiple of 1,000,000 from 100,000,000 upwards is also read as nanoseconds. The exceptions are
    O(max_age), C(inactive_threshold) and TTLs, where too short a time would delete data. There, the number is read as
    seconds, with a warning.
extends_documentation_fragment:
  - natsops.jetstream.desired
  - natsops.jetstream.progress
  - natsops.jetstream.connection
  - natsops.jetstream.attributes.full
  - natsops.jetstream.attributes.actiongroup
attributes:
  check_mode:
    details:
      - The module predicts the server's response without making changes.
      - Check mode cannot determine whether the cluster can satisfy O(placement).
  diff_mode:
    details:
      - The diff shows the changed fields in option format.
seealso:
  - module: natsops.jetstream.jetstream_stream_restore
"""

EXAMPLES = r"""
- name: Create a replicated stream that keeps orders for 30 days
  natsops.jetstream.jetstream_stream:
    name: ORDERS
    subjects: [orders.>]
    num_replicas: 3
    max_age: 30d
    max_bytes: 10GiB

- name: Create a single-replica stream from the output of `nats stream info ORDERS --json`
  natsops.jetstream.jetstream_stream:
    config: "{{ lookup('ansible.builtin.file', 'ORDERS.json') }}"
    name: ORDERS
    num_replicas: 1

- name: Move a stream to memory storage, keeping its messages and consumers
  natsops.jetstream.jetstream_stream:
    name: ORDERS
    storage: memory
    recreate: backup
    backup_path: /var/backups/natsops/replaced

- name: Back up and delete a stream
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
    - One of V(created), V(updated), V(recreated), V(deleted) or V(unchanged).
    - In check mode, changes are reported as V(would_create), V(would_update), V(would_recreate) or V(would_delete).
  type: str
  returned: success
config:
  description: The stream configuration as module options, without defaults. Empty if the stream was deleted.
  type: dict
  returned: success
changed_fields:
  description: The fields that changed, or would change in check mode.
  type: list
  elements: str
  returned: success
lost:
  description: Messages that the server deletes as a result of the change, with one entry per cause.
  type: list
  elements: dict
  returned: success
  contains:
    field:
      description: The field that causes the loss. V(state) means that the stream is deleted.
      type: str
    messages:
      description: Number of affected messages.
      type: int
    exact:
      description: Whether the count is exact. If V(false), it is an upper bound, or an estimate for O(max_bytes).
      type: bool
would_lose:
  description: The losses that caused the module to refuse the change, in the format of RV(lost).
  type: list
  elements: dict
  returned: when the change requires O(allow_data_loss)
messages:
  description: Number of messages in the stream.
  type: int
  returned: success
consumers:
  description: Number of consumers on the stream.
  type: int
  returned: success
backup:
  description: Directory of the safety backup taken before the stream was deleted.
  type: str
  returned: when a safety backup was taken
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.stream import STREAM, stream


def main():
    """Run the module."""
    run_module(STREAM, stream)


if __name__ == "__main__":
    main()
