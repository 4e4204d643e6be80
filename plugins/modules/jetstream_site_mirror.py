#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Create mirrors of another site's streams."""

DOCUMENTATION = r"""
module: jetstream_site_mirror
short_description: Mirror JetStream streams to a standby site
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Sets up cross-site replication by creating a mirror on the standby site for each selected origin stream. This
    includes key-value and object store buckets.
  - The connection options refer to the standby site, and O(origin) refers to the active site.
  - The module is idempotent. After you add or change origin streams, run it again to create missing mirrors and update
    existing ones.
  - Before making changes, the module verifies that the standby site has the connectivity that its mirrors need.
  - A work queue is refused unless its durable consumers cover all messages, including those from sources and
    transforms. A mirror would remove the uncovered messages from the origin. Interest streams with a size limit or no
    consumer are also refused.
  - If such a stream is already mirrored, the module warns. It fails if O(streams) lists that stream by name.
  - With nats-server 2.14 or later, a work queue or interest stream retains acknowledged messages while its mirror is
    offline. The module warns about each such stream.
  - O(streams) and O(exclude) are recorded, so M(natsops.jetstream.jetstream_site_info) can recognize streams that were
    excluded on purpose.
options:
  replicas:
    description:
      - Number of replicas for each mirror. By default, a new mirror has as many as its origin, or one on a standalone
        server, and existing mirrors are unchanged.
    type: int
  placement:
    description:
      - Placement constraints for the mirrors. If omitted, existing mirrors keep their placement.
      - If both sites belong to one supercluster, the default is the connected cluster. Otherwise, an unseeded mirror
        inherits its origin's placement if this cluster can satisfy it.
  config:
    description:
      - Mirror configuration fields that override the origin's values. Use JetStream API field names. Durations are in
        nanoseconds.
    type: dict
    default: {}
  seed:
    description:
      - A backup from which to seed new mirrors, so that only newer messages cross the site link.
      - Specify a directory on the managed node with an account's backup sets, a single set, or a stream backup. For a
        URL such as V(s3://bucket/prefix/APP), the newest set is used.
      - A backup is used only if its last message still matches the origin. Otherwise, the mirror replicates everything
        and a warning explains why.
    type: path
  wait_timeout:
    description:
      - Maximum time to wait for each mirror to contact its origin, in seconds. The server accepts a mirror even if its
        origin is unreachable.
    type: float
    default: 30.0
extends_documentation_fragment:
  - natsops.jetstream.site
  - natsops.jetstream.site.link
  - natsops.jetstream.progress
  - natsops.jetstream.result
  - natsops.jetstream.connection
  - natsops.jetstream.store
  - natsops.jetstream.identity
  - natsops.jetstream.attributes.full
  - natsops.jetstream.attributes.actiongroup
  - natsops.jetstream.placement
  - natsops.jetstream.streams
seealso:
  - module: natsops.jetstream.jetstream_site_sync
  - module: natsops.jetstream.jetstream_site_info
"""

EXAMPLES = r"""
- name: Mirror all streams from site A to site B
  natsops.jetstream.jetstream_site_mirror:
    context: app-b
    origin:
      context: app-a
    origin_domain: A

- name: Mirror selected streams, seeded from the latest backup
  natsops.jetstream.jetstream_site_mirror:
    context: app-b
    origin:
      context: app-a
    origin_domain: A
    streams: [ORDERS, "AUDIT_*"]
    seed: /var/backups/nats/APP
"""

RETURN = r"""
mirrors:
  description: The selected streams, sorted by name. Streams in RV(refused) are excluded.
  returned: on success, or when individual streams fail
  type: list
  elements: dict
  contains:
    stream:
      description: Name of the origin stream.
      type: str
    mirror:
      description: Name of the mirror.
      type: str
    action:
      description: One of V(created), V(updated), V(unchanged) or V(failed). In check mode, the predicted action.
      type: str
    reason:
      description: Why the action failed or the mirror is not replicating. Otherwise empty.
      type: str
    seeded:
      description: Number of messages restored from O(seed).
      type: int
    messages:
      description: Current number of messages in the mirror. A new mirror may still be catching up.
      type: int
    set_at_promotion:
      description: Origin configuration fields that are applied only when the mirror is promoted.
      type: list
      elements: str
refused:
  description: Streams that are unsafe or impossible to mirror.
  returned: on success, or when individual streams fail
  type: list
  elements: dict
  contains:
    stream:
      description: Name of the origin stream.
      type: str
    reason:
      description: Why the stream is not mirrored, and the recommended action.
      type: str
not_copied:
  description: Descriptions of what mirrors do not replicate, one per category.
  returned: on success, or when individual streams fail
  type: list
  elements: str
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.result_file import RESULT
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.site_mirror import MIRROR, mirror


def main():
    """Run the module."""
    run_module(MIRROR.merge(RESULT), mirror)


if __name__ == "__main__":
    main()
