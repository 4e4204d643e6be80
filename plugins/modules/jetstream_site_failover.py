#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Promote the mirrors of a standby site after the loss of the other site."""

DOCUMENTATION = r"""
module: jetstream_site_failover
short_description: Let a standby site take over from a lost site
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Makes the mirrors of this site streams of their own, which take the subjects of their origins. Creates the consumers
    of the origins at their last known positions. The connection options are those of the standby site.
  - Never lets both sites take messages. If the other site answers, the module fences its streams first. They lose their
    subjects and sources, their schedules stop, and their consumers are paused. If it is silent, the module watches it for
    O(wait) seconds on all its addresses and through the link. Then O(confirm) must name it.
  - Deletes what the origins have deleted. Of a silent site, that is known up to the last
    M(natsops.jetstream.jetstream_site_sync).
  - If a run is killed, the next run goes on where it stopped.
  - For a planned change, use M(natsops.jetstream.jetstream_site_switch). It loses nothing.
options:
  confirm:
    description:
      - Name of the other site. It confirms that all its servers are off and stay off. It is needed only if the other site
        does not answer. The name is the site's JetStream domain, or without one the name of its cluster.
    type: str
  wait:
    description: Seconds for which the other site must be silent.
    type: float
    default: 10.0
  catch_up_timeout:
    description:
      - If the other site answers, the longest time in seconds to wait for messages that are still on their way. The module
        stops earlier if none arrives for some seconds.
    type: float
    default: 60.0
  safety_path:
    description:
      - Directory for backups of the mirrors on the host that runs the module. They are needed where only a restore can
        promote a mirror. That is so on servers before 2.12, for streams with C(allow_msg_counter), C(persist_mode) or
        C(allow_msg_schedules), and for some streams with sources. A mirror that loses most of its messages is saved there too.
      - The default is that of M(natsops.jetstream.jetstream_stream_restore).
      - If not set, the value of the environment variable E(NATSOPS_SAFETY_PATH) is used.
    type: path
extends_documentation_fragment:
  - natsops.jetstream.site
  - natsops.jetstream.progress
  - natsops.jetstream.result
  - natsops.jetstream.connection
  - natsops.jetstream.store
  - natsops.jetstream.store.safety
  - natsops.jetstream.identity
  - natsops.jetstream.attributes
  - natsops.jetstream.attributes.actiongroup
attributes:
  check_mode:
    support: full
    details:
      - Shows the plan also without O(confirm). RV(confirm) is then the name to give.
  diff_mode:
    support: full
  idempotent:
    support: full
"""

EXAMPLES = r"""
- name: See what a failover would do
  natsops.jetstream.jetstream_site_failover:
    servers: nats://b1.example.com:4222
    origin:
      servers: [nats://a1.example.com:4222, nats://a2.example.com:4222]
  check_mode: true

- name: Site a is lost, and all its servers are off
  natsops.jetstream.jetstream_site_failover:
    servers: nats://b1.example.com:4222
    origin:
      servers: [nats://a1.example.com:4222, nats://a2.example.com:4222]
    confirm: a
"""

RETURN = r"""
streams:
  description: The streams, sorted by name.
  returned: success, or on failure after the first change
  type: list
  elements: dict
  contains:
    stream:
      description: Name on this site.
      type: str
    origin:
      description: Name on the other site.
      type: str
    action:
      description:
        - V(promoted), or V(unchanged) if it was promoted before.
        - V(kept) if it stays a mirror, because its origin is one too. V(refused) or V(failed) with a reason.
      type: str
    reason:
      description: Why it was not promoted.
      type: str
    error:
      description: A stable word for what went wrong with this stream.
      type: str
    subjects:
      description: The subjects that it takes now.
      type: list
      elements: str
    last_seq:
      description: Its last sequence when it was promoted.
      type: int
    fence:
      description:
        - Why the origin takes no messages. V(subjects) if they were taken away, V(gone) if it does not exist, V(confirmed)
          if O(confirm) says so.
      type: str
    consumers:
      description: The consumers of the origin.
      type: list
      elements: dict
      contains:
        name:
          description: Its name.
          type: str
        start:
          description: The first sequence that it delivers.
          type: int
        again:
          description: How many messages it may get a second time.
          type: int
        exact:
          description: Whether RV(streams[].consumers[].again) is the number. Otherwise it is at most that.
          type: bool
        note:
          description: How it differs from the origin's consumer.
          type: str
        failed:
          description: Whether it could not be created.
          type: bool
    again:
      description: The sum over its consumers.
      type: int
    deleted:
      description: How many of its messages were deleted because the origin had deleted them. Finished jobs of queues count too.
      type: int
      version_added: 1.1.0
    not_deleted:
      description:
        - First and last sequences of messages that stay although the origin does not have them, at most 100 ranges. A warning
          says why.
      type: list
      elements: list
      version_added: 1.1.0
    duplicate_window:
      description:
        - Seconds of the de-duplication window. It starts empty. If a publisher sends an older message again, the message is
          stored a second time.
      type: float
    lost:
      description: What the origin acknowledged, and this site does not have.
      type: dict
      contains:
        exact:
          description: Whether the origin answered, and its messages could be compared. Otherwise more can be lost.
          type: bool
        messages:
          description: The number of messages, or the least number.
          type: int
        ranges:
          description: First and last sequences of what is lost. An end of 0 means that it is unknown.
          type: list
          elements: list
        since:
          description: When the origin was last heard. Empty if it answered.
          type: str
other_site:
  description: The other site.
  returned: success
  type: dict
  contains:
    name:
      description: Its name, as O(confirm) needs it.
      type: str
    answers:
      description: Whether it answered.
      type: bool
confirm:
  description: What O(confirm) must be. Empty if the other site answers.
  returned: success
  type: str
again:
  description: How many messages consumers may get a second time.
  returned: success
  type: int
lost:
  description: The sum over all streams.
  returned: success
  type: dict
  contains:
    exact:
      description: Whether all numbers are exact.
      type: bool
    messages:
      description: The number of lost messages, or the least number.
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.site_failover import FAILOVER, failover


def main():
    """Run the module."""
    run_module(FAILOVER.merge(RESULT), failover)


if __name__ == "__main__":
    main()
