#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Prove how far mirrors are behind their origins."""

DOCUMENTATION = r"""
module: jetstream_site_info
short_description: Check the replication lag and mirror health of a standby site
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Measures replication lag by comparing each mirror's sequences and messages directly with its origin stream. A
    mirror's own C(lag) is unreliable, because it stays at 0 when the origin is down.
  - Also detects stalled mirrors, purged or recreated origins, and streams that accept messages on both sites (split
    brain).
  - Lists the active site's unmirrored streams, and reports how mirrors affect work queue and interest streams. If the
    user cannot list streams or consumers on that site, a warning describes what was not checked.
  - Problems are returned in RV(findings) and do not cause the module to fail.
options:
  heard_within:
    description: >-
      Maximum time since a mirror's last contact with its origin, in seconds. A healthy origin makes contact every
      second.
    type: float
    default: 10.0
extends_documentation_fragment:
  - natsops.jetstream.site
  - natsops.jetstream.progress
  - natsops.jetstream.result
  - natsops.jetstream.connection
  - natsops.jetstream.attributes
  - natsops.jetstream.attributes.actiongroup
  - natsops.jetstream.attributes.info_module
  - natsops.jetstream.streams
seealso:
  - module: natsops.jetstream.jetstream_site_mirror
  - module: natsops.jetstream.jetstream_site_sync
"""

EXAMPLES = r"""
- name: Check replication from site A to site B
  natsops.jetstream.jetstream_site_info:
    context: app-b
    origin:
      context: app-a
    result_file: none
  register: site

- name: Assert that both sites have all messages
  ansible.builtin.assert:
    that:
      - site.proven
      - site.streams | sum(attribute='lag_messages') == 0
"""

RETURN = r"""
streams:
  description: The mirrors and promoted streams, sorted by name.
  returned: success
  type: list
  elements: dict
  contains:
    stream:
      description: Name of the origin stream.
      type: str
    mirror:
      description: Name of the mirror.
      type: str
    state:
      description:
        - V(current) if the mirror has all of the origin's messages, or V(behind) if it is catching up.
        - V(silent) if the origin does not respond, so the lag is unknown.
        - V(stalled) if the mirror is not replicating although the origin responds.
        - V(diverged) if the mirror's messages differ from the origin's, or some are permanently missing.
        - V(purged) if the mirror has messages that the origin deleted.
        - V(stranded) if the mirror has messages that left the origin queue, possibly without reaching a worker.
        - V(promoted) if the stream accepts messages directly, or V(split) if its origin does too.
        - V(missing) if the mirror or its origin does not exist.
      type: str
    proven:
      description: Whether the origin responded directly and the compared messages match on both sites.
      type: bool
    reason:
      description: Explanation of the state, with the supporting numbers. Empty for V(current).
      type: str
    lag_messages:
      description: Number of messages not yet replicated to the mirror. V(null) if unknown.
      type: int
    lag_seconds:
      description: Age of the oldest unreplicated message, in seconds. V(null) if unknown.
      type: float
    last_seq:
      description: Last sequence of the mirror.
      type: int
    origin_last_seq:
      description: Last sequence of the origin. V(null) if the origin does not respond.
      type: int
    heard:
      description: Seconds since the mirror's last contact with its origin. V(null) if it never had contact.
      type: float
proven:
  description: Whether RV(streams[].proven) is V(true) for every stream.
  returned: success
  type: bool
origin_answers:
  description: Whether the other site responds, directly or over the site link.
  returned: success
  type: bool
origin_silence:
  description: Why the other site is unreachable. Empty if it responds.
  returned: success
  type: str
findings:
  description: Detected faults and risks, most severe first.
  returned: success
  type: list
  elements: dict
  contains:
    id:
      description:
        - Stable finding code. Most codes are C(mirror_) followed by the value of RV(streams[].state).
        - V(mirror_takes_jobs), V(mirror_may_take_jobs), V(mirror_replay_original), V(mirror_limited) and
          V(mirror_holds_origin) apply to work queue and interest streams.
        - V(stream_not_mirrored) and V(stream_left_out) identify unmirrored streams.
      type: str
      sample: mirror_silent
    severity:
      description: One of V(critical), V(warning) or V(info).
      type: str
    objects:
      description: Names of the affected mirrors or unmirrored streams.
      type: list
      elements: str
    detail:
      description: Explanation of the finding.
      type: str
    remedy:
      description: Recommended action.
      type: str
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.site_info import INFO, site_info


def main():
    """Run the module."""
    run_module(INFO.merge(RESULT), site_info)


if __name__ == "__main__":
    main()
