#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Rehearse the restore of backups in a throw-away server."""

DOCUMENTATION = r"""
module: jetstream_backup_drill
short_description: Rehearse the restore of JetStream backups
version_added: 0.1.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Starts a private nats-server on the host that runs the module, and restores the backups into it, one after the
    other.
  - Reads every message back, and compares sequence, subject, headers, data and time with the archive. It also
    compares the consumers.
  - The server ends with the module and leaves nothing behind. The module talks to no other server, so a drill can run
    on any host that has the backups.
  - The private server listens only on a random port of 127.0.0.1, with its own users and passwords.
  - The module checks each backup before it sends it to the server. If a backup is damaged, or comes back changed, the
    module does not fail. It returns RV(passed=false) and names the backup in RV(streams).
  - The repository records the time and the result of the drill, except in check mode.
options:
  path:
    description:
      - Directory of a stream's or an account's backup, or a directory that contains several.
      - Or the address of a repository or an account, such as V(s3://bucket/prefix). One stream at a time is downloaded.
      - In a repository of sets, the module takes the newest finished set of each account, or the one that O(set) or
        O(before) selects.
    type: path
    required: true
  set:
    description: Name of the set to take, or V(latest). Only for a repository.
    type: str
  before:
    description: Take the backups that a restore to this moment takes, RFC 3339. Only for a repository.
    type: str
  as_of:
    description: Read a versioned S3 bucket as it was at this time, RFC 3339. No result is recorded then.
    type: str
    version_added: 1.2.0
  streams:
    description: Names of the streams, or globs. A name without a glob must exist.
    type: list
    elements: str
    default: ["*"]
  exclude:
    description: Names or globs of streams to leave out.
    type: list
    elements: str
    default: []
  sample:
    description:
      - How many backups to drill, as a number (V(3)) or a share (V(25%) or V(0.25)). By default all.
      - Backups that were never drilled come first, then those that were drilled longest ago. So you can rehearse a
        large repository over many runs.
    type: str
  moments:
    description:
      - How many earlier moments to drill of each backup with increments, besides the newest one. The module chooses them
        at random.
    type: int
    default: 0
  server_binary:
    description:
      - The nats-server to start, as a path or a name to look up in E(PATH).
      - Use the version that a real restore would go to. The drill proves nothing about other versions.
    type: str
    default: nats-server
  server_limits:
    description:
      - The block C(limits) for the C(jetstream) configuration of the private server. Set it if the servers of a real
        restore do not use the defaults.
      - For example, servers of 2.15 allow 1000 consumers per stream, unless C(default_max_consumers) says otherwise.
    type: dict
    default: {}
  temp_path:
    description:
      - Directory for the server's store. It needs up to three times the size of the largest stream.
      - For an object store, it also holds the unencrypted backup of one stream.
      - By default the system's directory for temporary files.
    type: path
  verify:
    description: Level of the check before the restore, as in M(natsops.jetstream.jetstream_backup_info).
    type: str
    choices: [quick, full]
    default: quick
  stall_timeout:
    description: Seconds without progress after which the drill of a stream fails.
    type: float
    default: 30.0
  timeout:
    description: Seconds that the restore of one stream may take.
    type: float
    default: 3600.0
notes:
  - Restored streams have one replica. While the module compares them, they have no settings that depend on the clock
    (C(max_age), message TTLs, schedules), so nothing expires. Afterwards the module asks the server whether it
    accepts the whole configuration.
  - The origins of mirrors and sourcing streams do not exist in the private server. This does not count as a
    difference. The module compares such a stream with its own backup.
  - Streams in memory are restored into memory.
extends_documentation_fragment:
  - natsops.jetstream.identity
  - natsops.jetstream.store
  - natsops.jetstream.progress
  - natsops.jetstream.result
  - natsops.jetstream.attributes
  - natsops.jetstream.attributes.info_module
requirements:
  - nats-server on the host that runs the module
  - nats-py >= 2.8
seealso:
  - module: natsops.jetstream.jetstream_backup_info
  - module: natsops.jetstream.jetstream_backup_report
"""

EXAMPLES = r"""
- name: Rehearse the restore of an account
  natsops.jetstream.jetstream_backup_drill:
    path: /var/backups/nats/APP
    server_binary: /usr/local/bin/nats-server
    result_file: none
  register: drill

- name: Stop if a backup did not come back as it was
  ansible.builtin.assert:
    that: drill.passed
    fail_msg: "{{ drill.streams | rejectattr('identical') | map(attribute='stream') | join(', ') }}"

- name: Drill a tenth of a large repository every night
  natsops.jetstream.jetstream_backup_drill:
    path: /var/backups/nats
    sample: 10%
"""

RETURN = r"""
schema:
  description: Name of this format of evidence, V(natsops.drill/1). Later versions may add fields.
  type: str
  returned: success
passed:
  description: Whether every backup came back identical.
  type: bool
  returned: success
path:
  description: The directory that the module examined.
  type: str
  returned: success
started_at:
  description: When the drill began, RFC 3339.
  type: str
  returned: success
started:
  description: The same as C(started_at).
  type: str
  returned: success; not with async, and not from ansible-core 2.21 on
finished_at:
  description: When the drill ended, RFC 3339.
  type: str
  returned: success
finished:
  description: The same as C(finished_at).
  type: str
  returned: success; not with async, and not from ansible-core 2.21 on
server_version:
  description: Version of the private server.
  type: str
  returned: success
cleared:
  description: Directories that killed runs had left, and that the module removed.
  type: list
  elements: str
  returned: success
summary:
  description:
    - "Numbers of backups: C(identical), C(different), C(invalid), C(failed), and C(left_out) of the sample."
    - C(messages) and C(bytes) that were compared, C(rate) in bytes a second, and C(seconds) of the whole drill.
    - C(rto), the seconds that the checks and restores took.
    - C(rpo), the age of the oldest backup in seconds. It is null if there is no manifest to say it.
  type: dict
  returned: success
streams:
  description: Result of each backup, by path.
  type: list
  elements: dict
  returned: success
  contains:
    stream:
      description: Name of the stream.
      type: str
    path:
      description: Directory of its backup.
      type: str
    account:
      description: Account of the stream. Empty if there is no manifest to say it.
      type: str
    status:
      description:
        - C(identical), C(different), C(invalid) or C(failed).
        - C(invalid) means that the check found damage, and the module restored nothing. C(failed) means that the
          server could not restore or read it.
      type: str
    restored:
      description: Whether it could be restored.
      type: bool
    identical:
      description: Whether the restored stream is the same as the backup.
      type: bool
    format:
      description: C(V1) or C(V2); null if unknown.
      type: str
    set:
      description: Name of its set; empty if it belongs to none.
      type: str
    moment:
      description: The earlier moment that was restored, RFC 3339. Only for a moment that O(moments) added.
      type: str
    backed_up:
      description: When the backup began, RFC 3339. Empty if there is no manifest to say it.
      type: str
    age:
      description:
        - Seconds since the backup, or since a later run found it still current. You would lose everything that came
          later (RPO).
        - Null if there is no manifest to say it.
      type: float
    archive_size:
      description: Size of the data file in bytes.
      type: int
    messages:
      description: Messages that were read back.
      type: int
    bytes:
      description: Their headers and data in bytes.
      type: int
    consumers:
      description: Consumers that were restored.
      type: int
    gone:
      description:
        - Messages of the archive that the stream's own configuration removed again. Each has a reason of its own,
          such as a full stream, its time to live, or the acknowledgements of all its consumers.
      type: int
    differences:
      description: The first ten differences, each naming a message, a consumer or the configuration.
      type: list
      elements: str
    difference_count:
      description: Number of all differences.
      type: int
    problems:
      description: What the check before the restore found, as in M(natsops.jetstream.jetstream_backup_info).
      type: list
      elements: dict
    seconds:
      description: Seconds that C(verify), C(restore) and C(read) took.
      type: dict
    restore_seconds:
      description: Seconds of the check and the restore (RTO on this machine).
      type: float
    rate:
      description: Bytes restored a second.
      type: int
    notes:
      description: What a restore of this backup cannot keep.
      type: list
      elements: str
    warning_details:
      description: The data of C(notes), in the same order. As in RV(warning_details), but without C(msg).
      type: list
      elements: dict
      version_added: 1.2.0
    reason:
      description: Why it failed.
      type: str
    error:
      description: Stable word for why it failed.
      type: str
    err_code:
      description: JetStream's error code.
      type: int
duration:
  description: Seconds the module took.
  type: float
  returned: always
error:
  description: Stable word for what went wrong, see docs/errors.md.
  type: str
  returned: failure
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.backup_drill import DRILL, drill
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.result_file import RESULT


def main():
    """Entry point."""
    run_module(DRILL.merge(RESULT), drill, connects=False)


if __name__ == "__main__":
    main()
