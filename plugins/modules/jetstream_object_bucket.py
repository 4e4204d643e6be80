#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Make an object bucket as declared."""

DOCUMENTATION = r"""
module: jetstream_object_bucket
short_description: Create, change or delete an object bucket
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Makes an object bucket as you declare it. Options that you leave out stay as they are.
  - The bucket is the same that C(nats object add) and the official client libraries create, so all of them can use it.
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
  ttl:
    description: How long an object stays, such as V(7d). A plain number is in seconds, and V(0) is for ever.
    type: str
  max_bucket_size:
    description:
      - The largest size of the bucket, such as V(10GiB), V(-1) for no limit. A full bucket refuses new objects.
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
    description: Whether objects are compressed on the disk.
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
  - module: natsops.jetstream.jetstream_kv_bucket
  - module: natsops.jetstream.jetstream_stream
"""

EXAMPLES = r"""
- name: Keep reports for a year
  natsops.jetstream.jetstream_object_bucket:
    bucket: reports
    ttl: 365d
    max_bucket_size: 100GiB
    replicas: 3
    compression: true

- name: Delete a bucket if it is empty
  natsops.jetstream.jetstream_object_bucket:
    bucket: old-reports
    state: absent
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
      description: The number of messages. Each has a part of an object.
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.buckets import OBJECT_BUCKET, object_bucket
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module


def main():
    """Run the module."""
    run_module(OBJECT_BUCKET, object_bucket)


if __name__ == "__main__":
    main()
