#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Let a site that has returned rejoin as the standby site."""

DOCUMENTATION = r"""
module: jetstream_site_rejoin
short_description: Let a returned site rejoin as the standby site
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - After a failover, the lost site comes back with its old streams. This module makes them mirrors of the site that took over.
    The connection options are those of that site, and O(origin) is the site that has returned.
  - It first fences the old streams. It then finds the last message that both sites have in common.
    What the returned site has behind it is listed and saved in a backup. Nothing is deleted before that.
  - The old stream is restored from its backup up to that message, as a mirror. So it copies only what is newer. It
    loses what the other site has deleted since. If it lacks a message that the other site has, it copies from there on.
  - To go back to the old site, wait until its mirrors have everything, then use M(natsops.jetstream.jetstream_site_switch).
options:
  republish_to:
    description:
      - Publish the messages that only the returned site has once more, to this subject of the site that took over.
        C({subject}) stands for the old subject of each message. By default nothing is published.
      - Copies from other streams are left out, because their sources bring them again.
      - If a run is killed, the next one can publish messages a second time.
    type: str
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
- name: See what only site a has
  natsops.jetstream.jetstream_site_rejoin:
    servers: nats://b1.example.com:4222
    origin:
      servers: nats://a1.example.com:4222
  check_mode: true

- name: Make site a the standby site, and keep its own messages in the stream RECOVERED
  natsops.jetstream.jetstream_site_rejoin:
    servers: nats://b1.example.com:4222
    origin:
      servers: nats://a1.example.com:4222
    republish_to: recovered.{subject}
"""

RETURN = r"""
streams:
  description: The old streams, sorted by name.
  returned: success, or on failure after the first change
  type: list
  elements: dict
  contains:
    stream:
      description: Name on the site that has returned.
      type: str
    successor:
      description: Name of the stream that took over, on the other site.
      type: str
    action:
      description: V(rejoined), V(unchanged) if it is a mirror already, or V(failed).
      type: str
    reason:
      description: Why it failed. Or that the other site has taken it back, and that switch is not finished.
      type: str
    error:
      description: A stable word for what went wrong with this stream.
      type: str
    took_messages:
      description: Whether publishers could still reach it when the module began. Then both sites may have taken messages.
      type: bool
    common_seq:
      description: Up to this sequence, both sites have the same messages.
      type: int
    diverged_messages:
      description: How many messages it has behind RV(streams[].common_seq).
      type: int
    diverged:
      description: The first 1000 of them. Empty if a killed run has already saved and deleted the old stream.
      type: list
      elements: dict
      contains:
        sequence:
          description: Its sequence.
          type: int
        subject:
          description: Its subject.
          type: str
        time:
          description: When it was stored (RFC 3339).
          type: str
        size:
          description: Bytes of headers and data.
          type: int
        here:
          description: Whether the site that took over has stored the same message too.
          type: bool
    not_deleted:
      description:
        - First and last sequences of messages that it had deleted or replaced, and that the site which took over still has.
          They stay. At most 100 ranges.
      type: list
      elements: list
      version_added: 1.1.0
    republished:
      description: How many messages were published again and stored. Dropped duplicates do not count.
      type: int
    saved:
      description: The backup of the old stream. M(natsops.jetstream.jetstream_stream_restore) restores all of it or a part.
      type: str
diverged_messages:
  description: The sum over all streams.
  returned: success
  type: int
republished:
  description: How many messages were published again.
  returned: success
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.site_rejoin import REJOIN, rejoin


def main():
    """Run the module."""
    run_module(REJOIN.merge(RESULT), rejoin)


if __name__ == "__main__":
    main()
