#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Carry the positions of an origin's consumers to the standby site."""

DOCUMENTATION = r"""
module: jetstream_site_sync
short_description: Synchronize consumer positions to the standby site
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Saves consumer configurations and positions to a key-value bucket on the standby site, because mirrors do not
    replicate consumers. Also saves each origin stream's configuration and last sequence.
  - M(natsops.jetstream.jetstream_site_failover) creates the consumers at the saved positions. Messages acknowledged
    since the last synchronization are redelivered, so run this module frequently, for example every minute.
  - Ephemeral consumers are skipped, because their clients recreate them.
  - For work queue and interest streams, the module records which messages are unacknowledged. It warns if a mirror
    consumes messages that no worker receives, holds the only copy of a message, or is missing one.
  - If the origin does not respond, the module fails and keeps the previously saved positions.
options:
  purge_consumed:
    description:
      - Whether to delete messages from the mirrors after the origin removed them through consumption, C(max_msgs) or
        C(max_bytes). If V(false), mirrors can grow without limit.
      - A mirror keeps as many messages as its origin's limits allow, so an accidental purge of the origin is not
        propagated.
      - For a work queue or interest stream, acknowledged messages are deleted. Messages that no worker received are
        kept, unless an origin limit discarded them.
    type: bool
    default: true
extends_documentation_fragment:
  - natsops.jetstream.site
  - natsops.jetstream.progress
  - natsops.jetstream.result
  - natsops.jetstream.connection
  - natsops.jetstream.attributes.full
  - natsops.jetstream.attributes.actiongroup
  - natsops.jetstream.streams
attributes:
  diff_mode:
    support: none
  idempotent:
    support: partial
    details:
      - Each run records when the origin was last seen, but reports a change only if something else has changed.
seealso:
  - module: natsops.jetstream.jetstream_site_mirror
  - module: natsops.jetstream.jetstream_site_info
"""

EXAMPLES = r"""
- name: Synchronize all consumer positions from site A to site B
  natsops.jetstream.jetstream_site_sync:
    context: app-b
    origin:
      context: app-a
"""

RETURN = r"""
streams:
  description: The mirrors, sorted by name.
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
      description: One of V(written), V(skipped) or V(failed).
      type: str
    reason:
      description: Why the stream was skipped or failed.
      type: str
    cause:
      description:
        - Stable code for why the stream was skipped.
        - V(not_a_mirror) if the stream on this site is missing or is not a mirror, for example after a failover.
        - V(origin_gone) if the origin no longer exists, or V(origin_recreated) if it was deleted and recreated.
      returned: when the stream was skipped
      type: str
      version_added: 1.1.0
    consumers:
      description: Number of consumers saved in the bucket for this stream.
      type: int
    last_seq:
      description: Last sequence of the origin.
      type: int
    behind:
      description: Mirror lag, in sequences.
      type: int
    purged_up_to:
      description: Last sequence that O(purge_consumed) deleted from the mirror. V(0) if nothing was deleted.
      type: int
consumers:
  description: Total number of consumers saved in the bucket.
  returned: on success, or when individual streams fail
  type: int
behind:
  description: Total lag of all mirrors, in sequences.
  returned: on success, or when individual streams fail
  type: int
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.site_sync import SYNC, sync


def main():
    """Run the module."""
    run_module(SYNC.merge(RESULT), sync)


if __name__ == "__main__":
    main()
