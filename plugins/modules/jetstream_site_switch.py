#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Switch streams from one site to the other without loss."""

DOCUMENTATION = r"""
module: jetstream_site_switch
short_description: Switch streams to the standby site without loss
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Lets the standby site take over from a living site, and makes the old streams its mirrors. The connection options are
    those of the site that takes over.
  - The module fences the old streams, so that publishers, consumers, sources and schedules wait. Then it lets the mirrors get
    the last messages, proves that both sites have the same ones, and promotes the mirrors. This takes a second or two. If
    anything is wrong before that, the fence is lifted.
  - What the origins have deleted is deleted from the mirrors.
  - Consumers go on at their positions. Old consumers are deleted with the old streams.
  - If a run is killed, run it again at once. Until then, nobody can publish to some streams.
  - To switch back, exchange the connection options and O(origin).
options:
  catch_up_timeout:
    description: The longest time in seconds to hold publishers while the mirrors get the last messages.
    type: float
    default: 60.0
extends_documentation_fragment:
  - natsops.jetstream.site
  - natsops.jetstream.site.demotion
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
  diff_mode:
    support: full
  idempotent:
    support: full
"""

EXAMPLES = r"""
- name: Site b takes over from site a
  natsops.jetstream.jetstream_site_switch:
    servers: nats://b1.example.com:4222
    origin:
      servers: nats://a1.example.com:4222

- name: And back again
  natsops.jetstream.jetstream_site_switch:
    servers: nats://a1.example.com:4222
    origin:
      servers: nats://b1.example.com:4222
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
          if a person confirmed that the site is off.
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
    demoted:
      description: V(true) if this run made its old stream on the other site a mirror. Otherwise it is missing.
      type: bool
    saved:
      description: The backup of the old stream, if there is one.
      type: str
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.site_switch import SWITCH, switch


def main():
    """Run the module."""
    run_module(SWITCH.merge(RESULT), switch)


if __name__ == "__main__":
    main()
