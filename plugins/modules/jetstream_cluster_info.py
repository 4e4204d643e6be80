#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Look at a JetStream cluster: what is alive, what has quorum, what would be lost."""

DOCUMENTATION = r"""
module: jetstream_cluster_info
short_description: Show servers, quorum, streams and risks of a JetStream cluster
version_added: 0.1.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Shows the servers, the meta group, the streams and the consumers of a cluster. Shows what is wrong or risky, why,
    and what to do. It can also simulate the loss of servers.
  - A server counts as alive if it answers itself. The module ignores what a leader says about other servers, because
    for 10 to 25 seconds after a loss that is out of date.
  - If nothing is in doubt, the module looks once. Otherwise it looks again after O(sample_interval) seconds. If a
    quorum is in doubt, it waits about twice as long.
  - With O(backups), O(place) or O(last_picture), the module compares every stream in them with the live one. If a
    stream has lost messages, that is a critical finding. It has the number of messages, the backup that has them, and
    the command that restores them. If the position of a consumer went back, that is a warning.
  - A stream may have been backed up after its loss. Then an older set in O(backups) or O(place) proves the loss.
  - With the credentials of an ordinary account, the module shows only the streams of that account, and says what is
    missing.
options:
  simulate_loss:
    description:
      - Servers whose loss to simulate, by name, by peer id, or as V(tag:<tag>) for all servers with that tag.
        RV(simulation) shows the effect on every group.
    type: list
    elements: str
    default: []
  streams:
    description:
      - Whether RV(streams) lists the streams and consumers. The module examines them in any case.
      - With V(summary), the list is empty, and RV(summary) has the totals of each account. Use it for thousands of streams.
    type: raw
    default: true
  given_up:
    description:
      - Streams that were deleted on purpose, or whose loss you accept, each as V(ACCOUNT > STREAM), as in the
        findings. V(ACCOUNT) is a name or an id.
      - V(ACCOUNT > STREAM @ SEQUENCE) accepts only the loss of the messages after that sequence.
      - V(ACCOUNT > STREAM @ SEQUENCE @ 2026-11-22T10:15:00Z) accepts it only against backups and pictures from before
        that time.
      - For other streams that O(backups) or O(last_picture) contain, there is a critical finding if the stream is
        missing (V(stream_lost)), was created again (V(stream_recreated)), or ends at a lower sequence
        (V(stream_behind)).
    type: list
    elements: str
    default: []
  place:
    description:
      - Address of a repository in an object store, such as V(s3://backups/site-a). Its sets count like those in
        O(backups).
      - The module reads only manifests. It reads those of the sets since O(last_picture), or of all sets without one.
      - It fails if it cannot read the newest set of an account, for example without the key.
    type: str
  as_of:
    description:
      - Read O(place) as it was at this moment, such as V(2026-12-20T12:00:00Z).
      - Needs an S3 bucket that keeps versions, and the library boto3.
    type: str
  sample_interval:
    description:
      - Seconds between two looks while something is in doubt. With less than the default, the result is not trusted
        (RV(trusted)). V(0) looks once.
    type: float
    default: 12.0
extends_documentation_fragment:
  - natsops.jetstream.progress
  - natsops.jetstream.result
  - natsops.jetstream.cluster
  - natsops.jetstream.connection
  - natsops.jetstream.store
  - natsops.jetstream.identity
  - natsops.jetstream.attributes
  - natsops.jetstream.attributes.actiongroup
  - natsops.jetstream.attributes.info_module
"""

EXAMPLES = r"""
- name: Is all well, and what would the loss of an availability zone do?
  natsops.jetstream.jetstream_cluster_info:
    context: system
    simulate_loss: ["tag:az:1"]
    result_file: none
  register: cluster

- name: Keep the picture for the day a server is gone
  ansible.builtin.copy:
    content: "{{ cluster | to_json }}"
    dest: /var/backups/nats/last_picture.json
    mode: "0600"

- name: Which streams does a dead server alone hold?
  natsops.jetstream.jetstream_cluster_info:
    context: system
    accounts:
      - name: APP
        credentials: /etc/nats/app.creds
"""

RETURN = r"""
scope:
  description: V(cluster), or V(account) with the credentials of an account.
  returned: success
  type: str
missing:
  description: What this result cannot show, in sentences.
  returned: success
  type: list
  elements: str
status:
  description: V(critical), V(warning) or V(ok), by the worst finding.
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
        - A stable word. It is one of these.
        - About the meta group, V(member_dead), V(membership_change_pending), V(meta_even_size),
          V(meta_leaders_differ), V(meta_members_differ), V(meta_no_leader), V(meta_quorum_at_edge),
          V(meta_quorum_lost), V(meta_rescue_in_force), V(several_meta_groups).
        - About a stream, V(placement_cannot_be_met), V(stream_behind), V(stream_copies_differ), V(stream_copy_ahead),
          V(stream_ghost_peer), V(stream_left_over), V(stream_lost), V(stream_missing), V(stream_missing_replicas),
          V(stream_moving), V(stream_near_limit), V(stream_no_leader), V(stream_only_on_dead_server),
          V(stream_quorum_at_edge), V(stream_quorum_lost), V(stream_recreated), V(stream_replica_absent),
          V(stream_replica_behind), V(stream_single_copy), V(streams_not_listed), V(restore_unfinished).
        - About a mirror or a sourcing stream, V(stream_origin_unreachable), V(stream_sourcing_stalled).
        - About a consumer, V(consumer_ahead_of_stream), V(consumer_ghost_peer), V(consumer_missing),
          V(consumer_missing_replicas), V(consumer_moving), V(consumer_no_leader), V(consumer_only_on_dead_server),
          V(consumer_position_lost), V(consumer_quorum_at_edge), V(consumer_quorum_lost), V(consumer_replica_absent),
          V(consumer_replica_behind), V(consumer_single_copy).
        - About an account in O(accounts), V(account_not_checked).
        - About servers and the cluster, V(api_requests_pending), V(clock_skew), V(dead_server_holdings_unknown),
          V(duplicate_server_name), V(jetstream_disabled), V(line_with_data_loss_bugs), V(many_ha_assets),
          V(mixed_lines), V(only_one_account_seen), V(server_unhealthy), V(store_nearly_full), V(store_reserved),
          V(survivor_left_out), V(white_space_in_name), V(writes_refused), V(zombie_server).
      type: str
      sample: stream_quorum_lost
    severity:
      description: V(critical), V(warning) or V(info).
      type: str
    objects:
      description: Names of servers, streams or consumers.
      type: list
      elements: str
    detail:
      description: The facts and counts behind the finding, in a sentence.
      type: str
    remedy:
      description: What to do.
      type: str
    backup:
      description: Directory of the backup that has the lost data. Empty if there is none.
      type: str
    on_conflict:
      description:
        - The value that a restore of that backup needs. It is V(merge) if the stream has newer messages and can be
          merged, otherwise V(replace). Empty without a backup, or if the stream does not exist.
      type: str
      version_added: 1.1.0
trusted:
  description: Whether the module looked for long enough.
  returned: with system credentials
  type: bool
schema:
  description: Name and version of this format, V(natsops.picture/1). Later versions may add fields.
  returned: success
  type: str
  version_added: 1.1.0
taken:
  description: Time of the last look, in seconds since the epoch.
  returned: success
  type: float
looks:
  description: Number of looks.
  returned: with system credentials
  type: int
watched:
  description: Seconds between the first and the last look.
  returned: with system credentials
  type: float
domain:
  description: The JetStream domain that the module examined.
  returned: with system credentials
  type: str
accounts:
  description: Accounts whose streams with a live copy are all in RV(streams).
  returned: success
  type: list
  elements: str
account_ids:
  description:
    - Names of accounts by their ids. If several accounts have the same name, all results use their ids instead.
  returned: success
  type: dict
servers:
  description:
    - Every server that answered, and every member that did not.
    - Each has C(name), C(peer), C(id), C(alive), C(member), C(cluster), C(domain), C(version), C(api_level), C(tags),
      C(limits), C(usage), C(sync_interval), C(health), C(clock_skew) and more.
    - C(meta_size) is the number of members that the server itself counts. C(meta_size_if_empty) is what it would count
      after a start with an empty disk. If that is less than the size of the meta group, it has too few routes.
  returned: success
  type: list
  elements: dict
meta:
  description:
    - The meta group with C(size), C(needed), C(live_voters), C(tolerated_failures), C(has_quorum), C(leader),
      C(rescue), C(members) and C(unsnapshotted).
    - C(unsnapshotted) is the number of its changes that a live server has only in its log.
    - Null for a standalone server, and with the credentials of an ordinary account.
  returned: success
  type: dict
streams:
  description:
    - Every stream with a live copy. Each has C(leader), C(live_replicas), C(needed), C(has_quorum), C(whole),
      C(consumers) and its replicas. Each replica has its own C(last_seq) and C(messages).
    - If a backup was merged into a stream, C(merged_at) says when. That needs its repository in O(backups).
  returned: success
  type: list
  elements: dict
summary:
  description: For each C(account), the numbers of its C(streams), C(consumers) and C(messages). Replicas count once.
  returned: success, if O(streams=summary)
  type: list
  elements: dict
only_on_dead:
  description:
    - Streams and consumers without a live copy, as far as O(accounts), O(last_picture) and O(backups) show them.
    - C(servers) are the dead servers that may hold it. C(source) says where the module knows it from. C(as_of) is the
      time of that knowledge, null for now.
    - If one of O(backups) has it, C(backup) and C(backup_taken) name that backup.
  returned: with system credentials
  type: list
  elements: dict
stray_copies:
  description:
    - One entry for each finding V(stream_copy_ahead) or V(stream_left_over). V(0) for O(sample_interval) finds none.
    - C(server), C(store_dir), C(messages) and C(last_seq) describe the fullest copy that the stream does not follow.
      C(has_more) says whether it has messages that the stream lacks. C(live_messages) counts those of the stream.
  returned: with system credentials
  type: list
  elements: dict
  version_added: 1.1.0
simulation:
  description:
    - What the loss of O(simulate_loss) would do, with C(safe), C(meta) with its counts, and C(counts).
    - C(effects) has one entry for each stream and consumer. C(effect) is V(survives), V(loses_redundancy),
      V(loses_quorum) or V(loses_data).
    - C(heals) says whether it heals after the lost servers are removed, and C(onto) on which servers. C(needs_backup)
      says whether it needs a backup.
    - C(unproven) says what lost servers may hold if they do not list it. If there is any, C(safe) is false.
  returned: when O(simulate_loss) is given
  type: dict
duration:
  description: How long the module took, in seconds.
  returned: always
  type: float
error:
  description: A stable word for what went wrong, or for the first reason of a refusal.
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.cluster_info import (
    INFO_SPEC,
    info,
    info_sentence,
)
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.result_file import RESULT


def main():
    """Run the module."""
    run_module(INFO_SPEC.merge(RESULT), info, says=info_sentence)


if __name__ == "__main__":
    main()
