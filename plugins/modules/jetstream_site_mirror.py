#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Create mirrors of another site's streams."""

DOCUMENTATION = r"""
module: jetstream_site_mirror
short_description: Mirror the streams of another site on this one
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Creates a mirror on the standby site for each chosen stream of the other site, its origin. Key-value buckets and
    object stores are streams, and get mirrors too.
  - The connection options lead to the standby site. O(origin) leads to the site that takes the messages now.
  - Run it again after you created or changed streams at the origin. It creates what is missing, and makes the
    configurations of the mirrors fit again.
  - Before it changes anything, it checks that the standby site reaches the origin in the way that its mirrors need.
  - It refuses work queues whose durable consumers do not take all messages, also those from sources and transforms. A
    mirror would delete the others at the origin. The same holds for interest streams with a size limit, or without a
    consumer. If such a stream has its mirror already, the module warns, and fails if O(streams) names it.
  - From nats-server 2.14 on, a work queue or an interest stream keeps its finished jobs while its mirror is away. A
    warning says so for each one.
  - It notes O(streams) and O(exclude), so that M(natsops.jetstream.jetstream_site_info) knows what you left out.
options:
  replicas:
    description:
      - Replicas of each mirror. By default as many as its origin has, or one on a single server. Existing mirrors keep
        theirs.
    type: int
  placement:
    description:
      - Placement of new mirrors. Existing mirrors keep theirs, unless you set this option.
      - If both sites are clusters of one super-cluster, the default is the cluster that you connect to.
        Otherwise a mirror without a seed gets the placement of its origin, if this cluster can satisfy it.
    type: dict
    suboptions:
      cluster:
        description: Name of the cluster.
        type: str
      tags:
        description: Tags that the servers must have.
        type: list
        elements: str
  config:
    description:
      - Fields of the mirrors' configuration that override those of the origins. Use the names of the JetStream API.
        Times are in nanoseconds, as in the API.
    type: dict
    default: {}
  seed:
    description:
      - Directory of a backup, on the host that runs the module. It can have sets of an account, one set, or one stream.
        New mirrors begin with this backup, and copy only newer messages over the link.
      - It can also be an address such as V(s3://bucket/prefix/APP). Then the newest set counts.
      - The module uses a backup only if its last message is still the origin's. Otherwise the mirror copies everything,
        and a warning says why.
    type: path
  wait_timeout:
    description:
      - Seconds to wait until each mirror has heard its origin. A server accepts every mirror, also one whose origin it
        cannot reach.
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
  - natsops.jetstream.attributes
  - natsops.jetstream.attributes.actiongroup
attributes:
  check_mode:
    support: full
  diff_mode:
    support: full
  idempotent:
    support: full
seealso:
  - module: natsops.jetstream.jetstream_site_sync
  - module: natsops.jetstream.jetstream_site_info
"""

EXAMPLES = r"""
- name: Mirror all streams of the site A on the site B
  natsops.jetstream.jetstream_site_mirror:
    context: app-b
    origin:
      context: app-a
    origin_domain: A

- name: Mirror some streams, and begin with last night's backup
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
  description: The chosen streams, sorted by name, without those that were refused.
  returned: success, and failure of single streams
  type: list
  elements: dict
  contains:
    stream:
      description: Name of the stream at the origin.
      type: str
    mirror:
      description: Name of its mirror.
      type: str
    action:
      description: V(created), V(updated), V(unchanged) or V(failed). In check mode, what would happen.
      type: str
    reason:
      description: Why it failed, or why the mirror does not copy. Empty if all is well.
      type: str
    seeded:
      description: Number of messages that came from O(seed).
      type: int
    messages:
      description: Number of messages in the mirror now. A new mirror may still be copying.
      type: int
    set_at_promotion:
      description: Fields of the origin's configuration that the mirror gets only at a promotion.
      type: list
      elements: str
refused:
  description: Streams that must not or cannot be mirrored.
  returned: success, and failure of single streams
  type: list
  elements: dict
  contains:
    stream:
      description: Name of the stream at the origin.
      type: str
    reason:
      description: Why it is not mirrored, and what to do.
      type: str
not_copied:
  description: What no mirror copies from its origin, a sentence for each kind.
  returned: success, and failure of single streams
  type: list
  elements: str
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.result_file import RESULT
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.site_mirror import MIRROR, mirror


def main():
    """Run the module."""
    run_module(MIRROR.merge(RESULT), mirror)


if __name__ == "__main__":
    main()
