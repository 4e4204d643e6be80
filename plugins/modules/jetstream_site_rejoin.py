#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Let a site that has returned rejoin as the standby site."""

DOCUMENTATION = r"""
module: jetstream_site_rejoin
short_description: Rejoin a recovered site as the standby site after a failover
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Converts a recovered site's old streams into mirrors of the active site, as the first step of a failback. The
    connection options refer to the active site, and O(origin) refers to the recovered site.
  - The module fences the old streams and finds the last message that both sites share. Later messages on the recovered
    site are listed and backed up before anything is deleted.
  - Each old stream is then restored as a mirror up to that message, so only newer messages are replicated. Messages
    that the active site has since deleted are dropped. If an earlier message is missing, replication starts there.
  - To complete the failback, wait for the mirrors to catch up, then use M(natsops.jetstream.jetstream_site_switch).
options:
  republish_to:
    description:
      - Subject on the active site to which messages that exist only on the recovered site are republished. C({subject})
        expands to each message's original subject. By default, nothing is republished.
      - Messages sourced from other streams are skipped, because their sources deliver them again.
      - After an interrupted run, the next run may publish duplicates.
    type: str
notes:
  - An old stream is deleted only if the mirror that replaces it fits the quotas and the free space of the recovered
    site.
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
- name: List the messages that exist only on site a
  natsops.jetstream.jetstream_site_rejoin:
    servers: nats://b1.example.com:4222
    origin:
      servers: nats://a1.example.com:4222
  check_mode: true

- name: Rejoin site a as the standby site and republish its diverged messages
  natsops.jetstream.jetstream_site_rejoin:
    servers: nats://b1.example.com:4222
    origin:
      servers: nats://a1.example.com:4222
    republish_to: recovered.{subject}
"""

RETURN = r"""
streams:
  description: The recovered site's streams, sorted by name.
  returned: on success, or on failure after the first change
  type: list
  elements: dict
  contains:
    stream:
      description: Stream name on the recovered site.
      type: str
    successor:
      description: Name of the promoted stream on the active site.
      type: str
    action:
      description: One of V(rejoined), V(unchanged) (already a mirror) or V(failed).
      type: str
    reason:
      description: Why the rejoin failed, or a note that a switchover back to the recovered site is unfinished.
      type: str
    error:
      description: Stable error code for this stream.
      type: str
    took_messages:
      description: >-
        Whether publishers could still reach the old stream when the run started. If so, both sites may have accepted
        messages.
      type: bool
    common_seq:
      description: The last sequence up to which both sites have the same messages.
      type: int
    diverged_messages:
      description: Number of messages in the old stream after RV(streams[].common_seq).
      type: int
    diverged:
      description: >-
        The first 1000 diverged messages. Empty if an interrupted run already backed up and deleted the old stream.
      type: list
      elements: dict
      contains:
        sequence:
          description: Message sequence.
          type: int
        subject:
          description: Message subject.
          type: str
        time:
          description: Message timestamp, in RFC 3339 format.
          type: str
        size:
          description: Size of the headers and payload, in bytes.
          type: int
        here:
          description: Whether the active site also stored this message.
          type: bool
    not_deleted:
      description:
        - Messages that the old stream deleted or replaced, but that remain on the active site. Listed as up to 100
          pairs of first and last sequence.
      type: list
      elements: list
      version_added: 1.1.0
    republished:
      description: Number of messages republished and stored, excluding discarded duplicates.
      type: int
    saved:
      description: >-
        Location of the old stream's safety backup. Use M(natsops.jetstream.jetstream_stream_restore) to restore all or
        part of it.
      type: str
diverged_messages:
  description: Total number of diverged messages.
  returned: success
  type: int
republished:
  description: Total number of republished messages.
  returned: success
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.site_rejoin import REJOIN, rejoin


def main():
    """Run the module."""
    run_module(REJOIN.merge(RESULT), rejoin)


if __name__ == "__main__":
    main()
