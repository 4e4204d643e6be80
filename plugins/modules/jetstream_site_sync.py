#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Carry the positions of an origin's consumers to the standby site."""

DOCUMENTATION = r"""
module: jetstream_site_sync
short_description: Carry the positions of consumers to the standby site
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - A mirror does not copy the consumers of its origin. This module writes them into a key-value bucket on the standby
    site, with their configurations and positions. It also writes down the configuration and the last sequence of each
    origin.
  - After the loss of the origin, M(natsops.jetstream.jetstream_site_failover) creates the consumers at these positions.
    It delivers again what they acknowledged since the last run. So run this module at a short interval, for example each
    minute.
  - Ephemeral consumers are left out, because their clients create them again.
  - For work queues and interest streams, it notes which jobs are open. It warns if a mirror takes jobs that no worker
    gets, has the only copy of a job, or lacks one.
  - If the origin does not answer, the module fails, and the last positions stay.
options:
  purge_consumed:
    description:
      - Whether to delete from the mirrors what the origin no longer has, because its consumers took it, or because of
        its C(max_msgs) or C(max_bytes). A mirror keeps everything, so without this it grows for ever.
      - A mirror keeps as many messages as the limits of its origin allow. So it does not follow if somebody purges the
        origin by mistake.
      - From the mirror of a work queue or an interest stream, it deletes the finished jobs. Jobs that no worker got stay,
        unless a limit of the origin has dropped them.
    type: bool
    default: true
extends_documentation_fragment:
  - natsops.jetstream.site
  - natsops.jetstream.progress
  - natsops.jetstream.result
  - natsops.jetstream.connection
  - natsops.jetstream.attributes
  - natsops.jetstream.attributes.actiongroup
attributes:
  check_mode:
    support: full
  diff_mode:
    support: none
  idempotent:
    support: partial
    details:
      - Each run writes down when it saw the origin. C(changed) is true only if something else changed since the last run.
seealso:
  - module: natsops.jetstream.jetstream_site_mirror
  - module: natsops.jetstream.jetstream_site_info
"""

EXAMPLES = r"""
- name: Carry the positions of all consumers from the site A to the site B
  natsops.jetstream.jetstream_site_sync:
    context: app-b
    origin:
      context: app-a
"""

RETURN = r"""
streams:
  description: The mirrors, sorted by name.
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
      description: V(written), V(skipped) or V(failed).
      type: str
    reason:
      description: Why it was skipped, or why it failed.
      type: str
    cause:
      description:
        - A stable word for why it was skipped.
        - "V(not_a_mirror): the stream on this site is missing or is no mirror, for example after a failover."
        - "V(origin_gone): its origin no longer exists. V(origin_recreated): its origin was deleted and created again."
      returned: if it was skipped
      type: str
      version_added: 1.1.0
    consumers:
      description: Number of its consumers in the bucket.
      type: int
    last_seq:
      description: Last sequence of the origin.
      type: int
    behind:
      description: How many sequences the mirror was behind.
      type: int
    purged_up_to:
      description: Last sequence that O(purge_consumed) deleted from the mirror. V(0) if nothing was deleted.
      type: int
consumers:
  description: Number of all consumers in the bucket.
  returned: success, and failure of single streams
  type: int
behind:
  description: How many sequences all mirrors together were behind.
  returned: success, and failure of single streams
  type: int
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.site_sync import SYNC, sync


def main():
    """Run the module."""
    run_module(SYNC.merge(RESULT), sync)


if __name__ == "__main__":
    main()
