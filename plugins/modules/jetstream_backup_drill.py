#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Rehearse the restore of backups in a throw-away server."""

DOCUMENTATION = r"""
module: jetstream_backup_drill
short_description: Test JetStream backups with a restore drill
version_added: 0.1.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Confirms that backups can be restored. The module starts a temporary nats-server on the managed node and
    restores the backups into it, one at a time.
  - It reads back every message and compares the sequence number, subject, headers, payload and timestamp with the
    backup. It also compares the consumers.
  - The temporary server and its data are removed when the module exits. The module needs no connection to the
    cluster, so a drill can run on any host with access to the backups.
  - The temporary server listens only on a random port on 127.0.0.1, and has its own credentials.
  - Each backup is verified before it is restored. A damaged backup or a mismatch does not fail the task. The module
    returns RV(passed=false) and identifies the backup in RV(streams).
  - The drill's time and result are recorded in the repository, except in check mode.
options:
  path:
    description:
      - Directory that contains a stream backup, an account backup, or several backups.
      - Can also be the URL of a remote repository or of one account in it, such as V(s3://bucket/prefix). Streams
        are downloaded one at a time.
      - In a repository, the module uses each account's newest finished backup set, unless O(set) or O(before)
        selects another.
    type: path
    required: true
  set:
    description: Name of the backup set to test, or V(latest). Requires a repository.
    type: str
  before:
    description: Test the backups that a point-in-time restore to this time (RFC 3339) would use. Requires a
      repository.
    type: str
  as_of:
    description: Read a versioned S3 bucket as it was at this point in time (RFC 3339). The drill result is then not
      recorded.
    type: str
    version_added: 1.2.0
  sample:
    description:
      - Number of backups to test, as a count (V(3)) or a proportion (V(25%) or V(0.25)). Defaults to all backups.
      - Untested backups come first, followed by the least recently tested. Repeated runs therefore cover a large
        repository.
    type: str
  moments:
    description:
      - Number of earlier recovery points to test in each backup chain, in addition to the latest. They are chosen
        at random.
    type: int
    default: 0
  server_binary:
    description:
      - Path to the nats-server binary, or a name to look up in E(PATH).
      - Use the same version as the servers that you would restore to. The result does not apply to other versions.
    type: str
    default: nats-server
  server_limits:
    description:
      - The C(limits) block of the temporary server's C(jetstream) configuration. Set it if your production servers
        do not use the default limits.
      - For example, nats-server 2.15 allows 1000 consumers per stream unless C(default_max_consumers) is set.
    type: dict
    default: {}
  temp_path:
    description:
      - Directory for the temporary server's storage. It requires free space of up to three times the size of the
        largest stream.
      - With an object store, it also holds one unencrypted stream backup at a time.
      - Defaults to the system temporary directory.
    type: path
  verify:
    description: Verification level applied before the restore. See M(natsops.jetstream.jetstream_backup_info).
    type: str
    choices: [quick, full]
    default: quick
  stall_timeout:
    description: Fail a stream's drill if it makes no progress for this many seconds.
    type: float
    default: 30.0
  timeout:
    description: Timeout for restoring one stream, in seconds.
    type: float
    default: 3600.0
notes:
  - Streams are restored with one replica. Time-based settings (C(max_age), message TTLs and schedules) are disabled
    during the comparison, so nothing expires. The module then checks that the server accepts the complete
    configuration.
  - Mirrors and sourcing streams are compared with their own backups. Their origin streams do not exist on the
    temporary server, which is not reported as a difference.
  - Memory streams are restored to memory storage.
extends_documentation_fragment:
  - natsops.jetstream.accelerators
  - natsops.jetstream.streams
  - natsops.jetstream.identity
  - natsops.jetstream.store
  - natsops.jetstream.progress
  - natsops.jetstream.result
  - natsops.jetstream.attributes
  - natsops.jetstream.attributes.info_module
requirements:
  - nats-server on the managed node
  - nats-py >= 2.8
seealso:
  - module: natsops.jetstream.jetstream_backup_info
  - module: natsops.jetstream.jetstream_backup_report
"""

EXAMPLES = r"""
- name: Run a restore drill for an account
  natsops.jetstream.jetstream_backup_drill:
    path: /var/backups/nats/APP
    server_binary: /usr/local/bin/nats-server
    result_file: none
  register: drill

- name: Fail if any backup did not pass the drill
  ansible.builtin.assert:
    that: drill.passed
    fail_msg: "{{ drill.streams | rejectattr('identical') | map(attribute='stream') | join(', ') }}"

- name: Test 10% of a large repository on each run
  natsops.jetstream.jetstream_backup_drill:
    path: /var/backups/nats
    sample: 10%
"""

RETURN = r"""
schema:
  description: Schema identifier of this result, V(natsops.drill/1). Later versions may add fields.
  type: str
  returned: success
passed:
  description: Whether every tested backup was restored without differences, and RV(skipped_sets) is empty.
  type: bool
  returned: success
skipped_sets:
  description: Damaged backup sets that are newer than the selected ones, with their C(account), C(set) and C(trouble).
  type: list
  elements: dict
  returned: success
  version_added: 1.3.0
path:
  description: Directory or URL that was inspected.
  type: str
  returned: success
started_at:
  description: Drill start time (RFC 3339).
  type: str
  returned: success
started:
  description: Alias of RV(started_at).
  type: str
  returned: success, except with async or on ansible-core 2.21 and later
finished_at:
  description: Drill completion time (RFC 3339).
  type: str
  returned: success
finished:
  description: Alias of RV(finished_at).
  type: str
  returned: success, except with async or on ansible-core 2.21 and later
server_version:
  description: Version of the temporary nats-server.
  type: str
  returned: success
cleared:
  description: Leftover directories from interrupted runs that the module deleted.
  type: list
  elements: str
  returned: success
summary:
  description:
    - Drill totals. C(identical), C(different), C(invalid) and C(failed) count backups by status, and C(left_out)
      counts those outside the sample.
    - C(messages) and C(bytes) are the amounts compared. C(rate) is in bytes per second, and C(seconds) is the total
      duration.
    - C(rto) is the recovery time, in seconds spent verifying and restoring.
    - C(replication_seconds) is the estimated time that a cluster needs after that, until all streams are fully
      replicated.
    - C(rpo) is the age of the oldest backup, in seconds. It is V(null) if no backup has a manifest.
  type: dict
  returned: success
streams:
  description: Results, one entry per tested backup or recovery point.
  type: list
  elements: dict
  returned: success
  contains:
    stream:
      description: Name of the stream.
      type: str
    path:
      description: Location of the stream backup.
      type: str
    account:
      description: Account that the stream belongs to. Empty if the backup has no manifest.
      type: str
    status:
      description:
        - V(identical), V(different), V(invalid) or V(failed).
        - V(invalid) means that verification found damage, so the backup was not restored. V(failed) means that the
          server could not restore or read the stream.
      type: str
    restored:
      description: Whether the backup could be restored.
      type: bool
    identical:
      description: Whether the restored stream matches the backup.
      type: bool
    format:
      description: Snapshot format, V(V1) or V(V2). V(null) if unknown.
      type: str
    set:
      description: Name of the backup set. Empty if the backup is not part of a set.
      type: str
    moment:
      description: Earlier recovery point that was restored (RFC 3339). Only for entries added by O(moments).
      type: str
    backed_up:
      description: Backup start time (RFC 3339). Empty if the backup has no manifest.
      type: str
    age:
      description:
        - Seconds since the backup was taken or last confirmed to be current. This is the potential data loss window
          (RPO).
        - V(null) if the backup has no manifest.
      type: float
    archive_size:
      description: Size of the snapshot file, in bytes.
      type: int
    messages:
      description: Number of messages read back.
      type: int
    bytes:
      description: Total size of the headers and payloads read back, in bytes.
      type: int
    consumers:
      description: Number of consumers restored.
      type: int
    gone:
      description:
        - Number of restored messages that the stream's own configuration then removed. Each removal has an
          identified cause, such as a stream limit, a TTL or acknowledgement by all consumers.
      type: int
    differences:
      description: The first 10 differences. Each identifies a message, a consumer or the configuration.
      type: list
      elements: str
    difference_count:
      description: Total number of differences.
      type: int
    problems:
      description: Problems found by the verification before the restore. See
        M(natsops.jetstream.jetstream_backup_info).
      type: list
      elements: dict
    seconds:
      description: Duration of the C(verify), C(restore) and C(read) phases, in seconds.
      type: dict
    restore_seconds:
      description: Time spent verifying and restoring, in seconds. This is the recovery time (RTO) on the managed
        node.
      type: float
    replication_seconds:
      description:
        - Estimated time that the stream's other replicas need to copy it after a restore, in seconds. It is 0 for a
          stream with one replica.
        - The drill does not measure it. It follows from the stream's size, message count and replicas.
      type: float
      version_added: 1.4.0
    rate:
      description: Restore throughput, in bytes per second.
      type: int
    notes:
      description: Warnings about anything that a restore of this backup cannot preserve.
      type: list
      elements: str
    warning_details:
      description: Structured form of RV(streams[].notes), in the same order. Like RV(warning_details), but without
        C(msg).
      type: list
      elements: dict
      version_added: 1.2.0
    reason:
      description: Why the drill failed for this backup.
      type: str
    error:
      description: Stable error code.
      type: str
    err_code:
      description: JetStream API error code.
      type: int
duration:
  description: Module run time, in seconds.
  type: float
  returned: always
error:
  description: Stable error code. See C(docs/errors.md).
  type: str
  returned: on failure
warning_details:
  description:
    - The warnings as structured data. Each entry has C(code), C(cause), C(account), C(stream), C(consumer),
      C(origin), C(first_seq), C(last_seq), C(messages) and C(msg). See C(docs/errors.md).
  type: list
  elements: dict
  returned: unless Ansible rejects the options
  version_added: 1.2.0
"""

from ansible_collections.natsops.jetstream.plugins.module_utils._ansible import python  # noqa: F401 - first  # pylint: disable=unused-import
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.backup_drill import DRILL, drill
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.result_file import RESULT


def main():
    """Entry point."""
    run_module(DRILL.merge(RESULT), drill, connects=False)


if __name__ == "__main__":
    main()
