#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Make an object bucket as declared."""

DOCUMENTATION = r"""
module: jetstream_object_bucket
short_description: Manage JetStream object store buckets
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Creates, updates or deletes an object store bucket. The module is idempotent, and omitted options keep their current
    values by default.
  - Buckets are identical to those created by C(nats object add) and the official client libraries.
  - Options accept durations such as V(10m), sizes such as V(10GiB), and plain numbers.
  - Before making changes, the module checks that the server accepts the options, and counts the messages that would be
    deleted.
  - In the bucket's stream, O(ttl) is C(max_age), O(max_bucket_size) is C(max_bytes), and O(replicas) is
    C(num_replicas).
options:
  ttl:
    description: Time to live for objects, such as V(7d). A plain number is in seconds, and V(0) disables expiry.
    type: str
  max_bucket_size:
    description:
      - Maximum bucket size, such as V(10GiB), or V(-1) for no limit. A full bucket rejects new objects.
    type: str
  compression:
    description: Whether to compress objects on disk.
    type: bool
extends_documentation_fragment:
  - natsops.jetstream.desired.bucket
  - natsops.jetstream.desired
  - natsops.jetstream.progress
  - natsops.jetstream.connection
  - natsops.jetstream.attributes
  - natsops.jetstream.attributes.actiongroup
  - natsops.jetstream.placement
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
  description: Name of the bucket's backing stream.
  type: str
  returned: success
status:
  description:
    - One of V(created), V(updated), V(recreated), V(deleted) or V(unchanged).
    - In check mode, changes are reported as V(would_create), V(would_update), V(would_recreate) or V(would_delete).
  type: str
  returned: success
config:
  description: The bucket configuration as module options, without defaults. Empty if the bucket was deleted.
  type: dict
  returned: success
changed_fields:
  description:
    - The options that changed, or would change in check mode.
    - With O(purge_unset), the list can include stream fields that have no option, such as C(allow_direct).
  type: list
  elements: str
  returned: success
lost:
  description: Data that the server deletes as a result of the change, with one entry per cause.
  type: list
  elements: dict
  returned: success
  contains:
    field:
      description: The option that causes the loss. V(state) means that the bucket is deleted.
      type: str
    messages:
      description: Number of affected messages. Each message holds part of an object.
      type: int
    exact:
      description: Whether the count is exact. If V(false), it is an upper bound.
      type: bool
would_lose:
  description: The losses that caused the module to refuse the change, in the format of RV(lost).
  type: list
  elements: dict
  returned: when the change requires O(allow_data_loss)
backup:
  description: Directory of the safety backup taken before the bucket was deleted.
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.buckets import OBJECT_BUCKET, object_bucket
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module


def main():
    """Run the module."""
    run_module(OBJECT_BUCKET, object_bucket)


if __name__ == "__main__":
    main()
