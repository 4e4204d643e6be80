#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Promote the mirrors of a standby site after the loss of the other site."""

DOCUMENTATION = r"""
module: jetstream_site_failover
short_description: Fail over JetStream streams to the standby site
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Promotes the standby site's mirrors to regular streams after the active site is lost. Each stream takes over its
    origin's subjects, and consumers are created at their last known positions. The connection options refer to the
    standby site.
  - To prevent a split brain, the module first fences the other site's streams if that site responds. Fencing removes
    their subjects and sources, stops their schedules, and pauses their consumers.
  - If the other site is unreachable, the module polls it for O(wait) seconds, on all its addresses and over the site
    link. The failover then requires O(confirm).
  - Messages deleted from the origin streams are also deleted from the mirrors. For an unreachable site, deletions are
    known only up to the last run of M(natsops.jetstream.jetstream_site_sync).
  - If a run is interrupted, the next run resumes it.
  - For a planned switchover without data loss, use M(natsops.jetstream.jetstream_site_switch).
options:
  confirm:
    description:
      - Name of the other site, to confirm that all its servers are down and will stay down. Required only if that site
        is unreachable.
      - The name is the site's JetStream domain, or its cluster name if it has no domain.
    type: str
  wait:
    description: How long the other site must remain unreachable, in seconds.
    type: float
    default: 10.0
  catch_up_timeout:
    description:
      - Maximum time to wait for in-flight messages if the other site responds, in seconds. The wait ends early if no
        message arrives for several seconds.
    type: float
    default: 60.0
  safety_path:
    description:
      - Directory on the managed node for safety backups of mirrors that can be promoted only by a restore.
      - This applies before nats-server 2.12, to streams with C(allow_msg_counter), C(persist_mode) or
        C(allow_msg_schedules), and to some sourcing streams. A mirror is also backed up if most of its messages will be
        deleted.
      - If not set, the environment variable E(NATSOPS_SAFETY_PATH) is used. If neither is set, the default is the same
        as in M(natsops.jetstream.jetstream_stream_restore).
    type: path
notes:
  - A fenced stream has no sources, and its only subject is one that no client uses. If it has message schedules or
    delete markers, it also gets C(max_msg_size=1). Its consumers are paused until the year 7970 or later, except on
    nats-server 2.10.
  - The origin's deletions are applied to the mirror without secure erase. A sync records at most 10,000 ranges of
    deleted messages per stream. If the origin is unreachable and had more, the remaining messages stay, and the
    module warns.
  - If the deletions would remove at least half of a mirror's messages, and at least 100, the module backs up the
    mirror first.
  - If a consumer with the deliver policy C(last_per_subject) had not yet received all its initial messages, it also
    receives older messages of those subjects after the promotion.
  - If a limit of the origin would delete messages from the promoted stream, the stream keeps a higher limit, and the
    module warns. Lower it when the consumers have caught up.
  - If a work queue is the source of another promoted stream, that stream needs about two seconds to connect to it. It
    never receives a message that a worker acknowledges in that time. To prevent this, start the workers after the
    run.
  - If a bucket has a source, and the position in that source is unknown, the bucket could copy old values over newer
    ones. It therefore skips the source's next values for keys that were written in the bucket since.
extends_documentation_fragment:
  - natsops.jetstream.site
  - natsops.jetstream.progress
  - natsops.jetstream.result
  - natsops.jetstream.connection
  - natsops.jetstream.store
  - natsops.jetstream.store.safety
  - natsops.jetstream.identity
  - natsops.jetstream.attributes.full
  - natsops.jetstream.attributes.actiongroup
  - natsops.jetstream.streams
attributes:
  check_mode:
    details:
      - Check mode shows the plan without requiring O(confirm), and returns the expected value in RV(confirm).
"""

EXAMPLES = r"""
- name: Preview a failover
  natsops.jetstream.jetstream_site_failover:
    servers: nats://b1.example.com:4222
    origin:
      servers: [nats://a1.example.com:4222, nats://a2.example.com:4222]
  check_mode: true

- name: Fail over after confirming that all servers of site a are down
  natsops.jetstream.jetstream_site_failover:
    servers: nats://b1.example.com:4222
    origin:
      servers: [nats://a1.example.com:4222, nats://a2.example.com:4222]
    confirm: a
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
          V(confirmed) if O(confirm) declared the site down.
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
other_site:
  description: The previously active site.
  returned: success
  type: dict
  contains:
    name:
      description: Site name, as expected by O(confirm).
      type: str
    answers:
      description: Whether the site responded.
      type: bool
confirm:
  description: The required value of O(confirm). Empty if the other site responds.
  returned: success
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.site_failover import FAILOVER, failover


def main():
    """Run the module."""
    run_module(FAILOVER.merge(RESULT), failover)


if __name__ == "__main__":
    main()
