#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Make a key-value bucket as declared."""

DOCUMENTATION = r"""
module: jetstream_kv_bucket
short_description: Manage JetStream key-value buckets
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Creates, updates or deletes a key-value (KV) bucket. The module is idempotent, and omitted options keep their
    current values by default.
  - Buckets are identical to those created by C(nats kv add) and the official client libraries.
  - Options accept durations such as V(10m), sizes such as V(10GiB), and plain numbers.
  - Before making changes, the module checks that the server accepts the options, and counts the revisions that would be
    deleted.
  - In the bucket's stream, O(history) is C(max_msgs_per_subject), O(ttl) is C(max_age), O(limit_marker_ttl) is
    C(subject_delete_marker_ttl), O(max_value_size) is C(max_msg_size), O(max_bucket_size) is C(max_bytes), and
    O(replicas) is C(num_replicas).
options:
  history:
    description:
      - Number of revisions to keep per key, from 1 to 64. New buckets default to V(1).
      - Lowering this value deletes older revisions. The module counts them and requires O(allow_data_loss).
    type: int
  ttl:
    description: Time to live for values, such as V(7d). A plain number is in seconds, and V(0) disables expiry.
    type: str
  limit_marker_ttl:
    description:
      - Time to live for the marker that notifies watchers of an expired value. The minimum is V(1s).
      - Setting this option also enables per-key TTLs, which cannot be disabled again, even with V(0).
      - Requires nats-server 2.11 or later.
    type: str
  max_value_size:
    description: Maximum value size, such as V(64KiB), or V(-1) for no limit.
    type: str
  max_bucket_size:
    description:
      - Maximum bucket size, such as V(10GiB), or V(-1) for no limit. A full bucket rejects new values.
    type: str
  compression:
    description: Whether to compress values on disk.
    type: bool
  mirror:
    description:
      - The origin bucket to mirror. The mirror also serves reads for the origin.
      - Mirrored keys keep the origin's bucket name. In another domain, use the same name for the mirror and its origin.
        To copy keys into a bucket with a different name, use O(sources).
      - Converting an existing bucket to a mirror requires O(recreate=backup).
      - An empty value promotes a mirror to a regular bucket, which requires nats-server 2.12 or later.
    type: dict
    suboptions: &origin
      name:
        description:
          - Name of the origin bucket.
          - An O(sources) entry with C(subject_transforms) can source from any stream. In that case, specify the stream
            name, such as V(KV_settings).
        type: str
      domain:
        description: JetStream domain of the origin bucket, if it is in another domain.
        type: str
      external:
        description: Access to an origin bucket in another account. Use this instead of C(domain).
        type: dict
        suboptions:
          api:
            description: JetStream API prefix of the origin, such as V($JS.hub.API).
            type: str
          deliver:
            description: Delivery subject prefix.
            type: str
      opt_start_seq:
        description: First revision to replicate.
        type: int
      opt_start_time:
        description: Time from which to replicate, such as V(2026-11-22T10:15:00Z).
        type: str
      filter_subject:
        description: Subject filter that selects the keys to mirror, such as V($KV.settings.eu.>).
        type: str
      subject_transforms:
        description:
          - Replicate only messages that match C(src), and store them under C(dest). A key's subject is
            C($KV.<bucket>.<key>).
        type: list
        elements: dict
        suboptions:
          src:
            description: Source subject pattern, which may contain wildcards.
            type: str
          dest:
            description: Destination subject pattern.
            type: str
      consumer:
        description: The consumer to use for replication, in JetStream API format. Requires nats-server 2.14 or later.
        type: dict
  sources:
    description: Origin buckets whose keys are replicated into this bucket.
    type: list
    elements: dict
    suboptions: *origin
  republish:
    description: Republish each change to another subject. An empty value disables republishing.
    type: dict
    suboptions:
      src:
        description: Subjects to republish, such as V($KV.settings.>). Defaults to all subjects.
        type: str
      dest:
        description: Destination subject pattern.
        type: str
      headers_only:
        description: Whether to republish only headers, without payloads.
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
  - module: natsops.jetstream.jetstream_object_bucket
  - module: natsops.jetstream.jetstream_stream
"""

EXAMPLES = r"""
- name: Keep the last five revisions of each setting
  natsops.jetstream.jetstream_kv_bucket:
    bucket: settings
    history: 5
    replicas: 3

- name: Mirror a bucket from the hub to a leaf node
  natsops.jetstream.jetstream_kv_bucket:
    bucket: settings
    mirror:
      name: settings
      domain: hub

- name: Back up and delete a non-empty bucket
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
      description: Number of affected revisions.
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.buckets import KV_BUCKET, kv_bucket
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module


def main():
    """Run the module."""
    run_module(KV_BUCKET, kv_bucket)


if __name__ == "__main__":
    main()
