#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Look at a JetStream cluster: what is alive, what has quorum, what would be lost."""

DOCUMENTATION = r"""
module: jetstream_cluster_info
short_description: Check the health, quorum and replication of a JetStream cluster
version_added: 0.1.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Gathers the state of a cluster's servers, meta group (JetStream's metadata Raft group), streams and consumers.
    Reports faults and risks with their causes and remedies, and can simulate server loss.
  - A server counts as alive only if it responds directly. The leader's view of its peers is ignored, because it is
    stale for 10 to 25 seconds after a failure.
  - If the first status check is inconclusive, the module checks again after O(sample_interval) seconds. If a quorum is
    in doubt, it waits about twice as long.
  - With O(backups), O(place) or O(last_picture), the module compares each recorded stream with the live stream. Message
    loss is a critical finding that includes the message count, the backup to use and the restore command. A rolled-back
    consumer position is a warning.
  - If a stream was backed up again after a loss, the module detects the loss from older backup sets in O(backups) or
    O(place).
  - With credentials for a regular account, the module reports only that account's streams, and lists the limitations in
    RV(missing).
options:
  simulate_loss:
    description:
      - Servers whose loss to simulate. Specify a name, a peer ID, or V(tag:<tag>) for all servers with a tag.
      - RV(simulation) reports the effect on every Raft group.
    type: list
    elements: str
    default: []
  streams:
    description:
      - Whether to list streams and consumers in RV(streams). They are inspected regardless of this option.
      - With V(summary), the list is empty and RV(summary) contains per-account totals. Use this for clusters with
        thousands of streams.
    type: raw
    default: true
  given_up:
    description:
      - Accepted losses, including streams that were deleted on purpose. Specify each as V(ACCOUNT > STREAM), as shown
        in the findings. C(ACCOUNT) is a name or an ID.
      - V(ACCOUNT > STREAM @ SEQUENCE) accepts only the loss of messages after that sequence.
      - V(ACCOUNT > STREAM @ SEQUENCE @ 2026-11-22T10:15:00Z) applies only to backups and saved cluster states from
        before that time.
      - V(ACCOUNT > STREAM @ purges) accepts only purges and deleted messages. It can also have a time.
      - V(ACCOUNT > STREAM @ purges 12 @ 2026-11-22T10:15:00Z) does not accept a further loss of the same backup.
        The number is the count in RV(purges) at that time.
      - V(ACCOUNT > STREAM > CONSUMER) accepts that a consumer was deleted or rewound (V(consumer_position_lost)).
      - Any other stream in O(backups) or O(last_picture) causes a critical finding if it is missing (V(stream_lost)),
        was recreated (V(stream_recreated)), or ends at a lower sequence (V(stream_behind)).
      - It causes a warning if it was purged (V(stream_purged)), still lacks messages of an earlier loss
        (V(stream_incomplete)), or may have been recreated (V(loss_unproven)).
      - Messages that retention would have removed by now are not a loss (V(stream_reset)).
    type: list
    elements: str
    default: []
  place:
    description:
      - URL of a remote repository, such as V(s3://backups/site-a). Its backup sets are treated like those in
        O(backups).
      - Only manifests are read. With O(last_picture), the module reads the sets created since that saved cluster state.
        Otherwise it reads all sets.
      - The module fails if it cannot read an account's newest set, for example because the private key is missing.
    type: str
  as_of:
    description:
      - Read O(place) as it was at this point in time, such as V(2026-12-20T12:00:00Z).
      - Requires a versioned S3 bucket and the Python library C(boto3).
    type: str
  sample_interval:
    description:
      - Seconds between status checks while the result is inconclusive. V(0) checks only once.
      - With a value below the default, an inconclusive result is not trusted. See RV(trusted).
    type: float
    default: 12.0
extends_documentation_fragment:
  - natsops.jetstream.progress
  - natsops.jetstream.result
  - natsops.jetstream.cluster
  - natsops.jetstream.cluster.accounts
  - natsops.jetstream.connection
  - natsops.jetstream.store
  - natsops.jetstream.identity
  - natsops.jetstream.attributes
  - natsops.jetstream.attributes.actiongroup
  - natsops.jetstream.attributes.info_module
"""

EXAMPLES = r"""
- name: Check cluster health and simulate the loss of an availability zone
  natsops.jetstream.jetstream_cluster_info:
    context: system
    simulate_loss: ["tag:az:1"]
    result_file: none
  register: cluster

- name: Save the cluster state for use after a server loss
  ansible.builtin.copy:
    content: "{{ cluster | to_json }}"
    dest: /var/backups/nats/last_picture.json
    mode: "0600"

- name: Find streams whose only replica is on a dead server
  natsops.jetstream.jetstream_cluster_info:
    context: system
    accounts:
      - name: APP
        credentials: /etc/nats/app.creds
"""

RETURN = r"""
scope:
  description: V(cluster) with system account credentials, or V(account) with credentials for a regular account.
  returned: success
  type: str
missing:
  description: Descriptions of the information that is unavailable in this result.
  returned: success
  type: list
  elements: str
status:
  description: Overall status according to the most severe finding, one of V(critical), V(warning) or V(ok).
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
        - Stable finding code.
        - Meta group codes are V(member_dead), V(membership_change_pending), V(meta_even_size), V(meta_leaders_differ),
          V(meta_members_differ), V(meta_no_leader), V(meta_quorum_at_edge), V(meta_quorum_lost),
          V(meta_rescue_in_force), V(meta_single_member) and V(several_meta_groups).
        - Stream codes are V(placement_cannot_be_met), V(stream_behind), V(stream_copies_differ), V(stream_copy_ahead),
          V(stream_ghost_peer), V(stream_incomplete), V(stream_purged), V(loss_unproven),
          V(stream_left_over), V(stream_lost), V(stream_missing), V(stream_missing_replicas),
          V(stream_moving), V(stream_near_limit), V(stream_no_leader), V(stream_only_on_dead_server),
          V(stream_quorum_at_edge), V(stream_quorum_lost), V(stream_recreated), V(stream_replica_absent),
          V(stream_replica_behind), V(stream_reset), V(stream_single_copy), V(stream_unloadable),
          V(streams_not_listed) and V(restore_unfinished).
        - V(account_usage_stale) means that servers still count the data of a removed server toward an account's limit.
        - Mirror and sourcing stream codes are V(stream_origin_unreachable) and V(stream_sourcing_stalled).
        - Consumer codes are V(consumer_ahead_of_stream), V(consumer_ghost_peer), V(consumer_missing),
          V(consumer_missing_replicas), V(consumer_moving), V(consumer_no_leader), V(consumer_only_on_dead_server),
          V(consumer_position_lost), V(consumer_quorum_at_edge), V(consumer_quorum_lost), V(consumer_replica_absent),
          V(consumer_replica_behind) and V(consumer_single_copy).
        - The code for an account in O(accounts) is V(account_not_checked).
        - Server and cluster codes are V(api_requests_pending), V(clock_skew), V(dead_server_holdings_unknown),
          V(duplicate_server_name), V(jetstream_disabled), V(line_with_data_loss_bugs), V(many_ha_assets),
          V(mixed_lines), V(only_one_account_seen), V(server_unhealthy), V(store_nearly_full), V(store_reserved),
          V(survivor_left_out), V(white_space_in_name), V(writes_refused) and V(zombie_server).
      type: str
      sample: stream_quorum_lost
    severity:
      description: One of V(critical), V(warning) or V(info).
      type: str
    objects:
      description: Names of the affected servers, streams or consumers.
      type: list
      elements: str
    detail:
      description: Explanation of the finding, with the supporting numbers.
      type: str
    remedy:
      description: Recommended action.
      type: str
    backup:
      description: Directory of the backup that contains the lost data, or the lost consumer positions. Empty if there
        is none.
      type: str
    on_conflict:
      description:
        - The C(on_conflict) value for restoring that backup. V(merge) if the stream has newer messages and can be
          merged, otherwise V(replace).
        - Empty if there is no backup or the stream does not exist.
      type: str
      version_added: 1.1.0
    recovery_point:
      description: The C(before) value for that restore, if the loss is older than the newest backup. Otherwise empty.
      type: str
      version_added: 1.4.0
unproven:
  description:
    - Streams that can have lost messages which no finding names, each with C(account), C(stream) and C(cause).
    - V(not_compared) means that only counts were compared with the backup. Ruling out a rollback needs an entry in
      O(accounts) that may get messages.
    - V(restore) means that a restore has set the stream back, and that it has removed messages before or after that.
    - The other causes name the ordinary removal that can hide a purge, as in C(ambiguous_removals) of
      M(natsops.jetstream.jetstream_backup_info).
  returned: success
  type: list
  elements: dict
  version_added: 1.4.0
purges:
  description:
    - The live streams that lack messages of their newest backup, also if O(given_up) accepts that.
    - Each has C(account), C(stream) and C(count), the number of purged messages or keys. For any other loss, it counts all
      messages of the backup.
  returned: success
  type: list
  elements: dict
  version_added: 1.4.0
backups_settled_until:
  description:
    - The backups show no open loss before this time (RFC 3339). With this result in O(last_picture), a later run reads
      only the backup sets since then.
    - V(null) without backup sets.
  returned: with system account credentials
  type: str
  version_added: 1.4.0
trusted:
  description: Whether the cluster was observed long enough for a reliable result.
  returned: with system credentials
  type: bool
schema:
  description: Name and version of the result format, V(natsops.picture/1). Later releases may add fields.
  returned: success
  type: str
  version_added: 1.1.0
taken:
  description: Time of the last status check, in seconds since the epoch.
  returned: success
  type: float
clock_offset:
  description: Seconds that the slowest server clock was ahead of the host's clock, which RV(taken) uses.
  returned: with system account credentials
  type: float
  version_added: 1.3.0
looks:
  description: Number of status checks performed.
  returned: with system credentials
  type: int
watched:
  description: Seconds between the first and last status checks.
  returned: with system credentials
  type: float
domain:
  description: The inspected JetStream domain.
  returned: success
  type: str
accounts:
  description: Accounts for which RV(streams) includes every stream that has a live replica.
  returned: success
  type: list
  elements: str
account_ids:
  description:
    - Account names, keyed by account ID. Accounts that share a name are identified by ID throughout the result.
  returned: success
  type: dict
logins:
  description:
    - In operator mode, the C(name), C(account_id) and login C(error) of each entry in O(accounts).
    - If a login fails, C(account_id) is from its user JWT, or empty if that is unreadable.
  returned: success
  type: list
  elements: dict
  version_added: 1.3.0
given_up_ids:
  description: The account ID of each entry in O(given_up). An entry with the ID remains valid after a rename.
  returned: success
  type: dict
  version_added: 1.3.0
servers:
  description:
    - All responding servers and all unresponsive meta group members.
    - Fields include C(name), C(peer), C(id), C(alive), C(member), C(cluster), C(domain), C(version), C(api_level),
      C(tags), C(limits), C(usage), C(sync_interval), C(health) and C(clock_skew).
    - C(meta_size) is the meta group size according to that server. C(meta_size_if_empty) is the size it would assume
      after starting with an empty disk. A value below the actual size means that the server has too few routes.
  returned: success
  type: list
  elements: dict
meta:
  description:
    - Meta group state, with C(size), C(needed) (the quorum), C(live_voters), C(tolerated_failures), C(has_quorum),
      C(leader), C(rescue), C(members) and C(unsnapshotted).
    - C(unsnapshotted) is the number of metadata changes that a live server holds only in its Raft log.
    - V(null) for a standalone server, or with credentials for a regular account.
  returned: success
  type: dict
streams:
  description:
    - All streams that have a live replica. Each has C(leader), C(live_replicas), C(needed) (the quorum), C(has_quorum),
      C(whole) (fully replicated), C(consumers) and its replicas. Each replica reports its own C(last_seq) and
      C(messages).
    - Each stream also has its C(config) and C(created). With the system account, so has each durable consumer.
    - With account credentials, a memory stream or a mirror also has the C(version) of its server.
    - C(merged_at) is the time at which a backup was merged into the stream. It requires that backup's repository in
      O(backups) or O(place).
  returned: success
  type: list
  elements: dict
summary:
  description: Totals of C(streams), C(consumers) and C(messages) for each C(account). Replicated data is counted once.
  returned: success, if O(streams=summary)
  type: list
  elements: dict
only_on_dead:
  description:
    - Streams and consumers with no live replica, as far as O(accounts), O(last_picture) and O(backups) reveal them.
    - C(servers) lists the dead servers that may hold the data. C(source) is the source of this information, and
      C(as_of) is its timestamp, or V(null) if current.
    - If O(backups) contains the data, C(backup) and C(backup_taken) identify the backup.
  returned: with system credentials
  type: list
  elements: dict
stray_copies:
  description:
    - Diverged and orphaned replicas, with one entry per V(stream_copy_ahead) or V(stream_left_over) finding. They are
      not detected with O(sample_interval=0).
    - C(server), C(store_dir), C(messages) and C(last_seq) describe the most complete such replica. C(has_more)
      indicates whether it has messages that are missing from the live stream. C(live_messages) is the live stream's
      message count.
  returned: with system credentials
  type: list
  elements: dict
  version_added: 1.1.0
unloadable_streams:
  description:
    - One entry per V(stream_unloadable) finding, for a stream that a server has on its disk but cannot load. It has
      C(account), C(stream), C(server), C(directory), the server's own C(reason), C(detail) and C(remedy).
    - C(cause) is V(not_recovered), V(store_failed), V(account_unknown) or V(offline). Without system credentials, only
      V(offline) streams are detected, and C(directory) is empty.
  returned: success
  type: list
  elements: dict
  version_added: 1.4.0
differing_replicas:
  description:
    - One entry per V(stream_copies_differ) finding, with its C(detail) and C(remedy). C(has_more) indicates whether a
      replica has messages that the leader lacks, and that no queue consumer can have acknowledged.
  returned: with system credentials
  type: list
  elements: dict
  version_added: 1.3.0
simulation:
  description:
    - The predicted effect of losing the servers in O(simulate_loss), with C(safe), C(meta) (meta group counts) and
      C(counts).
    - C(effects) has one entry per stream and consumer. Its C(effect) is V(survives), V(loses_redundancy),
      V(loses_quorum) or V(loses_data).
    - C(heals) indicates whether replication recovers after the lost servers are removed, and C(onto) lists the target
      servers. C(needs_backup) indicates whether recovery requires a backup.
    - C(unproven) describes data that the lost servers may hold but did not list. If it is not empty, C(safe) is
      V(false).
  returned: when O(simulate_loss) is set
  type: dict
duration:
  description: Module run time, in seconds.
  returned: always
  type: float
error:
  description: Stable error code. For a refusal, the code of the first reason. See C(docs/errors.md).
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
