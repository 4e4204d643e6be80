#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Switch streams from one site to the other without loss."""

DOCUMENTATION = r"""
module: jetstream_site_switch
short_description: Perform a planned switchover to the standby site
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Swaps the roles of the active and standby sites without data loss. The mirrors are promoted, and the old streams
    become their mirrors. The connection options refer to the standby site.
  - The module fences the old streams, which blocks publishers, consumers, sources and schedules. It waits for the
    mirrors to catch up, verifies that both sites match, and promotes the mirrors. This typically takes one or two
    seconds. If anything fails before the promotion, the fence is lifted.
  - Messages deleted from the origin streams are also deleted from the mirrors.
  - Consumers resume at their positions on the new active site. The old consumers are deleted with the old streams.
  - If a run is interrupted, run it again immediately. Some streams accept no messages until you do.
  - To switch back, swap the connection options and O(origin).
options:
  catch_up_timeout:
    description: Maximum time to block publishers while the mirrors catch up, in seconds.
    type: float
    default: 60.0
notes:
  - The notes of M(natsops.jetstream.jetstream_site_failover) on fenced and promoted streams also apply to a
    switchover.
  - If a switchover fails and lifts the fence, a scheduled message that became due meanwhile is not published until
    the server restarts or the stream's leader changes.
  - Each old stream is replaced by a mirror, which must fit the quotas and the free space of the old site. The module
    checks that before it fences any stream.
extends_documentation_fragment:
  - natsops.jetstream.site
  - natsops.jetstream.site.demotion
  - natsops.jetstream.progress
  - natsops.jetstream.result
  - natsops.jetstream.connection
  - natsops.jetstream.store
  - natsops.jetstream.store.safety
  - natsops.jetstream.identity
  - natsops.jetstream.attributes.full
  - natsops.jetstream.attributes.actiongroup
  - natsops.jetstream.streams
"""

EXAMPLES = r"""
- name: Switch over from site a to site b
  natsops.jetstream.jetstream_site_switch:
    servers: nats://b1.example.com:4222
    origin:
      servers: nats://a1.example.com:4222

- name: Switch back to site a
  natsops.jetstream.jetstream_site_switch:
    servers: nats://a1.example.com:4222
    origin:
      servers: nats://b1.example.com:4222
"""

RETURN = r"""
streams:
  description: The streams, sorted by name.
  returned: on success, or on failure after the first change
  type: list
  elements: dict
  contains:
    stream:
      description: Stream name on this site.
      type: str
    origin:
      description: Stream name on the other site.
      type: str
    action:
      description:
        - V(promoted), or V(unchanged) if the stream was already promoted.
        - V(kept) if it remains a mirror because its origin is also a mirror.
        - V(refused) or V(failed), with details in RV(streams[].reason).
      type: str
    reason:
      description: Why the stream was not promoted.
      type: str
    error:
      description: Stable error code for this stream.
      type: str
    subjects:
      description: The subjects that the stream now listens on.
      type: list
      elements: str
    last_seq:
      description: The stream's last sequence at promotion.
      type: int
    fence:
      description:
        - How the origin stream is fenced. V(subjects) if its subjects were removed, V(gone) if it no longer exists, or
          V(confirmed) if an operator declared the site down.
      type: str
    consumers:
      description: The origin stream's consumers.
      type: list
      elements: dict
      contains:
        name:
          description: Name of the consumer.
          type: str
        start:
          description: The first sequence that the consumer delivers.
          type: int
        again:
          description: Number of messages that may be redelivered.
          type: int
        exact:
          description: Whether RV(streams[].consumers[].again) is exact. If V(false), it is an upper bound.
          type: bool
        note:
          description: Differences from the consumer on the origin stream.
          type: str
        failed:
          description: Whether creating the consumer failed.
          type: bool
    demoted:
      description: V(true) if this run converted the old stream on the other site to a mirror. Otherwise omitted.
      type: bool
    saved:
      description: Location of the old stream's safety backup, if one was taken.
      type: str
    again:
      description: Number of messages that may be redelivered, summed over the stream's consumers.
      type: int
    deleted:
      description: >-
        Number of messages deleted to match the origin, including acknowledged messages in work queue and interest
        streams.
      type: int
      version_added: 1.1.0
    not_deleted:
      description:
        - Messages that were kept although the origin no longer has them, as up to 100 pairs of first and last sequence.
          A warning explains why.
      type: list
      elements: list
      version_added: 1.1.0
    duplicate_window:
      description:
        - Length of the deduplication window, in seconds. The window starts empty, so a message from before the
          promotion is stored again if its publisher retries.
      type: float
    lost:
      description: Messages that the origin acknowledged to publishers, but that are missing on this site.
      type: dict
      contains:
        exact:
          description: >-
            Whether the origin responded and its messages could be compared. If V(false), the loss may be greater.
          type: bool
        messages:
          description: Number of lost messages. A lower bound unless RV(streams[].lost.exact) is V(true).
          type: int
        ranges:
          description: >-
            The lost ranges, as pairs of first and last sequence. A last sequence of V(0) means that the end is unknown.
          type: list
          elements: list
        since:
          description: Time of the last contact with the origin. Empty if it responded.
          type: str
again:
  description: Total number of messages that may be redelivered.
  returned: success
  type: int
lost:
  description: Total message loss across all streams.
  returned: success
  type: dict
  contains:
    exact:
      description: Whether the count is exact for every stream.
      type: bool
    messages:
      description: Number of lost messages. A lower bound unless RV(lost.exact) is V(true).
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.site_switch import SWITCH, switch


def main():
    """Run the module."""
    run_module(SWITCH.merge(RESULT), switch)


if __name__ == "__main__":
    main()
