#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Prove how far mirrors are behind their origins."""

DOCUMENTATION = r"""
module: jetstream_site_info
short_description: Prove how far the mirrors of a standby site are behind
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - A mirror never says that its origin is dead. Its C(lag) stays 0. So this module asks the origin itself, and compares
    sequences and messages with those of the mirror.
  - It also detects mirrors that stalled, origins that were purged or created again, and streams that take messages on both
    sites.
  - It names the streams of the other site that have no mirror, and says what mirrors do to work queues and interest
    streams. If the user may not list streams or consumers there, a warning says what is not known.
  - The module succeeds whatever it finds. RV(findings) lists what is wrong.
options:
  heard_within:
    description: Seconds within which a mirror must have heard its origin. A living origin is heard each second.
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
seealso:
  - module: natsops.jetstream.jetstream_site_mirror
  - module: natsops.jetstream.jetstream_site_sync
"""

EXAMPLES = r"""
- name: Look at the mirrors of the site A on the site B
  natsops.jetstream.jetstream_site_info:
    context: app-b
    origin:
      context: app-a
    result_file: none
  register: site

- name: Fail unless it is proven that all messages are on both sites
  ansible.builtin.assert:
    that:
      - site.proven
      - site.streams | sum(attribute='lag_messages') == 0
"""

RETURN = r"""
streams:
  description: The mirrors, and the streams that were promoted, sorted by name.
  returned: success
  type: list
  elements: dict
  contains:
    stream:
      description: Name of the stream at the origin.
      type: str
    mirror:
      description: Name of its mirror.
      type: str
    state:
      description:
        - V(current) has all messages of the origin. V(behind) is still copying.
        - V(silent) means that the origin does not answer. Then nobody can know the lag.
        - V(stalled) does not copy, although the origin answers.
        - V(diverged) has other messages than the origin, or lacks some for good.
        - V(purged) has messages that the origin deleted.
        - V(stranded) has jobs that left the origin, and that perhaps no worker got.
        - V(promoted) takes messages of its own. V(split) does that too, while the origin also takes messages.
        - V(missing) means that the mirror or its origin does not exist.
      type: str
    proven:
      description: Whether the origin itself answered, and the compared messages are the same on both sites.
      type: bool
    reason:
      description: What was found, and with which figures. Empty for V(current).
      type: str
    lag_messages:
      description: Number of messages that the origin has, and the mirror does not have yet. Null if it is unknown.
      type: int
    lag_seconds:
      description: Age of the oldest of these messages. Null if it is unknown.
      type: float
    last_seq:
      description: Last sequence of the mirror.
      type: int
    origin_last_seq:
      description: Last sequence of the origin. Null if it is silent.
      type: int
    heard:
      description: Seconds since the mirror heard its origin. Null if it never did.
      type: float
proven:
  description: Whether RV(streams[].proven) is true for all.
  returned: success
  type: bool
origin_answers:
  description: Whether the other site answers, directly or over the link.
  returned: success
  type: bool
origin_silence:
  description: Why the other site does not answer. Empty if it does.
  returned: success
  type: str
findings:
  description: What is wrong or risky, the worst first.
  returned: success
  type: list
  elements: dict
  contains:
    id:
      description:
        - A stable word. Most are C(mirror_) and the state.
        - V(mirror_takes_jobs), V(mirror_may_take_jobs), V(mirror_replay_original), V(mirror_limited) and
          V(mirror_holds_origin) are about work queues and interest streams.
        - V(stream_not_mirrored) and V(stream_left_out) name streams without a mirror.
      type: str
      sample: mirror_silent
    severity:
      description: V(critical), V(warning) or V(info).
      type: str
    objects:
      description: Names of the mirrors, or of the streams that have none.
      type: list
      elements: str
    detail:
      description: The facts behind the finding.
      type: str
    remedy:
      description: What to do.
      type: str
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.site_info import INFO, site_info


def main():
    """Run the module."""
    run_module(INFO.merge(RESULT), site_info)


if __name__ == "__main__":
    main()
