#!/usr/bin/python
# Copyright (c) 2026, The natsops.jetstream authors
# GNU General Public License v3.0+ (see LICENSE or https://www.gnu.org/licenses/gpl-3.0.txt)
# SPDX-License-Identifier: GPL-3.0-or-later

"""Follow an account, and archive what is new every few seconds."""

DOCUMENTATION = r"""
module: jetstream_account_archive
short_description: Continuously back up a JetStream account for point-in-time restore
version_added: 1.0.0
author:
  - The natsops.jetstream authors (@natsops)
description:
  - Runs a continuous backup of an account's streams, which reduces the recovery point objective (RPO) to seconds.
  - At each interval, it takes an incremental backup, like M(natsops.jetstream.jetstream_account_backup) with
    O(natsops.jetstream.jetstream_account_backup#module:mode=incremental) and
    O(natsops.jetstream.jetstream_account_backup#module:sets=true).
  - Each interval uses the same ordering as O(natsops.jetstream.jetstream_account_backup#module:consistent=true), so
    that a restore loses no work that moves between streams. RV(consistent) reports whether this was confirmed.
  - The newest backup set contains the latest incremental backup, and works with every module and runbook that reads
    backup sets.
  - A new set supersedes the previous one if it contains all of that set's recovery points. The module deletes
    superseded sets after a few intervals. It never deletes a set that another run created, that is pinned, or that
    is being read.
  - On SIGTERM or SIGINT, or if C(ansible-playbook) is killed, the module takes a final incremental backup and exits
    normally.
  - If the servers, the connection or the object store become unavailable, the module waits and then resumes.
  - If a stream is deleted or loses messages, new sets carry over its last backup for 10 minutes, and during any
    restore. After that, they reflect the stream's current state. The set that contains the lost messages is
    retained.
options:
  path:
    description:
      - Account directory in a repository of backup sets, C(<repository>/<account>).
      - Can also be an object store URL, such as V(s3://bucket/prefix/APP). The managed node then needs no
        persistent disk.
    type: path
    required: true
  interval:
    description:
      - Time from the start of one incremental backup to the start of the next, in seconds, from V(5) to V(3600).
    type: float
    default: 10.0
  duration:
    description:
      - Time after which the module takes a final incremental backup and exits, in seconds. With V(0), it runs until
        it receives a signal.
      - The next run continues without a gap.
    type: float
    default: 0.0
  parallel:
    description:
      - Number of streams to read concurrently.
      - If this is at least V(4), up to 32 additional streams with less than 16 KiB to transfer are read
        concurrently.
    type: int
    default: 4
  chain_max:
    description:
      - Maximum number of incremental backups in a backup chain. At this limit, the module consolidates the chain's
        files into a new full backup. V(0) means any number.
      - A chain also ends when its incremental backups exceed both 64 MiB and the size of the full backup. After a day
        or many incremental backups, 1 MiB is enough.
      - A value with a unit, such as V(2GiB), limits their total size on disk instead.
      - In an object store, the module takes a new full backup instead. These backups are staggered between 50% and
        100% of the limit, so that the streams are not all transferred in one interval.
      - The last backup set before a consolidation is retained, because no other set contains the earlier recovery
        points.
    type: str
    default: "0"
  metrics:
    description:
      - Path to a metrics file for the Prometheus node exporter's textfile collector. The name must end in C(.prom).
      - The module updates the account and stream recovery points every 15 seconds. It preserves the other metrics,
        which M(natsops.jetstream.jetstream_backup_metrics) writes.
    type: path
  lock_key:
    description:
      - Name of the lock's key in O(lock_bucket), with O(lock=kv). Scheduled backups use a different key, so that
        both jobs can run concurrently.
    type: str
    default: archive
notes:
  - If the object store denies access, the module reads its credentials files again, so you can renew them during a
    run. After a minute of denials, it fails. If the store is only unreachable, the module keeps waiting.
  - In an object store, each interval is a backup set that you can restore or pin by its name. Listings and retention
    count up to a day of consecutive intervals as one set, which has the name of the last interval.
  - With O(lock_days), each interval is locked as it is stored. Older locks are extended after a tenth of
    O(lock_days), or after 12 hours if that is sooner.
  - Some object stores, such as rclone and Backblaze B2, lack conditional writes. Each interval costs six more
    requests there.
  - In an object store, the next backup rewrites a damaged marker or journal head, and nothing is lost. If the newest
    interval is lost, the next backup is a full one for each stream that has deletions or a new configuration.
extends_documentation_fragment:
  - natsops.jetstream.accelerators
  - natsops.jetstream.streams
  - natsops.jetstream.progress
  - natsops.jetstream.result
  - natsops.jetstream.warnings
  - natsops.jetstream.store
  - natsops.jetstream.identity
  - natsops.jetstream.copies
  - natsops.jetstream.lock
  - natsops.jetstream.connection
  - natsops.jetstream.attributes.full
  - natsops.jetstream.attributes.actiongroup
attributes:
  check_mode:
    details:
      - The module inspects the streams once and writes nothing.
  diff_mode:
    support: none
    details:
      - Backups have no textual representation to compare.
  idempotent:
    details:
      - A run that finds no changes creates no backup set.
seealso:
  - module: natsops.jetstream.jetstream_account_backup
  - module: natsops.jetstream.jetstream_account_restore
"""

EXAMPLES = r"""
- name: Back up the account every 10 seconds for 59 minutes
  natsops.jetstream.jetstream_account_archive:
    context: production-app
    path: /var/backups/nats/APP
    interval: 10
    duration: 3540

- name: Back up continuously to S3 with encryption until stopped by a signal
  natsops.jetstream.jetstream_account_archive:
    context: production-app
    path: s3://backups/site-a/APP
    recipients: ["{{ backup_public_key }}"]
    identity_file: /etc/natsops/backup.key
"""

RETURN = r"""
account:
  description: Account identifier that the server uses. In operator mode, this is the account ID.
  type: str
  returned: success, or when the last interval failed
account_name:
  description: Account name, or the account ID if the server does not report a name.
  type: str
  returned: success, or when the last interval failed
path:
  description: Directory or URL of the account's backup sets.
  type: str
  returned: success, or when the last interval failed
set:
  description: Name of the newest backup set.
  type: str
  returned: success, or when the last interval failed, except in check mode
consistent:
  description: Whether the streams in RV(set) are confirmed to be consistent with each other. If not, a warning
    explains why.
  type: bool
  returned: success, or when the last interval failed, except in check mode
  version_added: 1.1.0
intervals:
  description: Number of intervals that succeeded.
  type: int
  returned: success, or when the last interval failed, except in check mode
increments:
  description: Number of intervals that had changes to back up.
  type: int
  returned: success, or when the last interval failed, except in check mode
failed_intervals:
  description: Number of intervals that failed. The next successful interval includes their changes.
  type: int
  returned: success, or when the last interval failed, except in check mode
failures:
  description: Details of the first 100 failed intervals.
  type: list
  elements: dict
  returned: success, or when the last interval failed, except in check mode
  contains:
    at: {description: Time of the failure (RFC 3339)., type: str}
    error: {description: Stable error code. See C(docs/errors.md)., type: str}
    msg: {description: Error message., type: str}
messages:
  description: Number of messages backed up.
  type: int
  returned: success, or when the last interval failed, except in check mode
bytes:
  description: Number of bytes backed up.
  type: int
  returned: success, or when the last interval failed, except in check mode
behind:
  description: Backup lag, in seconds since the latest recovery point. Newer data is not yet backed up.
  type: float
  returned: success, or when the last interval failed, except in check mode
behind_most:
  description: Maximum of RV(behind) during the run. V(null) after a single interval.
  type: float
  returned: success, or when the last interval failed, except in check mode
behind_p99:
  description: 99th percentile of RV(behind) across the intervals.
  type: float
  returned: success, or when the last interval failed, except in check mode
streams:
  description: Per-stream results. In check mode, each entry contains only the stream name.
  type: list
  elements: dict
  returned: success, or when the last interval failed
  contains:
    stream: {description: Name of the stream., type: str}
    messages: {description: Number of messages backed up during the run., type: int}
    last_seq: {description: Last sequence number backed up., type: int}
    behind: {description: Seconds since the backup was last up to date. V(null) if it never was., type: float}
    behind_messages: {description: Number of messages known to be missing from the backup., type: int}
    reason: {description: Why the stream could not be backed up., type: str}
    fallbacks:
      description: Number of consecutive full backups that were taken because an incremental backup was impossible.
      type: int
      version_added: 1.3.0
    full_reason: {description: Why the module last took a full backup instead of an incremental one., type: str}
warning_kinds:
  description: Stable codes of the warnings that this run raised. See C(docs/errors.md).
  type: list
  elements: str
  returned: success, or when the last interval failed
duration:
  description: Module run time, in seconds.
  type: float
  returned: always
error:
  description: Stable error code. See C(docs/errors.md).
  type: str
  returned: on failure
err_code:
  description: JetStream API error code.
  type: int
  returned: on failure, if JetStream returned an error code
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
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.account_archive import ARCHIVE, account_archive
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.module import run_module
from ansible_collections.natsops.jetstream.plugins.module_utils._ansible.result_file import RESULT


def main():
    """Entry point."""
    run_module(ARCHIVE.merge(RESULT), account_archive)


if __name__ == "__main__":
    main()
