#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Make a key-value bucket as declared."""

DOCUMENTATION = r"""
module: jetstream_kv_bucket
short_description: Create, change or delete a key-value bucket
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Makes a key-value bucket as you declare it. Options that you leave out stay as they are.
  - The bucket is the same that C(nats kv add) and the official client libraries create, so all of them can use it.
  - Durations such as V(10m) and sizes such as V(10GiB) work, and plain numbers too.
  - Before the module changes anything, it checks whether the server accepts the options, and counts what the server
    would delete.
options:
  bucket:
    description: Name of the bucket, made of letters of the English alphabet, digits, V(-) and V(_).
    type: str
    required: true
    aliases: [name]
  description:
    description: A text about the bucket.
    type: str
  history:
    description:
      - How many revisions of each key the bucket keeps, from 1 to 64. A new bucket keeps 1.
      - With a smaller number, older revisions go. The module counts them, and needs O(allow_data_loss).
    type: int
  ttl:
    description: How long a value stays, such as V(7d). A plain number is in seconds, and V(0) is for ever.
    type: str
  limit_marker_ttl:
    description:
      - How long a marker stays when a value has expired, at least V(1s). Watchers see the marker.
      - With it, clients can also set how long a single key stays. No server switches that off again, also not with V(0).
      - Needs nats-server 2.11.
    type: str
  max_value_size:
    description: The largest size of a value, such as V(64KiB), V(-1) for no limit.
    type: str
  max_bucket_size:
    description:
      - The largest size of the bucket, such as V(10GiB), V(-1) for no limit. A full bucket refuses new values.
    type: str
  storage:
    description: Where the bucket is kept. An existing bucket changes it only with O(recreate=backup).
    type: str
    choices: [file, memory]
  replicas:
    description: Number of servers that keep a copy, from 1 to 5.
    type: int
  placement:
    description: Which servers may keep the bucket. An empty value removes the placement.
    type: dict
    suboptions:
      cluster:
        description: Name of their cluster.
        type: str
      tags:
        description: Tags that they all need to have.
        type: list
        elements: str
  compression:
    description: Whether values are compressed on the disk.
    type: bool
  mirror:
    description:
      - The bucket that this one copies. Servers then answer reads of the origin from the copy, too.
      - The keys keep the name of their bucket. In another domain, give the copy the name of its origin. To copy keys
        into a bucket with another name, use O(sources).
      - An existing bucket becomes a mirror only with O(recreate=backup).
      - An empty value makes a mirror an ordinary bucket. Needs nats-server 2.12.
    type: dict
    suboptions: &origin
      name:
        description:
          - Name of the bucket to copy from.
          - An entry of O(sources) with C(subject_transforms) can copy from any stream. Then this is the name of the
            stream, such as V(KV_settings).
        type: str
      domain:
        description: JetStream domain of the bucket, if it is another one.
        type: str
      external:
        description: Where the bucket is, if it is in another account. Instead of C(domain).
        type: dict
        suboptions:
          api:
            description: Prefix of the JetStream API there, such as V($JS.hub.API).
            type: str
          deliver:
            description: Prefix of the subjects on which values arrive.
            type: str
      opt_start_seq:
        description: The first revision to copy.
        type: int
      opt_start_time:
        description: Time of the first revision to copy, such as V(2026-11-22T10:15:00Z).
        type: str
      filter_subject:
        description: Copy only these keys of a mirror's origin, such as V($KV.settings.eu.>).
        type: str
      subject_transforms:
        description:
          - Copy only messages of the C(src) subjects, and store them under the C(dest) subjects. The subject of a key is
            C($KV.<bucket>.<key>).
        type: list
        elements: dict
        suboptions:
          src:
            description: Subjects to change, with wildcards.
            type: str
          dest:
            description: What becomes of them.
            type: str
      consumer:
        description: The consumer to copy with, as in the JetStream API. Needs nats-server 2.14.
        type: dict
  sources:
    description: Buckets whose keys are copied into this one.
    type: list
    elements: dict
    suboptions: *origin
  republish:
    description: Publish each change again under another subject. An empty value removes it.
    type: dict
    suboptions:
      src:
        description: Subjects to publish again, such as V($KV.settings.>). Without it, all of them.
        type: str
      dest:
        description: The subjects to publish to.
        type: str
      headers_only:
        description: Publish only the headers.
        type: bool
  metadata:
    description: Your own names and values. They replace all earlier ones.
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
      - The options that change, as you declare them.
  idempotent:
    support: full
seealso:
  - module: natsops.jetstream.jetstream_object_bucket
  - module: natsops.jetstream.jetstream_stream
"""

EXAMPLES = r"""
- name: Keep the last five revisions of each setting
  natsops.jetstream.jetstream_kv_bucket:
    bucket: settings
    history: 5
    replicas: 3

- name: Read the settings of the hub on this side of the leafnode, too
  natsops.jetstream.jetstream_kv_bucket:
    bucket: settings
    mirror:
      name: settings
      domain: hub

- name: Delete a bucket with its keys, and keep a backup
  natsops.jetstream.jetstream_kv_bucket:
    bucket: old-settings
    state: absent
    force: true
    backup_path: /var/backups/natsops/replaced
"""

RETURN = r"""
bucket:
  description: Name of the bucket.
  type: str
  returned: success
stream:
  description: Name of the stream that has its data.
  type: str
  returned: success
status:
  description:
    - C(created), C(updated), C(recreated), C(deleted) or C(unchanged).
    - In check mode C(would_create), C(would_update), C(would_recreate) or C(would_delete).
  type: str
  returned: success
config:
  description: The bucket as you can declare it, without defaults. Empty if it is deleted.
  type: dict
  returned: success
changed_fields:
  description:
    - The options that were changed, or would be.
    - With O(purge_unset), it can have fields of the stream that have no option, such as C(allow_direct).
  type: list
  elements: str
  returned: success
lost:
  description: What the server deletes because of the change. There is one entry for each reason.
  type: list
  elements: dict
  returned: success
  contains:
    field:
      description: The option that does it. C(state) means that the bucket is deleted.
      type: str
    messages:
      description: The number of revisions.
      type: int
    exact:
      description: Whether the number is exact. Otherwise it is the most that can go.
      type: bool
would_lose:
  description: The same, if the module failed because of it.
  type: list
  elements: dict
  returned: when O(allow_data_loss) is needed
backup:
  description: Directory of the backup that was made before the bucket was deleted.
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.buckets import KV_BUCKET, kv_bucket
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module


def main():
    """Run the module."""
    run_module(KV_BUCKET, kv_bucket)


if __name__ == "__main__":
    main()
